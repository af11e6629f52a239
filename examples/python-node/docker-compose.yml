# Start with `docker compose up --build`. The leader listens on 127.0.0.1:8080, and the followers on ports 8081 to 8085.
x-node: &node
  build:
    context: .
    # To use a different Python image, set BASE=NAME in a .env file in this directory.
    args: {BASE: "${BASE:-python:3.15-slim}"}

x-follower: &follower
  <<: *node
  environment:
    ROLE: follower

services:
  leader:
    <<: *node
    environment:
      ROLE: leader
      FOLLOWERS: http://f1:8080,http://f2:8080,http://f3:8080,http://f4:8080,http://f5:8080
      WRITE_QUORUM: ${WRITE_QUORUM:-3}
      MIN_DELAY_MS: ${MIN_DELAY_MS:-0}
      MAX_DELAY_MS: ${MAX_DELAY_MS:-1000}
    ports: ["127.0.0.1:8080:8080"]
  f1: {<<: *follower, ports: ["127.0.0.1:8081:8080"]}
  f2: {<<: *follower, ports: ["127.0.0.1:8082:8080"]}
  f3: {<<: *follower, ports: ["127.0.0.1:8083:8080"]}
  f4: {<<: *follower, ports: ["127.0.0.1:8084:8080"]}
  f5: {<<: *follower, ports: ["127.0.0.1:8085:8080"]}
