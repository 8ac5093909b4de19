# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the time of a snapshot comes from its manifest or its tar header, with generated archives."""

from __future__ import annotations

import hashlib
import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.description import describe
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch, find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.diagnosis import (
    explain_key_shares,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.encrypted import EncryptedStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from lab import archives
from unit.vault.backup.world import NOW, MemoryStore
from unit.vault.catalog.test_fetch import DAY, add


def days_ago(days, index=4711):
    return archives.dated((NOW - days * DAY).timestamp(), index)


def put(directory, name, data, **manifest):
    (directory / name).write_bytes(data)
    if manifest:
        (directory / f"{name}.json").write_text(json.dumps({"sha256": hashlib.sha256(data).hexdigest(), **manifest}))


@pytest.mark.parametrize(
    ("data", "manifest", "expected"),
    [
        (days_ago(3), {}, (NOW - 3 * DAY).isoformat()),
        (days_ago(3), {"taken_at": (NOW - 4 * DAY).isoformat()}, (NOW - 4 * DAY).isoformat()),
        (archives.dated(0), {}, None),
    ],
    ids=["header", "manifest", "unknown"],
)
@pytest.mark.parametrize("name", ["cron.snap", "cron-20200101T000000Z.snap"])
def test_every_result_has_the_same_time(tmp_path, name, data, manifest, expected):
    put(tmp_path, name, data, **manifest)
    store = FilesystemStore(str(tmp_path))
    results = [
        describe(tmp_path / name),
        find(tmp_path, 1, NOW).to_dict(),
        find(tmp_path / name, 1, NOW).to_dict(),
        fetch([store], Request.parse(name), tmp_path / "copy.snap", 1, NOW, check=True).to_dict(),
        summarize_stores([store], 5, NOW)["snapshots"][0],
    ]
    assert [result["taken_at"] for result in results] == [expected] * 5
    assert "1970" not in explain_key_shares(results[1])


@pytest.mark.parametrize(
    "loser", [days_ago(2), days_ago(1, 4710), archives.dated(0, 9000), days_ago(-9, 4710)], ids=range(4)
)
def test_name_does_not_make_a_foreign_snapshot_the_newest(tmp_path, loser):
    put(tmp_path, "a-20200101T000000Z.snap", days_ago(1))
    put(tmp_path, "z-20261124T010000Z.snap", loser)
    assert find(tmp_path, 1, NOW).path.name == "a-20200101T000000Z.snap"


@pytest.mark.parametrize("data", [b"", b"<html>", days_ago(0)[:20], archives.dated(0)], ids=range(4))
def test_file_of_unknown_age_is_reported(tmp_path, data):
    put(tmp_path, "a.snap", days_ago(1))
    put(tmp_path, "z.snap", data)
    found = find(tmp_path, 1, NOW)
    assert (found.path.name, [one["name"] for one in found.rejected]) == ("a.snap", ["z.snap"])
    assert summarize_stores([FilesystemStore(str(tmp_path))], 5, NOW)["table"][2].split()[:2] == ["z.snap", "unknown"]


def test_keywords_and_times_select_by_the_manifest(tmp_path):
    for name, days in (("a.snap", 1), ("b.snap", 2), ("c.snap", 3)):
        put(tmp_path, name, days_ago(days), taken_at=(NOW - days * DAY).isoformat())
    put(tmp_path, "unknown.snap", archives.dated(0), format=1)

    def choose(name):
        return fetch(
            [FilesystemStore(str(tmp_path))], Request.parse(name), tmp_path / "x.snap", 3, NOW, check=True
        ).copy.entry.name

    names = ("latest", "previous", (NOW - 2.5 * DAY).isoformat())
    assert [choose(name) for name in names] == ["a.snap", "b.snap", "c.snap"]
    with pytest.raises(SnapshotError):
        choose((NOW - 9 * DAY).isoformat())


def test_encrypted_copy_without_a_manifest_has_a_time_only_with_the_key(tmp_path):
    key = pytest.importorskip("pyrage").x25519.Identity.generate()
    stores = [EncryptedStore(FilesystemStore(str(tmp_path)), [str(key.to_public())], one) for one in ("", str(key))]
    with stores[0].writer("a.snap") as writer:
        writer.write(days_ago(1) + bytes(2**23))
    times = [summarize_stores([store], 1, NOW)["snapshots"][0]["taken_at"] for store in stores]
    assert times == [None, (NOW - DAY).isoformat()]


def test_listing_does_not_open_own_snapshots():
    store = MemoryStore("a")
    for day in range(1, 9):
        add(store, NOW - day * DAY)
    assert len(summarize_stores([store], 5, NOW)["snapshots"]) == 5
    assert store.operations == []
