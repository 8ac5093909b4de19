# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare two inventories of a host."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple, Optional, cast

from .inventory import Item


class Change(NamedTuple):
    """One difference.

    Attributes:
        path: the item's key in the inventory.
        before, after: None if the item did not exist; at least one of them is an item.
        differences: ("added",), ("deleted",), or the attributes that changed (content, target, owner, mode, kind).
    """

    path: str
    before: Optional[Item]
    after: Optional[Item]
    differences: tuple[str, ...]

    @property
    def item(self) -> Item:
        """The item after the change, or the previous item if it was deleted."""
        return cast("Item", self.after or self.before)


def diff_items(old: Mapping[str, Item], new: Mapping[str, Item]) -> list[Change]:
    """Return all differences by path. Ignore Item.rule, because a unit's rule changes when a timer begins to use it."""
    differences = []
    for path in sorted(old.keys() | new.keys()):
        before, after = old.get(path), new.get(path)
        if before is None or after is None:
            differences.append(Change(path, before, after, ("added",) if before is None else ("deleted",)))
        elif before[1:] != after[1:]:
            differences.append(Change(path, before, after, _list_changed_attributes(before, after)))
    return differences


def _list_changed_attributes(before: Item, after: Item) -> tuple[str, ...]:
    note_attribute = "target" if "link" in (before.kind, after.kind) else "content"
    comparisons = {
        "kind": before.kind != after.kind,
        "content": before.sha256 != after.sha256,
        "owner": (before.uid, before.gid) != (after.uid, after.gid),
        "mode": before.mode != after.mode,
    }
    if before.kind == "account":
        comparisons["password"], note_attribute = comparisons.pop("content"), "login"
    elif after.note.startswith("capabilities") or before.note.startswith("capabilities"):
        note_attribute = "capabilities"
    if before.note != after.note:
        comparisons[note_attribute] = True
    return tuple(name for name, differs in comparisons.items() if differs)
