---
name: ci

"on":
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        command: [test, demo]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.12"
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache-dependency-path: tests/lab/servers/*/go.sum
      - uses: actions/cache@v4
        with:
          path: ~/.cache/custodes-lab
          key: lab-${{ runner.os }}-${{ hashFiles('tests/lab/servers/**', 'tests/lab/hosts.py') }}
      # podman and runc are preinstalled.
      - run: sudo apt-get update -qq && sudo apt-get install --yes -qq debootstrap debian-archive-keyring
      - run: make ${{ matrix.command }}

  # The job above tests the oldest supported ansible-core (from the lock file) with a mid-range Python version.
  newest:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: make setup PYTHON_BIN=python3.13
      - run: .venv/bin/uv pip install --no-config --python .venv/bin/python "ansible-core==2.21.*"
      - run: make unit
