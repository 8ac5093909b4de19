# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bring the snapshot agent and the restore test of one host to their desired state, in one call."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache

from ...base.disk.install import build_diff
from ...base.disk.paths import set_up_directory
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...report.model import Note, Remark
from ...services.desired_state import CONFIG_DIRECTORY, UNITS_DIRECTORY, DesiredState, File, Host
from ...services.program import AGENT, Builder
from ...services.service import Outcome, Service
from ...vault_api.sites.record import write_site
from ..backup.restore_note import RestoreNote, write_note
from ..catalog.kit_record import OUTDATED
from ..node.agent import environment
from ..node.agent.files import SavedFile, restore_files
from ..node.agent.jobs import SECRET_ID, Job, RestoreTestJob
from ..node.agent.units import name_raft_log_service
from ..node.packages import install_bubblewrap
from ..sandbox.bubblewrap import find_obstacle
from .log_service import remove_log_service
from .removal import remove_agent
from .snapshot_service import SnapshotService


@dataclass
class Deployment:
    """One call. The attributes after the first four collect its result.

    Attributes:
        has_changed_test: whether the restore test is new or different.
        sandbox_obstacle: why the host has not got the restore test, or "".
        snapshot: the name of the snapshot that this host has stored, or "".
    """

    run: Runner
    build_agent: Builder
    check_mode: bool = False
    root: str = "/"
    changes: list[str] = field(default_factory=list)
    diff: list[dict[str, str]] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)
    has_changed_test: bool = False
    sandbox_obstacle: str = ""
    snapshot: str = ""

    def check(self, job: Job) -> None:
        """Raise ServiceError if the host cannot run the snapshot agent. This changes nothing."""
        if job.snapshot:
            SnapshotService(job.snapshot, self.run, self.root).check()

    def prepare(self, job: Job) -> None:
        """Install only the packages, and compile the agent. No backup can start yet. Raises ServiceError."""
        os.nice(19)
        environment.install_wheels(job.wheels, environment.SYSTEM_PYTHON, self.run)
        self.build_agent(environment.INTERPRETER)

    def install(self, job: Job) -> None:
        """Do the job. Raises ServiceError and FileError."""
        self.check(job)
        if job.restore_note and not self.check_mode:
            write_note(RestoreNote(**job.restore_note, restored_at=int(time.time())))
        if job.wheels:
            names = environment.install_wheels(job.wheels, job.python, self.run)
            self.changes += [f"package {name}" for name in names]
        self._write_public_files(job.files)
        if job.site_record and write_site(job.site_record, writes=not self.check_mode):
            self.changes.append("site record")
        # A build takes seconds.
        build_agent = cache(self.build_agent)
        if job.snapshot:
            snapshot = SnapshotService(job.snapshot, self.run, self.root, check_mode=self.check_mode)
            self._add(snapshot.deploy(build_agent, has_changed=bool(self.changes)))
            self.snapshot = snapshot.stored
            if job.updates_kit:
                self.remarks = [remark for remark in self.remarks if OUTDATED not in remark.text]
        if test := job.restore_test:
            files = (test["config"], test["credentials"], test["units"])
            desired = DesiredState("restore-test", AGENT, environment.INTERPRETER, *files)
            service = Service(desired, self.run, self.root, check_mode=self.check_mode)
            self._install_restore_test(service, test, build_agent, verify=job.runs_test)

    def has_secret_id(self, job: Job) -> bool:
        """Return whether the host holds the secret ID of the job, even if a later step has failed."""
        snapshot = job.snapshot
        if snapshot is None or SECRET_ID not in snapshot["credentials"]:
            return False
        stored = Host(self.root).read(f"{snapshot['directory']}/credentials/{SECRET_ID}")
        return stored.decode(errors="replace") == snapshot["credentials"][SECRET_ID]

    def roll_back(self, saved: Mapping[str, SavedFile]) -> None:
        """Put the files of an earlier inspection back. Raises FileError and ServiceError."""
        log_services = self._remove_new_log_services(saved)
        self.changes += restore_files(saved, self.root)
        names = [os.path.basename(path) for path in self.changes if path.endswith(".timer") and path not in saved]
        systemd = Systemd(self.run)
        if names:
            systemd.attempt("disable --now", *names)
        if self.changes:
            systemd.attempt("daemon-reload")
        if self.changes and log_services:
            systemd.attempt("enable", *log_services)
            systemd.attempt("restart", *log_services)

    def _remove_new_log_services(self, saved: Mapping[str, SavedFile]) -> list[str]:
        """Return the services that archived the Raft log before this run, and remove the others."""
        host, earlier = Host(self.root), []
        for file in host.path(CONFIG_DIRECTORY).glob("**/snapshot.json"):
            config = host.read_config(str(file.relative_to(self.root)))
            service = name_raft_log_service(config.get("name") or "")
            if str(host.path(f"{UNITS_DIRECTORY}/{service}")) in saved:
                earlier.append(service)
            else:
                self.changes += remove_log_service(config, self.run, host)
        return earlier

    def remove(self, name: str) -> None:
        """Remove the agent with this name, which the caller has found. Raises ServiceError and FileError."""
        self.changes += ["agent removed"] if self.check_mode else remove_agent(name, self.run, self.root)

    def _add(self, outcome: Outcome) -> None:
        self.changes += outcome.changes
        self.diff += outcome.diff
        self.remarks += outcome.remarks

    def _write_public_files(self, files: Mapping[str, str]) -> None:
        host = Host(self.root)
        for path, text in files.items():
            file = File(path, text.encode(), 0o644, path, host.read(path).decode(errors="replace"), text)
            if host.is_up_to_date(file):
                continue
            if not self.check_mode:
                set_up_directory(host.path(CONFIG_DIRECTORY), 0o755)
                host.write(file)
            self.changes.append(path)
            self.diff.append(build_diff(path, file.before, file.after))

    def _install_restore_test(
        self, service: Service, test: RestoreTestJob, build_agent: Builder, *, verify: bool
    ) -> None:
        if not test["is_wanted"]:
            self._add(service.uninstall(purge=True))
            return
        if not self.check_mode:
            changes, problems = install_bubblewrap(self.run)
            self.changes += changes
            # The caller judges the missing sandbox.
            self.remarks += map(Note, problems)
        self.sandbox_obstacle = find_obstacle()
        is_prepared = not self.check_mode or Host(self.root).path(service.desired.config_file).exists()
        if self.sandbox_obstacle:
            return
        if is_prepared:
            outcome = service.install(build_agent, verify=verify)
            self._add(outcome)
            self.has_changed_test = bool(outcome.changes)
        else:
            self.changes.append("restore test")
