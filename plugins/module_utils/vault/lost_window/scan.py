# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the sources into the spool, and find out which minutes and which audit devices each source covers."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...base.text import escape_line
from ...base.times import format_exact_time
from ...vault_api.mounts.audit import CANARY, MARKER_FIELD
from . import kinds
from .cluster import RestoredCluster
from .entries import (
    HMAC,
    Entry,
    Record,
    Unread,
    find_entries,
    get_digest,
    get_object,
    get_text,
    is_docker_record,
    is_raw,
    list_pairs,
)
from .events import Event, to_canary_read, to_event
from .sources import AUDIT_FILE, DAY, Source
from .spool import NODE_FILE, Spool

UNKNOWN_DEVICE = "unknown"
PROGRESS_LINES = 100_000
MAX_GAPS = 50
MAX_UNITS = 5
WORDS_PER_QUERY = 20

_VAULT_UNIT = re.compile(r"(vault|openbao|bao)(@[\w:.\\-]+)?\.service")
_UNREAD = {
    Unread.OMITTED: "Records whose message journalctl has left out: {}. Export the journal again with --all.",
    Unread.UNKNOWN_FORMAT: "Records with an entry in an unknown format: {}. Export the original lines.",
    Unread.CONTINUED: "Lines with an incomplete entry before a complete one: {}. Each may hide a change.",
}


class Window(NamedTuple):
    """The Unix times of the snapshot and of the restore, and the seconds to read before the snapshot."""

    start: float
    end: float
    overlap: float
    follows_replay: bool = False
    """Whether the start is the end of a replayed log, which has the nodes' clock and no backup request."""

    @property
    def minutes(self) -> range:
        """The minutes since 1970 that the window touches."""
        return range(int(self.start // 60), int(self.end // 60) + 1)


def describe_coverage(window: Window, covered: set[int]) -> dict[str, Any]:
    """Return the number of covered minutes, and the first MAX_GAPS periods that are not covered."""
    gaps: list[list[int]] = []
    for minute in window.minutes:
        if minute in covered:
            continue
        if gaps and gaps[-1][1] == minute:
            gaps[-1][1] += 1
        else:
            gaps.append([minute, minute + 1])
    return {
        "covered_minutes": len(covered.intersection(window.minutes)),
        "gap_count": len(gaps),
        "not_covered": [" to ".join(f"{format_exact_time(60 * one)[:16]}Z" for one in gap) for gap in gaps[:MAX_GAPS]],
    }


@dataclass
class Coverage:
    """What one source has delivered.

    Attributes:
        entries: the number of entries in the window and in the overlap, without duplicates and read requests.
        unread: the number of lines that may hide an entry, by the reason.
        foreign_units: the number of entries that are no witness because of their unit, by the unit.
        minutes: the minutes in which the canary had a response.
        devices: the audit devices whose HMAC of the marker the source contains, or UNKNOWN_DEVICE.
        is_raw: the source contains tokens in clear text.
    """

    source: Source
    entries: int = 0
    filtered: int = 0
    last_time: float = 0
    is_raw: bool = False
    unread: Counter[Unread] = field(default_factory=Counter)
    foreign_units: Counter[str] = field(default_factory=Counter)
    minutes: set[int] = field(default_factory=set)
    devices: set[str] = field(default_factory=set)
    problems: dict[str, None] = field(default_factory=dict)

    @property
    def cut_lines(self) -> int:
        """The number of lines that may hide an entry, and have given none."""
        return sum(self.unread.values()) - self.unread[Unread.CONTINUED]

    def note(self, problem: str) -> None:
        """Remember a part that cannot be read."""
        if len(self.problems) < 20:
            self.problems[problem] = None

    def note_foreign(self, unit: str) -> None:
        """Count an entry from another unit than Vault's."""
        name = escape_line(unit[:100]) or "no unit"
        is_listed = name in self.foreign_units or len(self.foreign_units) < MAX_UNITS
        self.foreign_units[name if is_listed else "other units"] += 1

    def describe(self, window: Window) -> dict[str, Any]:
        """Return the source's part of the record."""
        unread = [text.format(self.unread[reason]) for reason, text in _UNREAD.items() if self.unread[reason]]
        if units := ", ".join(f"{count} from {unit}" for unit, count in self.foreign_units.items()):
            unread.append(
                f"Entries that confirm no change, because their unit is not vault, openbao or bao: {units}. If Vault "
                "wrote them, export only their text with journalctl -u UNIT -o cat --all."
            )
        return {
            "name": self.source.backend.name,
            "type": self.source.backend.type,
            "entries": self.entries,
            "cut_lines": self.cut_lines,
            "last_entry_at": format_exact_time(self.last_time) if self.last_time else None,
            "devices": sorted(self.devices),
            "log_raw": self.is_raw,
            "problems": [*unread, *self.problems],
            **describe_coverage(window, self.minutes),
        }


class Scan:
    """The content of all sources. Every method raises sqlite3.Error.

    Args:
        report: receives a line of progress.
    """

    def __init__(self, cluster: RestoredCluster, window: Window, spool: Spool, report: Callable[[str], None]) -> None:
        self.cluster, self.window, self.spool, self.report = cluster, window, spool, report
        self.coverage: list[Coverage] = []

    def name_witnesses(self, witnesses: int) -> list[str]:
        """Return the names of the sources in a set of witnesses."""
        return [one.source.backend.name for number, one in enumerate(self.coverage) if witnesses >> number & 1]

    def is_comparable(self, witnesses: int) -> bool:
        """Return whether one of the sources has only the HMACs of devices that the restored cluster can reproduce."""
        devices = (one.devices for number, one in enumerate(self.coverage) if witnesses >> number & 1)
        return any(names and UNKNOWN_DEVICE not in names for names in devices)

    def read(self, source: Source) -> None:
        """Read one source. Its errors go into its `Coverage`."""
        self.coverage.append(coverage := Coverage(source))
        start, end = self.window.start - self.window.overlap, self.window.end
        self.report(f"Reading {source.backend.name}.")
        key_versions: dict[tuple[str, str], int] = {}
        # A backend has the time at which the shipper read a line, which is later after an outage.
        records = source.read(start - self.window.overlap, end + DAY, coverage.note)
        for entry, witnesses in self._parse(len(self.coverage) - 1, records):
            if entry.time > end and entry.is_response and (later := to_event(entry, self.cluster)):
                self._add_later(later, witnesses)
            if not start <= entry.time <= end:
                continue
            self.spool.add_entry(hash((entry.id, entry.time, entry.is_response)))
            coverage.last_time = max(coverage.last_time, entry.time)
            if not witnesses:
                coverage.note_foreign(_get_unit(entry.envelope))
            self._identify(entry, coverage, witnesses)
            event = to_event(entry, self.cluster)
            if event and (event.kind != kinds.KEY_USED or _is_new_version(event, key_versions)):
                self.spool.add_event(event, witnesses)
        coverage.entries = self.spool.count_entries()
        if coverage.filtered and not coverage.entries:
            coverage.note(f"The option match has excluded all {coverage.filtered} entries.")
        self.report(f"{source.backend.name} has {coverage.entries} entries.")

    def _add_later(self, event: Event, witnesses: int) -> None:
        """Keep a request from after the recovery if it can show a repair."""
        if event.kind in (kinds.TOKEN_REVOKED, kinds.SECRET_ID_DESTROYED) and "-accessor" in event.path:
            self.spool.add_event(event._replace(kind=kinds.REVOKED_LATER), witnesses)
        elif event.values:
            self.spool.add_event(event._replace(kind=kinds.LATER), witnesses)

    def look_back(self, digests: Sequence[str], days: float) -> None:
        """Search the backends before the window for the accessors of these tokens and secret IDs."""
        hmacs, start = list(filter(HMAC.fullmatch, digests)), self.window.start
        for number, coverage in enumerate(self.coverage):
            if coverage.source.is_file or (coverage.problems and not coverage.entries):
                continue
            for first in range(0, len(hmacs), WORDS_PER_QUERY):
                self.report(f"Searching {coverage.source.backend.name} for accessors: {first} of {len(hmacs)}.")
                missing = set(hmacs[first : first + WORDS_PER_QUERY])
                # A busy token can have millions of entries, so each search ends at its first result.
                while missing:
                    records = coverage.source.read(start - days * DAY, start, coverage.note, [x[-64:] for x in missing])
                    entries = self._parse(number, records)
                    found = (secret for entry, _mask in entries for secret, _accessor in list_pairs(entry))
                    if not (secret := next((one for one in found if one in missing), None)):
                        break
                    missing.remove(secret)

    def _parse(self, number: int, records: Iterable[Record]) -> Iterator[tuple[Entry, int]]:
        coverage = self.coverage[number]
        source, bit = coverage.source, 1 << number
        for count, record in enumerate(records, 1):
            if count % PROGRESS_LINES == 0:
                self.report(f"Read {count} lines of {source.backend.name}.")
            for entry in find_entries(record):
                if isinstance(entry, Unread):
                    coverage.unread[entry] += 1
                    continue
                if source.match and not source.accepts(entry):
                    coverage.filtered += 1
                    continue
                witnesses = bit | NODE_FILE if source.backend.type == AUDIT_FILE and _is_unshipped(entry) else bit
                witnesses = 0 if entry.envelope and _is_foreign_journal_line(entry.envelope) else witnesses
                for secret, accessor in list_pairs(entry):
                    self.spool.add_pair(secret, accessor, witnesses)
                yield entry, witnesses

    def _identify(self, entry: Entry, coverage: Coverage, witnesses: int) -> None:
        request = entry.request
        coverage.is_raw = coverage.is_raw or is_raw(entry)
        path = request.get("path")
        if not (entry.is_response and isinstance(path, str) and (CANARY in path or "audit-hash/" in path)):
            return
        mount = self.cluster.mounts.get(get_text(request, "mount_point") or self.cluster.find_mount(path[:1024]))
        if entry.has_failed or not mount or request.get("mount_accessor", mount.accessor) != mount.accessor:
            return
        sent = get_object(request, "data")
        is_canary = mount.type in ("kv", "kv1") and request.get("operation") == "read" and CANARY in path.split("/")
        if is_canary and (marker := get_digest(sent, MARKER_FIELD)):
            coverage.minutes.add(int(entry.time // 60))
            self.spool.add_event(to_canary_read(entry, self.cluster), witnesses)
            coverage.devices.add(self.cluster.markers.get(marker, UNKNOWN_DEVICE))
        # The backup hashes the marker too.
        elif device := self.cluster.markers.get(get_digest(sent, "input")):
            coverage.devices.add(device)


def _is_unshipped(entry: Entry) -> bool:
    """Return whether an entry is as Vault, the node's journal or Docker has stored it."""
    return not entry.envelope or "__CURSOR" in entry.envelope or is_docker_record(entry.envelope)


def _is_foreign_journal_line(record: Mapping[str, Any]) -> bool:
    """Return whether another program than Vault wrote a journal line. Every user can, and all sources receive it."""
    if not record.keys() & {"MESSAGE", "_SYSTEMD_UNIT", "_TRANSPORT", "SYSTEMD_UNIT", "systemd", "journald"}:
        return False
    return not _VAULT_UNIT.fullmatch(_get_unit(record))


def _get_unit(record: Mapping[str, Any]) -> str:
    # A user can set SYSTEMD_UNIT, unless the log pipeline has renamed the journal's trusted fields.
    name = "_SYSTEMD_UNIT" if record.keys() & {"_SYSTEMD_UNIT", "_TRANSPORT"} else "SYSTEMD_UNIT"
    return get_text(get_object(record, "systemd"), "unit") or get_text(record, name)


def _is_new_version(event: Event, versions: dict[tuple[str, str], int]) -> bool:
    """Return whether an encryption is the first with its key version. Vault does not log an automatic rotation."""
    if len(versions) > 10_000:
        versions.clear()
    key = (event.mount_accessor, event.mount + event.path)
    is_new = event.version > versions.get(key, 0)
    versions[key] = max(event.version, versions.get(key, 0))
    return is_new
