# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the key share threshold from a snapshot.

state.bin is a sequence of length-delimited protobuf messages, sorted by key: field 1 is the key, field 2 the value.
The seal configuration is JSON and is not encrypted (tested with Vault 1.21 and OpenBao 2.6).
"""

from __future__ import annotations

import io
import json
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from typing import IO, Optional

SEAL, RECOVERY = b"core/seal-config", b"core/recovery-config"
MAX_ENTRY_BYTES = 16 * 2**20
"""Maximum size of an entry in bytes. Vault's default limit is 1 MiB."""


def key_threshold(path: str) -> Optional[int]:
    """Return the number of unseal key shares (Shamir) or recovery key shares that a verified snapshot needs.

    Returns None if the file does not exist or has no such configuration.
    """
    with suppress(OSError, tarfile.TarError, LookupError, TypeError, ValueError), tarfile.open(path, "r|gz") as archive:
        for member in archive:
            if member.name == "state.bin" and (state := archive.extractfile(member)):
                configs = dict(_read_seal_configs(state))
                shamir = json.loads(configs[SEAL])["type"] == "shamir"
                return int(json.loads(configs[SEAL if shamir else RECOVERY])["secret_threshold"])
    return None


def _read_seal_configs(state: IO[bytes]) -> Iterator[tuple[bytes, bytes]]:
    key = b""
    while key < SEAL:
        entry = io.BytesIO(_read_delimited(state))
        entry.read(1)  # The field number.
        key = _read_delimited(entry)
        if key in (SEAL, RECOVERY):
            entry.read(1)
            yield key, _read_delimited(entry)


def _read_delimited(stream: IO[bytes]) -> bytes:
    """Read a varint, then that number of bytes. Raises IndexError at the end of the stream, and ValueError."""
    length = 0
    for shift in range(0, 35, 7):
        byte = stream.read(1)[0]
        length |= (byte & 0x7F) << shift
        if byte < 0x80 and length <= MAX_ENTRY_BYTES:
            return stream.read(length)
    raise ValueError("the entry is too long")
