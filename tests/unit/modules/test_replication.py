# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a replication secondary is refused. Vault Enterprise is simulated from its API documentation."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.observation import check_quorum
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    plan_recovery,
)
from unit.modules.runner import Runner
from unit.vault_api.fake import URL, FakeVault, node


@pytest.mark.parametrize(
    ("mode", "status", "name"), [("dr", 472, "disaster recovery"), ("performance", 200, "performance")]
)
def test_secondary_is_refused_and_the_error_names_its_type(
    vault: FakeVault, capsys: pytest.CaptureFixture[str], tmp_path: Path, mode: str, status: int, name: str
) -> None:
    node(vault, URL, status, **{f"replication_{mode}_mode": "secondary"})
    store = {"type": "filesystem", "path": str(tmp_path)}
    reason = f"is a {name} replication secondary"
    with pytest.raises(CustodesError, match=reason):
        plan_recovery([vault.client()], tmp_path, None, {}, "", {}, 0)
    with pytest.raises(CustodesError, match=reason):
        check_quorum([vault.client()], [], [], None, False, False, False)
    backup = Runner(capsys, "vault_snapshot_backup", url=URL, token="secret-token", state_directory=str(tmp_path))
    assert reason in backup.fails(stores=[store])["msg"]
