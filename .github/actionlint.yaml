---
# These are GitHub's own runners. They are listed because actionlint 1.7 does not know them yet.
self-hosted-runner:
  labels: [ubuntu-26.04, ubuntu-26.04-arm]
