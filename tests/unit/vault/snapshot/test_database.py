# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A database from a snapshot. tests/integration has the judgment of bbolt and of the servers."""

import io
import struct
import tracemalloc
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SnapshotCorruptError,
    SnapshotError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import DataError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import bolt
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.bolt_writer import BoltWriter
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.raft_data import read_peers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import (
    Written,
    is_empty,
    read_written,
    write_database,
)
from hypothesis import given
from hypothesis import strategies as st
from lab.databases import MAX_BYTES, MEMBERS, SHAPES, make_database, make_entries, make_snapshot, shapes

ENTRIES = make_entries([(300, 40, 1000)])


def check_content(path, entries):
    with path.open("rb") as file, pytest.MonkeyPatch.context() as patch:
        patch.setattr(bolt, "_MAX_BYTES", MAX_BYTES)
        sample = entries[:: len(entries) // 200 + 1] + entries[-1:]
        values = bolt.read_values(file.fileno(), [(b"data", key.encode()) for key, _value in sample])
        assert values == [value for _key, value in sample]
        assert bolt.read_values(file.fileno(), [(b"data", b"missing")]) == [None]
    data, offset, counts = path.read_bytes(), 0, {1: [], 2: [], 4: [], 16: []}
    while offset < len(data):
        number, kind, count, overflow = struct.unpack_from("=QHHI", data, offset)
        assert number * 4096 == offset
        counts[kind].append(count)
        offset += (1 + overflow) * 4096
    # The other leaves have the two buckets, and the three keys of the configuration.
    assert sum(counts[2]) == len(entries) + 5
    assert min(counts[1], default=2) >= 2, "bbolt panics at a deletion below a branch with one child"


def write_buckets(path, **buckets):
    with path.open("wb") as file:
        writer = BoltWriter(file)
        for name, entries in buckets.items():
            writer.add_bucket(name.encode(), entries)
        writer.finish()
    return path


def inspect(path, read):
    with path.open("rb") as file:
        return read(file.fileno())


@given(shapes, st.integers(0, 1000))
def test_random_entries_are_read_back(tmp_path_factory, shape, seed):
    directory = tmp_path_factory.getbasetemp() / "random-database"
    directory.mkdir(exist_ok=True)
    entries = make_entries(shape, seed)
    check_content(make_database(directory, entries), entries)


@pytest.mark.parametrize("name", SHAPES)
def test_extreme_entries_are_read_back(tmp_path, name):
    entries = make_entries(SHAPES[name])
    check_content(make_database(tmp_path, entries), entries)


@pytest.mark.parametrize("count", range(1, 20))
def test_the_last_branch_of_each_level_has_two_children(tmp_path, count):
    entries = make_entries([(count, 9000, 0)])
    check_content(make_database(tmp_path, entries), entries)


def test_the_database_has_the_new_members_and_names_its_snapshot(tmp_path):
    path = make_database(tmp_path, ENTRIES)
    peers = [{"id": member.node_id, "address": member.address, "non_voter": False} for member in MEMBERS]
    assert read_peers(path) == (4712, peers)
    assert inspect(path, read_written) == Written(make_snapshot(tmp_path, ENTRIES)[1], is_unused=True)
    assert not inspect(path, is_empty)


def test_the_leader_of_the_source_is_forgotten(tmp_path):
    path = make_database(tmp_path, [("core/keyring", b"keys"), ("core/lock", b"leader"), ("core/lock2", b"other")])
    names = [(b"data", key) for key in (b"core/keyring", b"core/lock", b"core/lock2")]
    assert inspect(path, lambda descriptor: bolt.read_values(descriptor, names)) == [b"keys", None, b"other"]


@pytest.mark.parametrize(
    ("data", "config", "expected"),
    [
        ([], [], True),
        ([], [(b"local_node_config", b"voter")], True),
        ([], [(b"latest_indexes", b"\x10\x01")], False),
        ([], [(b"latest_config", b"\x08\x01")], False),
        ([(b"key%03d" % number, bytes(1000)) for number in range(100)], [], False),
    ],
)
def test_only_a_database_without_entries_and_without_raft_state_is_empty(tmp_path, data, config, expected):
    path = write_buckets(tmp_path / "vault.db", data=data, config=config)
    assert inspect(path, is_empty) is expected
    assert inspect(path, read_written) is None


def test_a_damaged_database_is_not_called_empty(tmp_path):
    path = tmp_path / "vault.db"
    path.write_bytes(b"")
    assert inspect(path, is_empty)
    path.write_bytes(bytes(20_000))
    with pytest.raises(DataError):
        inspect(path, is_empty)


def check_refusal(snapshot, sha256, error, text):
    output = snapshot.with_name("refused.db")
    with output.open("wb") as file, pytest.raises(error, match=text):
        write_database(snapshot, sha256, MEMBERS, file)
    with pytest.raises(DataError, match="no valid meta page"):
        inspect(output, read_written)


@pytest.mark.parametrize("position", [0, 5, 100, 700, 1560, 2000, 150_000, -3000, -600, -9, -1])
@pytest.mark.parametrize("is_cut", [True, False], ids=["cut", "damaged"])
def test_a_changed_snapshot_gives_no_database(tmp_path, position, is_cut):
    snapshot, sha256 = make_snapshot(tmp_path, ENTRIES)
    data = bytearray(snapshot.read_bytes())
    data[position] ^= 0x80
    snapshot.write_bytes(data[:position] if is_cut else data)
    check_refusal(snapshot, sha256, SnapshotError, "source.snap")


def test_another_valid_snapshot_gives_no_database(tmp_path):
    _path, sha256 = make_snapshot(tmp_path, ENTRIES)
    snapshot, _sha256 = make_snapshot(tmp_path, ENTRIES[1:])
    check_refusal(snapshot, sha256, SnapshotError, "changed after it was verified")


@pytest.mark.parametrize("keys", ["ba", "aa", "acb"])
def test_unsorted_and_repeated_keys_give_no_database(tmp_path, keys):
    snapshot, sha256 = make_snapshot(tmp_path, [(key, bytes(20_000)) for key in keys])
    check_refusal(snapshot, sha256, SnapshotCorruptError, "not in ascending order")


@pytest.mark.parametrize("size", [0, 32769])
def test_a_key_that_bbolt_cannot_store_is_refused(size):
    with pytest.raises(DataError, match=f"a key has {size} bytes"):
        BoltWriter(io.BytesIO()).add_bucket(b"data", [(b"k" * size, b"")])


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
def test_a_full_disk_is_not_blamed_on_the_snapshot(tmp_path):
    with Path("/dev/full").open("wb", buffering=0) as file, pytest.raises(OSError, match="No space left"):
        write_database(*make_snapshot(tmp_path, ENTRIES), MEMBERS, file)


def test_a_file_that_takes_only_a_part_of_each_write_gets_the_same_bytes(tmp_path):
    class Slow(io.BytesIO):
        def write(self, data):
            return super().write(data[:1000])

    output = Slow()
    write_database(*make_snapshot(tmp_path, ENTRIES), MEMBERS, output)
    assert output.getvalue() == make_database(tmp_path, ENTRIES).read_bytes()


def test_the_memory_does_not_grow_with_the_data(tmp_path):
    snapshot, sha256 = make_snapshot(tmp_path, make_entries([(1500, 8000, 0)]))
    with (tmp_path / "vault.db").open("wb") as file:
        tracemalloc.start()
        try:
            write_database(snapshot, sha256, MEMBERS, file)
            _current, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert peak < 3 << 20
