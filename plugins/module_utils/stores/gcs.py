# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in Google Cloud Storage. Source: the documentation of google-cloud-storage 3."""

from __future__ import annotations

import base64
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import Any, Optional
from urllib.parse import quote

from ..base.errors import StoreError
from ..base.untrusted import load_json
from .base import make_import_error
from .sdk import Properties, SdkStore, configure_session

ENDPOINT = "https://storage.googleapis.com"
SCOPES = ["https://www.googleapis.com/auth/devstorage.full_control"]
"""Setting the retention of an object needs this scope."""


class _Upload:
    """Passes data to the SDK's writer, and computes the CRC32C that the service must report."""

    def __init__(self, file: Any, failures: list[Exception]) -> None:
        import google_crc32c  # noqa: PLC0415 - optional

        self._file, self._failures, self.checksum = file, failures, google_crc32c.Checksum()

    def write(self, data: bytes) -> None:
        self._failures.clear()
        self.checksum.update(data)
        self._file.write(data)


class GcsStore(SdkStore):
    """A bucket, or a prefix in a bucket. Raises StoreError if the SDK is missing."""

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
    def _bucket(self) -> Any:
        # Finding the default credentials can send a request, so this is not part of the constructor.
        import google.auth  # noqa: PLC0415
        import requests  # noqa: PLC0415
        from google.auth.transport.requests import AuthorizedSession, Request  # noqa: PLC0415
        from google.cloud.storage import Client  # noqa: PLC0415
        from google.oauth2 import credentials, service_account  # noqa: PLC0415

        login: Any
        if key := self.options.get("service_account_key"):
            try:
                login = service_account.Credentials.from_service_account_info(load_json(key, dict), scopes=SCOPES)
            except ValueError:
                raise StoreError(f"The service_account_key of {self.label} is not the JSON of a key file.") from None
        elif token := self.options.get("access_token"):
            login = credentials.Credentials(token)
        else:
            login = google.auth.default(scopes=SCOPES)[0]
        request = Request(configure_session(requests.Session(), self.options))
        session = configure_session(AuthorizedSession(login, auth_request=request), self.options)
        # An explicit endpoint also disables STORAGE_EMULATOR_HOST.
        endpoint = {"api_endpoint": self.options.get("endpoint_url", ENDPOINT).rstrip("/")}
        return Client("", login, _http=session, client_options=endpoint).bucket(self.options["bucket"])

    def _get_limits(self, failures: Optional[list[Exception]] = None) -> dict[str, Any]:
        """Return the timeout and the retries of one call. The SDK itself can limit only the time of the retries."""
        from google.api_core.retry import Retry  # noqa: PLC0415
        from google.auth.exceptions import TransportError  # noqa: PLC0415
        from urllib3.exceptions import HTTPError  # noqa: PLC0415

        network_errors = (OSError, HTTPError, TransportError)
        counted = [] if failures is None else failures

        def should_retry(error: Exception) -> bool:
            status = self.get_status(error)
            counted.append(error)
            is_transient = status in (408, 429, 500, 502, 503, 504) if status else isinstance(error, network_errors)
            return is_transient and len(counted) <= self.retries

        return {"timeout": self.timeout, "retry": Retry(should_retry, initial=0.5, maximum=8, timeout=None)}

    @contextmanager
    def upload(self, key: str, *, is_manifest: bool) -> Iterator[_Upload]:
        blob = self._bucket.blob(key, kms_key_name=self.options.get("kms_key_id"))
        if not is_manifest and self.options.get("storage_class"):
            blob.storage_class = self.options["storage_class"]
        if retention := self.get_retention(key):
            blob.retention.mode, blob.retention.retain_until_time = retention
        failures: list[Exception] = []
        arguments = {} if is_manifest else {"if_generation_match": 0}
        content_type = "application/json" if is_manifest else "application/octet-stream"
        # Not through base/: this opens an object in the bucket.
        file = blob.open("wb", self.part_size, content_type=content_type, **arguments, **self._get_limits(failures))
        try:
            yield (upload := _Upload(file, failures))
            file.close()
            # The SDK also returns if the service has acknowledged only a part of the last chunk.
            self._load(key)
        except BaseException:
            # Otherwise, the garbage collector would close the writer, which completes the object.
            with suppress(Exception):
                file.terminate()
            file._buffer.close()  # noqa: SLF001 - terminate() skips this if its request fails
            raise
        self._checksums[key] = base64.b64encode(upload.checksum.digest()).decode()

    def _load(self, key: str) -> Any:
        blob = self._bucket.blob(key)
        blob.reload(**self._get_limits())
        return blob

    @contextmanager
    def download(self, key: str) -> Iterator[Iterator[bytes]]:
        loaded = self._load(key)
        # The loaded blob would send the token to the address in its mediaLink. The generation selects one version.
        blob = self._bucket.blob(key, generation=loaded.generation)

        def read(start: int) -> Any:
            end = min(start + self.part_size, loaded.size) - 1
            return blob.download_as_bytes(start=start, end=end, raw_download=True, checksum=None, **self._get_limits())

        yield map(read, range(0, loaded.size, self.part_size))

    def list_items(self, prefix: str, recursive: bool) -> Iterator[tuple[str, int]]:
        blobs = self._bucket.list_blobs(prefix=prefix, delimiter=None if recursive else "/", **self._get_limits())
        yield from ((blob.name, int(blob.size)) for blob in blobs)
        yield from ((folder, 0) for folder in blobs.prefixes)

    def describe(self, key: str) -> Properties:
        blob = self._load(key)
        return Properties(int(blob.size), blob.kms_key_name, blob.retention.mode, blob.retention.retain_until_time)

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
        return bool(self._bucket.retention_period or self._bucket.versioning_enabled)

    def get_status(self, error: BaseException) -> Optional[int]:
        status = getattr(getattr(error, "response", None), "status_code", None) or getattr(error, "code", None)
        return int(status) if isinstance(status, int) else None
