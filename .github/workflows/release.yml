---
name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/test.yml

  test:
    strategy:
      matrix:
        include:
          - {debian: bookworm, core: 2.19.14}  # the oldest supported version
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
      - run: make test-core CORE=${{ matrix.core }}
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
            dist/release/*.tar
            dist/release/*.json
      - uses: actions/upload-artifact@v7
        with: {name: release, path: dist/release, if-no-files-found: error, compression-level: 0}

  execution-environment:
    needs: build
    runs-on: ubuntu-26.04
    permissions: {contents: read, packages: write, id-token: write, attestations: write}
    env:
      IMAGE: ghcr.io/${{ github.repository }}/execution-environment
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with: {name: release, path: dist/release}
      - name: Build and push
        id: push
        run: |
          pipx install ansible-builder
          cp dist/release/warren-core-*.tar.gz extensions/awx/warren-core.tar.gz
          cd extensions/awx
          ansible-builder build --container-runtime docker --tag "$IMAGE:$GITHUB_REF_NAME"
          echo "$TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          docker push "$IMAGE:$GITHUB_REF_NAME"
          digest=$(docker inspect --format '{{index .RepoDigests 0}}' "$IMAGE:$GITHUB_REF_NAME")
          echo "digest=${digest#*@}" >> "$GITHUB_OUTPUT"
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
            SHA256SUMS ./*.tar.gz ./*.whl ./*.deb ./*.tar ./*.json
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
