# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report an item that returns after a scan has seen its removal, although it equals the baseline again.

The state keeps each such removal until an operator accepts the removal or the return, or writes a new baseline. A scan
compares a returned item with its state after the removal. Taking back an addition is no return, so that the cleanup
after an intruder resolves the finding.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, Optional

from ..scanners import accounts
from .baseline import Baseline, list_reportable_changes
from .inventory import Inventory, Reader
from .items import Change, Item
from .known_lines import KnownLines

if TYPE_CHECKING:
    from .statements import Syntax

_NOTE = "removals"
"""The key in ScanState.notes. By path, it has the ``item`` after the removal or None, and the ``lost`` grants."""


def complete(old: Baseline, inventory: Inventory, reader: Reader, notes: dict[str, Any]) -> Baseline:
    """Return the baseline without the items and the grants that have returned."""
    if notes.get(_NOTE, {}).get("timestamp") != old.timestamp:
        notes[_NOTE] = {"timestamp": old.timestamp, "paths": {}}
    returned = {}
    for path, removal in notes[_NOTE]["paths"].items():
        item = inventory.items.get(path)
        if item is None or list(item) == removal["item"]:
            continue
        if removal["item"] is None or _read_grants(path, item, reader).intersection(removal["lost"]):
            returned[path] = removal["item"]
    return old.amend(returned) if returned else old


def remember(old: Baseline, inventory: Inventory, reader: Reader, known: KnownLines, notes: dict[str, Any]) -> None:
    """Add the removals since the baseline to `notes`. `old` is the result of `complete`."""
    removals = notes[_NOTE]["paths"]
    for change in list_reportable_changes(old, inventory):
        path, before, after, _differences = change
        if before is None:
            continue
        if after is None:
            if not _may_be_unmounted(change, old, inventory, reader):
                removals[path] = {"item": None, "lost": []}
            continue
        earlier = _recall_grants(path, before, known)
        if earlier and (lost := earlier - _read_grants(path, after, reader)):
            lost.update(removals.get(path, {}).get("lost", ()))
            removals[path] = {"item": list(after), "lost": sorted(lost)}


def forget(path: str, notes: dict[str, Any]) -> None:
    """Drop a removal, because an operator has accepted the item as it is now."""
    notes.get(_NOTE, {}).get("paths", {}).pop(path, None)


def _may_be_unmounted(change: Change, old: Baseline, inventory: Inventory, reader: Reader) -> bool:
    """An automounter takes a whole home away, and brings it back. The account stays, or has never been local."""
    if not change.path.startswith("/home/"):
        return False
    name = change.path.split("/")[2]
    account = f"{accounts.SHADOW}:{name}"
    is_account_deleted = account in old.items and account not in inventory.items
    return not is_account_deleted and not os.path.lexists(f"{reader.root}/home/{name}")


def _recall_grants(path: str, item: Item, known: KnownLines) -> set[str]:
    """Return the grants of an item of the baseline. See `_read_grants`."""
    if item.kind == "account":
        return accounts.list_logins(item)
    statements = known.find(path, item) if _find_granting_syntax(path, item) else None
    return {statement.digest for statement in statements or ()}


def _read_grants(path: str, item: Item, reader: Reader) -> set[str]:
    """Return the parts of an item that each give access: an account's logins, or the digests of keys, rules or jobs."""
    if item.kind == "account":
        return accounts.list_logins(item)
    from .statements import split  # noqa: PLC0415 - most runs find no change

    syntax = _find_granting_syntax(path, item)
    statements = split(syntax, reader.read_evidence(path) or b"") if syntax else None
    return {statement.digest for statement in statements or ()}


def _find_granting_syntax(path: str, item: Item) -> Optional[Syntax]:
    from .statements import Syntax, find_syntax  # noqa: PLC0415 - as above

    syntax = find_syntax(item.rule, path)
    return syntax if syntax in (Syntax.KEYS, Syntax.SUDOERS, Syntax.CRONTAB) else None
