# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a host with a baseline from a release that did not watch boot hooks, Python hooks or the users of sudo.

The first scan after the upgrade adopts these items into the state, and later scans report each change to them.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ..findings import Finding, create_finding
from ..scanners import accounts, places, python_hooks
from .baseline import Baseline
from .inventory import Inventory, Reader
from .items import Item

_TITLES = {"boot_hooks": "boot hooks", "python_hooks": "Python hooks"}
"""The groups of places by their key in the notes. Each group came with another release."""
_MAX_LISTED = 20


def complete(old: Baseline, inventory: Inventory, reader: Reader, notes: dict[str, Any]) -> Baseline:
    """Return the baseline with the adopted items. The first call adds them to `notes`."""
    adopted: dict[str, Item] = {}
    groups = {"boot_hooks": _find_boot_hooks, "python_hooks": _find_python_hooks, "sudo_users": _find_sudo_users}
    for name, find_paths in groups.items():
        if name not in notes:
            if "/" in inventory.unscanned_paths:
                # After a failed file scan, the next scan tries again.
                continue
            notes[name] = _adopt(old, inventory, reader, find_paths(old, inventory, reader))
        if notes[name].get("timestamp") != old.timestamp:
            # A new baseline has these places. The empty note prevents a second adoption.
            notes[name] = {}
            continue
        adopted.update({path: Item(*row) for path, row in notes[name]["items"].items()})
    return old._replace(items={**adopted, **old.items}) if adopted else old


def _find_boot_hooks(old: Baseline, inventory: Inventory, reader: Reader) -> set[str]:
    tops = [place.rstrip("/*") for place in places.expand(places.BOOT_HOOKS)]
    prefixes = [f"{top}/" for top in tops]
    for top in tops:
        with suppress(OSError):
            prefixes.append(f"{reader.resolve_path(top)}/")
    items = {**old.items, **inventory.items}
    hooks = (path for path, item in items.items() if item.rule == "persistence.hook")
    return {path for path in hooks if f"{path}/".startswith(tuple(prefixes))}


def _find_python_hooks(_old: Baseline, _inventory: Inventory, reader: Reader) -> set[str]:
    return set(reader.run_once(python_hooks.scan).items)


def _find_sudo_users(_old: Baseline, inventory: Inventory, _reader: Reader) -> set[str]:
    return {
        path for path, item in inventory.items.items() if item.kind == "account" and path.endswith(accounts.IN_SUDOERS)
    }


def _adopt(old: Baseline, inventory: Inventory, reader: Reader, paths: set[str]) -> dict[str, Any]:
    is_covered = not paths.isdisjoint(old.items)
    if is_covered:
        return {}
    items = {path: item for path, item in inventory.items.items() if path in paths}
    newer = [path for path, item in items.items() if item.kind != "folder" and old.is_older_than(reader, path)]
    return {"timestamp": old.timestamp, "items": items, "newer": sorted(newer)}


def list_newer(notes: dict[str, Any]) -> list[str]:
    """Return the adopted files that changed between the baseline and the upgrade."""
    return [path for name in _TITLES for path in notes.get(name, {}).get("newer", [])]


def describe(path: str, notes: dict[str, Any]) -> list[Finding]:
    """Return a finding of low severity for each group with files in list_newer(). `path` is the baseline file."""
    findings = []
    for name, title in _TITLES.items():
        if newer := notes.get(name, {}).get("newer"):
            summary = (
                f"The baseline lacks the {title}, and {len(newer)} of them changed after it was written. Review these "
                "files. Scans compare them with their state at the upgrade."
            )
            evidence = {"files": newer[:_MAX_LISTED]}
            findings.append(create_finding("baseline.incomplete", path, summary, evidence, [name]))
    return findings
