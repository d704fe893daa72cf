# Entry points for users and developers. `make demo` and `make test` set up a fresh Debian 12
# machine themselves, need root, and are safe to rerun.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# Debian's interpreter is preferred, because apt installs the venv module for it.
PYTHON ?= $(firstword $(wildcard /usr/bin/python3) python3)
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
MINUTES ?= 5
STORE ?= raft
TIMES ?= 5
export WITHOUT_MANAGERS ?= 40
SEEDS ?= 500
START ?= 1

.PHONY: help setup apt history generate lock lint types contracts unit simulation modules sanity molecule applications \
        vm test test-quick test-full test-repeat dashboard bench bench-quick bench-components bench-dashboard bench-edge bench-federation bench-extensions bench-install bench-scale bench-service-mesh bench-store bench-workloads simulate simulate-rollouts simulate-jobs \
        chaos soak demo demo-down demo-federation demo-federation-down example example-bench example-down fleet fleet-down drill traffic rollouts bundle terraform-provider release release-bundles site test-release test-core format clean

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup: apt $(VENV)/.ready ## Install the dependencies (apt packages, virtual environment)

apt:
	@tools/apt-install requirements/apt.txt tests/fleet/apt-packages.txt tests/contract/apt-packages.txt

# Some tests run the code of earlier releases. If the fetch fails, only those tests fail.
history:
	@[[ $$(git rev-parse --is-shallow-repository 2> /dev/null) != true ]] || git fetch --quiet --unshallow || \
	  echo "history: cannot fetch the earlier releases; run git fetch --unshallow" >&2

$(VENV)/.ready: requirements/dev.txt agent/pinned.txt agent/pyproject.toml
	@echo "setup: virtual environment in $(VENV)"
	@$(PYTHON) -m venv $(VENV)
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

demo-federation: setup ## Peer two clusters and show a failover between them; safe to rerun
	@tools/demo-federation up

demo-federation-down: ## Remove both clusters completely
	@tools/demo-federation down

example: setup ## Serve examples/hardened-hello over HTTPS from a host behind NAT; safe to rerun
	@tools/apt-install tests/example/apt-packages.txt
	@python -m tests.example up

example-bench: ## Measure the running example against its targets (three minutes); DURATION=10 seconds per load test
	@python -m tests.example.bench $(if $(DURATION),--seconds $(DURATION))

example-down: ## Remove the example completely
	@python3 -m tests.example down

test: setup history ## Run the CI suite: linters, types, unit, simulation, contract, modules, sanity, molecule, VMs
	@tools/run-tests

test-quick: setup history ## Run the checks for every change (three minutes)
	@tools/run-tests style+types+contracts unit

test-full: setup history ## Run the slow suites (hours); STAGES="vm_full upgrade" selects some
	@tools/run-tests $(or $(STAGES),--full)

test-repeat: setup history ## Run the nondeterministic suites TIMES=5 times; stops at the first failure
	@tools/run-tests --fail-fast prepare $(foreach _,$(shell seq $(TIMES)),unit+contract modules+fleet molecule alone)

bench: setup ## Benchmark Warren and Docker Swarm on the local fleet; writes the results to docs/benchmark.md
	@tools/bench.py

bench-quick: setup ## Run the main benchmarks in three minutes, on persistent hosts; UPDATE=1 after changes
	@tools/bench.py --quick $(if $(UPDATE),--update)

dashboard: setup ## Test the dashboard in Chromium; PICTURES=1 takes the screenshots for docs/dashboard.md instead
	@tools/apt-install tests/dashboard/apt-packages.txt
	@python -m pip install --quiet --disable-pip-version-check -r requirements/browser.txt
	@$(if $(PICTURES),python -m tests.dashboard.pictures,pytest -q -n 2 --dist loadfile -p no:cacheprovider tests/dashboard)

bench-dashboard: setup ## Measure the dashboard with 5,000 tasks and 200 tabs; PARTS="list first lag tabs"
	@tools/apt-install tests/dashboard/apt-packages.txt
	@python -m pip install --quiet --disable-pip-version-check -r requirements/browser.txt
	@python -m tests.bench.dashboard $(PARTS)

bench-components: setup ## Benchmark the API, the log, planning and the network without hosts; records the results
	@PARTS="$(PARTS)" tools/run-tests bench_components

bench-edge: setup ## Benchmark an ingress node against HAProxy, nginx, Rust and Go proxies; records the results
	@python -m tests.bench.proxies

bench-install: setup ## Measure a host's CPU time for site.yml with the system and the portable runtime
	@PYTHONPATH=collections python -m tests.bench.installation

bench-scale: setup ## Benchmark 100, 300 and 1,000 simulated nodes, or 1,000 with STORE=etcd; writes the results to docs/large-clusters.md
	@PYTHONPATH=collections python -m tests.scale --store $(STORE) --record

bench-store: setup ## Compare the storage engines: write latency, throughput, failover and moves (two minutes)
	@PYTHONPATH=collections python -m tests.bench.stores

bench-workloads: setup ## Measure sidecar starts, volume moves and autoscaling on real hosts (six minutes)
	@tools/run-tests bench_workloads

bench-service-mesh: setup ## Measure the service mesh; PARTS="cpu identities costs retries rollouts"
	@PARTS="$(PARTS)" tools/run-tests bench_service_mesh

bench-federation: setup ## Measure two peered clusters; VM=1 gives one side kernel WireGuard
	@WARREN_TEST_VM="$(VM)" tools/run-tests bench_federation

bench-extensions: setup ## Measure the extension points, without hosts; PARTS="admission webhooks" selects some
	@PARTS="$(PARTS)" tools/run-tests bench_extensions

simulate: setup ## Simulate SEEDS=500 clusters from START=1, on all cores
	@python -m tests.simulation.log --seeds $(SEEDS) --start $(START)

simulate-rollouts: setup ## Simulate SEEDS=500 clusters with continuous rollouts, from START=1
	@python -m tests.simulation.rollouts --seeds $(SEEDS) --start $(START)

simulate-jobs: setup ## Simulate SEEDS=500 clusters with scheduled and manual job runs, from START=1
	@python -m tests.simulation.jobs --seeds $(SEEDS) --start $(START)

chaos: setup ## Inject faults into a real cluster for MINUTES=5 or by PLAN=counted, and verify every response; STORE=etcd
	@tools/chaos.py --store $(STORE) $(if $(PLAN),--plan $(PLAN),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED))

calm: setup ## Run an idle real cluster for MINUTES=60 under CPU load, and count elections
	@tools/chaos.py --store $(STORE) --calm $(MINUTES)

soak: MINUTES = 60
soak: setup ## Use many features together under faults for MINUTES=60, and look for leaks; VM=0 omits the VM, KEEP=1 keeps the hosts
	@PYTHONPATH=collections python -m tests.soak --minutes $(MINUTES) --vm $(or $(VM),1) \
	  $(if $(SEED),--seed $(SEED)) $(if $(KEEP),--keep)

lint: setup ## Run ruff, yamllint, ansible-lint, shellcheck and the changelog linter
	@tools/run-tests lint

types: setup ## Run mypy --strict and the import contracts
	@tools/run-tests types contracts

unit: setup history ## Run the unit, simulation and contract tests
	@tools/run-tests unit simulation contract alone

modules: setup ## Test the Ansible modules against an in-memory manager
	@tools/run-tests modules

sanity: setup ## Run ansible-test sanity and units on the plugins
	@tools/run-tests sanity collection_units

molecule: setup ## Run the end-to-end tests on real hosts
	@tools/run-tests molecule

vm: setup ## Test the drivers and a worker on Debian's own kernels, in virtual machines
	@tools/run-tests vm

traffic: setup ## Count lost requests on real hosts while components are stopped; WITHOUT_MANAGERS=40 seconds
	@tools/run-tests traffic

applications: setup ## Deploy the applications of examples/compose on real hosts (minutes)
	@tools/run-tests applications

rollouts: setup ## Count lost requests on real hosts during successful and failing rollouts (minutes)
	@tools/run-tests rollouts

drill: setup ## Upgrade, remove, replace, recover and restore managers on real hosts (over half an hour)
	@tools/run-tests drill

bundle: setup ## Build the offline bundle
	@ansible-playbook bundle.yml

terraform-provider: ## Build and install the Terraform and OpenTofu provider; needs Go; MIRROR=~/.terraform.d/plugins
	@tools/terraform-provider $(MIRROR)

fleet: apt ## Start bare hosts for experiments: make fleet HOSTS=5 RELEASE=bookworm
	@python3 -m tests.fleet up --name $(FLEET) --hosts $(HOSTS) --release $(RELEASE) --subnet $(SUBNET)

fleet-down: ## Remove the hosts that `make fleet` started
	@python3 -m tests.fleet down --name $(FLEET)

release: setup ## Build collection, Python package and .deb files into dist/release; TAG=v1.2.3 checks it, BUNDLES=1 adds the bundles
	@tools/release.py $(if $(TAG),--tag $(TAG)) $(if $(BUNDLES),--bundles)

release-bundles: setup ## Build only the portable bundles and their sources; PUBLISHED=DIR skips them if no package changed
	@tools/release.py --only bundles $(if $(PUBLISHED),--published $(PUBLISHED))

site: setup $(VENV)/release/.ready ## Build the docs site into dist/site
	@PATH=$(BIN)/../release/bin:$$PATH mkdocs build --quiet --clean

test-release: setup $(VENV)/release/.ready ## Test the release artifacts: Galaxy's importer, docs site, packages, image (minutes)
	@PATH=$(BIN)/../release/bin:$$PATH $(BIN)/pytest -q -p no:cacheprovider tests/release

test-core: setup ## Run the modules' tests with ansible-core CORE=2.19.14, or CORE=newest PYTHON=python3.13
	@[[ "$(CORE)" != newest ]] || $(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 13))' || \
	  { echo "test-core: the newest ansible-core needs Python 3.13: add PYTHON=python3.13" >&2; exit 2; }
	@$(PYTHON) -m venv --clear $(VENV)/core
	@sed 's/^ansible-core==.*/ansible-core$(if $(filter-out newest,$(CORE)),==$(CORE))/' requirements/dev.txt > $(VENV)/core/packages.txt
	@$(VENV)/core/bin/python -m pip install --quiet --no-compile -r $(VENV)/core/packages.txt setuptools wheel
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

lock: ## Pin the newest versions of requirements/dev.in and release.in
	@PYTHON=$(PYTHON) tools/lock

format: setup ## Format the Python code
	@ruff check --fix -q . || true
	@ruff format -q .

clean: ## Remove build artifacts from the checkout (not the fleet, not caches)
	rm -rf $(VENV) .mypy_cache .ruff_cache .pytest_cache .hypothesis dist bundle
