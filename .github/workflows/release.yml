---
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
env:
  IMAGE: ghcr.io/${{ github.repository }}/execution-environment

jobs:
  gate:
    uses: ./.github/workflows/test.yml

  test:
    strategy:
      matrix:
        include:
          - {debian: bookworm, core: 2.19.14, python: /usr/bin/python3}  # the oldest supported versions
          - {debian: trixie, core: newest}
    runs-on: ubuntu-26.04
    container:
      image: debian:${{ matrix.debian }}
      options: --privileged
    steps:
      - name: Install the prerequisites
        run: apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make setup
      - run: make test-core CORE=${{ matrix.core }} ${{ matrix.python && format('PYTHON={0}', matrix.python) }}
      - run: make test-release
        if: matrix.core == 'newest'

  build:
    needs: [gate, test]
    runs-on: ubuntu-26.04
    container: debian:trixie
    permissions: {contents: read, id-token: write, attestations: write}
    steps:
      - name: Install the prerequisites
        run: apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make release BUNDLES=1 TAG="$GITHUB_REF_NAME"
      - name: Sign
        uses: actions/attest-build-provenance@v4
        with:
          subject-path: |
            dist/release/*.tar.gz
            dist/release/*.whl
            dist/release/*.deb
            dist/release/*.rb
            dist/release/*.tar
            dist/release/*.json
      - uses: actions/upload-artifact@v7
        with: {name: release, path: dist/release, if-no-files-found: error, compression-level: 0}

  images:
    needs: build
    strategy:
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-26.04}
          - {architecture: arm64, runner: ubuntu-26.04-arm}
    runs-on: ${{ matrix.runner }}
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: {name: release, path: dist/release}
      - name: Build, run and push
        run: |
          pipx install ansible-builder
          cp dist/release/warren-core-*.tar.gz extensions/awx/warren-core.tar.gz
          cd extensions/awx
          ansible-builder build --container-runtime docker --tag "$IMAGE:$TAG"
          docker run --rm "$IMAGE:$TAG" warren playbook site -i localhost, --syntax-check
          echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          docker push "$IMAGE:$TAG"
        env:
          TAG: ${{ github.ref_name }}-${{ matrix.architecture }}
          TOKEN: ${{ github.token }}

  execution-environment:
    needs: images
    runs-on: ubuntu-26.04
    permissions: {contents: read, packages: write, id-token: write, attestations: write}
    steps:
      - name: Push one tag for both architectures
        id: push
        shell: bash
        run: |
          echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          image=$IMAGE:$GITHUB_REF_NAME
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          digest=$(docker buildx imagetools inspect --format '{{json .Manifest}}' "$image" | jq -er .digest)
          echo "digest=$digest" >> "$GITHUB_OUTPUT"
        env:
          TOKEN: ${{ github.token }}
      - name: Sign
        uses: actions/attest-build-provenance@v4
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.push.outputs.digest }}
          push-to-registry: true

  publish:
    needs: [build, execution-environment]
    runs-on: ubuntu-26.04
    permissions: {contents: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {name: release, path: release}
      - name: Publish on GitHub
        run: |
          cd release
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md \
            SHA256SUMS ./*.tar.gz ./*.whl ./*.deb ./*.rb ./*.tar ./*.json
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
      - name: Publish on Galaxy
        if: vars.GALAXY == 'true'
        run: |
          pipx install ansible-core
          ansible-galaxy collection publish release/warren-core-*.tar.gz --token "$TOKEN"
        env:
          TOKEN: ${{ secrets.GALAXY_TOKEN }}

  # This job is separate from the build, so that no code from PyPI runs next to the signing key.
  apt:
    needs: publish
    if: vars.APT_FINGERPRINT != ''
    runs-on: ubuntu-26.04
    environment: github-pages
    permissions: {contents: read, pages: write, id-token: write}
    steps:
      - name: Install the prerequisites
        run: sudo apt-get update -q && sudo apt-get install -yq --no-install-recommends apt-utils gpg gpg-agent
      - uses: actions/checkout@v7
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v8
        with: {name: release, path: dist/release}
      - name: Build and sign the repository
        run: tools/apt_repository.py dist/release dist/pages/apt
        env:
          APT_FINGERPRINT: ${{ vars.APT_FINGERPRINT }}
          APT_SIGNING_KEY: ${{ secrets.APT_SIGNING_KEY }}
      - uses: actions/upload-pages-artifact@v5
        with: {path: dist/pages}
      - uses: actions/deploy-pages@v5

  # The formula downloads the release's wheel, so it can be tested only after the release is published.
  homebrew:
    needs: publish
    if: vars.HOMEBREW == 'true'
    runs-on: macos-26
    env:
      TAP: ${{ github.repository_owner }}/tap
    steps:
      - uses: actions/checkout@v7
        with:
          repository: ${{ github.repository_owner }}/homebrew-tap
          path: tap
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with: {name: release, path: release}
      - name: Commit the formula
        working-directory: tap
        run: |
          mkdir -p Formula && cp ../release/warren.rb Formula && git add Formula
          git config user.name 'github-actions[bot]'
          git config user.email 'github-actions[bot]@users.noreply.github.com'
          git diff --cached --quiet || git commit --message "Update Warren to $GITHUB_REF_NAME"
      - name: Install and test the formula
        run: |
          brew update
          brew tap "$TAP" "$PWD/tap"
          brew install "$TAP/warren"
          brew test "$TAP/warren"
      - name: Push the formula
        working-directory: tap
        run: gh auth setup-git && git push
        env:
          GH_TOKEN: ${{ secrets.HOMEBREW_TOKEN }}
