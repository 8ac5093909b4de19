# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the requests of the S3 snapshot store with botocore's stub."""

from __future__ import annotations

import re
import socket
import sys
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from io import BytesIO
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import (
    TRANSPORT,
    Bucket,
    make_client,
    timestamp,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_lock import DefaultLock
from botocore import utils
from botocore.awsrequest import AWSResponse
from botocore.response import StreamingBody
from botocore.stub import ANY, Stubber
from lab.stores import open_store
from urllib3 import HTTPResponse

NOW = datetime(2026, 11, 24, 6, 0, tzinfo=timezone.utc)
NAME = "vault-20261124T053000Z.snap"
OPTIONS = {"bucket": "backups", "prefix": "/eu/", "region": "eu-central-1", "access_key": "a", "secret_key": "s"}
MIB = 2**20


def answer_requests(client: Any, answer: Any) -> None:
    """Replace the client's transport, so that no request leaves this process."""
    client.meta.events.unregister("before-send.s3", unique_id=TRANSPORT)
    client.meta.events.register("before-send.s3", answer)


@pytest.fixture(scope="module")
def client() -> Any:
    return make_client(OPTIONS, timeout=1, retries=0)


@pytest.fixture
def stub(client: Any) -> Iterator[Stubber]:
    """Return a stub that expects the configured requests in this order."""
    with Stubber(client) as stub:
        yield stub
        stub.assert_no_pending_responses()


def make_store(client: Any, **options: Any) -> S3Store:
    return S3Store({**OPTIONS, **options}, client, now=lambda: NOW)


def make_entry(name: str, size: int = 5) -> dict[str, Any]:
    return {"Key": f"eu/{name}", "Size": size, "LastModified": NOW}


def expect_no_object(stub: Stubber) -> None:
    stub.add_response(
        "list_objects_v2", {"IsTruncated": False}, {"Bucket": "backups", "Prefix": f"eu/{NAME}", "MaxKeys": 1}
    )


def test_error_names_an_unreachable_proxy_without_its_password() -> None:
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    options = {**OPTIONS, "proxies": {"https": f"http://user:pass@127.0.0.1:{port}"}}
    bucket = Bucket({**options, "retries": 0, "timeout": 1})
    with pytest.raises(FileError) as caught:
        bucket.send("head_bucket", "reach the bucket")
    error = str(caught.value)
    assert f"through the proxy 127.0.0.1:{port}: " in error
    assert "Correct or remove this destination's proxies" in error
    assert "pass" not in error


def test_lists_all_pages(client: Any, stub: Stubber) -> None:
    request = {"Bucket": "backups", "Prefix": "eu/", "Delimiter": "/"}
    first = [
        make_entry("vault-20261123T053000Z.snap"),
        make_entry("vault-20261123T053000Z.snap.json"),
        make_entry(NAME, 9),
    ]
    second = [
        make_entry(f"{NAME}.json"),
        make_entry("other.txt"),
        make_entry(".hidden.snap"),
        make_entry("manual.snap"),
    ]
    stub.add_response(
        "list_objects_v2", {"Contents": first, "IsTruncated": True, "NextContinuationToken": "t"}, request
    )
    stub.add_response("list_objects_v2", {"Contents": second}, {**request, "ContinuationToken": "t"})

    snapshots = make_store(client).list_snapshots()

    assert [(stored.name, stored.size, stored.has_manifest) for stored in snapshots] == [
        (NAME, 9, True),
        ("vault-20261123T053000Z.snap", 5, True),
        ("manual.snap", 5, False),
    ]


def test_stops_at_a_repeated_page(client: Any, stub: Stubber) -> None:
    for _unused in range(2):
        stub.add_response("list_objects_v2", {"IsTruncated": True, "NextContinuationToken": "t"}, None)

    with pytest.raises(FileError, match=r"Cannot list the snapshots in s3://backups/eu at .*ListObjectsV2"):
        make_store(client).list_snapshots()


def test_aborts_only_old_uploads_of_snapshots_under_the_prefix(client: Any, stub: Stubber) -> None:
    def upload(name: str, age: int) -> dict[str, Any]:
        return {"Key": f"eu/{name}", "UploadId": name, "Initiated": NOW - timedelta(hours=age)}

    uploads = [
        upload(NAME, 25),
        upload("vault-20261123T070000Z.snap", 23),
        upload("cron.snap", 99),
        upload("film.mkv", 99),
        upload("deeper/vault.snap", 99),
    ]
    request = {"Bucket": "backups", "Prefix": "eu/"}
    stub.add_response(
        "list_multipart_uploads",
        {"Uploads": uploads, "IsTruncated": True, "NextKeyMarker": "k", "NextUploadIdMarker": "u"},
        request,
    )
    stub.add_response("abort_multipart_upload", {}, {"Bucket": "backups", "Key": f"eu/{NAME}", "UploadId": NAME})
    stub.add_response(
        "list_multipart_uploads",
        {"Uploads": [upload("vault-20261122T060000Z.snap", 48)]},
        {**request, "KeyMarker": "k", "UploadIdMarker": "u"},
    )
    # Another process has aborted this upload.
    stub.add_client_error("abort_multipart_upload", "NoSuchUpload", http_status_code=404)

    cleaned = make_store(client).clean(timedelta(days=1))

    assert cleaned == [
        f"unfinished upload of s3://backups/eu/{NAME}, started 2026-11-23 05:00Z",
        "unfinished upload of s3://backups/eu/vault-20261122T060000Z.snap, started 2026-11-22 06:00Z",
    ]


def test_upload_has_checksums_and_the_configured_attributes(client: Any, stub: Stubber) -> None:
    attributes = {
        "ServerSideEncryption": "aws:kms",
        "SSEKMSKeyId": "key",
        "StorageClass": "GLACIER_IR",
        "Tagging": "a=b%20c&d=e",
        "ObjectLockMode": "COMPLIANCE",
        "ObjectLockRetainUntilDate": NOW + timedelta(days=30),
        "ContentType": "application/gzip",
    }
    expect_no_object(stub)
    upload = {"Bucket": "backups", "Key": f"eu/{NAME}"}
    stub.add_response(
        "create_multipart_upload", {"UploadId": "id"}, {**upload, "ChecksumAlgorithm": "SHA256", **attributes}
    )
    upload["UploadId"] = "id"
    stub.add_response(
        "upload_part",
        {"ETag": "one"},
        # sha256 of 8 MiB of zero bytes.
        {**upload, "PartNumber": 1, "Body": ANY, "ChecksumSHA256": "La6x82CVtEsxhBCz9Oi12Yncx7sCPRQmxJLasKMFPnQ="},
    )
    stub.add_client_error("upload_part", "AccessDenied", http_status_code=403)
    options = {
        "kms_key_id": "key",
        "storage_class": "GLACIER_IR",
        "tags": {"a": "b c", "d": "e"},
        "object_lock_mode": "COMPLIANCE",
        "object_lock_days": 30,
    }
    s3_store = make_store(client, **options)
    bucket = s3_store._bucket
    stub.add_response("abort_multipart_upload", {}, upload)
    bucket.without_retries = lambda: bucket  # type: ignore[method-assign]

    def stream() -> None:
        with s3_store.writer(NAME) as writer:
            writer.write(bytes(8 * MIB))
            writer.write(b"1")

    with pytest.raises(FileError, match=rf"Cannot upload {NAME} \(part 2\) .*403 AccessDenied"):
        stream()


class PartCounter:
    """A bucket that records the size of each part."""

    label = "s3://backups"

    def __init__(self, **options: Any) -> None:
        self.options = {"checksum": "none", **options}
        self.sizes: list[int] = []

    def send(self, operation: str, action: str, **arguments: Any) -> dict[str, Any]:
        if operation == "upload_part":
            self.sizes.append(len(arguments["Body"].read()))
        return {"UploadId": "id", "ETag": "tag"}


@pytest.mark.slow
def test_all_parts_have_the_same_size_up_to_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Cloudflare R2 refuses to complete an upload with parts of different sizes."""
    monkeypatch.setattr(s3_upload, "PART", 2)
    bucket: Any = PartCounter()
    upload = s3_upload.Upload(bucket, "key", "name", {})
    upload.write(bytes(20_000))
    upload.finish()

    assert bucket.sizes == [2] * 10_000
    with pytest.raises(FileError, match=r"more than 10,000 parts.*Increase part_size_mib"):
        upload.write(b"x")


def test_part_size_is_an_option() -> None:
    bucket: Any = PartCounter(part_size_mib=5)
    upload = s3_upload.Upload(bucket, "key", "name", {})
    upload.write(bytes(6 * MIB))
    upload.finish()

    assert bucket.sizes == [5 * MIB, MIB]
    with pytest.raises(FileError, match=r"sets part_size_mib to 4\. The minimum is 5"):
        open_store({**OPTIONS, "type": "s3", "part_size_mib": 4})


def test_parts_have_the_same_size_for_any_block_size(monkeypatch: pytest.MonkeyPatch) -> None:
    sent_parts: list[bytes] = []

    class Bucket:
        options = OPTIONS

        def send(self, operation: str, action: str, **arguments: Any) -> dict[str, Any]:
            if operation == "upload_part":
                sent_parts.append(arguments["Body"].read())
            return {"UploadId": "id", "ETag": "tag"}

    monkeypatch.setattr(s3_upload, "PART", 10)
    upload = s3_upload.Upload(Bucket(), "key", "name", {})  # type: ignore[arg-type]
    data = bytes(range(47))
    for start, end in ((0, 3), (3, 3), (3, 36), (36, 40), (40, 47)):
        upload.write(data[start:end])
    written = upload.finish()

    assert sorted(sent_parts) == [data[start : start + 10] for start in range(0, 47, 10)]
    assert (written.size, written.single_part) == (47, False)


def test_checksum_is_unknown_if_the_service_does_not_report_it(client: Any, stub: Stubber) -> None:
    s3_store = make_store(client)
    sha256 = "3a6eb0790f39ac87c94f3856b2dd2c5d110e6811602261a9a923d3bb23adc8b7"  # of "data"
    assert s3_store.checksum_matches(NAME, sha256) is None, "this store has not written the object"
    expect_no_object(stub)
    stub.add_response("put_object", {}, None)
    with s3_store.writer(NAME) as writer:
        writer.write(b"data")

    for answer, matches in (
        ({"ContentLength": 4}, None),
        ({"ContentLength": 4, "ChecksumSHA256": "Om6weQ85rIfJTzhWst0sXREOaBFgImGpqSPTuyOtyLc="}, True),
        ({"ContentLength": 4, "ChecksumSHA256": "AAAA"}, False),
        ({"ContentLength": 3}, False),
    ):
        stub.add_response("head_object", answer, {"Bucket": "backups", "Key": f"eu/{NAME}", "ChecksumMode": "ENABLED"})
        assert s3_store.checksum_matches(NAME, sha256) is matches


@pytest.mark.parametrize(
    ("endpoint", "payload"),
    [
        (None, "UNSIGNED-PAYLOAD"),
        ("https://minio.example", "UNSIGNED-PAYLOAD"),
        ("http://minio.example", "3a6eb0790f39ac87c94f3856b2dd2c5d110e6811602261a9a923d3bb23adc8b7"),
    ],
)
def test_hashes_the_body_once_under_tls_and_signs_the_checksum(endpoint: str | None, payload: str) -> None:
    client = make_client({**OPTIONS, "endpoint_url": endpoint}, timeout=1, retries=0)
    sent_requests: list[Any] = []

    def answer(request: Any, **_unused: Any) -> AWSResponse:
        sent_requests.append(request)
        return AWSResponse(request.url, 200, {}, HTTPResponse(BytesIO(), preload_content=False))

    answer_requests(client, answer)
    s3_upload.put_object(Bucket(OPTIONS, client), "key", "upload it", BytesIO(b"data"), {})

    (request,) = sent_requests
    assert request.headers["X-Amz-Content-SHA256"].decode() == payload
    assert request.headers["x-amz-checksum-sha256"] == b"Om6weQ85rIfJTzhWst0sXREOaBFgImGpqSPTuyOtyLc="
    signed_headers = re.search(r"SignedHeaders=([^,]*)", request.headers["Authorization"].decode())
    assert signed_headers
    assert "x-amz-checksum-sha256" in signed_headers[1].split(";")


@pytest.mark.parametrize(
    "value",
    [
        "2026-11-24T05:30:00.000Z",
        "2026-11-24T05:30:00Z",
        "2026-11-24T05:30:00.25Z",
        "2026-11-24T05:30:00+02:00",
        "Tue, 24 Nov 2026 05:30:00 GMT",
        1795498200,
        "1795498200",
    ],
)
def test_parses_times_like_botocore(value: Any) -> None:
    assert timestamp(value) == utils.parse_timestamp(value)


def test_refuses_an_invalid_time() -> None:
    with pytest.raises(ValueError, match="Invalid timestamp"):
        timestamp("yesterdayZ")


def test_lists_without_dateutil(monkeypatch: pytest.MonkeyPatch) -> None:
    client = make_client(OPTIONS, timeout=1, retries=0)
    contents = (
        f"<Contents><Key>eu/manual.snap</Key><LastModified>{NOW:%Y-%m-%dT%H:%M:%S}.000Z</LastModified><Size>5</Size>"
    )
    xml = f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{contents}</Contents></ListBucketResult>'

    def answer(request: Any, **_unused: Any) -> AWSResponse:
        return AWSResponse(request.url, 200, {}, HTTPResponse(BytesIO(xml.encode()), preload_content=False))

    answer_requests(client, answer)
    monkeypatch.setattr(utils.dateutil.parser, "parse", None)
    (snapshots,) = make_store(client).list_snapshots()
    assert (snapshots.name, snapshots.size) == ("manual.snap", 5)


@pytest.mark.parametrize("data", [b"{", b'{"a": ' + b"[" * 10**5, b'{"vault_version": 5}', b" " * 3 * MIB + b"{}"])
def test_refuses_a_damaged_manifest(client: Any, stub: Stubber, data: bytes) -> None:
    body = StreamingBody(BytesIO(data), len(data))
    stub.add_response("get_object", {"Body": body}, {"Bucket": "backups", "Key": f"eu/{NAME}.json"})
    with pytest.raises(FileError, match=f"s3://backups/eu/{NAME}.json is damaged"):
        make_store(client).read_manifest(NAME)


def test_deletes_the_manifest_first(client: Any, stub: Stubber) -> None:
    stub.add_response("delete_object", {}, {"Bucket": "backups", "Key": f"eu/{NAME}.json"})
    stub.add_client_error("delete_object", "InternalError", http_status_code=500)

    with pytest.raises(FileError, match=f"Cannot delete {NAME} in s3://backups/eu at https://.*500 InternalError"):
        make_store(client).delete(NAME)


@pytest.mark.parametrize(
    ("code", "status", "advice"),
    [
        ("InvalidAccessKeyId", 403, "Check that the credentials"),
        ("RequestTimeTooSkewed", 403, "Correct this host's clock"),
        ("KMS.DisabledException", 400, "KMS key is enabled"),
        ("InvalidObjectState", 403, "Restore it in S3 first"),
    ],
)
def test_error_suggests_a_solution(client: Any, stub: Stubber, code: str, status: int, advice: str) -> None:
    stub.add_client_error("get_object", code, "because", status)
    with (
        pytest.raises(FileError, match=rf"GetObject failed with {status} {code}: because\. .*{advice}"),
        make_store(client).reader(NAME),
    ):
        pass


def test_label_and_keys_have_the_prefix(client: Any, stub: Stubber) -> None:
    assert make_store(client).label == "s3://backups/eu"
    assert make_store(client, prefix="").label == "s3://backups"
    stub.add_response("get_object", {"Body": BytesIO()}, {"Bucket": "backups", "Key": NAME})
    with make_store(client, prefix="").reader(NAME):
        pass


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"bucket": None}, "The s3 destination is missing bucket"),
        (
            {"path": "/backup", "buckets": "b"},
            "Unknown option 'buckets', 'path' for destination type 's3'. Valid options: bucket, prefix, ",
        ),
        (
            {"server_side_encryption": "kms"},
            "s3://backups/eu sets server_side_encryption to 'kms'. Valid values: aws:kms, AES256 or",
        ),
        ({"addressing_style": "dns"}, "auto, path or virtual"),
        ({"object_lock_mode": "governance", "object_lock_days": 1}, "GOVERNANCE or COMPLIANCE"),
        ({"object_lock_mode": "GOVERNANCE"}, "needs object_lock_mode and object_lock_days together"),
        ({"object_lock_mode": "GOVERNANCE", "object_lock_days": 0}, "object_lock_days to 0. The minimum is 1"),
        ({"secret_key": None}, "needs access_key and secret_key together"),
        (
            {"server_side_encryption": "AES256", "kms_key_id": "k"},
            "kms_key_id, which requires server_side_encryption aws:kms",
        ),
        ({"tags": "a=b"}, "tags of the s3 destination must be of type dict, not str"),
        ({"timeout": True}, "timeout of the s3 destination must be of type int, not bool"),
        ({"retries": -1}, "retries to -1. The minimum is 0"),
        ({"ca_cert": "/there/is/none.pem"}, "its ca_cert /there/is/none.pem cannot be read"),
        ({"profile": "there-is-none"}, r"could not be found"),
        ({"endpoint_url": "minio:9000"}, "Invalid endpoint"),
    ],
)
def test_error_names_invalid_options(options: dict[str, Any], message: str) -> None:
    with pytest.raises(FileError, match=message):
        open_store({"type": "s3", **OPTIONS, **options})


def test_errors_contain_no_secrets() -> None:
    with pytest.raises(FileError) as caught:
        open_store({"type": "s3", **OPTIONS, "secret_key": "very-secret", "profile": "there-is-none"})
    assert "very-secret" not in str(caught.value)


def test_only_buckets_require_boto3(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in sys.modules if name.split(".")[0] in ("botocore", "boto3")]:
        monkeypatch.delitem(sys.modules, name)
    monkeypatch.setitem(sys.modules, "botocore", None)

    open_store({"type": "filesystem", "path": "/backup"})
    with pytest.raises(FileError, match=r"cannot import boto3 .*Install it: .* -m pip install boto3"):
        open_store({"type": "s3", **OPTIONS})


@pytest.mark.parametrize("mode", ["GOVERNANCE", "COMPLIANCE"])
@pytest.mark.parametrize(
    "hold", ["<DefaultEventHold><Days>5</Days></DefaultEventHold>", "<Days>1</Days>"], ids=["hold", "no hold"]
)
def test_the_default_lock_never_replaces_an_event_hold(mode: str, hold: str) -> None:
    rule = f"<Rule><DefaultRetention><Mode>{mode}</Mode>{hold}</DefaultRetention></Rule>"
    xml = f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
    client = make_client(OPTIONS, timeout=1, retries=0)
    response = HTTPResponse(BytesIO(xml.encode()), preload_content=False)
    answer_requests(client, lambda **_event: AWSResponse("", 200, {}, response))
    lock = DefaultLock(Bucket(OPTIONS, client), days=30, log_days=0)
    assert (lock.is_available(), lock.rule.has_event_hold) == ("Hold" not in hold, "Hold" in hold)
