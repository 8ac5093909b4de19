# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answer the controller on a host: describe the scanner and its findings, or have the scanner accept findings."""

from __future__ import annotations

import hashlib
import json
import os
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ...base.disk.files import read_regular
from ...base.errors import DetectionError, FileError
from ...base.times import parse_time
from ...base.untrusted import DataError, load_json
from ...notify import spool
from .. import shown
from ..health import AGENT, SERVICE, Scanner
from ..rules import SEVERITIES
from ..state import accepted

MAX_ITEMS = 200
"""Maximum number of findings, of gaps and of acceptances in an answer."""
MAX_ANSWER_BYTES = 512 * 2**10
MAX_UNDELIVERED = 10

_FIELDS = ("fingerprint", "rule", "severity", "subject", "summary")


def describe(scanner: Scanner, seconds: Optional[float]) -> dict[str, Any]:
    """Return the answer that answers.py parses. `seconds` is the length of the period. Raises DetectionError."""
    problems = scanner.list_problems()
    # A removed scanner leaves its logs, so the period still shows what it has seen.
    opened = scanner.state.list_open_findings() if scanner.is_installed else []
    findings = {one["fingerprint"]: _reduce(one, is_open=True) for one in opened}
    gaps: list[tuple[float, float]] = []
    acceptances: list[dict[str, Any]] = []
    if seconds:
        from . import history  # noqa: PLC0415 - Ansible's Python compiles each imported file in every run

        start = scanner.now - seconds
        try:
            acceptances = _list_acceptances(scanner, start)
            findings = {**_collect_ended(history.iter_events(scanner, start)), **findings}
            gaps = history.list_gaps(scanner, start)
        except (OSError, FileError, DetectionError, KeyError) as error:
            problems.append(("scan incomplete", f"Cannot read the history: {type(error).__name__}: {error}"))
    if len(gaps) > MAX_ITEMS:
        gaps[MAX_ITEMS - 1 :] = [(gaps[MAX_ITEMS - 1][0], gaps[-1][1])]
    relevant = [one for one in findings.values() if one["severity"] != "info"]
    sent = _fit(_order_by_importance(relevant), MAX_ANSWER_BYTES // 2)
    return {
        "now": scanner.now,
        "problems": problems,
        "scanned_at": parse_time(scanner.state.last_run.get("started")),
        "can_notify": scanner.can_notify() if scanner.is_installed else None,
        "webhook_problems": scanner.list_webhook_problems()[:MAX_UNDELIVERED] if scanner.is_installed else [],
        "undelivered": _list_undelivered(scanner) if scanner.is_installed else [],
        "skipped_directories": ((scanner.config.get("persistence") or {}).get("skip_directories") or [])[:MAX_ITEMS],
        "machine": _identify_machine(scanner.root),
        "findings": sent,
        "omitted": len(relevant) - len(sent),
        "gaps": gaps,
        "accepted": _fit(reversed(acceptances), MAX_ANSWER_BYTES // 4),
    }


def _list_undelivered(scanner: Scanner) -> list[str]:
    """Return a line for each of the most severe findings that wait for a webhook, even if they have ended."""
    when = (scanner.config.get("delivery") or {}).get("when", "auto")
    events = {one["fingerprint"]: one for one in reversed(spool.list_undelivered(scanner.state.delivery, when))}
    ordered = sorted(events.values(), key=lambda event: (-_rank(event), event["time"]))
    lines = [f"{one['severity']} {one['rule']}, {one['time']}: {one['subject']}" for one in ordered[:MAX_UNDELIVERED]]
    rest = len(ordered) - len(lines)
    return [*lines, f"and {rest} more"] if rest else lines


def _identify_machine(root: str) -> str:
    """Clones share a machine ID, and containers share a boot ID. One running system has one of each fact here."""
    try:
        boot = read_regular(f"{root}/proc/sys/kernel/random/boot_id", 64)
        return hashlib.sha256(boot + os.fsencode(os.readlink(f"{root}/proc/self/ns/pid"))).hexdigest()[:16]
    except OSError:
        return ""


def _reduce(finding: Mapping[str, Any], *, is_open: bool) -> dict[str, Any]:
    evidence = finding.get("evidence") or {}
    return {
        **{name: finding[name] for name in _FIELDS},
        "evidence": {name: evidence[name] for name in shown.EVIDENCE if name in evidence},
        "first_seen": parse_time(finding["first_seen"]),
        "last_seen": parse_time(finding["last_seen"]),
        "is_open": is_open,
    }


def _collect_ended(events: Iterable[Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
    """Return each finding once, at its highest severity, from its first to its last sighting. Omit accepted ones."""
    findings: dict[str, dict[str, Any]] = {}
    accepted_at: dict[str, int] = {}
    for event in events:
        name, new = event["fingerprint"], _reduce(event, is_open=False)
        known = findings.get(name, new)
        first_seen, last_seen = min(known["first_seen"], new["first_seen"]), max(known["last_seen"], new["last_seen"])
        worst = max(known, new, key=_rank)
        findings[name] = {**worst, "first_seen": first_seen, "last_seen": last_seen}
        if "accepted_by" in event:
            accepted_at[name] = max(accepted_at.get(name, 0), new["last_seen"])
    return {name: one for name, one in findings.items() if one["last_seen"] > accepted_at.get(name, -1)}


def _rank(finding: Mapping[str, Any]) -> int:
    return SEVERITIES.index(finding["severity"])


def _order_by_importance(findings: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Within a severity, the rules with few findings come first, so that many cron jobs do not displace one key."""
    counts = Counter(one["rule"] for one in findings)
    return sorted(findings, key=lambda one: (-_rank(one), counts[one["rule"]], not one["is_open"]))


def _fit(items: Iterable[dict[str, Any]], max_bytes: int) -> list[dict[str, Any]]:
    kept: list[dict[str, Any]] = []
    for item in items:
        max_bytes -= len(json.dumps(item))
        if max_bytes < 0 or len(kept) == MAX_ITEMS:
            break
        kept.append(item)
    return kept


def _list_acceptances(scanner: Scanner, start: float) -> list[dict[str, Any]]:
    record = accepted.load(scanner.state_directory)
    found: list[dict[str, Any]] = [
        {"id": one.id, "subject": one.subject, "by": one.by, "time": one.time} for one in record
    ]
    written = parse_time(scanner.state.last_run.get("baseline", {}).get("written"))
    found.append({"id": "", "subject": "a new baseline, with everything on the host", "by": "", "time": written})
    return [one for one in found if one["time"] and one["time"] >= start]


def accept(scanner: Scanner, ids: Sequence[str], operator: str, *, check_mode: bool) -> dict[str, list[str]]:
    """Return the IDs that this host has accepted now, and those that it had accepted before. Raises CustodesError."""
    if not scanner.is_installed:
        return {"accepted": [], "earlier": []}
    _check_files(scanner)
    earlier = {one.id for one in accepted.load(scanner.state_directory)}
    if check_mode:
        rules = {one["id"]: one["rule"] for one in _call_scanner(scanner)["findings"]}
        done = [one for one in ids if one in rules]
        for one in done:
            accepted.check_rule(one, rules[one])
    else:
        done = _call_scanner(scanner, f"--accept={','.join(ids)}", f"--by={operator}")["accepted"]
        if done:
            # The scan logs the acceptance, and ends the alert.
            scanner.systemd.attempt("start", SERVICE)
    return {"accepted": done, "earlier": [one for one in ids if one in earlier and one not in done]}


def begin_changes(scanner: Scanner, operator: str, seconds: float) -> str:
    """Return the token of a new declaration, see state/declared.py. Raises DetectionError."""
    _check_files(scanner)
    return str(_call_scanner(scanner, f"--begin-changes={seconds}", f"--by={operator}")["lines"][0])


def end_changes(scanner: Scanner, token: str) -> list[str]:
    """Accept the changes of a declaration, and return a line for each. Raises DetectionError."""
    _check_files(scanner)
    lines: list[str] = _call_scanner(scanner, f"--end-changes={token}")["lines"]
    if lines:
        # The scan logs the acceptances.
        scanner.systemd.attempt("start", SERVICE)
    return lines


def _check_files(scanner: Scanner) -> None:
    for kind, message in scanner.check_files():
        raise DetectionError(f"{kind}: {message} Nothing was changed. Check the host, and run the rollout first.")


def _call_scanner(scanner: Scanner, *options: str) -> dict[str, Any]:
    status, out, error = scanner.run([AGENT, "detect", "--json", *options])
    with suppress(DataError):
        return dict(load_json(out, dict, surrogates=True))
    raise DetectionError(error.strip()[-400:] or f"{AGENT} exited with {status}, and printed no result.")
