---
# Rebuilds the portable bundles of the latest release, and publishes them if Debian has updated a package.
name: Bundles
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read
concurrency: bundles
env:
  GH_REPO: ${{ github.repository }}

jobs:
  find:
    runs-on: ubuntu-26.04
    outputs:
      version: ${{ steps.find.outputs.version }}
    steps:
      - name: Download the package lists of the newest bundles
        id: find
        shell: bash
        run: |
          version=$(gh release view --json tagName --jq .tagName)
          newest=$(gh release list --exclude-drafts --limit 1000 --json tagName \
            --jq "[.[].tagName | select(startswith(\"bundles-$version-\"))] | max // \"$version\"")
          assets=$(gh release view "$newest" --json assets --jq '.assets[].name')
          if [[ $assets != *.packages.json* ]]; then
            echo "::notice::$newest has no bundles to update"
            exit 0
          fi
          gh release download "$newest" --pattern '*.packages.json' --dir published
          echo "version=$version" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-artifact@v7
        if: steps.find.outputs.version != ''
        with: {name: published, path: published, if-no-files-found: error}

  build:
    needs: find
    if: needs.find.outputs.version != ''
    runs-on: ubuntu-26.04
    container: debian:trixie
    permissions: {contents: read, id-token: write, attestations: write}
    outputs:
      commit: ${{ steps.build.outputs.commit }}
    steps:
      - name: Install the prerequisites
        run: apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates git make
      # A bundle contains the agent, so it is built from the release and not from the default branch.
      - uses: actions/checkout@v7
        with:
          ref: refs/tags/${{ needs.find.outputs.version }}
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v8
        with: {name: published, path: dist/published}
      - name: Build the bundles if a package has changed
        id: build
        run: |
          make release-bundles PUBLISHED=dist/published
          if [ -e dist/release/SHA256SUMS ]; then
            echo "commit=$(git rev-parse HEAD)" >> "$GITHUB_OUTPUT"
          fi
      - name: Sign
        if: steps.build.outputs.commit != ''
        uses: actions/attest-build-provenance@v4
        with:
          subject-path: |
            dist/release/*.tar
            dist/release/*.json
      - uses: actions/upload-artifact@v7
        if: steps.build.outputs.commit != ''
        with: {name: release, path: dist/release, if-no-files-found: error, compression-level: 0}

  publish:
    needs: [find, build]
    if: needs.build.outputs.commit != ''
    runs-on: ubuntu-26.04
    permissions: {contents: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: release, path: release}
      # A separate release keeps every published file, and its sources, available unchanged.
      - name: Publish on GitHub
        run: |
          cd release
          gh release create "bundles-$VERSION-$(date -u +%Y%m%d-%H%M)" --target "$COMMIT" --latest=false \
            --title "Bundles for $VERSION, $(date -u +%F)" --notes-file notes.md SHA256SUMS ./*.tar ./*.json
        env:
          GH_TOKEN: ${{ github.token }}
          VERSION: ${{ needs.find.outputs.version }}
          COMMIT: ${{ needs.build.outputs.commit }}
