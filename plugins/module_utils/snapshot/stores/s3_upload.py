# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Upload a snapshot to a bucket in parts. Two threads hash and send parts while the next one is filled."""

from __future__ import annotations

import base64
import contextlib
import hashlib
from collections import deque
from collections.abc import Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from io import BytesIO
from typing import Any

from ..errors import StoreError
from .s3_client import Bucket, S3Error

PART = 8 * 2**20
"""Size of a part in bytes. Each upload has three parts in memory, and there can be several uploads."""

_SMALL_PART_COUNT = 5000
_LARGE_PART_FACTOR = 8
_PARALLEL_UPLOADS = 2


@dataclass(frozen=True)
class UploadedObject:
    """The expected size and checksum of an uploaded object.

    Attributes:
        size: Size in bytes.
        checksum: SHA-256 in base64, as S3 reports it: the checksum of the object, or for a multipart upload the
            checksum of the parts' checksums.
        single_part: True if the object was sent in a single request.
    """

    size: int
    checksum: str
    single_part: bool


@dataclass(frozen=True)
class _Part:
    number: int
    tag: str
    digest: bytes

    @property
    def api_fields(self) -> dict[str, Any]:
        return {"PartNumber": self.number, "ETag": self.tag, "ChecksumSHA256": _encode_base64(self.digest)}


def part_size(number: int) -> int:
    """Return the size of a part. S3 allows 10,000 parts. Later parts are larger, so 350 GiB fit in total."""
    return PART if number <= _SMALL_PART_COUNT else PART * _LARGE_PART_FACTOR


class Upload:
    """Collect data and send it in parts, or in a single request if it fits into one part."""

    def __init__(self, bucket: Bucket, key: str, name: str, attributes: Mapping[str, Any]) -> None:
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
        self._part = BytesIO()
        self._number = 1
        self._size = 0
        self._id: str | None = None
        self._pool = ThreadPoolExecutor(_PARALLEL_UPLOADS, thread_name_prefix="s3-upload")
        self._in_flight: deque[Future[_Part]] = deque()
        self._sent: list[_Part] = []

    def write(self, data: bytes) -> None:
        """Write the next bytes. Wait while two parts are being sent. Raise StoreError if a part failed."""
        rest = memoryview(data)
        while rest:
            free_bytes = part_size(self._number) - self._part.tell()
            if not free_bytes:
                self._send_part()
                continue
            self._part.write(rest[:free_bytes])
            self._size += len(rest[:free_bytes])
            rest = rest[free_bytes:]

    def finish(self) -> UploadedObject:
        """Complete the upload. Raise StoreError if that fails."""
        if self._id is None:
            checksum = put_object(self._bucket, self._key, self._action, self._part, self._attributes)
            return UploadedObject(self._size, checksum, single_part=True)
        self._send_part()
        self._wait_for_parts(0)
        digests = b"".join(part.digest for part in self._sent)
        written = UploadedObject(self._size, _encode_base64(hashlib.sha256(digests).digest()), single_part=False)
        try:
            self._bucket.send(
                "complete_multipart_upload",
                self._action,
                Key=self._key,
                UploadId=self._id,
                MultipartUpload={"Parts": [part.api_fields for part in self._sent]},
            )
        except S3Error as error:
            # If the response to the first try was lost, the retry finds no upload, but the object exists.
            if error.code != "NoSuchUpload" or not is_stored(self._bucket, self._key, self._action, written):
                raise
        return written

    def abort(self) -> None:
        """Abort the upload and remove its parts. If the service is unavailable, a later `clean` removes them."""
        self._pool.shutdown(cancel_futures=True)
        if self._id is not None:
            with contextlib.suppress(StoreError):
                self._bucket.without_retries().send(
                    "abort_multipart_upload", self._action, Key=self._key, UploadId=self._id
                )

    def close(self) -> None:
        """Stop the threads."""
        self._pool.shutdown()

    def _send_part(self) -> None:
        if self._id is None:
            response = self._bucket.send(
                "create_multipart_upload",
                self._action,
                Key=self._key,
                ChecksumAlgorithm="SHA256",
                **self._attributes,
            )
            self._id = str(response["UploadId"])
        self._wait_for_parts(_PARALLEL_UPLOADS - 1)
        self._in_flight.append(self._pool.submit(self._upload, self._id, self._number, self._part))
        self._number += 1
        self._part = BytesIO()

    def _wait_for_parts(self, remaining: int) -> None:
        """Wait until at most this number of parts are being sent. Raise the StoreError of a failed part."""
        while len(self._in_flight) > remaining:
            self._sent.append(self._in_flight.popleft().result())

    def _upload(self, upload: str, number: int, body: BytesIO) -> _Part:
        digest = _compute_digest(body)
        response = self._bucket.send(
            "upload_part",
            f"{self._action} (part {number})",
            Key=self._key,
            UploadId=upload,
            PartNumber=number,
            Body=body,
            ChecksumSHA256=_encode_base64(digest),
        )
        return _Part(number, str(response["ETag"]), digest)


def put_object(bucket: Bucket, key: str, action: str, body: BytesIO, attributes: Mapping[str, Any]) -> str:
    """Send an object in a single request and return its SHA-256 in base64. Raise StoreError if that fails."""
    checksum = _encode_base64(_compute_digest(body))
    bucket.send(
        "put_object", action, Key=key, Body=body, ChecksumAlgorithm="SHA256", ChecksumSHA256=checksum, **attributes
    )
    return checksum


def is_stored(bucket: Bucket, key: str, action: str, written: UploadedObject) -> bool | None:
    """Return whether the service reports the expected size and checksum, or None if it reports no checksum."""
    try:
        head = bucket.send("head_object", action, Key=key, ChecksumMode="ENABLED")
    except S3Error as error:
        if error.status == 404:
            return False
        raise
    if head["ContentLength"] != written.size:
        return False
    reported_checksum = head.get("ChecksumSHA256")
    # The checksum may end with a dash and the part count.
    return None if reported_checksum is None else reported_checksum.split("-")[0] == written.checksum


def _compute_digest(body: BytesIO) -> bytes:
    """Return the SHA-256 of the body, and rewind the body to its start."""
    body.seek(0)
    with body.getbuffer() as view:
        return hashlib.sha256(view).digest()


def _encode_base64(digest: bytes) -> str:
    return base64.b64encode(digest).decode()
