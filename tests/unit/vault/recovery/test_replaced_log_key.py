# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a replaced log_key still authenticates, with a simulated server."""

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring, Record
from lab.stores import open_store
from unit.vault.catalog.test_roll_forward import KEY
from unit.vault.raft_log.test_log_service import Node
from unit.vault.recovery.test_authentic_snapshots import Estate

NEW = "77" * 32


@pytest.fixture
def estate(tmp_path):
    """A snapshot and its log with the old key, and then the same with the new one."""
    estate = Estate(tmp_path / "store", start=datetime.now(timezone.utc).timestamp() - 86400)
    estate.thief = estate.store
    estate.old = estate.add(named=True)
    estate.before, estate.index_before = estate.ship(), estate.index
    estate.ship()
    estate.until = estate.time + 90
    estate.store = open_store({**estate.options, "log_key": f"{NEW}:{KEY}@{estate.until}"})
    estate.chain = None
    estate.new = estate.add(NEW, named=True)
    estate.ship()
    return estate


def test_earlier_and_later_states_are_recovered_as_authentic(estate):
    for request, index in ((estate.before, estate.index_before), ("latest", estate.index)):
        found = estate.fetch(request)
        assert estate.has(found, index)
        assert found.vouched_by.value == "key"


@pytest.mark.parametrize("is_backdated", [False, True])
def test_the_old_key_forges_no_latest_snapshot(estate, is_backdated):
    genuine = estate.index
    if is_backdated:
        estate.time = estate.until - 61
    forged = estate.add(KEY)
    assert Keyring.of([estate.store]).authenticates(estate.store.read_manifest(forged)) == is_backdated
    assert estate.has(estate.fetch(), genuine)


def test_a_snapshot_of_the_old_key_stands_for_no_later_time(estate):
    estate.store.delete(estate.new)
    found = estate.fetch()
    assert "was replaced" in found.unauthentic
    assert found.vouched_by.value == "store"


def test_the_old_key_does_not_extend_the_new_chain(estate):
    genuine = estate.index
    estate.chain.segments = open_archive(estate.thief).segments
    estate.ship()
    assert estate.has(estate.fetch(), genuine)


def test_a_backdated_chain_does_not_continue_a_new_snapshot(estate):
    for note in estate.path.glob(f"log/notes/{estate.chain.name}.*"):
        note.unlink()
    manifest = estate.store.read_manifest(estate.new)
    member = Member(estate.new, manifest["sha256"], manifest["index"], estate.until - 30)
    estate.chain = open_archive(estate.thief).begin(member, 3, 10)
    estate.ship()
    assert estate.has(estate.fetch(), manifest["index"])


@pytest.mark.parametrize(
    ("kind", "describe"),
    [
        (Record.RESTORE_TEST, lambda time: {"tested_at": time}),
        (Record.EVIDENCE, lambda time: {"trials": [{"ended_at": format_utc(1)}, {"ended_at": time}]}),
        (Record.CONFIGURATION, lambda time: {"name": f"{time.replace('-', '').replace(':', '')}.snap"}),
    ],
)
def test_the_old_key_authenticates_only_earlier_records(kind, describe):
    old, keyring = Keyring.parse(KEY), Keyring.join([KEY, f"{NEW}:{KEY}@1800000000"])
    records = [old.authenticate(describe(format_utc(time)), kind) for time in (1800000000, 1800000001)]
    assert [keyring.authenticates(record, kind) for record in records] == [True, False]
    assert Keyring.parse(NEW).authenticates(keyring.authenticate(records[1], kind), kind)


def test_the_service_begins_a_chain_with_the_new_key_and_keeps_the_old_one(tmp_path):
    node = Node(tmp_path)
    node.write()
    node.step()
    logged = node.replayed(0)
    option = f"{NEW}:{node.stores[0].log_key}@9999999999"
    node.stores = [open_store({"path": str(tmp_path / "store0"), "log_key": option})]
    node.archive = open_archive(node.stores[0])
    node.restart()
    node.write()
    node.settle()
    node.write()
    node.step()
    assert logged
    assert node.replayed(0) == logged
    assert node.replayed() == node.entries[-1:]
