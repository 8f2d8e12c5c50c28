# Three nodes on one machine, configured by their environment alone.
#   echo CLUSTER_SECRET=$(openssl rand -hex 32) >> .env
#   docker compose up
x-node: &node
  build: .
  # Node as process 1 ignores signals that it has no handler for, and ends by none that it sends itself: init stands above it.
  init: true
  restart: unless-stopped
  # Longer than `close` gives steps in flight to end (10 s) and than the hand-over to another node.
  stop_grace_period: 30s
  secrets: [tokens.yaml]

x-environment: &environment
  RAFTWORK_LISTEN_HOST: 0.0.0.0
  RAFTWORK_LISTEN_PORT: "7400"
  # The same list for each of them; each tells the others its own entry.
  RAFTWORK_CLUSTER_INITIAL_NODES: amber=amber:7400,birch=birch:7400,cedar=cedar:7400
  RAFTWORK_CLUSTER_SECRET: ${CLUSTER_SECRET:?add a line CLUSTER_SECRET= to .env, with the output of openssl rand -hex 32}
  # Other containers reach the metrics, the API and the dashboard over plain HTTP, with a token from tokens.yaml.
  RAFTWORK_SERVER_HOST: 0.0.0.0
  RAFTWORK_SERVER_AUTH_TOKENS_FILE: /run/secrets/tokens.yaml
  RAFTWORK_SERVER_TLS: terminatedElsewhere

services:
  amber:
    <<: *node
    environment: { <<: *environment, RAFTWORK_NODE_ID: amber }
    volumes: ["amber:/data"]
  birch:
    <<: *node
    environment: { <<: *environment, RAFTWORK_NODE_ID: birch }
    volumes: ["birch:/data"]
  cedar:
    <<: *node
    environment: { <<: *environment, RAFTWORK_NODE_ID: cedar }
    volumes: ["cedar:/data"]

secrets:
  tokens.yaml: { file: ./tokens.yaml }

# Each node has a disk of its own. One that is wiped joins again as a new member.
volumes:
  amber:
  birch:
  cedar:
