# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The newest state of an abandoned history survives both retentions for 30 days. Vault and the time are simulated."""

import shutil
from datetime import datetime, timedelta, timezone
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import restore_note, take
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.log_retention import prune_log
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.abandoned import (
    MAX_KEPT,
    Abandoned,
    select_kept,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from lab import archives
from lab.stores import open_store
from pyrage import x25519
from unit.vault.backup.test_job import DAY, serve
from unit.vault.backup.world import CLUSTER_ID
from unit.vault.catalog.test_copies import SHORT, prefix  # noqa: F401 - fixture
from unit.vault.raft_log.simulated_server import Server, delete
from unit.vault_api.fake import HEALTH, URL

SECRETS = [f"logical/kv/{number}" for number in range(20)]
LEADER = "core/leader/1"
HOUR = timedelta(hours=1)


class Estate:
    """A cluster whose backups keep no state between their runs, as in pods."""

    def __init__(self, world):
        self.world, self.server = world, Server([LEADER, *SECRETS])
        self.name, self.host, self.term, self.chain = "prod", "a", 3, None
        self.keeps_state = False
        self.options, self.private = {"type": "filesystem", "path": str(world.directory / "store")}, {}
        world.now = datetime.fromtimestamp(self.server.time, timezone.utc)

    @property
    def store(self):
        return open_store(self.options)

    def names(self):
        return {entry.name for entry in self.store.list_snapshots()}

    def encrypt(self):
        identity = x25519.Identity.generate()
        self.options["age_recipients"] = [str(identity.to_public())]
        self.private = {"age_identity": str(identity)}

    def write(self, *operations):
        self.world.now += HOUR
        self.server.time = self.world.now.timestamp() - 1
        self.server.apply(*operations, self.server.put("logical/kv/last"))
        if self.chain:
            self.chain.append(self.server.entries[-1:], self.world.now.timestamp())
        return self.server.sha256(self.server.index)

    def back_up(self, after=HOUR, result="success", **options):
        world, index = self.world, self.server.index
        world.now += after
        world.vault.clear("GET", "sys/health", URL)
        world.vault.on("GET", "sys/health", {**HEALTH, "cluster_name": self.name}, at=URL)
        state, servers = self.server.state(index), [{"ID": self.host, "Address": self.host}]
        meta = archives.meta_json(len(state), Index=index, Term=self.term, Configuration={"Servers": servers})
        serve(world.vault, archives.archive(archives.members(state, meta)))
        report = world.run(destinations=[{**self.options, "retention": SHORT}], raft_log={"keep_days": 2}, **options)
        if not self.keeps_state:
            shutil.rmtree(world.directory / "state")
        assert report.result == result, report
        if "log_key" in self.options:
            self._archive(report.snapshot)
        return report.snapshot["name"]

    def _archive(self, manifest):
        archive, now = open_archive(self.store), self.world.now.timestamp()
        member = Member(manifest["name"], manifest["sha256"], manifest["index"], now)
        if not self.chain:
            self.chain = archive.begin(member, 3, 10)
        elif not manifest["flagged"]:
            self.chain.name_snapshot(member)
        prune_log(archive, [self.name, *manifest.get("former_names", ())], now - 2 * 86400, now)

    def restore(self, *, has_note=True, index=None, **changes):
        """Restore the first state. Unless `changes` say otherwise, the index and the term only rise."""
        names = [self.name]
        vars(self).update({"term": self.term + 1, "chain": None, **changes})
        self.server.data, self.server.index = dict(self.server.history[100]), index or self.server.index
        self.write(self.server.put(LEADER))
        if has_note:
            time = int(self.world.now.timestamp())
            restore_note.write_note(restore_note.RestoreNote(CLUSTER_ID, "first.snap", {}, names, time))

    def live(self, *days):
        for count in days:
            self.write()
            self.back_up(count * DAY - HOUR)

    def fetch(self, request):
        store = open_store({**self.options, **self.private})
        found = fetch_state([store], Request.parse(request), self.world.directory / "out.snap", 3)
        return verify_file(found.path).state_sha256


@pytest.fixture
def estate(prefix, monkeypatch):  # noqa: F811
    monkeypatch.setattr(restore_note, "NOTE_FILE", str(prefix.directory / "restored.json"))
    return Estate(prefix)


@pytest.mark.parametrize(
    ("restore", "is_encrypted"),
    [
        ({}, False),
        ({"name": "new", "host": "b"}, True),
        ({"has_note": False}, False),
        ({"has_note": False}, True),
        ({"has_note": False, "term": 3}, True),
        ({"has_note": False, "term": 2}, True),
        ({"has_note": False, "host": "b"}, False),
    ],
    ids=str,
)
def test_the_last_snapshot_stays_for_30_days_after_the_restore(estate, restore, is_encrypted):
    if is_encrypted:
        estate.encrypt()
    estate.back_up()
    state, last = estate.write(), estate.back_up()
    estate.world.now += 40 * DAY
    estate.restore(**restore)
    estate.back_up()
    estate.live(2, 2, 25)
    assert (estate.fetch(last), len(estate.names())) == (state, 2)
    estate.live(2)
    assert len(estate.names()) == 1


@pytest.mark.parametrize(("restore", "result"), [({"index": 50}, "flagged"), ({"name": "new", "host": "b"}, "success")])
def test_a_restore_by_hand_that_is_accepted_later(estate, restore, result):
    last = estate.back_up()
    estate.restore(has_note=False, **restore)
    for _run in range(4):
        estate.back_up(result=result)
    estate.back_up(accept_flagged=True)
    estate.live(2, 27)
    assert last in estate.names()
    estate.live(2)
    assert len(estate.names()) == 1


@pytest.mark.parametrize(("name", "is_encrypted"), [("prod", False), ("new", True)])
def test_flagged_snapshots_and_their_log_survive_two_recoveries(estate, name, is_encrypted):
    estate.options["log_key"] = "5c" * 32
    if is_encrypted:
        estate.encrypt()
    estate.live(1, 0.1)
    flagged_state = estate.write(*map(delete, SECRETS))
    flagged = [estate.back_up(DAY, "flagged") for _run in range(4)]
    assert estate.names() > set(flagged)
    states, chains = {flagged[-1]: flagged_state}, set()
    for host in "bc":
        state = estate.write()
        states[format_exact_time(estate.world.now)] = state
        chains.add(estate.chain.name)
        estate.restore(name=name, host=host)
        estate.back_up()
    abandoned = estate.names()
    estate.live(3, 3, 23)
    assert {request: estate.fetch(request) for request in states} == states
    assert len(estate.names() & abandoned) == 3
    estate.live(2, 0.1)
    assert not estate.names() & abandoned
    assert not chains & {folder.name for folder in (estate.world.directory / "store/log").iterdir()}


@pytest.mark.parametrize("is_last_lost", [False, True])
def test_the_log_alone_shows_a_restore(estate, is_last_lost):
    estate.options["log_key"] = "5c" * 32
    estate.live(1, 0.2)
    if is_last_lost:
        estate.store.delete(max(estate.names()))
    state, time = estate.write(), format_exact_time(estate.world.now)
    estate.restore(has_note=False)
    estate.live(0.1, 3, 26)
    assert estate.fetch(time) == state


@pytest.mark.parametrize("keeps_state", [False, True])
@pytest.mark.parametrize(("term", "writes"), [(2, 0), (3, 0), (3, 9)])
def test_written_data_directories_begin_the_newer_history_with_a_lower_index_and_term(
    estate, keeps_state, term, writes
):
    estate.options["log_key"], estate.keeps_state = "5c" * 32, keeps_state
    estate.live(*[0.1] * 6)
    old_state, old_time = estate.write(), format_exact_time(estate.world.now)
    estate.restore(index=101, term=term)
    for _write in range(writes):
        estate.write()
    estate.back_up()
    new_state = estate.write()
    assert (estate.fetch("latest"), estate.fetch(old_time)) == (new_state, old_state)
    estate.live(3, 3, 20)
    assert estate.fetch(old_time) == old_state


def test_elections_do_not_displace_the_state_before_a_recovery(estate):
    last = estate.back_up()
    estate.restore()
    for _election in range(MAX_KEPT + 2):
        estate.term += 1
        estate.back_up()
    estate.live(2)
    assert last in estate.names()
    assert len(estate.names()) == MAX_KEPT + 2


def test_a_recovery_before_the_upgrade_counts(estate):
    last = estate.back_up()
    estate.restore()
    released = estate.store.read_manifest(estate.back_up())
    del released["abandoned"]
    estate.store.write_manifest(released["name"], released)
    estate.live(29)
    assert last in estate.names()


def test_a_run_that_cannot_read_the_manifests_forgets_nothing(estate, monkeypatch):
    last = estate.back_up()
    estate.restore(has_note=False, term=3)
    estate.back_up()
    outage = StoreError("unavailable")
    outage.status = 503
    with monkeypatch.context() as patch:
        patch.setattr(take, "iter_valid_copies", Mock(side_effect=outage))
        estate.back_up(2 * DAY, accept_flagged=True)
    estate.live(2)
    assert last in estate.names()


@pytest.mark.parametrize("elections", [0, 1])
def test_the_last_snapshot_of_a_term_stays_for_30_days(estate, elections):
    last = estate.back_up()
    estate.term += elections
    estate.live(2, 29)
    assert (last in estate.names()) == bool(elections)
    assert "abandoned" not in estate.store.read_manifest(max(estate.names()))
    estate.live(2)
    assert len(estate.names()) == 1


def test_only_the_most_recent_states_stay():
    abandoned = [Abandoned(str(time), time) for time in (*range(200), 10**9)]
    assert sorted(select_kept(abandoned, 200).values()) == list(range(200 - MAX_KEPT, 200))
