# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write and load the baseline (the host's known good state), and detect deviations from it."""

from __future__ import annotations

import hashlib
import json
import os
import re
import stat
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple, Optional

from ...base.disk.files import Name, explain, new_file
from ...base.errors import BaselineDamaged, BaselineMissing, BaselineTooNew
from ...base.host.budgets import Budget
from ...base.times import format_utc, parse_timestamp
from ...base.untrusted import load_json
from ..findings import Finding
from ..rules import RULES
from ..scanners import accounts
from .inventory import Inventory, Reader
from .items import Change, Item, diff_items
from .known_lines import KnownLines
from .routes import ANY_UID

VERSION = 2
MAX_UNREADABLE_BYTES = 2 * 2**20
MAX_BASELINE_BYTES = 64 * 2**20
"""Maximum number of bytes to read from a baseline file. A baseline of 400 items takes 60 kB."""
MAX_USER_CHANGES = 500
"""Maximum number of changes per run that become findings, for each user other than root."""

_FILE = re.compile(rb'\{"sha256":"([0-9a-f]{64})","baseline":(\{.*\})\}\n\Z', re.DOTALL)
_FIELD_TYPES = (str, str, str, int, int, int, str)
_EMPTY_SHA256 = hashlib.sha256(b"").hexdigest()
_CONSEQUENCE = "No changed file or account is reported until you run: custodes detect --rebaseline"


class Baseline(NamedTuple):
    """The known good items by path, with the hostname and the time (ISO 8601, UTC) when they were recorded.

    `timestamp` is the same time in seconds since the epoch. `listeners` has the values of listeners.get_identity.
    `packaged` has the paths that belonged to a package, because the database forgets the files of a removed package.
    If `version` is 1, see earlier_baseline.py.
    """

    items: Mapping[str, Item]
    host: str
    written: str
    timestamp: float = 0
    listeners: Sequence[str] = ()
    packaged: Sequence[str] = ()
    version: int = VERSION

    def is_older_than(self, reader: Reader, path: str) -> bool:
        """Return whether the content or the status of a file changed after the baseline was written."""
        status = reader.get_status(path)
        return status is not None and status.st_ctime > self.timestamp

    def amend(self, rows: Mapping[str, Optional[Sequence[Any]]]) -> Baseline:
        """Return a copy with the fields of other items, by path. None removes an item."""
        items = dict(self.items)
        for path, row in rows.items():
            if row is None:
                items.pop(path, None)
            else:
                items[path] = Item(*row)
        return self._replace(items=items)


def write(
    path: Name,
    items: Mapping[str, Item],
    now: float,
    host: Optional[str] = None,
    listeners: Sequence[str] = (),
    packaged: Sequence[str] = (),
) -> Baseline:
    """Replace the baseline, with mode 0600, and return it.

    The file is one JSON object with "sha256" and "baseline". The checksum covers the bytes of the value of "baseline",
    so that every accidental change is detected. It is not a signature: root can write another baseline.

    Args:
        now: seconds since the epoch.
        host: name of the host. Defaults to this host's name.

    Raises FileError.
    """
    written = format_utc(now)
    baseline = Baseline(
        dict(items), os.uname().nodename if host is None else host, written, now, sorted(listeners), sorted(packaged)
    )
    content = baseline._asdict()
    # JSON escapes preserve the lone surrogates that represent bytes outside UTF-8 in a name.
    text = json.dumps(content, ensure_ascii=True, sort_keys=True, separators=(",", ":")).encode()
    with new_file(path) as file:
        file.write(b'{"sha256":"%s","baseline":%s}\n' % (hashlib.sha256(text).hexdigest().encode(), text))
    return baseline


def load(path: Name) -> Baseline:
    """Load the baseline from a file.

    Raises:
        BaselineMissing: the file does not exist.
        BaselineDamaged: the file cannot be read, does not match its checksum, belongs to another user, or is
            writable by others.
        BaselineTooNew: the file has a later format version.
    """
    try:
        text = _read(path)
    except FileNotFoundError as error:
        raise BaselineMissing(f"There is no baseline at {path}. {_CONSEQUENCE}") from error
    except OSError as error:
        raise BaselineDamaged(f"{path} cannot be read: {explain(error)}. {_CONSEQUENCE}") from error
    return _parse(text, os.fspath(path))


@lru_cache(maxsize=1)  # A resident process reads the same baseline in every scan.
def _parse(text: bytes, path: str) -> Baseline:
    parts = _FILE.match(text)
    if parts is None or hashlib.sha256(parts[2]).hexdigest().encode() != parts[1]:
        raise BaselineDamaged(f"{path} was modified or damaged: its checksum does not match. {_CONSEQUENCE}")
    try:
        content = load_json(parts[2], surrogates=True)
        if (version := content["version"]) > VERSION:
            raise BaselineTooNew(
                f"{path} has format version {version!r:.20}; this agent reads up to {VERSION}. The file is unchanged. "
                "No changed file or account is reported until you install the release that wrote it."
            )
        items = {name: _parse_item(fields) for name, fields in content["items"].items()}
        if version == 1:
            # This version has only the second in which it was written.
            end = parse_timestamp(content["written"]) + 1
            return Baseline(items, str(content["host"]), content["written"], end, version=1)
        listeners, packaged = (list(map(str, content[name])) for name in ("listeners", "packaged"))
        return Baseline(
            items, str(content["host"]), str(content["written"]), float(content["timestamp"]), listeners, packaged
        )
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise BaselineDamaged(f"{path} does not contain a valid baseline: {error!r:.80}. {_CONSEQUENCE}") from error


def _read(path: Name) -> bytes:
    handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
    with os.fdopen(handle, "rb") as file:
        status = os.fstat(handle)
        if not stat.S_ISREG(status.st_mode):
            raise BaselineDamaged(f"{path} is not a regular file. {_CONSEQUENCE}")
        if status.st_uid not in (0, os.geteuid()):
            raise BaselineDamaged(f"{path} belongs to user {status.st_uid}, who could have changed it. {_CONSEQUENCE}")
        if status.st_mode & 0o022:
            raise BaselineDamaged(f"{path} is writable by others (mode {status.st_mode & 0o7777:04o}). {_CONSEQUENCE}")
        return file.read(MAX_BASELINE_BYTES)


def _parse_item(fields: Sequence[Any]) -> Item:
    if tuple(map(type, fields)) != _FIELD_TYPES or fields[0] not in RULES:
        raise ValueError("an item is invalid")
    return Item._make(fields)


def build_items(old: Optional[Baseline], inventory: Inventory) -> dict[str, Item]:
    """Return the items for a new baseline: all current items, plus old items from locations that are now unreadable."""
    kept, size = {}, 0
    # A user can keep a directory unreadable and rename its files, so limit these items. Root's items come first.
    for path, item in sorted((old.items if old else {}).items(), key=lambda pair: (pair[1].uid, len(pair[0]))):
        if path not in inventory.items and inventory.is_unscanned(path):
            size += len(ascii((path, item)))
            if size > MAX_UNREADABLE_BYTES:
                break
            kept[path] = item
    return {**kept, **inventory.items}


def list_reportable_changes(old: Baseline, inventory: Inventory) -> list[Change]:
    """Return the changes to report.

    A missing at(1) job is not reported, because these jobs are deleted after they run. A missing file in /run is not
    reported, because a reboot empties /run. A directory is reported only if its owner or mode changed.
    """
    return [change for change in diff_items(old.items, inventory.items) if _is_reportable(change, inventory)]


def _is_reportable(change: Change, inventory: Inventory) -> bool:
    if change.item.kind == "folder" and (change.before is None or change.after is None):
        return False
    if change.after is None:
        is_transient = change.item.rule == "schedule.at" or change.path.startswith("/run/")
        return not is_transient and not inventory.is_unscanned(change.path)
    return True


def compare(
    old: Optional[Baseline],
    inventory: Inventory,
    reader: Reader,
    known: Optional[KnownLines] = None,
    *,
    accept_package_changes: bool = True,
) -> list[Finding]:
    """Return findings for all changes. Always report preloaded libraries and non-root accounts with user ID 0.

    A change made by a package is reported as package.changed in every run until a new baseline is written.
    Each run compares the file with the package's checksum. The baseline is never updated automatically.

    Args:
        old: None if there is no baseline yet.
        inventory: the merged inventory from all scanners. An item that is missing here counts as deleted.
            If a user has too many changes, the function adds a blind spot to the inventory.
        reader: the reader from the same scan, used for file excerpts.
        known: the lines of the baseline's files.
    """
    changed, users, budget = [], {}, Budget(MAX_USER_CHANGES, 0)
    for change in list_reportable_changes(old, inventory) if old else ():
        user = _find_payer(change, reader)
        if not user or budget.take(user, 1):
            changed.append(change)
            users[change.path] = user
        else:
            inventory.add_blind_spot(change.path, "A user has changed too many files; the rest were not compared.")
    permanent = {path: item for path, item in inventory.items.items() if _is_always_reported(path, item)}
    if not changed and not permanent:
        return []
    from . import change_findings  # noqa: PLC0415 - most runs find no change
    from .triage import Triage  # noqa: PLC0415

    triage = Triage(changed, inventory, reader, old.packaged if old else (), trusts_packages=accept_package_changes)
    findings = []
    for change in changed:
        if package := triage.find_package(change):
            finding = change_findings.make_package_finding(change, package)
        else:
            finding = change_findings.make_change_finding(change, reader, known, triage.explain(change))
        findings.append(finding._replace(user=users[change.path]))
    unchanged = {path: item for path, item in permanent.items() if path not in users}
    return findings + [change_findings.make_permanent_finding(path, item, reader) for path, item in unchanged.items()]


def _find_payer(change: Change, reader: Reader) -> int:
    item = change.item
    if item.rule == "schedule.at" and item.kind == "file":
        # On Debian, the spool belongs to the user daemon, but it holds the jobs of all users.
        return item.uid
    if user := reader.find_payer(change.path.rpartition("/")[0]):
        return user
    if item.rule != "persistence.setuid" and reader.is_public(change.path):
        # Any user may have created a link here, or deleted the directory that showed who controlled the item.
        return ANY_UID
    is_new_owner = change.before is not None and change.before.uid != item.uid
    return 0 if item.kind == "link" or (item.kind == "folder" and is_new_owner) else item.uid


def _is_always_reported(path: str, item: Item) -> bool:
    if item.rule == "persistence.uid0":
        return path != f"{accounts.PASSWD}:root"
    return item.rule == "persistence.ld_preload" and item.sha256 != _EMPTY_SHA256
