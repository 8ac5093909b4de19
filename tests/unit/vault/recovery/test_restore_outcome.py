# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that text from a store or a server does not decide whether a restore counts as started."""

from __future__ import annotations

import json
import os
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import restore
from unit.modules.runner import for_vault
from unit.vault.recovery.test_replaced_files import CHOSEN
from unit.vault_api.fake import URL, FakeVault, errors, node

Capture = pytest.CaptureFixture[str]


def is_forgotten(result: dict[str, Any]) -> bool:
    return bool(result.get("cluster_unchanged"))


def test_manifest_cannot_claim_that_the_upload_began(vault: FakeVault, capsys: Capture, tmp_path: Path) -> None:
    node(vault, URL, 200)
    (path := tmp_path / "x.snap").write_bytes(CHOSEN)
    (tmp_path / "x.snap.json").write_text(json.dumps({"index": "HTTP 502"}))
    result = for_vault(capsys, "vault_raft_restore", path=str(path), token="hvs.t").fails()
    assert "HTTP 502" in result["msg"]
    assert is_forgotten(result)


@pytest.mark.parametrize(
    ("status", "text", "expected"),
    [
        (400, "HTTP 502", True),
        (403, "HTTP 502", True),
        (500, "no space left", True),
        (500, "", False),
        (502, "No snapshot was sent", False),
        (500, "node not active. No snapshot was sent", False),
    ],
)
def test_only_a_refusal_proves_that_an_upload_changed_nothing(
    vault: FakeVault, capsys: Capture, tmp_path: Path, status: int, text: str, expected: bool
) -> None:
    node(vault, URL, 200)
    vault.on("POST", "sys/storage/raft/snapshot", errors(text) if text else b"<html>", status)
    (path := tmp_path / "x.snap").write_bytes(CHOSEN)
    result = for_vault(capsys, "vault_raft_restore", path=str(path), token="hvs.t").fails()
    assert text in result["msg"]
    assert is_forgotten(result) is expected


def test_unreadable_file_was_not_sent(vault: FakeVault, tmp_path: Path) -> None:
    os.mkfifo(path := tmp_path / "x.snap")
    with pytest.raises(CustodesError) as caught:
        restore(vault.client(token="hvs.t"), path, True, 1, 1)
    assert is_forgotten(dict(caught.value.fields))


@pytest.mark.parametrize(("status", "cluster_id", "expected"), [(429, "old", True), (503, None, False)])
def test_missed_keys_are_reported_in_a_field(
    vault: FakeVault, capsys: Capture, status: int, cluster_id: str | None, expected: bool
) -> None:
    node(vault, URL, 200)
    node(vault, other := "https://vault-9:8200", status, cluster_id=cluster_id)
    run = for_vault(capsys, "vault_cluster_info", nodes=[URL, other], wait_for="serving", wait_timeout=0)
    assert run.fails()["missed_keys"] is expected
