# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the verification of snapshot archives, valid and damaged."""

from __future__ import annotations

import hashlib
import json
import random
import re
import struct
import tracemalloc
import zlib
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import ANY

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SnapshotCorruptError,
    SnapshotError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import (
    SnapshotInfo,
    SnapshotReader,
)
from lab import archives
from lab.archives import Member, encode_entry, member, meta_json, uvarint

VALID_ARCHIVE = archives.archive()
GZIP_HEADER = 10
# The tests damage archives with this state and read them byte by byte, so it compresses to few bytes.
STATE = b"".join(encode_entry(*entry) for entry in replace(archives.SMALL, compressible=0.98))
STATE_SIZE = len(STATE)


def read(data: bytes, chunk: int = 65536) -> SnapshotInfo:
    reader = SnapshotReader()
    for start in range(0, len(data), chunk):
        reader.feed(data[start : start + chunk])
    return reader.finish()


def get_error(data: bytes, chunk: int = 65536) -> str:
    with pytest.raises(SnapshotCorruptError) as caught:
        read(data, chunk)
    return str(caught.value)


def repack(edit: Callable[[list[Member]], Iterable[Member]], **options: Any) -> bytes:
    return archives.archive(edit(archives.members(STATE)), **options)


def with_state(state: bytes) -> bytes:
    return archives.archive(archives.members(state=state))


def with_meta(meta: bytes) -> bytes:
    return archives.archive(archives.members(STATE, meta))


def with_sums(sums: bytes) -> bytes:
    return repack(lambda m: [m[0], m[1], member("SHA256SUMS", sums), m[3]])


def prepend_meta(header: bytes, size: int) -> bytes:
    return archives.tar([member("meta.json", meta_json(size))], b"") + header


def good_sums() -> bytes:
    return b"".join(archives.members(STATE)[2].data)


class TestValid:
    def test_reads_index_checksums_and_key_counts(self) -> None:
        state = b"".join(archives.members()[1].data)
        assert read(VALID_ARCHIVE) == SnapshotInfo(
            index=4711,
            term=3,
            version=1,
            snapshot_id="bolt-snapshot",
            state_size=len(state),
            state_sha256=hashlib.sha256(state).hexdigest(),
            size=len(VALID_ARCHIVE),
            sha256=hashlib.sha256(VALID_ARCHIVE).hexdigest(),
            key_counts={"auth": 3, "core": 1, "logical": 4, "sys/expire": 4, "sys/token": 4},
            sealed=True,
            passport=ANY,
            written_at=archives.WRITTEN_AT,
        )

    @pytest.mark.parametrize("chunk", [1, 7, 65536, 2**30])
    def test_result_does_not_depend_on_the_chunk_size(self, chunk: int) -> None:
        assert read(VALID_ARCHIVE, chunk) == read(VALID_ARCHIVE, 4096)

    def test_ignores_empty_chunks(self) -> None:
        reader = SnapshotReader()
        for data in (b"", VALID_ARCHIVE, b""):
            reader.feed(data)
        assert reader.finish() == read(VALID_ARCHIVE)

    def test_to_dict_is_serializable_as_json(self) -> None:
        info = read(VALID_ARCHIVE)
        assert SnapshotInfo(**json.loads(json.dumps(info.to_dict()))) == info

    def test_verifies_a_file(self, tmp_path: Path) -> None:
        path = tmp_path / "vault.snap"
        path.write_bytes(VALID_ARCHIVE)
        assert archive.verify_file(path) == archive.verify_file(str(path)) == read(VALID_ARCHIVE)

    def test_accepts_checksums_in_any_order(self) -> None:
        """Vault writes the checksums in the random order of a Go map."""
        lines = good_sums().splitlines(keepends=True)
        assert read(with_sums(lines[1] + lines[0])).index == 4711

    def test_accepts_metadata_without_version_and_id(self) -> None:
        info = read(with_meta(meta_json(STATE_SIZE, Version=None, ID=None)))
        assert (info.version, info.snapshot_id) == (0, "")

    def test_accepts_metadata_of_the_maximum_size(self) -> None:
        assert read(with_meta(meta_json(STATE_SIZE).ljust(8191))).term == 3

    def test_accepts_an_extended_header_with_the_size(self) -> None:
        """Go's archive/tar writes such a header for files of 8 GiB and more."""
        parts = archives.members(STATE)
        record = b"14 size=%d\n" % STATE_SIZE
        tar = (
            archives.tar(parts[:1], b"")
            + archives.tar([member("PaxHeaders.0/state.bin", record, type=b"x")], b"")
            + archives.tar([replace(parts[1], size=0)], b"")
            + archives.tar(parts[2:])
        )
        assert len(record) == 14
        assert read(archives.gzip(tar)).state_size == STATE_SIZE

    @pytest.mark.parametrize("write_header", [archives.tar_header, archives.base256_header])
    def test_accepts_a_state_larger_than_8_gib(self, write_header: Callable[[str, int], bytes]) -> None:
        size = 9 * 2**30
        header = write_header("state.bin", size)
        tar = archives.tar([member("meta.json", meta_json(size))], b"") + header + encode_entry("core/lock", b"x")
        assert f"state.bin after 15 of {size} bytes" in get_error(archives.gzip(tar))


class TestKeyCounts:
    def counts(self, *keys: str, value: bytes = b"v", chunk: int = 65536) -> dict[str, int]:
        return read(with_state(b"".join(encode_entry(key, value) for key in keys)), chunk).key_counts

    def test_counts_by_first_segment_and_by_two_segments_under_sys(self) -> None:
        keys = (
            "core/a",
            "core/b/c",
            "sys/token/id/x",
            "sys/token/accessor/y",
            "sys/policy/z",
            "logical/u/v",
            "system/a",
        )
        expected = {"core": 2, "logical": 1, "sys/policy": 1, "sys/token": 2, "system": 1}
        assert self.counts(*keys) == expected

    def test_counts_keys_with_one_segment(self) -> None:
        assert self.counts("lock", "sys", "sys/", "sys/x") == {"lock": 1, "sys": 1, "sys/": 1, "sys/x": 1}

    def test_counts_entries_without_a_value(self) -> None:
        assert self.counts("core/a", "core/b", value=b"") == {"core": 2}

    def test_ignores_additional_fields_of_newer_versions(self) -> None:
        assert read(with_state(b"\x08\x0a\x01k\x12\x01a\x18\x01")).key_counts == {"k": 1}

    def test_counts_keys_with_non_ascii_characters(self) -> None:
        assert self.counts("logical/schlüssel") == {"logical": 1}

    @pytest.mark.parametrize("chunk", [1, 65536])
    @pytest.mark.parametrize("size", [1, 120, 127, 128, 16383, 16384, 70000])
    def test_reads_value_lengths_around_varint_boundaries(self, size: int, chunk: int) -> None:
        assert self.counts("core/a", "core/b", value=b"x" * size, chunk=chunk) == {"core": 2}

    @pytest.mark.parametrize("size", [127, 128, 16384, 32768])
    def test_reads_long_keys(self, size: int) -> None:
        assert self.counts("core/".ljust(size, "k"), "core/a") == {"core": 2}

    def test_limits_the_number_of_prefixes(self) -> None:
        counts = self.counts(*(f"p{number}/k" for number in range(1000)))
        assert len(counts) == 257
        assert counts["other"] == 1000 - 256

    def test_counts_long_prefixes_as_other(self) -> None:
        assert self.counts("k" * 129, "core/a") == {"core": 1, "other": 1}

    def test_counts_a_real_prefix_named_other(self) -> None:
        assert self.counts("other/a", "k" * 129) == {"other": 2}


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


FIRST_ENTRY = encode_entry("core/a", b"value")
KEYLESS_ENTRY = uvarint(4) + b"\x12\x02ab"

DAMAGED_ARCHIVES: dict[str, tuple[Callable[[], bytes], str]] = {
    # The gzip stream
    "empty": (lambda: b"", r"it is empty: 0 bytes"),
    "plain tar": (lambda: archives.tar(archives.members()), r"it is not a gzip file: it starts with b'm"),
    "one byte of gzip": (
        lambda: VALID_ARCHIVE[:1],
        r"header of meta\.json after 0 of 512 bytes: it was truncated at 1 bytes",
    ),
    "gzip of nothing": (lambda: archives.gzip(b""), r"tar archive ends in the middle of the header of meta\.json"),
    "no gzip trailer": (
        lambda: VALID_ARCHIVE[:-8],
        r"in the middle of the checksum of the gzip stream: it was truncated",
    ),
    "half the gzip trailer": (
        lambda: VALID_ARCHIVE[:-4],
        r"in the middle of the checksum of the gzip stream: it was truncated",
    ),
    "wrong gzip checksum": (
        lambda: VALID_ARCHIVE[:-8] + bytes(4) + VALID_ARCHIVE[-4:],
        r"gzip stream is damaged.*incorrect data check",
    ),
    "wrong gzip length": (lambda: VALID_ARCHIVE[:-4] + bytes(4), r"gzip stream is damaged.*incorrect length check"),
    "byte after gzip": (lambda: VALID_ARCHIVE + b"\0", r"there is data after the end of the gzip stream"),
    "second gzip member": (
        lambda: VALID_ARCHIVE + archives.gzip(b""),
        r"there is data after the end of the gzip stream",
    ),
    "snapshot twice": (lambda: VALID_ARCHIVE + VALID_ARCHIVE, r"there is data after the end of the gzip stream"),
    # The tar
    "no end of tar": (
        lambda: repack(list, end=b""),
        r"tar archive ends in the middle of the first closing block",
    ),
    "half the end of tar": (
        lambda: repack(list, end=bytes(512)),
        r"tar archive ends in the middle of the second closing",
    ),
    "byte after tar": (lambda: repack(list, end=bytes(1025)), r"there is data after the end of the tar"),
    "padded as GNU tar does": (lambda: repack(list, end=bytes(10240)), r"there is data after the end of the tar"),
    "one block of zeros": (
        lambda: repack(list, end=bytes(512) + b"x" * 512),
        r"there is data after a block of zeros",
    ),
    "header damaged": (
        lambda: archives.gzip(b"M" + archives.tar(archives.members())[1:]),
        r"the header of meta\.json is damaged: bad checksum",
    ),
    "no meta.json": (lambda: repack(lambda m: m[1:]), r"state\.bin was found instead of meta\.json"),
    "no state.bin": (lambda: repack(lambda m: [m[0], *m[2:]]), r"SHA256SUMS was found instead of state\.bin"),
    "no SHA256SUMS": (lambda: repack(lambda m: [*m[:2], m[3]]), r"SHA256SUMS\.sealed was found instead of SHA256SUMS"),
    "no SHA256SUMS.sealed": (lambda: repack(lambda m: m[:3]), r"the tar ends before SHA256SUMS\.sealed"),
    "no member": (
        lambda: archives.archive([]),
        r"the tar ends before meta\.json, state\.bin, SHA256SUMS, SHA256SUMS\.sealed",
    ),
    "meta.json twice": (lambda: repack(lambda m: [m[0], *m]), r"it contains meta\.json twice"),
    "state.bin twice": (lambda: repack(lambda m: [*m[:2], *m[1:]]), r"it contains state\.bin twice"),
    "SHA256SUMS twice": (lambda: repack(lambda m: [*m[:3], *m[2:]]), r"it contains SHA256SUMS twice"),
    "sealed twice": (lambda: repack(lambda m: [*m, m[3]]), r"it contains SHA256SUMS\.sealed twice"),
    "reversed": (lambda: repack(reversed), r"SHA256SUMS\.sealed was found instead of meta\.json"),
    "sums swapped": (lambda: repack(lambda m: [m[0], m[1], m[3], m[2]]), r"\.sealed was found instead of SHA256SUMS"),
    "extra member": (
        lambda: repack(lambda m: [*m, member("x", b"")]),
        r"it contains 'x', which is not part of a Vault snapshot",
    ),
    "name with a directory": (
        lambda: repack(lambda m: [replace(m[0], name="./meta.json"), *m[1:]]),
        r"it contains '\./meta\.json'",
    ),
    "extended header elsewhere": (
        lambda: repack(lambda m: [member("x", b"14 size=12345\n", type=b"x"), *m]),
        r"it contains 'x', which is not part of a Vault snapshot",
    ),
    "two extended headers": (
        lambda: repack(lambda m: [m[0], *[member("x", b"14 size=%d\n" % STATE_SIZE, type=b"x")] * 2, *m[1:]]),
        r"it contains 'x', which is not part of a Vault snapshot",
    ),
    "extended header with a path": (
        lambda: repack(lambda m: [m[0], member("x", b"18 path=state.bin\n", type=b"x"), *m[1:]]),
        r"extended header of state\.bin is not a size",
    ),
    "extended header of a wrong length": (
        lambda: repack(lambda m: [m[0], member("x", b"15 size=%d\n" % STATE_SIZE, type=b"x"), *m[1:]]),
        r"extended header of state\.bin is not a size",
    ),
    "extended header of another size": (
        lambda: repack(lambda m: [m[0], member("x", b"10 size=9\n", type=b"x"), *m[1:]]),
        rf"state\.bin has 9 bytes, but meta\.json says {STATE_SIZE}",
    ),
    "extended header of negative size": (
        lambda: archives.gzip(prepend_meta(archives.base256_header("x", -600, b"x"), 1) + bytes(4096)),
        r"it contains 'x', which is not part of a Vault snapshot",
    ),
    "state.bin of negative size": (
        lambda: archives.gzip(prepend_meta(archives.base256_header("state.bin", -600), 1) + bytes(4096)),
        r"state\.bin has -600 bytes, but meta\.json says 1",
    ),
    "meta.json of negative size": (
        lambda: archives.gzip(archives.base256_header("meta.json", -600) + bytes(4096)),
        r"meta\.json has -600 bytes, but at most 8191 are allowed",
    ),
    # meta.json
    "meta.json empty": (lambda: with_meta(b""), r"meta\.json is not valid JSON"),
    "meta.json no JSON": (lambda: with_meta(b"{"), r"meta\.json is not valid JSON"),
    "meta.json two values": (lambda: with_meta(meta_json(1) * 2), r"meta\.json is not valid JSON: Extra data"),
    "meta.json a list": (lambda: with_meta(b"[]"), r"meta\.json is not a JSON object"),
    "meta.json deep": (lambda: with_meta(b"[" * 8000), r"meta\.json is not valid JSON"),
    "meta.json no UTF-8": (lambda: with_meta(b'{"ID": "\xff"}'), r"meta\.json is not valid JSON: 'utf-8' codec"),
    "meta.json UTF-16": (lambda: with_meta('{"Index": 1}'.encode("utf-16")), r"meta\.json is not valid JSON"),
    "meta.json huge number": (
        lambda: with_meta(b'{"Index": ' + b"9" * 8000 + b"}"),
        r"meta\.json is not valid JSON|Index in meta\.json is not an integer",
    ),
    "meta.json too long": (
        lambda: with_meta(b" " * 8192),
        r"meta\.json has 8192 bytes, but at most 8191 are allowed",
    ),
    "meta.json ID a number": (
        lambda: with_meta(meta_json(STATE_SIZE, ID=7)),
        r"ID in meta\.json is not printable text",
    ),
    "meta.json ID half a surrogate": (lambda: with_meta(meta_json(STATE_SIZE, ID="\ud800")), r"not printable text"),
    "meta.json ID with an escape": (lambda: with_meta(meta_json(STATE_SIZE, ID="\x1b[2J")), r"not printable text"),
    "meta.json lies about Size": (
        lambda: with_meta(meta_json(2 * STATE_SIZE)),
        rf"state\.bin has {STATE_SIZE} bytes, but meta\.json says {2 * STATE_SIZE}",
    ),
    # The sums
    "sums empty": (lambda: with_sums(b""), r"SHA256SUMS has no checksum for meta\.json"),
    "sum of meta.json missing": (lambda: with_sums(good_sums().splitlines(True)[1]), r"has no checksum for meta\.json"),
    "sum of state.bin missing": (lambda: with_sums(good_sums().splitlines(True)[0]), r"has no checksum for state\.bin"),
    "sum for another name": (
        lambda: with_sums(good_sums() + b"0" * 64 + b"  x\n"),
        r"has a checksum for the unknown file 'x'",
    ),
    "sum doubled": (lambda: with_sums(good_sums() + good_sums()), r"SHA256SUMS has two checksums for meta\.json"),
    "sum too short": (
        lambda: with_sums(b"0" * 63 + b"  meta.json\n"),
        r"malformed: line 1 is not a checksum and a name",
    ),
    "sum with one space": (lambda: with_sums(b"0" * 64 + b" meta.json\n"), r"malformed: line 1"),
    "sum in capitals": (lambda: with_sums(b"A" * 64 + b"  meta.json\n"), r"malformed: line 1"),
    "empty line in the sums": (lambda: with_sums(b"\n" + good_sums()), r"malformed: line 1"),
    "sums no text": (lambda: with_sums(b"\xff\0\n"), r"malformed: line 1"),
    "no newline at the end": (lambda: with_sums(good_sums()[:-1]), r"malformed: its last line is incomplete"),
    "sums too long": (lambda: with_sums(good_sums().ljust(8192, b"\n")), r"SHA256SUMS has 8192 bytes"),
    "sum of state.bin wrong": (
        lambda: with_sums(archives.sums(meta_json=meta_json(STATE_SIZE), state_bin=b"x")),
        rf"the checksum of state\.bin is {sha256(STATE)}, but SHA256SUMS has {sha256(b'x')}",
    ),
    "sum of meta.json wrong": (
        lambda: with_sums(archives.sums(meta_json=b"x", state_bin=STATE)),
        r"the checksum of meta\.json is .*, but SHA256SUMS has ",
    ),
    "sealed sums empty": (lambda: repack(lambda m: [*m[:3], member(m[3].name, b"")]), r"SHA256SUMS\.sealed is empty"),
    "sealed sums too long": (
        lambda: repack(lambda m: [*m[:3], member(m[3].name, bytes(9000))]),
        r"sealed has 9000 by",
    ),
    # state.bin
    "no entries": (lambda: with_state(b""), r"state\.bin has no entries"),
    "entry cut in its value": (
        lambda: with_state(FIRST_ENTRY + FIRST_ENTRY[:-1]),
        r"entry 2, at byte 16, is 15 bytes long, which is more than",
    ),
    "entry cut in its length": (
        lambda: with_state(FIRST_ENTRY + b"\x80"),
        r"entry 2, at byte 16, is cut off by the end",
    ),
    "entry longer than all": (lambda: with_state(uvarint(999) + FIRST_ENTRY), r"entry 1, at byte 0, is 999 bytes long"),
    "entry of no bytes": (
        lambda: with_state(FIRST_ENTRY + b"\0" + FIRST_ENTRY),
        r"entry 2, at byte 16, does not begin with a key",
    ),
    "entry of one byte": (
        lambda: with_state(b"\x01\x0a" + FIRST_ENTRY),
        r"entry 1, at byte 0, has an invalid key length of \d+ bytes",
    ),
    "entry without key": (lambda: with_state(KEYLESS_ENTRY), r"entry 1, at byte 0, does not begin with a key"),
    "key empty": (lambda: with_state(b"\x02\x0a\x00"), r"entry 1, at byte 0, has an invalid key length of 0 bytes"),
    "key longer than the entry": (
        lambda: with_state(b"\x03\x0a\x05abcdefgh"),
        r"has an invalid key length of 5 bytes",
    ),
    "key over 32768 bytes": (
        lambda: with_state(encode_entry("k" * 32769, b"")),
        r"has an invalid key length of 32769 bytes",
    ),
    "key no UTF-8": (lambda: with_state(b"\x03\x0a\x01\xff"), r"entry 1, at byte 0, has a key that is not UTF-8 text"),
    "value of another length": (
        lambda: with_state(b"\x07\x0a\x01k\x12\x03ab"),
        r"does not consist of a key and a value",
    ),
    "another field": (lambda: with_state(b"\x05\x0a\x01k\x18\x01"), r"does not consist of a key and a value"),
    "entry of 600 MiB": (lambda: with_state(uvarint(600 * 2**20) + FIRST_ENTRY), r"over the limit of 128 MiB"),
    "length without end": (lambda: with_state(b"\xff" * 11), r"entry 1, at byte 0, has a length over the limit"),
    "random bytes": (
        lambda: with_state(hashlib.shake_128().digest(5000)),
        r"state\.bin is damaged: entry 1, at byte 0",
    ),
}

for kind in b"1234567VLKgS":
    DAMAGED_ARCHIVES[f"state.bin of type {chr(kind)}"] = (
        lambda kind=kind: repack(lambda m: [m[0], replace(m[1], type=bytes([kind])), *m[2:]]),  # type: ignore[misc]
        rf"state\.bin is not a regular file: its tar type is b'{chr(kind)}'",
    )
for field in ("Index", "Term", "Size"):
    for name, value in {
        "missing": None,
        "text": "1",
        "a fraction": 1.5,
        "true": True,
        "negative": -1,
        "not a number": float("nan"),
        "infinite": float("inf"),
        "over 64 bits": 2**64,
        "a list": [1],
    }.items():
        DAMAGED_ARCHIVES[f"meta.json {field} {name}"] = (
            lambda field=field, value=value: with_meta(meta_json(STATE_SIZE, **{field: value})),  # type: ignore[misc]
            rf"{field} in meta\.json is not an integer",
        )


class TestDamaged:
    @pytest.mark.parametrize("chunk", [1, 2**20])
    @pytest.mark.parametrize("case", DAMAGED_ARCHIVES)
    @pytest.mark.slow
    def test_error_names_the_damage(self, case: str, chunk: int) -> None:
        build, message = DAMAGED_ARCHIVES[case]
        error = get_error(build(), chunk)
        assert re.search(message, error), error

    def test_repeats_the_first_error(self) -> None:
        reader = SnapshotReader()
        with pytest.raises(SnapshotCorruptError) as first:
            reader.feed(b"no")
        with pytest.raises(SnapshotCorruptError) as second:
            reader.feed(VALID_ARCHIVE)
        with pytest.raises(SnapshotCorruptError) as third:
            reader.finish()
        assert first.value is second.value is third.value

    def test_errors_contain_no_secrets(self) -> None:
        secret = b"s.0123456789abcdef"
        state = encode_entry("core/a", secret) + uvarint(30) + b"\x0a\x03abc" + secret
        assert secret.decode() not in get_error(with_state(state))

    def test_detects_truncation_at_any_length(self) -> None:
        rng = random.Random(20261124)  # noqa: S311
        for length in (rng.randrange(GZIP_HEADER, len(VALID_ARCHIVE)) for _unused in range(200)):
            assert f"it was truncated at {length} bytes" in get_error(VALID_ARCHIVE[:length])

    def test_detects_a_truncated_tar_in_a_complete_gzip_stream(self) -> None:
        """A writer produces such a file if its input ends early."""
        tar = archives.tar(archives.members())
        for length in range(0, len(tar), 512):
            assert "it was truncated" in get_error(archives.gzip(tar[:length]))

    def test_error_has_the_position_in_state_bin(self) -> None:
        reader = SnapshotReader()
        compressor = zlib.compressobj(wbits=archives.GZIP)
        parts = archives.members()
        head = archives.tar(parts[:1], b"") + archives.tar_header("state.bin", STATE_SIZE) + STATE[:1234]
        reader.feed(compressor.compress(head) + compressor.flush(zlib.Z_SYNC_FLUSH))
        with pytest.raises(
            SnapshotCorruptError, match=rf"in the middle of state\.bin after 1234 of {STATE_SIZE} bytes"
        ):
            reader.finish()


class TestFile:
    def test_error_has_the_path(self, tmp_path: Path) -> None:
        path = tmp_path / "vault.snap"
        path.write_bytes(VALID_ARCHIVE[:500])
        with pytest.raises(SnapshotError, match=re.escape(f"{path} is not a valid snapshot: it ends in the middle of")):
            archive.verify_file(path)

    def test_missing_file_raises(self, tmp_path: Path) -> None:
        with pytest.raises(FileNotFoundError):
            archive.verify_file(tmp_path / "vault.snap")

    @pytest.mark.parametrize("path", [".", "/dev/null"])
    def test_refuses_directories_and_devices(self, path: str) -> None:
        with pytest.raises(OSError, match="Not a regular file"):
            archive.verify_file(path)


def make_gzip_bomb(head: bytes, mebibytes: int = 64) -> bytes:
    """Return a gzip bomb: `head` and 64 MiB of zeros in about 64 KiB."""
    compressor = zlib.compressobj(wbits=archives.GZIP, strategy=zlib.Z_RLE)
    zeros = bytes(2**20)
    # After a full flush, the next block depends on no earlier one, so it can be repeated.
    start, block = (compressor.compress(data) + compressor.flush(zlib.Z_FULL_FLUSH) for data in (head, zeros))
    checksum = zlib.crc32(head)
    for _unused in range(mebibytes):
        checksum = zlib.crc32(zeros, checksum)
    trailer = struct.pack("<II", checksum, len(head) + mebibytes * len(zeros))
    return start + block * mebibytes + compressor.flush()[: -len(trailer)] + trailer


BOMBS: dict[str, tuple[Callable[[], bytes], str]] = {
    "from the start": (lambda: b"", "the tar ends before meta.json"),
    "in meta.json": (lambda: archives.tar_header("meta.json", 2**26), "meta.json has 67108864 bytes, but at most"),
    "in the extended header": (
        lambda: prepend_meta(archives.tar_header("x", 2**26, b"x"), 1),
        "it contains 'x', which is not part of a Vault snapshot",
    ),
    "in state.bin": (
        lambda: prepend_meta(archives.tar_header("state.bin", 2**40), 2**40),
        "entry 1, at byte 0, does not begin",
    ),
    "in SHA256SUMS": (
        lambda: archives.tar(archives.members()[:2], b"") + archives.tar_header("SHA256SUMS", 2**26),
        "SHA256SUMS has 67108864 bytes, but at most",
    ),
    "in SHA256SUMS.sealed": (
        lambda: archives.tar(archives.members()[:3], b"") + archives.tar_header("SHA256SUMS.sealed", 2**26),
        "SHA256SUMS.sealed has 67108864 bytes, but at most",
    ),
    "after the tar": (lambda: archives.tar(archives.members()), "there is data after the end of the tar"),
}


def peak_memory(step: Callable[[], object]) -> int:
    tracemalloc.start()
    try:
        step()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


class TestMemory:
    # Two decompressed blocks, two blocks of input, and a reserve for small objects.
    MEMORY_LIMIT = 2 * archive.INFLATE_SIZE + 2 * archive.READ_SIZE + 2**19

    @pytest.mark.parametrize("place", BOMBS)
    @pytest.mark.slow
    def test_stops_early_at_a_gzip_bomb(self, place: str) -> None:
        head, message = BOMBS[place]
        data = make_gzip_bomb(head())
        reader = SnapshotReader()

        def feed() -> None:
            with pytest.raises(SnapshotCorruptError, match=re.escape(message)):
                reader.feed(data)

        assert peak_memory(feed) < self.MEMORY_LIMIT
        # The reader stopped the decompression at the error, not at the end of the data.
        assert len(reader._gzip.unconsumed_tail) > len(data) // 2

    @pytest.mark.slow
    def test_accepts_a_highly_compressible_value_in_bounded_memory(self) -> None:
        size = 64 * 2**20
        prefix = b"\x0a\x06core/a\x12" + uvarint(size)
        state_size = len(uvarint(len(prefix) + size)) + len(prefix) + size
        head = (
            prepend_meta(archives.tar_header("state.bin", state_size), state_size)
            + uvarint(len(prefix) + size)
            + prefix
        )
        data = make_gzip_bomb(head)
        reader = SnapshotReader()
        assert peak_memory(lambda: reader.feed(data)) < self.MEMORY_LIMIT
        with pytest.raises(
            SnapshotCorruptError, match=r"the tar archive ends in the middle of the padding of state\.bin"
        ):
            reader.finish()

    @pytest.mark.parametrize("mebibytes", [4, 64])
    @pytest.mark.slow
    def test_memory_does_not_depend_on_the_size_of_the_snapshot(self, tmp_path: Path, mebibytes: int) -> None:
        path = tmp_path / "vault.snap"
        archives.write_archive(path, archives.Entries(mebibytes * 2**20, 2**16, 2**19), level=0)
        assert path.stat().st_size > mebibytes * 2**20
        assert peak_memory(lambda: archive.verify_file(path)) < self.MEMORY_LIMIT
