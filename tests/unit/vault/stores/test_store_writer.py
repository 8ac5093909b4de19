# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a writer of a store cannot change a restore, block the store, or make a host delete its snapshots."""

from __future__ import annotations

import hashlib
import json
import os
import re
import socket
import threading
from contextlib import nullcontext
from io import BytesIO
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    FileError,
    S3Error,
    SnapshotMismatchError,
    StoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import state, take
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import (
    affects_one_item,
    list_store,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import (
    describe_not_found,
    fetch,
    find,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.generations import read_generations
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import is_valid_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_upload import is_stored
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from botocore.response import StreamingBody
from lab import archives
from lab.stores import open_store
from unit.vault.backup.test_job import serve, world  # noqa: F401 - world is a fixture
from unit.vault.backup.world import NOW, MemoryStore, World
from unit.vault.catalog.test_fetch import DAY, add
from unit.vault_api.fake import URL, FakeVault, errors, node


@pytest.mark.parametrize("offset", [0, 2**20 + 5])
def test_restore_sends_only_verified_bytes(
    vault: FakeVault, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, offset: int
) -> None:
    chosen = archives.archive(archives.members(archives.encode_entry("core/a", os.urandom(1_200_000))))
    (path := tmp_path / "x.snap").write_bytes(chosen)
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    sent = bytearray()

    def upload(_client: VaultClient, _path: str, body: Any, _timeout: float) -> None:
        path.write_bytes((chosen[:offset] + archives.archive()).ljust(len(chosen), b"\0"))
        while data := body.read(10_000):
            sent.extend(data)

    monkeypatch.setattr(VaultClient, "upload", upload)
    with pytest.raises(SnapshotMismatchError) as caught:
        restore(vault.client(token="hvs.t"), path, True, 1, 1)
    is_prefix = chosen.startswith(sent)
    assert is_prefix
    assert not caught.value.fields
    assert "No snapshot was sent" not in str(caught.value)


@pytest.mark.parametrize(
    ("headers", "expected"),
    [
        (b"x-amz-meta-a: b\r\n" * 101, True),
        (b"x-amz-meta-a: " + b"b" * 70_000 + b"\r\n", True),
        (b"Content-Type: multipart/mixed; boundary*=a; boundary*0=b\r\n", True),
        (None, False),
    ],
    ids=["many", "long", "content-type", "no-response"],
)
def test_unparsable_headers_affect_only_their_object(headers: bytes | None, expected: bool) -> None:
    def respond() -> None:
        with server.accept()[0] as connection:
            connection.recv(65536)
            if headers:
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n" + headers + b"\r\n[")

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=respond, daemon=True).start()
        options = {"bucket": "b", "region": "r", "access_key": "aaaa", "secret_key": "bbbbbbbb", "retries": 0}
        store = S3Store({**options, "endpoint_url": f"http://127.0.0.1:{server.getsockname()[1]}"})
        with pytest.raises(FileError) as caught:
            store.read_manifest("a.snap")
    assert affects_one_item(caught.value) is expected


def run_day(host: World, keys: int) -> str:
    host.now += DAY
    entries = b"".join(archives.encode_entry(f"logical/{number}", b"v") for number in range(keys))
    data = archives.archive(archives.members(entries))
    serve(host.vault, data)
    return host.run().result


@pytest.mark.parametrize("step", ["prune", "finish"])
def test_aborted_run_remembers_every_copy(world: World, monkeypatch: pytest.MonkeyPatch, step: str) -> None:  # noqa: F811
    def abort(upload: take.Upload, *_arguments: Any) -> None:
        upload.join()
        if step == "prune" or upload.label == "b":
            raise SystemExit

    monkeypatch.setattr(take.Upload, step, abort)
    with pytest.raises(SystemExit):
        world.run()
    assert set(state.load(Path(world.config()["state_directory"])).own_snapshots) == {"a", "b"}


def test_forged_flag_does_not_hide_a_later_loss(world: World) -> None:  # noqa: F811
    assert run_day(world, 10) == "success"
    world.store("a").add(world.now + DAY / 2, index=10**9)
    assert run_day(world, 40) == "flagged"
    world.store("a").add(world.now + DAY / 2, index=1, key_counts={})
    assert run_day(world, 10) == "flagged"


def test_optional_store_cannot_hide_a_loss_that_the_required_store_shows(world: World) -> None:  # noqa: F811
    world.store("a").add(NOW, index=1, key_counts={"logical": 40})
    world.store("b").add(NOW + DAY / 2, index=None, key_counts={})
    world.now += DAY
    serve(world.vault, archives.archive())
    stores = [{"type": "filesystem", "path": "a"}, {"type": "filesystem", "path": "b", "required": False}]
    assert world.run(destinations=stores).result == "flagged"


def test_lost_old_objects_block_neither_the_backup_nor_retention(world: World, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: F811
    store = world.store("a")
    lost = [store.add(NOW - month * 31 * DAY) for month in range(1, 5)]

    def read_manifest(name: str) -> Any:
        if name in lost:
            raise S3Error("the volume is lost", "InternalError", 500)
        return store.manifests.get(name)

    monkeypatch.setattr(store, "read_manifest", read_manifest)
    serve(world.vault, archives.archive())
    stores = [{"type": "filesystem", "path": "a", "retention": {"max_age_days": 1, "min_count": 1, "monthly": 3}}]
    assert world.run(destinations=stores, state_directory=str(world.directory / "other")).result == "flagged"
    for accept_flagged in (True, False):
        world.now += DAY
        report = world.run(destinations=stores, accept_flagged=accept_flagged)
        world.now += 2 * DAY
        assert report.result == "success"
    assert report.destinations[0]["pruned"]
    assert lost[0] in store.data


@pytest.mark.parametrize("status", [500, 503])
def test_store_that_returns_no_manifest_fails_the_backup(world: World, status: int) -> None:  # noqa: F811
    for day in range(1, 5):
        world.store("a").add(NOW - day * DAY)
    world.store("a").errors["read_manifest"] = S3Error("unavailable", "Error", status)
    serve(world.vault, archives.archive())
    assert not world.run().destinations[0]["verified"]


def test_snapshot_from_the_future_does_not_flag_every_later_one(world: World) -> None:  # noqa: F811
    world.store("a").add(NOW + 100 * DAY, index=10**9)
    world.store("b").add(NOW - DAY, index=1, key_counts={})
    assert run_day(world, 10) == "success"


def test_snapshot_whose_manifest_has_disappeared_is_not_the_latest(tmp_path: Path) -> None:
    store, data = MemoryStore("a"), archives.archive()
    older = store.add(NOW - DAY, data, sha256=hashlib.sha256(data).hexdigest(), index=None)
    store.manifests[store.add(NOW, data)] = None  # type: ignore[assignment]
    assert fetch([store], NEWEST, tmp_path, 3, NOW).copy.entry.name == older


def test_loss_that_only_the_store_shows_stays_flagged(world: World) -> None:  # noqa: F811
    world.store("a").add(NOW, index=1, key_counts={"logical": 40})
    assert [run_day(world, 10), run_day(world, 10)] == ["flagged", "flagged"]


@pytest.mark.parametrize(
    "name",
    [
        r"\x7b\x7b1}}",
        "a<(id)",
        "a confirm=prod b",
        "a;id",
        "a|id",
        "a&id",
        "a>b",
        "a'b",
        "a*",
        "a --check -l b",
        "a .(e:id:) b",
    ],
)
def test_name_with_syntax_is_invalid(name: str) -> None:
    assert not is_valid_name(f"{name}.snap")


@pytest.mark.parametrize(
    "name",
    ["before upgrade - copy", "2026-11-24T05:30:00+01:00", "Zürich_v1.2", "Zu\u0308rich", "本番", "हिंदी", "-a@b,c (1)"],
)
def test_ordinary_name_is_valid(name: str) -> None:
    assert is_valid_name(f"{name}.snap")


def test_fetch_rejects_a_manifest_that_grows_too_large(tmp_path: Path) -> None:
    store = MemoryStore("a")
    manifest = store.manifests[name := add(store, NOW - DAY, 10)]
    manifest.update(flagged="\u200b" * 1000, x="")
    manifest["x"] = "a" * (2**20 - 2 - len(json.dumps(manifest, indent=2)))
    with pytest.raises(CustodesError, match="larger"):
        fetch([store], Request.parse(name), tmp_path, 1, NOW)


def test_deleted_name_is_forgotten_before_it_can_be_added_again(world: World, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: F811
    destinations = [{"type": "filesystem", "path": "a", "retention": {"max_age_days": 0, "min_count": 1}}]
    remembered = []

    def delete(name: str) -> None:
        remembered.append(name in state.load(world.directory / "state").own_snapshots["a"])

    monkeypatch.setattr(world.store("a"), "delete", delete)
    for _day in range(2):
        world.now += DAY
        world.run(destinations=destinations)
    assert remembered == [False]


def test_python_does_not_wait_for_manifests_before_it_exits(monkeypatch: pytest.MonkeyPatch) -> None:
    store, are_daemons = MemoryStore("a"), set()
    for day in range(20):
        store.add(NOW - day * DAY, passport={"key_generation": "a"})
    copies, read = list_store(store), store.read_manifest
    monkeypatch.setattr(
        store, "read_manifest", lambda name: are_daemons.add(threading.current_thread().daemon) or read(name)
    )
    assert read_generations(copies) == {"a": store.list_snapshots()}
    assert are_daemons == {True}


def test_file_with_an_invalid_name_is_reported(tmp_path: Path) -> None:
    (directory := tmp_path / "store").mkdir()
    store = FilesystemStore(str(directory))
    (directory / "env=prod-20260102T000000Z.snap").write_bytes(archives.archive())
    shown = "env?prod-20260102T000000Z.snap"
    for choose in (lambda: find(directory, 3, NOW), lambda: fetch([store], NEWEST, tmp_path, 3, NOW)):
        with pytest.raises(CustodesError, match=re.escape(shown)):
            choose()
    for name, is_newer in (("prod-20260101T000000Z.snap", True), ("prod-20260103T000000Z.snap", False)):
        (directory / name).write_bytes(archives.archive())
        store.write_manifest(name, {"name": name, "sha256": hashlib.sha256(archives.archive()).hexdigest()})
        for result in (find(directory, 3, NOW), fetch([store], NEWEST, tmp_path, 3, NOW)):
            assert shown in result.doubts[-1]
            assert [entry["name"] for entry in result.rejected] == [shown] * is_newer
        assert fetch([store], Request.parse(name), tmp_path, 3, NOW).doubts == []
    summary = summarize_stores([store], 5, NOW)
    assert shown in summary["table"][-1]
    assert shown in summary["stores"][0]["warnings"][-1]


def test_object_with_an_invalid_name_is_reported() -> None:
    contents = [{"Key": key, "Size": 1, "LastModified": NOW} for key in ("a=b.snap", "a=b.snap.json", "a.snap")]
    client = Mock(**{"list_objects_v2.return_value": {"Contents": contents, "IsTruncated": False}})
    store = S3Store({"bucket": "b"}, client)
    assert [entry.name for entry in store.list_snapshots()] == ["a.snap"]
    assert store.ignored_names == ["a=b.snap"]


def list_one_object(key: str) -> dict[str, Any]:
    return {"Contents": [{"Key": key, "Size": 1, "LastModified": NOW}], "IsTruncated": False}


@pytest.mark.parametrize("field", ["NextContinuationToken", "NextMarker"])
def test_an_empty_page_with_a_token_does_not_end_a_listing(field: str) -> None:
    # botocore also reports False for <IsTruncated>1</IsTruncated>.
    send = Mock(side_effect=[{"IsTruncated": False, field: "next"}, list_one_object("a.snap")] * 2)
    store = S3Store({"bucket": "b"}, Mock(list_objects_v2=send, list_objects=send))
    assert [entry.name for entry in store.list_snapshots()] == ["a.snap"]
    with pytest.raises(StoreError, match="already exists"), store.writer("a.snap"):
        pass


def test_an_invalid_listing_does_not_block_a_request_by_name() -> None:
    client = Mock(
        list_objects_v2=lambda **_options: {}, head_object=lambda **_options: {"ContentLength": 1, "LastModified": NOW}
    )
    client.meta.method_to_api_mapping = {"list_objects_v2": "ListObjectsV2"}
    name = "a-20261124T020000Z.snap"
    assert [copy.entry.name for copy in list_store(S3Store({"bucket": "b"}, client), name)] == [name]


@pytest.mark.parametrize(
    ("problem", "advised"), [("403 InvalidObjectState: x", True), ("InvalidObjectState.snap", False)]
)
def test_a_name_does_not_cause_advice(problem: str, advised: bool) -> None:
    message = describe_not_found("latest", [], [{"name": "a", "store": "s", "problem": problem}], [])
    assert ("archived" in message) is advised


@pytest.mark.parametrize(("count", "status"), [(5, 500), (2, 503), (2, 400)])
def test_unreadable_manifests_do_not_end_the_check_for_lost_data(
    world: World,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
    count: int,
    status: int,
) -> None:
    store = world.store("a")
    old = [store.add(NOW - day * DAY, index=1, key_counts={"logical": 40}) for day in range(1, count + 1)]

    def read_manifest(name: str) -> Any:
        if name in old:
            raise S3Error("failed", "Error", status)
        return store.manifests.get(name)

    monkeypatch.setattr(store, "read_manifest", read_manifest)
    assert [run_day(world, 1), run_day(world, 1)] == ["flagged", "flagged"]
    old.clear()
    assert run_day(world, 1) == "flagged"


def test_listing_without_the_new_snapshot_is_reported(world: World, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: F811
    monkeypatch.setattr(world.store("a"), "list_snapshots", list)
    serve(world.vault, archives.archive())
    assert "lacks the new snapshot" in world.run().destinations[0]["prune_problem"]


@pytest.mark.parametrize("content_range", ["bytes 2-3/4", ""])
def test_download_continues_after_a_lost_connection(content_range: str) -> None:
    rest = {"Body": StreamingBody(BytesIO(b"cd"), 2), "ContentRange": content_range}
    client = Mock(get_object=Mock(side_effect=[{"Body": StreamingBody(BytesIO(b"ab"), 4)}, rest]))
    client.meta.method_to_api_mapping = {"get_object": "GetObject"}
    expectation = nullcontext() if content_range else pytest.raises(StoreError, match="got no response")
    with expectation, S3Store({"bucket": "b"}, client).reader("a.snap") as chunks:
        assert b"".join(chunks) == b"abcd"
    assert client.get_object.call_args.kwargs["Range"] == "bytes=2-"


@pytest.mark.parametrize("options", [{"prefix": "a//b"}, {"prefix": "a/../b"}, {"proxies": {"all": "http://proxy"}}])
def test_option_that_a_store_would_misread_is_refused(options: dict[str, Any]) -> None:
    with pytest.raises(StoreError, match=next(iter(options))):
        open_store({"type": "s3", "bucket": "b", **options})


@pytest.mark.parametrize("head", [{}, S3Error("denied", "AccessDenied", 403)])
def test_copy_is_read_back_if_a_proxy_breaks_head_requests(head: Any) -> None:
    assert is_stored(Mock(send=Mock(side_effect=[head])), "key", "read", Mock(algorithm="sha256")) is None


def test_incomplete_listing_does_not_end_the_protection_of_own_snapshots(
    world: World,  # noqa: F811
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    run_day(world, 10)
    monkeypatch.setattr(world.store("a"), "list_snapshots", list)
    run_day(world, 10)
    assert len(state.load(Path(world.config()["state_directory"])).own_snapshots["a"]) == 2


def test_token_with_a_replaced_character_is_an_error() -> None:
    send = Mock(side_effect=[{"IsTruncated": True, "NextContinuationToken": "a\ufffd"}, {"IsTruncated": False}])
    client = Mock(list_objects_v2=send)
    client.meta.method_to_api_mapping = {"list_objects_v2": "ListObjectsV2"}
    with pytest.raises(StoreError, match="invalid character"):
        S3Store({"bucket": "b"}, client).list_snapshots()


def test_fetch_reports_a_newer_snapshot_without_a_manifest(tmp_path: Path) -> None:
    store = MemoryStore("a")
    add(store, NOW - 2 * DAY)
    newer = store.add(NOW - DAY, archives.dated((NOW - DAY).timestamp()), none=True)
    assert [entry["name"] for entry in fetch([store], NEWEST, tmp_path, 3, NOW).rejected] == [newer]


def test_old_copy_that_is_requested_by_name_has_its_real_time(tmp_path: Path) -> None:
    store = MemoryStore("a")
    old, name = add(store, NOW - 30 * DAY), f"prod-{NOW:%Y%m%dT%H%M%SZ}.snap"
    store.data[name], store.manifests[name] = store.data[old], store.manifests[old]
    assert fetch([store], Request.parse(name), tmp_path, 3, NOW).to_dict()["taken_at"] == (NOW - 30 * DAY).isoformat()
