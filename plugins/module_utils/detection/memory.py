# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record findings from one scan to the next, and create the events about them.

An episode of a finding starts when a scan first finds it. It ends when its scanner has read everything and does not
find it again. There is one event for the start, one for the end, and reminders in between. Two kinds of findings have
only a start event: those of severity info, and those whose rule reports a past event (Rule.past). They are removed
without an event if they were not found for the reminder interval.

The following sequence logs every event exactly once, no matter when a run is killed::

    memory.update(…)                                      # adds to memory.pending
    memory.save(path)
    memory.log = alert_log.append(log, memory.pending, …) # skips events that are already in the log
    memory.pending = []
    memory.save(path)
"""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple, Optional

from ..host.files import FileError, Name, explain, new_file
from .errors import DetectionError
from .findings import Finding, Scan, found
from .rules import RULES, SEVERITIES

FORMAT = 1
MOST_KNOWN = 500
"""Maximum recorded findings per severity, so that many minor findings cannot displace a critical one."""
MOST_PENDING = 10_000
"""Maximum number of events queued while the log is unwritable. At this limit, new findings are deferred."""
MOST_DAMAGED = 5
"""Maximum number of damaged files to keep."""

_HEAD = b'{"memory":'
_TAIL = b',"sha256":"%s"}\n'

Event = dict[str, Any]


class Known(NamedTuple):
    """An episode of a finding. Times are whole seconds since the epoch by the host's clock.

    Attributes:
        scanner: the last scanner that found it.
        episode: start time and number of the scan. The number keeps it unique if the clock was set back.
        reminders: number of reminders so far.
        quiet: whether the episode has only a start event.
        state: the state after the last scan (new, ongoing or reminded).
    """

    scanner: str
    episode: str
    first_seen: int
    last_seen: int
    last_reported: int
    reminders: int
    quiet: bool
    state: str
    finding: Finding


class Memory:
    """The state that a host keeps between runs.

    Attributes:
        known: current episodes, by fingerprint.
        pending: events that may not be in the log yet.
        delivery: webhook delivery state.
        last_run: report of the last run.
        log: result of alert_log.append, for alert_log.tampered.
        scans: number of scans so far.
        damage: why the file was invalid, or "". The next update reports it; the next save keeps a copy of the file.
    """

    def __init__(self, damage: str = "") -> None:
        self.known: dict[str, Known] = {}
        self.pending: list[Event] = []
        self.delivery: dict[str, Any] = {}
        self.last_run: dict[str, Any] = {}
        self.log: dict[str, Any] = {}
        self.scans = 0
        self.damage = damage

    @classmethod
    def load(cls, path: Name) -> Memory:
        """Load a file without changing it. Return an empty state if the file is missing or damaged.

        Raises DetectionError if this user lacks permission to read the file.
        """
        try:
            with open(path, "rb") as file:
                data = file.read()
        except FileNotFoundError:
            return cls()
        except PermissionError as error:
            raise DetectionError(f"Cannot read {path}: {explain(error)}. Run this as root.") from error
        except OSError as error:
            return cls(damage=explain(error))
        end = len(data) - len(_TAIL % bytes(64))
        digest = hashlib.sha256(memoryview(data)[len(_HEAD) : max(end, 0)])
        if not data.startswith(_HEAD) or data[end:] != _TAIL % digest.hexdigest().encode():
            return cls(damage="its checksum does not match")
        try:
            return cls._of(json.loads(data)["memory"])
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            # Another version has written the file, or someone has forged the checksum.
            return cls(damage=f"its content is invalid, {type(error).__name__}: {error}")

    @classmethod
    def _of(cls, content: Mapping[str, Any]) -> Memory:
        if content["format"] != FORMAT:
            raise ValueError(f"format {content['format']}, this version needs {FORMAT}")
        memory = cls()
        memory.known = {name: _known(row) for name, row in content["known"].items()}
        memory.scans = content["scans"]
        memory.pending, memory.log = content["pending"], content["log"]
        memory.delivery, memory.last_run = content["delivery"], content["last_run"]
        return memory

    def save(self, path: Name, *, sync: bool = True) -> None:
        """Replace the file, mode 0600. Keep a copy of a damaged one. Raises FileError.

        Without `sync` it does not wait for the disk. This is sufficient if there is nothing new to store.
        """
        if self.damage:
            _keep(os.fspath(path))
        digest = hashlib.sha256()
        with new_file(path, sync=sync) as file:
            file.write(_HEAD)
            for piece in self._pieces():
                digest.update(piece)
                file.write(piece)
            file.write(_TAIL % digest.hexdigest().encode())
        self.damage = ""

    def update(self, scans: Mapping[str, Scan], now: float, host: str, reminder: float) -> list[Event]:
        """Record the results of the scanners. Return the resulting events and add them to `pending`.

        Args:
            scans: results by scanner name. Findings from a missing scanner stay open. The name "memory" is reserved.
            now: seconds since the epoch. May be earlier than in the last scan.
            host: this host's name, for the receivers of the events.
            reminder: seconds after which an open finding is reported again. A higher severity is reported immediately.

        While MOST_PENDING events are queued for the log, nothing is recorded or returned. A later run catches up.
        """
        if len(self.pending) >= MOST_PENDING:
            return []
        second = int(now)
        self.scans += 1
        seen, whole = self._seen(scans)
        gone = self._gone(seen, whole, second - reminder)
        _limit(seen, self.known, gone)
        events: list[Event] = []
        for name in gone - seen.keys():
            known = self.known.pop(name)
            if not known.quiet:
                events.append(_event("resolved", known, second, host))
        events.sort(key=lambda event: str(event["fingerprint"]))
        for name, (scanner, finding) in seen.items():
            known = self._again(self.known.get(name), scanner, finding, second, reminder)
            self.known[name] = known
            if known.state != "ongoing":
                events.append(_event(known.state, known, second, host))
        self._settle(seen, second)
        self.pending += events
        return events

    def active(self) -> list[dict[str, Any]]:
        """Return the open findings for the report: most severe first, then newest.

        They have the fields of an event except id, host and time. Their state is new, ongoing or reminded.
        """
        order = sorted(self.known.values(), key=lambda one: (-SEVERITIES.index(one.finding.severity), -one.first_seen))
        return [{"state": one.state, **_fields(one)} for one in order]

    def _pieces(self) -> Iterator[bytes]:
        """Yield the content as JSON chunks. Encoding thousands of findings together takes several times the memory."""
        small = {
            "format": FORMAT,
            "scans": self.scans,
            "delivery": self.delivery,
            "last_run": self.last_run,
            "log": self.log,
        }
        yield _json(small)[:-1] + b',"pending":['
        for number, event in enumerate(self.pending):
            yield (b"," if number else b"") + _json(event)
        yield b'],"known":{'
        for number, (name, one) in enumerate(self.known.items()):
            row = {**one._asdict(), "finding": one.finding._asdict()}
            yield (b'%s"%s":' % (b"," if number else b"", name.encode())) + _json(row)
        yield b"}}"

    def _seen(self, scans: Mapping[str, Scan]) -> tuple[dict[str, tuple[str, Finding]], dict[str, bool]]:
        """Return the findings with their scanner, most severe first; and whether each scanner could read everything.

        Blind spots are reported as findings from separate pseudo-scanners, which have no blind spots of their own.
        """
        all_scans = {"memory": Scan(self._own(), [])}
        for name, scan in scans.items():
            all_scans[name] = scan
            all_scans[f"blind:{name}"] = Scan([_blind(name, sentence) for sentence in scan.blind], [])
        seen: dict[str, tuple[str, Finding]] = {}
        for name, scan in all_scans.items():
            for finding in scan.findings:
                other = seen.get(finding.fingerprint)
                if other is None or _rank(finding) > _rank(other[1]):
                    seen[finding.fingerprint] = name, finding
        order = sorted(seen.items(), key=lambda item: -_rank(item[1][1]))
        return dict(order), {name: not scan.blind for name, scan in all_scans.items()}

    def _own(self) -> list[Finding]:
        if not self.damage:
            return []
        summary = f"The record of earlier scans was damaged: {self.damage}. A copy is in the same folder."
        return [found("state.damaged", "state.json", summary, {}, [self.damage])]

    def _gone(self, seen: Mapping[str, object], whole: Mapping[str, bool], horizon: float) -> set[str]:
        """Return the fingerprints of the episodes that end now; quiet ones end if last seen before `horizon`."""
        gone = set()
        for name, known in self.known.items():
            looked = whole.get(known.scanner, False)
            if name not in seen and looked and (not known.quiet or known.last_seen <= horizon):
                gone.add(name)
        return gone

    def _again(self, known: Optional[Known], scanner: str, finding: Finding, second: int, reminder: float) -> Known:
        """Return the updated episode for a finding, or start a new episode."""
        if known is None:
            episode = f"{second}.{self.scans}"
            return Known(scanner, episode, second, second, second, 0, _quiet(finding), "new", finding)
        quiet = known.quiet and _quiet(finding)
        due = second - known.last_reported >= reminder or _rank(finding) > _rank(known.finding)
        known = known._replace(scanner=scanner, last_seen=second, quiet=quiet, state="ongoing", finding=finding)
        if _quiet(finding) or not due:
            return known
        return known._replace(state="reminded", last_reported=second, reminders=known.reminders + 1)

    def _settle(self, seen: Mapping[str, object], second: int) -> None:
        """Set findings that this scan did not see to ongoing. Correct future timestamps after the clock was set back:
        otherwise there would be no reminder until that time."""
        for name, known in self.known.items():
            if name not in seen or known.last_reported > second:
                reported, last = min(known.last_reported, second), min(known.last_seen, second)
                state = known.state if name in seen else "ongoing"
                self.known[name] = known._replace(last_reported=reported, last_seen=last, state=state)


def utc(seconds: float) -> str:
    """Format a time as ISO 8601 in UTC with whole seconds."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def _limit(seen: dict[str, tuple[str, Finding]], known: Mapping[str, Known], gone: set[str]) -> None:
    """Remove new findings above the limits from `seen`, and add one finding that counts them."""
    room = dict.fromkeys(SEVERITIES, MOST_KNOWN)
    for name, one in known.items():
        room[one.finding.severity] -= 0 if name in gone else 1
    over: dict[str, int] = {}
    for name, (_scanner, finding) in list(seen.items()):
        if name in known:
            continue
        room[finding.severity] -= 1
        if room[finding.severity] < 0:
            del seen[name]
            over[finding.severity] = over.get(finding.severity, 0) + 1
    if over:
        counts = ", ".join(f"{count} {severity}" for severity, count in over.items())
        summary = (
            f"There are more findings than the limit of {MOST_KNOWN} per severity. Not listed individually: {counts}."
        )
        worst = max(over, key=SEVERITIES.index)
        flood = found("state.full", "findings", summary, over, [], severity=worst)
        seen[flood.fingerprint] = "memory", flood


def _blind(scanner: str, sentence: str) -> Finding:
    return found("scan.blind", scanner, sentence, {}, [scanner, sentence])


def _quiet(finding: Finding) -> bool:
    return finding.severity == "info" or (finding.rule in RULES and RULES[finding.rule].past)


def _rank(finding: Finding) -> int:
    return SEVERITIES.index(finding.severity)


def _fields(known: Known) -> dict[str, Any]:
    finding = known.finding
    # Another version may have had a rule that does not exist in this version.
    rule = RULES.get(finding.rule)
    return {
        "fingerprint": finding.fingerprint,
        "rule": finding.rule,
        "severity": finding.severity,
        "technique": rule.technique if rule else "",
        "subject": finding.subject,
        "summary": finding.summary,
        "evidence": finding.evidence,
        "advice": rule.advice if rule else "",
        "first_seen": utc(known.first_seen),
        "last_seen": utc(known.last_seen),
    }


def _event(state: str, known: Known, second: int, host: str) -> Event:
    which = [host, known.finding.fingerprint, known.episode, state, known.reminders if state == "reminded" else 0]
    number = hashlib.sha256(json.dumps(which).encode()).hexdigest()[:32]
    return {"id": number, "time": utc(second), "state": state, "host": host, **_fields(known)}


def _json(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


def _known(row: Mapping[str, Any]) -> Known:
    finding = row["finding"]
    return Known(**{**row, "finding": Finding(**{**finding, "key": tuple(finding["key"])})})


def _keep(path: str) -> None:
    """Keep a damaged file under a second name. If there are too many, replace the last one."""
    names = [f"{path}.damaged.{number}" for number in range(1, MOST_DAMAGED + 1)]
    try:
        for name in names:
            if not os.path.exists(name):
                os.link(path, name)
                return
            if os.path.samefile(name, path):
                return
        os.unlink(names[-1])
        os.link(path, names[-1])
    except FileNotFoundError:
        return
    except OSError as error:
        raise FileError(f"Cannot keep a copy of the damaged {path}: {explain(error)}. Move the file away.") from error
