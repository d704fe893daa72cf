# Everything that a user or a developer runs. `make demo` and `make test` do their own set-up on a
# fresh Debian 12 or 13 machine, as root, and may be run again at any time.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := help

# The Debian interpreter, if there is one: it is the one whose venv module apt installs.
PYTHON ?= $(firstword $(wildcard /usr/bin/python3) python3)
VENV := .venv
BIN := $(CURDIR)/$(VENV)/bin
export PATH := $(BIN):$(PATH)
export ANSIBLE_CONFIG := $(CURDIR)/ansible.cfg
# Container images set it. Each of a thousand Pythons would then compile all that it imports.
unexport PYTHONDONTWRITEBYTECODE

HOSTS ?= 3
RELEASE ?= trixie
FLEET ?= lab
SUBNET ?= 10.79.0.0/24
MINUTES ?= 5
TIMES ?= 5
export WITHOUT_MANAGERS ?= 40
SEEDS ?= 500
START ?= 1

.PHONY: help setup apt generate lock lint types contracts unit simulation modules sanity molecule applications \
        vm test test-quick test-full test-repeat dashboard bench bench-quick bench-edge simulate simulate-rollouts simulate-jobs \
        chaos demo demo-down fleet fleet-down drill traffic rollouts bundle release site test-release test-core format clean

help: ## This list
	@awk -F ':.*## ' '/^[a-z-]+:.*## /{printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

setup: apt $(VENV)/.ready ## Install what the checkout needs (apt, virtual environment)

apt:
	@tools/apt-install requirements/apt.txt tests/fleet/apt-packages.txt tests/contract/apt-packages.txt

$(VENV)/.ready: requirements/dev.txt agent/pinned.txt agent/pyproject.toml
	@echo "setup: virtual environment in $(VENV)"
	@$(PYTHON) -m venv $(VENV)
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check setuptools wheel
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps --no-compile \
	  -r requirements/dev.txt
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps \
	  --no-build-isolation --require-hashes -r agent/pinned.txt
	@$(BIN)/python -m pip uninstall -qq --yes warren  # its name in version 0.1.0
	@$(BIN)/python -m pip install --quiet --disable-pip-version-check --no-deps \
	  --no-build-isolation -e agent
	@touch $@

demo: setup ## Three hosts, a cluster, a service that answers; run again any time
	@tools/demo up

demo-down: ## Remove every trace of the demo
	@tools/demo down

test: setup ## What CI runs: linters, types, unit, simulation, contract, modules, sanity, molecule, VMs
	@tools/run-tests

test-quick: setup ## Three minutes: what to run for every change
	@tools/run-tests style+types+contracts unit

test-full: setup ## What is too slow for every change (hours); STAGES="vm_full upgrade" selects some
	@tools/run-tests $(or $(STAGES),--full)

test-repeat: setup ## Each suite that chance can touch, TIMES=5 in a row; stops at the first failure
	@tools/run-tests --fail-fast prepare $(foreach _,$(shell seq $(TIMES)),unit+contract modules+fleet molecule alone)

bench: setup ## Measure Warren and Docker Swarm on the local fleet; writes the figures of docs/benchmark.md
	@tools/bench.py

bench-quick: setup ## The most important figures in three minutes, on hosts that stay up; UPDATE=1 after changes
	@tools/bench.py --quick $(if $(UPDATE),--update)

dashboard: setup ## Try the dashboard in Chromium; PICTURES=1 makes those of docs/dashboard.md instead
	@tools/apt-install tests/dashboard/apt-packages.txt
	@python -m pip install --quiet --disable-pip-version-check -r requirements/browser.txt
	@$(if $(PICTURES),WARREN_SCREENSHOTS=docs/screenshots) pytest -q -p no:cacheprovider tests/dashboard \
	  $(if $(PICTURES),-k pictures)

bench-edge: setup ## Measure what a request costs through an edge node, HAProxy, nginx, Rust and Go; writes it down
	@python -m tests.bench.proxies

simulate: setup ## Live through SEEDS=500 simulated clusters from START=1, on all cores
	@python -m tests.simulation.log --seeds $(SEEDS) --start $(START)

simulate-rollouts: setup ## Live through SEEDS=500 clusters whose services roll out all the time, from START=1
	@python -m tests.simulation.rollouts --seeds $(SEEDS) --start $(START)

simulate-jobs: setup ## Live through SEEDS=500 clusters whose jobs run by schedule and by hand, from START=1
	@python -m tests.simulation.jobs --seeds $(SEEDS) --start $(START)

chaos: setup ## Hurt a real cluster for MINUTES=5 or by PLAN=counted, and check every answer
	@tools/chaos.py $(if $(PLAN),--plan $(PLAN),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED))

calm: setup ## Leave a real cluster alone for MINUTES=60 on busy processors, and count elections
	@tools/chaos.py --calm $(MINUTES)

lint: setup ## ruff, yamllint, ansible-lint, shellcheck, changelog
	@tools/run-tests lint

types: setup ## mypy --strict and the import contracts
	@tools/run-tests types contracts

unit: setup ## Unit, simulation and contract tests
	@tools/run-tests unit simulation contract alone

modules: setup ## The Ansible modules against a manager in memory
	@tools/run-tests modules

sanity: setup ## ansible-test sanity and units on the plugins
	@tools/run-tests sanity

molecule: setup ## The whole path on real hosts
	@tools/run-tests molecule

vm: setup ## The drivers and a worker on Debian's own kernels, in virtual machines
	@tools/run-tests vm

traffic: setup ## Count lost requests on real hosts while all kinds of things stop; WITHOUT_MANAGERS=40 seconds
	@tools/run-tests traffic

applications: setup ## Deploy the applications of examples/compose on real hosts (minutes)
	@tools/run-tests applications

rollouts: setup ## Count lost requests on real hosts while good and bad revisions come (minutes)
	@tools/run-tests rollouts

drill: setup ## Upgrade, remove, replace, recover and restore managers on real hosts (half an hour)
	@tools/run-tests drill

bundle: setup ## Build the offline bundle
	@ansible-playbook bundle.yml

fleet: apt ## Bare hosts for experiments: make fleet HOSTS=5 RELEASE=bookworm
	@python3 -m tests.fleet up --name $(FLEET) --hosts $(HOSTS) --release $(RELEASE) --subnet $(SUBNET)

fleet-down: ## Remove them
	@python3 -m tests.fleet down --name $(FLEET)

release: setup ## Build collection, Python package and .deb files into dist/release; TAG=v1.2.3 checks it
	@tools/release.py $(if $(TAG),--tag $(TAG))

site: setup $(VENV)/release/.ready ## Build the docs site into dist/site
	@PATH=$(BIN)/../release/bin:$$PATH mkdocs build --quiet --clean

test-release: setup $(VENV)/release/.ready ## Check what is published: Galaxy's importer, docs site, packages, image (minutes)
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

# Tools of a release have needs of their own, so they have an environment of their own.
$(VENV)/release/.ready: requirements/release.txt $(VENV)/.ready
	@$(PYTHON) -m venv $(VENV)/release
	@$(VENV)/release/bin/python -m pip install --quiet --disable-pip-version-check -r requirements/release.txt
	@touch $@

generate: setup ## Regenerate the code of the wire schemas
	@tools/generate

lock: ## Pin the newest versions of requirements/dev.in and release.in
	@PYTHON=$(PYTHON) tools/lock

format: setup ## Format the Python code
	@ruff check --fix -q . || true
	@ruff format -q .

clean: ## Remove what builds leave in the checkout (not the fleet, not caches)
	rm -rf $(VENV) .mypy_cache .ruff_cache .pytest_cache .hypothesis dist bundle
