# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the preflight of a recovery in the test's process, which is much cheaper than a run of the playbook."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    plan_recovery,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible
from lab.vault import VaultCluster


def preflight_refusal(ansible: Ansible, cluster: VaultCluster, snapshot: Path) -> str:
    """Return the reasons why the preflight refuses to restore this snapshot, or the newest one in this directory."""
    found = ansible.one("vault_raft_snapshot_find", path=str(snapshot))
    clients = [VaultClient(Connection(url, ca_cert=str(cluster.ca_file))) for url in cluster.addresses]
    with pytest.raises(RecoveryError) as refusal:
        plan_recovery(clients, ansible.home, None, found, "", {}, 0)
    return str(refusal.value)
