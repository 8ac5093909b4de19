# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The decrypted entries of a snapshot file. Sources: Vault's vault/barrier_aes_gcm.go and vault/keyring.go."""

from __future__ import annotations

import base64
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from ....base.errors import SnapshotCorruptError, UnknownFormatError
from ....base.untrusted import TooLargeError, gunzip, load_json, load_object_at
from ..compression import GZIP_ERRORS
from ..rewrite import open_snapshot

CONTENT = "content"

_KEYRING = "core/keyring"
_TERM_END, _VERSION_END, _NONCE_END = 4, 5, 17
_NAME_IS_AUTHENTICATED = 2
_GZIP_MARK = b"G"


class Storage:
    """Reads in bounded memory. Every method raises SnapshotError and OSError.

    The file is sorted by name. Requests in that order share one pass, and any other request starts a new one.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._ciphers: dict[int, Any] = {}
        self._entries = _iter_entries(path)
        self._next: tuple[bytes, bytes] | None = None
        self._passed = b""
        self._has_seen_all = False

    def unseal(self, root_key: bytes) -> None:
        """Read the keyring, which has the keys of all other entries."""
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM  # noqa: PLC0415 - backups do not need it

        # The root key encrypts the keyring, always under the first term.
        self._ciphers = {1: AESGCM(root_key)}
        with naming_format(_KEYRING):
            keys = parse_json(self.read(_KEYRING) or b"")["Keys"]
            self._ciphers = {key["Term"]: AESGCM(base64.b64decode(key["Value"])) for key in keys}

    def read(self, name: str) -> bytes | None:
        """Return the value of an entry, or None if there is none."""
        encoded = name.encode()
        self._seek(encoded)
        if self._next is None or self._next[0] != encoded:
            return None
        return self.decrypt(name, self._next[1])

    def iter_below(self, prefix: str) -> Iterator[tuple[str, bytes]]:
        """Yield the name and the encrypted value of each entry with this prefix. Make no other request meanwhile."""
        encoded = prefix.encode()
        self._seek(encoded)
        while self._next and self._next[0].startswith(encoded):
            name, value = self._next
            yield name.decode(errors="surrogateescape"), value
            self._advance()

    def decrypt(self, name: str, value: bytes) -> bytes:
        """Return a value from `iter_below`."""
        from cryptography.exceptions import InvalidTag  # noqa: PLC0415 - backups do not need it

        try:
            cipher = self._ciphers[int.from_bytes(value[:_TERM_END], "big")]
            has_name = value[_TERM_END] == _NAME_IS_AUTHENTICATED
            associated = name.encode(errors="surrogateescape") if has_name else None
            return bytes(cipher.decrypt(value[_VERSION_END:_NONCE_END], value[_NONCE_END:], associated))
        except (InvalidTag, LookupError, ValueError):
            raise UnknownFormatError(f"the keyring does not decrypt the entry {name}") from None

    def finish(self) -> None:
        """Read to the end. An entry that is out of order there may be one that a request has missed."""
        while not self._has_seen_all:
            self._advance()

    def close(self) -> None:
        """Close the file."""
        self._entries.close()

    def _seek(self, name: bytes) -> None:
        """Go to the first entry that is not before this name."""
        if name <= self._passed:
            self.close()
            self._entries, self._next, self._passed = _iter_entries(self._path), None, b""
        if self._next is None:
            self._advance()
        while self._next and self._next[0] < name:
            self._advance()

    def _advance(self) -> None:
        if self._next:
            self._passed = self._next[0]
        self._next = next(self._entries, None)
        self._has_seen_all |= self._next is None


@contextmanager
def open_storage(path: Path, root_key: bytes) -> Iterator[Storage]:
    """Open a verified snapshot. Use the answers only after the block has ended. Raises SnapshotError and OSError."""
    with closing(Storage(path)) as storage:
        storage.unseal(root_key)
        yield storage
        storage.finish()


def parse_json(value: bytes) -> Any:
    """Return the content of an entry that may be compressed. Use it within `naming_format`."""
    return load_json(gunzip(value[1:]) if value.startswith(_GZIP_MARK) else value)


def parse_fields(value: bytes) -> dict[str, Any]:
    """Return the fields of any value that a server has accepted. One that is not a JSON object is the field CONTENT."""
    fields = load_object_at(value.decode(errors="replace"), 0)
    return {CONTENT: value} if fields is None else fields


@contextmanager
def naming_format(subject: str) -> Iterator[None]:
    """Turn the errors of a parser into UnknownFormatError. Their own text could quote a secret."""
    try:
        yield
    except TooLargeError as error:
        raise SnapshotCorruptError(f"Cannot read {subject} in the snapshot: {error}.") from None
    except (*GZIP_ERRORS, LookupError, TypeError, ValueError, AttributeError, RecursionError):
        raise UnknownFormatError(f"{subject} has an unknown format") from None


def _iter_entries(path: Path) -> Generator[tuple[bytes, bytes], None, None]:
    # Storage.close ends this generator.
    # pylint: disable-next=contextmanager-generator-missing-cleanup
    with open_snapshot(path) as snapshot:
        for name, value, _size in snapshot.iter_entries():
            yield name, value
