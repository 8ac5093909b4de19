# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the public keys that a file pins. A pin is the SHA-256 of a SubjectPublicKeyInfo, in Base64 (RFC 7469).

A file that is only a public key stops a rotation only if a service or a searched file names it.
"""

from __future__ import annotations

import base64
import hashlib
import os
import re
from collections.abc import Iterable
from contextlib import suppress

from ...formats.pem import PUBLIC_KEY, find_complete, remove_blocks
from . import files

_DIGEST = re.compile(rb'sha256(?://?|=")([A-Za-z0-9+/]{43}=)')
"""The spellings of curl and wget, of OkHttp, and of the RFC."""
_FILE_NAME = re.compile(rb"[\w.-]+")


def to_pin(public_key: bytes) -> str:
    """Return the pin of a public key in DER."""
    return base64.b64encode(hashlib.sha256(public_key).digest()).decode()


def list_pins(data: bytes) -> list[str]:
    """Return the pins in the content of a file, and those of its public keys."""
    pins = {digest.decode() for digest in _DIGEST.findall(data)}
    for block in find_complete(data.decode("latin-1"), PUBLIC_KEY):
        with suppress(ValueError):
            pins.add(to_pin(block.decode()))
    return sorted(pins)


def is_key_file(data: bytes) -> bool:
    """Return whether a file has nothing but PEM blocks, so that only a program that is given its path can pin a key."""
    text = data.decode("latin-1")
    return not remove_blocks(text, find_complete(text)).strip()


def list_unnamed(key_files: Iterable[str], searched: Iterable[str]) -> list[str]:
    """Return the key files whose name no searched text has. The directory does not count, as it may be a variable."""
    unnamed = {path: set(_FILE_NAME.findall(os.fsencode(os.path.basename(path)))) for path in key_files}
    for path in searched:
        if not unnamed:
            break
        with suppress(OSError):
            data = files.read_bytes(path, files.MAX_BYTES)
            if b"\0" not in data:
                words = set(_FILE_NAME.findall(data))
                unnamed = {key_file: name for key_file, name in unnamed.items() if not name <= words}
    return sorted(unnamed)
