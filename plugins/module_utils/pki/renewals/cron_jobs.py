# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the cron jobs that renew certificates, and decide whether each one works."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from functools import cached_property

from ...base.host.units import Unit
from ...base.times import format_utc
from .commands import CLIENTS, check_programs, expand, list_programs
from .cron_journal import CronJournal
from .crontabs import CronJob, list_jobs
from .host import SYSTEM_DIRECTORIES, Host
from .pauses import compute_cron_pause
from .renewal import CRON, Renewal
from .signs import Signs
from .sources import Sources, get_home, read_sources
from .units import check_state

_DAEMONS = ("cron.service", "crond.service", "cronie.service")
_YIELDS_TO_SYSTEMD = re.compile(r"! +-d +/run/systemd/system|-d +/run/systemd/system/? +\](?:; *then\s+| *&& *)exit")
_SETS_PATH = re.compile(r"\bPATH ?=|(?:^|[\s;&])(?:source|\.) |sh +(?:-l|--login)|\b(?:sudo|su|systemctl +start) ")
_RELOAD_SECONDS = 60
"""cron notices a changed file at the next full minute."""


class Cron:
    """The cron daemon of a host, and its jobs."""

    def __init__(self, host: Host, units: Mapping[str, Unit]) -> None:
        self.host, self.units = host, units
        self.daemon = next((units[name] for name in _DAEMONS if name in units), None)
        self.jobs = list(list_jobs(host))

    @cached_property
    def journal(self) -> CronJournal:
        """The entries of cron. A host without a renewal in cron never reads them."""
        return CronJournal(self.host)

    def find_renewals(self, signs: Signs) -> Iterator[Renewal]:
        """Yield the jobs that renew certificates."""
        for job in self.jobs:
            is_replaced_by_timer = bool(self.units) and bool(_YIELDS_TO_SYSTEMD.search(job.command))
            if is_replaced_by_timer or os.path.basename(job.path).startswith("custodes-"):
                continue
            sources = self._read_sources(job)
            if renewal := signs.recognize(job.name, CRON, sources):
                renewal.max_pause = compute_cron_pause(job.schedule)
                renewal.evidence, missed_runs = self._check_runs(job, renewal.max_pause)
                cause = self._check_setup(job) or self._check_search_path(job, sources) or missed_runs
                if cause:
                    renewal.problem = f"The renewal job in {_describe(job)} does not run: {cause}."
                yield renewal

    def _read_sources(self, job: CronJob) -> Sources:
        home = get_home(self.host, job.user)
        command = job.path if job.is_script else job.command
        # Its service does the work of a job such as `systemctl start renew.service`.
        for name in re.findall(r"\bsystemctl +start +([\w@.-]+)", job.command):
            service = self.units.get(name) or self.units.get(f"{name}.service")
            if service and service.get("Type") == "oneshot":
                command = "\n".join([command, *service.list_commands("ExecStart")])
        return read_sources(self.host, command, {"HOME": home, **job.variables}, home)

    def _check_setup(self, job: CronJob) -> str:
        if self.units and not self.daemon:
            return "the host has no cron daemon"
        if self.daemon and (state := check_state(self.daemon)):
            return f"{self.daemon.name} {state}"
        if job.ignored_because:
            return f"cron ignores it, because {job.ignored_because}"
        if job.is_script:
            return ""
        programs = list_programs(expand(job.command, job.variables))
        return check_programs(self.host, programs, job.variables.get("PATH", ""))

    def _check_search_path(self, job: CronJob, sources: Sources) -> str:
        """Return a cause if the job calls a program that the operator's shell finds, and cron's does not."""
        inherits_path = self.daemon and "-P" in self.daemon.get("ExecStart").split()
        if job.is_script or inherits_path or _SETS_PATH.search(sources.code + self.host.read("/etc/environment")):
            return ""
        # The default of cronie differs between its versions.
        if "PATH" not in job.variables and not self.host.is_debian:
            return ""
        directories = job.variables["PATH"].split(":") if "PATH" in job.variables else SYSTEM_DIRECTORIES
        # Any other word of a script can be a function, or a fallback that never runs.
        in_scripts = [one for line in sources.code.splitlines() for one in list_programs(line) if one.name in CLIENTS]
        for name, _is_interpreted in (*list_programs(job.command), *in_scripts):
            path = "" if "/" in name else self.host.find_program(name)
            if path and not any(self.host.stat(f"{directory}/{name}") for directory in directories):
                return f"it calls {name}, but cron's PATH lacks {os.path.dirname(path)}"
        return ""

    def _check_runs(self, job: CronJob, pause: float) -> tuple[str, str]:
        """Return the evidence, and a cause if the journal proves that cron has skipped the job."""
        line = self._find_line(job)
        if not line or not line.is_logged:
            return "cron does not log this job, so its last run is not known", ""
        if not self.journal.begins_at:
            return "the journal has no entries of cron, so its last run is not known", ""
        status = self.host.stat(job.path)
        changed = status.st_ctime if status else self.host.now
        last_run = self.journal.find_last_start(line.user, line.command)
        if job.is_script and (job.ignored_because or last_run < changed):
            # That run of the directory may not have included the script.
            last_run = 0
        evidence = f"last ran at {format_utc(last_run)}" if last_run else "the journal shows no run of it"

        daemon_start = self.daemon.get_time("ActiveEnterTimestamp") if self.daemon else 0
        is_logging = 0 < daemon_start <= self.journal.last_start_of_any_job
        silent_since = max(last_run, changed + _RELOAD_SECONDS, daemon_start, self.journal.begins_at)
        if pause and is_logging and self.host.now - silent_since > 2 * pause:
            return evidence, f"cron logs its jobs, but has not started this one since {format_utc(silent_since)}"
        if not last_run and self.host.now - changed < pause + _RELOAD_SECONDS:
            return "was not yet due", ""
        return evidence, ""

    def _find_line(self, job: CronJob) -> CronJob | None:
        """Return the line that cron logs for a job. For a script, that line runs the whole directory."""
        if not job.is_script:
            return job
        has_anacron = self.host.is_executable("/usr/sbin/anacron")
        if has_anacron and job.schedule != "@hourly":
            return None
        directory = os.path.dirname(job.path)
        lines = [line for line in self.jobs if not line.is_script and "run-parts" in line.command]
        return next((line for line in lines if directory in line.command), None)


def _describe(job: CronJob) -> str:
    return job.name if job.name == job.path else f"the {job.name}"
