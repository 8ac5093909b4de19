# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the password of each administrator with the first one that a scan has seen.

A baseline lacks that item if an earlier release wrote it, or if the account got its rights later. Those changes
are findings of their own, so only a change of the item is reported.
"""

from __future__ import annotations

from typing import Any

from ..scanners.accounts import ADMINISTRATOR
from .baseline import Baseline
from .inventory import Inventory
from .items import Item

_NOTE = "administrators"


def complete(old: Baseline, inventory: Inventory, notes: dict[str, Any]) -> Baseline:
    """Return the baseline with an item for exactly the present administrators, and add the new ones to `notes`."""
    if notes.get(_NOTE, {}).get("timestamp") != old.timestamp:
        notes[_NOTE] = {"timestamp": old.timestamp, "items": {}}
    first_seen = notes[_NOTE]["items"]
    items = {path: item for path, item in old.items.items() if not _is_administrator(path, item)}
    for path, item in inventory.items.items():
        if _is_administrator(path, item):
            items[path] = old.items.get(path) or Item(*first_seen.setdefault(path, item))
    return old._replace(items=items)


def _is_administrator(path: str, item: Item) -> bool:
    return item.kind == "account" and path.endswith(ADMINISTRATOR)
