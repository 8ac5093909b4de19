# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan this host, compare it with the baseline, record and log the findings, send alerts, and write metrics."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from functools import partial
from typing import Any, Optional

from ..base.disk.files import new_file
from ..base.disk.job_state import JobState
from ..base.disk.paths import remove_file
from ..base.disk.run_lock import locked
from ..base.errors import BaselineDamaged, BaselineMissing, BusyError, CustodesError, DetectionError, FileError
from ..base.times import format_utc
from ..notify import delivery, spool
from . import programs, sweep
from .changes import added_places, baseline, earlier_baseline
from .changes.baseline import Baseline
from .changes.inventory import Inventory, Reader
from .changes.items import Change, diff_items
from .changes.known_lines import KnownLines
from .findings import Finding, Scan, create_finding, one_line
from .host_scan import (
    Amendments,
    ScanResult,
    collect_inventory,
    complete_baseline,
    list_listeners,
    scan_host,
    write_baseline,
)
from .programs import run_guarded
from .scanners import integrity
from .scanners.infrastructure import BackgroundScan
from .scanners.random_ports import DETAIL
from .settings import Settings
from .state import alert_log as alerts
from .state import declared, image, records
from .state.scan_state import ScanState, back_up_damaged_file

MAX_GAP_SECONDS = 3600
"""A host that scanned at least four times as often, and then not for this long, had its timer stopped."""


def preview(
    settings: Settings,
    version: str,
    clock: Callable[[], float] = time.time,
    root: str = "/",
    probes: Optional[BackgroundScan] = None,
) -> dict[str, Any]:
    """Scan now and return the report without recording or sending anything. For `probes` see scan_host()."""
    start_time, now = time.monotonic(), clock()
    scan_state = ScanState.load(settings.state_file)
    result = scan_host(settings, scan_state, now, record=False, root=root, probes=probes)
    scan_state.update(result.scans, now, os.uname().nodename, settings.reminder_seconds)
    report = _build_report(result, scan_state, version, now)
    report["duration"] = time.monotonic() - start_time
    return {**report, "findings": scan_state.list_open_findings()}


def load_last_report(settings: Settings) -> dict[str, Any]:
    """Return the report of the last recorded run (empty if there was none). Raises DetectionError."""
    is_on_disk = os.path.isdir(settings.state_directory) and not JobState(settings.state_directory).is_in_memory
    if is_on_disk and os.statvfs(settings.state_directory).f_flag & os.ST_RDONLY:
        raise DetectionError(
            f"{settings.state_directory} is read-only, so the last runs are not recorded. To scan now, run: "
            "custodes detect"
        )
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
    probes: Optional[BackgroundScan] = None,
    config_problem: str = "",
) -> dict[str, Any]:
    """Scan, record the findings, send the alerts and return the report. On success, `problem` is None.

    A full disk does not suppress alerts, see job_state.py. If the state cannot be saved at all, the findings go only to
    the webhooks, because each run would write them to alerts.log again.

    Args:
        probes: see scan_host().
        config_problem: why the configuration is incomplete or is an earlier copy, or "".

    Raises:
        BusyError: another scan is in progress.
        FileError, DetectionError: the scan could not start, or could not write its metrics.
    """
    try:
        return _run(settings, version, clock, root, probes, config_problem)
    except BusyError:
        raise
    except CustodesError as error:
        with suppress(FileError):
            _write_metrics(settings, {"version": version, "problem": str(error)}, clock())
        raise


def _run(
    settings: Settings,
    version: str,
    clock: Callable[[], float],
    root: str,
    probes: Optional[BackgroundScan],
    config_problem: str,
) -> dict[str, Any]:
    start_time, now = time.monotonic(), clock()
    problems = [config_problem] if config_problem else []
    own = [create_finding("config.invalid", "configuration", problem, {}, []) for problem in problems]
    disk = JobState(settings.state_directory)
    with disk.lock("scan"):
        if disk.problem:
            own.append(create_finding("state.unwritable", settings.state_directory, disk.problem, {}, []))
        scan_state = ScanState.load(disk.path)
        # The loss of a state in memory at a reboot is no rollback.
        saved_count = 0 if disk.is_in_memory else scan_state.scan_count
        logged_count = alerts.read_scan_count(os.path.join(settings.log_directory, "degraded-mode.log"))
        result = scan_host(
            settings, scan_state, now, record=True, root=root, probes=probes, has_run=logged_count is not None
        )
        problems += result.problems
        result.scans["agent"] = Scan([*own, *_check_continuity(scan_state, logged_count or 0, result)], [])
        log = os.path.join(settings.log_directory, "alerts.log")
        result.scans["log"] = run_guarded(
            "log", lambda: Scan(alerts.detect_tampering(log, scan_state.log_checkpoint), [])
        )
        if settings.delivery.destinations:
            result.scans["delivery"] = Scan(
                [create_finding(*problem, (problem.subject,)) for problem in spool.problems(scan_state.delivery)], []
            )
        # A declaration that has begun since this run has read the clock is not in the future.
        scans = declared.postpone(settings.state_directory, result.scans, clock(), root)
        scan_state.update(scans, now, os.uname().nodename, settings.reminder_seconds)
        report = _build_report(result, scan_state, version, now)
        # If there are no events, the state is saved only once, at the end, and without waiting for the disk.
        has_events = bool(scan_state.pending or scan_state.delivery.get("queue"))

        def save() -> bool:
            return not has_events or disk.save(scan_state.save)

        is_saved = save()
        _notify(settings, scan_state, log if is_saved else None, result.log_store, report, problems, save)
        _log_run(settings, report, problems, disk.problem, saved_count)
        report["problem"] = " ".join([*problems, disk.problem]).strip() or None
        report["duration"] = time.monotonic() - start_time
        scan_state.last_run = report
        disk.save(partial(scan_state.save, sync=has_events))
        report["problem"] = report["problem"] or disk.problem or None
        report = {**report, "findings": scan_state.list_open_findings()}
        _write_metrics(settings, report, clock(), delivery.list_paged(scan_state.delivery, settings.delivery))
        return report


def _check_continuity(scan_state: ScanState, logged_count: int, result: ScanResult) -> list[Finding]:
    """Return findings if the state or the baseline is older than in the last scan, or if scans were left out."""
    findings = []
    written, previous = result.baseline.get("written"), scan_state.last_run.get("baseline", {}).get("written")
    summary = ""
    if scan_state.scan_count < logged_count and not scan_state.load_error:
        summary = f"The log shows at least {logged_count} scans, but the state has only {scan_state.scan_count}."
    elif written and previous and written < previous:
        summary = f"The baseline from {previous} was replaced with an older one from {written}."
    if summary:
        findings.append(create_finding("state.rolled_back", "state.json", summary, {}, [summary]))
    # This clock stops while the host sleeps, and starts at zero after a reboot.
    boot, uptime = _read_boot_id(), time.monotonic()
    last_boot, last_uptime, last_gap = scan_state.notes.get("clock", ("", 0, MAX_GAP_SECONDS))
    gap = uptime - last_uptime if boot == last_boot else last_gap
    if gap > MAX_GAP_SECONDS >= 4 * last_gap:
        summary = f"No scan ran for {gap / 60:.0f} minutes, although the host was running."
        findings.append(create_finding("scan.interrupted", "custodes-detection.timer", summary, {}, [str(uptime)]))
    scan_state.notes["clock"] = boot, uptime, gap
    return findings


def _read_boot_id() -> str:
    with suppress(OSError), open("/proc/sys/kernel/random/boot_id", "rb") as file:
        return file.read().hex()
    return ""


def _notify(
    settings: Settings,
    scan_state: ScanState,
    log: Optional[str],
    store_state: str,
    report: dict[str, Any],
    problems: list[str],
    save: Callable[[], object],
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
        report["delivery"] = delivery.deliver(events, store_state, scan_state.delivery, settings.delivery, save)


def _log_run(
    settings: Settings, report: dict[str, Any], problems: list[str], disk_problem: str, saved_count: int
) -> None:
    """Append a line about this run. Its count of earlier scans reveals a later rollback of the state."""
    # A host without a baseline has no state to roll back, and its next scan must still be able to write the first one.
    count = "" if report["baseline"]["state"] == "none" else f"; earlier scans: {saved_count}"
    try:
        alerts.append_text(
            os.path.join(settings.log_directory, "degraded-mode.log"),
            _format_log_line(report, [*problems, disk_problem] if disk_problem else problems) + count,
            time.time(),
            settings.log_max_bytes,
            settings.log_keep,
        )
    except DetectionError as error:
        if str(error) not in problems:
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
    return {
        "version": version,
        "host": os.uname().nodename,
        "started": format_utc(now),
        "duration": None,
        "baseline": result.baseline,
        "counts": scan_state.count_open_findings(),
        "blind_spots": [message for scan in result.scans.values() for message in scan.blind_spots],
        "log_store": result.log_store,
        "delivery": {},
        "problem": None,
    }


def _write_metrics(settings: Settings, report: dict[str, Any], ended: float, paged: Collection[str] = ()) -> None:
    if settings.metrics_file is None:
        return
    from ..base.host import textfile  # noqa: PLC0415 - not every host has node_exporter
    from .state import metrics  # noqa: PLC0415

    textfile.write(settings.metrics_file, metrics.render(report, ended, paged))


def rebaseline(
    settings: Settings, now: float, confirm: Callable[[list[str]], bool], root: str = "/"
) -> Optional[Baseline]:
    """Call `confirm` with one line per change. If it returns true, write and return a new baseline, else None.

    This also closes the findings about past events. Raises FileError, BusyError, DetectionError.
    """
    from .changes.change_findings import describe_change  # noqa: PLC0415 - most scans do not need it

    with locked(settings.state_directory, "scan"):
        old = None
        with suppress(BaselineMissing, BaselineDamaged):
            old = baseline.load(settings.baseline_file)
        amendments, last_sweep = Amendments(settings, old), sweep.load(settings.sweep_file, old)
        with programs.start(settings, root) as running_programs:
            reader, inventory = collect_inventory(settings, root, old, last_sweep.privileged + amendments.privileged)
            listeners = list_listeners(running_programs.finish()["listeners"])
        scan_state = ScanState.load(settings.state_file)
        if old:
            old = complete_baseline(old, amendments, inventory, reader, scan_state.notes, now)
        changed = diff_items(old.items, inventory.items) if old else []
        lines = [describe_change(change, reader) for change in changed if not _is_unreadable(change, inventory)]
        if old:
            lines += [f"Not in the old baseline: {path}" for path in added_places.list_newer(scan_state.notes)]
            known = {record.partition(DETAIL)[0] for record in old.listeners}
            added = [name for name in listeners if name not in known and DETAIL not in name]
            lines += [f"A listener was added: {name}" for name in added]
            modified = integrity.scan(reader, old.timestamp, last_sweep.modified, amendments.fingerprints, {})
            lines += [finding.summary for finding in modified.findings]
        else:
            lines.append("There is no usable baseline, so no change can be listed. A backdoor would be accepted too.")
        if old and old.version == 1:
            lines.append(earlier_baseline.describe(settings.baseline_file, scan_state.notes).summary)
            lines += [f"Not in the old baseline: {name}" for name in earlier_baseline.list_accounts(scan_state.notes)]
        past = [entry.finding for entry in scan_state.open_findings.values() if entry.is_one_shot]
        lines += [f"Closes {one.rule} for {one.subject}: {one.summary}" for one in past if one.severity != "info"]
        lines += [f"Not scanned, so the old baseline applies: {message}" for message in inventory.blind_spots]
    # Release the lock while waiting for the operator's answer, so that scheduled scans can run.
    if not confirm([one_line(line, max_length=4096) for line in lines]):
        return None
    with locked(settings.state_directory, "scan"):
        if not old:
            back_up_damaged_file(settings.baseline_file)
        new = write_baseline(settings, reader, baseline.build_items(old, inventory), listeners, now)
        KnownLines(settings.state_directory).update(new.items, reader)
        scan_state = ScanState.load(settings.state_file)
        if [finding for finding in past if scan_state.open_findings.pop(finding.fingerprint, None)]:
            scan_state.save(settings.state_file)
        return new


def run_sweep(settings: Settings, now: float, root: str = "/") -> sweep.Sweep:
    """Sweep the host, and store the suspects for the next scan. Raises FileError, DetectionError."""
    if image.is_prepared(settings):
        return sweep.Sweep()
    old = baseline.load(settings.baseline_file)
    # systemd forgets a failure at a reboot, so the host's own record must show it.
    mark = os.path.join(settings.state_directory, records.UNFINISHED_SWEEP)
    with new_file(mark):
        pass
    result = sweep.run(settings.sweep_file, old, Reader(root, settings.persistence.skip_directories), now)
    remove_file(mark)
    return result


def _is_unreadable(change: Change, inventory: Inventory) -> bool:
    return change.after is None and inventory.is_unscanned(change.path)
