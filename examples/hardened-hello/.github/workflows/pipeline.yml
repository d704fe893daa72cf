---
# Calls the targets of the Makefile. See README.md for the sign-in and the variables.
name: Pipeline

"on":
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

env:
  WARREN_PACKAGE: ${{ vars.WARREN_PACKAGE }}

jobs:
  audit:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - run: cargo install --locked cargo-audit
      - run: make audit

  build:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - run: make test build
      - uses: actions/upload-artifact@v7
        with: {name: image, path: build/hello.tar}

  plan:
    # A pull request from a fork gets no ID token.
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-24.04
    permissions: {contents: read, id-token: write}
    steps:
      - uses: actions/checkout@v7
      - name: Install the CLI
        run: pipx install "$WARREN_PACKAGE" && warren context add production warren-context.yml --use
      - run: make plan

  release:
    if: github.event_name == 'push'
    needs: [audit, build]
    runs-on: ubuntu-24.04
    permissions: {contents: read, id-token: write}
    environment: production
    concurrency: production
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: {name: image, path: build}
      - name: Install the CLI
        run: pipx install "$WARREN_PACKAGE" && warren context add production warren-context.yml --use
      - run: make release
        env:
          URL: ${{ vars.URL }}
