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
        runner: [ubuntu-22.04, ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      # Ubuntu 22.04's Python is too old for ansible-core. Modules still run on the system's Python.
      - uses: actions/setup-python@v5
        with: {python-version: "3.12"}
      - name: Install Warren, serve a route and remove Warren
        run: tests/runner/check.sh docker.io/library/busybox:1.37
      - name: Show the logs
        if: failure()
        run: |
          systemctl --failed --no-pager
          sudo journalctl --no-pager --lines 1000 --unit 'warren*'
          sudo nft list ruleset
