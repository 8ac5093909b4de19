# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the preflight of a recovery in the test's process, which is much cheaper than a run of the playbook."""

from __future__ import annotations

from pathlib import Path

from integration.run_ansible import Ansible
from lab.vault import VaultCluster


def preflight_refusal(ansible: Ansible, cluster: VaultCluster, snapshot: Path) -> str:
    """Return the reasons why the preflight refuses to restore this snapshot, or the newest one in this directory."""
    found = ansible.one("vault_raft_snapshot_find", path=str(snapshot))
    # Ansible repeats the warnings of every earlier module in this process, in a form that no option accepts.
    found.pop("warnings", None)
    found.pop("deprecations", None)
    result = ansible.one(
        "vault_recovery_preflight",
        nodes=cluster.addresses,
        ca_cert=str(cluster.ca_file),
        snapshot=found,
        directory=str(ansible.home),
    )
    assert result.get("error_type") == "RecoveryError", result
    return str(result["msg"])
