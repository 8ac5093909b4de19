# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Order the hosts of a rollout, and summarize it after each batch in a table, a JSON file and a list of hosts."""

from __future__ import annotations

import shlex
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple, Optional

from ...base.disk.files import explain, new_file, read_json, write_json
from ...base.disk.paths import make_directory
from ...base.durations import parse_duration
from ...base.errors import FileError
from ...base.playbooks.patterns import name_exactly
from ...base.text import escape_line, join_names
from ...base.untrusted import DataError, check_types
from ...notify.events import SEVERITIES
from ...report.model import OpenPoint

SUMMARY, UNFINISHED = "summary.json", "unfinished"
SUMMARY_FORMAT = 1
MAX_SUMMARY_ITEMS = 10
"""Maximum number of findings, and of blind spots, to return for one host."""
MAX_ROWS = 40
"""Maximum number of hosts in the table, failed ones first. The JSON file contains all hosts."""
CANNOT_NOTIFY = (
    "Findings reach nobody: there is no webhook, and no running node_exporter reads the metrics. Set "
    "host_detection_delivery, or start node_exporter with --collector.textfile.directory. Then run "
    "deploy_host_detection."
)
_MIN_INSTALL_SECONDS = 120
_SEVERITY_ORDER = SEVERITIES[::-1]

_FAILURE_STATES = ("failed", "unreachable")
_HEADERS = ("HOST", "STATE", "VERSION", "BASELINE", *(name.upper() for name in _SEVERITY_ORDER), "BLIND SPOTS")

Hosts = dict[str, dict[str, Any]]


class Batch(NamedTuple):
    """One batch of a rollout, and all that came before it.

    Attributes:
        hosts: the hosts in this batch.
        all_hosts: the hosts of all batches, in play order.
        results: the results so far, by host. They include those of the hosts that are in no batch.
        excused: the hosts whose failure does not stop the rollout.
        inventory: all known hosts. Their entries of an earlier run stay in the summary.
    """

    hosts: Sequence[str]
    all_hosts: Sequence[str]
    results: Mapping[str, Optional[Mapping[str, Any]]]
    excused: Collection[str] = ()
    inventory: Collection[str] = ()


class Plan(NamedTuple):
    """The hosts of a rollout after their check.

    Attributes:
        batched: the hosts to change, in order.
        settled: the other hosts, which are up to date or cannot be changed.
        broken: for each host that had a problem before the rollout, the error with which the run may end.
    """

    batched: list[str]
    settled: list[str]
    broken: dict[str, str]


def plan(results: Mapping[str, Optional[Mapping[str, Any]]]) -> Plan:
    """Return the plan. Only the failure of a host that was sound says something about our change."""
    sound, failing, settled, broken = [], [], [], {}
    for host, result in results.items():
        entry = summarize_host(result)
        if entry["state"] in _FAILURE_STATES:
            settled.append(host)
            reason = entry["reason"].rstrip(".")
            broken[host] = f"{host} was not changed: {reason}. Fix that, and run this playbook again."
        elif not result or not result.get("needs_change"):
            settled.append(host)
        elif result["was_failing"]:
            failing.append(host)
            broken[host] = f"The scans of {host} failed before this run too. For the next step, run assess_hosts."
        else:
            sound.append(host)
    return Plan([*sound, *failing], settled, broken)


def choose_batches(count: int) -> list[int]:
    """Return the default sizes of the batches for this many hosts: one host, 10 %, and then 25 % each."""
    # Each batch takes the time of a whole installation, so up to 24 hosts get at most three.
    return [1, max(count // 10, 3), max(count // 4, 20)]


def choose_time_limit(check_seconds: float, scan_timeout: object) -> int:
    """Return the seconds that a host gets for its installation, which ends with a scan.

    Args:
        check_seconds: the duration of the host's check, which shows how slow the host and its connection are.
        scan_timeout: host_detection_timeout. The installation reports an invalid value.
    """
    scan_seconds = 0.0
    with suppress(ValueError):
        scan_seconds = parse_duration(scan_timeout)
    return round(max(scan_seconds, _MIN_INSTALL_SECONDS) + 5 * check_seconds)


def name_hosts(hosts: Sequence[str], limit: int = 10) -> str:
    """Return the first names, and the number of the others."""
    return escape_line(join_names(hosts, limit))


def summarize_host(result: Optional[Mapping[str, Any]]) -> dict[str, Any]:
    """Return a host's summary. `state` is changed, unchanged, failed or unreachable. The last two have a `reason`."""
    if result is None:
        return {"state": "failed", "reason": "The task did not run."}
    if result.get("unreachable"):
        return {"state": "unreachable", "reason": _first_line(result.get("msg"))}
    if result.get("failed"):
        return {"state": "failed", "reason": _first_line(result.get("msg"))}
    fields = ("version", "baseline", "counts", "findings", "blind_spots", "log_store", "changes")
    return {
        "state": "changed" if result.get("changed") else "unchanged",
        **{name: result.get(name) for name in fields},
        **{name: result[name] for name in ("cannot_notify", "reason") if result.get(name)},
    }


def add_batch(directory: Path, batch: Batch, now: datetime, *, write: bool = True) -> dict[str, Any]:
    """Save the summary. Return the `format_table` lines, and the `reasons` of the batch's failures that count, by host.

    `failures` is the number of such failures in all batches so far.
    `progress` is the line of totals if a later batch will show the whole table, and otherwise empty.
    If the directory cannot be written, `remarks` has an open point, and the rollout continues.
    """
    hosts = {host: summarize_host(result) for host, result in batch.results.items()}
    failed = [host for host, entry in hosts.items() if entry["state"] in _FAILURE_STATES]
    waiting = [host for host in batch.all_hosts if host not in hosts]
    counted = [host for host in failed if host not in batch.excused]
    lines = format_table(hosts, waiting)
    progress = "" if counted or not waiting else lines[-1]
    remarks = []
    if write:
        earlier = _read_earlier(directory, set(batch.inventory).difference(hosts, waiting))
        try:
            _write(directory, hosts, earlier, [*failed, *waiting], now)
        except FileError as error:
            remarks.append(OpenPoint(f"The summary was not saved. {error}"))
        else:
            lines += ["", *_describe_files(directory, earlier, is_finished=not (failed or waiting))]
    reasons = {host: hosts[host]["reason"] for host in counted if host in batch.hosts}
    return {"table": lines, "reasons": reasons, "failures": len(counted), "progress": progress, "remarks": remarks}


def _read_earlier(directory: Path, names: Collection[str]) -> Hosts:
    """Return the saved entries of these hosts, each with the time of its run."""
    with suppress(FileNotFoundError, FileError, DataError):
        saved = read_json(directory / SUMMARY)
        check_types(saved.get("hosts"), {str: {"counts": {str: int}}})
        entries = saved.get("hosts") or {}
        return {host: {"updated": saved.get("updated"), **entry} for host, entry in entries.items() if host in names}
    return {}


def _describe_files(directory: Path, earlier: Hosts, *, is_finished: bool) -> list[str]:
    lines = [f"Full summary: {directory / SUMMARY}"]
    if earlier:
        lines.append(f"It also has {_count_hosts(len(earlier))} of earlier runs. Findings: {_count_findings(earlier)}.")
    if not is_finished:
        lines.append(f"To continue, add: --limit {shlex.quote(f'@{directory / UNFINISHED}')}")
    return lines


def _count_hosts(count: int) -> str:
    return f"{count} host{'s' * (count != 1)}"


def _count_findings(hosts: Mapping[str, Mapping[str, Any]]) -> str:
    counts = [entry.get("counts") or {} for entry in hosts.values()]
    totals = {name: sum(one.get(name, 0) for one in counts) for name in _SEVERITY_ORDER}
    return ", ".join(f"{count} {name}" for name, count in totals.items() if count) or "none"


def format_table(hosts: Mapping[str, Mapping[str, Any]], waiting: Sequence[str]) -> list[str]:
    """Return the lines of the table and a line of totals. `waiting` contains the hosts of later batches."""
    sorted_hosts = sorted(hosts, key=lambda host: (_rank(hosts[host]), host))
    rows = [_build_row(host, hosts[host]) for host in sorted_hosts[:MAX_ROWS]]
    widths = [max(len(row[column]) for row in [_HEADERS, *rows]) for column in range(len(_HEADERS))]
    lines = [_format_row(_HEADERS, widths), *(_format_row(row, widths) + _format_reason(hosts[row[0]]) for row in rows)]
    if len(sorted_hosts) > MAX_ROWS:
        lines.append(f"and {len(sorted_hosts) - MAX_ROWS} more hosts, none in a worse state")
    states = [entry["state"] for entry in hosts.values()]
    done_count = len(states) - sum(states.count(state) for state in _FAILURE_STATES)
    progress = f"{done_count} done ({states.count('changed')} changed), " + ", ".join(
        f"{states.count(state)} {state}" for state in _FAILURE_STATES
    )
    total = _count_hosts(len(hosts) + len(waiting))
    return [
        *map(escape_line, lines),
        "",
        f"{total}: {progress}, {len(waiting)} not tried yet. Findings: {_count_findings(hosts)}.",
    ]


def _write(directory: Path, hosts: Hosts, earlier: Hosts, unfinished: Iterable[str], now: datetime) -> None:
    try:
        make_directory(directory)
    except OSError as error:
        raise FileError(f"Cannot create {directory}: {explain(error)}. Choose a directory that is writable.") from error
    updated = now.strftime("%Y-%m-%dT%H:%M:%SZ")
    write_json(directory / SUMMARY, {"version": SUMMARY_FORMAT, "updated": updated, "hosts": {**earlier, **hosts}})
    with new_file(directory / UNFINISHED) as file:
        file.write("".join(f"{name_exactly(host)}\n" for host in unfinished).encode())


def _rank(entry: Mapping[str, Any]) -> tuple[int, ...]:
    counts = entry.get("counts") or {}
    state_rank = _FAILURE_STATES.index(entry["state"]) if entry["state"] in _FAILURE_STATES else len(_FAILURE_STATES)
    return (state_rank, *(-counts.get(name, 0) for name in _SEVERITY_ORDER[:-1]), -len(entry.get("blind_spots") or []))


def _build_row(host: str, entry: Mapping[str, Any]) -> tuple[str, ...]:
    counts, baseline = entry.get("counts") or {}, entry.get("baseline") or {}
    scanned = entry.get("version") is not None
    numbers = [str(counts.get(name, 0)) if scanned else "-" for name in _SEVERITY_ORDER]
    count = len(entry.get("blind_spots") or [])
    blind_spots = f"{count}{'+' if count >= MAX_SUMMARY_ITEMS else ''}" if scanned else "-"
    return (host, entry["state"], entry.get("version") or "-", baseline.get("state") or "-", *numbers, blind_spots)


def _format_row(row: Sequence[str], widths: Sequence[int]) -> str:
    return "  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip()


def _format_reason(entry: Mapping[str, Any]) -> str:
    return f"  {entry['reason']}" if entry.get("reason") else ""


def _first_line(text: Any) -> str:
    lines = [line.strip() for line in str(text or "").splitlines() if line.strip()]
    return escape_line(lines[0][:300]) if lines else "The task returned no message."


def summarize_report(report: Optional[Mapping[str, Any]]) -> dict[str, Any]:
    """Reduce a run's report to a size that suits a rollout to many hosts. Keep the most severe findings."""
    report = report or {}
    order = {severity: rank for rank, severity in enumerate(_SEVERITY_ORDER)}
    findings = sorted(report.get("findings") or [], key=lambda finding: order.get(finding.get("severity"), len(order)))
    fields = ("rule", "severity", "subject", "summary", "state", "first_seen")
    return {
        "version": report.get("version"),
        "baseline": report.get("baseline"),
        "counts": report.get("counts") or {},
        "findings": [{name: finding.get(name) for name in fields} for finding in findings[:MAX_SUMMARY_ITEMS]],
        "blind_spots": list(report.get("blind_spots") or [])[:MAX_SUMMARY_ITEMS],
        "log_store": report.get("log_store"),
    }
