# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of the kit: its comparison, its storage, and the agent's command."""

import io
import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import NewerFormatError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    compare,
    describe_kit,
    find_newest,
    read_kit_record,
    write_kit_record,
)
from lab.stores import open_store
from pyrage import x25519
from unit.closed_port import CLOSED

KIT = {
    "cluster_id": "id",
    "versions": ["2.0.1"],
    "nodes": {"a": "a:1", "b": "b:1"},
    "obstacle": "",
    "has_program": True,
}
RECORD = describe_kit(**KIT)


@pytest.mark.parametrize(
    ("version", "nodes", "is_outdated"),
    [
        ("2.0.1+ent", ["b b:1", "a a:1"], False),
        (None, [], False),
        ("2.0.2", ["a a:1", "b b:1"], True),
        ("2.0.1", ["a a:1"], True),
        ("2.0.1", ["a a:1", "b c:1"], True),
        ("2.0.1", ["a a:1", "b b:1", "c c:1"], True),
    ],
)
def test_another_version_or_node_outdates_the_kit(version, nodes, is_outdated):
    assert bool(compare(RECORD, version, nodes)) == is_outdated


def test_the_newest_record_of_the_cluster_counts():
    newer, foreign = RECORD._replace(written_at=2), RECORD._replace(written_at=3, cluster_id="other")
    assert find_newest([RECORD, None, newer, foreign], "id") == newer


def test_a_damaged_record_is_replaced_once_and_a_newer_format_stays(tmp_path):
    store = open_store({"type": "filesystem", "path": str(tmp_path), "age_identity": str(x25519.Identity.generate())})
    file, record = tmp_path / "kit-record.snap.json", describe_kit(**{**KIT, "obstacle": "long\n" * 2000})
    file.write_text("{")
    assert [write_kit_record(store, record, now) for now in (1, 2)] == [True, False]
    assert store.list_files().get_snapshots() == []
    file.write_text('{"format": 2}')
    with pytest.raises(NewerFormatError):
        write_kit_record(store, record, 3)


def test_the_agent_writes_the_record_and_ends_the_alert(tmp_path, monkeypatch):
    file, prom, store = tmp_path / "snapshot.json", tmp_path / "a.prom", str(tmp_path / "store")
    paths = {"destinations": [store], "state_directory": str(tmp_path), "metrics_file": str(prom)}
    file.write_text(json.dumps({"vault": {"url": f"https://{CLOSED}"}, "heartbeat": {}, **paths}))
    prom.write_text(metrics.render("success", {"kit_outdated": True, "index": 1}, []))
    for has_changed in (True, False):
        monkeypatch.setattr("sys.stdin", io.StringIO(json.dumps(KIT)))
        assert cli.main(["kit-record", "--config", str(file)], {"VAULT_TOKEN": "t"}, out := io.StringIO()) == 0
        assert json.loads(out.getvalue())["changed"] == has_changed
    assert read_kit_record(open_store(store))._replace(written_at=0) == RECORD
    assert "vault_snapshot_kit_outdated 1" not in prom.read_text()
    assert "vault_snapshot_index 1" in prom.read_text()
