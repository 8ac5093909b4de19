# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The reader refuses entries that are out of order, and a small compressed value cannot fill the memory."""

import gzip

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotCorruptError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import snappy
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.storage import (
    Storage,
    naming_format,
    open_storage,
    parse_json,
)
from lab.databases import make_snapshot


@pytest.mark.parametrize("keys", [["kv/a", "kv/b", "sys/a", "sys/b", "kv/c"], ["kv/a", "kv/b", "sys/a", "sys/a"]])
def test_a_late_entry_out_of_order_fails_a_read_that_has_not_reached_it(tmp_path, monkeypatch, keys):
    monkeypatch.setattr(Storage, "unseal", lambda _storage, _key: None)
    snapshot, _sha256 = make_snapshot(tmp_path, [(key, bytes(300_000)) for key in keys])
    with pytest.raises(SnapshotCorruptError, match="ascending order"), open_storage(snapshot, b"") as storage:
        assert len(list(storage.iter_below("kv/"))) == 2


def test_a_gzip_value_of_600_mib_is_refused_with_the_cause():
    assert parse_json(b"G" + gzip.compress(b"[1]")) == [1]
    with pytest.raises(SnapshotCorruptError, match=r"the mount table.*64 MiB"), naming_format("the mount table"):
        parse_json(b"G" + gzip.compress(bytes(2**20)) * 600)


def test_a_snappy_value_over_the_limit_is_refused(monkeypatch):
    monkeypatch.setattr(snappy, "MAX_BYTES", 10)
    chunk = b"\x01\x0a\x00\x00" + bytes(4) + b"abcdef"
    assert snappy.decompress(chunk) == b"abcdef"
    with pytest.raises(SnapshotCorruptError), naming_format("a bucket"):
        snappy.decompress(chunk * 2)
