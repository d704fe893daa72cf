---
# Calls the targets of the Makefile. See README.md for the variables.
stages: [build, release]

variables:
  VERSION: $CI_COMMIT_SHORT_SHA

audit:
  stage: build
  image: rust:1
  before_script:
    - cargo install --locked cargo-audit
  script:
    - make audit

build:
  stage: build
  image: debian:trixie
  variables: {BUILDAH_ISOLATION: chroot, STORAGE_DRIVER: vfs}
  before_script:
    - apt-get update && apt-get install -y buildah ca-certificates make
  script:
    - make test build
  artifacts:
    paths: [build/hello.tar]

release:
  stage: release
  image: python:3.13
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  environment: production
  resource_group: production
  before_script:
    - pip install "$WARREN_PACKAGE"
    - warren context add production "$WARREN_CREDENTIAL" --use
  script:
    - make release
