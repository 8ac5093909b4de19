# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upload a snapshot to a bucket in parts. Two threads hash and send parts while the next one is filled."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import zlib
from collections import deque
from collections.abc import Callable, Mapping
from concurrent.futures import Future, wait
from dataclasses import dataclass
from io import BytesIO
from typing import Any, TypeVar

from ...base.errors import S3Error, StoreError
from ...net.deadline import start_in_thread
from .base import make_exists_error
from .s3_client import Bucket

PART = 8 * 2**20
"""Default size of a part in bytes. Each upload has three parts in memory, and there can be several uploads."""

_MAX_PARTS = 10_000
_PARALLEL_UPLOADS = 2
_START_BYTES = 2**16

_CHECKSUM_FIELDS = {"sha256": "ChecksumSHA256", "crc32": "ChecksumCRC32", "md5": "ContentMD5", "none": ""}
"""Request field of each checksum algorithm, in order of preference."""
_PROTECTION_FIELDS = ("ServerSideEncryption", "ObjectLockMode", "StorageClass")
_TRANSFER_ERRORS = {
    "BadDigest",
    "XAmzContentSHA256Mismatch",
    "XAmzContentChecksumMismatch",
    "RequestTimeout",
    "IncompleteBody",
}
"""Errors that show damaged data. A weaker checksum would only hide the damage."""

_Result = TypeVar("_Result")
Amend = Callable[[S3Error], bool]
"""Gets the error of an upload's first request. Returns whether it has changed the attributes for another try."""


@dataclass(frozen=True)
class UploadedObject:
    """The expected size and checksum of an uploaded object.

    Attributes:
        size: Size in bytes.
        algorithm: ``sha256``, ``crc32``, ``md5`` or ``none``.
        digest: Checksum of the object, or for a multipart upload the checksum of the parts' checksums.
        single_part: True if the object was sent in a single request.
        start: The first bytes.
    """

    size: int
    algorithm: str
    digest: bytes
    single_part: bool
    start: bytes


@dataclass(frozen=True)
class _Part:
    number: int
    tag: str
    digest: bytes

    def to_api_fields(self, algorithm: str) -> dict[str, Any]:
        checksum = {} if algorithm == "md5" else _get_checksum_field(algorithm, self.digest)
        return {"PartNumber": self.number, "ETag": self.tag, **checksum}


class Upload:
    """Collect data and send it in parts, or in a single request if it fits into one part."""

    def __init__(
        self, bucket: Bucket, key: str, name: str, attributes: Mapping[str, Any], amend: Amend | None = None
    ) -> None:
        """Prepare the upload without sending a request.

        Args:
            bucket: The destination.
            key: Key of the object.
            name: Name of the snapshot, for messages.
            attributes: Attributes of the object, with their names in the S3 API.
        """
        self._bucket = bucket
        self._key = key
        self._action = f"upload {name}"
        self._attributes = attributes
        self._amend = amend
        # The size never changes during an upload, because Cloudflare R2 refuses parts of different sizes.
        self._part_size: int = (bucket.options.get("part_size_mib") or 0) * 2**20 or PART
        self._part = BytesIO()
        self._number = 1
        self._size = 0
        self._first_bytes = b""
        self._id: str | None = None
        self._algorithm = "none"
        self._in_flight: deque[Future[_Part]] = deque()
        self._sent: list[_Part] = []

    def write(self, data: bytes) -> None:
        """Write the next bytes. Wait while two parts are being sent. Raise StoreError if a part failed."""
        limit = _MAX_PARTS * self._part_size
        if self._size + len(data) > limit:
            raise StoreError(
                f"Cannot {self._action} in {self._bucket.label}: it is larger than {limit / 2**30:.1f} GiB, and S3 "
                f"does not allow more than {_MAX_PARTS:,} parts. Nothing was stored. Increase part_size_mib."
            )
        rest = memoryview(data)
        while rest:
            free_bytes = self._part_size - self._part.tell()
            if not free_bytes:
                self._send_part()
                continue
            self._part.write(rest[:free_bytes])
            self._size += len(rest[:free_bytes])
            rest = rest[free_bytes:]

    def finish(self) -> UploadedObject:
        """Complete the upload. Raise StoreError if that fails."""
        if self._id is None:
            return put_object(self._bucket, self._key, self._action, self._part, self._attributes, self._amend)
        self._send_part()
        self._wait_for_parts(0)
        digest = _hash(self._algorithm, b"".join(part.digest for part in self._sent))
        written = UploadedObject(self._size, self._algorithm, digest, single_part=False, start=self._first_bytes)
        try:
            self._complete(self._algorithm, written)
        except S3Error as error:
            if self._algorithm in ("md5", "none") or not (_may_reject_header(error) or _may_crash(error)):
                raise
            # The service accepted each part's checksum, but rejects the list of checksums. Retry without the list.
            self._complete("none", written)
        return written

    def abort(self) -> None:
        """Abort the upload and remove its parts. If the service is unavailable, a later `clean` removes them."""
        wait(self._in_flight)
        self._discard_parts()

    def _discard_parts(self) -> None:
        if self._id is not None:
            with contextlib.suppress(StoreError):
                self._bucket.without_retries().send(
                    "abort_multipart_upload", self._action, Key=self._key, UploadId=self._id
                )
            self._id = None

    def _complete(self, algorithm: str, written: UploadedObject) -> None:
        try:
            _create(
                self._bucket,
                "complete_multipart_upload",
                self._action,
                written,
                Key=self._key,
                UploadId=self._id,
                MultipartUpload={"Parts": [part.to_api_fields(algorithm) for part in self._sent]},
            )
        except S3Error as error:
            # After a timeout, the retry can conflict with this upload's own first try.
            if error.status == 409 and _is_own(self._bucket, self._key, self._action, written):
                return
            # If the response to the first try was lost, the retry finds no upload, but the object exists.
            # If the service reports no checksum, the caller reads the object back.
            if error.code != "NoSuchUpload" or is_stored(self._bucket, self._key, self._action, written) is False:
                raise

    def _start(self, algorithm: str) -> _Part:
        """Start the upload and send the first part. A service can reject the checksum in either request."""
        self._discard_parts()
        self._algorithm = algorithm
        response = self._bucket.send(
            "create_multipart_upload",
            self._action,
            Key=self._key,
            **_get_algorithm_field(algorithm),
            **self._attributes,
        )
        self._id = self._require(response, "UploadId", "create_multipart_upload")
        return self._upload(self._id, 1, self._part)

    def _send_part(self) -> None:
        if self._id is None:
            self._first_bytes = self._part.getvalue()[:_START_BYTES]
            self._sent.append(_negotiate(self._bucket, self._start, self._attributes, self._amend))
        else:
            self._wait_for_parts(_PARALLEL_UPLOADS - 1)
            self._in_flight.append(start_in_thread(self._upload, self._id, self._number, self._part))
        self._number += 1
        self._part = BytesIO()

    def _wait_for_parts(self, remaining: int) -> None:
        """Wait until at most this number of parts are being sent. Raise the StoreError of a failed part."""
        while len(self._in_flight) > remaining:
            self._sent.append(self._in_flight.popleft().result())

    def _upload(self, upload: str, number: int, body: BytesIO) -> _Part:
        digest = _compute_digest(self._algorithm, body)
        response = self._bucket.send(
            "upload_part",
            f"{self._action} (part {number})",
            Key=self._key,
            UploadId=upload,
            PartNumber=number,
            Body=body,
            **_get_checksum_field(self._algorithm, digest),
        )
        return _Part(number, self._require(response, "ETag", "upload_part"), digest)

    def _require(self, response: Mapping[str, Any], field: str, operation: str) -> str:
        if field not in response:
            raise self._bucket.invalid_response(self._action, operation, f"it has no {field}")
        return str(response[field])


def put_object(
    bucket: Bucket,
    key: str,
    action: str,
    body: BytesIO,
    attributes: Mapping[str, Any],
    amend: Amend | None = None,
    *,
    replace: bool = False,
) -> UploadedObject:
    """Send an object in a single request. Raise StoreError if that fails."""

    def send(algorithm: str) -> UploadedObject:
        digest = _compute_digest(algorithm, body)
        fields = {**_get_algorithm_field(algorithm), **_get_checksum_field(algorithm, digest)}
        data = body.getvalue()
        written = UploadedObject(len(data), algorithm, digest, single_part=True, start=data[:_START_BYTES])
        if replace:
            bucket.send("put_object", action, Key=key, Body=body, **fields, **attributes)
        else:
            _create(bucket, "put_object", action, written, Key=key, Body=body, **fields, **attributes)
        return written

    return _negotiate(bucket, send, attributes, amend)


def _create(bucket: Bucket, operation: str, action: str, written: UploadedObject, **request: Any) -> None:
    """Send the request that creates an object. Raise StoreError if another writer has created it first."""
    try:
        bucket.send(operation, action, IfNoneMatch="*", **request)
    except S3Error as error:
        if error.status == 412:
            # If the response to the first try was lost, the retry finds this upload's own object.
            if not _is_own(bucket, request["Key"], action, written):
                raise make_exists_error(f"s3://{bucket.name}/{request['Key']}") from None
        elif _may_reject_header(error):
            if "Body" in request:
                request["Body"].seek(0)
            bucket.send(operation, action, **request)
        else:
            raise


def _is_own(bucket: Bucket, key: str, action: str, written: UploadedObject) -> bool:
    if (matches := is_stored(bucket, key, action, written)) is not None:
        return matches
    # Without a checksum, the caller reads the rest back.
    with contextlib.closing(bucket.send("get_object", action, Key=key)["Body"]) as body:
        return next(bucket.chunks(body, key, action, _START_BYTES), b"") == written.start


def _negotiate(
    bucket: Bucket, send: Callable[[str], _Result], attributes: Mapping[str, Any], amend: Amend | None
) -> _Result:
    while True:
        try:
            return _negotiate_checksum(bucket, send, attributes)
        except S3Error as error:
            if not (amend and amend(error)):
                raise


def _negotiate_checksum(bucket: Bucket, send: Callable[[str], _Result], attributes: Mapping[str, Any]) -> _Result:
    """Call `send` with each allowed checksum algorithm until the service accepts one.

    Each upload tries the algorithms again with its own requests, because a service can accept an algorithm for a
    single request and reject it for a multipart upload.
    """
    option = bucket.options.get("checksum") or "auto"
    if option != "auto":
        return send(option)
    errors: dict[str, S3Error] = {}
    for algorithm in _CHECKSUM_FIELDS:
        try:
            return send(algorithm)
        except S3Error as error:
            if _may_crash(error):
                advice = "If the service fails only for requests with a checksum, set checksum: none for this store."
                raise S3Error(f"{error} {advice}", error.code, error.status) from error
            if not _may_reject_header(error):
                raise
            errors[algorithm] = error
    first, last = errors["sha256"], errors["none"]
    detail = "" if str(first) == str(last) else f" The result with sha256 was: {first}"
    if requested := [f"{name}={attributes[name]}" for name in _PROTECTION_FIELDS if name in attributes]:
        detail += f" The request also set {', '.join(requested)}."
    raise S3Error(f"{last} The request failed with every checksum, and without one.{detail}", last.code, last.status)


def _may_reject_header(error: S3Error) -> bool:
    """Return True if the service may not know a header of the request. There is no common error code for that."""
    return error.status in (400, 501) and not error.recognized and error.code not in _TRANSFER_ERRORS


def _may_crash(error: S3Error) -> bool:
    """Return True for the response of a gateway that fails on a checksum. An outage can look the same."""
    return error.status == 500 and not error.recognized


def is_stored(bucket: Bucket, key: str, action: str, written: UploadedObject) -> bool | None:
    """Return whether the service reports the expected size and checksum, or None if it reports no checksum."""
    mode = {"ChecksumMode": "ENABLED"} if _get_algorithm_field(written.algorithm) else {}
    try:
        head = bucket.send("head_object", action, Key=key, **mode)
    except S3Error as error:
        if error.status == 404:
            return False
        # A caching proxy that turns HEAD into GET invalidates the signature. A download still works.
        if error.status == 403 or (mode and (_may_reject_header(error) or _may_crash(error))):
            return None
        raise
    if "ContentLength" not in head:
        return None
    if head["ContentLength"] != written.size:
        return False
    if written.algorithm == "md5":
        reported, expected = head.get("ETag", "").strip('"'), written.digest.hex()
    else:
        reported, expected = head.get(_CHECKSUM_FIELDS[written.algorithm]), _encode_base64(written.digest)
    if not reported:
        return None
    # The checksum may end with a dash and the part count.
    if reported.split("-")[0] == expected:
        return True
    # Only a SHA-256 mismatch proves damage. An ETag is not always an MD5, and a CRC may cover the whole object
    # instead of the checksums of its parts.
    return False if written.algorithm == "sha256" else None


def _get_algorithm_field(algorithm: str) -> dict[str, str]:
    return {"ChecksumAlgorithm": algorithm.upper()} if algorithm in ("sha256", "crc32") else {}


def _get_checksum_field(algorithm: str, digest: bytes) -> dict[str, str]:
    return {} if algorithm == "none" else {_CHECKSUM_FIELDS[algorithm]: _encode_base64(digest)}


def _compute_digest(algorithm: str, body: BytesIO) -> bytes:
    """Return the checksum of the body, and rewind the body to its start."""
    body.seek(0)
    with body.getbuffer() as view:
        return _hash(algorithm, view)


def _hash(algorithm: str, data: bytes | memoryview) -> bytes:
    if algorithm == "crc32":
        return zlib.crc32(data).to_bytes(4, "big")
    return b"" if algorithm == "none" else hashlib.new(algorithm, data, usedforsecurity=False).digest()


def _encode_base64(digest: bytes) -> str:
    return base64.b64encode(digest).decode()
