# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the stored format of the Raft log, with synthetic entries in a directory."""

from __future__ import annotations

import hashlib
import random
from datetime import datetime, timezone
from pathlib import Path
from types import SimpleNamespace
from unittest import mock
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    NewerFormatError,
    RefusedError,
    StoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import log_retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import log_listing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.log_chains import StoredChains
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import segments
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import (
    UnauthenticatedError,
    open_archive,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member, Proof
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import Entry
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.segments import ArchiveError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_versions import list_layers
from lab.stores import open_store
from pyrage import x25519

KEY = "5a" * 32
START = datetime(2027, 1, 4, tzinfo=timezone.utc).timestamp()


def at(index):
    """Return the time of an entry. An hour has six."""
    return START + 600 * index


def entries(after, last, data=b"one"):
    return [Entry(index, 2, 0, data * index, b"x" * (index % 2), at(index)) for index in range(after + 1, last + 1)]


def member(index):
    return Member(f"prod-{index}.snap", hashlib.sha256(bytes(index)).hexdigest(), index, at(index))


def ship(chain, *ends, data=b"one"):
    for end in ends:
        chain.append(entries(chain.index, end, data), at(end))


def read(archive, index=0, until=None):
    reading = archive.read_after(member(index).sha256, until)
    return list(reading), reading.problem


def list_periods(archive):
    names = [member(index).name for index in range(99)]
    return StoredChains(archive, archive.list_chains(), names, at(999)).list_periods()


def prune(archive, since, owner="vault"):
    log_retention.prune_log(archive, [owner], since, at(9999))


def reopen(path, **options):
    return open_archive(open_store({"path": str(path), "log_key": KEY, **options}))


def find(path, after, last):
    (file,) = path.rglob(f"*-entries-{after}.*-{last}.*")
    return file


@pytest.fixture(autouse=True)
def _skip_fsync(monkeypatch):
    monkeypatch.setattr("os.fsync", lambda _handle: None)


@pytest.fixture
def archive(tmp_path):
    return reopen(tmp_path)


@pytest.fixture
def chain(archive):
    return archive.begin(member(0), 1, 10, {"cluster": "a"})


@pytest.mark.parametrize("seed", range(20))
def test_two_writers_of_one_history_hide_nothing(archive, chain, seed):
    rng, writers, bases = random.Random(seed), [chain, archive.read_head()], [0]  # noqa: S311
    for _step in range(12):
        writer = rng.choice(writers)
        ship(writer, writer.index + rng.randrange(6))
        if rng.random() < 0.4:
            bases.append(rng.randint(0, writer.index))
            writer.name_snapshot(member(bases[-1]))
    last = max(writer.index for writer in writers)
    assert archive.read_head().index == last
    for base in bases:
        stop = rng.randint(base, last)
        assert read(archive, base) == (entries(base, last), "")
        assert read(archive, base, at(stop)) == (entries(base, stop), "")


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("flaw", ["flipped", "truncated", "missing", "moved", "repeated"])
def test_entries_end_before_the_first_flaw(archive, chain, tmp_path, flaw, seed):
    rng = random.Random(seed)  # noqa: S311
    ends = sorted(rng.sample(range(1, 30), 6))
    ship(chain, *ends)
    before, after, last = ends[rng.randrange(3) :][:3]
    file = find(tmp_path, after, last)
    data = bytearray(file.read_bytes())
    place = rng.randrange(len(data))
    if flaw == "missing":
        file.unlink()
    elif flaw == "moved":
        file.rename(file.with_name("2" + file.name[1:]))
    elif flaw == "repeated":
        file.write_bytes(find(tmp_path, before, after).read_bytes())
    else:
        data[place] ^= 1
        file.write_bytes(data if flaw == "flipped" else data[:place])
    reading = archive.read_after(member(0).sha256)
    assert list(reading) == entries(0, after)
    assert ("is missing" if flaw in ("missing", "moved") else "damaged or forged") in reading.problem
    assert (reading.complete_until, reading.archived_until) == (at(after), at(ends[-1]))
    assert read(archive, 0, at(after)) == (entries(0, after), "")


def test_forged_next_segment_is_ignored_and_blocks_nothing(archive, chain, tmp_path):
    ship(chain, 2)
    forger = archive.read_head()
    forger.segments = reopen(tmp_path, log_key="00" * 32).segments
    ship(forger, 4, data=b"forged")
    forger.end_trust("forged", at(4))
    file = find(tmp_path, 2, 4)
    file.rename(find(tmp_path, 0, 2).with_name(file.name))
    assert archive.read_head() == chain
    ship(chain, 3)
    assert read(archive) == (entries(0, 3), "")


def test_histories_do_not_mix(archive, chain):
    ship(chain, 2)
    other = archive.read_head()
    ship(chain, 4)
    chain.name_snapshot(member(3))
    ship(other, 4, 8, data=b"two")
    found, problem = read(archive, 3)
    assert found == entries(3, 4)
    assert "another history" in problem
    found, problem = read(archive)
    assert found == entries(0, 2)
    assert "Two clusters have continued the log" in problem


def test_new_chain_is_the_head_despite_its_clock(archive, chain):
    ship(chain, 9)
    ship(archive.begin(member(3)._replace(taken_at=START - 5), 1, 10), 5, data=b"two")
    assert archive.read_head().index == 5
    assert read(archive, 3) == (entries(3, 5, b"two"), "")
    assert read(archive) == (entries(0, 9), "")
    assert archive.read_after(member(4).sha256) is None


def test_next_writer_replaces_a_damaged_head(archive, chain, tmp_path):
    ship(chain, 2, 4)
    find(tmp_path, 2, 4).write_bytes(b"")
    ship(archive.read_head(), 3, 7)
    assert read(archive) == (entries(0, 7), "")


def test_gap_is_not_written(chain):
    with pytest.raises(ArchiveError, match="entry 2 after 0"):
        chain.append(entries(1, 2), at(2))


def test_idle_chain_is_complete(archive, chain):
    ship(chain, 2)
    chain.append([], at(20))
    reading = archive.read_after(member(0).sha256)
    assert list(reading) == entries(0, 2)
    assert reading.complete_until == archive.read_head().complete_until == at(20)


def test_reading_without_the_key_needs_acceptance(chain, tmp_path):
    ship(chain, 3)
    store = open_store(str(tmp_path))
    with pytest.raises(UnauthenticatedError):
        read(open_archive(store))
    assert read(open_archive(store, accept_unauthenticated=True)) == (entries(0, 3), "")
    with pytest.raises(ArchiveError, match="does not authenticate"):
        read(reopen(tmp_path, log_key="00" * 32))
    with pytest.raises(StoreError, match="not 64 hexadecimal digits"):
        reopen(tmp_path, log_key="short")


def test_distrust_ends_the_entries_at_the_last_proof(archive, chain):
    ship(chain, 3, 6)
    chain.record_proof(Proof(at(4), 3, "2.0.1"))
    chain.end_trust("A key differs.", at(6))
    found, problem = read(archive)
    assert found == entries(0, 3)
    assert problem.endswith("A key differs.")
    assert archive.read_head() == chain
    assert [period.end for period in list_periods(archive)] == [at(3)]


def test_only_the_entries_need_the_private_age_key(tmp_path):
    identity = x25519.Identity.generate()
    node = reopen(tmp_path, age_recipients=[str(identity.to_public())])
    ship(node.begin(member(0), 1, 10), 2)
    ship(node.read_head(), 4)
    assert b"oneone" not in find(tmp_path, 2, 4).read_bytes()
    assert "Set age_identity" in read(node)[1]
    assert read(reopen(tmp_path, age_identity=str(identity))) == (entries(0, 4), "")


def test_newer_format_is_named(archive, chain, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(segments, "FORMAT", 2)
        ship(chain, 2)
    assert "Upgrade the collection" in read(archive)[1]
    with pytest.raises(NewerFormatError):
        archive.read_head()


def test_pruning_keeps_the_rest_usable(archive, chain, tmp_path, monkeypatch):
    ship(chain, *range(2, 61, 2))
    chain.name_snapshot(member(31))
    with monkeypatch.context() as patch:
        patch.setattr(archive.segments.store, "delete_file", Mock(side_effect=RefusedError("denied")))
        with pytest.raises(RefusedError):
            prune(archive, at(40))
    monkeypatch.setattr(log_retention, "MAX_DELETIONS", 10)
    for since, remaining in ((40, 24), (40, 19), (999, 19)):
        prune(archive, at(since))
        assert len(list(tmp_path.rglob("*-entries-*"))) == remaining
    monkeypatch.setattr(log_retention, "MAX_DELETIONS", 100)
    assert read(archive, 31) == (entries(31, 60), "")
    assert [period[:2] for period in list_periods(archive)] == [(at(31), at(60))]
    newer = archive.begin(member(70), 1, 10)
    prune(archive, at(61))
    assert {folder.name for folder in (tmp_path / "log").iterdir()} == {"notes", newer.name}


def test_pruning_passes_a_locked_segment_and_then_reports_it(archive, chain, tmp_path):
    ship(chain, *range(2, 61, 2))
    chain.name_snapshot(member(31))
    store, locked = archive.segments.store, find(tmp_path, 0, 2)
    delete_file = store.delete_file

    def delete_unless_locked(name):
        if name.endswith(locked.name):
            raise RefusedError("locked")
        delete_file(name)

    store.delete_file = delete_unless_locked
    with pytest.raises(RefusedError, match="locked"):
        prune(archive, at(40))
    assert len(list(tmp_path.rglob("*-entries-*"))) == 20


def test_a_copy_does_not_prune_the_log_of_the_original(archive):
    ship(archive.begin(member(0)._replace(name="prod-20270104T000000Z.snap"), 1, 10), 2)
    archive.begin(member(70)._replace(name="staging-20270104T114000Z.snap"), 1, 10)
    prune(archive, at(900), "staging")
    assert read(archive) == (entries(0, 2), "")


def test_an_entry_from_a_clock_that_was_ahead_does_not_end_a_request(archive, chain):
    log = entries(0, 4)
    log[1] = log[1]._replace(appended_at=at(500))
    chain.append(log, at(4))
    assert list(archive.read_after(member(0).sha256, at(3), at(99))) == log[:3]
    unsure = archive.read_after(member(0).sha256, at(2), at(99))
    assert (list(unsure), unsure.complete_until) == (log[:1], at(1))


def test_status_and_recovery_list_only_the_last_hour(archive, chain):
    ship(chain, *range(6, 121, 6))
    chain.name_snapshot(member(120))
    ship(chain, 122)
    store = archive.segments.store
    store.list_folder = Mock(wraps=store.list_folder)
    assert archive.read_head().index == 122
    assert read(archive, 120) == (entries(120, 122), "")
    assert store.list_folder.call_count == 6


def test_search_for_hidden_snapshots_skips_the_log():
    when = datetime.now(timezone.utc)

    def list_pages(_operation, _action, **request):
        if request.get("KeyMarker") != "eu/log/~":
            yield {"NextKeyMarker": "eu/log/1"}
            pytest.fail("The second page of the log was requested.")
        yield {"Versions": [{"Key": "eu/z.snap", "VersionId": "1", "Size": 1, "LastModified": when, "IsLatest": False}]}

    (layer,) = list_layers(SimpleNamespace(list_pages=list_pages), "eu/", when, "")
    assert list(layer) == ["eu/z.snap"]


def summarize(archive, indexes, events=None):
    store = archive.segments.store
    for index in indexes:
        Path(store.label, member(index).name).write_bytes(b"x")
        store.write_manifest(member(index).name, {"format": 1, "index": index, "sha256": member(index).sha256})
    # These files are no snapshots, so a recovery would refuse them.
    with mock.patch.object(log_listing, "_find_refusal", return_value=None):
        return summarize_stores([store], 5, datetime.fromtimestamp(at(99), timezone.utc), events)


def test_periods_start_with_an_existing_snapshot_and_end_at_a_gap(archive, chain, tmp_path):
    for end in (6, 12, 18, 24):
        ship(chain, end)
        chain.name_snapshot(member(end))
    find(tmp_path, 12, 18).unlink()
    summary = summarize(archive, [6, 18])
    assert "vault_snapshot_list_events" in summary["table"][-1]
    assert summary["table"][-3:-1] == [
        f"Recoverable to any second: 2027-01-04T01:00:00Z/2027-01-04T02:00:00Z in {tmp_path}.",
        f"Recoverable to any second: 2027-01-04T03:00:00Z/2027-01-04T04:00:00Z in {tmp_path}.",
    ]
    assert summary["stores"][0]["ignored"] == []


def test_event_has_the_last_second_before_it(archive, chain):
    deletion = b"\x0a\x14\x08\x01\x1a\x10sys/policy/admin"
    chain.append([Entry(index, 2, 0, deletion, b"", at(index) + 0.5) for index in (1, 2, 3)], at(4))
    (event,) = summarize(archive, [0], "2027-01-04T00:15:00Z/2027-01-04T00:20:00Z")["events"]
    assert (event["kind"], event["index"], event["recover_to"]) == ("policy", 2, "2027-01-04T00:20:00Z")
    with pytest.raises(ConfigError, match="Use START or START/END"):
        summarize(archive, [], "yesterday")
