# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the answer of a host, which may be compromised. An answer that is missing or invalid makes the host blind."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Optional

from ...base.untrusted import MAX_TIME, DataError, check_types, load_json
from .. import shown
from ..findings import one_line
from ..health import Problem
from ..rules import SEVERITIES
from .host import MAX_ANSWER_BYTES, MAX_ITEMS, MAX_UNDELIVERED

UNREACHABLE, NO_ANSWER = "unreachable", "no answer"
FIXES = {
    UNREACHABLE: "Check the host and its SSH access.",
    NO_ANSWER: "Test the host with: ansible HOST -b -m ping",
    "not installed": "If you trust the host, run deploy_host_detection.",
    "scanner unverified": "If the host has an earlier release, run deploy_host_detection. If not, check the host.",
    "scanner changed": "Find out who changed the scanner. deploy_host_detection --check --diff shows changed files.",
    "timer stopped": (
        "Find out who stopped the timer, then run deploy_host_detection. "
        "On a host that you have prepared as a machine image, a stopped timer is normal."
    ),
    "scan failing": "On the host, run: journalctl -u custodes-detection.service",
    "sweep failing": "On the host, read journalctl -u custodes-sweep.service, and start that service again.",
    "scan old": "On the host, run: systemctl status custodes-detection.timer custodes-detection.service",
    "scan incomplete": "On the host, run: custodes detect",
}
"""Each kind of blindness, with its next step. No advice comes from a host."""

_MAX_PROBLEMS, _MAX_EXCERPT_LINES, _MAX_TEXT_LENGTH = 20, 25, 500
_MIN_CLOCK_OFFSET = 60
"""A smaller difference between the clocks, in seconds, can be the travel time of the answer."""


class Group(NamedTuple):
    """The part of a finding that is equal on all of its hosts. `id` is that of `shown` before its text was escaped."""

    id: str
    shown: shown.Shown
    is_open: bool


class Sighting(NamedTuple):
    """A finding on one host, with the host's own subject, and when it was first and last seen."""

    subject: str
    first: float
    last: float


class Accepted(NamedTuple):
    """An acceptance. A new baseline has neither an ID nor an operator."""

    id: str
    subject: str
    by: str


@dataclass
class Answer:
    """One host. Times are seconds since the epoch, by the controller's clock.

    Attributes:
        undelivered: a line for each finding that no webhook has accepted.
        machine: equal for all names of one running system, or "".
        omitted: number of findings that did not fit into the answer.
    """

    problems: list[Problem]
    scanned_at: float = 0
    cannot_notify: Optional[bool] = None
    webhook_problems: list[str] = field(default_factory=list)
    undelivered: list[str] = field(default_factory=list)
    skipped_directories: list[str] = field(default_factory=list)
    machine: str = ""
    findings: dict[Group, list[Sighting]] = field(default_factory=dict)
    omitted: int = 0
    gaps: list[tuple[float, float]] = field(default_factory=list)
    accepted: dict[Accepted, float] = field(default_factory=dict)


def keep_reply(result: Mapping[str, Any], now: float) -> dict[str, Any]:
    """Return the part of a module's result that Ansible may register. Other keys could set facts or add hosts."""
    answer = result.get("answer")
    if result.get("failed") or not isinstance(answer, str):
        parts = [str(result.get(name) or "") for name in ("msg", "module_stderr", "module_stdout")]
        words = " ".join(parts).split()
        return {"msg": one_line(" ".join(words))}
    if len(answer) > MAX_ANSWER_BYTES:
        return {"msg": f"The answer is larger than {MAX_ANSWER_BYTES} bytes."}
    return {"answer": answer, "received": now}


def find_silence(reply: Mapping[str, Any]) -> Optional[Problem]:
    """Return why a registered result has no answer, or None."""
    if "answer" in reply:
        return None
    message = " ".join(str(reply.get("msg") or "The task returned no result.").split())
    return UNREACHABLE if reply.get("unreachable") else NO_ANSWER, one_line(message)


def parse(reply: Mapping[str, Any]) -> Answer:
    """Return the answer in a registered result. See host.describe."""
    if silence := find_silence(reply):
        return Answer([silence])
    try:
        return _parse(load_json(str(reply["answer"]), dict, surrogates=True), reply["received"])
    except (ValueError, KeyError, TypeError) as error:
        return Answer([(NO_ANSWER, one_line(f"The answer is invalid: {type(error).__name__}: {error}"))])


def _parse(content: Mapping[str, Any], received: float) -> Answer:
    offset = received - content["now"]
    if abs(offset) < _MIN_CLOCK_OFFSET:
        offset = 0

    def read_time(value: float) -> float:
        return float(min(max(0, value + offset), MAX_TIME))

    problems = [(kind, _read_text(text)) for kind, text in _read_list(content["problems"], _MAX_PROBLEMS)]
    if any(kind not in FIXES for kind, _text in problems):
        raise DataError("it has an unknown problem")
    answer = Answer(problems, omitted=int(content["omitted"]))
    answer.cannot_notify = None if content["can_notify"] is None else not content["can_notify"]
    answer.webhook_problems = _read_texts(content["webhook_problems"], MAX_UNDELIVERED)
    answer.undelivered = _read_texts(content["undelivered"], MAX_UNDELIVERED + 1)
    answer.skipped_directories = _read_texts(content["skipped_directories"], MAX_ITEMS)
    answer.machine = _read_text(content["machine"])
    answer.scanned_at = read_time(content["scanned_at"]) if content["scanned_at"] else 0
    if not (problems or answer.scanned_at):
        raise DataError("it has neither a scan nor a problem")
    answer.gaps = [(read_time(start), read_time(end)) for start, end in _read_list(content["gaps"])]
    for one in _read_list(content["findings"]):
        sighting = Sighting(_read_text(one["subject"]), read_time(one["first_seen"]), read_time(one["last_seen"]))
        answer.findings.setdefault(_read_finding(one), []).append(sighting)
    for one in _read_list(content["accepted"]):
        accepted = Accepted._make(_read_text(one[name]) for name in Accepted._fields)
        answer.accepted[accepted] = read_time(one["time"])
    return answer


def _read_finding(finding: Mapping[str, Any]) -> Group:
    if finding["severity"] not in SEVERITIES:
        raise DataError("it has an unknown severity")
    check_types(finding["evidence"], dict)
    check_types(finding["evidence"].get(shown.KEY, {}), dict)
    change = shown.read(finding)
    printable = shown.Shown(
        rule=_read_text(change.rule),
        severity=change.severity,
        subject=_read_text(change.subject),
        summary=_read_text(change.summary),
        excerpt=tuple(_read_texts(list(change.excerpt), _MAX_EXCERPT_LINES)),
        caveat=_read_text(change.caveat),
        digest=_read_text(change.digest),
    )
    return Group(change.id, printable, bool(finding["is_open"]))


def _read_texts(value: Any, max_items: int) -> list[str]:
    return list(map(_read_text, _read_list(value, max_items)))


def _read_text(value: Any) -> str:
    check_types(value, str)
    return one_line(value, _MAX_TEXT_LENGTH)


def _read_list(value: Any, max_items: int = MAX_ITEMS) -> list[Any]:
    check_types(value, list)
    if len(value) > max_items:
        raise DataError(f"it has a list of more than {max_items} items")
    return list(value)
