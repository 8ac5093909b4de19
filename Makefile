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

##@ Try, test and measure. tests/README.md has a map of the tests.

demo: setup ## assess and protect a real cluster, lose all of it, and recover it from the kit, on loopback (V=1: all of Ansible's output)
	@$(PYTHON) -m demo $(VERBOSE)

test: setup ## ruff, mypy, the quick unit tests, the modules against OpenBao, and the demo; it needs no root and no containers
	@$(LAYERS) --make test

ci: setup ## what CI runs after make test: the story, the smallest real test of each job, the slow unit tests, lint and sanity
	@$(LAYERS) --make ci

test-all: setup ## every other test, in hours; it continues after an interruption (JOB=vault, monitoring, logs, pki, detection, drill or common)
	@$(LAYERS) --make test-all $(if $(JOB),--job "$$JOB")

format: setup ## let ruff rewrite what it can, and write the generated tables
	@.venv/bin/ruff check --fix-only .
	@.venv/bin/ruff format .
	@$(PYTHON) -m tools.reference
	@.venv/bin/ruff check .

molecule: setup ## roles and playbooks on hosts with systemd: containers of this machine, which takes root or sudo
	@$(LAYERS) molecule

drill: setup ## run the quarterly drill on loopback and write its report, with a simulated Loki (V=1: all output)
	@$(PYTHON) -m drill $(VERBOSE)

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

.PHONY: help demo test ci test-all format molecule drill bench docs runbooks pictures dist release setup lock clean
