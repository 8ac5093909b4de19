---
name: ci

"on":
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    if: github.event_name != 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(github.event_name == 'schedule' && '["test-all"]' || '["test", "ci"]') }}
        job: ${{ fromJSON(github.event_name == 'schedule' && '["vault", "monitoring", "logs", "pki", "detection", "drill", "common"]' || '[""]') }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          # A Molecule step deploys an earlier release.
          fetch-depth: 0
      - uses: actions/setup-python@a26af69be951a213d495a4c3e4e4022e16d87065  # v5.6.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff  # v5.6.0
        if: matrix.command == 'test-all'
        with:
          go-version: "1.27"
          cache-dependency-path: tests/lab/servers/*/go.sum
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830  # v4.3.0
        with:
          path: ~/.cache/custodes-lab
          key: lab-${{ runner.os }}-${{ matrix.command }}-${{ matrix.job }}-${{ hashFiles('tests/lab/servers/**', 'tests/lab/hosts.py') }}
      # podman and runc are preinstalled.
      - run: sudo apt-get update -qq && sudo apt-get install --yes -qq debootstrap debian-archive-keyring pango1.0-tools fonts-dejavu-core fonts-liberation libharfbuzz-subset0
      # The lab downloads Vault and OpenSearch with micromamba.
      - run: |
          conda create --yes --quiet --override-channels --channel conda-forge --prefix "$RUNNER_TEMP/micromamba" micromamba
          echo "$RUNNER_TEMP/micromamba/bin" >>"$GITHUB_PATH"
      # Otherwise, Ubuntu gives the runner's user no sandbox, and the integration tests are skipped.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make ${{ matrix.command }}
        if: matrix.command != 'test-all'
      # Kubernetes and the other controllers need root. Each week has another story and other histories.
      - run: |
          sudo chown --recursive root .
          sudo env "PATH=$PATH" "XDG_CACHE_HOME=$HOME/.cache" SEED=${{ github.run_number }} make test-all JOB=${{ matrix.job }}
          sudo chown --recursive "$USER" "$HOME/.cache/custodes-lab"
        if: matrix.command == 'test-all'

  # This job has never run: see docs/reference/compatibility.md.
  distributions:
    if: github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        suite: [ubuntu-24.04, rocky-9]
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262  # v4.4.0
        with:
          # A Molecule step deploys an earlier release.
          fetch-depth: 0
      - uses: actions/setup-python@a26af69be951a213d495a4c3e4e4022e16d87065  # v5.6.0
        with:
          python-version-file: .python-version
      # podman and runc are preinstalled.
      - run: sudo apt-get update -qq && sudo apt-get install --yes -qq debootstrap debian-archive-keyring pango1.0-tools fonts-dejavu-core fonts-liberation libharfbuzz-subset0
      # The lab downloads Vault and OpenSearch with micromamba.
      - run: |
          conda create --yes --quiet --override-channels --channel conda-forge --prefix "$RUNNER_TEMP/micromamba" micromamba
          echo "$RUNNER_TEMP/micromamba/bin" >>"$GITHUB_PATH"
      # Otherwise, Ubuntu gives the runner's user no sandbox, and the integration tests are skipped.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make molecule
        env:
          LAB_SUITE: ${{ matrix.suite }}
