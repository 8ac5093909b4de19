# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify the copy of a snapshot in a store."""

from __future__ import annotations

from collections.abc import Callable

from ..base.errors import RefusedError, SnapshotError, StoreError
from ..snapshot.archive import SnapshotReader
from ..stores.base import Store
from ..stores.encrypted import EncryptedStore


def verify_copy(store: Store, name: str, sha256: str, read_back: bool) -> str:
    """Verify the stored copy. Return the method: ``checksum`` or ``read back``.

    Args:
        read_back: download the complete copy, even if the store reports its checksum.

    Raises:
        FileError: the copy is different, or the store cannot be read.
    """
    if isinstance(store, EncryptedStore) and store.has_written(name):
        if method := store.verify_ciphertext(name, read_back=read_back):
            return method
        matches: bool | None = False
    else:
        matches = None if read_back else store.checksum_matches(name, sha256)
    if matches:
        return "checksum"
    problem = "its checksum is different"
    if matches is None:
        reader = SnapshotReader()
        try:
            with store.reader(name) as chunks:
                for chunk in chunks:
                    reader.feed(chunk)
            if reader.finish().sha256 == sha256:
                return "read back"
        except SnapshotError as error:
            problem = str(error)
    raise StoreError(
        f"The copy {name} in {store.label} is different from the data that was sent: {problem}. Without a "
        "manifest, this copy is used for a recovery only if you request it by name. Check the disk and the network, "
        "then run this again."
    )


def verify_new_copy(store: Store, name: str, sha256: str, read_back: bool, warn: Callable[[str], None]) -> str:
    """Verify the content and the protection of a copy that was just written. See `verify_copy`.

    Args:
        warn: function that receives each warning.
    """
    try:
        method = verify_copy(store, name, sha256, read_back)
    except RefusedError as error:
        # If the store refuses the download, use the checksum instead of failing. After a failed run, the next run tries
        # the download again, so every later run would fail in the same way.
        if not read_back or not store.checksum_matches(name, sha256):
            raise
        warn(f"The copy in {store.label} was verified only by its checksum. {error}")
        method = "checksum"
    for warning in store.check_protection(name):
        warn(warning)
    return method
