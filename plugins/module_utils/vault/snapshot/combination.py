# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a snapshot the seal of an escrow snapshot, so that the recovery key shares unseal it without the KMS.

A seal migration keeps the root key, and changes only how it is encrypted. It replaces two storage entries, and
removes a third one. The same change works on each later snapshot that has the same root key.
"""

from __future__ import annotations

from pathlib import Path

from ...formats.protobuf import read_field
from .archive import SnapshotInfo
from .keys import Keys
from .passport import RECOVERY, SEAL, STORED_KEYS
from .rewrite import encode_entry, open_snapshot, rewrite


def combine(source: Path, sha256: str, escrow: Keys, dest: Path) -> SnapshotInfo:
    """Write the combined snapshot for a verified snapshot of a cluster with auto-unseal. See `rewrite`."""
    own = Keys.read_file(source)
    changes = {name: _encode(escrow, name) for name in (STORED_KEYS, SEAL)}
    changes[RECOVERY] = b""
    size_before = sum(len(_encode(own, name)) for name in changes if name in own.entries)
    growth = sum(map(len, changes.values())) - size_before
    return rewrite(open_snapshot(source, sha256), sorted(changes.items()), dest, growth=growth)


def _encode(keys: Keys, name: bytes) -> bytes:
    field = keys.entries[name]
    return encode_entry(name, read_field(field, 2) if field else b"")
