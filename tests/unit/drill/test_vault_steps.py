# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the verdicts of the Vault part with simulated nodes: isolation, locks, and whose data the drill deletes."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.parts.dr_cluster import STATE_FILE, read_state
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step
from unit.drill.samples import running

ROUTE = {"item": ["dr-1", {"host": "db"}]}
BLOCKED = {"results": [{**ROUTE, "elapsed": 2}]}
EMPTY, SEALED, DOWN = {"initialized": False}, {"initialized": True}, {"failed": True}
COPY, FOREIGN = {**SEALED, "cluster_id": "copy"}, {**SEALED, "cluster_id": "other"}
TEMPORARY = {**FOREIGN, "token": "temporary-root"}


def site(directory, nodes=(EMPTY, EMPTY), saved=None, **progress):
    def answer(_module, options):
        node = nodes[int(options["url"][len("https://dr-")]) - 1]
        return {**node, "autopilot": {"healthy": True} if options["token"] == node.get("token") else None}

    if saved is not None:
        state = {"hosts": "dr-2 dr-1", "cluster_id": "copy", "recovery": "recovery-0", **saved}
        (directory / STATE_FILE).write_text(json.dumps(state))
        (directory / "recovery-0").mkdir()
        (directory / "recovery-0/init.json").write_text('{"root_token": "temporary-root"}')
    return running("vault", answer, progress, records=str(directory))


@pytest.mark.parametrize(
    ("code", "outcome", "saved", "named"),
    [
        (Code.CHECK_ISOLATION, {"results": [{**ROUTE, "unreachable": True}]}, None, "did not run on dr-1"),
        (Code.CHECK_ISOLATION, {"results": [{**ROUTE, "elapsed": 0, "state": "started"}]}, None, "dr-1 reaches db"),
        (Code.CHECK_ISOLATION, BLOCKED, {"hosts": "dr-1"}, "secrets on dr-1,"),
        (Code.LOCK, {"results": [{"item": "dr-1", "path": "/l", "other_holder": {"id": "7"}}]}, None, "/l on dr-1"),
        (Code.PLAN, {"action": "nothing"}, None, "not empty"),
    ],
)
def test_dr_cluster_is_refused(tmp_path, code, outcome, saved, named):
    with pytest.raises(CustodesError, match=named):
        steps.run(site(tmp_path, saved=saved), Step(code), outcome)
    assert (tmp_path / STATE_FILE).exists() is (saved is not None)


def test_drills_of_a_directory_share_a_valid_lock_id(tmp_path):
    def lock_id(**progress):
        return steps.run(site(tmp_path, **progress), Step(Code.CHECK_ISOLATION), BLOCKED)["recovery"]["lock_id"]

    lock_id(dry_run=True)
    assert list(tmp_path.iterdir()) == []
    assert lock_id(saved={}) == lock_id(drill_id="2")
    (tmp_path / "lock-id").write_text("12345678\n")
    assert lock_id() == "12345678"
    (tmp_path / "lock-id").write_text("../x\n")
    with pytest.raises(CustodesError, match="lock-id"):
        lock_id()


def test_state_file_gets_the_id_that_the_restored_copy_reports(tmp_path):
    steps.run(site(tmp_path, dry_run=True), Step(Code.PLAN), {"action": "initialize"})
    assert read_state(tmp_path / STATE_FILE) is None
    part = site(tmp_path, [COPY, COPY])
    steps.run(part, Step(Code.PLAN), {"action": "initialize"})
    assert read_state(tmp_path / STATE_FILE)["cluster_id"] == ""
    steps.run(part, Step(Code.RESTORE), {})
    assert read_state(tmp_path / STATE_FILE)["cluster_id"] == "copy"


@pytest.mark.parametrize(
    ("nodes", "saved", "done", "wipes"),
    [
        ([COPY, COPY], {}, {}, True),
        ([COPY, SEALED], {}, {}, True),
        ([COPY, EMPTY], {}, {}, True),
        ([COPY, FOREIGN], {}, {}, False),
        ([COPY, COPY], {"cluster_id": ""}, {}, False),
        ([COPY, COPY], {"schema_version": 2}, {}, False),
        ([TEMPORARY, TEMPORARY], {}, {}, True),
        ([TEMPORARY, FOREIGN], {}, {}, False),
        ([TEMPORARY, TEMPORARY], {"recovery": "recovery-lost"}, {}, False),
        ([SEALED, DOWN], {}, {}, False),
        ([SEALED, SEALED], {}, {"INITIALIZE": 1}, True),
        ([FOREIGN, SEALED], {}, {"INITIALIZE": 1}, False),
        ([EMPTY, EMPTY], {}, {"INITIALIZE": 1}, False),
    ],
)
def test_only_the_data_of_a_drill_is_deleted(tmp_path, nodes, saved, done, wipes):
    hosts = steps.run(site(tmp_path, nodes, saved, done=done), Step(Code.IDENTIFY_DATA), {})["hosts"]
    assert hosts == (["dr-1", "dr-2"] if wipes else [])


def test_data_that_is_left_keeps_the_state_file_and_fails_the_part(tmp_path):
    nodes = [EMPTY, COPY]
    part = site(tmp_path, nodes, {}, wipes=True)
    answers = [{"item": "dr-1", "in_use": True}, {"item": "dr-2", "in_use": False}]
    assert steps.run(part, Step(Code.FIND_DATABASES), {"results": answers}) == {"hosts": ["dr-1"]}
    with pytest.raises(CustodesError, match=r"dr-2:8200 in cluster copy.*dr_drill_vault_data_path on dr-2"):
        steps.run(part, Step(Code.WIPE_EARLIER), {})
    steps.run(part, Step(Code.WIPE), {})
    assert "dr-2:8200" in part.result["failure_reason"]
    assert (tmp_path / STATE_FILE).exists()
    nodes[1] = EMPTY
    steps.run(part, Step(Code.WIPE), {})
    assert not (tmp_path / STATE_FILE).exists()


def test_only_the_snapshots_of_drills_are_deleted(tmp_path):
    kept = ["own.snap", "recovery-0/journal.json"]
    for name in (*kept, "recovery-0/a.snap", "recovery-1/downloads/b"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    steps.run(site(tmp_path), Step(Code.DELETE_SNAPSHOTS), {})
    assert sorted(str(file.relative_to(tmp_path)) for file in tmp_path.rglob("*") if file.is_file()) == kept
