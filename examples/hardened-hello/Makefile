# The pipeline. People and CI services run the same targets; see README.md.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help
.NOTPARALLEL:
MAKEFLAGS += --no-print-directory

VERSION ?= $(shell git describe --always --dirty 2> /dev/null || echo dev)
URL ?= https://hello.example
BASE ?= docker.io/library/debian:trixie-slim
BUILDAH ?= buildah
OUT ?= build

IMAGE = hello:$(VERSION)
# Debian 12's buildah does not set BUILDPLATFORM by itself.
NATIVE = linux/$(if $(filter aarch64 arm64,$(shell uname -m)),arm64,amd64)
BUILD = $(BUILDAH) build --layers --build-arg BASE=$(BASE) --build-arg BUILDPLATFORM=$(NATIVE) $(BUILD_OPTIONS)
MANIFEST = sed 's|image: hello:dev|image: $(IMAGE)|' hello.yml
REVISION = warren service inspect hello -o yaml | sed -n 's/^revision: //p'

.PHONY: help test audit build push plan deploy verify rollback release

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## /{printf "  make %-9s %s\n", $$1, $$2}' Makefile

test: ## Run cargo fmt, clippy and the unit tests in the build container
	$(BUILD) --target test .

audit: ## Check Cargo.lock against the RustSec advisories; needs cargo-audit
	cargo-audit audit --deny warnings $(AUDIT_OPTIONS)

build: ## Build the image for amd64 and arm64 into build/hello.tar
	@mkdir -p $(OUT) && rm -f $(OUT)/hello.tar
	@$(BUILDAH) manifest rm localhost/hello-index &> /dev/null || true
	$(BUILD) --build-arg VERSION=$(VERSION) --platform linux/amd64 --manifest localhost/hello-index .
	$(BUILD) --build-arg VERSION=$(VERSION) --platform linux/arm64 --manifest localhost/hello-index .
	$(BUILDAH) manifest push --quiet --all localhost/hello-index oci-archive:$(OUT)/hello.tar

push: ## Send the image to the cluster, without a registry
	warren image push $(OUT)/hello.tar --name $(IMAGE)

plan: ## Show what a deployment would change
	$(MANIFEST) | warren apply -f - --dry-run

deploy: ## Roll out the image; the cluster rolls back a version that fails its health check
	$(MANIFEST) | warren apply -f -

verify: ## Check the version and the security headers from outside, at URL
	./verify.sh $(URL) $(VERSION)

rollback: ## Return to the previous good revision, or to the revision in TO
	warren rollout rollback hello $(if $(TO),--to $(TO)) $(if $(REASON),--reason '$(REASON)')

# If the deployment has replaced no revision, a rollback would remove a version that did nothing wrong.
release: push plan ## Push, plan, deploy and verify, and roll back if the verification fails
	@before=$$({ $(REVISION); } 2> /dev/null || true); \
	$(MAKE) deploy; \
	$(MAKE) verify && exit; \
	if [[ $$before && $$before != "$$($(REVISION))" ]]; then \
	  $(MAKE) rollback TO=$$before REASON="version $(VERSION) failed the verification"; \
	fi; \
	exit 1
