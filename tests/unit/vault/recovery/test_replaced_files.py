# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a writer of the store can neither change what a recovery restores nor hide its plan."""

from __future__ import annotations

import hashlib
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotMismatchError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import restore
from lab import archives
from unit.vault_api.fake import URL, FakeVault, errors, node

CHOSEN = archives.archive()
OTHER = archives.archive(archives.members(state=archives.encode_entry("core/old", b"x")))


def test_refuses_a_file_that_was_replaced_after_the_plan(vault: FakeVault, tmp_path: Path) -> None:
    (path := tmp_path / "x.snap").write_bytes(OTHER)
    with pytest.raises(SnapshotMismatchError, match=r"is not the chosen snapshot.*No snapshot was sent"):
        restore(vault.client(token="hvs.t"), path, True, 1, 1, sha256=hashlib.sha256(CHOSEN).hexdigest())
    assert vault.seen == []


@pytest.mark.parametrize("content", [OTHER, OTHER.ljust(len(CHOSEN)), OTHER + CHOSEN], ids=["short", "same", "long"])
def test_does_not_send_a_file_that_changed_after_verification(vault: FakeVault, tmp_path: Path, content: bytes) -> None:
    (path := tmp_path / "x.snap").write_bytes(CHOSEN)
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)

    def overwrite() -> None:
        path.write_bytes(content)

    with pytest.raises(SnapshotMismatchError, match="changed after it was verified"):
        restore(vault.client(token="hvs.t"), path, True, 1, 1, check=overwrite)
    assert all(request.method == "GET" for request in vault.seen)


def test_the_response_of_a_foreign_server_cannot_hide_the_plan() -> None:
    options = {"origin_responses": [{"cluster_name": "https://x/?key=300 days ago"}]}
    assert Redactor(options).text("Taken 300 days ago") == "Taken 300 days ago"
