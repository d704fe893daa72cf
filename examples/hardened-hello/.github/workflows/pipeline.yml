---
# Calls the targets of the Makefile. See README.md for the secret and the variables.
name: Pipeline

"on":
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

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

  release:
    if: github.event_name == 'push'
    needs: [audit, build]
    runs-on: ubuntu-24.04
    environment: production
    concurrency: production
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: {name: image, path: build}
      - name: Install the CLI and its credential
        run: |
          pipx install "$WARREN_PACKAGE"
          (umask 077 && printf '%s\n' "$CREDENTIAL" > "$RUNNER_TEMP/context.yml")
          warren context add production "$RUNNER_TEMP/context.yml" --use
        env:
          WARREN_PACKAGE: ${{ vars.WARREN_PACKAGE }}
          CREDENTIAL: ${{ secrets.WARREN_CREDENTIAL }}
      - run: make release
        env:
          URL: ${{ vars.URL }}
