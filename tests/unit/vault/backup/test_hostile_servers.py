# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that one hostile Vault or S3 server cannot make backups, other stores or journals unusable."""

from __future__ import annotations

import json
import threading
from contextlib import nullcontext
from itertools import count
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json, write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    DrillError,
    FileError,
    SnapshotError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding import redaction
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.signature import TransitSigner
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import take
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import file_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Destination
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import (
    affects_one_item,
    list_store,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import cluster_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Origin,
    build_manifest,
    parse_manifest,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import time_in_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import is_valid_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import check_secret
from botocore.exceptions import ClientError, HTTPClientError
from lab.stores import spec
from unit.vault.backup.world import LINE, NOW, MemoryStore
from unit.vault.catalog.test_fetch import DAY, add

INFO = Mock(index=1, term=1, size=1, sha256="0", key_counts={}, passport={})


def make_s3(**responses: Any) -> S3Store:
    client = Mock(**{name: Mock(side_effect=effect) for name, effect in responses.items()})
    client.meta.method_to_api_mapping = {name: name for name in responses}
    return S3Store({"bucket": "b"}, client)


@pytest.mark.parametrize("text", ["1.21.0\u200b", "x" * 5000], ids=["unprintable", "long"])
def test_new_manifest_can_be_read(text: str) -> None:
    manifest = build_manifest("a.snap", INFO, Origin(*[text] * 6, audit_stanzas=[text]), NOW)
    assert parse_manifest(json.dumps(manifest).encode(), "a") == manifest


def test_manifest_that_is_too_large_to_write_is_rejected() -> None:
    with pytest.raises(FileError, match=r"Cannot use the metadata .*: it is larger .* indented\.$"):
        build_manifest("a.snap", INFO, Origin(audit_stanzas=["x" * 4000] * 300), NOW)
    with pytest.raises(FileError, match="larger"):
        parse_manifest(json.dumps({"x": "é" * 200_000}, ensure_ascii=False).encode(), "a")


def test_timestamp_in_the_cluster_name_is_ignored() -> None:
    assert time_in_name(file_name(Origin("prod-20200101T000000Z"), NOW)) == NOW


def test_optional_store_that_hangs_is_abandoned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(take, "OPTIONAL_SCAN_SECONDS", 0.01)
    store, release = MemoryStore("a"), threading.Event()
    monkeypatch.setattr(store, "list_snapshots", lambda: release.wait(30) and [])
    upload = take.Upload(Destination(store, required=False))
    take.scan_destinations([upload], NOW)
    release.set()
    assert "not complete" in (upload.problem or "")


def test_listing_has_a_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(s3_client, "time", Mock(monotonic=count(0, 50).__next__))
    store = make_s3(list_objects_v2=({"IsTruncated": True, "NextContinuationToken": str(n)} for n in count()))
    with pytest.raises(FileError, match="not complete after 600 seconds"):
        store.list_snapshots()


def test_listed_size_is_bounded() -> None:
    store = make_s3(list_objects_v2=[{"Contents": [{"Key": "a.snap", "Size": 10**400, "LastModified": NOW}]}])
    assert store.list_snapshots()[0].size < 2**63


@pytest.mark.parametrize("effect", [RecursionError(), [{"Body": Mock(iter_chunks=Mock(side_effect=TypeError))}]])
def test_any_exception_of_a_request_is_a_store_error(effect: Any) -> None:
    with pytest.raises(FileError, match="invalid response"):
        make_s3(get_object=effect).read_manifest("a.snap")


def test_invalid_listing_does_not_block_a_recovery(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_lock, "open_store", lambda _options: make_s3(list_objects_v2=[{"Contents": [{}]}]))
    assert cluster_lock.lock_cluster({"id": "1"}, ["n"], [], spec({"type": "s3"}), "", writes=True)["problem"]


def test_download_stops_at_the_listed_size(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    hostile, honest = MemoryStore("a"), MemoryStore("b")
    add(hostile, NOW - DAY, 10)
    add(honest, NOW - DAY, 10)
    monkeypatch.setattr(hostile, "reader", lambda _name: nullcontext([b"\x1f\x8b\x08\x08" + b"a" * 2**21]))
    result = fetch([hostile, honest], NEWEST, tmp_path, 1, NOW)
    assert "more than the expected" in result.rejected[0]["problem"]


def test_json_that_cannot_be_read_is_not_written(tmp_path: Path) -> None:
    write_json(tmp_path / "a", {})
    with pytest.raises(FileError, match="unchanged"):
        write_json(tmp_path / "a", {"a": 10**400})
    assert read_json(tmp_path / "a") == {}


def test_strings_for_journals_are_bounded() -> None:
    text = "vault:" + "x" * 200_000
    with pytest.raises(DrillError):
        TransitSigner(Mock(return_value={"data": {"signature": text}}), "key").sign("00")
    client = Mock(request=Mock(return_value={"data": {text: 1}, "lease_id": text, "lease_duration": text}))
    assert len(repr(check_secret(client, "a/b"))) < 2000


def test_only_the_top_level_diff_is_searched_like_a_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(redaction, "hide_in_file", str.upper)
    nested = {"alerts": [{"diff": "a", "": {"diff": "a"}}]}
    assert redaction.Redactor({}).result({**nested, "diff": [{"after": "a"}]}) == {**nested, "diff": [{"after": "A"}]}


@pytest.mark.parametrize("name", ["a-$VAULT_TOKEN.snap", "a-{{ 1 }}.snap", "a-`id`.snap"])
def test_name_that_would_be_expanded_is_invalid(name: str) -> None:
    assert not is_valid_name(name)


@pytest.mark.parametrize("error", [HTTPClientError(error=TypeError()), ArithmeticError()])
def test_invalid_headers_affect_only_their_object(error: Exception) -> None:
    with pytest.raises(FileError) as caught:
        make_s3(get_object=error).read_manifest("a.snap")
    assert affects_one_item(caught.value)


def test_snapshot_in_a_flooded_bucket_is_found_by_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(s3_client, "MAX_LISTING_MIB", 0)
    store = make_s3(list_objects_v2=[{"Contents": []}], head_object=[{}, {}])
    assert len(list_store(store, file_name(Origin(), NOW))) == 1


def test_rejected_copies_are_limited(tmp_path: Path) -> None:
    store = MemoryStore("a")
    add(store, NOW - 200 * DAY, 10)
    for days in range(150):
        store.add(NOW - days * DAY, flagged="forged")
    assert fetch([store], NEWEST, tmp_path, 1, NOW).rejected[-1]["name"] == "50 more"


def test_fetch_repairs_the_local_manifest(tmp_path: Path) -> None:
    store = MemoryStore("a")
    name = add(store, NOW - DAY, 10)
    fetch([store], Request.parse(name), tmp_path, 1, NOW)
    (tmp_path / f"{name}.json").write_text("damaged")
    assert fetch([store], Request.parse(name), tmp_path, 1, NOW).changed
    assert read_json(tmp_path / f"{name}.json") == store.manifests[name]


def test_failure_before_the_upload_is_reported_as_such(tmp_path: Path) -> None:
    (tmp_path / "a.snap").write_bytes(b"damaged")
    with pytest.raises(SnapshotError, match="No snapshot was sent"):
        restore(Mock(), tmp_path / "a.snap", False, 1, 1)


def test_flag_does_not_remove_the_protection_of_an_own_key_generation() -> None:
    store = MemoryStore("a")
    names = [
        store.add(NOW - days * DAY, passport={"key_generation": generation}, flagged=flag)
        for days, generation, flag in [(9, "old", None), (8, "old", "forged"), (7, "new", None), (1, "new", None)]
    ]
    upload = take.Upload(Destination(store, retention=Retention(0, 1, keep_key_generations=True)))
    upload.prune(NOW, LINE, names)
    assert upload.pruned == [names[2]]


def test_lock_with_an_id_that_a_shell_would_expand_is_ignored() -> None:
    store = MemoryStore("a")
    store.manifests["recovery-lock-a;b.snap"] = {"id": "a;b", "since": NOW.isoformat(), "nodes": ["n"]}
    cluster_lock.lock_store(store, {"id": "1"}, ["n"], "", NOW, writes=True)
    assert "recovery-lock-1.snap" in store.manifests


def test_error_code_is_redacted_and_escaped() -> None:
    error = ClientError({"Error": {"Code": "SESSIONTOKEN\x9b2J"}}, "ListObjectsV2")
    client = Mock(list_objects_v2=Mock(side_effect=error))
    client.meta.method_to_api_mapping = {"list_objects_v2": "ListObjectsV2"}
    with pytest.raises(FileError, match="2J") as raised:
        S3Store({"bucket": "b", "session_token": "SESSIONTOKEN"}, client).list_locks()
    assert "SESSIONTOKEN" not in str(raised.value)
    assert str(raised.value).isprintable()


def test_error_code_in_a_bucket_warning_is_redacted() -> None:
    error = s3_client.S3Error("message", "SESSIONTOKEN", 403, recognized=False)
    store = S3Store({"bucket": "b", "session_token": "SESSIONTOKEN"}, Mock())
    store._bucket = Mock(send=Mock(side_effect=error))
    assert "403 (hidden)" in store.list_weaknesses()[0]
