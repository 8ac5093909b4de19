# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The service, with real archives in directories and a simulated node."""

import threading
import time
from contextlib import contextmanager

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.deadline import start_in_thread
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.log_retention import prune_log
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import service
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member, Proof
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.files import GapError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.service import (
    Leader,
    Options,
    Service,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.shipper import Leadership, OwnSnapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.status import Mailbox
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from lab.processes import wait_for
from lab.stores import open_store
from unit.vault.raft_log.simulated_server import Server


class Node(Server):
    def __init__(self, directory, stores=1, **options):
        super().__init__()
        self.directory, self.time = directory, time.time() - 60
        options = {"type": "filesystem", "log_key": "ab" * 32, **options}
        self.stores = [open_store({**options, "path": str(directory / f"store{n}")}) for n in range(stores)]
        self.labels = [store.label for store in self.stores]
        self.archive, self.mailbox = open_archive(self.stores[0]), Mailbox(directory)
        self.mailbox.directory.mkdir()
        self.leader, self.snapshots, self.log_in = Leader("2.0", "", None, "prod"), [], self.write
        self.write()
        self.restart()
        self.settle()

    def restart(self):
        options = Options(self.stores, self.labels, 60, 2, self.directory / "m.prom", "")
        self.service = Service(options, self, self.mailbox, print)

    def step(self):
        self.service.observe()
        for shipper in self.service.shippers:
            self.service.ship(shipper)
        self.service.publish(time.time())

    def settle(self):
        self.step()
        self.service.back_up()
        self.step()

    def prove(self):
        self.mailbox.write("request", id=str(time.time()))
        proof = start_in_thread(self.service.prove)
        wait_for("the proof ends", lambda: self.settle() or proof.done())
        self.step()
        return self.mailbox.read("answer").get("result")

    def write(self):
        self.apply(self.put(f"logical/{self.index}"))

    def replayed(self, number=-1):
        return list(self.archive.read_after(self.snapshots[number].member.sha256))

    def metric(self, name):
        lines = (self.directory / "m.log.prom").read_text().splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(f"vault_snapshot_log_{name}"))

    def open_log(self):
        return self

    def check(self):
        pass

    def read_applied_index(self):
        return self.entries[-1].index

    def read(self, after, _max_bytes):
        entries = [entry for entry in self.entries if entry.index > after][:3]
        if entries and entries[0].index != after + 1:
            raise GapError("gap")
        return entries

    def observe(self):
        return self.leader

    def read_server_index(self):
        return self.read_applied_index()

    def prune(self, archive, since, now):
        prune_log(archive, [self.leader.owner], since, now)

    def read_snapshot(self):
        return self.snapshots[-1] if self.snapshots else None

    def back_up(self, _labels=()):
        info = self.download(self.directory / "taken.snap")
        member = Member(f"{self.leader.owner}-20270104T{info.index:06}Z.snap", info.sha256, info.index, time.time())
        self.snapshots.append(OwnSnapshot(member, 3, time.time(), self.labels))

    def download(self, path):
        self.log_in()
        return verify_file(self.save(path, self.index)[0])


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


@contextmanager
def replaced_writes(store, write):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(store, "write_file", write)
        yield


def refuse(*_arguments):
    raise StoreError("down")


def test_the_next_leader_continues_the_chain_and_names_later_snapshots(node):
    node.restart()
    for _ in range(7):
        node.write()
    node.settle()
    node.back_up()
    node.write()
    node.step()
    assert len(node.snapshots) == 2
    assert node.replayed(0) == node.entries[2:]
    assert node.replayed(1) == node.entries[-1:]


BREAKS = {
    "gap": lambda node: (node.write(), node.entries.pop()),
    "restore": lambda node: node.apply((4, "", b"")),
    "quorum recovery": lambda node: node.entries.clear(),
    "same index and term": lambda node: node.entries.append(node.entries.pop()._replace(data=b"")),
    "failover": lambda node: setattr(node, "leader", node.leader._replace(site="b")),
}


@pytest.mark.parametrize("name", BREAKS)
def test_a_break_begins_a_chain_with_a_new_snapshot(node, name):
    BREAKS[name](node)
    node.write()
    node.restart()
    node.settle()
    node.write()
    node.step()
    assert node.replayed(0) == []
    assert node.replayed(1) == node.entries[-1:]
    earlier = node.archive.read_end(node.archive.list_chains()[-1])
    assert node.archive.read_head().details["earlier_until"] == (None if name == "failover" else earlier.complete_until)


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("writes", [1, 4, 5, 8])
def test_a_written_data_directory_begins_a_chain_without_an_entry_for_the_restore(node, writes, is_restarted):
    """The agent survives. The new log repeats the indexes and the term, and ends before, at or after the old one."""
    restored_index = node.index
    for _write in range(5):
        node.write()
    node.back_up()
    node.step()
    old_entries, old_snapshot = node.replayed(0), node.snapshots[-1]
    assert len(old_entries) == 6

    node.entries, node.index, node.data = [], restored_index + 1, dict(node.history[restored_index])
    node.time = time.time()
    for _write in range(writes):
        node.write()
    if is_restarted:
        node.restart()
    node.step()
    assert node.service.shippers[0].is_waiting
    time.sleep(0.01 * (writes + 1))
    node.service._snapshot_pause.reset()
    node.settle()
    node.write()
    node.step()
    assert len(node.archive.list_chains()) == 2
    assert node.replayed(0) == old_entries
    assert list(node.archive.read_after(old_snapshot.member.sha256)) == old_entries[6:]
    assert node.replayed(-1) == node.entries[-1:]


def test_a_snapshot_from_before_the_entry_at_its_index_is_not_named(node):
    node.write()
    member = Member("other.snap", "c" * 64, node.index, node.time - 9)
    node.snapshots.append(OwnSnapshot(member, 3, node.time - 8, node.labels))
    node.step()
    assert node.archive.read_after(member.sha256) is None


def test_a_cluster_without_a_valid_snapshot_ships_nothing_and_is_not_asked_in_a_loop(node):
    attempts = []

    def back_up(labels):
        attempts.append(labels)
        raise SnapshotError("login refused")

    node.back_up = back_up
    node.entries.clear()
    node.write()
    node.restart()
    node.settle()
    node.settle()
    assert (attempts, node.replayed()) == ([node.labels], [])


def test_a_deposed_leader_ships_the_rest_and_then_nothing(node):
    node.leader = None
    for _ in range(2):
        node.write()
        node.settle()
    assert node.replayed() == node.entries[-2:-1]
    assert node.metric("shipping") == 0


def test_a_failed_store_lags_and_catches_up(node):
    before, later = node.metric("complete_until"), time.time() + 200
    node.write()
    with replaced_writes(node.stores[0], refuse):
        node.step()
    assert node.metric("complete_until") == before
    node.service.publish(later)
    assert node.labels[0] in node.mailbox.find_problem(later)
    node.step()
    assert node.replayed(0) == node.entries[-1:]


def test_an_idle_cluster_is_current_and_rarely_writes(node):
    stored, now = node.archive.read_head().complete_until, time.time()
    node.step()
    assert node.metric("complete_until") >= now
    assert node.archive.read_head().complete_until == stored
    node.service.shippers[0].ship(Leadership(now + 301, True, "prod"), None)
    assert node.archive.read_head().complete_until > now + 300


def test_files_that_the_server_has_left_do_not_count_as_idle(node):
    before = node.metric("complete_until")
    node.read_server_index = lambda: node.index + 5
    node.step()
    assert node.metric("complete_until") == before


def test_a_clock_that_was_ahead_hides_no_lag(node):
    now = time.time()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(time, "time", lambda: now + 86400)
        node.write()
        node.step()
    node.write()
    with replaced_writes(node.stores[0], refuse):
        node.step()
    node.service.publish(now + 200)
    assert node.metric("complete_until") <= time.time()
    assert "lags" in node.mailbox.find_problem(now + 200)


def test_a_disk_copy_with_another_name_begins_its_own_chain(node):
    node.leader = node.leader._replace(owner="staging")
    node.write()
    node.restart()
    node.settle()
    node.write()
    node.step()
    assert node.replayed(0) == []
    assert node.replayed(1) == node.entries[-1:]


def test_a_backlog_is_shipped_before_its_turn(node, monkeypatch):
    monkeypatch.setattr(service, "MAX_BACKLOG", 1)
    wake = node.service.shippers[0].wake
    wake.clear()
    for is_woken in (False, True):
        node.write()
        node.service.observe()
        assert wake.is_set() is is_woken


def test_a_stop_ships_the_rest_while_another_store_hangs(tmp_path):
    node, released = Node(tmp_path, stores=2), threading.Event()
    node.service.shippers.reverse()
    node.write()

    def write_and_stop():
        wait_for("the first entry is shipped", node.replayed, 10)
        node.write()
        return True

    with replaced_writes(node.stores[1], lambda *_: released.wait(60)):
        running = start_in_thread(node.service.run, write_and_stop)
        wait_for("the rest is shipped", lambda: len(node.replayed()) == 2, 10)
        released.set()
        running.result()


def test_the_leader_prunes_an_ended_chain_after_30_days(node, monkeypatch):
    node.apply((4, "", b""))
    node.restart()
    node.settle()
    now = time.time()
    for hours, is_kept in ((999, True), (719, True), (721, True), (721.3, False)):
        monkeypatch.setattr(time, "time", lambda hours=hours: now + hours * 3600)
        node.service.prune(node.service.shippers[0])
        assert bool(node.archive.read_after(node.snapshots[0].member.sha256)) is is_kept


def test_a_clock_that_stays_ahead_of_the_store_prunes_nothing(node, monkeypatch):
    node.apply((4, "", b""))
    node.restart()
    node.settle()
    now, lead, shipper = time.time(), 400 * 86400, node.service.shippers[0]
    for minutes in (0, 20, 40):
        monkeypatch.setattr(time, "time", lambda minutes=minutes: now + lead + minutes * 60)
        node.service.prune(shipper)
        # The listing of a bucket shows its clock.
        shipper.archive.segments.store.clock_offset = -lead
        assert node.archive.read_after(node.snapshots[0].member.sha256)


def test_a_proof_needs_no_age_identity_and_leaves_no_files(tmp_path):
    node = Node(tmp_path, age_recipients=[str(pyrage.x25519.Identity.generate().to_public())])
    assert node.prove() == "proven"
    assert node.archive.read_head().proof.raft_index == node.index
    assert not (node.mailbox.directory / "proof").exists()


def test_no_entries_prove_nothing_and_do_not_alert(node):
    node.log_in, now = lambda: None, time.time()
    waiting = start_in_thread(node.service.prove)
    wait_for("the metric advances", lambda: node.step() or node.metric("last_proof") >= now, 10)
    node.mailbox.write("request", id="1")
    waiting.result()
    assert node.prove() == "idle"
    assert node.archive.read_head().proof is None


@pytest.mark.parametrize(("hours", "version", "is_due"), [(1, "2.0", False), (23, "2.0", True), (1, "1.9", True)])
def test_a_proof_is_due_daily_and_after_an_upgrade(node, monkeypatch, hours, version, is_due):
    calls = []
    monkeypatch.setattr(service.Prover, "prove", lambda *_: calls.append(1) or service.Outcome("idle"))
    node.service.shippers[0].chain.record_proof(Proof(time.time() - hours * 3600, node.index, version))
    node.service.prove()
    assert bool(calls) is is_due


def test_a_proof_finds_that_the_store_has_lost_segments(node):
    with replaced_writes(node.stores[0], lambda *_: None):
        assert node.prove() == "failed"
    assert node.archive.read_head().proof is None


@pytest.mark.parametrize("cause", ["unknown operation", "difference"])
def test_the_trust_ends_until_an_operator_proves_the_archive(node, cause):
    if cause == "difference":
        node.log_in = lambda: (node.data.update({f"unlogged/{node.index}": b"x"}), node.write())
        assert node.prove() == "failed"
        node.log_in = node.write
    else:
        node.apply((999, "", b""))
        node.step()
    assert node.replayed() == []

    node.entries.clear()
    node.write()
    node.restart()
    node.settle()
    assert (len(node.snapshots), node.metric("trusted")) == (2, 0)
    assert node.archive.read_head().distrust in node.mailbox.find_problem(time.time())

    assert node.prove() == "proven"
    assert node.metric("trusted") == 1
    assert node.replayed()[-1] == node.entries[-1]
    assert node.replayed(0) == node.replayed(1) == []


def test_a_standby_reports_since_when_it_cannot_read_its_log(node):
    def fail():
        raise GapError("no raft.db")

    node.leader = None
    node.step()
    assert node.metric("readable_timestamp_seconds") > node.time
    node.check = fail
    node.restart()
    node.step()
    assert node.metric("readable_timestamp_seconds") == 0
