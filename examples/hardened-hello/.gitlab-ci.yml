---
# Calls the targets of the Makefile. See README.md for the sign-in and the variables.
stages: [build, release]

workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH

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

.warren:
  stage: release
  image: python:3.15
  id_tokens:
    WARREN_ID_TOKEN: {aud: warren-production}
  before_script:
    - pip install "$WARREN_PACKAGE"
    - warren context add production warren-context.yml --use

plan:
  extends: .warren
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - make plan

release:
  extends: .warren
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  environment: production
  resource_group: production
  script:
    - make release
