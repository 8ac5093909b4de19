# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the S3 store with simulated services that differ from AWS, and with AWS settings in the environment."""

from __future__ import annotations

from datetime import timedelta
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import list_copies
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_client, s3_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from botocore.exceptions import SSLError
from botocore.stub import Stubber
from unit.vault.stores.test_s3_store import NAME, NOW, OPTIONS, client, expect_no_object, make_entry, make_store, stub

__all__ = ["client", "stub"]

KEY = "arn:aws:kms:eu-central-1:111122223333:key/1234"
LOCK = {"object_lock_mode": "COMPLIANCE", "object_lock_days": 2, "server_side_encryption": "none"}
LOCKED = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": NOW + timedelta(days=2)}


def put(store: S3Store) -> S3Store:
    with store.writer(NAME) as writer:
        writer.write(b"data")
    return store


def make_written_store(client: Any, stub: Stubber, **options: Any) -> S3Store:
    expect_no_object(stub)
    stub.add_response("put_object", {})
    return put(make_store(client, **options))


@pytest.mark.parametrize(("refusals", "algorithm"), [(0, "sha256"), (1, "crc32"), (2, "md5"), (3, "none")])
def test_uses_the_first_accepted_checksum(client: Any, stub: Stubber, refusals: int, algorithm: str) -> None:
    expect_no_object(stub)
    for _unused in range(2 * refusals):  # With and without If-None-Match.
        stub.add_client_error("put_object", "NotImplemented", http_status_code=501)
    stub.add_response("put_object", {})
    store = put(make_store(client))
    stub.add_response("head_object", {"ContentLength": 4, "ETag": '"not an MD5"'})

    assert store.upload_checksum == algorithm
    sha256 = "3a6eb0790f39ac87c94f3856b2dd2c5d110e6811602261a9a923d3bb23adc8b7"
    assert store.checksum_matches(NAME, sha256) is None


def test_unrecognized_refusal_names_the_requested_protection(client: Any, stub: Stubber) -> None:
    expect_no_object(stub)
    for _request in range(8):
        stub.add_client_error("put_object", "InvalidRequest", http_status_code=400)
    with pytest.raises(FileError, match=r"The request also set ObjectLockMode=COMPLIANCE\.$"):
        put(make_store(client, **LOCK))


@pytest.mark.parametrize(("code", "option"), [("BadDigest", "auto"), ("ExpiredToken", "auto"), ("Other", "sha256")])
def test_does_not_weaken_the_checksum(client: Any, stub: Stubber, code: str, option: str) -> None:
    expect_no_object(stub)
    for _request in range(2 if code == "Other" else 1):
        stub.add_client_error("put_object", code, http_status_code=400)
    with pytest.raises(FileError, match=code):
        put(make_store(client, checksum=option))


def test_server_error_names_the_checksum_option(client: Any, stub: Stubber) -> None:
    expect_no_object(stub)
    stub.add_client_error("put_object", "InternalError", http_status_code=500)
    with pytest.raises(FileError, match=r"InternalError.*checksum: none"):
        put(make_store(client))


@pytest.mark.parametrize(("code", "status"), [("MalformedXML", 400), ("InternalError", 500)])
def test_completes_without_checksums_if_necessary(client, stub, monkeypatch, code, status) -> None:
    monkeypatch.setattr(s3_upload, "PART", 3)
    expect_no_object(stub)
    stub.add_response("create_multipart_upload", {"UploadId": "id"})
    for tag in "ab":
        stub.add_response("upload_part", {"ETag": tag})
    for _request in range(2 if status == 400 else 1):
        stub.add_client_error("complete_multipart_upload", code, http_status_code=status)
    parts = {"Parts": [{"PartNumber": 1, "ETag": "a"}, {"PartNumber": 2, "ETag": "b"}]}
    request = {"Bucket": "backups", "Key": f"eu/{NAME}", "UploadId": "id", "MultipartUpload": parts}
    stub.add_response("complete_multipart_upload", {}, {**request, "IfNoneMatch": "*"})
    put(make_store(client))


@pytest.mark.parametrize("signal", [{"IsTruncated": True}, {"MaxKeys": 1}])
def test_continues_a_listing_that_has_no_continuation_token(client: Any, stub: Stubber, signal: dict[str, Any]) -> None:
    stub.add_response("list_objects_v2", {"Contents": [make_entry("a.snap")], **signal})
    request = {"Bucket": "backups", "Prefix": "eu/", "Delimiter": "/", "Marker": "eu/a.snap"}
    stub.add_response("list_objects", {"Contents": [make_entry(NAME)], "IsTruncated": False}, request)
    assert len(make_store(client).list_snapshots()) == 2


def test_lists_with_version_1_if_version_2_is_refused(client: Any, stub: Stubber) -> None:
    stub.add_client_error("list_objects_v2", "NotImplemented", http_status_code=501)
    stub.add_response("list_objects", {"Contents": [make_entry("recovery-lock-a.snap.json")], "IsTruncated": False})
    assert make_store(client).list_locks() == ["recovery-lock-a.snap"]


@pytest.mark.parametrize("page", [{"IsTruncated": True}, {}])
def test_refuses_a_listing_without_an_end(client: Any, stub: Stubber, page: dict[str, Any]) -> None:
    stub.add_response("list_objects_v2", page)
    with pytest.raises(FileError, match="ListObjectsV2 returned an invalid response"):
        make_store(client).list_snapshots()


@pytest.mark.parametrize(
    ("options", "head", "problem"),
    [
        ({"server_side_encryption": "AES256"}, {}, "is AES256, but the service reports none"),
        ({"server_side_encryption": "aws:kms"}, {"ServerSideEncryption": "AES256"}, "reports AES256"),
        ({"kms_key_id": "ours"}, {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "key/other"}, "reports key/other"),
        ({"kms_key_id": "ours"}, {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "not-ours"}, "reports not-ours"),
        (LOCK, {**LOCKED, "ObjectLockMode": "GOVERNANCE"}, "reports GOVERNANCE"),
        (LOCK, {**LOCKED, "ObjectLockRetainUntilDate": NOW}, "must last until 2026-11-26"),
    ],
)
def test_missing_protection_fails_or_is_a_note(
    client: Any, stub: Stubber, options: Any, head: Any, problem: str
) -> None:
    strict = make_written_store(client, stub, **options)
    lenient = make_written_store(client, stub, **options, on_missing_protection="warn")
    for _unused in range(2):
        stub.add_response("head_object", head)
    with pytest.raises(FileError, match=problem):
        strict.check_protection(NAME)
    [note] = lenient.check_protection(NAME)
    assert isinstance(note, Note)
    assert problem in note.text


def test_missing_default_encryption_and_storage_class_are_warnings(client: Any, stub: Stubber) -> None:
    store = make_written_store(client, stub, storage_class="GLACIER_IR")
    stub.add_response("head_object", {})
    assert len(store.check_protection(NAME)) == 2


@pytest.mark.parametrize(("status", "count"), [(200, 0), (403, 1), (500, 0)])
@pytest.mark.parametrize("options", [{}, {"kms_key_id": "alias/a"}, {"server_side_encryption": "none"}])
def test_a_key_of_another_account_is_only_a_warning(client, stub, options, status, count) -> None:
    store = make_written_store(client, stub, **options, on_missing_protection="fail")
    stub.add_response("head_object", {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": KEY})
    request = {"Bucket": "backups", "Key": f"eu/{NAME}", "ExpectedBucketOwner": "111122223333"}
    if status == 200:
        stub.add_response("head_object", {}, request)
    else:
        stub.add_client_error("head_object", str(status), http_status_code=status, expected_params=request)
    assert [KEY in one.text for one in store.check_protection(NAME)] == [True] * count


@pytest.mark.parametrize(
    ("default_key", "options", "warns"),
    [
        (None, {}, True),
        (None, {"server_side_encryption": "none"}, True),
        (None, {"server_side_encryption": "none", "endpoint_url": "https://s3.example"}, False),
        (KEY, {}, True),
        (KEY, {"kms_key_id": "alias/a"}, True),
        (KEY, {"kms_key_id": "1234"}, False),
        (KEY, {"server_side_encryption": "none"}, False),
        # These are the choices of protect_vault.
        (None, {"server_side_encryption": "AES256"}, False),
        (KEY, {"server_side_encryption": "AES256"}, False),
        (KEY, {"kms_key_id": KEY}, False),
        ("alias/a", {"kms_key_id": "alias/a"}, False),
    ],
)
def test_default_encryption_is_compared_with_the_options(client, stub, default_key, options, warns) -> None:
    default = {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": default_key} if default_key else {"SSEAlgorithm": "AES256"}
    rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": default}]}
    for operation in ("head_bucket", "get_bucket_versioning", "get_object_lock_configuration"):
        stub.add_response(operation, {})
    stub.add_response("get_bucket_encryption", {"ServerSideEncryptionConfiguration": rules})
    stub.add_response("get_public_access_block", {})
    assert any("default" in warning for warning in make_store(client, **options).list_weaknesses()) is warns


def test_distinguishes_a_missing_lock_from_an_unreadable_lock(client: Any, stub: Stubber) -> None:
    store = make_written_store(client, stub, **LOCK)
    for code, status in (("AccessDenied", 403), ("NoSuchObjectLockConfiguration", 404)):
        stub.add_response("head_object", {})
        stub.add_client_error("get_object_retention", code, http_status_code=status)
    [unconfirmed] = store.check_protection(NAME)
    assert isinstance(unconfirmed, OpenPoint)
    assert "s3:GetObjectRetention" in unconfirmed.text
    with pytest.raises(FileError, match="is COMPLIANCE, but the service reports none"):
        store.check_protection(NAME)


def test_reading_an_archived_object_raises_refused_error(client: Any, stub: Stubber) -> None:
    stub.add_client_error("get_object", "InvalidObjectState", http_status_code=403)
    with pytest.raises(RefusedError), make_store(client).reader(NAME):
        pass


def test_finds_a_snapshot_without_a_manifest_and_without_a_listing(client: Any, stub: Stubber) -> None:
    stub.add_client_error("list_objects_v2", "AccessDenied", http_status_code=403)
    stub.add_response("head_object", {"ContentLength": 4, "LastModified": NOW})
    stub.add_client_error("head_object", "403", http_status_code=403)
    stub.add_client_error("get_object", "AccessDenied", http_status_code=403)
    (copy,), unreachable = list_copies([make_store(client)], NAME)
    assert (copy.entry.size, copy.entry.has_manifest, copy.manifest(), unreachable) == (4, False, None, [])


def test_ignores_aws_settings_in_the_environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    config = tmp_path / "config"
    config.write_text(
        "[default]\nca_bundle = /other.pem\ns3 =\n  use_accelerate_endpoint = true\n  signature_version = s3\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    for name in ("AWS_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "SSL_CERT_FILE"):
        monkeypatch.setenv(name, str(config))
    for name in ("AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT"):
        monkeypatch.setenv(name, "true")
    monkeypatch.setenv("AWS_PROFILE", "there-is-none")
    for options in (OPTIONS, {**OPTIONS, "profile": "default"}):
        client = s3_client.make_client({**options, "endpoint_url": "https://minio.example"}, timeout=1, retries=0)
        url = client.generate_presigned_url("get_object", {"Bucket": "backups", "Key": "key"})
        assert url.startswith("https://minio.example/backups/key?X-Amz-Algorithm=AWS4")


@pytest.mark.parametrize(
    ("code", "status", "reason", "advice"),
    [
        ("Whatever", 400, "because", ""),
        ("NotImplemented", 501, "Unknown header", ""),
        ("InternalError", 500, "Oops", ""),
        ("InvalidArgument", 400, "Invalid object lock date", ""),
        ("InvalidRequest", 400, "Bucket is missing Object Lock Configuration", "Enable object lock for the bucket"),
    ],
)
def test_advises_only_on_recognized_errors(
    client: Any, stub: Stubber, code: str, status: int, reason: str, advice: str
) -> None:
    stub.add_client_error("put_object", code, reason, status)
    with pytest.raises(FileError) as caught:
        s3_client.Bucket(OPTIONS, client).send("put_object", "upload it", Key="key", Body=BytesIO())
    assert str(caught.value).split(f"{status} {code}: {reason}.")[1].partition(",")[0].strip() == advice


@pytest.mark.parametrize(
    ("reason", "ending"),
    [
        ("certificate has expired", "has expired. Renew it."),
        ("Hostname mismatch", "that the certificate lists."),
        ("unable to get local issuer certificate", "Set ca_cert to the CA that issued it."),
        ("WRONG_VERSION_NUMBER", "WRONG_VERSION_NUMBER."),
    ],
)
def test_tls_advice_matches_the_cause(client: Any, reason: str, ending: str) -> None:
    error = SSLError(endpoint_url="https://minio.example", error=reason)
    assert str(s3_client.Bucket(OPTIONS, client)._explain(error, "read it", "get_object")).endswith(ending)


@pytest.mark.parametrize(
    ("reason", "advice"),
    [
        ("unable to get local issuer certificate", "AWS_CA_BUNDLE, REQUESTS_CA_BUNDLE and ca_bundle"),
        ("[X509: NO_CERTIFICATE_OR_CRL_FOUND] no certificate or crl found", "Set ca_cert to a PEM file"),
        ("[Errno 21] Is a directory", "Set ca_cert to a PEM file"),
    ],
)
def test_tls_advice_explains_which_ca_file_is_used(client: Any, reason: str, advice: str) -> None:
    error = SSLError(endpoint_url="https://minio.example", error=reason)
    assert advice in str(s3_client.Bucket(OPTIONS, client)._explain(error, "read it", "get_object"))


@pytest.mark.parametrize("missing", [f"{NAME}.json", NAME])
def test_deleting_a_missing_object_succeeds(client: Any, stub: Stubber, missing: str) -> None:
    for name in (f"{NAME}.json", NAME):
        request = {"Bucket": "backups", "Key": f"eu/{name}"}
        if name == missing:
            stub.add_client_error("delete_object", "NoSuchKey", http_status_code=404, expected_params=request)
        else:
            stub.add_response("delete_object", {}, request)
    make_store(client).delete(NAME)
    stub.assert_no_pending_responses()


def test_deleting_in_a_missing_bucket_fails(client: Any, stub: Stubber) -> None:
    stub.add_client_error("delete_object", "NoSuchBucket", http_status_code=404)
    with pytest.raises(FileError, match="NoSuchBucket"):
        make_store(client).delete(NAME)


def test_missing_kms_is_not_a_checksum_problem(client: Any, stub: Stubber) -> None:
    expect_no_object(stub)
    reason = "Server side encryption specified but KMS is not configured"
    stub.add_client_error("put_object", "NotImplemented", reason, 501)
    with pytest.raises(FileError, match=r"set server_side_encryption to none and remove kms_key_id\.$"):
        put(make_store(client))


@pytest.mark.parametrize(
    ("code", "reason", "advice"),
    [
        ("AccessDenied", "Cannot download file, download bandwidth cap exceeded", "Raise the usage cap"),
        ("InvalidObjectState", "Not valid for the storage class", "both the snapshot and its manifest"),
    ],
)
def test_refused_download_has_matching_advice(client: Any, stub: Stubber, code: str, reason: str, advice: str) -> None:
    stub.add_client_error("get_object", code, reason, 403)
    with pytest.raises(RefusedError, match=advice):
        make_store(client).read_manifest(NAME)


def test_one_unfinished_upload_does_not_prevent_the_removal_of_the_next(client: Any, stub: Stubber) -> None:
    prefix = make_entry("")["Key"]
    uploads = [{"Key": prefix + name, "UploadId": "1", "Initiated": NOW} for name in ("a" * 300 + NAME, NAME, NAME)]
    stub.add_response("list_multipart_uploads", {"IsTruncated": False, "Uploads": uploads})
    stub.add_client_error("abort_multipart_upload", "AccessDenied", http_status_code=403)
    stub.add_response("abort_multipart_upload", {})
    with pytest.raises(RefusedError):
        make_store(client).clean(timedelta(0))
    stub.assert_no_pending_responses()


def test_upload_without_an_id_is_an_error_of_the_store(client: Any, stub: Stubber) -> None:
    expect_no_object(stub)
    stub.add_response("create_multipart_upload", {})
    with pytest.raises(FileError, match="it has no UploadId"), make_store(client).writer(NAME) as writer:
        writer.write(bytes(s3_upload.PART + 1))


def test_key_outside_the_prefix_does_not_make_the_bucket_look_empty(client: Any, stub: Stubber) -> None:
    stub.add_response("list_objects_v2", {"IsTruncated": False, "Contents": [{**make_entry(NAME), "Key": "%76ault"}]})
    with pytest.raises(FileError, match="does not begin with the prefix"):
        make_store(client).list_snapshots()
