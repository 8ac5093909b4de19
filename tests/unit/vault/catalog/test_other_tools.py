# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test stores with the snapshots of other tools, with generated archives and a simulated S3 listing."""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import os
import tracemalloc
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import snapshot_tools
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SnapshotCorruptError,
    SnapshotError,
    SnapshotMismatchError,
    StoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.diff import compare
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch, find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.inventory import take_inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.restore_test import _find_newest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.verified_upload import (
    VerifiedUpload,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.compression import unwrap
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from botocore.exceptions import ClientError
from botocore.response import StreamingBody
from lab import archives
from lab.recovery_settings import read_recovery
from unit.vault.backup.world import NOW
from unit.vault.catalog.test_fetch import DAY


def days_ago(days):
    parts = archives.members(archives.encode_entry("a", b"value"))
    return archives.archive(replace(part, mtime=int((NOW - days * DAY).timestamp())) for part in parts)


OWN = f"prod-{NOW - 5 * DAY:%Y%m%dT%H%M%SZ}.snap"
OWN_FILES = {OWN: days_ago(5), f"{OWN}.json": json.dumps({"sha256": hashlib.sha256(days_ago(5)).hexdigest()}).encode()}


def make_bucket(files):
    def list_objects(**request):
        keys = sorted(key for name in files if (key := f"p/{name}").startswith(request["Prefix"]))
        nested = {key for key in keys if "Delimiter" in request and key.count("/") > 1}
        return {
            "Contents": [{"Key": key, "Size": len(files[key[2:]])} for key in keys if key not in nested],
            "CommonPrefixes": [{"Prefix": f"p/{key.split('/')[1]}/"} for key in nested],
            "IsTruncated": False,
        }

    def get_object(**request):
        if (data := files.get(request["Key"][2:])) is None:
            raise ClientError({"Error": {"Code": "NoSuchKey"}, "ResponseMetadata": {"HTTPStatusCode": 404}}, "Get")
        return {"Body": StreamingBody(io.BytesIO(data), len(data)), "ContentLength": len(data)}

    client = Mock(list_objects_v2=Mock(side_effect=list_objects), get_object=Mock(side_effect=get_object))
    client.meta.method_to_api_mapping = {"get_object": "GetObject"}
    store = S3Store({"bucket": "b", "prefix": "p"}, client)
    store.list_weaknesses = list
    return store, client


def make_directory(directory, files):
    for name, data in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(data)
    return FilesystemStore(str(directory))


@pytest.fixture(params=["directory", "bucket"])
def make_store(request, tmp_path):
    if request.param == "bucket":
        return lambda files: make_bucket(files)[0]
    return lambda files: make_directory(tmp_path / "store", files)


@pytest.mark.parametrize(
    "name",
    [
        "bao_2026-11-23-0200.snapshot",
        "raft_snapshot-1795399200000000000.snap",
        "2026-11-23/node.snap",
        "2026/11/23/node 1.snap",
        "23.11.2026/VAULT.SNAP",
        "20261123T020000Z/raft.snapshot.gz",
        "x.snap.gz",
        "vault.snap.1",
    ],
)
def test_every_consumer_takes_the_newest(make_store, tmp_path, name):
    data = gzip.compress(days_ago(1)) if name.endswith(".gz") else days_ago(1)
    store = make_store({name: data, f"{name}.sha256": b"0", f"{name}.json": b'{"host": "a"}', "z.snap": days_ago(2)})
    summary = summarize_stores([store], 5, NOW)
    assert [one["name"] for one in summary["snapshots"]] == [name, "z.snap"]
    assert (summary["latest"]["name"], summary["stores"][0]["ignored"]) == (name, [])
    for wanted, changed in (("latest", True), (name, False), (NOW.isoformat(), False)):
        result = fetch([store], Request.parse(wanted), tmp_path, 1, NOW)
        assert (result.path.parent, result.path.read_bytes(), result.changed) == (tmp_path, days_ago(1), changed)
        assert (result.manifest, result.copy.entry.taken_at, result.rejected) == (None, NOW - DAY, [])
    assert _find_newest([store]) == name
    assert compare([([store], Request.parse("previous")), ([store], NEWEST)], tmp_path)["snapshots"] == ["z.snap", name]
    assert snapshot_tools._verify([store], SimpleNamespace(names=[name], dest=str(tmp_path))).outcome.is_success
    if isinstance(store, FilesystemStore):
        assert find(tmp_path / "store", 1, NOW).path == tmp_path / "store" / name


def test_latest_prefers_a_manifest_and_names_what_it_skips(make_store, tmp_path):
    newer = ["2026-11-23/node.snap", "a.snapshot"]
    skipped = ["staging/", "2026-11-23/staging/", "b.snap.zst", "c.snap.part"]
    files = {name + "x.snap" * name.endswith("/"): days_ago(1) for name in newer + skipped}
    store = make_store({**OWN_FILES, **files, "older.snapshot": days_ago(9)})
    result = fetch([store], NEWEST, tmp_path, 3, NOW)
    assert (result.copy.entry.name, sorted(one["name"] for one in result.rejected)) == (OWN, newer)
    for text in (str(result.to_dict()["ignored"]), str(summarize_stores([store], 5, NOW)["table"])):
        assert [name for name in skipped if name in text] == skipped
    assert fetch([store], Request.parse("previous"), tmp_path, 3, NOW).copy.entry.name == "older.snapshot"
    assert _find_newest([store]) == OWN


def test_other_files_are_named_and_used_only_by_name(make_store, tmp_path):
    store = make_store({"nightly": days_ago(1), "staging/x.snap": days_ago(1)})
    with pytest.raises(SnapshotError, match=r"staging/.*nightly"):
        fetch([store], NEWEST, tmp_path, 3, NOW)
    assert fetch([store], Request.parse("nightly"), tmp_path, 1, NOW).path.read_bytes() == days_ago(1)


@pytest.mark.parametrize("name", ["2026-11-23/node.snap", "a.snapshot", "a.snap.gz"])
def test_retention_can_neither_see_nor_delete_these_names(make_store, name):
    store = make_store({**OWN_FILES, name: days_ago(99), f"{name}.json": OWN_FILES[f"{OWN}.json"]})
    assert [entry.name for entry in store.list_snapshots()] == [OWN]
    with pytest.raises(StoreError, match="not a valid snapshot name"):
        store.delete(name)


def test_empty_files_are_named_and_do_not_hide_a_snapshot(make_store, tmp_path):
    empty = {f"2026-11-23-00{minute:02}.snap": b"" for minute in range(30)}
    store = make_store({**empty, "2026-11-20.snap": days_ago(4)})
    result = fetch([store], NEWEST, tmp_path, 1, NOW)
    assert (result.copy.entry.name, result.rejected[0]["name"]) == ("2026-11-20.snap", max(empty))
    assert _find_newest([store]) == max(empty)


def test_requests_do_not_grow_with_the_number_of_days(tmp_path):
    store, client = make_bucket({f"{NOW - day * DAY:%Y-%m-%d}/node.snap": days_ago(day) for day in range(400)})
    inventory = take_inventory([store])
    assert (len(inventory.copies), inventory.foreign[0].entry.taken_at) == (400, NOW)
    assert (client.list_objects_v2.call_count, client.get_object.call_count) == (2, 20)
    assert (
        fetch([store], Request.parse((NOW - 299.5 * DAY).isoformat()), tmp_path, 1, NOW).copy.entry.taken_at
        == NOW - 300 * DAY
    )


def test_upload_sends_the_inner_snapshot_and_notices_a_change(tmp_path):
    inner = archives.archive(archives.members(archives.encode_entry("a", os.urandom(3 * 2**20))))
    (path := tmp_path / "x.snap").write_bytes(gzip.compress(inner, 1))
    with VerifiedUpload(path, verify_file(path)) as file:
        file.hash_blocks()
        assert (len(file), b"".join(iter(lambda: file.read(10**5), b""))) == (len(inner), inner)
        os.truncate(path, 2**19)
        file.seek(0)
        with pytest.raises(SnapshotMismatchError):
            file.read()
    with pytest.raises(SnapshotCorruptError):
        verify_file(path)


def test_unwrapping_needs_little_memory():
    data = gzip.compress(b"\x1f\x8b" + bytes(2**25), 1)
    tracemalloc.start()
    size, peak = sum(map(len, unwrap([data[:1], data[1:]]))), tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (size, peak < 2**22) == (2**25 + 2, True)


def test_name_in_a_date_folder_selects_the_store_unless_the_controller_has_the_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PWD", str(tmp_path))
    options = {"directory": "/x", "store": "s3://b-1/prod", "snapshot": "2026-11-23/node.snap"}
    assert read_recovery(**options).from_store
    make_directory(tmp_path, {options["snapshot"]: b""})
    assert not read_recovery(**options).from_store
