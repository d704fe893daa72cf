# Entry points for users and developers. `make demo` and `make test` set up a fresh Debian 12
# machine themselves, need root, and are safe to rerun.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

PYTHON ?= "$$(tools/find-python)"
VENV := .venv
BIN := $(CURDIR)/$(VENV)/bin
export PATH := $(BIN):$(PATH)
export ANSIBLE_CONFIG := $(CURDIR)/ansible.cfg
# Container images set this, which makes every Python process recompile all of its imports.
unexport PYTHONDONTWRITEBYTECODE

HOSTS ?= 3
RELEASE ?= trixie
FLEET ?= lab
SUBNET ?= 10.79.0.0/24
STORE ?= raft
TIMES ?= 5
SEEDS ?= 500
START ?= 1
SUITES ?= $(STAGES)
RUN_SUITES := PYTHONPATH=$(CURDIR)/tests/harness/fast_start python -u -m tools.suites

.PHONY: $(shell grep -oE '^[a-z][a-z -]*:' Makefile | tr -d :)

# List the main targets. docs/internals/testing.md has the others.
help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-11s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup: apt $(VENV)/.ready ## Install the dependencies (apt packages, virtual environment)

apt:
	@tools/apt-install requirements/apt.txt tests/harness/fleet/apt-packages.txt tests/contract/apt-packages.txt

# Some tests run the code of earlier releases. If the fetch fails, only those tests fail.
history:
	@[[ $$(git rev-parse --is-shallow-repository 2> /dev/null) != true ]] || git fetch --quiet --unshallow || \
	  echo "history: cannot fetch the earlier releases; run git fetch --unshallow" >&2

$(VENV)/.created: .python-version
	@$(PYTHON) -m venv --clear $(VENV)
	@touch $@

$(VENV)/.ready: $(VENV)/.created requirements/dev.txt agent/pinned.txt agent/pyproject.toml
	@echo "setup: virtual environment in $(VENV)"
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check setuptools wheel
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps --no-compile \
	  -r requirements/dev.txt
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps \
	  --no-build-isolation --require-hashes -r agent/pinned.txt
	@$(BIN)/python -m pip uninstall -qq --yes warren  # the package name in version 0.1.0
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps \
	  --no-build-isolation -e agent
	@touch $@

demo: setup ## Start a three-host cluster with an example service; safe to rerun
	@tools/demo up

demo-down: ## Remove the demo completely
	@tools/demo down

# Peer two clusters and show a failover between them; safe to rerun.
demo-federation: setup
	@tools/demo-federation up

# Remove both clusters completely.
demo-federation-down:
	@tools/demo-federation down

example: setup ## Serve examples/hardened-hello over HTTPS from a host behind NAT; safe to rerun
	@tools/apt-install tests/hosts/example/apt-packages.txt
	@python -m tests.hosts.example up

# Measure the running example against its targets (three minutes); DURATION=10 seconds per load test.
example-bench:
	@python -m tests.bench.example $(if $(DURATION),--seconds $(DURATION))

# Remove the example completely.
example-down:
	@python3 -m tests.hosts.example down

test-quick: setup history ## Run the gate's suites that your changes affect; BASE=main names the branch to compare with
	@$(RUN_SUITES) quick --base="$(BASE)"

test: setup history ## Run the whole gate, as CI does; SUITES="unit upgrade" runs these suites instead
	@$(RUN_SUITES) gate $(SUITES)

test-full: setup history ## Run every suite that has no pass for its current inputs; MINUTES=50 limits the time
	@$(RUN_SUITES) full $(SUITES) $(if $(MINUTES),--minutes $(MINUTES))

# Run the gate's suites that boot no hosts, as GitHub does.
test-without-hosts: setup history
	@$(RUN_SUITES) gate --without-hosts

# List the suites with their recorded results, and fail unless all have a current pass.
test-status:
	@python3 -m tools.suites status $(SUITES)

# Run the nondeterministic suites TIMES=5 times, and stop after the first run that fails.
test-repeat: setup history
	@for _ in $$(seq $(TIMES)); do $(RUN_SUITES) gate $(or $(SUITES),unit contract modules cluster); done

coverage: setup history ## Report line and branch coverage by package, from the unit, module and contract tests
	@rm -rf dist/coverage && mkdir -p dist/coverage
	@status=0; for folder in unit modules contract; do \
	  PYTHONPATH=$(CURDIR)/tests/harness/fast_start pytest -q -n 3 -m 'not alone' --variants=first \
	    --cov --cov-append --cov-report= tests/$$folder || status=$$?; \
	done; \
	coverage html -q -d dist/coverage/html; coverage json -q -o dist/coverage/report.json; \
	tools/coverage_report.py dist/coverage/report.json; exit $$status

faults: ## Inject faults into a real cluster; NAME=chaos, soak or calm, and MINUTES
	@$(if $(filter-out chaos soak calm,$(NAME)),$(error NAME must be chaos, soak or calm))
	@$(MAKE) --no-print-directory $(or $(NAME),chaos)

bench: setup ## Benchmark Warren against Docker Swarm; NAME=quick, scale, edge and others select another benchmark
	@$(if $(NAME),$(MAKE) --no-print-directory bench-$(NAME) NAME=,tools/bench.py)

# Run the main benchmarks in three minutes, on persistent hosts; UPDATE=1 after changes.
bench-quick: setup
	@tools/bench.py --quick $(if $(UPDATE),--update)

# Test the dashboard in Chromium; PICTURES=1 takes the screenshots for docs/monitor/dashboard.md instead.
dashboard: setup
	@tools/apt-install tests/browser/apt-packages.txt
	@$(if $(PICTURES),python -m tests.browser.pictures,pytest -q -n 2 --dist loadfile -p no:cacheprovider tests/browser)

# Measure the dashboard with 5,000 tasks and 200 tabs; PARTS="list first lag tabs".
bench-dashboard: setup
	@tools/apt-install tests/browser/apt-packages.txt
	@python -m tests.bench.dashboard $(PARTS)

# Benchmark the API, the log, planning and the network without hosts; records the results.
bench-components: setup
	@PARTS="$(PARTS)" tests/bench/run components

# Benchmark an ingress node against HAProxy, nginx, Rust and Go proxies; records the results.
bench-edge: setup
	@python -m tests.bench.proxies

# Measure the CPU time of site.yml for one host, with the system and the portable runtime.
bench-install: setup
	@PYTHONPATH=collections python -m tests.bench.installation

# Benchmark 100, 300 and 1,000 simulated nodes, or 1,000 with STORE=etcd; writes the results to docs/operate/large-clusters.md.
bench-scale: setup
	@PYTHONPATH=collections python -m tests.bench.scale --store $(STORE) --record

# Compare the storage engines: write latency, throughput, failover and moves (two minutes).
bench-store: setup
	@PYTHONPATH=collections python -m tests.bench.stores

# Measure sidecar starts, volume moves and autoscaling on real hosts (six minutes).
bench-workloads: setup
	@tests/bench/run workloads

# Measure the service mesh; PARTS="cpu identities costs retries rollouts".
bench-service-mesh: setup
	@PARTS="$(PARTS)" tests/bench/run service_mesh

# Measure two peered clusters; VM=1 gives one side kernel WireGuard.
bench-federation: setup
	@WARREN_TEST_VM="$(VM)" tests/bench/run federation

# Measure the extension points, without hosts; PARTS="admission webhooks" selects some.
bench-extensions: setup
	@PARTS="$(PARTS)" tests/bench/run extensions

# Simulate SEEDS=500 clusters from START=1, on all cores.
simulate: setup
	@python -m tests.simulation.log --seeds $(SEEDS) --start $(START)

# Simulate the leader of SEEDS=500 clusters with all features together, from START=1.
simulate-leader: setup
	@python -m tests.simulation.leader --seeds $(SEEDS) --start $(START)

# These are the earlier names of simulate-leader.
simulate-rollouts: simulate-leader
simulate-jobs: simulate-leader

# Inject faults into a real cluster for MINUTES=5 or by PLAN=counted, and verify every response; STORE=etcd.
chaos: setup
	@tools/chaos.py --store $(STORE) $(if $(PLAN),--plan $(PLAN),--minutes $(or $(MINUTES),5)) $(if $(SEED),--seed $(SEED))

# Run an idle real cluster for MINUTES=60 under CPU load, and count elections.
calm: setup
	@tools/chaos.py --store $(STORE) --calm $(or $(MINUTES),60)

# Use many features together under faults for MINUTES=60, and look for leaks; VM=0 or 1 overrides whether one host is a VM, KEEP=1 keeps the hosts.
soak: setup
	@PYTHONPATH=collections python -m tests.faults.soak --minutes $(or $(MINUTES),60) $(if $(VM),--vm $(VM)) \
	  $(if $(SEED),--seed $(SEED)) $(if $(KEEP),--keep)

# These targets run the suites of the same name.
lint modules vm applications drill: setup history
	@$(RUN_SUITES) gate $@

# These also print what their tests measure. WITHOUT_MANAGERS=40 is the outage of `traffic` in seconds.
traffic rollouts: setup
	@$(RUN_SUITES) gate $@ && cat dist/tests/$@.log

types: setup
	@$(RUN_SUITES) gate types lint/imports lint/tree

unit: setup history
	@$(RUN_SUITES) gate unit released simulation contract

sanity: setup
	@$(RUN_SUITES) gate sanity collection_units

molecule: setup
	@$(RUN_SUITES) gate cluster

bundle: setup ## Build the offline bundle
	@ansible-playbook bundle.yml

# Build and install the Terraform and OpenTofu provider; needs Go; MIRROR=~/.terraform.d/plugins.
terraform-provider:
	@tools/terraform-provider $(MIRROR)

fleet: apt ## Start bare hosts for experiments: make fleet HOSTS=5 RELEASE=bookworm
	@python3 -m tests.fleet up --name $(FLEET) --hosts $(HOSTS) --release $(RELEASE) --subnet $(SUBNET)

# Remove the hosts that `make fleet` started.
fleet-down:
	@python3 -m tests.fleet down --name $(FLEET)

release: setup ## Build a release into dist/release, if every suite has a pass; TAG=v1.2.3, BUNDLES=1
	@python -m tools.suites status
	@tools/release.py $(if $(TAG),--tag $(TAG)) $(if $(BUNDLES),--bundles)
	@rm -rf dist/apt
	@if [[ -n $${APT_SIGNING_KEY:-} ]]; then tools/apt_repository.py dist/release dist/apt; \
	else echo "release: built no APT repository, because APT_SIGNING_KEY is not set" >&2; fi

# Build only the portable bundles and their sources; PUBLISHED=DIR skips them if no package changed.
release-bundles: setup
	@tools/release.py --only bundles $(if $(PUBLISHED),--published $(PUBLISHED))

# Build the docs site into dist/site.
site: setup $(VENV)/release/.ready
	@PATH=$(BIN)/../release/bin:$$PATH mkdocs build --quiet --clean

# Test the release artifacts: Galaxy's importer, docs site, packages, APT repository, formula, image (minutes).
test-release: setup $(VENV)/release/.ready
	@tools/apt-install tests/packaging/apt-packages.txt
	@PATH=$(BIN)/../release/bin:$$PATH $(BIN)/pytest -q -p no:cacheprovider tests/packaging

# Run the modules' tests with ansible-core CORE=newest, or CORE=2.19.14 PYTHON=/usr/bin/python3.
test-core: setup
	@$(PYTHON) -m venv --clear $(VENV)/core
	@$(VENV)/core/bin/python -m pip install --quiet --no-compile -r requirements/dev.in setuptools wheel \
	  ansible-core$(if $(filter-out newest,$(CORE)),==$(CORE))
	@$(VENV)/core/bin/python -m pip install --quiet --no-deps --no-build-isolation --require-hashes -r agent/pinned.txt
	@$(VENV)/core/bin/python -m pip install --quiet --no-deps --no-build-isolation -e agent
	@$(VENV)/core/bin/python -m pip freeze | grep ^ansible-core
	@PATH=$(CURDIR)/$(VENV)/core/bin:$$PATH pytest -q -n 3 -p no:cacheprovider tests/modules tests/unit/plugins

# The release tools have different dependencies, so they use a separate virtual environment.
$(VENV)/release/.ready: requirements/release.txt $(VENV)/.ready
	@$(PYTHON) -m venv $(VENV)/release
	@$(VENV)/release/bin/python -m pip install --quiet --disable-pip-version-check -r requirements/release.txt
	@touch $@

generate: setup ## Regenerate the protobuf code and other generated files
	@tools/generate

# Pin the newest versions of requirements/dev.in and release.in.
lock:
	@PYTHON=$(PYTHON) tools/lock

format: setup ## Format the Python code
	@ruff check --fix -q . || true
	@ruff format -q .

# Remove build artifacts from the checkout (not the fleet, not caches).
clean:
	rm -rf $(VENV) .mypy_cache .ruff_cache .pytest_cache .hypothesis dist bundle
