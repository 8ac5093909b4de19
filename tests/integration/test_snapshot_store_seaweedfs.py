# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test checksums, versions, object lock, encryption, policies and paging on a real SeaweedFS. Moto simulates them."""

from __future__ import annotations

import itertools
import json
import os
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import Store
from botocore.exceptions import ClientError
from integration.test_snapshot_stores import NAME, OLD, PREFIX, SMALL, content, put
from lab import archives
from lab.cloud import SeaweedFS
from lab.faulty import FaultyS3, Refusal, like_backblaze, like_r2
from lab.stores import open_store
from unit.vault.raft_log import test_log_archive as log

PART_MIB = 5
"""The smallest part that S3 and SeaweedFS accept."""
LARGE = os.urandom(PART_MIB * 2**20 + 1000)
"""Data for two upload parts."""

_numbers = itertools.count()

Open = Callable[..., Store]

both_sizes = pytest.mark.parametrize("data", [SMALL, LARGE], ids=["in one request", "in parts"])


@pytest.fixture(scope="module")
def s3(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SeaweedFS]:
    server = SeaweedFS(tmp_path_factory.mktemp("seaweedfs"))
    server.start()
    yield server
    server.kill()


@pytest.fixture
def bucket(s3: SeaweedFS) -> str:
    return s3.create_bucket(f"stores-{next(_numbers)}", versioned=True)


def make_store(s3: SeaweedFS, bucket: str, **options: Any) -> Store:
    """Open the store. It uses SSE-S3, which SeaweedFS supports without a KMS."""
    defaults = {
        "type": "s3",
        "bucket": bucket,
        "prefix": PREFIX,
        "region": s3.region,
        "endpoint_url": s3.endpoint,
        "access_key": s3.access_key,
        "secret_key": s3.secret_key,
        "server_side_encryption": "AES256",
        "timeout": 60,
        "part_size_mib": PART_MIB,
    }
    return open_store({**defaults, **options})


def versions(s3: SeaweedFS, bucket: str) -> list[tuple[str, str]]:
    entries = s3.s3().list_object_versions(Bucket=bucket).get("Versions", [])
    return [(version["Key"], version["VersionId"]) for version in entries]


@pytest.fixture
def proxy(s3: SeaweedFS) -> Iterator[FaultyS3]:
    with FaultyS3(s3.endpoint) as proxy:
        yield proxy


@pytest.mark.parametrize("data", [SMALL, LARGE * 2], ids=["in one request", "in three parts"])
def test_snapshot_is_read_back_with_its_checksum(s3: SeaweedFS, bucket: str, data: bytes) -> None:
    store = make_store(s3, bucket)

    sha256 = put(store, data)

    assert content(store) == data
    assert store.checksum_matches(NAME, sha256) is True
    head = s3.s3().head_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}")
    assert head["ServerSideEncryption"] == "AES256"
    s3.s3().put_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}", Body=data[::-1], ChecksumAlgorithm="SHA256")
    assert store.checksum_matches(NAME, sha256) is False


@both_sizes
def test_server_rejects_data_corrupted_in_transit(s3: SeaweedFS, bucket: str, proxy: FaultyS3, data: bytes) -> None:
    store = make_store(s3, bucket, endpoint_url=proxy.endpoint, retries=0)
    proxy.fail("corrupt", "PutObject" if data is SMALL else "UploadPart")

    with pytest.raises(FileError, match="BadDigest"):
        put(store, data)

    proxy.heal()
    assert make_store(s3, bucket).list_snapshots() == []
    assert versions(s3, bucket) == []


@both_sizes
@pytest.mark.parametrize("checksum", ["auto", "none"])
def test_slower_of_two_writers_fails(s3: SeaweedFS, bucket: str, data: bytes, checksum: str) -> None:
    slower, faster = (make_store(s3, bucket, checksum=checksum) for _writer in range(2))

    with pytest.raises(FileError, match="already exists"), slower.writer(NAME) as writer:  # noqa: PT012
        writer.write(data[::-1])
        put(faster, data)

    assert content(faster) == data
    assert len(versions(s3, bucket)) == 1
    assert not s3.s3().list_multipart_uploads(Bucket=bucket).get("Uploads")


@both_sizes
@pytest.mark.parametrize("checksum", ["auto", "none"])
def test_retry_recognizes_its_own_object(s3, bucket, proxy, data, checksum) -> None:
    store = make_store(s3, bucket, endpoint_url=proxy.endpoint, checksum=checksum)
    proxy.fail("lose_answer", "PutObject" if data is SMALL else "CompleteMultipartUpload", times=1)

    put(store, data)

    assert content(store) == data
    assert len(versions(s3, bucket)) == 1


def test_deleted_snapshot_can_be_restored_from_its_version(s3: SeaweedFS, bucket: str) -> None:
    store = make_store(s3, bucket)
    put(store, SMALL)

    store.delete(NAME)

    assert store.list_snapshots() == []
    ((key, version),) = versions(s3, bucket)
    body = s3.s3().get_object(Bucket=bucket, Key=key, VersionId=version)["Body"].read()
    assert body == SMALL


@both_sizes
def test_locked_snapshot_and_manifest_versions_cannot_be_deleted(s3: SeaweedFS, data: bytes) -> None:
    bucket = s3.create_bucket(f"stores-{next(_numbers)}", locked=True)
    store = make_store(s3, bucket, object_lock_mode="COMPLIANCE", object_lock_days=3)
    put(store, data)
    store.write_manifest(NAME, {})

    store.delete(NAME)

    locked_versions = versions(s3, bucket)
    assert sorted(key for key, _version in locked_versions) == [f"{PREFIX}/{NAME}", f"{PREFIX}/{NAME}.json"]
    for key, version in locked_versions:
        until = s3.s3().get_object_retention(Bucket=bucket, Key=key, VersionId=version)["Retention"]["RetainUntilDate"]
        assert timedelta(days=2, hours=23) < until - datetime.now(timezone.utc) <= timedelta(days=3)
        with pytest.raises(ClientError, match="AccessDenied"):
            s3.s3().delete_object(Bucket=bucket, Key=key, VersionId=version)


def test_a_snapshot_is_not_overwritten(s3: SeaweedFS, bucket: str) -> None:
    store = make_store(s3, bucket)
    put(store, SMALL)

    with pytest.raises(FileError, match="already exists and was not overwritten"):
        put(store, b"another")

    assert content(store) == SMALL


def test_listing_reads_every_page(s3: SeaweedFS, bucket: str, proxy: FaultyS3) -> None:
    start = datetime(2020, 1, 1, tzinfo=timezone.utc)
    names = [f"vault-{start + timedelta(hours=number):%Y%m%dT%H%M%SZ}.snap" for number in range(520)]
    client = s3.s3()
    for name in names:
        for key in (f"{PREFIX}/{name}", f"{PREFIX}/{name}.json"):
            client.put_object(Bucket=bucket, Key=key, Body=b"{}")
    client.put_object(Bucket=bucket, Key=f"{PREFIX}-2/{OLD}", Body=b"{}")
    store = make_store(s3, bucket, endpoint_url=proxy.endpoint)

    entries = store.list_snapshots()

    assert [stored.name for stored in entries] == names[::-1]
    assert all(stored.has_manifest for stored in entries)
    assert proxy.seen.count("ListObjectsV2") == 2
    proxy.v1_only = True
    assert store.list_snapshots() == entries


@pytest.mark.parametrize(
    ("refusal", "data", "algorithm"),
    [
        (like_backblaze, SMALL, "md5"),
        (like_backblaze, LARGE, "md5"),
        (like_r2, SMALL, "sha256"),
        (like_r2, LARGE, "crc32"),
    ],
    ids=["B2 in one request", "B2 in parts", "R2 in one request", "R2 in parts"],
)
def test_checksum_is_negotiated_with_a_simulated_service(
    s3: SeaweedFS, bucket: str, proxy: FaultyS3, refusal: Refusal, data: bytes, algorithm: str
) -> None:
    store: Any = make_store(s3, bucket, endpoint_url=proxy.endpoint, server_side_encryption="none")
    proxy.refusal = refusal

    sha256 = put(store, data)
    store.write_manifest(NAME, {})

    assert store.upload_checksum == algorithm
    assert store.checksum_matches(NAME, sha256) is True
    assert content(store) == data
    assert not s3.s3().list_multipart_uploads(Bucket=bucket).get("Uploads")


@pytest.mark.parametrize("algorithm", ["crc32", "md5"])
def test_server_verifies_the_fallback_checksums(s3: SeaweedFS, bucket: str, proxy: FaultyS3, algorithm: str) -> None:
    proxy.fail("corrupt", "PutObject")

    with pytest.raises(FileError, match="BadDigest"):
        put(make_store(s3, bucket, endpoint_url=proxy.endpoint, retries=0, checksum=algorithm), SMALL)


def test_failed_multipart_upload_is_aborted(s3: SeaweedFS, bucket: str, proxy: FaultyS3) -> None:
    proxy.fail("denied", "UploadPart", part=2)

    with pytest.raises(FileError, match="part 2"):
        put(make_store(s3, bucket, endpoint_url=proxy.endpoint), LARGE)

    assert not s3.s3().list_multipart_uploads(Bucket=bucket).get("Uploads")
    assert versions(s3, bucket) == []


@both_sizes
def test_encryption_and_object_lock_are_confirmed(s3: SeaweedFS, proxy: FaultyS3, data: bytes) -> None:
    bucket = s3.create_bucket(f"stores-{next(_numbers)}", locked=True)
    store = make_store(s3, bucket, endpoint_url=proxy.endpoint, object_lock_mode="COMPLIANCE", object_lock_days=1)
    put(store, data)

    assert store.check_protection(NAME) == []
    proxy.hidden_headers = "x-amz-object-lock-.*"
    assert store.check_protection(NAME) == []
    proxy.hidden_headers = "x-amz-server-side-encryption.*"
    with pytest.raises(FileError, match="server_side_encryption is AES256, but the service reports none"):
        store.check_protection(NAME)


def test_object_lock_is_refused_in_a_bucket_without_it(s3: SeaweedFS, bucket: str) -> None:
    with pytest.raises(FileError, match="400 InvalidRequest") as caught:
        put(make_store(s3, bucket, object_lock_mode="COMPLIANCE", object_lock_days=1), SMALL)

    assert "wait" not in str(caught.value)


@both_sizes
def test_default_encryption_needs_no_kms(s3: SeaweedFS, bucket: str, data: bytes) -> None:
    store = make_store(s3, bucket, server_side_encryption=None, retries=0)
    put(store, data)

    assert content(store) == data
    assert s3.s3().head_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}")["ServerSideEncryption"] == "AES256"
    assert len(store.check_protection(NAME)) == 1


def test_kms_encryption_is_refused_without_a_kms(s3: SeaweedFS, bucket: str) -> None:
    with pytest.raises(FileError, match="PutObject failed with 500 InternalError"):
        put(make_store(s3, bucket, server_side_encryption="aws:kms", retries=0), SMALL)

    assert versions(s3, bucket) == []


def test_snapshot_is_fetched_by_name_if_the_policy_allows_only_reading(
    s3: SeaweedFS, bucket: str, tmp_path: Path
) -> None:
    data = archives.archive()
    writer = make_store(s3, bucket)
    writer.write_manifest(NAME, {"sha256": put(writer, data)})
    put(writer, data, OLD)
    statement = {"Effect": "Deny", "Principal": "*", "Action": "s3:ListBucket", "Resource": f"arn:aws:s3:::{bucket}"}
    s3.s3().put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    store, now = make_store(s3, bucket), datetime.now(timezone.utc)

    with pytest.raises(FileError, match="ListObjectsV2 failed with 403 AccessDenied"):
        fetch([store], NEWEST, tmp_path, 1, now)
    for name in (NAME, OLD):
        fetched = fetch([store], Request.parse(name), tmp_path, 1, now)
        assert (fetched.path.read_bytes(), fetched.manifest is not None) == (data, name == NAME)


def test_locked_log_survives_deletion_and_overwriting(s3: SeaweedFS) -> None:
    bucket, client = s3.create_bucket(f"stores-{next(_numbers)}", locked=True), s3.s3()
    store = make_store(s3, bucket, log_key=log.KEY, object_lock_mode="COMPLIANCE", object_lock_days=1)
    archive = log.open_archive(store)
    log.ship(archive.begin(log.member(0), 1, 10), 2, 8)
    keys = [one["Key"] for one in client.list_objects_v2(Bucket=bucket)["Contents"]]
    assert [client.head_object(Bucket=bucket, Key=key)["ObjectLockMode"] for key in keys] == ["COMPLIANCE"] * 4
    for key in keys:
        client.put_object(Bucket=bucket, Key=key, Body=b"forged")
    assert log.read(archive) == (log.entries(0, 8), "")
    for key in keys:
        client.delete_object(Bucket=bucket, Key=key)
    assert log.read(archive) == (log.entries(0, 8), "")


def test_folder_and_its_originals_are_listed_after_a_name(s3: SeaweedFS, bucket: str) -> None:
    store, folder = make_store(s3, bucket), "log/chain/"
    for name in ("1-a/x", "2-a/x", "3-a/x"):
        store.write_file(folder + name, b"x")
    bounds = {"0": ["1-a/", "2-a/", "3-a/"], "2": ["2-a/", "3-a/"], "2-a/": ["3-a/"], "4": []}
    assert {after: store.list_folder(folder, after) for after in bounds} == bounds
    store.delete_file(f"{folder}2-a/x")
    assert {after: store.open_originals(folder, after).list_folder(folder) for after in bounds} == bounds
