# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in an S3 bucket, or in a bucket of an S3-compatible service."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from datetime import datetime, timedelta, timezone
from io import BytesIO
from typing import Any
from urllib.parse import quote, urlencode

from ..base.errors import ManifestError, RefusedError, StoreError
from ..base.times import seconds_until
from ..net.deadline import SlowResponseError, finish_in_time
from ..snapshot.manifest import MAX_LENGTH, Manifest, parse_manifest
from ..snapshot.names import cluster_in_name
from .base import (
    LOCK,
    MANIFEST_SUFFIX,
    MAX_NAME_BYTES,
    StoredSnapshot,
    check_name,
    describe_object,
    find_ignored_names,
    has_neighbors,
    is_valid_name,
    limit_size,
    make_exists_error,
    sort_newest_first,
)
from .s3_client import Bucket, S3Error, S3RefusedError
from .s3_listing import list_pages
from .s3_preflight import check_bucket
from .s3_protection import check_object
from .s3_upload import Upload, UploadedObject, is_stored, put_object

_CHUNK = 1024 * 1024


class ArchivedManifestError(S3RefusedError, ManifestError):
    """A manifest is in an archive storage class. The other snapshots in its store are not affected."""


def _utc_now() -> datetime:
    return datetime.now(timezone.utc)


class S3Store:
    """A bucket, or a prefix in a bucket."""

    def __init__(self, options: Mapping[str, Any], client: Any = None, now: Callable[[], datetime] = _utc_now) -> None:
        """Open the store without sending a request.

        Args:
            options: Options of the destination, already checked by `open_store`.
            client: botocore client, for tests.
            now: Function that returns the current time in UTC.

        Raises:
            StoreError: botocore is not installed, or an option is invalid.
        """
        self._options = options
        self._bucket = Bucket(options, client)
        self._now = now
        self._written: dict[str, UploadedObject] = {}
        self._requested: dict[str, dict[str, Any]] = {}
        self._without_manifest: set[str] = set()
        self.label = self._bucket.label
        self.upload_checksum: str | None = None
        """Checksum algorithm that the service accepted for the last snapshot."""
        self.clock_offset: int | None = None
        """Seconds by which the clock of the service was ahead of this host's clock in the last listing."""
        self.ignored_names: list[str] = []
        """Snapshots that the last listing left out because of their names."""

    @contextmanager
    def writer(self, name: str) -> Iterator[Upload]:
        key = self._key(name)
        # One result is enough: if the key exists, it is the first of the keys with this prefix.
        pages = list_pages(self._bucket, "list_objects_v2", f"upload {name}", Prefix=key, MaxKeys=1)
        if any(entry["Key"] == key for entry in next(filter(None, (page.get("Contents") for page in pages)), ())):
            raise make_exists_error(f"{self.label}/{name}")
        attributes = {"ContentType": "application/gzip", **self._attributes()}
        if self._options.get("storage_class"):
            attributes["StorageClass"] = self._options["storage_class"]
        upload = Upload(self._bucket, key, name, attributes)
        try:
            yield upload
            self._written[name] = upload.finish()
        except BaseException:
            upload.abort()
            raise
        self._requested[name] = attributes
        self.upload_checksum = self._written[name].algorithm

    def list_snapshots(self) -> list[StoredSnapshot]:
        objects: dict[str, Any] = {}
        for page in list_pages(
            self._bucket, "list_objects_v2", "list the snapshots", Prefix=self._bucket.prefix, Delimiter="/"
        ):
            self.clock_offset = seconds_until(page.get("ResponseMetadata", {}).get("HTTPHeaders", {}).get("date"))
            for entry in page.get("Contents", ()):
                if not entry["Key"].startswith(self._bucket.prefix):
                    reason = f"the key {entry['Key']!r:.100} does not begin with the prefix"
                    raise self._bucket.invalid_response("list the snapshots", "list_objects_v2", reason)
                objects[entry["Key"][len(self._bucket.prefix) :]] = entry
        self.ignored_names = find_ignored_names(objects)
        return sort_newest_first(
            describe_object(name, entry["Size"], *has_neighbors(name, objects))
            for name, entry in objects.items()
            if is_valid_name(name)
        )

    def look_up(self, name: str) -> StoredSnapshot:
        key = self._key(name)
        try:
            head = self._bucket.send("head_object", f"read {name}", Key=key)
        except S3Error as error:
            if error.status != 403:
                raise
            raise StoreError(f"{error} Without s3:ListBucket, a missing object causes the same error.") from None
        try:
            self._bucket.send("head_object", f"read {name}{MANIFEST_SUFFIX}", Key=key + MANIFEST_SUFFIX)
        except S3Error as error:
            # Without s3:ListBucket, S3 reports a missing object as 403.
            if error.status not in (403, 404):
                raise
            self._without_manifest.add(name)
        return describe_object(name, head.get("ContentLength", 0), name not in self._without_manifest)

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        action = f"read {name}"
        body = self._bucket.send("get_object", action, Key=self._key(name))["Body"]
        try:
            chunks = self._bucket.chunks(body, self._key(name), action, _CHUNK)
            yield limit_size(chunks, name, self._written[name].size) if name in self._written else chunks
        finally:
            body.close()

    def checksum_matches(self, name: str, sha256: str) -> bool | None:
        """See `Store`. Also return None for a snapshot that another process has written."""
        written = self._written.get(name)
        if written is None:
            return None
        if written.single_part and written.algorithm == "sha256" and written.digest.hex() != sha256:
            return False
        return is_stored(self._bucket, self._key(name), f"read the checksum of {name}", written)

    def check_protection(self, name: str) -> list[str]:
        return check_object(self._bucket, name, self._requested.get(name, {}))

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        data = (json.dumps(manifest, indent=2, sort_keys=True) + "\n").encode()
        # The manifest is small and often read, so it uses the standard storage class. It gets the same object lock as
        # the snapshot, because a snapshot without a manifest counts as not verified.
        put_object(
            self._bucket,
            self._key(name) + MANIFEST_SUFFIX,
            f"write {name}{MANIFEST_SUFFIX}",
            BytesIO(data),
            {"ContentType": "application/json", **self._attributes()},
        )

    def read_manifest(self, name: str) -> Manifest | None:
        action = f"read {name}{MANIFEST_SUFFIX}"
        try:
            body = self._bucket.send("get_object", action, Key=self._key(name) + MANIFEST_SUFFIX)["Body"]
        except S3Error as error:
            if error.code == "NoSuchKey" or (error.status == 403 and name in self._without_manifest):
                return None
            if error.code == "InvalidObjectState":
                raise ArchivedManifestError(str(error), error.code, error.status, recognized=True) from None
            raise

        def read() -> bytes:
            data = bytearray()
            with closing(body):
                for chunk in self._bucket.chunks(body, self._key(name) + MANIFEST_SUFFIX, action, _CHUNK):
                    data += chunk
                    if len(data) > MAX_LENGTH:
                        break
            return bytes(data)

        # The size limit does not end a response with endless chunk trailers, and they count as progress.
        try:
            content = finish_in_time(read, self._bucket.timeout)
        except SlowResponseError as error:
            raise self._bucket.invalid_response(action, "get_object", str(error)) from None
        return parse_manifest(content, f"{self.label}/{name}{MANIFEST_SUFFIX}")

    def list_locks(self) -> list[str]:
        prefix = self._bucket.prefix + LOCK.partition("{")[0]
        pages = list_pages(self._bucket, "list_objects_v2", "list the recovery locks", Prefix=prefix)
        keys = [entry["Key"] for page in pages for entry in page.get("Contents", ())]
        return [key[len(self._bucket.prefix) : -len(MANIFEST_SUFFIX)] for key in keys if key.endswith(MANIFEST_SUFFIX)]

    def delete(self, name: str) -> None:
        """See `Store`. In a versioned bucket, both objects remain as old versions until a lifecycle rule runs."""
        for suffix in (MANIFEST_SUFFIX, ""):
            try:
                self._bucket.send("delete_object", f"delete {name}{suffix}", Key=self._key(name) + suffix)
            except S3Error as error:
                # AWS reports success for a missing object, but Google Cloud Storage reports an error.
                if error.code != "NoSuchKey":
                    raise

    def clean(self, older_than: timedelta) -> list[str]:
        action = "look for unfinished uploads"
        limit = self._now() - older_than
        cleaned, errors = [], []
        for page in list_pages(self._bucket, "list_multipart_uploads", action, Prefix=self._bucket.prefix):
            for upload in page.get("Uploads", ()):
                name = upload["Key"][len(self._bucket.prefix) :]
                is_own = cluster_in_name(name) and is_valid_name(name) and len(name.encode()) <= MAX_NAME_BYTES
                if not is_own or upload["Initiated"] > limit:
                    continue
                try:
                    self._abort(name, upload["UploadId"])
                except RefusedError as error:
                    errors.append(error)
                    continue
                started = f"{upload['Initiated']:%Y-%m-%d %H:%M}Z"
                cleaned.append(f"unfinished upload of {self.label}/{name}, started {started}")
        if errors:
            raise errors[0]
        return cleaned

    def warnings(self) -> list[str]:
        return check_bucket(self._bucket)

    def _abort(self, name: str, upload: str) -> None:
        try:
            self._bucket.send(
                "abort_multipart_upload", f"remove the unfinished {name}", Key=self._key(name), UploadId=upload
            )
        except S3Error as error:
            if error.code != "NoSuchUpload":
                raise

    def _key(self, name: str) -> str:
        check_name(name)
        return self._bucket.prefix + name

    def _attributes(self) -> dict[str, Any]:
        """Return the attributes of every object, with their names in the S3 API."""
        options = self._options
        attributes: dict[str, Any] = {}
        encryption = options.get("server_side_encryption") or "aws:kms"
        if encryption != "none":
            attributes["ServerSideEncryption"] = encryption
        if options.get("kms_key_id"):
            attributes["SSEKMSKeyId"] = options["kms_key_id"]
        if options.get("tags"):
            attributes["Tagging"] = urlencode(options["tags"], quote_via=quote)
        if options.get("object_lock_mode"):
            attributes["ObjectLockMode"] = options["object_lock_mode"]
            attributes["ObjectLockRetainUntilDate"] = self._now() + timedelta(days=options["object_lock_days"])
        return attributes
