# These are GitHub's own runners, which actionlint 1.7 does not know yet.
self-hosted-runner:
  labels: [ubuntu-26.04, ubuntu-26.04-arm]
