---
# Installs Warren on GitHub's runners themselves. They are real Ubuntu systems with Docker.
name: Ubuntu
on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  install:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-26.04, ubuntu-26.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      # This is the control node's Python. Modules still run on the system's.
      - uses: actions/setup-python@v7
        with: {python-version: "3.15"}
      - name: Install Warren, serve a route and remove Warren
        run: tests/hosts/runner/check.sh docker.io/library/busybox:1.37
      - name: Show the logs
        if: failure()
        run: |
          systemctl --failed --no-pager
          sudo journalctl --no-pager --lines 1000 --unit 'warren*'
          sudo nft list ruleset
