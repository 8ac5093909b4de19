# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test buckets as snapshot stores: the stored objects, and service failures during an upload."""

from __future__ import annotations

import hashlib
import io
import itertools
import json
import os
import re
import resource
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.bucket_check import list_bucket_warnings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import make_client
from lab import Lab
from lab.cloud import SMALL_PART_BYTES, Moto
from lab.faulty import FaultyS3
from lab.stores import open_store, spec

NAME = "vault-20261124T053000Z.snap"
OLD = "vault-20261123T053000Z.snap"
PREFIX = "snapshots/eu"

SMALL = b"a small snapshot" * 1000
LARGE = os.urandom(SMALL_PART_BYTES * 5 // 2)
"""Data for three small upload parts. The last part is smaller than the others."""
DEFAULT_PART_BYTES = s3_upload.PART

_numbers = itertools.count()


@pytest.fixture(autouse=True)
def small_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(s3_upload, "PART", SMALL_PART_BYTES)


@pytest.fixture
def default_parts(small_parts: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(s3_upload, "PART", DEFAULT_PART_BYTES)


@pytest.fixture
def moto(lab: Lab) -> Moto:
    return lab.moto


@pytest.fixture
def bucket(moto: Moto) -> str:
    return moto.create_bucket(f"stores-{next(_numbers)}")


@pytest.fixture
def faulty(moto: Moto) -> Iterator[FaultyS3]:
    with FaultyS3(moto.endpoint) as proxy:
        yield proxy


@pytest.fixture
def closed_address() -> Iterator[str]:
    """Reserve a port that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


def make_options(moto: Moto, bucket: str, **options: Any) -> dict[str, Any]:
    defaults = {
        "type": "s3",
        "bucket": bucket,
        "prefix": PREFIX,
        "region": moto.region,
        "endpoint_url": moto.endpoint,
        "access_key": moto.access_key,
        "secret_key": moto.secret_key,
        "timeout": 60,
    }
    return {**defaults, **options}


def make_store(moto: Moto, bucket: str, **options: Any) -> Store:
    return open_store(make_options(moto, bucket, **options))


def open_with_short_pages(options: Mapping[str, Any]) -> Store:
    """Open a store whose listings have 10 keys per page instead of 1000."""
    client = make_client(options, timeout=60, retries=3)

    def limit(params: dict[str, Any], **_event: Any) -> None:
        assert "MaxKeys" not in params, "the store must ask for full pages"
        params["MaxKeys"] = 10

    for operation in ("ListObjectsV2", "ListObjects"):
        client.meta.events.register(f"provide-client-params.s3.{operation}", limit)
    return S3Store(options, client)


def put(store: Store, data: bytes, name: str = NAME) -> str:
    """Store the data in chunks, as a download does, and return its SHA-256."""
    with store.writer(name) as writer:
        for start in range(0, len(data), 100_000):
            writer.write(data[start : start + 100_000])
    return hashlib.sha256(data).hexdigest()


def put_expecting_error(store: Store, data: bytes, name: str = NAME) -> str:
    """Try to store the data, expect a failure, and return the error message."""
    with pytest.raises(FileError) as excinfo:
        put(store, data, name)
    return str(excinfo.value)


def content(store: Store, name: str = NAME) -> bytes:
    with store.reader(name) as chunks:
        return b"".join(chunks)


def head(moto: Moto, bucket: str, name: str = NAME) -> dict[str, Any]:
    metadata: dict[str, Any] = moto.s3().head_object(Bucket=bucket, Key=f"{PREFIX}/{name}")
    return metadata


def uploads(moto: Moto, bucket: str) -> list[str]:
    return [upload["Key"] for upload in moto.s3().list_multipart_uploads(Bucket=bucket).get("Uploads", [])]


def assert_nothing_is_left(moto: Moto, bucket: str, store: Store) -> None:
    assert store.list_snapshots() == []
    assert moto.s3().list_objects_v2(Bucket=bucket)["KeyCount"] == 0
    assert uploads(moto, bucket) == []


@pytest.mark.parametrize("data", [SMALL, LARGE], ids=["in one request", "in parts"])
def test_objects_have_the_configured_properties(moto: Moto, bucket: str, data: bytes) -> None:
    store = make_store(
        moto, bucket, kms_key_id=moto.key_id, storage_class="STANDARD_IA", tags={"owner": "a = b", "service": "vault"}
    )
    put(store, data)
    store.write_manifest(NAME, {})

    for name, storage_class in ((NAME, "STANDARD_IA"), (f"{NAME}.json", None)):
        metadata = head(moto, bucket, name)
        assert metadata["ServerSideEncryption"] == "aws:kms"
        assert metadata["SSEKMSKeyId"] == moto.key_id
        assert metadata.get("StorageClass") == storage_class
        tags = moto.s3().get_object_tagging(Bucket=bucket, Key=f"{PREFIX}/{name}")["TagSet"]
        assert {tag["Key"]: tag["Value"] for tag in tags} == {"owner": "a = b", "service": "vault"}


@pytest.mark.parametrize("data", [SMALL, LARGE], ids=["in one request", "in parts"])
@pytest.mark.parametrize(("configured", "expected"), [(None, "aws:kms"), ("AES256", "AES256"), ("none", None)])
def test_objects_use_the_configured_encryption(
    moto: Moto, bucket: str, data: bytes, configured: str | None, expected: str | None
) -> None:
    put(make_store(moto, bucket, server_side_encryption=configured), data)

    assert head(moto, bucket).get("ServerSideEncryption") == expected


def test_object_lock_protects_the_snapshot_and_its_manifest(moto: Moto) -> None:
    # Upload a single part, because moto drops the lock of a multipart upload. A unit test covers that request.
    bucket = moto.create_bucket(f"stores-{next(_numbers)}", locked=True)
    store = make_store(moto, bucket, object_lock_mode="COMPLIANCE", object_lock_days=3)
    put(store, SMALL)
    store.write_manifest(NAME, {})

    for name in (NAME, f"{NAME}.json"):
        metadata = head(moto, bucket, name)
        assert metadata["ObjectLockMode"] == "COMPLIANCE"
        remaining = metadata["ObjectLockRetainUntilDate"] - datetime.now(timezone.utc)
        assert timedelta(days=2, hours=23) < remaining <= timedelta(days=3)


def test_archived_snapshot_is_refused_but_has_a_checksum(moto: Moto, bucket: str) -> None:
    store = make_store(moto, bucket, storage_class="DEEP_ARCHIVE", kms_key_id=moto.key_id)
    sha256 = put(store, SMALL)

    with pytest.raises(RefusedError, match="InvalidObjectState"):
        content(store)
    assert store.checksum_matches(NAME, sha256) is True
    assert store.check_protection(NAME) == []


def test_versioned_bucket_keeps_deleted_objects(moto: Moto) -> None:
    bucket = moto.create_bucket(f"stores-{next(_numbers)}", versioned=True)
    store = make_store(moto, bucket)
    put(store, SMALL)

    store.delete(NAME)

    assert store.list_snapshots() == []
    versions = moto.s3().list_object_versions(Bucket=bucket)
    assert [version["Key"] for version in versions["Versions"]] == [f"{PREFIX}/{NAME}"]


def test_listing_reads_every_page_and_stays_under_its_prefix(moto: Moto, bucket: str) -> None:
    start = datetime(2020, 1, 1, tzinfo=timezone.utc)
    names = [f"vault-{start + timedelta(hours=number):%Y%m%dT%H%M%SZ}.snap" for number in range(7)]
    keys = [f"{PREFIX}/{name}{suffix}" for name in names for suffix in ("", ".json")]
    keys += [f"{PREFIX}/deeper/{NAME}", f"{PREFIX}-2/{NAME}", f"{PREFIX}/.{NAME}", f"{PREFIX}/notes.txt", NAME]
    for key in keys:
        moto.s3().put_object(Bucket=bucket, Key=key, Body=b"{}")
    with FaultyS3(moto.endpoint) as proxy:
        entries = open_with_short_pages(make_options(moto, bucket, endpoint_url=proxy.endpoint)).list_snapshots()

    assert [stored.name for stored in entries] == names[::-1]
    assert all(stored.has_manifest for stored in entries)
    assert set(proxy.seen) == {"ListObjectsV2"}
    assert len(proxy.seen) == 2


@pytest.mark.usefixtures("default_parts")
def test_memory_does_not_grow_with_the_snapshot(moto: Moto, bucket: str) -> None:
    before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    block = os.urandom(2**20)
    with make_store(moto, bucket).writer(NAME) as writer:
        for _unused in range(80):
            writer.write(block)
    growth_mib = (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) / 1024
    assert growth_mib < 48, f"{growth_mib:.0f} MiB"


@pytest.mark.parametrize(
    ("operation", "kind"),
    [
        ("ListObjectsV2", "unavailable"),
        ("PutObject", "cut"),
        ("CreateMultipartUpload", "slow_down"),
        ("UploadPart", "unavailable"),
        ("UploadPart", "slow_down"),
        ("UploadPart", "cut"),
        ("CompleteMultipartUpload", "slow_down"),
    ],
)
def test_transient_faults_are_retried(moto: Moto, bucket: str, faulty: FaultyS3, kind: str, operation: str) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)
    faulty.fail(kind, operation, times=2)
    data = SMALL if operation == "PutObject" else LARGE

    sha256 = put(store, data)

    assert sum(request.startswith(operation) for request in faulty.seen) >= 3
    assert store.checksum_matches(NAME, sha256) is True
    assert content(store) == data


@pytest.mark.parametrize("data", [SMALL, LARGE], ids=["in one request", "in parts"])
@pytest.mark.parametrize("operation", ["PutObject", "UploadPart", "CompleteMultipartUpload"])
def test_lost_response_does_not_fail_the_upload(
    moto: Moto, bucket: str, faulty: FaultyS3, data: bytes, operation: str
) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)
    faulty.fail("lose_answer", operation, times=1)

    assert store.checksum_matches(NAME, put(store, data)) is True
    assert uploads(moto, bucket) == []


@pytest.mark.parametrize("data", [SMALL, LARGE], ids=["in one request", "in parts"])
def test_service_without_conditional_writes_works(moto: Moto, bucket: str, faulty: FaultyS3, data: bytes) -> None:
    faulty.refusal = lambda _operation, header: (501, "NotImplemented", "No") if header == "if-none-match" else None
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)

    assert store.checksum_matches(NAME, put(store, data)) is True
    assert content(store) == data


@pytest.mark.parametrize(
    ("kind", "expected_message"),
    [
        ("unavailable", r"503 ServiceUnavailable: .* \(tried 2 times\)\. The service is overloaded or unavailable"),
        ("slow_down", r"503 SlowDown: Please reduce your request rate \(tried 2 times\)\. The service is overloaded"),
        ("denied", r"403 AccessDenied: .*permissions in docs/reference/backup-rules\.md"),
        ("expired", r"400 ExpiredToken: .*Check that the credentials are valid and have not expired"),
        ("hang", r"got no response: .*Check endpoint_url, region, network and firewall"),
        ("cut", r"got no response: .*Check endpoint_url, region, network and firewall"),
    ],
)
@pytest.mark.parametrize(("operation", "part"), [("PutObject", None), ("UploadPart", 2)])
def test_persistent_fault_fails_in_bounded_time_and_leaves_nothing(
    moto: Moto, bucket: str, faulty: FaultyS3, kind: str, expected_message: str, operation: str, part: int | None
) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint, timeout=4 if kind == "hang" else 20, retries=1)
    faulty.fail(kind, operation, part)

    message = put_expecting_error(store, SMALL if operation == "PutObject" else LARGE)

    part_suffix = f" (part {part})" if part else ""
    start = f"Cannot upload {NAME}{part_suffix} in s3://{bucket}/{PREFIX} at {faulty.endpoint}: {operation} "
    assert message.startswith(start)
    assert re.search(expected_message, message), message
    faulty.heal()
    assert_nothing_is_left(moto, bucket, store)
    assert store.checksum_matches(NAME, put(store, SMALL)) is True


def test_upload_interrupted_by_an_outage_is_cleaned_up_later(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint, retries=0)
    faulty.fail("cut", "UploadPart", part=2)
    faulty.fail("unavailable", "AbortMultipartUpload")

    assert "(part 2)" in put_expecting_error(store, LARGE)

    faulty.heal()
    assert uploads(moto, bucket) == [f"{PREFIX}/{NAME}"]
    assert store.list_snapshots() == []
    (cleaned,) = store.clean(timedelta(hours=1))
    assert f"unfinished upload of s3://{bucket}/{PREFIX}/{NAME}" in cleaned
    assert_nothing_is_left(moto, bucket, store)
    assert store.clean(timedelta(hours=1)) == []


def test_cleanup_keeps_unrelated_uploads(moto: Moto, bucket: str) -> None:
    unrelated_keys = [f"{PREFIX}/deeper/{NAME}", f"{PREFIX}/film.mkv", f"{PREFIX}-2/{NAME}", NAME]
    for key in unrelated_keys:
        moto.s3().create_multipart_upload(Bucket=bucket, Key=key)

    assert make_store(moto, bucket).clean(timedelta(0)) == []
    assert sorted(uploads(moto, bucket)) == sorted(unrelated_keys)


def test_interrupted_download_raises_and_aborts_its_upload(moto: Moto, bucket: str) -> None:
    store = make_store(moto, bucket)

    def stream() -> None:
        with store.writer(NAME) as writer:
            writer.write(LARGE)
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        stream()
    assert_nothing_is_left(moto, bucket, store)


def test_checksum_detects_corruption_in_transit(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    # Real S3 would reject the part immediately because of the request checksum, which moto does not verify.
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)
    faulty.fail("corrupt", "UploadPart", part=2)

    assert store.checksum_matches(NAME, put(store, LARGE)) is False


def test_checksum_detects_a_replaced_object(moto: Moto, bucket: str) -> None:
    store = make_store(moto, bucket)
    sha256 = put(store, SMALL)
    assert store.checksum_matches(NAME, hashlib.sha256(b"other").hexdigest()) is False

    moto.s3().put_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}", Body=SMALL[::-1], ChecksumAlgorithm="SHA256")
    assert store.checksum_matches(NAME, sha256) is False
    moto.s3().put_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}", Body=b"short")
    assert store.checksum_matches(NAME, sha256) is False
    moto.s3().delete_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}")
    assert store.checksum_matches(NAME, sha256) is False


def test_checksum_result_is_unknown_without_a_stored_checksum(moto: Moto, bucket: str) -> None:
    store = make_store(moto, bucket)
    sha256 = put(store, SMALL)
    moto.s3().put_object(Bucket=bucket, Key=f"{PREFIX}/{NAME}", Body=SMALL, ContentType="no/checksum")
    moto.s3().copy_object(
        Bucket=bucket, Key=f"{PREFIX}/{OLD}", CopySource={"Bucket": bucket, "Key": f"{PREFIX}/{NAME}"}
    )

    assert store.checksum_matches(OLD, sha256) is None


def test_truncated_read_fails(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)
    put(store, LARGE)
    faulty.fail("cut", "GetObject")

    with pytest.raises(FileError, match=rf"Cannot read {NAME} in s3://{bucket}/{PREFIX} at .*: GetObject got no"):
        content(store)


@pytest.mark.usefixtures("default_parts")
def test_slow_connection_does_not_time_out(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    """An 8 MiB part takes longer than the 5 s connect timeout."""
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint, retries=0, timeout=30)
    faulty.rate = 1024 * 1024
    faulty.fail("slow", "UploadPart", part=1)

    assert store.checksum_matches(NAME, put(store, os.urandom(8 * 2**20 + 1))) is True
    assert [request for request in faulty.seen if request.startswith("UploadPart")] == ["UploadPart 1", "UploadPart 2"]


def test_missing_snapshot_or_bucket_is_reported(moto: Moto, bucket: str) -> None:
    store = make_store(moto, bucket)
    with pytest.raises(FileError, match=f"Cannot read {NAME} .* 404 NoSuchKey.*List the snapshots in this store"):
        content(store)
    missing_store = make_store(moto, "there-is-no-such-bucket")
    for operation in (
        missing_store.list_snapshots,
        missing_store.list_weaknesses,
        lambda: missing_store.clean(timedelta(0)),
    ):
        with pytest.raises(FileError, match=r"404 NoSuchBucket.*Create the bucket, or correct the bucket"):
            operation()
    assert "404 NoSuchBucket" in put_expecting_error(missing_store, SMALL)


def test_error_names_the_unreachable_endpoint(moto: Moto, bucket: str, closed_address: str) -> None:
    store = make_store(moto, bucket, endpoint_url=f"http://{closed_address}", retries=0)
    with pytest.raises(
        FileError, match=f"at http://{closed_address}: ListObjectsV2 got no response: .*Check endpoint_url"
    ):
        store.list_snapshots()


def test_warns_about_missing_bucket_settings(moto: Moto, bucket: str) -> None:
    warnings = "\n".join(
        make_store(
            moto, bucket, vault_region=moto.region, object_lock_mode="GOVERNANCE", object_lock_days=1
        ).list_weaknesses()
    )

    for phrase in (
        "versioning is not enabled",
        "object_lock_mode GOVERNANCE will be refused",
        "default encryption is not enabled",
    ):
        assert phrase in warnings
    assert "public access is not blocked (BlockPublicAcls, IgnorePublicAcls," in warnings


def test_fully_configured_bucket_has_no_warnings(moto: Moto) -> None:
    bucket = moto.create_bucket(f"stores-{next(_numbers)}", locked=True)
    s3 = moto.s3()
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms"}}
    s3.put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})
    block = dict.fromkeys(("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets"), True)
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration=block)

    assert make_store(moto, bucket, vault_region="eu-north-1").list_weaknesses() == []
    assert [
        "one outage can affect both" in warning
        for warning in make_store(moto, bucket, vault_region=moto.region).list_weaknesses()
    ] == [True]
    (region_warning,) = make_store(moto, bucket, region="us-west-2").list_weaknesses()
    assert f"the bucket is in {moto.region}, but the region option is us-west-2" in region_warning


VERSIONS, MARKERS = "NoncurrentVersionExpiration", "ExpiredObjectDeleteMarker"


@pytest.mark.parametrize(
    ("change", "missing"),
    [
        (None, [VERSIONS, MARKERS]),
        ({}, []),
        ({"Expiration": {"Days": 30}}, []),
        ({"Expiration": {MARKERS: False}}, [MARKERS]),
        ({"Status": "Disabled"}, [VERSIONS, MARKERS]),
        ({"Filter": {"Prefix": "log/"}}, [VERSIONS, MARKERS]),
        ({"Filter": {"And": {"Prefix": PREFIX, "Tags": [{"Key": "a", "Value": "b"}]}}}, [VERSIONS, MARKERS]),
    ],
)
def test_warns_if_deleted_objects_stay(moto: Moto, change, missing) -> None:
    bucket = moto.create_bucket(f"stores-{next(_numbers)}", versioned=True)
    if change is not None:
        actions = {VERSIONS: {"NoncurrentDays": 7}, "Expiration": {MARKERS: True}}
        rule = {"Status": "Enabled", "Filter": {"Prefix": PREFIX}, **actions, **change}
        moto.s3().put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    warnings = str(list_bucket_warnings(make_store(moto, bucket)))
    assert [name for name in (VERSIONS, MARKERS) if name in warnings] == missing


def test_only_warns_if_bucket_checks_are_denied(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint, retries=0)
    faulty.fail("denied")
    warnings = store.list_weaknesses()
    assert len(warnings) == 5
    assert all("cannot check" in warning and "403 AccessDenied" in warning for warning in warnings)

    faulty.heal()
    faulty.fail("unavailable")
    with pytest.raises(FileError, match="503"):
        store.list_weaknesses()


def test_error_names_the_object_lock_that_blocks_a_deletion(moto: Moto, bucket: str, faulty: FaultyS3) -> None:
    store = make_store(moto, bucket, endpoint_url=faulty.endpoint)
    put(store, SMALL)
    faulty.fail("locked", "DeleteObject")
    with pytest.raises(
        FileError, match=r"Cannot delete .*Object lock protects the object: wait until the lock expires"
    ):
        store.delete(NAME)
    assert content(store) == SMALL


def test_only_credentials_are_read_from_the_environment(moto: Moto, bucket: str, closed_address: str) -> None:
    """Ignore proxy and endpoint variables. Use a separate process, because botocore reads the environment once."""
    options = {"type": "s3", "bucket": bucket, "endpoint_url": moto.endpoint, "region": moto.region}
    code = (
        "import json, sys\n"
        "from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store\n"
        "store = open_store(json.loads(sys.argv[1]))\n"
        "with store.writer(sys.argv[2]) as writer:\n"
        "    writer.write(b'data')\n"
    )
    unreachable_url = f"http://{closed_address}"
    environment = {
        **moto.environment,
        "PYTHONPATH": os.pathsep.join(sys.path),
        "AWS_ENDPOINT_URL": unreachable_url,
        "AWS_ENDPOINT_URL_S3": unreachable_url,
        "HTTP_PROXY": unreachable_url,
        "http_proxy": unreachable_url,
    }
    subprocess.run([sys.executable, "-c", code, json.dumps(options), NAME], env=environment, check=True, timeout=60)

    assert moto.s3().get_object(Bucket=bucket, Key=NAME)["Body"].read() == b"data"


PROGRAM_SHA256 = hashlib.sha256(b"program").hexdigest()
PROGRAM_KEY = f"{PREFIX.strip('/')}/server-files/{PROGRAM_SHA256}-1.snap"


def test_an_archived_program_is_reported_and_replaced(moto: Moto, bucket: str) -> None:
    options, warnings = make_options(moto, bucket, storage_class="GLACIER"), []
    server_files.upload(spec(options), io.BytesIO(b"program"), PROGRAM_SHA256, pytest.fail)
    # This simulates a lifecycle rule.
    moto.s3().put_object(Bucket=bucket, Key=PROGRAM_KEY, Body=b"program", StorageClass="GLACIER")
    assert not server_files.keep(spec(options), PROGRAM_SHA256, "", warnings.append)
    assert len(warnings) == 1
    assert server_files.upload(spec(options), io.BytesIO(b"program"), PROGRAM_SHA256, warnings.append)
    server_files.download([spec(options)], PROGRAM_SHA256, 7, None)


def test_the_lock_of_a_program_grows_and_never_shrinks(lab: Lab) -> None:
    server = lab.seaweedfs
    bucket = server.create_bucket(f"stores-{next(_numbers)}", locked=True)
    options = make_options(
        server, bucket, object_lock_mode="COMPLIANCE", object_lock_days=14, server_side_encryption="none"
    )
    server_files.upload(spec(options), io.BytesIO(b"program"), PROGRAM_SHA256, pytest.fail)
    assert server_files.keep(spec({**options, "object_lock_days": 30}), PROGRAM_SHA256, "", pytest.fail)
    assert not server_files.upload(spec(options), io.BytesIO(b"program"), PROGRAM_SHA256, pytest.fail)
    lock = server.s3().get_object_retention(Bucket=bucket, Key=PROGRAM_KEY)["Retention"]
    assert lock["RetainUntilDate"] > datetime.now(timezone.utc) + timedelta(days=29)
