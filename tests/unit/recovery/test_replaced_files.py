# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a writer of the store can neither change what a recovery restores nor hide its plan."""

from __future__ import annotations

import hashlib
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotMismatchError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.report import list_other_safety_snapshots
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.restore import restore
from lab import archives
from unit.test_role_comparisons import make_templar
from unit.vault.fake import URL, FakeVault, errors, node

ROLE = Path(__file__).parents[3] / "roles/vault_recovery"
CHOSEN = archives.archive()
OTHER = archives.archive(archives.members(state=archives.encode_entry("core/old", b"x")))


def load(file: str) -> Any:
    return DataLoader().load_from_file(str(ROLE / file), trusted_as_template=True)


def test_refuses_a_file_that_was_replaced_after_the_plan(vault: FakeVault, tmp_path: Path) -> None:
    (path := tmp_path / "x.snap").write_bytes(OTHER)
    with pytest.raises(SnapshotMismatchError, match=r"is not the chosen snapshot.*No snapshot was sent"):
        restore(vault.client(token="hvs.t"), path, True, 1, 1, sha256=hashlib.sha256(CHOSEN).hexdigest())
    assert vault.seen == []
    tasks = yaml.safe_load((ROLE / "tasks/restore.yml").read_text())
    assert "chosen_snapshot.sha256" in tasks[-2]["custodes.security_dr.vault_raft_restore"]["sha256"]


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


@pytest.mark.parametrize(
    ("journal", "expected"),
    [
        ({}, "new"),
        ({"safety_snapshot": "old", "restore": None}, "new"),
        ({"restore": "begun"}, "new"),
        ({"safety_snapshot": "old", "restore": "begun"}, "old"),
        ({"safety_snapshot": "old", "restore": None, "keeps_safety_snapshot": True}, "old"),
    ],
)
def test_every_run_takes_a_safety_snapshot_and_keeps_the_original(journal: dict[str, Any], expected: str) -> None:
    take, record = load("tasks/safety_snapshot.yml")[-2:]
    assert "custodes.security_dr.vault_raft_snapshot" in take
    assert "when" not in {*take, *record}
    variables = {"__vault_recovery_run": {"journal": journal}, "__vault_recovery_safety_snapshot": {"path": "new"}}
    templar = Templar(DataLoader(), {**record["vars"], **variables})
    facts = templar.template(record["custodes.security_dr.vault_recovery_record"]["facts"])
    assert facts == {"safety_snapshot": expected, "keeps_safety_snapshot": expected == "old"}


def test_the_record_lists_every_safety_snapshot() -> None:
    steps = [{"detail": detail} for detail in ({"safety_snapshot": "old"}, {}, {"safety_snapshot": "new"})]
    assert list_other_safety_snapshots({"safety_snapshot": "old", "steps": steps}) == ["new"]


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("https://old:8200/?key=300 d ago", ["https://old:8200"]),
        ("https://user:300 d ago@old:8200/path", ["https://old:8200"]),
        ("http://[::1]:8200/", ["http://[::1]:8200"]),
        ("https://proxy/vault/", []),
        ("token=300 d ago", []),
        (None, []),
    ],
)
def test_uses_only_the_address_of_the_node_in_a_manifest(address: str | None, expected: list[str]) -> None:
    variables = {
        **load("vars/main.yml"),
        "groups": {},
        "hostvars": {},
        "vault_recovery_nodes": ["https://proxy/vault"],
        "__vault_recovery_chosen_snapshot": {"manifest": {"node": address}},
    }
    assert make_templar(variables).template(variables["__vault_recovery_origin_urls"]) == expected


def test_the_response_of_a_foreign_server_cannot_hide_the_plan() -> None:
    options = {"origin_responses": [{"cluster_name": "https://x/?key=300 days ago"}]}
    assert Redactor(options).text("Taken 300 days ago") == "Taken 300 days ago"


def test_downloads_are_separate_from_records_and_safety_snapshots() -> None:
    create, _prompt, fetch = load("tasks/choose_snapshot.yml")[:3]
    dest = fetch["custodes.security_dr.vault_snapshot_fetch"]["dest"]
    assert dest == create["ansible.builtin.file"]["path"] == "{{ __vault_recovery_directory }}/downloads"
