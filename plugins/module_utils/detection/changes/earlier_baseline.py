# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a host with a baseline of version 1, which covers fewer places than a scan does.

In the places that version 1 covers, every difference is a change. Elsewhere, a file is a change if its change time is
later than the baseline. The first scan adopts the other files and the accounts, and reports that in one finding.
The adopted items are kept in the state, so the baseline file stays as it is until an operator replaces it.
"""

from __future__ import annotations

import hashlib
import re
from contextlib import suppress
from typing import Any

from ..findings import Finding, create_finding
from ..scanners import accounts
from .baseline import Baseline
from .inventory import Inventory, Reader
from .items import Item

NOTE = "adopted"
"""The key in ScanState.notes."""

_HASHED_BYTES = 4 * 2**20
_HOME = r"(?:/root|/home/[^/]+)"
_COVERED = {
    "schedule.cron": r"/etc/(?:crontab\Z|anacrontab|cron\.)|/var/spool/cron/",
    "schedule.at": "/",
    "schedule.timer": "/",
    "persistence.authorized_keys": rf"/etc/ssh/(?:sshd_config(?:\Z|\.d/)|authorized_keys\.d/)|{_HOME}/\.ssh/auth",
    "persistence.ld_preload": "/",
    "persistence.sudoers": r"/etc/sudoers(?:\Z|\.d/)",
    "persistence.setuid": "/",
    "persistence.unit": "/",
    "persistence.profile": rf"/etc/(?!skel/|bash_completion\.d/)|{_HOME}/\.(?!pam_environment|config/)",
    "persistence.uid0": "/",
}
"""By rule, the start of the paths that version 1 has certainly recorded."""


def complete(old: Baseline, inventory: Inventory, reader: Reader, notes: dict[str, Any], now: float) -> Baseline:
    """Return the baseline with the adopted items. The first call for a baseline adds them to `notes`."""
    if notes.get(NOTE, {}).get("written") != old.written:
        files = (accounts.PASSWD, accounts.SHADOW, accounts.GROUP, accounts.GSHADOW)
        notes[NOTE] = {
            # After a failed file scan, the next scan tries again.
            "written": None if "/" in inventory.unscanned_paths else old.written,
            "time": now,
            "changed_account_files": [path for path in files if old.is_older_than(reader, path)],
            "items": {path: item for path, item in inventory.items.items() if _is_adopted(old, reader, path, item)},
        }
    return old._replace(items={**old.items, **{path: Item(*row) for path, row in notes[NOTE]["items"].items()}})


def _is_adopted(old: Baseline, reader: Reader, path: str, item: Item) -> bool:
    if path in old.items:
        return _has_same_start(old.items[path], reader, path, item) and not _has_changed(old, reader, path)
    if item.rule in _COVERED and re.match(_COVERED[item.rule], path) and not item.note.startswith("capabilities"):
        return False
    return item.kind in ("account", "folder") or not _has_changed(old, reader, path)


def _has_changed(old: Baseline, reader: Reader, path: str) -> bool:
    with suppress(OSError):
        if old.is_older_than(reader, reader.resolve_path(path)) and not reader.resolve_path(path).startswith("/dev/"):
            return True
    return old.is_older_than(reader, path)


def _has_same_start(before: Item, reader: Reader, path: str, item: Item) -> bool:
    """Return whether the items differ only because version 1 has no capabilities, and hashes only a file's start."""
    if before[1:] == item[1:] or not item.sha256 or (before.kind, *before[3:6]) != (item.kind, *item[3:6]):
        return False
    with suppress(OSError):
        is_same_link = item.kind != "link" or before.note == item.note
        return is_same_link and hashlib.sha256(reader.read_bytes(path, _HASHED_BYTES)).hexdigest() == before.sha256
    return False


def describe(path: str, notes: dict[str, Any]) -> Finding:
    """Return the finding about the items that `complete` has adopted. `path` is the baseline file."""
    note = notes[NOTE]
    kinds = [row[1] for row in note["items"].values()]
    changed = note["changed_account_files"]
    summary = (
        f"The baseline has version 1, which lacks {kinds.count('account')} accounts and group members, and "
        f"{len(kinds) - kinds.count('account') - kinds.count('folder')} files. Scans compare them with their state at "
        "the upgrade. The change times of these files are older than the baseline."
    )
    if changed:
        summary += f" Review the accounts: {', '.join(changed)} changed after the baseline was written."
    evidence = {"privileged_accounts": list_accounts(notes, ("account.changed", "account.group"))}
    return create_finding("baseline.incomplete", path, summary, evidence, [], "medium" if changed else None)


def list_accounts(notes: dict[str, Any], rules: tuple[str, ...] = ("account.",)) -> list[str]:
    """Return the adopted accounts and group members whose rules start with one of `rules`."""
    return [
        path.rpartition(":")[2] + (f" ({item.note})" if item.note else "")
        for path, row in sorted(notes[NOTE]["items"].items())
        if (item := Item(*row)).rule.startswith(rules)
    ]
