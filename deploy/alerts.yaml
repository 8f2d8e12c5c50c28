# Prometheus alert rules for Raftwork. List this file under `rule_files`, and scrape /metrics of every node.
# The rules assume one `job` for each cluster.
groups:
  - name: raftwork
    rules:
      # A cluster that is down has no series, so the rule looks at the clusters of the last day. It keeps firing while one has targets.
      - alert: RaftworkNoLeader
        expr: |
          (
            group by (job) (last_over_time(raftwork_raft_leader[1d]))
            or group by (job) (ALERTS{alertname="RaftworkNoLeader"} and on (job) up)
            or absent_over_time(raftwork_raft_leader[1d])
          ) unless on (job) raftwork_raft_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No node is the leader, so nothing runs
          description: Start the nodes that are down, or repair the network. /health of a node names the cause.

      # A stalled leader may hand over, and the next one takes stallTimeout to report the same cause.
      # A step that seems hung may only be long, so it is left to the next rule.
      - alert: RaftworkStalled
        expr: max by (job, reason) (max_over_time(raftwork_stalled_seconds{reason!="hung"}[1m])) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Work is due and does not move ({{ $labels.reason }})"
          description: The leader's log has the line "work is stalled", with the cause and a run that waits.

      # Blocked runs have their own rule.
      - alert: RaftworkRunsNeedAttention
        expr: sum by (job, reason) (raftwork_runs_needing_look{reason!="blocked"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Runs need attention ({{ $labels.reason }}): {{ $value }}"
          description: The dashboard lists them under "Needs attention", with their errors.

      - alert: RaftworkRunsBlocked
        expr: sum by (job, workflow) (raftwork_runs_blocked) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Runs of {{ $labels.workflow }} are blocked: {{ $value }}"
          description: Usually the deployed code does not match their histories. Roll it back or fix it.

      # The leader reports the inbox, and max_over_time bridges a change of leader.
      - alert: RaftworkInboxRefused
        expr: max by (job) (max_over_time(raftwork_inbox_rows{status="refused"}[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Rows of the inbox are refused
          description: Their starts and signals have had no effect. See `raftwork inbox list --status refused`, then retry or discard them.

      # A busy inbox always has rows, so only their age counts.
      - alert: RaftworkInboxLate
        expr: max by (job) (max_over_time(raftwork_inbox_oldest_age_seconds{status="waiting"}[2m])) > 600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Rows of the inbox wait for more than 10 minutes
          description: Often no node has their workflow, or the cluster is held. See `raftwork inbox list --status waiting`.

      # The two rules above have no samples then.
      - alert: RaftworkInboxUnreadable
        expr: max by (job) (max_over_time(raftwork_inbox_unreadable[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The leader cannot read the inbox
          description: The table is locked, or a privilege is missing. The leader's log says which.

      # Set the limit to about 80% of your volume. deploy/kubernetes requests 10 GiB.
      - alert: RaftworkDiskFilling
        expr: sum by (job, instance) (raftwork_disk_bytes) > 8 * 1024 ^ 3
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The data directory of {{ $labels.instance }} has {{ $value | humanize1024 }}B"
          description: A node stops when its disk is full. Enlarge the volume, or shorten the retention.

      - alert: RaftworkDiskStalled
        expr: raftwork_disk_stalled == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} has stalled"
          description: Writes take 10 s or more, and the node is not ready. Repair its volume.

      - alert: RaftworkClockAhead
        expr: raftwork_clock_ahead_seconds > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} is ahead of the cluster"
          description: Correct it. If most clocks are ahead, timers fire early.

      - alert: RaftworkLogAhead
        expr: min by (job) (raftwork_log_ahead_seconds) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The log's time is ahead of all clocks"
          description: Timers for dates fire early. If the clocks are right, make a backup and restore it.

      - alert: RaftworkRunsDeletedEarly
        expr: sum by (job) (increase(raftwork_runs_deleted_early_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: Ended runs are deleted before their retention has passed
          description: Their histories and results are gone. Raise retention.runs, or lower retention.age.

      - alert: RaftworkCertificateExpiring
        expr: raftwork_certificate_renewal_timestamp_seconds < time()
        labels:
          severity: warning
        annotations:
          summary: "A TLS certificate of {{ $labels.instance }} needs to be renewed"
          description: The node's log names the certificate and the day it expires.

      - alert: RaftworkTimersLate
        expr: histogram_quantile(0.99, sum by (job, le) (rate(raftwork_timer_lateness_seconds_bucket[5m]))) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: More than 1% of the timers fire over 5 s late
          description: The leader is overloaded, or code blocks its main thread. Run CPU-bound steps on other nodes.

      # A follower that is down has no lag in an idle cluster, so the leader's connections count too.
      - alert: RaftworkFollowerLagging
        expr: |
          max by (job, peer) (
            raftwork_peer_lag_entries > 1000
            or (raftwork_peer_connected == 0 and on (job, instance) raftwork_raft_leader == 1)
          )
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.peer }} is far behind the leader, or down"
          description: With the embedded log, the cluster tolerates one failure fewer. Check that node's process, disk and network.
