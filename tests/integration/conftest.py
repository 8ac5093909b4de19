# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provide one lab for all tests in this directory, and a read-only cluster."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from integration.run_ansible import Ansible
from lab import Lab
from lab.binaries import PRODUCTS, server
from lab.debian import missing_sandbox
from lab.processes import Server
from lab.seed import Seed, seed
from lab.vault import VaultCluster

# Dozens of Go servers share two cores. With one thread and fewer garbage collections, they use 30% less CPU time.
Server.base_env = {"GOMAXPROCS": "1", "GOGC": "300"}

SLOWEST_TEST_FILES = (
    "test_ca_rotation.py",
    "test_predicted_pages.py",
    "test_drill_failures.py",
    "test_assessed_disasters.py",
    "test_snapshot_role.py",
    "test_recover_without_kms.py",
    "test_monitoring_rules.py",
    "test_kit_recovery.py",
    "test_monitoring.py",
    "test_dr_drill.py",
    "test_prove.py",
    "test_guide_commands.py",
    "test_release.py",
    "test_vault_server_restart.py",
    "test_protect.py",
    "test_quorum.py",
    "test_raft_log_disasters.py",
    "test_lost_window.py",
    "test_escrow.py",
    "test_snapshot_backup.py",
    "test_runbook_commands.py",
    "test_recover_vault.py",
    "test_secrets_recovery.py",
    "test_recover_vault_faults.py",
)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Run the slowest tests first, so that no worker is left running slow tests while the others are idle."""
    ranks = {name: rank for rank, name in enumerate(SLOWEST_TEST_FILES)}
    items.sort(key=lambda item: ranks.get(item.path.name, len(ranks)))


def pytest_runtest_setup(item):
    """Skip a test that is marked `vault` or `openbao` on the other product."""
    for marker, product in PRODUCTS.items():
        if item.get_closest_marker(marker) and server().product != product:
            pytest.skip(f"needs {product}: set LAB_SERVER={marker}")


@pytest.fixture(scope="module", autouse=True)
def _sandbox(request):
    """Without bubblewrap, an isolated node behaves differently, so a result would depend on the order of the tests."""
    if request.node.get_closest_marker("quick"):
        return
    if missing := missing_sandbox():
        pytest.skip(missing)


@pytest.fixture(scope="session")
def lab() -> Iterator[Lab]:
    with Lab() as running:
        yield running


@pytest.fixture(scope="module")
def cluster(lab: Lab) -> Iterator[VaultCluster]:
    """Provide three voters with KMS auto-unseal. The tests of a file share them, and must not change or kill them."""
    cluster = lab.cluster("shared")
    cluster.initialize()
    yield cluster
    # Idle nodes would use CPU time until the end of the run.
    cluster.destroy()
    shutil.rmtree(cluster.directory)


@pytest.fixture(scope="module")
def seeded(lab: Lab, cluster: VaultCluster) -> Seed:
    """Return the seed data of the shared cluster."""
    return seed(cluster, lab)


@pytest.fixture
def ansible(tmp_path: Path) -> Ansible:
    """Return a task runner with a separate home directory for this test."""
    home = tmp_path / "ansible-home"
    home.mkdir(mode=0o700)
    return Ansible(home)


@pytest.fixture
def tiny(tmp_path: Path) -> Iterator[Path]:
    """A file system of 4 MiB."""
    directory = tmp_path / "tiny"
    directory.mkdir()
    mounted = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", str(directory)], capture_output=True, text=True, check=False
    )
    if mounted.returncode != 0:
        pytest.skip(
            "only root can mount a tmpfs" if os.geteuid() else f"cannot mount a tmpfs: {mounted.stderr.strip()}"
        )
    yield directory
    subprocess.run(["umount", str(directory)], check=True)
