# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the snapshot agent. Unlike the other commands, it has a user of its own, and a snapshot verifies it."""

from __future__ import annotations

import grp
import os
import re
import stat
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from ...base.disk.files import read_json
from ...base.disk.job_state import JobState
from ...base.disk.service_paths import Permissions, ensure_directory
from ...base.errors import FileError, ServiceError
from ...base.host.commands import Runner, require
from ...base.host.user import find_user
from ...report.journal import parse_remarks
from ...services.desired_state import DesiredState, File
from ...services.program import AGENT, Builder
from ...services.service import Outcome, Service
from ...vault_api.sites.record import STAGE_DIRECTORY
from ..node.agent.environment import INTERPRETER
from ..node.agent.jobs import SnapshotJob
from ..node.agent.messages import LOGIN_FAILED, OTHER_JOB, SNAPSHOT_DONE
from ..node.agent.units import SNAPSHOT_USER, name_raft_log_service
from .log_service import remove_log_service

_SHARED_STATE = "/var/lib/custodes"
"""Host detection and the watchdog keep their state here, so the agent's user must not own this directory."""


class SnapshotService(Service):
    """The snapshot agent on this host. `stored` names the snapshot that `deploy` has stored, if any."""

    def __init__(self, job: SnapshotJob, run: Runner, root: str = "/", *, check_mode: bool = False) -> None:
        files = (job["config"], job["credentials"], job["units"], job["directory"])
        super().__init__(DesiredState("snapshot", AGENT, INTERPRETER, *files), run, root, check_mode=check_mode)
        self._job = job
        self.stored = ""
        self._check_option = "--check-login" if job["checks_login"] else "--check-config"

    def deploy(self, build_agent: Builder, *, has_changed: bool) -> Outcome:
        """Install the agent, and verify it. `has_changed` counts as a change. Raises ServiceError and FileError."""
        self._create_user()
        outcome = self.install(build_agent, verify=False)
        has_changed = has_changed or bool(outcome.changes)
        try:
            ran = self._take_snapshot(has_changed=has_changed)
        finally:
            # The installation may have stopped this service, and a failed snapshot must not leave it so.
            self._update_log_service(has_changed=has_changed)
        return outcome._replace(ran=ran, changes=list(dict.fromkeys(self._changes)))

    def _update_log_service(self, *, has_changed: bool) -> None:
        config = self.desired.config
        if "raft_log" not in config:
            self._changes += remove_log_service(config, self._run, self.host, writes=not self._check_mode)
            return
        service = name_raft_log_service(config["name"])
        state = self._systemd.read(service)
        if not state.is_enabled:
            self._apply_change(f"{service} enabled", self._systemd.require, "enable", service)
        if has_changed or not state.is_active:
            self._apply_change(f"{service} started", self._systemd.require, "restart", service)

    def _take_snapshot(self, *, has_changed: bool) -> bool:
        """Return whether the agent had to be verified."""
        job = self._job
        if self._check_mode or not job["verify"]:
            return False
        backup = self.desired.service
        has_failed = self._systemd.read(backup).result != "success"
        runs = has_changed or has_failed or job["is_requested"]
        if runs:
            previous = self._read_last_snapshot()
            self._start(backup)
            newest = self._read_last_snapshot()
            self.stored = "" if newest == previous else newest
        return runs

    def _read_last_snapshot(self) -> str:
        """Return the name of the last snapshot that the agent has verified in a store, or ""."""
        with suppress(FileNotFoundError, FileError, KeyError, TypeError):
            state = read_json(JobState(self.host.path(self.desired.config["state_directory"])).path)
            return str(state["last_good"]["name"])
        return ""

    def _start(self, service: str) -> None:
        self._systemd.await_run(service)
        status, _out, error = self._systemd.attempt("start", service)
        # The remarks of a run follow its line of success, and must not push it out.
        journal = self._systemd.read_last_run(service, lines=200)
        # A run with an open point also fails, but its agent works, and must not be rolled back.
        if status and not re.search(SNAPSHOT_DONE, journal):
            raise ServiceError(
                f"The agent is installed, but {service} has failed: {journal or error}{self._describe_restrictions()}"
            )
        # The installation goes on to restart and to prove the other jobs, so their earlier failure does not count.
        self._remarks += [remark for remark in parse_remarks(journal) if not remark.text.startswith(OTHER_JOB)]

    def _create_user(self) -> None:
        if find_user(SNAPSHOT_USER) is None:
            options = ["--system", "--no-create-home", "--shell=/usr/sbin/nologin", f"--home-dir={self._job['home']}"]
            group = f"--gid={SNAPSHOT_USER}" if _find_group(SNAPSHOT_USER) else "--user-group"
            self._apply_change("user created", require, self._run, ["useradd", *options, group, SNAPSHOT_USER])

    def _build_files(self, agent: bytes, interpreter: str, build_agent: Builder) -> list[File]:
        """The service reads its configuration itself. systemd reads the credentials for it."""
        if not self._exists(interpreter):
            # Only check mode gets here. It has not created the virtual environment.
            build_agent = partial(build_agent, compiled=False)
        group = _find_group(SNAPSHOT_USER)
        gid, config_file = group.gr_gid if group else -1, self.desired.config_file
        files = super()._build_files(agent, interpreter, build_agent)
        return [file._replace(mode=0o640, gid=gid) if file.path == config_file else file for file in files]

    def _validate_files(self, all_files: Sequence[File], changed_files: Sequence[File], interpreter: str) -> None:
        # In check mode, the packages, the CA files and the login may not exist yet.
        if not self._check_mode:
            super()._validate_files(all_files, changed_files, interpreter)

    def _check_config(self, interpreter: str, agent: Path, config: Path, credentials: Path) -> None:
        try:
            super()._check_config(interpreter, agent, config, credentials)
        except ServiceError as error:
            _before, failure, reason = str(error).partition(LOGIN_FAILED)
            if not failure:
                raise
            raise ServiceError(
                f"{failure}{reason.removesuffix(' Nothing was changed.')} The secret ID on the host was not changed. "
                "If Vault rejected the source address, set vault_snapshot_bound_cidrs to the addresses that Vault "
                "sees. If vault_snapshot_bound_cidrs is wrong, Vault also rejects the existing secret IDs."
            ) from None

    def _create_directories(self) -> None:
        state = self.desired.config["state_directory"]
        has_standby = any(timer.startswith("custodes-standby") for timer in self.desired.timers)
        user = find_user(SNAPSHOT_USER)
        own = Permissions(0o700, user.pw_uid, user.pw_gid) if user else Permissions(0o700)
        if os.path.dirname(os.path.normpath(state)) == _SHARED_STATE:
            self._ensure(_SHARED_STATE, Permissions(0o755, os.geteuid(), os.getegid()))
        for path in (state, *self._job["directories"], *([STAGE_DIRECTORY] if has_standby else [])):
            self._ensure(path, own)
        if metrics := self.desired.config.get("metrics_file"):
            self._share_metrics(os.path.dirname(metrics), own.gid)
        super()._create_directories()

    def _ensure(self, path: str, permissions: Permissions) -> None:
        if ensure_directory(str(self.host.path(path)), permissions, self._check_mode):
            self._changes.append(f"directory {path}")

    def _share_metrics(self, directory: str, own_gid: int) -> None:
        """On Debian, only root can write to this directory. If another role has set its group, join that group."""
        path = self.host.path(directory)
        status = path.stat() if path.exists() else None
        gid = status.st_gid if status else 0
        # Bits are only added, so that other writers keep their access.
        mode = stat.S_IMODE(status.st_mode) if status else 0
        if gid in (0, own_gid):
            self._ensure(directory, Permissions(mode | 0o775, gid=own_gid))
            return
        if not mode & stat.S_IWGRP:
            self._ensure(directory, Permissions(mode | stat.S_IRWXG))
        if gid not in os.getgrouplist(SNAPSHOT_USER, max(own_gid, 0)):
            command = ["usermod", "--append", f"--groups={gid}", SNAPSHOT_USER]
            self._apply_change("user added to the group of the metrics", require, self._run, command)


def _find_group(name: str) -> grp.struct_group | None:
    with suppress(KeyError):
        return grp.getgrnam(name)
    return None
