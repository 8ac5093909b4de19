# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Property-based tests of the verification, with random snapshots, random damage and random chunks."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import replace

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotCorruptError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import (
    SnapshotInfo,
    SnapshotReader,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.counts import EntryCounter
from hypothesis import example, given, settings
from hypothesis import strategies as st
from lab import archives
from lab.archives import encode_entry

EXAMPLES = settings().max_examples
reproducible = settings(derandomize=True, deadline=None, max_examples=2 * EXAMPLES)

VALID_ARCHIVE = archives.archive()
VALID_TAR = archives.tar(archives.members())
SEGMENTS = st.sampled_from(["core", "sys", "logical", "token", "ü", "a" * 130, ""])
KEYS = st.lists(SEGMENTS, min_size=1, max_size=4).map("/".join).filter(bool)
VALUES = st.one_of(st.binary(max_size=20), st.integers(0, 40000).map(bytes))
ENTRIES = st.lists(st.tuples(KEYS, VALUES), min_size=1, max_size=12)
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=5,
)


def read(pieces: list[bytes]) -> SnapshotInfo:
    reader = SnapshotReader()
    for piece in pieces:
        reader.feed(piece)
    return reader.finish()


VALID_INFO = read([VALID_ARCHIVE])


def split_at(data: bytes, offsets: list[int]) -> list[bytes]:
    edges = [0, *sorted(position % (len(data) + 1) for position in offsets), len(data)]
    return [data[start:end] for start, end in zip(edges, edges[1:])]


def get_prefix(key: str) -> str:
    name = "/".join(key.split("/")[: 2 if key.startswith("sys/") else 1])
    return name if len(name.encode()) <= 128 else "other"


def count_keys(pieces: list[bytes]) -> dict[str, int] | None:
    """Return the key counts of a chunked state.bin, or None if it is invalid."""
    counter = EntryCounter(sum(map(len, pieces)))
    try:
        for piece in pieces:
            counter.feed(piece)
        return counter.finish()
    except SnapshotCorruptError:
        return None


def read_uvarint(data: bytes) -> tuple[int, bytes] | None:
    """Return the uvarint at the start of the data, and the rest."""
    for index, byte in enumerate(data[:5]):
        if byte < 128:
            value = sum((part & 127) << 7 * position for position, part in enumerate(data[: index + 1]))
            return (value, data[index + 1 :]) if value <= 128 * 2**20 else None
    return None


def reference_counts(data: bytes) -> dict[str, int] | None:
    """Return the key counts from a simple, slow implementation, as a reference for EntryCounter."""
    keys = []
    while data:
        entry_length = read_uvarint(data)
        if not entry_length or entry_length[0] > len(entry_length[1]):
            return None
        entry, data = entry_length[1][: entry_length[0]], entry_length[1][entry_length[0] :]
        key_length = read_uvarint(entry[1:])
        if entry[:1] != b"\x0a" or not key_length or not 0 < key_length[0] <= len(key_length[1]):
            return None
        key, rest = key_length[1][: key_length[0]], key_length[1][key_length[0] :]
        value_length = read_uvarint(rest[1:])
        if rest and (rest[:1] != b"\x12" or not value_length or value_length[0] > len(value_length[1])):
            return None
        try:
            keys.append(key.decode())
        except UnicodeDecodeError:
            return None
    return dict(Counter(map(get_prefix, keys))) or None


@reproducible
@given(ENTRIES, st.lists(st.integers(0, 10**6), max_size=8))
def test_counts_random_entries_in_random_chunks(entries: list[tuple[str, bytes]], places: list[int]) -> None:
    state = b"".join(encode_entry(*entry) for entry in entries)
    info = read(split_at(archives.archive(archives.members(state=state)), places))
    assert info.key_counts == Counter(get_prefix(key) for key, _unused in entries)
    assert info.state_size == len(state)


@reproducible
@given(ENTRIES, st.lists(st.integers(0, 10**6), max_size=8), st.integers(0, 10**6), st.integers(0, 255))
@example([("sys", bytes(9))], [], 7, 0)
def test_counter_agrees_with_the_reference(
    entries: list[tuple[str, bytes]], places: list[int], where: int, byte: int
) -> None:
    state = bytearray(b"".join(encode_entry(*entry) for entry in entries))
    state[where % len(state)] = byte
    assert count_keys(split_at(bytes(state), places)) == reference_counts(bytes(state))


FRAGMENTS = st.sampled_from(
    [b"\x05", b"\x03", b"\x0a", b"\x01", b"k", b"\x12", b"\x00", b"\x80", b"\xff", b"\x04\x0a\x02a/"]
)


@settings(reproducible, max_examples=4 * EXAMPLES)
@given(st.lists(FRAGMENTS, max_size=12).map(b"".join), st.lists(st.integers(0, 20), max_size=3))
def test_counter_agrees_with_the_reference_on_invalid_data(state: bytes, places: list[int]) -> None:
    assert count_keys(split_at(state, places)) == reference_counts(state)


@reproducible
@given(st.integers(10, len(VALID_ARCHIVE) - 1), st.integers(1, 255), st.lists(st.integers(0, 10**6), max_size=3))
def test_detects_every_bit_flip(position: int, mask: int, places: list[int]) -> None:
    damaged = bytearray(VALID_ARCHIVE)
    damaged[position] ^= mask
    assert is_refused(split_at(bytes(damaged), places))


@reproducible
@given(st.integers(0, len(VALID_ARCHIVE) - 1))
def test_detects_every_truncation(length: int) -> None:
    assert is_refused([VALID_ARCHIVE[:length]])


def is_refused(pieces: list[bytes]) -> bool:
    try:
        read(pieces)
    except SnapshotCorruptError:
        return True
    return False


@settings(reproducible, max_examples=6 * EXAMPLES)
@given(st.integers(0, len(VALID_TAR) - 1), st.integers(1, 255))
def test_detects_every_relevant_change_in_a_valid_gzip_stream(position: int, mask: int) -> None:
    """Only padding and the sealed checksums may differ. Vault alone can verify the sealed checksums."""
    mutated_tar = bytearray(VALID_TAR)
    mutated_tar[position] ^= mask
    try:
        info = read([archives.gzip(bytes(mutated_tar), 0)])
    except SnapshotCorruptError:
        return
    assert replace(info, size=VALID_INFO.size, sha256=VALID_INFO.sha256) == VALID_INFO


@reproducible
@given(st.binary(max_size=2000), st.booleans(), st.booleans())
def test_random_bytes_raise_only_the_documented_error(data: bytes, in_gzip: bool, after_meta: bool) -> None:
    if after_meta:
        data = VALID_TAR[:1024] + data
    assert is_refused([archives.gzip(data, 0) if in_gzip else data])


@settings(reproducible, max_examples=4 * EXAMPLES)
@given(st.binary(min_size=1, max_size=40), st.integers(0, 500), st.sampled_from([0, 1024]))
def test_random_tar_headers_do_not_change_the_checksum(data: bytes, offset: int, start: int) -> None:
    mutated_tar = bytearray(VALID_TAR)
    header = mutated_tar[start : start + 512]
    header[offset : offset + len(data)] = data[: 512 - offset]
    header[148:156] = b" " * 8
    header[148:156] = b"%06o\0 " % sum(header)
    mutated_tar[start : start + 512] = header
    try:
        info = read([archives.gzip(bytes(mutated_tar), 0)])
    except SnapshotCorruptError:
        return
    assert info.state_sha256 == VALID_INFO.state_sha256


@reproducible
@given(JSON, st.sampled_from(["Index", "Term", "Size", "Version", "ID", None]))
def test_random_metadata_is_valid_or_refused(value: object, field: str | None) -> None:
    data = json.dumps(value).encode() if field is None else archives.meta_json(1, **{field: value})
    try:
        meta = archive.parse_meta(data)
    except SnapshotCorruptError:
        return
    assert all(meta[name].__class__ is int and 0 <= meta[name] < 2**64 for name in ("Index", "Term", "Size", "Version"))
    meta["ID"].encode()


@reproducible
@given(st.binary(max_size=300))
def test_parsers_raise_only_the_documented_error(data: bytes) -> None:
    for parse in (archive.parse_meta, archive.parse_sums):
        try:
            parse(data)
        except SnapshotCorruptError:
            continue
        raise AssertionError(f"{parse.__name__} accepted {data!r}")
