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
MAX_KNOWN = 500
"""Maximum recorded findings per severity, so that many minor findings cannot displace a critical one."""
MAX_PENDING = 10_000
"""Maximum number of events queued while the log is unwritable. At this limit, new findings are deferred."""
MAX_DAMAGED_COPIES = 5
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
        memory.known = {name: _parse_episode(row) for name, row in content["known"].items()}
        memory.scans = content["scans"]
        memory.pending, memory.log = content["pending"], content["log"]
        memory.delivery, memory.last_run = content["delivery"], content["last_run"]
        return memory

    def save(self, path: Name, *, sync: bool = True) -> None:
        """Replace the file, mode 0600. Keep a copy of a damaged one. Raises FileError.

        Without `sync` it does not wait for the disk. This is sufficient if there is nothing new to store.
        """
        if self.damage:
            _back_up_damaged_file(os.fspath(path))
        digest = hashlib.sha256()
        with new_file(path, sync=sync) as file:
            file.write(_HEAD)
            for chunk in self._pieces():
                digest.update(chunk)
                file.write(chunk)
            file.write(_TAIL % digest.hexdigest().encode())
        self.damage = ""

    def update(self, scans: Mapping[str, Scan], now: float, host: str, reminder: float) -> list[Event]:
        """Record the results of the scanners. Return the resulting events and add them to `pending`.

        Args:
            scans: results by scanner name. Findings from a missing scanner stay open. The name "memory" is reserved.
            now: seconds since the epoch. May be earlier than in the last scan.
            host: this host's name, for the receivers of the events.
            reminder: seconds after which an open finding is reported again. A higher severity is reported immediately.

        While MAX_PENDING events are queued for the log, nothing is recorded or returned. A later run catches up.
        """
        if len(self.pending) >= MAX_PENDING:
            return []
        timestamp = int(now)
        self.scans += 1
        findings, scan_complete = self._seen(scans)
        ended_fingerprints = self._gone(findings, scan_complete, timestamp - reminder)
        _enforce_limits(findings, self.known, ended_fingerprints)
        events: list[Event] = []
        for name in ended_fingerprints - findings.keys():
            known = self.known.pop(name)
            if not known.quiet:
                events.append(_make_event("resolved", known, timestamp, host))
        events.sort(key=lambda event: str(event["fingerprint"]))
        for name, (scanner, finding) in findings.items():
            known = self._again(self.known.get(name), scanner, finding, timestamp, reminder)
            self.known[name] = known
            if known.state != "ongoing":
                events.append(_make_event(known.state, known, timestamp, host))
        self._settle(findings, timestamp)
        self.pending += events
        return events

    def active(self) -> list[dict[str, Any]]:
        """Return the open findings for the report: most severe first, then newest.

        They have the fields of an event except id, host and time. Their state is new, ongoing or reminded.
        """
        ordered = sorted(
            self.known.values(), key=lambda episode: (-SEVERITIES.index(episode.finding.severity), -episode.first_seen)
        )
        return [{"state": episode.state, **_build_event_fields(episode)} for episode in ordered]

    def _pieces(self) -> Iterator[bytes]:
        """Yield the content as JSON chunks. Encoding thousands of findings together takes several times the memory."""
        header = {
            "format": FORMAT,
            "scans": self.scans,
            "delivery": self.delivery,
            "last_run": self.last_run,
            "log": self.log,
        }
        yield _encode_json(header)[:-1] + b',"pending":['
        for number, event in enumerate(self.pending):
            yield (b"," if number else b"") + _encode_json(event)
        yield b'],"known":{'
        for number, (name, episode) in enumerate(self.known.items()):
            row = {**episode._asdict(), "finding": episode.finding._asdict()}
            yield (b'%s"%s":' % (b"," if number else b"", name.encode())) + _encode_json(row)
        yield b"}}"

    def _seen(self, scans: Mapping[str, Scan]) -> tuple[dict[str, tuple[str, Finding]], dict[str, bool]]:
        """Return the findings with their scanner, most severe first; and whether each scanner could read everything.

        Blind spots are reported as findings from separate pseudo-scanners, which have no blind spots of their own.
        """
        all_scans = {"memory": Scan(self._own(), [])}
        for name, scan in scans.items():
            all_scans[name] = scan
            all_scans[f"blind:{name}"] = Scan([_make_blind_finding(name, message) for message in scan.blind], [])
        findings: dict[str, tuple[str, Finding]] = {}
        for name, scan in all_scans.items():
            for finding in scan.findings:
                other = findings.get(finding.fingerprint)
                if other is None or _rank(finding) > _rank(other[1]):
                    findings[finding.fingerprint] = name, finding
        ordered = sorted(findings.items(), key=lambda item: -_rank(item[1][1]))
        return dict(ordered), {name: not scan.blind for name, scan in all_scans.items()}

    def _own(self) -> list[Finding]:
        if not self.damage:
            return []
        summary = f"The record of earlier scans was damaged: {self.damage}. A copy is in the same folder."
        return [found("state.damaged", "state.json", summary, {}, [self.damage])]

    def _gone(self, findings: Mapping[str, object], scan_complete: Mapping[str, bool], cutoff: float) -> set[str]:
        """Return the fingerprints of the episodes that end now; quiet ones end if last seen before `cutoff`."""
        ended_fingerprints = set()
        for name, known in self.known.items():
            fully_scanned = scan_complete.get(known.scanner, False)
            if name not in findings and fully_scanned and (not known.quiet or known.last_seen <= cutoff):
                ended_fingerprints.add(name)
        return ended_fingerprints

    def _again(self, known: Optional[Known], scanner: str, finding: Finding, timestamp: int, reminder: float) -> Known:
        """Return the updated episode for a finding, or start a new episode."""
        if known is None:
            episode = f"{timestamp}.{self.scans}"
            return Known(scanner, episode, timestamp, timestamp, timestamp, 0, _is_quiet(finding), "new", finding)
        quiet = known.quiet and _is_quiet(finding)
        due = timestamp - known.last_reported >= reminder or _rank(finding) > _rank(known.finding)
        known = known._replace(scanner=scanner, last_seen=timestamp, quiet=quiet, state="ongoing", finding=finding)
        if _is_quiet(finding) or not due:
            return known
        return known._replace(state="reminded", last_reported=timestamp, reminders=known.reminders + 1)

    def _settle(self, findings: Mapping[str, object], timestamp: int) -> None:
        """Set findings that this scan did not see to ongoing. Correct future timestamps after the clock was set back:
        otherwise there would be no reminder until that time."""
        for name, known in self.known.items():
            if name not in findings or known.last_reported > timestamp:
                reported, last = min(known.last_reported, timestamp), min(known.last_seen, timestamp)
                state = known.state if name in findings else "ongoing"
                self.known[name] = known._replace(last_reported=reported, last_seen=last, state=state)


def utc(seconds: float) -> str:
    """Format a time as ISO 8601 in UTC with whole seconds."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def _enforce_limits(
    findings: dict[str, tuple[str, Finding]], known: Mapping[str, Known], ended_fingerprints: set[str]
) -> None:
    """Remove new findings above the limits from `findings`, and add one finding that counts them."""
    capacity = dict.fromkeys(SEVERITIES, MAX_KNOWN)
    for name, episode in known.items():
        capacity[episode.finding.severity] -= 0 if name in ended_fingerprints else 1
    overflow: dict[str, int] = {}
    for name, (_scanner, finding) in list(findings.items()):
        if name in known:
            continue
        capacity[finding.severity] -= 1
        if capacity[finding.severity] < 0:
            del findings[name]
            overflow[finding.severity] = overflow.get(finding.severity, 0) + 1
    if overflow:
        counts = ", ".join(f"{count} {severity}" for severity, count in overflow.items())
        summary = (
            f"There are more findings than the limit of {MAX_KNOWN} per severity. Not listed individually: {counts}."
        )
        worst = max(overflow, key=SEVERITIES.index)
        overflow_finding = found("state.full", "findings", summary, overflow, [], severity=worst)
        findings[overflow_finding.fingerprint] = "memory", overflow_finding


def _make_blind_finding(scanner: str, message: str) -> Finding:
    return found("scan.blind", scanner, message, {}, [scanner, message])


def _is_quiet(finding: Finding) -> bool:
    return finding.severity == "info" or (finding.rule in RULES and RULES[finding.rule].past)


def _rank(finding: Finding) -> int:
    return SEVERITIES.index(finding.severity)


def _build_event_fields(known: Known) -> dict[str, Any]:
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


def _make_event(state: str, known: Known, timestamp: int, host: str) -> Event:
    identity = [host, known.finding.fingerprint, known.episode, state, known.reminders if state == "reminded" else 0]
    event_id = hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:32]
    return {"id": event_id, "time": utc(timestamp), "state": state, "host": host, **_build_event_fields(known)}


def _encode_json(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


def _parse_episode(row: Mapping[str, Any]) -> Known:
    finding = row["finding"]
    return Known(**{**row, "finding": Finding(**{**finding, "key": tuple(finding["key"])})})


def _back_up_damaged_file(path: str) -> None:
    """Keep a damaged file under a second name. If there are too many, replace the last one."""
    names = [f"{path}.damaged.{number}" for number in range(1, MAX_DAMAGED_COPIES + 1)]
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
