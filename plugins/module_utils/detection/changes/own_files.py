# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Adopt the changes that the collection's playbooks have made. See base/host/receipts.py.

The adopted items are kept in the state, so that a scan reports a later change or deletion by anybody else.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Any

from ...base.host import receipts
from ..scanners.units import SYSTEM_DIRECTORIES
from .baseline import Baseline, list_reportable_changes
from .inventory import Inventory
from .items import Change

_NOTE = "own_files"
_UNITS = "/etc/systemd/system"


def complete(old: Baseline, inventory: Inventory, root: str, notes: dict[str, Any]) -> Baseline:
    """Return the baseline with the adopted items, and add the new ones to `notes`."""
    if notes.get(_NOTE, {}).get("timestamp") != old.timestamp:
        notes[_NOTE] = {"timestamp": old.timestamp, "items": {}}
    adopted = notes[_NOTE]["items"]
    changes = list_reportable_changes(old.amend(adopted), inventory)
    written = receipts.load(root) if changes else {}
    for change in changes:
        if _is_ours(change, written):
            adopted[change.path] = change.after
    return old.amend(adopted)


def forget(path: str, notes: dict[str, Any]) -> None:
    """Drop an adopted item, because an operator has accepted a later change to it."""
    notes.get(_NOTE, {}).get("items", {}).pop(path, None)


def _is_ours(change: Change, written: Mapping[str, str]) -> bool:
    if change.item.kind == "link":
        return _is_our_link(change, written)
    item = change.after
    if item is None:
        return written.get(change.path) == receipts.REMOVED
    # A receipt does not cover the capabilities, which are in the note.
    return not item.note and written.get(change.path) == receipts.describe(item.sha256, item.uid, item.mode)


def _is_our_link(change: Change, written: Mapping[str, str]) -> bool:
    """systemctl writes the link that enables a unit, so the receipts of the unit and its drop-ins stand for it."""
    directory, unit = os.path.split(change.path)
    if not re.fullmatch(rf"{_UNITS}/[^/]+\.(?:wants|requires)", directory):
        return False
    if change.after is None:
        return written.get(f"{_UNITS}/{unit}") == receipts.REMOVED
    unit_files = {f"{place}/{unit}" for place in SYSTEM_DIRECTORIES}
    is_managed = any(path in unit_files or path.startswith(f"{_UNITS}/{unit}.d/") for path in written)
    return is_managed and change.after.note in unit_files
