# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The replay, the comparison and the events, against a simulated server."""

import base64
import json
import random

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.comparison import compare
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.events import find_events
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.replay import Stop, replay
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.combination import combine
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.keys import Keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import unpack_snapshot
from lab.archives import write_archive
from lab.sealed import list_escrow_entries, list_kms_entries
from unit.vault.raft_log.simulated_server import Server, delete, encode

SECRETS = [f"logical/kv/{number}" for number in range(200)]
KEYS = ["a", "z" * 200, "logical/é", *(f"logical/{folder}{name}" for folder in ("", "b/", "d/") for name in "abcde")]


@pytest.fixture
def run(tmp_path):
    return lambda server, percent=None, **base: replay(
        *server.save(tmp_path / "base", **base), iter(server.entries), tmp_path / "out", percent
    )


def make_history(rng):
    server, pending = Server(rng.sample(KEYS, 8)), []
    while server.index < 200:
        size = rng.choices([28, 120, 17_000, 270_000], [40, 40, 5, 1])[0]
        writes = [rng.choice([server.put(key, size), server.put(key), delete(key)]) for key in rng.sample(KEYS, 2)]
        action = rng.random()
        if action < 0.3:
            listing = rng.choice(["logical/", "logical/b/", ""]), rng.choice(["", "b", "b/"]), rng.randrange(5)
            pending.append(server.begin(*writes, listing=rng.choice([None, listing])))
        elif action < 0.7 and pending:
            server.apply(*pending.pop(rng.randrange(len(pending))))
        elif action < 0.95:
            server.apply(writes[0])
        else:
            server.append(b"configuration", kind=5)
    return server


@pytest.mark.parametrize("seed", range(40))
def test_a_snapshot_and_its_log_give_each_later_state(tmp_path, seed):
    rng = random.Random(seed)  # noqa: S311
    server = make_history(rng)
    index = rng.randrange(100, 150)
    base = server.save(tmp_path / "base", index, ahead=rng.randrange(5))
    for end in (index + 5, 200):
        entries = server.entries[: end - 100]
        result = replay(*base, iter(entries), tmp_path / "out")
        assert result.info.state_sha256 == server.sha256(end)
        assert (result.info.index, result.info.written_at) == (end, int(entries[-1].appended_at))
    assert replay(*base, entries, tmp_path / "again").info == verify_file(tmp_path / "out")
    server.save(tmp_path / "later", 190, ahead=rng.randrange(5))
    assert compare(*base, iter(entries), tmp_path / "later", tmp_path) is None


@pytest.mark.parametrize("existed", [False, True])
def test_two_histories_with_the_same_snapshot_and_log_are_uncertain(run, existed):
    server = Server()
    transaction = server.begin(server.put("a"), server.put("b"))
    server.apply(server.put("b" if existed else "c"))
    server.apply(delete("c"))
    server.apply(*transaction)
    server.apply(delete("b"))
    result = run(server, index=102, ahead=2 if existed else 0)
    assert (result.info.state_sha256 != server.sha256(104)) == existed
    assert result.uncertain_at == server.entries[2].appended_at


def test_a_write_that_the_snapshot_lacks_shows_that_it_has_no_later_delete(run):
    server = Server()
    transaction = server.begin(server.put("a"), server.put("b"))
    for operations in ([server.put("c")], transaction, [server.put("c")], [delete("b")]):
        server.apply(*operations)
    result = run(server, index=101)
    assert (result.info.state_sha256, result.uncertain_at) == (server.sha256(104), None)


def test_a_comparison_accepts_an_idle_cluster_but_no_other_value_and_no_short_log(tmp_path):
    server = Server()
    server.apply(server.put("a"))
    server.history[101]["a"] = b"other"
    base, later = server.save(tmp_path / "base"), server.save(tmp_path / "later", 101)[0]
    assert compare(*base, [], base[0], tmp_path) is None
    assert "other keys or values" in compare(*base, server.entries, later, tmp_path)
    assert "ends at index 100" in compare(*base, [], later, tmp_path)


def test_a_plain_value_that_is_written_again_does_not_hide_earlier_entries(run):
    server = Server()
    for write in ((2, "core/lock", b"x" * 40), server.put("a"), (2, "empty", b""), (2, "core/lock", b"x" * 40)):
        server.apply(write)
    assert run(server, index=101).info.state_sha256 == server.sha256(104)


@pytest.mark.parametrize(
    ("change", "stop"),
    [
        ({"index": 103}, Stop.GAP),
        ({"data": encode((4, "", b""))}, Stop.RESTORE),
        ({"data": encode(delete("a"), (256, "", b""))}, Stop.UNKNOWN_OPERATION),
        ({"data": encode((64, "", b"{}"), delete("a"), (128, "", b""))}, Stop.UNKNOWN_OPERATION),
        ({"data": b"\xff"}, Stop.UNKNOWN_OPERATION),
        ({"data": encode((2, "?", b"")).replace(b"?", b"\xff")}, Stop.UNKNOWN_OPERATION),
        ({"kind": 9}, Stop.UNKNOWN_OPERATION),
    ],
)
def test_a_replay_ends_before_an_entry_that_it_cannot_apply(run, change, stop):
    server = Server()
    for key in "abc":
        server.apply(server.put(key))
    server.entries[1] = server.entries[1]._replace(**change)
    result = run(server)
    assert (result.stop, result.index, result.info.state_sha256) == (stop, 101, server.sha256(101))
    assert "102" in result.reason


@pytest.mark.parametrize("index", [100, 101])
@pytest.mark.parametrize(("last_term", "expected"), [(3, 102), (4, 100), (None, 100)])
def test_a_large_command_needs_all_its_parts_from_one_leader(run, index, last_term, expected):
    server = Server()
    data = encode((2, "large", b"value"))
    server.append(data[:9], b"\x08\x07\x18\x02")
    part = {"OpNum": 7, "SequenceNum": 0, "NumChunks": 2, "Term": 3, "Data": base64.b64encode(data[:9]).decode()}
    server.history[101]["raftchunking/7/0"] = json.dumps(part).encode()
    server.data["large"] = b"value"
    if last_term:
        server.append(data[9:], b"\x08\x07\x10\x01\x18\x02", term=last_term)
    assert run(server, index=index).info.state_sha256 == server.sha256(expected)


@pytest.mark.parametrize(("is_unmount", "seconds_each"), [(True, 0), (False, 0), (False, 2)])
def test_a_replay_stops_before_the_beginning_of_a_mass_deletion(run, is_unmount, seconds_each):
    leases = [f"sys/expire/id/{number}" for number in range(4)]
    server = Server(["sys/token/id/1", *leases])
    for key in ("core/mounts", *SECRETS):
        server.apply(server.put(key))
    server.apply(delete("sys/token/id/1"))
    server.apply(server.put(SECRETS[0]))
    before = server.index
    if is_unmount:
        server.apply(server.put("core/mounts"))
        for key in leases:
            server.time += 3
            server.apply(delete(key))
    for number, key in enumerate(SECRETS):
        server.time += seconds_each
        server.apply(delete(key))
        server.apply(server.put(f"logical/other/{number % 9}"))
    result = run(server, 50)
    assert (result.stop, result.index, result.info.state_sha256) == (Stop.MASS_DELETION, before, server.sha256(before))
    assert [run(server, percent).index for percent in (None, 99)] == [server.index] * 2


def test_a_changed_source_leaves_no_file(tmp_path):
    with pytest.raises(SnapshotError, match="changed after"):
        replay(Server().save(tmp_path / "base")[0], "0" * 64, [], tmp_path / "out")
    assert [file.name for file in tmp_path.iterdir()] == ["base"]


def test_a_replayed_snapshot_can_get_the_seal_of_an_escrow_snapshot(tmp_path, run):
    server = Server()
    server.history[100] = dict(list_kms_entries())
    server.apply(server.put("new/1"))
    write_archive(tmp_path / "escrow", list_escrow_entries())
    info = combine(tmp_path / "out", run(server).info.sha256, Keys.read_file(tmp_path / "escrow"), tmp_path / "both")
    assert (info.index, info.key_counts["new"], info.passport["seal_type"]) == (101, 1, "shamir")


def test_events_name_the_first_entry_of_a_change_and_omit_routine_deletions():
    server = Server()
    server.apply(server.put("core/mounts/1"), server.put("core/local-mounts"))
    server.apply(server.put("namespaces/1/core/auth"))
    for key in ("sys/policy/admin", *SECRETS):
        server.apply(delete(key))
    for number in range(200):
        server.time += 1
        server.apply(delete(f"sys/token/id/{number}"))
    assert [(event.index, event.description) for event in find_events(server.entries)] == [
        (101, "mounts changed"),
        (102, "auth methods changed"),
        (103, "policy admin deleted"),
        (104, "200 entries deleted in logical/kv/"),
    ]


@pytest.mark.parametrize("extension", [b"", bytes.fromhex("03a59203d6f9d1af") + bytes(16)])
def test_a_checkpoint_of_the_log_verifier_is_skipped_but_a_part_with_its_byte_is_not(run, extension):
    server = Server()
    data = encode((2, "large", b"value\x10"))
    server.append(data[:-1], b"\x08\x07\x18\x02")
    server.append(b"\x10", extension)
    server.data["large"] = b"value\x10"
    server.append(data[-1:], b"\x08\x07\x10\x01\x18\x02")
    assert run(server).info.state_sha256 == server.sha256(103)
    assert not server.entries[1].is_restore
    assert find_events(server.entries) == []


def test_an_unpacked_snapshot_has_values_across_its_files_and_frees_them(tmp_path):
    values = {"a": b"", "b": bytes(range(251)) * 40_000, "c": b"last"}
    server = Server()
    server.history[100] = values
    with unpack_snapshot(*server.save(tmp_path / "base"), tmp_path) as snapshot:
        found = {key.decode(): snapshot.read_value(size, place) for key, size, place in snapshot.iter_places()}
        assert found == values
        is_freed = [snapshot._files[0].closed for _chunk in snapshot.take_state()]
        assert is_freed[:3] == [False, False, True]
