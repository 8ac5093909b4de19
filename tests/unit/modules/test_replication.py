# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a replication secondary is refused. Vault Enterprise is simulated from its API documentation."""

from __future__ import annotations

from pathlib import Path

import pytest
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
    for module, options in {
        "vault_recovery_preflight": {"nodes": [URL], "snapshot": {}, "directory": str(tmp_path)},
        "vault_quorum_preflight": {"nodes": [{"name": "a", "url": URL}]},
        "vault_snapshot_backup": {
            "url": URL,
            "token": "secret-token",
            "destinations": [store],
            "state_directory": str(tmp_path),
        },
    }.items():
        assert f"is a {name} replication secondary" in Runner(capsys, module, **options).fails()["msg"]
