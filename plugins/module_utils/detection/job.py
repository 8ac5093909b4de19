# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan this host, compare it with the baseline, record and log the findings, send alerts, and write metrics."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any, NamedTuple, Optional

from ..errors import CustodesError
from ..host.files import FileError
from ..host.run_lock import BusyError, locked
from ..notify import delivery, spool
from . import alert_log as alerts
from . import allowlist, baseline, programs
from .baseline import Baseline, BaselineDamaged, BaselineMissing
from .changes import Change, diff_items
from .errors import DetectionError
from .findings import Finding, Scan, create_finding, one_line
from .inventory import Inventory, Reader, empty_inventory, merge
from .programs import run_guarded
from .rules import SEVERITIES
from .scan_state import ScanState, format_utc
from .scanners import infrastructure, persistence, schedules
from .settings import Settings


class ScanResult(NamedTuple):
    """Result of scanning the host.

    Attributes:
        scans: results by scanner name.
        inventory: the scanned items, from which a baseline can be written.
        reader: the reader used for this scan.
        log_store: one of infrastructure.STATES.
        baseline: the baseline's state, timestamp and item count, for the report.
    """

    scans: dict[str, Scan]
    inventory: Inventory
    reader: Reader
    log_store: str
    baseline: dict[str, Any]


class Background(NamedTuple):
    """Scans that run in child processes. The code that starts them must stop them."""

    probes: infrastructure.BackgroundScan
    programs: programs.BackgroundScan


def scan_host(
    settings: Settings,
    scan_state: ScanState,
    now: float,
    *,
    record: bool,
    root: str = "/",
    background: Optional[Background] = None,
) -> ScanResult:
    """Run all scanners. If `record` is set and the host has no baseline, write one. Change nothing else.

    Start the child processes unless `background` is given. Raises FileError if the baseline cannot be written.
    """
    with ExitStack() as stack:
        if background is None:
            probes = stack.enter_context(infrastructure.start(settings.infrastructure, now))
            background = Background(probes, stack.enter_context(programs.start(settings, root)))
        reader = Reader(root, settings.persistence.skip_directories)
        inventory = _collect_inventory(reader, settings)
        old, baseline_findings, report = _load_baseline(settings, scan_state, inventory, now, record=record)
        accept = settings.accept_package_changes
        changed = run_guarded(
            "files", lambda: Scan(baseline.compare(old, inventory, reader, accept_package_changes=accept), [])
        )
        scans = {
            **background.programs.finish(),
            "allowlist": Scan(settings.expired, []),
            "baseline": Scan(baseline_findings, []),
        }
        # Without a baseline it is unknown whether earlier changes still exist, so their findings stay open.
        scans["files" if old else "files_without_baseline"] = Scan(
            changed.findings, [*inventory.blind_spots, *changed.blind_spots]
        )
        scans["infrastructure"], store_state = background.probes.finish()
    filtered_scans = {
        name: Scan(allowlist.apply(scan.findings, settings.allow), scan.blind_spots) for name, scan in scans.items()
    }
    return ScanResult(filtered_scans, inventory, reader, store_state, report)


def _collect_inventory(reader: Reader, settings: Settings) -> Inventory:
    try:
        return merge(schedules.scan(reader), persistence.scan(reader, settings.persistence))
    except Exception as error:  # noqa: BLE001 - a bug must not stop the other scanners
        inventory = empty_inventory()
        inventory.add_blind_spot("/", f"The file scanner failed because of a bug: {type(error).__name__}: {error}")
        return inventory


def _load_baseline(
    settings: Settings, scan_state: ScanState, inventory: Inventory, now: float, *, record: bool
) -> tuple[Optional[Baseline], list[Finding], dict[str, Any]]:
    """Return the baseline, findings about the baseline itself, and its part of the report."""
    path = settings.baseline_file
    state = "compared"
    try:
        old = baseline.load(path)
    except BaselineDamaged as error:
        return None, [create_finding("baseline.damaged", path, str(error), {}, [])], {"state": "damaged"}
    except BaselineMissing as error:
        # A damaged state file means that scans have run before, so a baseline may have existed.
        if scan_state.scan_count or scan_state.load_error:
            return None, [create_finding("baseline.missing", path, str(error), {}, [])], {"state": "missing"}
        if not record:
            return None, [], {"state": "none"}
        old, state = baseline.write(path, inventory.items, now), "written"
    summary = f"A baseline was written at {old.written}. It treats everything on the host at that time as legitimate."
    finding = create_finding("baseline.written", path, summary, {"items": len(old.items)}, [old.written])
    return old, [finding], {"state": state, "written": old.written, "items": len(old.items)}


def preview(
    settings: Settings,
    version: str,
    clock: Callable[[], float] = time.time,
    root: str = "/",
    background: Optional[Background] = None,
) -> dict[str, Any]:
    """Scan now and return the report without recording or sending anything. For `background` see scan_host()."""
    start_time, now = time.monotonic(), clock()
    scan_state = ScanState.load(settings.state_file)
    result = scan_host(settings, scan_state, now, record=False, root=root, background=background)
    scan_state.update(result.scans, now, os.uname().nodename, settings.reminder_seconds)
    report = _build_report(result, scan_state, version, now)
    report["duration"] = time.monotonic() - start_time
    return {**report, "findings": scan_state.list_open_findings()}


def load_last_report(settings: Settings) -> dict[str, Any]:
    """Return the report of the last recorded run (empty if there was none). Raises DetectionError."""
    scan_state = ScanState.load(settings.state_file)
    if scan_state.load_error:
        raise DetectionError(
            f"The report of the last run in {settings.state_file} is damaged: {scan_state.load_error}. "
            "The next run saves a copy of the file and reports the damage. To scan now, run: custodes detect"
        )
    return {**scan_state.last_run, "findings": scan_state.list_open_findings()} if scan_state.last_run else {}


def run(
    settings: Settings,
    version: str,
    clock: Callable[[], float] = time.time,
    root: str = "/",
    background: Optional[Background] = None,
) -> dict[str, Any]:
    """Scan, record the findings, send the alerts and return the report. On success, `problem` is None.

    If the state file cannot be saved, each run still sends the findings to the webhooks, because a full disk must not
    suppress alerts. These findings are not written to alerts.log, because each run would write them again.

    Args:
        background: see scan_host().

    Raises:
        BusyError: another scan is in progress.
        FileError, DetectionError: the scan could not start, or could not write its metrics.
    """
    try:
        return _run(settings, version, clock, root, background)
    except BusyError:
        raise
    except CustodesError as error:
        with suppress(FileError):
            _write_metrics(settings, {"version": version, "problem": str(error)}, clock())
        raise


def _run(
    settings: Settings, version: str, clock: Callable[[], float], root: str, background: Optional[Background]
) -> dict[str, Any]:
    start_time, now = time.monotonic(), clock()
    with locked(settings.state_directory, "scan"):
        scan_state = ScanState.load(settings.state_file)
        result = scan_host(settings, scan_state, now, record=True, root=root, background=background)
        log = os.path.join(settings.log_directory, "alerts.log")
        problems: list[str] = []
        result.scans["log"] = run_guarded(
            "log", lambda: Scan(alerts.detect_tampering(log, scan_state.log_checkpoint), [])
        )
        if settings.delivery.destinations:
            result.scans["delivery"] = Scan(
                [create_finding(*problem, (problem.subject,)) for problem in spool.problems(scan_state.delivery)], []
            )
        scan_state.update(result.scans, now, os.uname().nodename, settings.reminder_seconds)
        report = _build_report(result, scan_state, version, now)
        # If there are no events, the state is saved only once, at the end, and without waiting for the disk.
        has_events = bool(scan_state.pending or scan_state.delivery.get("queue"))

        def save() -> None:
            if has_events:
                scan_state.save(settings.state_file)

        is_saved = _try_save(save, problems)
        _notify(settings, scan_state, log if is_saved else None, result.log_store, report, problems, save)
        report["problem"] = " ".join(problems) or None
        report["duration"] = time.monotonic() - start_time
        scan_state.last_run = report
        if not _try_save(lambda: scan_state.save(settings.state_file, sync=has_events), problems):
            report["problem"] = " ".join(problems)
        report = {**report, "findings": scan_state.list_open_findings()}
        _write_metrics(settings, report, clock())
        return report


def _try_save(save: Callable[[], None], problems: list[str]) -> bool:
    try:
        save()
    except FileError as error:
        if str(error) not in problems:
            problems.append(str(error))
        return False
    return True


def _notify(
    settings: Settings,
    scan_state: ScanState,
    log: Optional[str],
    store_state: str,
    report: dict[str, Any],
    problems: list[str],
    save: Callable[[], None],
) -> None:
    """Write the events to the log if `log` is set. Then send them to the webhooks, even if writing the log failed."""
    events = scan_state.pending
    if events and log:
        try:
            scan_state.log_checkpoint = alerts.append(log, events, settings.log_max_bytes, settings.log_keep)
            # The empty list must be saved only after the events are in the spool. If the process crashes before that,
            # the log and the spool receive the events again with the same IDs.
            scan_state.pending = []
        except DetectionError as error:
            problems.append(str(error))
    if scan_state.pending:
        # The log store gets only the events that are in the log.
        store_state = "unready"
    if settings.delivery.destinations:
        try:
            report["delivery"] = delivery.deliver(events, store_state, scan_state.delivery, settings.delivery, save)
        except FileError as error:
            if str(error) not in problems:
                problems.append(str(error))
    try:
        alerts.append_text(
            os.path.join(settings.log_directory, "degraded-mode.log"),
            _format_log_line(report, problems),
            time.time(),
            settings.log_max_bytes,
            settings.log_keep,
        )
    except DetectionError as error:
        problems.append(str(error))


def _format_log_line(report: dict[str, Any], problems: list[str]) -> str:
    counts = ", ".join(f"{count} {severity}" for severity, count in report["counts"].items() if count) or "no findings"
    delivery_report = report["delivery"]
    webhooks = (
        f"; webhooks: {delivery_report['sent']} sent, {delivery_report['waiting']} waiting" if delivery_report else ""
    )
    failed = f"; FAILED: {' '.join(problems)}" if problems else ""
    blind_spots = f"; blind spots: {len(report['blind_spots'])}" if report["blind_spots"] else ""
    state = report["baseline"]["state"]
    return f"{counts}{blind_spots}; baseline {state}; log store {report['log_store']}{webhooks}{failed}"


def _build_report(result: ScanResult, scan_state: ScanState, version: str, now: float) -> dict[str, Any]:
    counts = dict.fromkeys(reversed(SEVERITIES), 0)
    for entry in scan_state.open_findings.values():
        counts[entry.finding.severity] += 1
    return {
        "version": version,
        "host": os.uname().nodename,
        "started": format_utc(now),
        "duration": None,
        "baseline": result.baseline,
        "counts": counts,
        "blind_spots": [message for scan in result.scans.values() for message in scan.blind_spots],
        "log_store": result.log_store,
        "delivery": {},
        "problem": None,
    }


def _write_metrics(settings: Settings, report: dict[str, Any], ended: float) -> None:
    if settings.metrics_file is None:
        return
    from ..host import textfile  # noqa: PLC0415 - not every host has node_exporter
    from . import metrics  # noqa: PLC0415

    textfile.write(settings.metrics_file, metrics.render(report, ended))


def rebaseline(
    settings: Settings, now: float, confirm: Callable[[list[str]], bool], root: str = "/"
) -> Optional[Baseline]:
    """Call `confirm` with one line per change. If it returns true, write and return a new baseline, else None.

    Raises FileError, BusyError, DetectionError.
    """
    with locked(settings.state_directory, "scan"):
        reader = Reader(root, settings.persistence.skip_directories)
        inventory = _collect_inventory(reader, settings)
        old = None
        with suppress(BaselineMissing, BaselineDamaged):
            old = baseline.load(settings.baseline_file)
        changed = diff_items(old.items, inventory.items) if old else []
        lines = [
            baseline.describe_change(change, reader) for change in changed if not _is_unreadable(change, inventory)
        ]
        lines += [f"Not scanned, so the old baseline applies: {message}" for message in inventory.blind_spots]
    # Release the lock while waiting for the operator's answer, so that scheduled scans can run.
    if not confirm([one_line(line, max_length=4096) for line in lines]):
        return None
    with locked(settings.state_directory, "scan"):
        return baseline.write(settings.baseline_file, baseline.build_items(old, inventory), now)


def _is_unreadable(change: Change, inventory: Inventory) -> bool:
    return change.after is None and inventory.is_unscanned(change.path)
