# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record findings from one scan to the next, and create the events about them.

A finding is opened when a scan first detects it. The finding is resolved when its scanner completes a scan without
blind spots and no longer detects it. Each finding creates a "new" event, then reminders, and then a "resolved" event.

One-shot findings create only the "new" event. A finding is one-shot if its severity is info, or if its rule reports a
past event (Rule.is_past_event). If no scan detects it for one reminder interval, it is removed without an event.

The following sequence logs every event exactly once, no matter when a run is killed::

    scan_state.update(…)                                                     # adds to scan_state.pending
    scan_state.save(path)
    scan_state.log_checkpoint = alert_log.append(log, scan_state.pending, …) # skips events that are already in the log
    scan_state.pending = []
    scan_state.save(path)
"""

from __future__ import annotations

import hashlib
import json
import os
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple, Optional

from ...base.disk.directories import open_directory
from ...base.disk.files import Name, explain, is_refusal, new_file
from ...base.disk.paths import open_for_reading, remove_file, split
from ...base.errors import DetectionError, FileError
from ...base.times import format_utc
from ...base.untrusted import load_json
from ...notify.events import RULES_OF_ANY_USER
from .. import keyed, shown
from ..findings import Finding, Scan, create_finding
from ..limits import floods
from ..limits.slots import Slots
from ..rules import RULES, SEVERITIES
from . import earlier_state
from .accepted import Acceptance

FORMAT_VERSION = 2
"""Version 1 has no key, and the receivers know its findings by their plain fingerprints."""
MAX_STATE_BYTES = 256 * 1024 * 1024
MAX_PENDING = 10_000
"""Maximum number of events queued while the log is unwritable. Beyond it, old events are dropped."""
MAX_PENDING_OF_USERS = 1000
"""Limit for the events that users cause. Users choose their size, and each scan loads them."""
MAX_DAMAGED_COPIES = 5
"""Maximum number of damaged files to keep."""

_HEAD = b'{"scan_state":'
_TAIL = b',"sha256":"%s"}\n'

Event = dict[str, Any]


class OpenFinding(NamedTuple):
    """A finding that is not resolved yet. Times are whole seconds since the epoch, by the host's clock.

    Attributes:
        scanner: the scanner that last detected the finding.
        episode_id: time and number of the scan that first detected the finding. The number keeps the ID unique if the
            clock was set back.
        reminder_count: number of reminders so far.
        is_one_shot: whether the finding creates only a "new" event.
        state: the state after the last scan (new, ongoing or reminded).
        fingerprint: the name by which the receivers know the finding. A new key does not change it.
    """

    scanner: str
    episode_id: str
    first_seen: int
    last_seen: int
    last_reported: int
    reminder_count: int
    is_one_shot: bool
    state: str
    finding: Finding
    fingerprint: str


class ScanState:
    """The state that a host keeps between runs.

    Attributes:
        open_findings: the findings that are not resolved yet, by Finding.fingerprint.
        digest_key: the key of the last scan, see keyed.py.
        pending: events that may not be in the log yet.
        delivery: webhook delivery state.
        last_run: report of the last run.
        log_checkpoint: result of alert_log.append, for alert_log.detect_tampering.
        scan_count: number of scans so far.
        notes: JSON values that the scanners keep for the next run, by scanner name.
        load_error: why the state file was invalid, or "". If set, update() reports it and save() backs up the file.
    """

    def __init__(self, load_error: str = "", damaged_file: Optional[Name] = None) -> None:
        self.open_findings: dict[str, OpenFinding] = {}
        self.digest_key = ""
        self.pending: list[Event] = []
        self.delivery: dict[str, Any] = {}
        self.last_run: dict[str, Any] = {}
        self.log_checkpoint: dict[str, Any] = {}
        self.scan_count = 0
        self.notes: dict[str, Any] = {}
        self.load_error = load_error
        self._damaged_files = [os.fspath(damaged_file)] if damaged_file else []
        self._earlier_file = ""

    @classmethod
    def load(cls, path: Name) -> ScanState:
        """Load a file, and the state of an earlier release next to it. Change neither.

        A file that is missing or damaged counts as empty, see `load_error`.
        Raises DetectionError if this user lacks permission to read a file, or a later release has written it.
        """
        scan_state = cls._load_file(path, "scan_state", dict) or cls()
        earlier_path = os.path.join(os.path.dirname(path), earlier_state.NAME)
        if earlier := cls._load_file(earlier_path, earlier_state.ROOT_KEY, earlier_state.convert):
            scan_state.merge(earlier, earlier_path)
        return scan_state

    @classmethod
    def _load_file(cls, path: Name, root_key: str, convert: Callable[[Any], dict[str, Any]]) -> Optional[ScanState]:
        try:
            with open_for_reading(path, own=True) as file:
                data = file.read(min(os.fstat(file.fileno()).st_size, MAX_STATE_BYTES))
        except FileNotFoundError:
            return None
        except OSError as error:
            if isinstance(error, PermissionError) and not is_refusal(error):
                raise DetectionError(f"Cannot read {path}: {explain(error)}. Run this as root.") from error
            return cls(explain(error), path)
        head, end = b'{"%s":' % root_key.encode(), len(data) - len(_TAIL % bytes(64))
        digest = hashlib.sha256(memoryview(data)[len(head) : max(end, 0)]).hexdigest()
        if not data.startswith(head) or data[end:] != _TAIL % digest.encode():
            return cls("its checksum does not match", path)
        try:
            content = load_json(data, max_bytes=MAX_STATE_BYTES, surrogates=True)[root_key]
            if content["format"] > FORMAT_VERSION:
                raise DetectionError(
                    f"{path} has format version {content['format']!r:.20}; this agent reads up to {FORMAT_VERSION}. "
                    "The file is unchanged. Install the release that wrote it."
                )
            return cls._from_json(convert(content))
        except (ValueError, KeyError, TypeError, AttributeError) as error:
            # Someone has forged the checksum.
            return cls(f"its content is invalid, {type(error.__cause__ or error).__name__}: {error}", path)

    def merge(self, earlier: ScanState, path: str) -> None:
        """Add the state of an earlier release. `save` then removes its file at `path`."""
        self._earlier_file = path
        self.load_error = self.load_error or earlier.load_error
        self._damaged_files += earlier._damaged_files
        # A run may have been killed after it saved the merged state, and before it removed the file.
        if earlier.load_error or self.notes.get("merged") == earlier.notes["merged"]:
            return
        self.notes.update(earlier.notes)
        # An earlier "resolved" must not close a finding that is open again.
        opened = {entry.fingerprint for entry in self.open_findings.values()}
        self.pending[:0] = [
            event for event in earlier.pending if event["state"] != "resolved" or event["fingerprint"] not in opened
        ]
        self.open_findings = {**earlier.open_findings, **self.open_findings}
        self.delivery = earlier_state.merge_spools(earlier.delivery, self.delivery)
        self.scan_count = max(self.scan_count, earlier.scan_count)
        self.last_run = self.last_run or earlier.last_run
        self.log_checkpoint = self.log_checkpoint or earlier.log_checkpoint

    @classmethod
    def _from_json(cls, content: Mapping[str, Any]) -> ScanState:
        scan_state = cls()
        scan_state.open_findings = {name: _parse_open_finding(name, row) for name, row in content["episodes"].items()}
        scan_state.digest_key = content.get("digest_key", "")
        scan_state.scan_count, scan_state.notes = content["scans"], content.get("notes", {})
        scan_state.pending, scan_state.log_checkpoint = content["pending"], content["log"]
        scan_state.delivery, scan_state.last_run = content["delivery"], content["last_run"]
        return scan_state

    def save(self, path: Name, *, sync: bool = True) -> None:
        """Replace the state file (mode 0600). If the old file was damaged, keep a copy. Raises FileError.

        If `sync` is false, do not wait for the disk. This is sufficient if there is nothing new to store.
        """
        for damaged_file in self._damaged_files:
            # A read-only disk must not keep the state from its spare directory.
            if split(damaged_file)[0] == split(path)[0]:
                back_up_damaged_file(damaged_file)
        digest = hashlib.sha256()
        with new_file(path, sync=sync or bool(self._earlier_file)) as file:
            file.write(_HEAD)
            for chunk in self._encode_chunks():
                digest.update(chunk)
                file.write(chunk)
            file.write(_TAIL % digest.hexdigest().encode())
        if self._earlier_file:
            with suppress(OSError):
                remove_file(self._earlier_file)
        self.load_error, self._damaged_files, self._earlier_file = "", [], ""

    def use_key(self, configured: str) -> None:
        """Take the fleet's key. Without one, keep the previous key, or make one for this host."""
        self.digest_key = configured or self.digest_key or keyed.create_key()

    def update(self, scans: Mapping[str, Scan], now: float, host: str, reminder_seconds: float) -> list[Event]:
        """Record the results of the scanners. Return the resulting events and add them to `pending`.

        Args:
            scans: results by scanner name. If a scanner is missing, its findings stay open. The name "scan_state" is
                reserved.
            now: seconds since the epoch. May be earlier than in the last scan.
            host: this host's name, for the receivers of the events.
            reminder_seconds: interval between reports of an open finding. A higher severity is reported immediately.
        """
        timestamp = int(now)
        self.scan_count += 1
        findings, scan_complete = self._collect_findings(scans)
        ended_fingerprints = self._find_ended_findings(findings, scan_complete, timestamp - reminder_seconds)
        episode_id = self._name_episode(timestamp)
        flooded = _enforce_limits(findings, self.open_findings, ended_fingerprints, episode_id)
        events: list[Event] = []
        for name in ended_fingerprints - findings.keys():
            entry = self.open_findings.pop(name)
            if not entry.is_one_shot:
                events.append(_make_event("resolved", entry, timestamp, host, self.digest_key))
        events.sort(key=lambda event: str(event["fingerprint"]))
        for name, (scanner, finding) in findings.items():
            previous = self.open_findings.get(name)
            entry = self._update_open_finding(previous, scanner, finding, timestamp, reminder_seconds)
            self.open_findings[name] = entry
            if entry.state != "ongoing":
                event = _make_event(entry.state, entry, timestamp, host, self.digest_key)
                if previous and _rank(finding) > _rank(previous.finding):
                    event["escalated"] = True
                is_in_flood = floods.Batch.of(finding, entry.episode_id) in flooded
                events.append({**event, "in_flood": True} if is_in_flood else event)
        self._normalize_open_findings(findings, timestamp)
        of_users = sum(map(_may_be_from_user, self.pending))
        if (excess := max(len(self.pending) + len(events) - MAX_PENDING, of_users - MAX_PENDING_OF_USERS)) > 0:
            # A user can cause any number of events. They must not displace root's, or stop new ones for the webhooks.
            ordered = sorted(self.pending, key=lambda event: ("user_id" not in event, not _may_be_from_user(event)))
            dropped = set(map(id, ordered[:excess]))
            self.pending = [event for event in self.pending if id(event) not in dropped]
        self.pending += events
        return events

    def list_open_findings(self) -> list[dict[str, Any]]:
        """Return the open findings for the report: most severe first, then newest.

        They have the fields of an event except host, time and user_id. Their state is new, ongoing or reminded, and
        their id is that of shown.Shown.
        """
        ordered = sorted(
            self._iter_listed(),
            key=lambda entry: (-SEVERITIES.index(entry.finding.severity), -entry.first_seen),
        )
        findings = [{"state": entry.state, **_build_event_fields(entry, self.digest_key)} for entry in ordered]
        for finding in findings:
            finding["id"] = shown.read(finding).id
        return findings

    def count_open_findings(self) -> dict[str, int]:
        """Return the number of open findings of each severity, most severe first."""
        counts = Counter(entry.finding.severity for entry in self._iter_listed())
        return {severity: counts[severity] for severity in reversed(SEVERITIES)}

    def _iter_listed(self) -> Iterator[OpenFinding]:
        """A baseline is no finding. Its entry only ensures that each new baseline is logged once."""
        return (entry for entry in self.open_findings.values() if entry.finding.rule != "baseline.written")

    def close_accepted(self, acceptance: Acceptance, finding: Finding, host: str) -> None:
        """Resolve a finding with an event that names the operator, even if no recorded scan has reported it yet."""
        timestamp = int(acceptance.time)
        entry = self.open_findings.pop(finding.fingerprint, None)
        if entry is None:
            entry = self._update_open_finding(None, "", finding, timestamp, 0)
        elif self.last_run.get("counts", {}).get(entry.finding.severity):
            self.last_run["counts"][entry.finding.severity] -= 1
        event = _make_event("resolved", entry, timestamp, host, self.digest_key)
        self.pending.append({**event, "accepted_by": acceptance.by})

    def _encode_chunks(self) -> Iterator[bytes]:
        """Yield the content as JSON chunks. Encoding thousands of findings in one call needs much more memory."""
        header = {
            "format": FORMAT_VERSION,
            "scans": self.scan_count,
            "digest_key": self.digest_key,
            "notes": self.notes,
            "delivery": self.delivery,
            "last_run": self.last_run,
            "log": self.log_checkpoint,
        }
        yield _encode_json(header)[:-1] + b',"pending":['
        for number, event in enumerate(self.pending):
            yield (b"," if number else b"") + _encode_json(event)
        yield b'],"episodes":{'
        for number, (name, entry) in enumerate(self.open_findings.items()):
            row = {**entry._asdict(), "finding": entry.finding._asdict()}
            yield (b'%s"%s":' % (b"," if number else b"", name.encode())) + _encode_json(row)
        yield b"}}"

    def _collect_findings(self, scans: Mapping[str, Scan]) -> tuple[dict[str, tuple[str, Finding]], dict[str, bool]]:
        """Return the findings with their scanners (most severe first), and whether each scanner read everything.

        Blind spots are reported as findings from separate pseudo-scanners, which have no blind spots of their own.
        """
        all_scans = {"scan_state": Scan(self._make_damage_findings(), [])}
        for name, scan in scans.items():
            all_scans[name] = scan
            all_scans[f"blind_spots:{name}"] = Scan(
                [_make_blind_spot_finding(name, message) for message in scan.blind_spots], []
            )
        findings: dict[str, tuple[str, Finding]] = {}
        for name, scan in all_scans.items():
            for finding in scan.findings:
                other = findings.get(finding.fingerprint)
                if other is None or _rank(finding) > _rank(other[1]):
                    findings[finding.fingerprint] = name, finding
        # Receivers know an open finding by its fingerprint, so it keeps an earlier rule name until it is resolved.
        for fingerprint, entry in self.open_findings.items():
            if rule := earlier_state.RENAMED_RULES.get(entry.finding.rule):
                successor = entry.finding._replace(rule=rule).fingerprint
                if successor in findings:
                    name, finding = findings[successor] if successor in self.open_findings else findings.pop(successor)
                    findings[fingerprint] = name, finding._replace(rule=entry.finding.rule)
        ordered = sorted(findings.items(), key=lambda item: -_rank(item[1][1]))
        return dict(ordered), {name: not scan.blind_spots for name, scan in all_scans.items()}

    def _make_damage_findings(self) -> list[Finding]:
        if not self.load_error:
            return []
        summary = f"The record of earlier scans was damaged: {self.load_error}. A copy is in the same directory."
        return [create_finding("state.damaged", "state.json", summary, {}, [self.load_error])]

    def _find_ended_findings(
        self, findings: Mapping[str, object], scan_complete: Mapping[str, bool], cutoff: float
    ) -> set[str]:
        """Return the fingerprints of the findings that end now. A one-shot finding ends if not seen since `cutoff`."""
        ended_fingerprints = set()
        for name, entry in self.open_findings.items():
            fully_scanned = scan_complete.get(entry.scanner, False)
            if name not in findings and fully_scanned and (not entry.is_one_shot or entry.last_seen <= cutoff):
                ended_fingerprints.add(name)
        return ended_fingerprints

    def _update_open_finding(
        self, entry: Optional[OpenFinding], scanner: str, finding: Finding, timestamp: int, reminder_seconds: float
    ) -> OpenFinding:
        """Return the updated entry for an open finding, or a new entry if the finding was not open."""
        if entry is None:
            episode_id = self._name_episode(timestamp)
            name = keyed.make_fingerprint(self.digest_key, finding)
            return OpenFinding(
                scanner, episode_id, timestamp, timestamp, timestamp, 0, _is_one_shot(finding), "new", finding, name
            )
        is_one_shot = entry.is_one_shot and _is_one_shot(finding)
        due = timestamp - entry.last_reported >= reminder_seconds or _rank(finding) > _rank(entry.finding)
        entry = entry._replace(
            scanner=scanner, last_seen=timestamp, is_one_shot=is_one_shot, state="ongoing", finding=finding
        )
        if _is_one_shot(finding) or not due:
            return entry
        return entry._replace(state="reminded", last_reported=timestamp, reminder_count=entry.reminder_count + 1)

    def _name_episode(self, timestamp: int) -> str:
        return f"{timestamp}.{self.scan_count}"

    def _normalize_open_findings(self, findings: Mapping[str, object], timestamp: int) -> None:
        """Mark the open findings that this scan did not find as ongoing, and reset future timestamps to now.

        After the clock is set back, a future timestamp would delay the next reminder.
        """
        for name, entry in self.open_findings.items():
            if name not in findings or entry.last_reported > timestamp:
                reported, last = min(entry.last_reported, timestamp), min(entry.last_seen, timestamp)
                state = entry.state if name in findings else "ongoing"
                self.open_findings[name] = entry._replace(last_reported=reported, last_seen=last, state=state)


def _enforce_limits(
    findings: dict[str, tuple[str, Finding]],
    open_findings: Mapping[str, OpenFinding],
    ended_fingerprints: set[str],
    episode_id: str,
) -> set[floods.Batch]:
    """Remove new findings above the limits from `findings`, and add findings that count them. Return the floods.

    An open finding keeps its recorded content if there is no room for its new content.
    """
    slots = Slots()
    for name, entry in open_findings.items():
        if name not in ended_fingerprints:
            slots.keep(entry.finding)
    for name, (scanner, finding) in list(findings.items()):
        if name in open_findings:
            recorded = open_findings[name].finding
            if not slots.replace(recorded, finding):
                findings[name] = scanner, recorded
        elif not slots.admit(finding):
            del findings[name]
    remaining = {
        name: (entry.finding, entry.episode_id)
        for name, entry in open_findings.items()
        if name not in ended_fingerprints or entry.finding.rule == floods.RULE
    }
    for name, (_scanner, finding) in findings.items():
        remaining[name] = finding, open_findings[name].episode_id if name in open_findings else episode_id
    flooded = floods.find(remaining.values(), Counter(floods.Batch.of(finding, "") for finding in slots.rejected))
    for finding in (*flooded.values(), *slots.list_overflow_findings(flooded)):
        findings[finding.fingerprint] = "scan_state", finding
    return set(flooded)


def _make_blind_spot_finding(scanner: str, message: str) -> Finding:
    return create_finding("scan.blind_spot", scanner, message, {}, [scanner, message])


def _is_one_shot(finding: Finding) -> bool:
    return finding.severity == "info" or (finding.rule in RULES and RULES[finding.rule].is_past_event)


def _rank(finding: Finding) -> int:
    return SEVERITIES.index(finding.severity)


def _build_event_fields(entry: OpenFinding, key: str) -> dict[str, Any]:
    finding = entry.finding
    # Another version may have had a rule that does not exist in this version.
    rule = RULES.get(earlier_state.RENAMED_RULES.get(finding.rule, finding.rule))
    return {
        "fingerprint": entry.fingerprint,
        "rule": finding.rule,
        "severity": finding.severity,
        "technique": rule.technique if rule else "",
        "subject": finding.subject,
        "summary": finding.summary,
        "evidence": keyed.make_evidence(key, finding),
        "advice": rule.advice if rule else "",
        "first_seen": format_utc(entry.first_seen),
        "last_seen": format_utc(entry.last_seen),
    }


def _may_be_from_user(event: dict[str, Any]) -> bool:
    return "user_id" in event or event["rule"].startswith(RULES_OF_ANY_USER)


def _make_event(state: str, entry: OpenFinding, timestamp: int, host: str, key: str) -> Event:
    identity = [
        host,
        entry.fingerprint,
        entry.episode_id,
        state,
        entry.reminder_count if state == "reminded" else 0,
    ]
    event_id = hashlib.sha256(json.dumps(identity).encode()).hexdigest()[:32]
    fields = _build_event_fields(entry, key)
    event = {"id": event_id, "time": format_utc(timestamp), "state": state, "host": host, **fields}
    return {**event, "user_id": entry.finding.user} if entry.finding.user else event


def _encode_json(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


def _parse_open_finding(name: str, row: Mapping[str, Any]) -> OpenFinding:
    finding = Finding(**{**row["finding"], "key": tuple(row["finding"]["key"]), "unless_packaged": ()})
    return OpenFinding(**{"fingerprint": name, **row, "finding": finding})


def back_up_damaged_file(path: str) -> None:
    """Keep a damaged file under a backup name. If MAX_DAMAGED_COPIES backups exist, replace the last backup."""
    parent, source = split(path)
    names = [f"{source}.damaged.{number}" for number in range(1, MAX_DAMAGED_COPIES + 1)]
    try:
        with open_directory(parent) as directory:
            handle, existing = directory.handle, directory.names()
            status = os.lstat(source, dir_fd=handle)
            if any(os.path.samestat(status, os.lstat(name, dir_fd=handle)) for name in names if name in existing):
                return
            backup = next((name for name in names if name not in existing), names[-1])
            if backup in existing:
                os.unlink(backup, dir_fd=handle)
            os.link(source, backup, src_dir_fd=handle, dst_dir_fd=handle, follow_symlinks=False)
    except FileNotFoundError:
        return
    except OSError as error:
        raise FileError(
            f"Cannot keep a copy of the damaged {path}: {explain(error)}. Move the file elsewhere."
        ) from error
