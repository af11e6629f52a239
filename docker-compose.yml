# The lab's cluster, for starting it by hand: one leader and five followers.
# `labctl run` does not read this file. To change the experiment, edit experiments.toml.
#
#   WRITE_QUORUM=3 docker compose up -d
#   curl -X PUT -H 'content-type: application/json' -d '{"value":"1"}' 127.0.0.1:8080/kv/k0
#   docker compose down
#
# The nodes run the image that labctl built when it last ran the lab on Docker (`cargo run -- run all`). If there is no
# such image, or with `--build`, Compose compiles node/ in a Rust container. Every variable below can be set in the shell.

x-node: &node
  image: ${LABNODE_IMAGE:-labctl-node}
  pull_policy: never
  command: [node]
  restart: "no"
  read_only: true
  cap_drop: [ALL]
  # A healthy node exits immediately on SIGTERM, so a short grace period is enough.
  stop_grace_period: 2s
  healthcheck:
    test: ["CMD", "/labctl", "health"]
    interval: ${LABNODE_HEALTH_INTERVAL:-2s}
    timeout: 2s
    retries: 5
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "2" }

x-environment: &environment
  WRITE_QUORUM: ${WRITE_QUORUM:-1}
  MIN_DELAY_MS: ${MIN_DELAY_MS:-0}
  MAX_DELAY_MS: ${MAX_DELAY_MS:-1000}
  REPLICATION_TIMEOUT_S: ${REPLICATION_TIMEOUT_S:-2}
  GLOBAL_REQUEST_TIMEOUT_S: ${GLOBAL_REQUEST_TIMEOUT_S:-5}
  REPLICATION_ORDER: ${REPLICATION_ORDER:-arrival}
  REPLICATION_CATCH_UP: ${REPLICATION_CATCH_UP:-off}
  REPLICATION_LINK: ${REPLICATION_LINK:-independent}
  # These variables are passed through if set. DELAY, such as lognormal(5,0.5), replaces the bounds
  # above. FOLLOWER_DELAYS, such as f3=1500+uniform(0,1000), overrides it for individual followers.
  DELAY:
  ACK_DELAY:
  FOLLOWER_DELAYS:
  FOLLOWER_ACK_DELAYS:
  DELAY_SEED:
  # How long an ordered link keeps one delay, in milliseconds.
  REPLICATION_COHERENCE_MS:
  TRACE_CAPACITY:
  RUST_LOG:

services:
  leader:
    <<: *node
    # All six nodes use this image.
    build:
      context: .
      dockerfile: node/Dockerfile
    environment:
      <<: *environment
      ROLE: leader
      NODE_NAME: leader
      FOLLOWERS: ${FOLLOWERS:-http://f1:8000,http://f2:8000,http://f3:8000,http://f4:8000,http://f5:8000}
    ports: ["127.0.0.1:${LEADER_PORT:-8080}:8000"]

  f1:
    <<: *node
    environment: { <<: *environment, ROLE: follower, NODE_NAME: f1 }
    ports: ["127.0.0.1:${F1_PORT:-8081}:8000"]

  f2:
    <<: *node
    environment: { <<: *environment, ROLE: follower, NODE_NAME: f2 }
    ports: ["127.0.0.1:${F2_PORT:-8082}:8000"]

  f3:
    <<: *node
    environment: { <<: *environment, ROLE: follower, NODE_NAME: f3 }
    ports: ["127.0.0.1:${F3_PORT:-8083}:8000"]

  f4:
    <<: *node
    environment: { <<: *environment, ROLE: follower, NODE_NAME: f4 }
    ports: ["127.0.0.1:${F4_PORT:-8084}:8000"]

  f5:
    <<: *node
    environment: { <<: *environment, ROLE: follower, NODE_NAME: f5 }
    ports: ["127.0.0.1:${F5_PORT:-8085}:8000"]
