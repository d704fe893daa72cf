---
# Runs the suites of the gate that boot no hosts. The release workflow calls this one.
name: Test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
concurrency:
  group: test-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-26.04
    timeout-minutes: 60
    container:
      image: debian:bookworm
      # The contract tests create namespaces, and their containerd cannot use an overlay file system.
      options: --privileged --init --volume /tmp
    steps:
      - name: Install the prerequisites
        run: apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates git make python3
      - uses: actions/checkout@v7
        with: {fetch-depth: 0, persist-credentials: false}  # Some tests run earlier releases.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make test-without-hosts
      - uses: actions/upload-artifact@v7
        if: failure()
        with: {name: test-logs, path: dist/tests}

  macos:
    runs-on: macos-26
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-python@v7
        with: {python-version-file: .python-version}
      # The CLI's tests call a manager in the same process.
      - run: >-
          pip install --constraint requirements/dev.txt --editable './agent[daemon]'
          ansible-core hypothesis pytest pytest-asyncio pytest-xdist
      - run: pytest -q -n auto tests/unit/cli

  workflows:
    runs-on: ubuntu-26.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/setup-go@v7
        with: {go-version: stable, cache: false}
      - run: go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - run: python3 -m tools.suites gate workflows
