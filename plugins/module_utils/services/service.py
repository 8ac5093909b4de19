# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install an agent command as a systemd service with a timer, verify it with a test run, or remove it completely.

All files are validated in a temporary directory before they replace anything. Each run compares the existing files
with the expected files, so it also completes an interrupted installation. During removal, the configuration is deleted
last, because it is needed to find the other files.
"""

from __future__ import annotations

import fcntl
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple, Optional

from ..base.disk.files import explain
from ..base.disk.install import build_diff
from ..base.disk.owned_files import Content, put
from ..base.disk.paths import (
    discard_tree,
    make_directory,
    open_private_directory,
    remove_empty_directory,
    remove_file,
    set_up_directory,
)
from ..base.disk.run_lock import LOCK
from ..base.errors import ServiceError
from ..base.host import receipts
from ..base.host.commands import Runner
from ..base.host.python_version import has_python
from ..base.host.systemd import Systemd
from ..base.host.units import Unit
from ..base.times import parse_timestamp
from ..base.untrusted import load_json
from ..report.model import Note, Remark
from . import needs as agent_needs
from . import program
from .desired_state import (
    CONFIG_DIRECTORY,
    PYTHON,
    UNITS_DIRECTORY,
    DesiredState,
    File,
    Host,
    build_desired_files,
    credential_names,
    find_unused_credentials,
)
from .metrics_directory import follow_exporter
from .service_files import check_service_files

DIRECTORIES = {"state_directory": 0o700, "log_directory": 0o700}
"""Configuration options that specify a directory. Missing directories are created."""
PURGE_PATTERNS = {
    "state_directory": ("state.json*", "installed.json", "pod-server", "config.json", LOCK, ".*.partial"),
    "log_directory": (".*.partial",),
}
"""Files that a purge deletes in these directories. Other files there are kept, unless the caller names them."""

Patterns = Mapping[str, Sequence[str]]
"""Names of files, with wildcards, by the option that has their directory."""


class Outcome(NamedTuple):
    """The changes that were made (or, in check mode, would be made).

    Attributes:
        changes: a short description of each change; empty if everything was up to date.
        diff: each file's content before and after the change, without secrets.
        report: the report from the last run, or None if there is none.
        ran: whether the service was started to verify a change or to repeat a failed run.
        remarks: those about the units, and about node_exporter.
    """

    changes: list[str]
    diff: list[dict[str, str]]
    report: Optional[dict[str, Any]]
    ran: bool
    remarks: list[Remark]


class Service:
    """An agent command installed on this host.

    Args:
        desired: the expected files.
        run: runs a program.
        root: directory to use as "/".
        check_mode: whether to run in check mode. The new files are still validated.
    """

    _check_option = "--check-config"

    def __init__(self, desired: DesiredState, run: Runner, root: str = "/", *, check_mode: bool = False) -> None:
        self.desired = desired
        self.host = Host(root)
        self._run, self._systemd, self._check_mode = run, Systemd(run), check_mode
        self._changes: list[str] = []
        self._remarks: list[Remark] = []

    def check(self) -> None:
        """Raise ServiceError if this host cannot run the service. This changes nothing."""
        self._preflight()
        desired = self.desired
        unit = desired.units[desired.service]
        user = check_service_files(self.host.path(f"{UNITS_DIRECTORY}/{desired.service}"), unit, desired.config)
        # Root can read the credentials without systemd.
        if "\nLoadCredential=" in unit and user != "root":
            agent_needs.check_credential_support(self._systemd.read_version(), "this host")

    def install(self, build_agent: program.Builder, *, verify: bool = True) -> Outcome:
        """Install, configure, start and test-run the service. Raises ServiceError and FileError."""
        self.check()
        self.desired, remarks = follow_exporter(self.desired, self.host)
        self._remarks += remarks
        desired, agent = self.desired, self.host.read(self.desired.path)
        interpreter = desired.interpreter or program.parse_interpreter(agent) or PYTHON
        all_files = self._build_files(agent, interpreter, build_agent)
        changed_files = [file for file in all_files if not self.host.is_up_to_date(file)]
        unused_credentials = find_unused_credentials(
            self.host, desired, credential_names(desired.config) | set(desired.credentials)
        )
        if changed_files:
            self._validate_files(all_files, changed_files, interpreter)
        self._create_directories()
        for file in changed_files:
            self._apply_change(file.description, self.host.write, file)
        for file in all_files:
            # A file has no receipt if an earlier release wrote it, or if host detection came after it.
            self._apply_change("", receipts.record, str(self.host.path(file.path)))
        for name in unused_credentials:
            self._apply_change(f"credential {name} removed", self._remove, self.desired.credential_path(name))
        units = self._activate_timer(changed_files)
        report, ran = self._verify_service(units, all_files, changed=bool(self._changes)) if verify else (None, False)
        diffs = [build_diff(file.path, file.before, file.after) for file in changed_files]
        return Outcome(list(dict.fromkeys(self._changes)), diffs, report, ran, self._remarks)

    def _build_files(self, agent: bytes, interpreter: str, build_agent: program.Builder) -> list[File]:
        return build_desired_files(self.host, self.desired, agent, build_agent(interpreter))

    def uninstall(self, *, purge: bool = False, job_files: Patterns | None = None) -> Outcome:
        """Stop and remove the service. Keep its data unless `purge` is set. Raises ServiceError and FileError.

        Args:
            job_files: what a purge deletes besides PURGE_PATTERNS.
        """
        self._preflight()
        desired = self.desired
        config = {**desired.config, **self.host.read_config(desired.config_file)}
        units = [f"{UNITS_DIRECTORY}/{name}" for name in sorted(desired.units, reverse=True)]
        before = {path: self.host.read(path).decode(errors="replace") for path in units}
        loaded_units = [name for name, unit in self._read_units().items() if unit.load_state != "not-found"]
        if timers := [name for name in desired.timers if self._exists(f"{UNITS_DIRECTORY}/{name}")]:
            self._apply_change("timer disabled", self._systemd.require, "disable", *timers)
        # Stop the timer first, because it would start the service again.
        for name in sorted(loaded_units, reverse=True):
            self._apply_change(f"{name} stopped", self._systemd.require, "stop", name)
        if desired.command == "restore-test" and self._exists(desired.config_file):
            # If the store is unreachable, the backup names the remedy.
            retire = [desired.path, desired.command, "--retire", "--config", desired.config_file]
            self._apply_change("", self._run, retire)
        credentials = [
            self.desired.credential_path(name) for name in find_unused_credentials(self.host, desired, set())
        ]
        metrics = [path for path in [config.get("metrics_file")] if isinstance(path, str)]
        stamps = [f"/var/lib/systemd/timers/stamp-{name}" for name in desired.timers]
        data = self._list_purgeable_files(config, job_files or {}) if purge else []
        removable = [*units, *stamps, *credentials, *metrics, *data]
        if not self.host.list_other_configs(desired.command):
            removable.append(desired.path)
        if purge and desired.config_file == receipts.DETECTION_CONFIG:
            removable += [receipts.FILE, receipts.LOCK]
        removed = [path for path in [*removable, desired.config_file] if self._exists(path)]
        for path in removed:
            self._apply_change(f"{path} removed", self._remove, path)
        # systemd preserves the spare directory, see job_state.py. Its state would outlive a purge.
        for name in re.findall(r"(?m)^RuntimeDirectory=(custodes-[^/\s]+)$", "\n".join(before.values())):
            self._apply_change("", discard_tree, self.host.path(f"/run/{name}"))
        if loaded_units:
            self._apply_change("", self._systemd.require, "daemon-reload")
            # Without reset-failed, a failed unit would remain in the list of units.
            self._apply_change("", self._systemd.attempt, "reset-failed", *loaded_units)
        directories = [f"{CONFIG_DIRECTORY}/credentials", CONFIG_DIRECTORY]
        directories += [str(config[name]) for name in DIRECTORIES if purge and name in config]
        directories += [
            directory for directory in map(os.path.dirname, directories) if os.path.basename(directory) == "custodes"
        ]
        for directory in [] if self._check_mode else directories:
            # A directory that contains other files is still in use. rmdir() then fails, and the directory is kept.
            with suppress(OSError):
                remove_empty_directory(self.host.path(directory))
        diffs = [build_diff(path, before.get(path) or f"{path}\n", "") for path in removed]
        return Outcome(self._changes, diffs, None, False, [])

    def _preflight(self) -> None:
        self.desired.validate()
        if not self.host.path("/run/systemd/system").is_dir():
            raise ServiceError("systemd is not running on this host, but the agent needs it. Nothing was changed.")
        if self.host.root == "/" and os.geteuid() != 0:
            raise ServiceError("This task needs root. Set `become: true`. Nothing was changed.")

    def _apply_change(self, description: str, action: Callable[..., Any], *arguments: Any) -> None:
        if not self._check_mode:
            action(*arguments)
        self._changes += [description] if description else []

    def _exists(self, path: str) -> bool:
        return os.path.lexists(self.host.path(path))

    def _remove(self, path: str) -> None:
        try:
            remove_file(self.host.path(path))
            receipts.record(str(self.host.path(path)))
        except OSError as error:
            raise ServiceError(f"Cannot remove {path}: {explain(error)}. Fix the cause and run this again.") from error

    def _list_purgeable_files(self, config: Mapping[str, Any], job_files: Patterns) -> list[str]:
        """Return the agent's own files in its directories."""
        paths = []
        for option, patterns in PURGE_PATTERNS.items():
            directory = str(config.get(option) or "")
            for pattern in dict.fromkeys([*job_files.get(option, ()), *patterns]) if directory else ():
                names = sorted(path.name for path in self.host.path(directory).glob(pattern) if not path.is_dir())
                paths += [f"{directory}/{name}" for name in names]
        return paths

    def _create_directories(self) -> None:
        config = self.desired.config
        directory = self.desired.directory
        modes = {CONFIG_DIRECTORY: 0o755, directory: 0o755, f"{directory}/credentials": 0o700}
        modes.update((config[name], mode) for name, mode in DIRECTORIES.items() if config.get(name))
        if config.get("metrics_file"):
            modes[os.path.dirname(config["metrics_file"])] = 0o755
        modes[os.path.dirname(self.desired.path)] = 0o755
        for path, mode in modes.items():
            if not self.host.path(path).is_dir():
                self._apply_change(f"directory {path}", self._create_directory, path, mode)

    def _create_directory(self, path: str, mode: int) -> None:
        try:
            set_up_directory(self.host.path(path), mode)
        except OSError as error:
            raise ServiceError(f"Cannot create {path}: {explain(error)}. Fix the cause and run this again.") from error

    @contextmanager
    def _staging_directory(self) -> Iterator[Path]:
        """Yield a locked, root-only temporary directory in memory. Delete any files left by a killed run."""
        directory = self.host.path(f"/run/custodes-{self.desired.command}.new")
        with ExitStack() as stack:
            try:
                staging = stack.enter_context(open_private_directory(directory, create=True))
                fcntl.flock(staging.handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
                stack.callback(discard_tree, directory)
                for name in ("agent", "config", "credentials", "units"):
                    staging.remove(name)
                    make_directory(directory / name)
            except BlockingIOError:
                raise ServiceError(
                    "Another run is installing the agent on this host. Nothing was changed. Run this again later."
                ) from None
            except OSError as error:
                raise ServiceError(f"Cannot use {directory}: {explain(error)}. Nothing was changed.") from error
            yield directory

    def _validate_files(self, all_files: Sequence[File], changed_files: Sequence[File], interpreter: str) -> None:
        """Validate the new configuration with the new agent, and the new units with systemd. Raises ServiceError."""
        with self._staging_directory() as directory:
            config, credentials = directory / "config" / "new.json", directory / "credentials"
            self._copy_credentials(credentials)
            for file in all_files:
                target = {
                    self.desired.path: directory / "agent" / "custodes",
                    self.desired.config_file: config,
                    **{self.desired.credential_path(name): credentials / name for name in self.desired.credentials},
                }.get(file.path, directory / "units" / os.path.basename(file.path))
                put(str(target), Content(self._get_staged_content(file, interpreter), 0o600))
            if any(file.description == "agent" for file in changed_files):
                self._check_python(interpreter)
            if any(not file.description.startswith("unit ") for file in changed_files):
                self._check_config(interpreter, directory / "agent" / "custodes", config, credentials)
            if any(file.description.startswith("unit ") for file in changed_files):
                self._remarks += map(Note, self._systemd.verify(str(directory / "units"), sorted(self.desired.units)))

    def _copy_credentials(self, directory: Path) -> None:
        """Copy the credentials that the configuration references but that this task does not manage."""
        for name in credential_names(self.desired.config) - set(self.desired.credentials):
            content = self.host.read(self.desired.credential_path(name))
            if content:
                put(str(directory / name), Content(content, 0o600))

    def _get_staged_content(self, file: File, interpreter: str) -> bytes:
        """Return the content to validate. Units run Python if the agent is missing, or systemd would reject them."""
        if file.description.startswith("unit ") and not self._exists(self.desired.path):
            return file.content.replace(f"={self.desired.path} ".encode(), f"={interpreter} ".encode())
        return file.content

    def _check_python(self, interpreter: str) -> None:
        if not has_python(interpreter, self._run):
            raise ServiceError(
                f"{interpreter} is not a working Python 3.9 or newer, which the agent needs. Install one and set "
                "the interpreter option to its path. Nothing was changed."
            )

    def _check_config(self, interpreter: str, agent: Path, config: Path, credentials: Path) -> None:
        command = [interpreter, "-I", str(agent), self.desired.command, self._check_option, "--config", str(config)]
        code, out, err = self._run(command, {"CREDENTIALS_DIRECTORY": str(credentials)})
        if code != 0:
            output = (err or out).strip().replace(str(config), self.desired.config_file)
            output = output.replace(str(credentials), f"{self.desired.directory}/credentials")
            raise ServiceError(f"The configuration is invalid: {output[-1500:]} Nothing was changed.")

    def _describe_restrictions(self) -> str:
        """Return a line for the message about a failed run, or ""."""
        return f"\n{agent_needs.FAPOLICYD_ADVICE}" if agent_needs.has_fapolicyd(self._run) else ""

    def _read_units(self) -> dict[str, Unit]:
        units = self._systemd.read_all(list(self.desired.units))
        return {name: units.get(name, Unit()) for name in self.desired.units}

    def _activate_timer(self, changed_files: Sequence[File]) -> Mapping[str, Unit]:
        """Reload systemd if needed, and ensure that the timers are enabled and running."""
        units = self._read_units()
        changed = {file.description for file in changed_files}
        stale = [name for name in units if units[name].is_stale]
        if stale or any(description.startswith("unit ") for description in changed):
            self._apply_change("" if changed else "systemd reloaded", self._systemd.require, "daemon-reload")
        for name, unit in units.items():
            # A resident service would keep its old settings. The first service starts it again.
            is_resident = name.endswith(".service") and unit.is_active
            if is_resident and (name in stale or f"unit {name}" in changed):
                self._apply_change("", self._systemd.require, "stop", name)
        for timer in self.desired.timers:
            if not units[timer].is_enabled:
                self._apply_change("timer enabled", self._systemd.require, "enable", timer)
            if not units[timer].is_active:
                self._apply_change("timer started", self._systemd.require, "start", timer)
            elif timer in stale or f"unit {timer}" in changed:
                self._apply_change("timer restarted", self._systemd.require, "restart", timer)
        return units

    def _verify_service(
        self, units: Mapping[str, Unit], all_files: Sequence[File], *, changed: bool
    ) -> tuple[Optional[dict[str, Any]], bool]:
        """Return the report of a run with the current files, and whether a new run was started. Raises ServiceError."""
        has_failed = units[self.desired.service].result not in ("", "success")
        report = self._read_last_report()
        fresh = report is not None and not report.get("problem") and self._is_report_current(report, all_files)
        if self._check_mode or (not changed and fresh and not has_failed):
            return report, False
        self._systemd.await_run(self.desired.service)
        code, _out, err = self._systemd.attempt("start", self.desired.service)
        previous, report = report, self._read_last_report()
        if code != 0 or report is None or report.get("problem"):
            # A run that fails early leaves the report of an older run.
            raise ServiceError(self._describe_failure(err, None if report == previous else report))
        return report, True

    def _read_last_report(self) -> Optional[dict[str, Any]]:
        """Return the report of the last run, or None."""
        desired = self.desired
        if not self._exists(desired.path):
            return None
        command = [
            str(self.host.path(desired.path)),
            desired.command,
            "--last",
            "--json",
            "--config",
            desired.config_file,
        ]
        _code, out, _err = self._run(command)
        with suppress(ValueError):
            report = load_json(out, surrogates=True)
            return report if isinstance(report, dict) and report else None
        return None

    def _is_report_current(self, report: Mapping[str, Any], all_files: Sequence[File]) -> bool:
        """Return whether the run started after the last file was written. The resolution is one second."""
        with suppress(ValueError, OSError):
            started = parse_timestamp(str(report.get("started")))
            return all(int(self.host.path(file.path).lstat().st_mtime) <= started for file in all_files)
        return False

    def _describe_failure(self, err: str, report: Optional[Mapping[str, Any]]) -> str:
        service = self.desired.service
        journal = self._systemd.read_last_run(service)
        problem = str((report or {}).get("problem") or "").strip()
        output = problem or err.strip() or "The run wrote no report."
        return (
            f"Everything is installed, but the first run failed: {output}\nEnd of the journal:\n{journal[-3000:]}\n"
            f"Fix the cause, then run this again. To test on the host: systemctl start {service}"
            f"{self._describe_restrictions()}"
        )
