# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The items of an inventory, and the changes between two inventories."""

from __future__ import annotations

import os
import stat
from collections.abc import Mapping
from stat import S_IFDIR, S_IFIFO, S_IFLNK, S_IFREG, S_IFSOCK
from typing import NamedTuple, Optional, cast

_KINDS = {S_IFREG: "file", S_IFLNK: "link", S_IFDIR: "folder", S_IFIFO: "fifo", S_IFSOCK: "socket"}


class Item(NamedTuple):
    """A file, link, directory or account.

    Attributes:
        rule: the rule that reports its addition, change or deletion, a key of RULES.
        kind: file, link, folder (a directory), fifo, socket, device or account.
        sha256: hash of the content (for a link, the target's content), or "" if the content is not read.
        uid, gid, mode: for a link, these describe the target if its content is read. The mode has twelve bits.
        note: target of a link, capabilities of a file, state of an account, or size of a file that is too long to hash.
    """

    rule: str
    kind: str
    sha256: str
    uid: int
    gid: int
    mode: int
    note: str = ""


def make_item(rule: str, status: os.stat_result, sha256: str = "", note: str = "") -> Item:
    """Return the item for the status of a path."""
    kind = _KINDS.get(stat.S_IFMT(status.st_mode), "device")
    return Item(rule, kind, sha256, status.st_uid, status.st_gid, stat.S_IMODE(status.st_mode), note)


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
