# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The reader of a node's log, on simulated files."""

import os
import random
import struct

import msgpack
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import Entry, RaftLogError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.files import (
    GapError,
    NodeLog,
    ReplacedError,
)
from lab.archives import uvarint
from unit.formats.bolt_pages import PAGE, branch, leaf, meta

TIME = msgpack.Timestamp(1_800_000_000, 500_000_000)
TIMES = [TIME, TIME.to_bytes(), struct.pack(">Bqih", 1, 63_935_596_800, 500_000_000, -1)]


def make_entries(indexes, data=b"data"):
    return [Entry(index, 2, 0, data * (index % 4), b"", TIME.to_unix()) for index in indexes]


def pack(entry):
    fields = {"Index": entry.index, "Term": 2, "Type": 0, "Data": entry.data or None, "Extensions": None}
    return msgpack.packb({**fields, "AppendedAt": TIMES[entry.index % 3]}, use_bin_type=False)


def join(*pages):
    return b"".join(page + bytes(-len(page) % PAGE) for page in pages)


def write_node(directory, entries, applied, per_leaf=3, transaction=9):
    metas = join(meta(2, 1), meta(2, transaction))
    config = leaf({b"latest_indexes": b"\x10" + uvarint(applied)})
    (directory / "vault.db").write_bytes(metas + leaf({b"config": bytes(16) + config}))
    children, leaves = {}, b""
    for start in range(0, len(entries), per_leaf):
        records = {entry.index.to_bytes(8, "big"): pack(entry) for entry in entries[start : start + per_leaf]}
        children[min(records)] = 4 + len(leaves) // PAGE
        leaves += join(leaf(records))
    (directory / "raft").mkdir(exist_ok=True)
    root = leaf({b"logs": struct.pack("=QQ", 3, 0)})
    (directory / "raft/raft.db").write_bytes(join(metas, root, branch(children), leaves))
    return NodeLog(directory)


@pytest.mark.parametrize("seed", range(25))
def test_exactly_the_applied_entries_are_read_in_limited_portions(tmp_path, seed):
    rng = random.Random(seed)  # noqa: S311
    entries = make_entries(range(1, 61), rng.randbytes(rng.choice([1, 900, 40_000])))
    after, applied = sorted(rng.sample(range(61), 2))
    log, limit, found = write_node(tmp_path, entries, applied, rng.randint(1, 20)), rng.choice([1, 9000, 10**6]), []
    while portion := log.read(after + len(found), limit):
        assert sum(len(entry.data) for entry in portion[:-1]) < limit
        found += portion
    assert found == entries[after:applied]


@pytest.mark.parametrize("after", [3, 6, 8])
def test_a_missing_entry_is_a_gap(tmp_path, after):
    log = write_node(tmp_path, make_entries([5, 6, 8]), 9)
    assert log.read(4, 1000) == make_entries([5, 6])
    with pytest.raises(GapError, match=f"entry {after + 1}"):
        log.read(after, 1000)


@pytest.mark.parametrize("name", ["vault.db", "raft/raft.db"])
def test_a_missing_or_replaced_file_is_reported(tmp_path, name):
    log = write_node(tmp_path, make_entries([1]), 1)
    log.read(0, 1)
    (tmp_path / name).rename(tmp_path / "old")
    with pytest.raises(RaftLogError, match="Cannot read"):
        log.read(1, 1)
    write_node(tmp_path, make_entries([1]), 1)
    with pytest.raises(ReplacedError):
        log.read(1, 1)


def test_a_page_is_read_again_if_the_server_committed_meanwhile(tmp_path, monkeypatch):
    log, pread = write_node(tmp_path, make_entries([1], b"reused"), 1), os.pread

    def read_and_commit(*arguments):
        data = pread(*arguments)
        if b"reused" in data:
            write_node(tmp_path, make_entries([1]), 1, transaction=10)
        return data

    monkeypatch.setattr(os, "pread", read_and_commit)
    assert log.read(0, 1) == make_entries([1])
