# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a snapshot which seal, key and number of key shares it needs.

state.bin is a sequence of length-delimited protobuf messages, sorted by key: field 1 is the key, field 2 the value.
The seal configuration is JSON and is not encrypted (tested with Vault 1.21 and OpenBao 2.6).
"""

from __future__ import annotations

import io
import json
import re
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from typing import IO, NamedTuple, Optional

SEAL, RECOVERY = b"core/seal-config", b"core/recovery-config"
STORED_KEYS = b"core/hsm/barrier-unseal-keys"
_NAMESPACE_SEAL = re.compile(rb"(namespaces/[^/]+/)+core/seal-config")
MAX_ENTRY_BYTES = 16 * 2**20
"""Maximum size of an entry in bytes. Vault's default limit is 1 MiB."""


class SealInfo(NamedTuple):
    """The seals of a snapshot. Unknown values are None.

    Attributes:
        threshold: number of unseal key shares (Shamir) or recovery key shares that it needs.
        seal_type: such as ``shamir`` or ``static``.
        key_id: ID of the auto-unseal key, such as ``current_key_id`` of a static seal.
        sealed_namespaces: number of OpenBao namespaces that have their own seal.
    """

    threshold: Optional[int] = None
    seal_type: Optional[str] = None
    key_id: Optional[str] = None
    sealed_namespaces: int = 0


def read_seal_info(path: str, namespaces: bool = False) -> SealInfo:
    """Return the seals of a verified snapshot. Raises nothing: values that cannot be read are unknown.

    Args:
        path: path of the snapshot.
        namespaces: also count the sealed namespaces, which requires reading most of the file.
    """
    entries: dict[bytes, bytes] = {}
    sealed_namespaces = 0
    with suppress(OSError, tarfile.TarError, IndexError, ValueError):
        for key, message in _read_entries(path, b"namespaces0" if namespaces else SEAL):
            if key in (SEAL, RECOVERY, STORED_KEYS):
                entries[key] = message
            sealed_namespaces += bool(_NAMESPACE_SEAL.fullmatch(key))
    seal_type = threshold = key_id = None
    with suppress(LookupError, TypeError, ValueError, OverflowError, RecursionError):
        seal_type = _printable(json.loads(_read_field(entries[SEAL], 2))["type"])
        config = entries[SEAL if seal_type == "shamir" else RECOVERY]
        threshold = int(json.loads(_read_field(config, 2))["secret_threshold"])
    with suppress(LookupError, ValueError):
        # The value is a BlobInfo of go-kms-wrapping: field 5 is its KeyInfo, whose field 3 is the key ID.
        key_id = _printable(_read_field(entries[STORED_KEYS], 2, 5, 3).decode())
    return SealInfo(threshold, seal_type, key_id, sealed_namespaces)


def _printable(value: object) -> Optional[str]:
    return value[:256] if isinstance(value, str) and value.isprintable() else None


def _read_entries(path: str, last_key: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the key and the whole message of each entry, up to `last_key`."""
    with tarfile.open(path, "r|gz") as archive:
        member = next((member for member in archive if member.name == "state.bin"), None)
        state = archive.extractfile(member) if member else None
        key = b""
        while state and key < last_key:
            message = _read_delimited(state)
            key = _read_field(message, 1)
            yield key, message


def _read_field(message: bytes, *numbers: int) -> bytes:
    """Return a nested, length-delimited protobuf field. Raises IndexError if it is missing, and ValueError."""
    for number in numbers:
        stream = io.BytesIO(message)
        while (tag := _read_varint(stream)) != number << 3 | 2:
            (_read_delimited if tag & 7 else _read_varint)(stream)
        message = _read_delimited(stream)
    return message


def _read_delimited(stream: IO[bytes]) -> bytes:
    return stream.read(_read_varint(stream))


def _read_varint(stream: IO[bytes]) -> int:
    number = 0
    for shift in range(0, 35, 7):
        byte = stream.read(1)[0]
        number |= (byte & 0x7F) << shift
        if byte < 0x80 and number <= MAX_ENTRY_BYTES:
            return number
    raise ValueError("the number is too large")
