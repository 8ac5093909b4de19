---
namespace: custodes
name: security_dr
version: 2.0.0
readme: README.md
authors:
  - the custodes.security_dr authors
description: >-
  Recovers Vault, certificate authorities, log pipelines and alerting after a disaster, and monitors and drills them before one
license:
  - GPL-3.0-or-later
repository: https://github.com/custodes/security_dr
documentation: https://github.com/custodes/security_dr/tree/main/docs
homepage: https://github.com/custodes/security_dr
issues: https://github.com/custodes/security_dr/issues
tags:
  - security
  - infrastructure
  - monitoring
  - vault
  - backup
  - disaster_recovery
dependencies: {}
build_ignore:
  - .git
  - .github
  - .ci
  - .gitignore
  - .ansible
  - .ansible-lint
  - .hypothesis
  - .mypy_cache
  - .pytest_cache
  - .python-version
  - .ruff_cache
  - .venv
  - .venv.lock
  - __pycache__
  - "*.pyc"
  - "*.retry"
  - "*.tar.gz"
  - ansible.cfg
  - build
  - changelogs/.plugin-cache.yaml
  - extensions
  - host-detection-rollout
  - host-assessment.*
  - monitoring-assessment.*
  - inventory
  - Makefile
  - molecule
  - pyproject.toml
  - recover-vault.yml
  - recovery.yml
  - tests
  - vault-*
