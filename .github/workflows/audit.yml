---
# Looks for known vulnerabilities in the pinned Python packages and Go modules.
name: Audit
on:
  schedule:
    - cron: "43 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  python:
    strategy:
      fail-fast: false
      matrix:
        pins: [agent/pinned.txt, requirements/dev.txt, requirements/release.txt]
    runs-on: ubuntu-26.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - run: pipx run pip-audit --strict --no-deps --disable-pip --requirement ${{ matrix.pins }}

  go:
    runs-on: ubuntu-26.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-go@v7
        with: {go-version: stable, cache: false}
      - run: go install golang.org/x/vuln/cmd/govulncheck@latest
      - run: git ls-files '*go.mod' | xargs dirname | xargs -I DIRECTORY govulncheck -C DIRECTORY ./...
