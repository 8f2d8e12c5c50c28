# Cases for `promtool test rules`. Samples are a minute apart.
rule_files:
  - ../../../../deploy/alerts.yaml
tests:
  - name: an election is no alert; a lost quorum is, and so are nodes that are all down
    interval: 1m
    input_series:
      - series: 'raftwork_raft_leader{job="shop",instance="a"}'
        values: 1 1 0 0 0 0 0 0 0 stale
      - series: 'raftwork_raft_leader{job="shop",instance="b"}'
        values: 0 0 0 1 1 0 0 0 0 stale
    alert_rule_test:
      - { eval_time: 2m, alertname: RaftworkNoLeader, exp_alerts: [] }
      - { eval_time: 4m, alertname: RaftworkNoLeader, exp_alerts: [] }
      - eval_time: 7m
        alertname: RaftworkNoLeader
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: "No node is the leader, so nothing runs"
              description: Start the nodes that are down, or repair the network. /health of a node names the cause.
      - eval_time: 11m
        alertname: RaftworkNoLeader
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations: &no-leader
              summary: "No node is the leader, so nothing runs"
              description: Start the nodes that are down, or repair the network. /health of a node names the cause.

  - name: one of two clusters is down for more than a day, and comes back
    interval: 1m
    input_series:
      - series: 'raftwork_raft_leader{job="shop",instance="a"}'
        values: 1x1600
      - series: 'raftwork_raft_leader{job="billing",instance="b"}'
        values: 1x4 stale _x1500 1x50
      - series: 'up{job="billing",instance="b"}'
        values: 1x4 0x1500 1x50
      - series: 'up{job="other",instance="c"}'
        values: 0x1600
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftworkNoLeader, exp_alerts: [] }
      - eval_time: 7m
        alertname: RaftworkNoLeader
        exp_alerts: &billing
          - { exp_labels: { job: billing, severity: critical }, exp_annotations: *no-leader }
      - { eval_time: 25h, alertname: RaftworkNoLeader, exp_alerts: *billing }
      - { eval_time: 25h10m, alertname: RaftworkNoLeader, exp_alerts: [] }

  - name: no node has ever been scraped
    interval: 1m
    input_series: []
    alert_rule_test:
      - eval_time: 2m
        alertname: RaftworkNoLeader
        exp_alerts:
          - { exp_labels: { severity: critical }, exp_annotations: *no-leader }

  - name: runs that need attention for 15 minutes, except blocked ones
    interval: 1m
    input_series:
      - series: 'raftwork_runs_needing_look{job="shop",instance="a",reason="failed"}'
        values: 3x30
      - series: 'raftwork_runs_needing_look{job="shop",instance="b",reason="failed"}'
        values: 0x30
      - series: 'raftwork_runs_needing_look{job="shop",instance="a",reason="retrying"}'
        values: 1x9 0x20
      - series: 'raftwork_runs_needing_look{job="shop",instance="a",reason="blocked"}'
        values: 1x30
    alert_rule_test:
      - { eval_time: 14m, alertname: RaftworkRunsNeedAttention, exp_alerts: [] }
      - eval_time: 16m
        alertname: RaftworkRunsNeedAttention
        exp_alerts:
          - exp_labels: { job: shop, reason: failed, severity: warning }
            exp_annotations:
              summary: "Runs need attention (failed): 3"
              description: The dashboard lists them under "Needs attention", with their errors.

  - name: a stall that follows the leader, one that a transfer has ended, and a long step
    interval: 15s
    input_series:
      - series: 'raftwork_stalled_seconds{job="shop",instance="a",reason="lease"}'
        values: 15 0 0 0 15 0 0 0 15 0 0 0 15
      - series: 'raftwork_stalled_seconds{job="shop",instance="b",reason="lease"}'
        values: 0 0 15 0 0 0 15 0 0 0 15 0 0
      - series: 'raftwork_stalled_seconds{job="shop",instance="a",reason="commit"}'
        values: 15 30 0x10
      - series: 'raftwork_stalled_seconds{job="shop",instance="a",reason="hung"}'
        values: 15+15x12
    alert_rule_test:
      - { eval_time: 1m, alertname: RaftworkStalled, exp_alerts: [] }
      - eval_time: 3m
        alertname: RaftworkStalled
        exp_alerts:
          - exp_labels: { job: shop, reason: lease, severity: critical }
            exp_annotations:
              summary: Work is due and does not move (lease)
              description: The leader's log has the line "work is stalled", with the cause and a run that waits.

  - name: blocked runs, across a change of leader
    interval: 1m
    input_series:
      - series: 'raftwork_runs_blocked{job="shop",instance="a",workflow="order"}'
        values: 2x2 0x10
      - series: 'raftwork_runs_blocked{job="shop",instance="b",workflow="order"}'
        values: 0x2 2x10
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftworkRunsBlocked, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftworkRunsBlocked
        exp_alerts:
          - exp_labels: { job: shop, workflow: order, severity: critical }
            exp_annotations:
              summary: "Runs of order are blocked: 2"
              description: Usually the deployed code does not match their histories. Roll it back or fix it.

  - name: the parts of one directory add up, and those of two nodes do not
    interval: 1m
    input_series:
      - series: 'raftwork_disk_bytes{job="shop",instance="a",part="state"}'
        values: 7516192768x20
      - series: 'raftwork_disk_bytes{job="shop",instance="a",part="journal"}'
        values: 2147483648x20
      - series: 'raftwork_disk_bytes{job="shop",instance="b",part="state"}'
        values: 7516192768x20
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftworkDiskFilling, exp_alerts: [] }
      - eval_time: 11m
        alertname: RaftworkDiskFilling
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: "The data directory of a has 9GiB"
              description: A node stops when its disk is full. Enlarge the volume, or shorten the retention.

  - name: disk stalled on one node after ten minutes
    interval: 1m
    input_series:
      - series: 'raftwork_disk_stalled{job="shop",instance="a"}'
        values: 0x10 1x10
      - series: 'raftwork_disk_stalled{job="shop",instance="b"}'
        values: 0x20
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftworkDiskStalled, exp_alerts: [] }
      - eval_time: 15m
        alertname: RaftworkDiskStalled
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: critical }
            exp_annotations:
              summary: "The disk of a has stalled"
              description: Writes take 10 s or more, and the node is not ready. Repair its volume.

  - name: clock ahead on one node after ten minutes
    interval: 1m
    input_series:
      - series: 'raftwork_clock_ahead_seconds{job="shop",instance="a"}'
        values: 0x10 3600x10
      - series: 'raftwork_clock_ahead_seconds{job="shop",instance="b"}'
        values: 0x20
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftworkClockAhead, exp_alerts: [] }
      - eval_time: 15m
        alertname: RaftworkClockAhead
        exp_alerts:
          - exp_labels: { job: shop, instance: a, severity: warning }
            exp_annotations:
              summary: "The clock of a is ahead of the cluster"
              description: Correct it. If most clocks are ahead, timers fire early.

  - name: log ahead on one node, and after ten minutes on all
    interval: 1m
    input_series:
      - series: 'raftwork_log_ahead_seconds{job="shop",instance="a"}'
        values: 3600x20
      - series: 'raftwork_log_ahead_seconds{job="shop",instance="b"}'
        values: 0x10 3600x10
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftworkLogAhead, exp_alerts: [] }
      - eval_time: 15m
        alertname: RaftworkLogAhead
        exp_alerts:
          - exp_labels: { job: shop, severity: critical }
            exp_annotations:
              summary: "The log's time is ahead of all clocks"
              description: Timers for dates fire early. If the clocks are right, make a backup and restore it.

  - name: the limit on the number of runs begins to delete after ten minutes
    interval: 1m
    input_series:
      - series: 'raftwork_runs_deleted_early_total{job="shop",instance="a"}'
        values: 0x10 120+120x10
    alert_rule_test:
      - { eval_time: 9m, alertname: RaftworkRunsDeletedEarly, exp_alerts: [] }
      - eval_time: 15m
        alertname: RaftworkRunsDeletedEarly
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Ended runs are deleted before their retention has passed
              description: Their histories and results are gone. Raise retention.runs, or lower retention.age.

  - name: a certificate is due for renewal after five minutes
    interval: 1m
    input_series:
      - series: 'raftwork_certificate_renewal_timestamp_seconds{job="shop",instance="a",option="cluster.tls"}'
        values: 300x10
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftworkCertificateExpiring, exp_alerts: [] }
      - eval_time: 7m
        alertname: RaftworkCertificateExpiring
        exp_alerts:
          - exp_labels: { job: shop, instance: a, option: cluster.tls, severity: warning }
            exp_annotations:
              summary: A TLS certificate of a needs to be renewed
              description: The node's log names the certificate and the day it expires.

  - name: timers are on time for 20 minutes, then a tenth of them is late
    interval: 1m
    input_series:
      - series: 'raftwork_timer_lateness_seconds_bucket{job="shop",instance="a",le="5"}'
        values: 0+100x20 2090+90x20
      - series: 'raftwork_timer_lateness_seconds_bucket{job="shop",instance="a",le="30"}'
        values: 0+100x41
      - series: 'raftwork_timer_lateness_seconds_bucket{job="shop",instance="a",le="+Inf"}'
        values: 0+100x41
    alert_rule_test:
      - { eval_time: 20m, alertname: RaftworkTimersLate, exp_alerts: [] }
      - eval_time: 35m
        alertname: RaftworkTimersLate
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: "More than 1% of the timers fire over 5 s late"
              description: The leader is overloaded, or code blocks its main thread. Run CPU-bound steps on other nodes.

  - name: a follower that stays behind, but not one that catches up
    interval: 1m
    input_series:
      - series: 'raftwork_peer_lag_entries{job="shop",instance="a",peer="birch"}'
        values: 5000x10
      - series: 'raftwork_peer_lag_entries{job="shop",instance="a",peer="cedar"}'
        values: 5000x2 3x8
    alert_rule_test:
      - { eval_time: 4m, alertname: RaftworkFollowerLagging, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftworkFollowerLagging
        exp_alerts:
          - exp_labels: { job: shop, peer: birch, severity: warning }
            exp_annotations:
              summary: "birch is far behind the leader, or down"
              description: With the embedded log, the cluster tolerates one failure fewer. Check that node's process, disk and network.

  - name: a follower that is down, as the leader sees it
    interval: 1m
    input_series:
      - series: 'raftwork_raft_leader{job="shop",instance="a"}'
        values: 1x10
      - series: 'raftwork_raft_leader{job="shop",instance="b"}'
        values: 0x10
      - series: 'raftwork_peer_lag_entries{job="shop",instance="a",peer="cedar"}'
        values: 0x10
      - series: 'raftwork_peer_connected{job="shop",instance="a",peer="cedar"}'
        values: 0x10
      - series: 'raftwork_peer_connected{job="shop",instance="b",peer="dune"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftworkFollowerLagging
        exp_alerts:
          - exp_labels: { job: shop, peer: cedar, severity: warning }
            exp_annotations:
              summary: "cedar is far behind the leader, or down"
              description: With the embedded log, the cluster tolerates one failure fewer. Check that node's process, disk and network.

  - name: an inbox in trouble, through a change of leader, and a busy one with a long transaction and a short lock
    interval: 1m
    input_series:
      - series: 'raftwork_inbox_rows{job="shop",instance="a",status="refused"}'
        values: 1x2 stale
      - series: 'raftwork_inbox_rows{job="shop",instance="b",status="refused"}'
        values: _x4 1x6 0x10
      - series: 'raftwork_inbox_oldest_age_seconds{job="shop",instance="b",status="waiting"}'
        values: 610+60x10 0x10
      - series: 'raftwork_inbox_unreadable{job="shop",instance="b"}'
        values: 1x10 0x10
      - series: 'raftwork_inbox_rows{job="busy",instance="c",status="waiting"}'
        values: 50000x20
      - series: 'raftwork_inbox_rows{job="busy",instance="c",status="refused"}'
        values: 0x20
      - series: 'raftwork_inbox_oldest_age_seconds{job="busy",instance="c",status="waiting"}'
        values: 20x4 3600 20x15
      - series: 'raftwork_inbox_unreadable{job="busy",instance="c"}'
        values: 0x4 1 0x15
    alert_rule_test:
      - eval_time: 6m
        alertname: RaftworkInboxRefused
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Rows of the inbox are refused
              description: Their starts and signals have had no effect. See `raftwork inbox list --status refused`, then retry or discard them.
      - { eval_time: 14m, alertname: RaftworkInboxRefused, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftworkInboxLate
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: Rows of the inbox wait for more than 10 minutes
              description: Often no node has their workflow, or the cluster is held. See `raftwork inbox list --status waiting`.
      - { eval_time: 14m, alertname: RaftworkInboxLate, exp_alerts: [] }
      - eval_time: 6m
        alertname: RaftworkInboxUnreadable
        exp_alerts:
          - exp_labels: { job: shop, severity: warning }
            exp_annotations:
              summary: The leader cannot read the inbox
              description: The table is locked, or a privilege is missing. The leader's log says which.
      - { eval_time: 14m, alertname: RaftworkInboxUnreadable, exp_alerts: [] }
