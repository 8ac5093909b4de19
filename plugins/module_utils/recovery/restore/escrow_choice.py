# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the newest snapshot that an escrow snapshot opens. The assessment makes the same choice without key shares."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ...backup.catalog import Copy, may_affect_one_item
from ...backup.clusters import read_keys
from ...backup.escrows import get_marks
from ...base.errors import FileError, SnapshotError
from ...snapshot.keys import Keys
from ...snapshot.manifest import Manifest
from ...snapshot.passport import Passport
from ...vault.products import is_enterprise

Opens = Callable[[Keys], bool]
"""Returns whether one escrow snapshot opens a snapshot."""


def predict_by_marks(escrow: Manifest) -> Opens:
    """Return a check without key shares. It also says no after a mere change of the seal key, or without marks."""
    mark = get_marks(escrow)["root_key_mark"]
    return lambda keys: bool(mark) and keys.passport["root_key_mark"] == mark


def find_obstacle(manifest: Manifest, passport: Passport, escrow: Passport) -> str:
    """Return why a snapshot must not be combined with an escrow snapshot even if the root key fits, or ""."""
    if any(map(is_enterprise, [manifest.get("vault_version") or "", *passport["versions"]])):
        return "it is from Vault Enterprise, whose seal wrap encrypts further entries with the seal key"
    products = {passport["product"], escrow["product"]} - {""}
    if len(products) > 1:
        return f"it is from {passport['product']}, and the escrow snapshot is from {escrow['product']}"
    return ""


def find_newest_opened(escrow: Copy, copies: Sequence[Copy], opens: Opens) -> Copy | None:
    """Return the newest of the copies that is newer than the escrow snapshot, and that it opens.

    A root key is valid for one period, so a bisection finds the end of that period. `copies` are sorted newest first.

    Raises:
        FileError: a store does not work.
    """
    remaining = [copy for copy in copies if copy.entry.taken_at > escrow.entry.taken_at]
    found, position = None, 0
    while remaining:
        keys = _read_if_usable(remaining[position])
        if keys is None:
            del remaining[position]
        elif opens(keys):
            found, remaining = remaining[position], remaining[:position]
        else:
            remaining = remaining[position + 1 :]
        position = len(remaining) // 2
    return found


def _read_if_usable(copy: Copy) -> Keys | None:
    try:
        manifest = (copy.manifest() if copy.entry.has_manifest else None) or {}
        return None if manifest.get("flagged") else read_keys(copy)
    except SnapshotError:
        return None
    except FileError as error:
        if may_affect_one_item(error):
            return None
        raise
