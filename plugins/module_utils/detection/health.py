# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide from outside whether the scanner of this host can see. This reads its files, and never runs its program.

The evidence is the scanner's own record of its last run. systemd's result is not enough, because a reboot and
`systemctl reset-failed` both erase a failure.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from typing import Any

from ..base import code_bundle
from ..base.disk.files import explain, read_own_json, read_regular
from ..base.disk.job_state import JobState
from ..base.durations import parse_duration
from ..base.errors import DetectionError, FileError
from ..base.host import exporter, receipts
from ..base.host.commands import Runner
from ..base.host.systemd import Systemd
from ..base.host.units import Unit
from ..base.times import format_time, parse_time
from .findings import POSTPONED, UNCHECKED
from .state import records
from .state.scan_state import ScanState

AGENT, CONFIG = code_bundle.AGENT, receipts.DETECTION_CONFIG
SERVICE, TIMER = "custodes-detection.service", "custodes-detection.timer"
SWEEP, SWEEP_TIMER = "custodes-sweep.service", "custodes-sweep.timer"
UNITS = (SERVICE, TIMER, SWEEP, SWEEP_TIMER, "custodes-resident.service")
FILES = (AGENT, CONFIG, *(f"/etc/systemd/system/{name}" for name in UNITS))

Problem = tuple[str, str]
"""The kind of blindness, and a sentence with the details."""

_DEFAULT_CALENDAR, _DEFAULT_INTERVAL = "*:0/5", 300
_MIN_OLD_SECONDS = 180
"""With a very short interval, one slow scan must not count as an old one."""


class Scanner:
    """The installed scanner, as it is at the time `now`. `root` is the directory to use as "/"."""

    def __init__(self, run: Runner, now: float, root: str = "") -> None:
        self.run, self.now, self.root = run, now, root
        self.systemd = Systemd(run, DetectionError)
        self.is_installed = os.path.lexists(root + CONFIG)
        self.config: dict[str, Any] = {}
        # An unreadable configuration differs from its receipt, and is reported as a change.
        with suppress(FileNotFoundError, FileError):
            self.config = read_own_json(root + CONFIG)
        self.state_directory = str(self.config.get("state_directory", f"{root}/var/lib/custodes/detection"))
        self.log_directory = str(self.config.get("log_directory", f"{root}/var/log/security"))

    @cached_property
    def state(self) -> ScanState:
        """The recorded findings, and the report of the last scan."""
        try:
            return ScanState.load(JobState(self.state_directory).path)
        except DetectionError as error:
            return ScanState(str(error))

    @cached_property
    def units(self) -> dict[str, Unit]:
        """The scanner's units. Raises DetectionError."""
        units = self.systemd.read_all(UNITS)
        return {name: units.get(name, Unit()) for name in UNITS}

    @cached_property
    def exporter_directories(self) -> list[str]:
        """The directories that a running node_exporter reads."""
        return exporter.find_directories(f"{self.root}/proc")

    @cached_property
    def interval(self) -> float:
        """The shortest time between two scans of the rollout's schedule, in seconds. A drop-in cannot extend it."""
        calendar = self._read_timer("OnCalendar")
        if calendar in ("", _DEFAULT_CALENDAR):
            return _DEFAULT_INTERVAL
        times = self.systemd.list_elapses(calendar, 4)
        pauses = [later - earlier for earlier, later in zip(times, times[1:]) if later > earlier]
        return min(pauses, default=_DEFAULT_INTERVAL)

    @property
    def max_pause(self) -> float:
        """The longest time between two scans in which none is missing, in seconds."""
        delay = self.interval
        with suppress(ValueError):
            delay = parse_duration(self._read_timer("RandomizedDelaySec"))
        return 1.5 * self.interval + min(delay, _DEFAULT_INTERVAL + self.interval)

    def _read_timer(self, setting: str) -> str:
        with suppress(OSError):
            text = os.fsdecode(read_regular(f"{self.root}/etc/systemd/system/{TIMER}", 2**16))
            return text.partition(f"\n{setting}=")[2].partition("\n")[0]
        return ""

    def can_notify(self) -> bool:
        """Return whether a finding can leave this host, through a working webhook or through node_exporter."""
        webhooks = (self.config.get("delivery") or {}).get("destinations") or []
        if len(webhooks) > len(self.list_webhook_problems()):
            return True
        metrics_file = self.config.get("metrics_file")
        return bool(metrics_file) and os.path.realpath(os.path.dirname(str(metrics_file))) in self.exporter_directories

    def list_webhook_problems(self) -> list[str]:
        """Return a sentence for each webhook whose last request has failed."""
        destinations = (self.state.last_run.get("delivery") or {}).get("destinations") or {}
        return [f"Webhook {name}: {one['problem']}" for name, one in destinations.items() if one.get("problem")]

    def list_problems(self) -> list[Problem]:
        """Return every reason why the scanner is blind. Raises DetectionError."""
        if not self.is_installed:
            return [("not installed", f"{CONFIG} does not exist.")]
        return [*self.check_files(), *self.check_timers(), *self.check_last_scan(), *self._check_coverage()]

    def check_files(self) -> Iterator[Problem]:
        """Compare the program, the configuration and the units with their receipts."""
        written = receipts.load(self.root)
        if receipts.resolve_name(self.root + CONFIG, self.root) not in written:
            yield "scanner unverified", f"{receipts.FILE} lacks its checksums. Releases before 1.3 write none."
            return
        for path in FILES:
            receipt = written.get(receipts.resolve_name(self.root + path, self.root))
            try:
                if receipts.describe_file(self.root + path) != receipt:
                    yield "scanner changed", f"{path} differs from the file that the collection installed."
            except OSError as error:
                yield "scanner changed", f"Cannot read {path}: {explain(error)}."

    def check_timers(self) -> Iterator[Problem]:
        """Check that both timers run, now and after a reboot."""
        for name in (TIMER, SWEEP_TIMER):
            timer = self.units[name]
            if not (timer.is_active and timer.is_enabled):
                yield "timer stopped", f"{name} is {timer.active_state} and {timer.file_state or 'not installed'}."

    def check_last_scan(self) -> Iterator[Problem]:
        """Check that the service runs the scanner, and that a recent run has succeeded."""
        service, report = self.units[SERVICE], self.state.last_run
        if f"{AGENT} detect --run --config {CONFIG} ;" not in service.get("ExecStart"):
            yield "scanner changed", f"{SERVICE} does not run the installed command. See: systemctl cat {SERVICE}"
        if report.get("problem"):
            yield "scan failing", str(report["problem"])
        elif service.result != "success":
            yield "scan failing", f"The last run of {SERVICE} ended with the result {service.result}."
        started = parse_time(report.get("started"))
        if self.state.load_error:
            yield "scan failing", f"Cannot read the record of the scans: {self.state.load_error}"
        elif not started:
            yield "scan old", "No scan is recorded."
        elif self.now - started > max(3 * self.interval, _MIN_OLD_SECONDS):
            yield "scan old", f"The last recorded scan is from {format_time(started)}."
        elif started - self.now > _MIN_OLD_SECONDS:
            yield "scan old", f"The last recorded scan is from {format_time(started)}, which is after the host's time."
        elif not report.get("problem") and service.result == "success":
            yield from self._check_later_runs(started)

    def _check_later_runs(self, recorded: float) -> Iterator[Problem]:
        """Check that the scan which started at the `recorded` time is the last one that the service has tried."""
        service = self.units[SERVICE]
        timer_start, service_start = (unit.get_time("InactiveExitTimestamp") for unit in (self.units[TIMER], service))
        if service.active_state == "activating":
            # This run has no result yet, so the record must be that of the run before it.
            is_last = recorded >= timer_start and service_start - recorded <= self.max_pause
        else:
            is_last = recorded >= (service_start or timer_start)
        if is_last:
            return
        last_scan = f"The last recorded scan is from {format_time(recorded)}."
        if service_start and service.active_state != "activating":
            yield "scan failing", f"The run of {SERVICE} at {format_time(service_start)} left no record. {last_scan}"
        elif recorded < timer_start:
            yield (
                "scan old",
                f"No scan has succeeded since the timer started at {format_time(timer_start)}. {last_scan}",
            )
        else:
            yield "scan old", f"A scan is running, and the one before it is missing. {last_scan}"

    def _check_coverage(self) -> Iterator[Problem]:
        report = self.state.last_run
        baseline = report.get("baseline", {}).get("state")
        if os.path.lexists(os.path.join(self.state_directory, records.IMAGE)):
            yield "scan incomplete", "This machine is a prepared image, or has not finished its first boot from one."
        elif report and baseline not in ("compared", "written"):
            yield "scan incomplete", f"The baseline is {baseline}, so the scan reports no changed file."
        for message in report.get("blind_spots", [])[:3]:
            yield "scan incomplete", message
        if any(one.finding.summary.endswith((POSTPONED, UNCHECKED)) for one in self.state.open_findings.values()):
            yield "scan incomplete", "Changes to system files count as low until the package database is available."
        if (result := self.units[SWEEP].result) != "success":
            yield "sweep failing", f"The last run of {SWEEP} ended with the result {result}."
        elif self.units[SWEEP].active_state != "activating" and self._has_unfinished_sweep():
            yield "sweep failing", f"The last run of {SWEEP} has not stored its result."

    def _has_unfinished_sweep(self) -> bool:
        return os.path.lexists(os.path.join(self.state_directory, records.UNFINISHED_SWEEP))
