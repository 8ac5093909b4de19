# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the store of release 1.1.0 on a real server. Its KMS was simulated, and no longer exists."""

import os
import shutil

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.bench import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.run import prove
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from lab.binaries import VAULT_2_0, binary
from lab.debian import install_programs
from lab.recovery_settings import make_settings
from unit.vault.kit.test_released_kit import RELEASED, open_real_kit

SHARES = ["Kmepumxoxuxj3b7OSz/hauhUfFMDtBx53lTWf5+aorLg", "aqNqPKjKSrJFbQXhL4/fQkux/lxcmajRpNoYukp3PMB5"]


@pytest.mark.vault
def test_its_escrow_opens_a_later_snapshot_and_its_kit_logs_in(tmp_path):
    install_programs({"bwrap": "bubblewrap"}, "Restored nodes")
    kit = open_real_kit(tmp_path / "kit")
    store = shutil.copytree(RELEASED / "e9f57ceb/snapshot_store", tmp_path / "store")
    recovery = make_settings(
        directory="",
        store={"type": "filesystem", "path": str(store)},
        auth=kit["vault_recovery_auth"],
        canaries=kit["vault_recovery_canaries"],
    )
    node = NodeOptions(vault_binary=str(binary(VAULT_2_0)), work_directory=str(tmp_path / "work"), restore_timeout=120)

    record = prove(Request(recovery, node, SHARES), os.environ)

    assert record["source"]["name"] == "prod-20270101T012038Z.snap"
    proven = {check["id"] for check in record["checks"] if check["result"] == "proven"}
    assert proven == {"escrow", "key_shares", "login", "secret"}, record["checks"]
