# A configuration of Prometheus for the deployments in this folder. Keep the job of the one that you use.
# Paths are relative to this file. raftwork-token holds a token with the role `metrics`: see README.md.
global:
  # Some alerts look at the last minute, which needs several samples.
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

# The alerts take each job for one cluster, whatever its name.
scrape_configs:
  # kubernetes/raftwork.yaml, in the namespace `default`
  - job_name: raftwork
    authorization: { credentials_file: raftwork-token }
    static_configs:
      - targets:
          - raftwork-0.raftwork.default.svc.cluster.local:7480
          - raftwork-1.raftwork.default.svc.cluster.local:7480
          - raftwork-2.raftwork.default.svc.cluster.local:7480

  # kubernetes/postgres.yaml, in the namespace `default`
  - job_name: raftwork-stateless
    authorization: { credentials_file: raftwork-token }
    dns_sd_configs:
      - { names: [raftwork-stateless.default.svc.cluster.local], type: A, port: 7480 }

  # compose.yaml, from a container in its network
  - job_name: raftwork-compose
    authorization: { credentials_file: raftwork-token }
    static_configs:
      - targets: ["amber:7480", "birch:7480", "cedar:7480"]

  # raftwork.service, from the same machine
  - job_name: raftwork-systemd
    authorization: { credentials_file: raftwork-token }
    static_configs:
      - targets: ["127.0.0.1:7480"]
