# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A snapshot store in Azure Blob Storage. Source: the documentation of azure-storage-blob 12.

Azure checks the MD5 of each block, but computes no checksum of a whole blob. Every new copy is therefore read back.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime
from functools import cached_property
from typing import Any, ClassVar, Optional
from urllib.parse import urlsplit

from ...base.errors import RefusedError, StoreError
from ...net.proxies import ignore_system_proxies
from ...net.tls import find_system_trust_store, prepare_ca_file
from ..snapshot.names import UNKNOWN_TIME
from .base import make_import_error
from .lifecycle import Lifecycle
from .options import BUCKET, PREFIX, SDK_OPTIONS, SECRET, TEXT
from .sdk import Properties, SdkStore, configure_session
from .versions import FOLDER, Version

_HOST = r"(?P<account>[a-z0-9]+)\.(?:blob|dfs)\.(?P<cloud>core\.(?:windows\.net|usgovcloudapi\.net|chinacloudapi\.cn))"
_KEYS = {"account_key": SECRET, "sas_token": SECRET}


def _is_directory(blob: Any) -> bool:
    """Return whether a blob is the placeholder of a directory, as in an account with a hierarchical namespace."""
    metadata = {name.lower(): value for name, value in (blob.metadata or {}).items()}
    return not blob.size and metadata.get("hdi_isfolder") == "true"


class _Upload:
    """Stages blocks. They become a blob only with the commit of their list."""

    def __init__(self, blob: Any, part_size: int, arguments: Mapping[str, Any]) -> None:
        self._blob, self._part_size, self._arguments = blob, part_size, arguments
        self._buffer = bytearray()
        self.block_ids: list[str] = []

    def write(self, data: bytes) -> None:
        self._buffer += data
        if len(self._buffer) >= self._part_size:
            self.flush()

    def flush(self) -> None:
        if self._buffer:
            # With random IDs, two uploads of one name cannot mix their blocks.
            self.block_ids.append(os.urandom(16).hex())
            self._blob.stage_block(self.block_ids[-1], bytes(self._buffer), validate_content=True, **self._arguments)
            self._buffer.clear()


class AzureStore(SdkStore):
    """A container, or a prefix in a container. Raises StoreError if the SDK is missing."""

    kind = "azure"
    scheme = "az"
    url_forms = (rf"(?:az|azure|abfss?|wasbs?)://{BUCKET}(?:@{_HOST})?{PREFIX}", rf"https://{_HOST}/{BUCKET}{PREFIX}")
    option_specs: ClassVar = {"container": TEXT, "encryption_scope": TEXT, **SDK_OPTIONS, **_KEYS}
    required_options = ("endpoint_url", "container")
    questions = ("sas_token",)
    other_credentials = ("account_key",)
    key_variables: ClassVar = {"AZURE_STORAGE_SAS_TOKEN": "sas_token", "AZURE_STORAGE_KEY": "account_key"}
    lock_feature = "version-level immutability"
    key_option = "encryption_scope"

    def __init__(self, options: Mapping[str, Any]) -> None:
        url = urlsplit(options["endpoint_url"])
        super().__init__(options, f"azure://{url.netloc}{url.path.rstrip('/')}/{options['container']}")
        if options.get("storage_class", "Hot") not in ("Hot", "Cool", "Cold"):
            raise StoreError(f"The storage_class of {self.label} must be Hot, Cool or Cold, which can be read back.")
        try:
            import azure.storage.blob  # noqa: PLC0415 - optional, and slow to import

            if not options.keys() & {"account_key", "sas_token"}:
                import azure.identity  # noqa: F401, PLC0415
        except ImportError as error:
            raise make_import_error("the type azure", "azure-storage-blob azure-identity", error) from error

    @cached_property
    def _container(self) -> Any:
        import requests  # noqa: PLC0415
        from azure.core.pipeline.transport import RequestsTransport  # noqa: PLC0415
        from azure.storage.blob import ContainerClient, ExponentialRetry  # noqa: PLC0415

        options, url = self.options, urlsplit(self.options["endpoint_url"])
        credential: Any = options.get("sas_token")
        if "account_key" in options:
            account = url.path.strip("/") or str(url.hostname).partition(".")[0]
            credential = {"account_name": account, "account_key": options["account_key"]}
        elif not credential:
            from azure.identity import DefaultAzureCredential  # noqa: PLC0415

            ignore_system_proxies()
            credential = DefaultAzureCredential()
        transport = RequestsTransport(
            session=configure_session(requests.Session(), options),
            connection_verify=prepare_ca_file(options.get("ca_cert")) or find_system_trust_store(),
            connection_timeout=self.timeout,
            read_timeout=self.timeout,
        )
        # By default, the first retry waits for 15 seconds.
        limits: dict[str, Any] = {f"retry_{kind}": self.retries for kind in ("total", "connect", "read", "status")}
        retries = ExponentialRetry(initial_backoff=0, increment_base=2, random_jitter_range=0, **limits)
        return ContainerClient(
            options["endpoint_url"],
            options["container"],
            credential,
            transport=transport,
            retry_policy=retries,
            permit_redirects=False,
            max_single_get_size=self.part_size,
            max_chunk_get_size=self.part_size,
        )

    @contextmanager
    def upload(self, key: str, *, is_manifest: bool) -> Iterator[_Upload]:
        from azure.core import MatchConditions  # noqa: PLC0415
        from azure.core.exceptions import HttpResponseError  # noqa: PLC0415
        from azure.storage.blob import ImmutabilityPolicy, StandardBlobTier  # noqa: PLC0415

        blob = self._container.get_blob_client(key)
        arguments: dict[str, Any] = {"encryption_scope": self.options.get("encryption_scope")}
        yield (upload := _Upload(blob, self.part_size, dict(arguments)))
        upload.flush()
        if retention := self.get_retention(key):
            arguments["immutability_policy"] = ImmutabilityPolicy(policy_mode=retention[0], expiry_time=retention[1])
        if not is_manifest:
            arguments["match_condition"] = MatchConditions.IfMissing
            if tier := self.options.get("storage_class"):
                arguments["standard_blob_tier"] = StandardBlobTier(tier)
        try:
            blob.commit_block_list(upload.block_ids, **arguments)
        except HttpResponseError as error:
            # If the response to the commit is lost, its retry finds this upload's own blob.
            is_own = error.status_code in (409, 412) and upload.block_ids and not is_manifest
            if not is_own or [block.id for block in blob.get_block_list()[0]] != upload.block_ids:
                raise

    @contextmanager
    def download(self, key: str) -> Iterator[Iterator[bytes]]:
        # The SDK requests all parts with the ETag of the first one.
        yield self._container.download_blob(key, decompress=False).chunks()

    @contextmanager
    def download_version(self, key: str, version: Version) -> Iterator[Iterator[bytes]]:
        yield self._container.download_blob(key, version_id=version.id or None, decompress=False).chunks()

    def list_items(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, int]]:  # noqa: ARG002
        return ((key, version.size) for key, version in self._iter_blobs(prefix, recursive))

    def iter_versions(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, Version]]:  # noqa: ARG002
        return self._iter_blobs(prefix, recursive, "versions")

    def _iter_blobs(self, prefix: str, recursive: bool, *include: str) -> Iterator[tuple[str, Version]]:
        list_blobs = self._container.list_blobs if recursive else self._container.walk_blobs
        for blob in list_blobs(prefix or None, include=["metadata", *include]):
            if blob.name.endswith("/") or _is_directory(blob):
                yield blob.name.removesuffix("/") + "/", FOLDER
                continue
            # Without versioning, a blob has no version ID.
            is_current = bool(blob.is_current_version) or not blob.version_id
            stored_at = blob.last_modified or UNKNOWN_TIME
            yield blob.name, Version(blob.version_id or "", int(blob.size), stored_at, is_current)

    @cached_property
    def _may_have_directories(self) -> bool:
        try:
            with self.explain("read the type of the account"):
                return self._container.get_account_information().get("is_hns_enabled") is not False
        except RefusedError:
            return True

    def delete_empty_folder(self, folder: str) -> None:
        """See `Store`. An account with a hierarchical namespace keeps its empty directories."""
        if not self._may_have_directories:
            return
        try:
            with self.explain(f"delete {folder}"):
                blob = self._container.get_blob_client(self.prefix + folder.removesuffix("/"))
                if _is_directory(blob.get_blob_properties()):
                    blob.delete_blob()
        except StoreError as error:
            # The service refuses a directory with content: 409 DirectoryIsNotEmpty.
            if getattr(error, "status", None) not in (404, 409):
                raise

    def describe(self, key: str) -> Properties:
        blob = self._container.get_blob_client(key).get_blob_properties()
        policy, stored_at = blob.immutability_policy, blob.last_modified
        return Properties(int(blob.size), blob.encryption_scope, policy.policy_mode, policy.expiry_time, stored_at)

    def set_retention(self, key: str, mode: str, until: datetime) -> None:
        from azure.storage.blob import ImmutabilityPolicy  # noqa: PLC0415

        policy = ImmutabilityPolicy(policy_mode=mode, expiry_time=until)
        self._container.get_blob_client(key).set_immutability_policy(policy)

    def remove(self, key: str) -> None:
        self._container.delete_blob(key, delete_snapshots="include")

    def is_protected(self) -> bool:
        properties = self._container.get_container_properties()
        # With version-level immutability, the policy is only a default, which a client can remove unless it is locked.
        has_policy = properties.has_immutability_policy and not properties.immutable_storage_with_versioning_enabled
        return bool(has_policy or properties.has_legal_hold)

    def read_lifecycle(self) -> Lifecycle:
        """Return no rules, because only Azure's management API has them."""
        return Lifecycle()

    def accepts_lock(self) -> bool:
        return bool(self._container.get_container_properties().immutable_storage_with_versioning_enabled)

    def get_status(self, error: BaseException) -> Optional[int]:
        status = getattr(error, "status_code", None)
        return status if isinstance(status, int) else None
