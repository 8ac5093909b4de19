# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypt the snapshots and the manifests of any store with age (https://age-encryption.org/v1).

A backup has only the public key. It verifies the encrypted copy, and applies its retention, without decrypting it.
"""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from types import SimpleNamespace
from typing import IO, Any, Final, Optional

from ...base.errors import Code, ManifestError, StoreError
from ...net.deadline import start_in_thread
from ..snapshot.manifest import Manifest, parse_manifest
from ..streams import hash_chunks
from .base import MANIFEST_SUFFIX, Store, limit_size, make_import_error

FIELD: Final = "age"
"""The field of a public manifest that contains the encrypted manifest."""
PUBLIC_FIELDS = (
    *("format", "name", "taken_at", "index", "term", "size", "sha256"),
    *("cluster_id", "seal_type", "key_counts", "flagged", "recipients", "site", "site_generation", "rpo_seconds"),
    *("escrow_of", "former_names", "copies", "since", "restored_at", "follows", "is_public"),
    *("abandoned", "before_elections", "archives_log", "authentication", "audit_record", "stores"),
)
"""The fields that the backup's retention and its comparison of snapshots need."""
_PUBLIC_PASSPORT = ("key_generation", "root_key_mark", "recovery_key_mark", "leader_mark", "lasting_keys")
"""Hashes of encrypted entries, which show only that an entry has changed, and a count for the comparison."""

_OTHER_KEY = "No matching keys"
_CHUNK = 2**20
_NOT_A_SNAPSHOT = re.compile(r"recovery-lock-.*|(last-proof|restore-evidence|kit-record)\.snap|.*\.restore-test\.snap")
"""Names whose manifests are not encrypted. The store must not pass an old snapshot off under such a name."""


def _open_pipe() -> tuple[IO[bytes], IO[bytes]]:
    source, sink = os.pipe()
    return os.fdopen(source, "rb", _CHUNK), os.fdopen(sink, "wb", _CHUNK)


class EncryptedStore:
    """Any `Store`, with encryption. Raises StoreError if pyrage is missing or a key is invalid.

    Args:
        recipients: the public keys, which a write needs.
        identity: the content of a private key file, which a read needs. With it, unencrypted snapshots are refused.
    """

    def __init__(self, store: Store, recipients: Sequence[str], identity: str) -> None:
        try:
            import pyrage  # noqa: PLC0415 - optional
        except ImportError as error:
            raise make_import_error("age encryption", "pyrage", error) from error
        self._store, self._age = store, pyrage
        self._keys = (recipients, identity)
        self._written: dict[str, tuple[str, int]] = {}
        # A key file has comments, and YAML may have joined its lines.
        keys = re.findall(r"AGE-SECRET-KEY-1\w+", identity) or identity.split()
        try:
            self._recipients = [pyrage.x25519.Recipient.from_str(text.strip()) for text in recipients]
            self._identities = [pyrage.x25519.Identity.from_str(text) for text in keys]
        except (pyrage.RecipientError, pyrage.IdentityError, AttributeError):
            raise StoreError(
                f"An age key of {store.label} is invalid. Each item of age_recipients is a public key (age1...), and "
                "the identity is a private key (AGE-SECRET-KEY-1...), not the path of a file. Only X25519 keys work."
            ) from None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._store, name)

    def open_earlier(self, since: datetime, start: str) -> list[Any]:
        return [EncryptedStore(store, *self._keys) for store in self._store.open_earlier(since, start)]

    @contextmanager
    def writer(self, name: str) -> Iterator[Any]:
        if not self._recipients:
            raise StoreError(f"Cannot encrypt {name} for {self.label}: age_recipients is not set.")
        digest, size = hashlib.sha256(), 0
        errors: list[Exception] = []
        source, sink = _open_pipe()

        def store(data: bytes) -> int:
            nonlocal size
            digest.update(data)
            size += len(data)
            # The library would replace an exception with its own.
            if not errors:
                _collect(errors, lambda: writer.write(data))
            return len(data)

        def encrypt() -> None:
            with source:
                self._age.encrypt_io(source, SimpleNamespace(write=store, flush=lambda: None), self._recipients)

        def write(data: bytes) -> None:
            if errors:
                raise errors[0]
            sink.write(data)

        with source, sink, self._store.writer(name) as writer:
            encryption = start_in_thread(encrypt)
            try:
                yield SimpleNamespace(write=write)
            finally:
                with suppress(BrokenPipeError):
                    sink.close()
                encryption.result()
            if errors:
                raise errors[0]
        self._written[name] = (digest.hexdigest(), size)

    def verify_ciphertext(self, name: str, *, read_back: bool) -> Optional[str]:
        """Verify a copy that this object has written. Return the method, or None if the copy is different."""
        sha256, size = self._written[name]
        if (matches := None if read_back else self._store.checksum_matches(name, sha256)) is not None:
            return "checksum" if matches else None
        with self._store.reader(name) as chunks:
            return "read back" if hash_chunks(limit_size(chunks, name, size)) == sha256 else None

    def has_written(self, name: str) -> bool:
        """Return whether `verify_ciphertext` knows the copy."""
        return name in self._written

    def checksum_matches(self, name: str, _sha256: str) -> Optional[bool]:
        return self._store.checksum_matches(name, self._written[name][0]) if name in self._written else None

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        if not self._identities:
            raise StoreError(f"Cannot decrypt {name} in {self.label}: the private key is missing. Set age_identity.")
        if _NOT_A_SNAPSHOT.fullmatch(name):
            raise StoreError(f"{name} in {self.label} is not the name of a snapshot. Find out who has stored it.")
        errors: list[Exception] = []
        buffer = bytearray()

        def fetch(size: int) -> bytes:
            if not buffer and not errors:
                _collect(errors, lambda: buffer.extend(next(filter(None, chunks), b"")))
            data = bytes(buffer[:size])
            del buffer[:size]
            return data

        def decrypt() -> None:
            _collect(errors, lambda: self._age.decrypt_io(SimpleNamespace(read=fetch), sink, self._identities))
            with suppress(BrokenPipeError):
                sink.close()

        def read() -> Iterator[bytes]:
            while data := source.read(_CHUNK):
                yield data
            if errors and isinstance(errors[0], StoreError):
                raise errors[0]
            if errors:
                raise StoreError(f"Cannot decrypt {name} in {self.label}: {_explain(errors[0])}")

        with self._store.reader(name) as chunks:
            source, sink = _open_pipe()
            with source:
                start_in_thread(decrypt)
                yield read()

    def encrypt(self, data: bytes) -> bytes:
        """Return the data, encrypted for the recipients."""
        if not self._recipients:
            raise StoreError(f"Cannot encrypt for {self.label}: age_recipients is not set.")
        return bytes(self._age.encrypt(data, self._recipients))

    def decrypt(self, data: bytes, name: str) -> bytes:
        """Return the decrypted data of the file with this name."""
        if not self._identities:
            raise StoreError(f"Cannot decrypt {name} in {self.label}: the private key is missing. Set age_identity.")
        try:
            return bytes(self._age.decrypt(data, self._identities))
        except (self._age.DecryptError, OSError, ValueError) as error:
            raise StoreError(f"Cannot decrypt {name} in {self.label}: {_explain(error)}") from None

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        # A lock and the result of a restore test describe no snapshot of their own name.
        if name in self._written:
            sealed = base64.b64encode(self.encrypt(json.dumps(manifest).encode())).decode()
            public = {key: manifest[key] for key in PUBLIC_FIELDS if key in manifest}
            passport = {key: (manifest.get("passport") or {}).get(key) for key in _PUBLIC_PASSPORT}
            sha256, size = self._written[name]
            manifest = {**public, "passport": passport, "stored_size": size, "stored_sha256": sha256, FIELD: sealed}
        self._store.write_manifest(name, manifest)

    def read_manifest(self, name: str) -> Optional[Manifest]:
        public, source = self._store.read_manifest(name), f"{self.label}/{name}{MANIFEST_SUFFIX}"
        if public is None or not self._identities or _NOT_A_SNAPSHOT.fullmatch(name):
            return public
        if FIELD not in public:
            raise ManifestError(f"{source} is not encrypted. To use such a snapshot, remove the age options.")
        try:
            content = self._age.decrypt(base64.b64decode(public[FIELD]), self._identities)
        except (self._age.DecryptError, OSError, ValueError, TypeError) as error:
            code = Code.NO_AGE_KEY if _OTHER_KEY in str(error) else None
            raise ManifestError(f"Cannot decrypt {source}: {_explain(error)}").with_code(code) from None
        return {**parse_manifest(content, source), "stored_size": public.get("stored_size")}


def _collect(errors: list[Exception], step: Callable[[], object]) -> None:
    try:
        step()
    except Exception as error:  # noqa: BLE001 - another thread raises it
        errors.append(error)


def _explain(error: Exception) -> str:
    if _OTHER_KEY in str(error):
        return "it was encrypted for another key. Use the private key of a recipient from that time."
    return f"it is damaged, or is not encrypted with age: {str(error)[:200].rstrip('.')}."
