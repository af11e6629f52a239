x-follower: &follower
  build: app
  expose: [8000]
services:
  leader:
    <<: *follower
    environment:
      FOLLOWERS: http://f1:8000,http://f2:8000
      WRITE_QUORUM: ${WRITE_QUORUM}
      MIN_DELAY_MS: ${MIN_DELAY_MS}
      MAX_DELAY_MS: ${MAX_DELAY_MS}
  f1: *follower
  f2: *follower
