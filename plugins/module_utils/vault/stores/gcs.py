# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in Google Cloud Storage. Source: the documentation of google-cloud-storage 3."""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import datetime
from functools import cached_property, partial
from typing import Any, ClassVar, Optional
from urllib.parse import quote

from ...base.errors import StoreError
from ...base.untrusted import load_json
from ...net.proxies import ignore_system_proxies
from ..snapshot.names import UNKNOWN_TIME
from .base import make_import_error
from .lifecycle import Action, Lifecycle, Rule
from .objects import get_content_type
from .options import BUCKET, KEY_ID, PREFIX, SDK_OPTIONS, SECRET, TEXT
from .sdk import Properties, SdkStore, configure_session
from .versions import FOLDER, Version

ENDPOINT = "https://storage.googleapis.com"
SCOPES = ["https://www.googleapis.com/auth/devstorage.full_control"]
"""Setting the retention of an object needs this scope."""
_CONSOLE = r"(?P<console>console)\.cloud\.google\.com"
_KEYS = {"service_account_key": SECRET, "access_token": SECRET}


def _iter_deletions(number: int, conditions: Mapping[str, Any]) -> Iterator[Rule]:
    """Yield the actions of a lifecycle rule of the type Delete. Our objects have no custom time."""
    names = set(conditions) - {"matchesPrefix", "isLive"}
    if names & {"daysSinceCustomTime", "customTimeBefore"}:
        return
    days = max(conditions.get("age", 0), conditions.get("daysSinceNoncurrentTime", 0))
    is_partial = not names <= {"age", "daysSinceNoncurrentTime"}
    needs_earlier_version = names & {"daysSinceNoncurrentTime", "noncurrentTimeBefore", "numNewerVersions"}
    for prefix in conditions.get("matchesPrefix", [""]):
        if conditions.get("isLive", True) and not needs_earlier_version:
            yield Rule(f"number {number}", Action.EXPIRE, days, prefix, is_partial=is_partial)
        if not conditions.get("isLive"):
            yield Rule(f"number {number}", Action.EXPIRE_VERSIONS, days, prefix, is_partial=is_partial)


class _Upload:
    """A resumable upload. The SDK's writer cannot continue after the service has stored only a part of a chunk."""

    def __init__(self, put: Callable[..., Any], get_retry: Callable[[], Any], part_size: int) -> None:
        import google_crc32c  # noqa: PLC0415 - optional

        self._put, self._get_retry, self._part_size = put, get_retry, part_size
        self._checksum, self._buffer, self._offset = google_crc32c.Checksum(), bytearray(), 0

    def write(self, data: bytes) -> None:
        self._checksum.update(data)
        self._buffer += data
        while len(self._buffer) > self._part_size:
            self._get_retry()(self._send)()

    def finish(self) -> str:
        """Complete the object, and return the CRC32C that the service must report."""
        checksum = base64.b64encode(self._checksum.digest()).decode()
        while not self._get_retry()(self._send)(checksum):
            pass
        return checksum

    def _send(self, checksum: str = "") -> bool:
        """Send a chunk, which is the last one if it has a checksum. Return whether the object is complete."""
        from google.api_core import exceptions  # noqa: PLC0415

        chunk, start = bytes(memoryview(self._buffer)[: self._part_size]), self._offset
        end = start + len(chunk)
        headers = {"Content-Range": f"bytes {f'{start}-{end - 1}' if chunk else '*'}/{end if checksum else '*'}"}
        if checksum:
            headers["X-Goog-Hash"] = f"crc32c={checksum}"
        response = self._put(data=chunk, headers=headers)
        if checksum and response.status_code in (200, 201):
            return True
        if response.status_code != 308:
            explain: Any = exceptions.from_http_response
            raise explain(response)
        stored = int(response.headers.get("Range", "").partition("-")[2] or -1) + 1
        if not start < stored <= end:
            raise ConnectionError(f"the service has acknowledged {stored} of {end} bytes")
        del self._buffer[: stored - start]
        self._offset = stored
        return False


class GcsStore(SdkStore):
    """A bucket, or a prefix in a bucket. Raises StoreError if the SDK is missing."""

    kind = "gcs"
    scheme = "gs"
    url_forms = (
        rf"gc?s://{BUCKET}{PREFIX}",
        rf"https://storage\.(?:googleapis|cloud\.google)\.com/{BUCKET}{PREFIX}",
        rf"https://{BUCKET}\.storage\.googleapis\.com{PREFIX}",
        rf"https://{_CONSOLE}/storage/browser/(?:_details/)?{BUCKET}(?:/(?P<prefix>[^;]*))?(?:;.*)?",
    )
    default_server = r"https://storage\.googleapis\.com"
    option_specs: ClassVar = {"bucket": TEXT, "kms_key_id": KEY_ID, **SDK_OPTIONS, **_KEYS}
    required_options = ("bucket",)
    questions = ("service_account_key",)
    temporary_credentials = ("access_token",)
    key_variables: ClassVar = {"GOOGLE_APPLICATION_CREDENTIALS": ""}
    lock_feature = "object retention"
    key_option = "kms_key_id"

    def __init__(self, options: Mapping[str, Any]) -> None:
        super().__init__(options, f"gs://{options['bucket']}")
        self._checksums: dict[str, str] = {}
        # The SDK encodes the name of an object, but not the name of the bucket.
        if quote(options["bucket"], safe="") != options["bucket"]:
            raise StoreError(f"The bucket of {self.label} is not a valid name. Use letters, digits, '-', '_' and '.'.")
        if "/cryptoKeyVersions/" in options.get("kms_key_id", ""):
            raise StoreError(f"The kms_key_id of {self.label} names a version. Use the name of the key itself.")
        try:
            import google.cloud.storage  # noqa: F401, PLC0415 - optional, and slow to import
        except ImportError as error:
            raise make_import_error("the type gcs", "google-cloud-storage", error) from error

    @cached_property
    def _session(self) -> Any:
        # Finding the default credentials can send a request, so this is not part of the constructor.
        import google.auth  # noqa: PLC0415
        import requests  # noqa: PLC0415
        from google.auth.transport.requests import AuthorizedSession, Request  # noqa: PLC0415
        from google.oauth2 import credentials, service_account  # noqa: PLC0415

        login: Any
        arguments: dict[str, Any] = {}
        if key := self.options.get("service_account_key"):
            try:
                login = service_account.Credentials.from_service_account_info(load_json(key, dict), scopes=SCOPES)
            except ValueError:
                raise StoreError(f"The service_account_key of {self.label} is not the JSON of a key file.") from None
        elif token := self.options.get("access_token"):
            # An attempt to refresh a fixed token would hide the response of the service.
            login, arguments = credentials.Credentials(token), {"max_refresh_attempts": 0}
        else:
            ignore_system_proxies()
            login = google.auth.default(scopes=SCOPES)[0]
        request = Request(configure_session(requests.Session(), self.options))
        return configure_session(AuthorizedSession(login, auth_request=request, **arguments), self.options)

    @cached_property
    def _bucket(self) -> Any:
        from google.cloud.storage import Client  # noqa: PLC0415

        # An explicit endpoint also disables STORAGE_EMULATOR_HOST.
        endpoint = {"api_endpoint": self.options.get("endpoint_url", ENDPOINT).rstrip("/")}
        client = Client("", self._session.credentials, _http=self._session, client_options=endpoint)
        return client.bucket(self.options["bucket"])

    def _get_limits(self) -> dict[str, Any]:
        """Return the timeout and the retries of one call. The SDK itself can limit only the time of the retries."""
        from google.api_core.retry import Retry  # noqa: PLC0415
        from google.auth.exceptions import TransportError  # noqa: PLC0415
        from urllib3.exceptions import HTTPError  # noqa: PLC0415

        network_errors = (OSError, HTTPError, TransportError)
        counted: list[Exception] = []

        def should_retry(error: Exception) -> bool:
            status = self.get_status(error)
            counted.append(error)
            is_transient = status in (408, 500, 502, 503, 504) if status else isinstance(error, network_errors)
            return is_transient and len(counted) <= self.retries

        return {"timeout": self.timeout, "retry": Retry(should_retry, initial=0.5, maximum=8, timeout=None)}

    @contextmanager
    def upload(self, key: str, *, is_manifest: bool) -> Iterator[_Upload]:
        blob = self._bucket.blob(key, kms_key_name=self.options.get("kms_key_id"))
        if not is_manifest and self.options.get("storage_class"):
            blob.storage_class = self.options["storage_class"]
        if retention := self.get_retention(key):
            blob.retention.mode, blob.retention.retain_until_time = retention
        arguments = {} if is_manifest else {"if_generation_match": 0}
        content_type = get_content_type(key)
        url = blob.create_resumable_upload_session(content_type, checksum=None, **arguments, **self._get_limits())
        put = partial(self._session.put, url, timeout=self.timeout)
        try:
            yield (upload := _Upload(put, lambda: self._get_limits()["retry"], self.part_size))
            checksum = upload.finish()
            if not is_manifest:
                self._checksums[key] = checksum
        except BaseException:
            with suppress(Exception):
                self._session.delete(url, timeout=self.timeout)
            raise

    def _load(self, key: str) -> Any:
        blob = self._bucket.blob(key)
        blob.reload(**self._get_limits())
        return blob

    @contextmanager
    def download(self, key: str) -> Iterator[Iterator[bytes]]:
        loaded = self._load(key)
        yield self._read_parts(key, loaded.generation, loaded.size)

    @contextmanager
    def download_version(self, key: str, version: Version) -> Iterator[Iterator[bytes]]:
        yield self._read_parts(key, int(version.id), version.size)

    def _read_parts(self, key: str, generation: int, size: int) -> Iterator[bytes]:
        for start in range(0, size, self.part_size):
            # A loaded blob would send the token to the address in its mediaLink. The generation selects one version,
            # and the SDK replaces it with a header of each response.
            blob = self._bucket.blob(key, generation=generation)
            end = min(start + self.part_size, size) - 1
            yield blob.download_as_bytes(start=start, end=end, raw_download=True, checksum=None, **self._get_limits())

    def list_items(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, int]]:
        blobs = self._list_blobs(prefix, recursive, after)
        yield from ((blob.name, int(blob.size)) for blob in blobs)
        yield from ((folder, 0) for folder in blobs.prefixes)

    def iter_versions(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, Version]]:
        blobs = self._list_blobs(prefix, recursive, after, versions=True)
        for blob in blobs:
            stored_at = blob.time_created or UNKNOWN_TIME
            yield blob.name, Version(str(blob.generation), int(blob.size), stored_at, not blob.time_deleted)
        yield from ((folder, FOLDER) for folder in blobs.prefixes)

    def _list_blobs(self, prefix: str, recursive: bool, after: str, **arguments: Any) -> Any:
        arguments.update(prefix=prefix, delimiter=None if recursive else "/", start_offset=after or None)
        return self._bucket.list_blobs(**arguments, **self._get_limits())

    def describe(self, key: str) -> Properties:
        blob = self._load(key)
        lock = blob.retention
        return Properties(int(blob.size), blob.kms_key_name, lock.mode, lock.retain_until_time, blob.time_created)

    def set_retention(self, key: str, mode: str, until: datetime) -> None:
        blob = self._bucket.blob(key)
        blob.retention.mode = mode
        blob.retention.retain_until_time = until
        blob.patch(**self._get_limits())

    def checksum_matches(self, name: str, sha256: str) -> Optional[bool]:  # noqa: ARG002 - Store interface
        """See `Store`. Return None for a snapshot that another process has written."""
        if not (written := self._checksums.get(self.prefix + name)):
            return None
        with self.explain(f"read the checksum of {name}"):
            reported = self._load(self.prefix + name).crc32c
        return bool(reported == written) if reported else None

    def remove(self, key: str) -> None:
        self._bucket.blob(key).delete(**self._get_limits())

    def is_protected(self) -> bool:
        self._bucket.reload(**self._get_limits())
        # Versioning does not count, because the permission to delete an object also deletes its versions.
        if self._bucket.retention_period and not self._bucket.retention_policy_locked:
            with suppress(Exception):
                return not self._bucket.test_iam_permissions(["storage.buckets.update"], **self._get_limits())
        return bool(self._bucket.retention_period and self._bucket.retention_policy_locked)

    def read_lifecycle(self) -> Lifecycle:
        """See `Store`. All storage classes are readable immediately, so only the deletions count."""
        with self.explain("read the lifecycle rules (storage.buckets.get)"):
            self._bucket.reload(**self._get_limits())
            rules: list[Rule] = []
            for number, rule in enumerate(self._bucket.lifecycle_rules, 1):
                if rule["action"]["type"] == "Delete":
                    rules += _iter_deletions(number, rule["condition"])
            lock_days = (self._bucket.retention_period or 0) / 86400
            return Lifecycle(rules, bool(self._bucket.versioning_enabled), lock_days=lock_days)

    def accepts_lock(self) -> bool:
        self._bucket.reload(**self._get_limits())
        return bool(self._bucket.object_retention_mode == "Enabled")

    def read_location(self) -> str:
        self._bucket.reload(**self._get_limits())
        return str(self._bucket.location or "").lower()

    def get_status(self, error: BaseException) -> Optional[int]:
        # The login service refuses a deleted key before the first request to the bucket. Source: RFC 6749, 5.2.
        if any(isinstance(part, dict) and part.get("error") == "invalid_grant" for part in error.args):
            return 401
        status = getattr(getattr(error, "response", None), "status_code", None) or getattr(error, "code", None)
        return int(status) if isinstance(status, int) else None
