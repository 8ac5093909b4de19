# Two commands are all that a newcomer needs: `make demo` and `make test`. Each installs what is missing and shows its progress.
SHELL := /bin/bash
.DEFAULT_GOAL := help

PYTHON := .venv/bin/python
LAYERS := $(PYTHON) tests/layers.py
VERBOSE := $(if $(filter-out 0,$(V)),--verbose)

export PYTHONPATH := $(CURDIR)/tests
# Without its bytecode each of some thousand Python processes compiles everything that it imports.
unexport PYTHONDONTWRITEBYTECODE

help:
	@sed -nE -e 's/^##@ //p' -e 's/^([a-z-]+):.*## (.*)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 22

##@ Most changes need only these. tests/README.md has a map of the tests.

demo: setup ## assess and protect a real cluster, lose all of it, and recover it from the kit, on loopback (V=1: all of Ansible's output)
	@$(PYTHON) -m demo $(VERBOSE)

test: setup ## ruff, mypy, the quick unit tests, the modules against OpenBao, and the demo; it needs no root and no containers
	@$(LAYERS)

unit: setup ## the quick loop: only the quick unit tests
	@$(LAYERS) --parallel unit-1 unit-2

format: setup ## let ruff rewrite what it can, and write the generated tables
	@.venv/bin/ruff check --fix-only .
	@.venv/bin/ruff format .
	@$(PYTHON) -m tools.reference
	@.venv/bin/ruff check .

molecule: setup ## roles and playbooks on hosts with systemd: containers of this machine, which takes root or sudo
	@$(LAYERS) molecule molecule-alerts molecule-vault

test-rest: setup ## what CI runs after make test: the other unit and integration tests, ansible-lint, sanity, molecule, failover and fleet
	@$(LAYERS) --rest

##@ Further tests:

drill: setup ## run the quarterly drill on loopback and write its report, with a simulated Loki (V=1: all output)
	@$(PYTHON) -m drill $(VERBOSE)

test-all: setup ## the release check: make test and test-rest, the tests marked extra, the regression histories, docs, logs, sites, rebuild, controllers, drill-estate, and other versions
	@$(LAYERS) --all

variations: setup ## further runs of the playbooks: the tests marked weekly, and the long Molecule scenarios with Vault
	@$(LAYERS) --parallel variations variations-sites variations-sites-vault variations-molecule

unit-all: setup ## also the slow unit tests: Hypothesis, real timeouts, and those that try every kill point, race or byte
	@$(LAYERS) unit-all

lint: setup ## ruff, mypy --strict on plugins/, ansible-lint (production), promtool, generated tables
	@$(LAYERS) ruff mypy lint

sanity: setup ## ansible-test sanity, zero ignores; it also checks the changelog fragments
	@$(LAYERS) sanity

integration: setup ## real servers on loopback; Loki and the clouds are simulated
	@$(LAYERS) modules integration drills integration-vault

failover: setup ## one unplanned failover and its failback, on OpenBao with one host in each site, which takes root or sudo
	@$(LAYERS) failover

fleet: setup ## roll out host detection, assess the hosts and accept a change, which takes root or sudo
	@$(LAYERS) fleet

pki: setup ## rotations with real SPIRE, ACME and Kubernetes, and trust stores with real clients (the first run builds SPIRE)
	@$(LAYERS) pki

month: setup ## host detection during a month of ordinary administration (downloads 250 MB of packages)
	@$(LAYERS) month

kubernetes: setup ## recoveries, faults and manifests on a real Kubernetes node, which takes root and micromamba
	@$(LAYERS) kubernetes

logs: setup ## the log pipeline with real OpenSearch, Elasticsearch and S3, a simulated Loki, and the Fluent Bit in FLUENT_BIT_BIN or on PATH
	@$(LAYERS) logs

sites: setup ## failover and failback between two sites of three hosts with systemd, on OpenBao and on Vault side by side, which takes root or sudo
	@$(LAYERS) --parallel sites sites-vault

rebuild: setup ## recover onto blank hosts, reboot them and replace one, on OpenBao and on Vault side by side, which takes root or sudo
	@$(LAYERS) --parallel rebuild rebuild-vault

upgrade: setup ## the built artifact upgrades a cluster of the previous release, and recovers it onto blank hosts, which takes root or sudo
	@$(LAYERS) upgrade

controllers: setup ## ansible-core 2.16 without user namespaces, behind a jump host, and through ansible-runner, which takes root or sudo
	@$(LAYERS) controllers

drill-estate: setup ## the whole drill on five hosts, and one hidden defect at a time, with a simulated Loki and S3, which takes root or sudo
	@$(LAYERS) drill-estate

histories: setup ## generated histories judge the backups and the recovery (SEED=N; ONLY="NAME or history": one; SHRINK=0: do not shorten failures)
	@$(PYTHON) -m histories $(if $(SEED),--seed "$$SEED") $(if $(ONLY),--only "$$ONLY") $(if $(SHRINK),--shrink "$$SHRINK") $(if $(JOBS),--jobs "$$JOBS")

compat: setup ## backup, recovery and upgrades on the other versions of Vault and OpenBao, and on VAULT_BIN (ONLY="NAME ...": some rows)
	@$(PYTHON) -m compat $(ONLY)

matrix: setup ## other controllers and hosts: ansible-core 2.16 to 2.22, Debian 13, Python 3.9, arm64 (ONLY="NAME ...": some rows)
	@$(PYTHON) -m matrix $(ONLY)

bench: setup ## side by side with what a user would do without us (the headline rows; ONLY="NAME ..." or ONLY=all: others)
	@PATH="$(CURDIR)/.venv/bin:$$PATH" LC_ALL=C.UTF-8 LAB_SERVER=vault $(PYTHON) -m benchmarks $(ONLY)

##@ Documentation, releases and the checkout:

docs: setup ## the HTML site with runbooks, guides, reference and search, in build/docs
	@$(PYTHON) -m tools.docs

runbooks: setup ## all runbooks with your addresses, in build/runbooks.pdf (INVENTORY=PATH ARGS="-e @FILE" PAPER=letter)
	@$(PYTHON) -m tools.runbooks $(if $(INVENTORY),--inventory "$$INVENTORY") $(if $(PAPER),--paper "$$PAPER") $(ARGS)

pictures: setup ## recreate the pictures in docs/images, which takes root or sudo
	@$(PYTHON) -m tools.pictures

dist: setup ## the reproducible artifact, its SBOM and their checksums, in build/dist
	@$(PYTHON) -m tools.dist

release: setup ## record the public API and write CHANGELOG.md, for the version in galaxy.yml
	@$(PYTHON) -m tools.public_api
	@PATH="$(CURDIR)/.venv/bin:$$PATH" LC_ALL=C.UTF-8 antsibull-changelog release --reload-plugins

setup: ## only install what the other targets need
	@tests/tools/setup.sh

# Without the extras, an old pip treats pyjwt[crypto] as a package that is not pinned.
lock: setup ## update the locks of the tests, the documentation, the controller, and the snapshot agent on the hosts
	@for lock in 3.11:tests/requirements 3.11:tests/docs.requirements 3.9:roles/vault_snapshot/files/requirements \
    3.9:roles/vault_snapshot/files/optional 3.9:roles/vault_snapshot/files/log 3.11:meta/controller-requirements 3.11:tests/controllers/requirements; do \
	    .venv/bin/uv pip compile --no-config --quiet --upgrade --universal --python-version $${lock%:*} --generate-hashes --no-header --no-annotate \
	        --no-strip-extras $${lock#*:}.txt --output-file $${lock#*:}.lock || exit 1; \
	done

clean: ## remove .venv and every output in this directory (the cache of built servers stays)
	rm -rf .venv .venv.lock .ansible .mypy_cache .pytest_cache .ruff_cache .hypothesis build tests/output
	find . -name __pycache__ -type d -not -path './.git/*' -prune -exec rm -rf {} +

.PHONY: help demo drill test test-rest test-all variations unit unit-all lint sanity integration molecule failover fleet pki month kubernetes logs sites rebuild upgrade controllers drill-estate histories compat matrix bench docs runbooks pictures dist release format setup lock clean
