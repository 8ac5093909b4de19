# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a host with a baseline from a release that did not watch the boot hooks.

The first scan after the upgrade adopts these files into the state, and later scans report each change to them.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from .baseline import Baseline
from .findings import Finding, create_finding
from .inventory import Inventory, Reader
from .items import Item
from .scanners import places

_NOTE = "boot_hooks"
_MAX_LISTED = 20


def complete(old: Baseline, inventory: Inventory, reader: Reader, notes: dict[str, Any]) -> Baseline:
    """Return the baseline with the adopted items. The first call adds them to `notes`."""
    if _NOTE not in notes:
        if "/" in inventory.unscanned_paths:
            # After a failed file scan, the next scan tries again.
            return old
        notes[_NOTE] = _adopt(old, inventory, reader)
    if notes[_NOTE].get("timestamp") != old.timestamp:
        # A new baseline has these places. The empty note prevents a second adoption.
        notes[_NOTE] = {}
        return old
    adopted = {path: Item(*row) for path, row in notes[_NOTE]["items"].items()}
    return old._replace(items={**adopted, **old.items})


def _adopt(old: Baseline, inventory: Inventory, reader: Reader) -> dict[str, Any]:
    tops = [place.rstrip("/*") for place in places.expand(places.BOOT_HOOKS)]
    prefixes = [f"{top}/" for top in tops]
    for top in tops:
        with suppress(OSError):
            prefixes.append(f"{reader.resolve_path(top)}/")

    def is_boot_hook(path: str, item: Item) -> bool:
        return item.rule == "persistence.hook" and f"{path}/".startswith(tuple(prefixes))

    if any(is_boot_hook(path, item) for path, item in old.items.items()):
        return {}
    items = {path: item for path, item in inventory.items.items() if is_boot_hook(path, item)}
    newer = [path for path, item in items.items() if item.kind != "folder" and old.is_older_than(reader, path)]
    return {"timestamp": old.timestamp, "items": items, "newer": sorted(newer)}


def list_newer(notes: dict[str, Any]) -> list[str]:
    """Return the adopted files that changed between the baseline and the upgrade."""
    return list(notes.get(_NOTE, {}).get("newer", []))


def describe(path: str, notes: dict[str, Any]) -> list[Finding]:
    """Return a finding of low severity if list_newer() has files. `path` is the baseline file."""
    newer = list_newer(notes)
    if not newer:
        return []
    summary = (
        f"The baseline lacks the boot hooks, and {len(newer)} of them changed after it was written. Review these "
        "files. Scans compare them with their state at the upgrade."
    )
    return [create_finding("baseline.incomplete", path, summary, {"files": newer[:_MAX_LISTED]}, [_NOTE])]
