# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in an S3 bucket, or in a bucket of an S3-compatible service."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from datetime import datetime, timedelta, timezone
from functools import partial
from io import BytesIO
from typing import Any, ClassVar
from urllib.parse import quote, urlencode

from ...base.errors import ManifestError, RefusedError, S3Error, S3RefusedError, StoreError
from ...base.times import seconds_until
from ...net.deadline import SlowResponseError
from ...report.model import Note, OpenPoint, Remark
from ..snapshot.manifest import Manifest
from ..snapshot.names import LOG_FOLDER, SUFFIX, cluster_in_name
from .base import MANIFEST_SUFFIX, MAX_NAME_BYTES, StoredSnapshot, describe_object, is_valid_name, limit_size
from .lifecycle import Lifecycle
from .objects import get_content_type
from .options import BUCKET, CONNECTION_OPTIONS, KEY_ID, LOCK_OPTIONS, PREFIX, SECRET, TEXT
from .s3_client import Bucket, quote_safely
from .s3_encryption import DEFAULT, KEY_ADVICE, find_substitute, get_attributes, is_chosen, is_refusal, open_for_tests
from .s3_lifecycle import read_lifecycle
from .s3_lock import MODE, PROBE, DefaultLock
from .s3_settings import list_weaknesses
from .s3_upload import Upload, UploadedObject, is_stored, put_object
from .s3_versions import list_layers, list_originals
from .versions import EarlierVersions, Layer, Version, VersionedStore

Response = Mapping[str, Any]

_HOST = r"s3(?:[.-]dualstack)?(?:[.-](?P<region>(?:[a-z]{2}|eusc)(?:-[a-z]+)+-\d))?\.amazonaws\.(?:com\.cn|com|eu)"
_CHUNK = 1024 * 1024
_ROUNDING = timedelta(seconds=1)


class ArchivedManifestError(S3RefusedError, ManifestError):
    """A manifest is in an archive storage class. The other snapshots in its store are not affected."""


def _utc_now() -> datetime:
    return datetime.now(timezone.utc)


class S3Store(VersionedStore):
    """A bucket, or a prefix in a bucket."""

    kind = scheme = "s3"
    url_forms = (
        rf"s3[an]?://{BUCKET}{PREFIX}",
        rf"arn:[\w-]+:s3:::{BUCKET}(?:/(?P<prefix>.*?)\*?)?",
        rf"https://{_HOST}/{BUCKET}{PREFIX}",
        rf"https://{BUCKET}\.{_HOST}{PREFIX}",
        rf"https://(?:[\w-]+\.)*(?P<console>console)\.aws\.amazon\.com/s3/(?:buckets|object)/{BUCKET}/?",
    )
    default_server = f"https://{_HOST}"
    option_specs: ClassVar = {
        **dict.fromkeys(("bucket", "prefix", "region", "vault_region", "endpoint_url"), TEXT),
        "addressing_style": {"type": "str", "choices": ["auto", "path", "virtual"]},
        **CONNECTION_OPTIONS,
        "profile": TEXT,
        "access_key": KEY_ID,
        **dict.fromkeys(("secret_key", "session_token"), SECRET),
        "server_side_encryption": {"type": "str", "choices": ["aws:kms", "AES256", "none"]},
        "kms_key_id": KEY_ID,
        "storage_class": TEXT,
        "tags": {"type": "dict"},
        **LOCK_OPTIONS,
        "checksum": {"type": "str", "choices": ["auto", "sha256", "crc32", "md5", "none"]},
        "part_size_mib": {"type": "int"},
    }
    required_options = ("bucket",)
    backup_only_options = ("vault_region",)
    questions = ("access_key", "secret_key")
    temporary_credentials = ("session_token",)
    key_variables: ClassVar = {"AWS_ACCESS_KEY_ID": "", "AWS_PROFILE": ""}

    def __init__(self, options: Mapping[str, Any], client: Any = None, now: Callable[[], datetime] = _utc_now) -> None:
        """Open the store without sending a request.

        Args:
            options: Options of the destination, already checked by `open_store`.
            client: botocore client, for tests.
            now: Function that returns the current time in UTC.

        Raises:
            StoreError: botocore is not installed, or an option is invalid.
        """
        super().__init__(options, f"s3://{options['bucket']}")
        self._bucket = Bucket(options, client)
        self._open_for_tests = partial(open_for_tests, options, client)
        self._substitute: Mapping[str, Any] = {}
        """The options of the encryption in use, if the service has refused the default."""
        self._now = now
        self.default_lock: DefaultLock | None = None
        """See `use_default_lock`."""
        self._written: dict[str, UploadedObject] = {}
        self._requested: dict[str, dict[str, Any]] = {}
        self._without_manifest: set[str] = set()
        self.upload_checksum: str | None = None
        """Checksum algorithm that the service accepted for the last snapshot."""
        self.clock_offset: int | None = None
        """Seconds by which the clock of the service was ahead of this host's clock in the last listing."""

    def use_default_lock(self, days: float, log_days: float) -> None:
        """Lock the snapshots and the archived log, which the retention keeps for these days, if the bucket can."""
        self.default_lock = DefaultLock(self._bucket, days, log_days)

    def exists(self, key: str, action: str) -> bool:
        # One result is enough: if the key exists, it is the first of the keys with this prefix.
        pages = self._bucket.list_pages("list_objects_v2", action, Prefix=key, MaxKeys=1)
        return any(entry["Key"] == key for entry in next(filter(None, (page.get("Contents") for page in pages)), ()))

    @contextmanager
    def upload(self, key: str, *, is_manifest: bool) -> Iterator[Any]:
        name, attributes = self._name(key), self._attributes()
        has_default_lock = self._add_default_lock(name, attributes, is_manifest=is_manifest)

        def amend(error: S3Error) -> bool:
            if self._replace_encryption(attributes, error):
                return True
            return bool(has_default_lock and self.default_lock and self.default_lock.give_up(attributes, error))

        if is_manifest:
            # The manifest is small and often read, so it uses the standard storage class. It gets the same object lock
            # as the snapshot, because a snapshot without a manifest counts as not verified.
            yield (body := BytesIO())
            attributes["ContentType"] = get_content_type(key)
            put_object(self._bucket, key, f"write {name}", body, attributes, amend, replace=True)
            return
        attributes["ContentType"] = "application/gzip"
        if self.options.get("storage_class"):
            attributes["StorageClass"] = self.options["storage_class"]
        upload = Upload(self._bucket, key, name, attributes, amend)
        try:
            yield upload
            self._written[name] = upload.finish()
        except BaseException:
            upload.abort()
            raise
        if has_default_lock:
            # Only a lock that the options demand may fail the backup. `probe_lock` tests this one.
            attributes.pop("ObjectLockMode", None)
        self._requested[name] = attributes
        self.upload_checksum = self._written[name].algorithm

    def download(self, key: str) -> AbstractContextManager[Iterator[bytes]]:
        @contextmanager
        def stream() -> Iterator[Iterator[bytes]]:
            with closing(body):
                chunks = self._bucket.chunks(body, key, f"read {name}", _CHUNK)
                yield limit_size(chunks, name, self._written[name].size) if name in self._written else chunks

        name = self._name(key)
        # The request has its own deadline for each try. Outside `stream`, a manifest's deadline does not cut them off.
        body = self._bucket.send("get_object", f"read {name}", Key=key)["Body"]
        return stream()

    def list_sizes(self, prefix: str, action: str, *, recursive: bool = False, after: str = "") -> dict[str, int]:
        sizes = {}
        is_folder = prefix == self.prefix or prefix.startswith(f"{self.prefix}{LOG_FOLDER}/")
        delimiter = {"Delimiter": "/"} if is_folder and not recursive else {}
        position = {"StartAfter": after} if after else {}
        for page in self._bucket.list_pages("list_objects_v2", action, Prefix=prefix, **delimiter, **position):
            self.clock_offset = seconds_until(page.get("ResponseMetadata", {}).get("HTTPHeaders", {}).get("date"))
            for entry in page.get("Contents", ()):
                if not (key := entry["Key"]).startswith((self.prefix, prefix)):
                    reason = f"the key {key!r:.100} does not begin with the prefix"
                    raise self._bucket.invalid_response(action, "list_objects_v2", reason)
                sizes[key] = entry["Size"] if key.endswith(SUFFIX) else entry.get("Size", 0)
            folders = (entry.get("Prefix", "") for entry in page.get("CommonPrefixes", ()))
            sizes.update({folder: 0 for folder in folders if folder.startswith(prefix) and folder.endswith("/")})
        return sizes

    def open_earlier(self, since: datetime, start: str) -> list[Any]:
        layers = list_layers(self._bucket, self.prefix, since, start)
        return [EarlierVersions(self, layer) for layer in layers]

    def list_originals(self, prefix: str, after: str) -> Layer:
        return list_originals(self._bucket, prefix, after)

    @contextmanager
    def download_version(self, key: str, version: Version) -> Iterator[Iterator[bytes]]:
        action = f"read an earlier version of {self._name(key)}"
        with closing(self._bucket.send("get_object", action, Key=key, VersionId=version.id)["Body"]) as body:
            yield self._bucket.chunks(body, key, action, _CHUNK, VersionId=version.id)

    def remove(self, key: str) -> None:
        self._bucket.send("delete_object", f"delete {self._name(key)}", Key=key)

    def is_missing(self, error: StoreError) -> bool:
        # A missing bucket has the status 404 too.
        return isinstance(error, S3Error) and error.code == "NoSuchKey"

    def look_up(self, name: str) -> StoredSnapshot:
        key = self._key(name, reading=True)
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
        has_manifest = name not in self._without_manifest
        return describe_object(name, head.get("ContentLength", 0), has_manifest, stored_at=head.get("LastModified"))

    def read_manifest(self, name: str) -> Manifest | None:
        try:
            return super().read_manifest(name)
        except SlowResponseError as error:
            raise self._bucket.invalid_response(f"read {name}{MANIFEST_SUFFIX}", "get_object", str(error)) from None
        except S3Error as error:
            if error.status == 403 and name in self._without_manifest:
                return None
            if error.code == "InvalidObjectState":
                raise ArchivedManifestError(str(error), error.code, error.status, recognized=True) from None
            raise

    def checksum_matches(self, name: str, sha256: str) -> bool | None:
        """See `Store`. Also return None for a snapshot that another process has written."""
        written = self._written.get(name)
        if written is None:
            return None
        if written.single_part and written.algorithm == "sha256" and written.digest.hex() != sha256:
            return False
        return is_stored(self._bucket, self._key(name), f"read the checksum of {name}", written)

    def check_protection(self, name: str) -> list[Remark]:
        """See `Store`. Some services accept the headers for encryption and object lock, and then ignore them."""
        remarks = self._compare_protection(name)
        if self.default_lock and self.default_lock.refusal:
            remarks.append(Note(f"{self.label} refuses to lock {name}. Allow s3:PutObjectRetention for its key."))
        if self._substitute:
            used = " and ".join(f"{option}={value}" for option, value in self._substitute.items())
            text = (
                f"{self.label} refuses the default encryption {DEFAULT}, so {name} was stored with "
                f"{quote_safely(self.options, used)}. To confirm that, add it to the options of the store."
            )
            remarks.append(Note(text))
        return remarks

    def extend_lock(self, name: str, until: datetime) -> None:
        if mode := self.options.get("object_lock_mode"):
            self._extend_with_manifest(name, partial(self._extend_lock, mode, until))
        elif self.default_lock and self.default_lock.is_available():
            with suppress(RefusedError):
                self._extend_with_manifest(name, partial(self._extend_lock, self.default_lock.rule.mode, until))

    def _extend_lock(self, mode: str, until: datetime, name: str) -> None:
        key = self.prefix + name
        lock = self._read_lock(name, self._bucket.send("head_object", f"read the lock of {name}", Key=key))
        end = lock["RetainUntilDate"].timestamp() if lock.get("RetainUntilDate") else 0
        if end >= until.timestamp():
            return
        # The backup's key may not change the mode of a lock that still holds.
        if end > self._now().timestamp():
            mode = lock.get("Mode", mode)
        retention = {"Mode": mode, "RetainUntilDate": until}
        self._bucket.send("put_object_retention", f"extend the lock of {name}", Key=key, Retention=retention)

    def _compare_protection(self, name: str) -> list[Remark]:
        requested = self._requested.get(name, {})
        subject, options = f"{self.label}/{name}", self.options
        read_head = partial(self._bucket.send, "head_object", f"check the protection of {name}", Key=self._key(name))
        if not {"ServerSideEncryption", "ObjectLockMode", "StorageClass"} & set(requested):
            # The default encryption of the bucket can select a key too.
            with suppress(StoreError):
                return _check_key_account(subject, read_head(), read_head)
            return []
        head = read_head()
        missing, remarks = list(_compare_encryption(requested, head)), _check_key_account(subject, head, read_head)
        is_explicit = any(map(options.get, ("server_side_encryption", "kms_key_id", "object_lock_mode")))
        is_required = (options.get("on_missing_protection") or ("fail" if is_explicit else "warn")) == "fail"
        if "ObjectLockMode" in requested:
            try:
                missing += _compare_lock(requested, self._read_lock(name, head))
            except RefusedError as error:
                text = f"{error} Without s3:GetObjectRetention, the backup cannot confirm the object lock."
                remarks.append(OpenPoint(text) if is_required else Note(text))
            except StoreError as error:
                missing.append(f"the object lock is not confirmed ({error})")
        storage_class = head.get("StorageClass") or "STANDARD"
        if requested.get("StorageClass", storage_class) != storage_class:
            remarks.append(Note(f"{subject} has the storage class {storage_class}, not {requested['StorageClass']}."))
        if not missing:
            return remarks
        problem = f"{subject} was stored without the requested protection: {'; '.join(missing)}."
        if not is_required:
            return [Note(problem), *remarks]
        raise StoreError(
            f"{problem} The object stays in the bucket without a manifest. Enable the feature in the service, "
            "stop requesting it, or set on_missing_protection to warn."
        )

    def clean(self, older_than: timedelta) -> list[str]:
        action = "look for unfinished uploads"
        limit = self._now() - older_than
        cleaned, errors = [], []
        for page in self._bucket.list_pages("list_multipart_uploads", action, Prefix=self.prefix):
            for upload in page.get("Uploads", ()):
                name = self._name(upload["Key"])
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

    def list_weaknesses(self) -> list[str]:
        return list_weaknesses(self, self._bucket)

    def read_lifecycle(self) -> Lifecycle:
        return read_lifecycle(self._bucket)

    def _read_lock(self, name: str, head: Mapping[str, Any]) -> Mapping[str, Any]:
        if head.get("ObjectLockMode"):
            return {"Mode": head["ObjectLockMode"], "RetainUntilDate": head.get("ObjectLockRetainUntilDate")}
        # HEAD omits the lock if there is none, or if the credentials may not read it. This request shows which.
        try:
            response = self._bucket.send(
                "get_object_retention", f"check the object lock of {name}", Key=self.prefix + name
            )
        except S3Error as error:
            if error.status in (400, 404, 405, 501):
                return {}
            raise
        return response.get("Retention") or {}

    def _abort(self, name: str, upload: str) -> None:
        try:
            self._bucket.send(
                "abort_multipart_upload", f"remove the unfinished {name}", Key=self._key(name), UploadId=upload
            )
        except S3Error as error:
            if error.code != "NoSuchUpload":
                raise

    def _replace_encryption(self, attributes: dict[str, Any], error: S3Error) -> bool:
        """See `Amend`."""
        is_required = is_chosen(self.options) or self.options.get("on_missing_protection") == "fail"
        if is_required or self._substitute or not is_refusal(error):
            return False
        self._substitute = find_substitute(self._open_for_tests(), self.prefix)
        del attributes["ServerSideEncryption"]
        attributes.update(get_attributes(self._substitute))
        return bool(self._substitute)

    def _add_default_lock(self, name: str, attributes: dict[str, Any], *, is_manifest: bool) -> bool:
        """Return whether the object gets that lock. A record that is replaced, such as the kit's, gets none."""
        is_log = name.startswith(f"{LOG_FOLDER}/")
        is_lasting = not is_manifest or is_log or name == PROBE or name.removesuffix(MANIFEST_SUFFIX) in self._written
        until = self.default_lock.find_end(self._now(), is_log=is_log) if self.default_lock and is_lasting else None
        if until:
            attributes.update(ObjectLockMode=MODE, ObjectLockRetainUntilDate=until)
        return bool(until)

    def _attributes(self) -> dict[str, Any]:
        """Return the attributes of every object, with their names in the S3 API."""
        options = self.options
        attributes = get_attributes(self._substitute or options)
        if options.get("tags"):
            attributes["Tagging"] = urlencode(options["tags"], quote_via=quote)
        if options.get("object_lock_mode"):
            attributes["ObjectLockMode"] = options["object_lock_mode"]
            attributes["ObjectLockRetainUntilDate"] = self._now() + timedelta(days=options["object_lock_days"])
        return attributes


def _compare_encryption(requested: Mapping[str, Any], head: Mapping[str, Any]) -> Iterator[str]:
    wanted, reported = requested.get("ServerSideEncryption"), head.get("ServerSideEncryption") or "none"
    key, reported_key = requested.get("SSEKMSKeyId", ""), head.get("SSEKMSKeyId") or "none"
    key_id = key.rpartition("/")[2]
    if wanted and reported != wanted and not reported.startswith("aws:kms"):
        yield f"server_side_encryption is {wanted}, but the service reports {reported}"
    # An alias cannot be compared, because the service reports the key's ARN, which contains only the key ID.
    elif key and "alias/" not in key and not f":{reported_key}".endswith((f":{key_id}", f"/{key_id}")):
        yield f"kms_key_id is {key}, but the service reports {reported_key}"


def _check_key_account(subject: str, head: Response, read_head: Callable[..., Response]) -> list[Remark]:
    """Return a note if the KMS key of an object belongs to another account than its bucket."""
    if key := re.fullmatch(r"arn:[\w-]+:kms:[\w-]+:(\d{12}):key/[\w-]+", head.get("SSEKMSKeyId", "")):
        try:
            # The same request has just succeeded without this header, which other services than AWS ignore.
            read_head(ExpectedBucketOwner=key[1])
        except StoreError as error:
            if isinstance(error, S3Error) and error.status == 403:
                problem = f"{subject} is encrypted with {key[0]}, but the bucket belongs to another account."
                return [Note(f"{problem} If the account {key[1]} is lost, the copy is unreadable. {KEY_ADVICE}")]
    return []


def _compare_lock(requested: Mapping[str, Any], lock: Mapping[str, Any]) -> Iterator[str]:
    wanted, until = requested["ObjectLockRetainUntilDate"], lock.get("RetainUntilDate")
    if lock.get("Mode") not in (requested["ObjectLockMode"], "COMPLIANCE"):
        yield f"object_lock_mode is {requested['ObjectLockMode']}, but the service reports {lock.get('Mode') or 'none'}"
    elif until is None or until.timestamp() < (wanted - _ROUNDING).timestamp():
        yield f"the object lock must last until {wanted:%Y-%m-%d %H:%M}Z, but the service reports {until or 'no date'}"
