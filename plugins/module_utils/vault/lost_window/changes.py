# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the changes that the restored cluster has lost, by path and time."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import lru_cache
from ipaddress import ip_address, ip_network
from itertools import groupby, islice
from typing import IO, Any, Optional

from ...base.times import format_exact_time, parse_exact_time
from ...base.untrusted import load_object_at
from ...report.model import Note
from ...vault_api.cli import format_command
from . import kinds
from .cluster import REFUSED
from .entries import get_object, is_unaltered
from .events import Event
from .routine import Routine
from .scan import Scan
from .spool import Change, is_confirmed

LOST, MAYBE, OUTCOME_UNKNOWN = "lost", "maybe in the snapshot", "outcome unknown"
_REPLAY_MARGIN_SECONDS = 2
MAX_GROUPS = 200
"""Paths per kind in the record. The file of changes has all of them."""
MAX_DETAILS = 10

_NO_MOUNT = "the restored cluster does not have this mount"
_KV_PREFIX = re.compile(r"^(data|metadata|delete|undelete|destroy)/")


class Trust:
    """The operator's limits for actions that may be repeated.

    Attributes:
        until: the Unix time from which the log may contain an intruder's actions. None if it was not set.
        excluded: networks, and glob patterns for display names, entity IDs, roles and addresses.
        matched: the items of `excluded` that have matched an event.
    """

    def __init__(self, until: Optional[float], excluded: Sequence[str]) -> None:
        self.until, self.excluded = until, excluded
        self.matched: set[str] = set()

    def is_excluded(self, event: Event) -> bool:
        """Return whether the operator has excluded the event's actor."""
        matches = [text for text in self.excluded if _matches(event, text)]
        self.matched.update(matches)
        return bool(matches)

    def find_objection(self, event: Event) -> str:
        """Return why an event must not be repeated, or ""."""
        is_excluded = self.is_excluded(event)
        if not event.is_response:
            return "the log has the request, but not its outcome"
        if self.until is not None and event.time > self.until:
            return f"it is later than {format_exact_time(self.until)}, so it may be an intruder's action"
        return "its actor is excluded" if is_excluded else ""


def _matches(event: Event, text: str) -> bool:
    with suppress(ValueError):
        if "/" in text:
            return ip_address(event.address) in ip_network(text, strict=False)
    return any(
        name and (name == text or fnmatchcase(name, text))
        for name in (event.actor, event.entity, event.role, event.address)
    )


def name_actor(event: Event) -> str:
    """Return the client of a request, as far as the log shows it."""
    role = f" ({event.role})" if event.role and not event.actor.endswith(f"-{event.role}") else ""
    return f"{event.actor or 'unknown'}{role}" + (f" from {event.address}" if event.address else "")


class Timeline:
    """Decides which events belong to the lost window of this cluster.

    Attributes:
        before, after: events before the first time are in the snapshot, and those after the second time are not.
        backups: the requests that may have taken the snapshot.
        routine: recognizes the backup's logout and the canary's write.
        foreign: the number of changes that belong to another cluster.
    """

    def __init__(self, scan: Scan) -> None:
        self._cluster, self._window = scan.cluster, scan.window
        self.foreign = 0
        self._new_mounts: set[str] = set()
        self._namespaces = set(self._cluster.namespaces)
        self._paths = {mount.accessor: path for path, mount in self._cluster.mounts.items() if mount.accessor}
        self._read = lru_cache(maxsize=256)(self._read_optional)
        for change in scan.spool.list_changes([kinds.MOUNT_ENABLED]):
            if self.is_own(event := change.event) and len(self._new_mounts) < 10_000:
                self._new_mounts.add(f"{event.namespace}{event.path.removeprefix('mounts/').rstrip('/')}/")
        start, overlap = self._window.start, self._window.overlap
        # With one source, there is nothing to confirm. Otherwise, one backend must not move the start of the window.
        has_choice = sum(bool(one.entries) for one in scan.coverage) > 1
        backups = (
            change
            for change in scan.spool.list_changes([kinds.SNAPSHOT])
            if (is_confirmed(change.witnesses) or not has_choice) and self.is_own(change.event)
            if change.event.is_response and abs((change.requested_at or 0) - start) <= overlap
        )
        self.backups = [] if self._window.follows_replay else list(islice(backups, 100))
        margin = min(overlap, _REPLAY_MARGIN_SECONDS) if self._window.follows_replay else overlap
        # If the clocks agree, the snapshots that were taken some minutes earlier or later are not the restored one.
        self.backups = [one for one in self.backups if abs((one.requested_at or 0) - start) < 5] or self.backups
        # The backup's own entries have the nodes' clock. The time in the manifest is from another host.
        self.before = min((one.requested_at or 0 for one in self.backups), default=start - margin)
        self.after = max((one.event.time for one in self.backups), default=start + margin)
        self.routine = Routine(scan, self.backups)

    def is_own(self, event: Event) -> bool:
        """Return False if the event is from another cluster, which has the same mount with another accessor."""
        return bool(self.locate(event)) or event.mount not in self._cluster.mounts or event.mount in self._new_mounts

    def locate(self, event: Event) -> str:
        """Return the path of the event's mount in the restored cluster, or "". A moved mount keeps its accessor."""
        if event.namespace not in self._namespaces:
            return ""
        mount = self._cluster.mounts.get(event.mount)
        is_same = mount and event.mount_accessor in ("", mount.accessor)
        return event.mount if is_same else self._paths.get(event.mount_accessor, "")

    def judge(self, change: Change) -> Optional[str]:
        """Return LOST, MAYBE or OUTCOME_UNKNOWN. None if the change is in the snapshot, routine or foreign."""
        event = change.event
        if not self.is_own(event):
            self.foreign += 1
            return None
        if self.routine.includes(change):
            return None
        is_lost = self._compare_version(change) if event.version and self.locate(event) else None
        if is_lost is False or (event.time < self.before and not (is_lost and event.kind != kinds.SECRET_WRITTEN)):
            return None
        if not event.is_response:
            return OUTCOME_UNKNOWN
        return LOST if is_lost or event.time > self.after else MAYBE

    def _compare_version(self, change: Change) -> Optional[bool]:
        """Return whether the restored cluster lacks the version that a change has made. None if that is unknown."""
        event = change.event
        if event.kind in (kinds.KEY_ROTATED, kinds.KEY_USED):
            name = event.path.split("/")[1 if event.kind == kinds.KEY_ROTATED else -1]
            key = self._read(f"{self.locate(event)}keys/{name}")
            latest = (key or {}).get("latest_version") or 0
            if key is not None and isinstance(latest, int) and latest < event.version:
                return True
            return False if event.kind == kinds.KEY_USED else None
        if event.kind != kinds.SECRET_WRITTEN or event.time > self._window.start + self._window.overlap:
            return None
        if (metadata := self._read(f"{self.locate(event)}metadata/{event.path.removeprefix('data/')}")) is None:
            return None
        versions = get_object(metadata, "versions")
        # Version numbers repeat: after a deletion of all versions, and after the recovery.
        times = (
            parse_exact_time(get_object(versions, number).get("created_time"))
            for number in versions
            if number.isdecimal() and int(number) >= event.version
        )
        requested_at = change.requested_at or event.time - 1
        return not any(requested_at <= created < self._window.end for created in times)

    def _read_optional(self, path: str) -> Optional[dict[str, Any]]:
        try:
            return None if {".", ".."} & set(path.split("/")) else self._cluster.read(path) or {}
        except REFUSED as error:
            self._cluster.note(Note(f"Cannot compare versions, so the time decides: {error}"))
            return None


def write_changes(scan: Scan, timeline: Timeline, trust: Trust, file: IO[bytes]) -> list[dict[str, Any]]:
    """Write one JSON line for each change. Return the changes by kind and path, the most urgent kind first."""
    counts: Counter[str] = Counter()
    paths: Counter[str] = Counter()
    groups: dict[str, list[dict[str, Any]]] = {kind: [] for kind in kinds.ADVICE}
    for _path, rows in groupby(scan.spool.sort(_list_rows(scan, timeline, trust)), lambda row: row[0]):
        of_path: dict[tuple[str, str], dict[str, Any]] = {}
        for _key, _time, line in rows:
            file.write(f"{line}\n".encode())
            row = load_object_at(line, 0) or {}
            counts[row["kind"]] += 1
            if (key := (row["kind"], row["path"])) in of_path or len(of_path) < MAX_GROUPS:
                _add_to_group(of_path.setdefault(key, {}), row)
        for (kind, path), group in of_path.items():
            paths[kind] += 1
            # Only the last change of a path may be repeated.
            group["command"] = row["command"] if (kind, path) == key else ""
            groups[kind] += [group] if paths[kind] <= MAX_GROUPS else []
    return [
        {"kind": kind, "count": counts[kind], "path_count": paths[kind], "advice": kinds.ADVICE[kind], "paths": found}
        for kind, found in groups.items()
        if found
    ]


def _add_to_group(group: dict[str, Any], row: dict[str, Any]) -> None:
    if not group:
        group.update(path=row["path"], count=0, first_at=row["time"], versions=[], actors=[], notes=[])
    group.update(count=group["count"] + 1, last_at=row["time"])
    notes = [row["status"] != LOST and row["status"], not row["confirmed"] and "not confirmed", row["note"]]
    for name, values in (("versions", [row["version"]]), ("actors", [row["actor"]]), ("notes", notes)):
        group[name] = [*group[name], *(one for one in values if one and one not in group[name])][-MAX_DETAILS:]


def _list_rows(scan: Scan, timeline: Timeline, trust: Trust) -> Iterator[tuple[str, float, str]]:
    for change in scan.spool.list_changes(list(kinds.ADVICE)):
        if not (status := timeline.judge(change)):
            continue
        event, witnesses = change.event, change.witnesses
        mount = scan.cluster.mounts.get(event.mount)
        is_kv2 = event.kind.startswith("secret ") and "ID" not in event.kind and not (mount and mount.type == "kv1")
        path = event.mount + (_KV_PREFIX.sub("", event.path) if is_kv2 else event.path)
        restored = timeline.locate(event)
        has_mount = restored == event.mount
        note = f"the restored cluster has this mount at {restored}" if restored else _NO_MOUNT
        may_repeat = not trust.find_objection(event) and status == LOST and has_mount and is_confirmed(witnesses)
        row = {
            "path": path,
            "time": format_exact_time(event.time),
            "kind": event.kind,
            "status": status,
            "version": event.version or None,
            "lease_id": event.subject if event.kind == kinds.LEASE_CREATED else None,
            "actor": name_actor(event),
            "entity_id": event.entity,
            "sources": scan.name_witnesses(witnesses),
            "confirmed": is_confirmed(witnesses),
            "note": "" if has_mount else note,
            "command": build_command(scan.cluster.product, event) if may_repeat else "",
            "request_id": event.id,
        }
        # Vault ignores the case of most names, and a policy has two paths.
        yield path.lower().replace("sys/policy/", "sys/policies/acl/").rstrip("/"), event.time, json.dumps(row)


def build_command(product: Optional[str], event: Event) -> str:
    """Return the command that repeats a request without a body, or ""."""
    path = event.mount + event.path
    if event.kind in (kinds.MOUNT_DISABLED, kinds.NAMESPACE_DELETED, kinds.PREFIX_REVOKED):
        # The server adds this slash itself.
        path = path.removesuffix("/")
    if event.kind == kinds.SECRET_ID_DESTROYED or not is_unaltered(path):
        return ""
    if event.operation == "delete":
        return format_command("delete", path, product=product)
    is_repeatable = event.kind in (kinds.PREFIX_REVOKED, "static credential rotated", kinds.KEYRING_ROTATED)
    return format_command("write -force", path, product=product) if is_repeatable else ""
