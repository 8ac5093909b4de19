# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install an agent command as a systemd service with a timer, verify it with a test run, or remove it completely.

All files are validated in a temporary folder before they replace anything. If a run is killed, the next run completes
its work: it compares the existing files with the expected ones. Removal uses the configuration to find the other files,
so the configuration is deleted last.
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple, Optional

from ..host.files import explain
from ..host.run_lock import LOCK
from ..notify.events import SEVERITIES
from .errors import ServiceError
from .wanted import (
    CONFIG_FOLDER,
    PYTHON,
    UNITS_FOLDER,
    File,
    Host,
    Wanted,
    credential_names,
    credential_path,
    files,
    interpreter_of,
    orphans,
)

Run = Callable[[Sequence[str], Mapping[str, str]], tuple[int, str, str]]
"""Runs a program with additional environment variables. Returns exit code, standard output, standard error."""

FOLDERS = {"state_directory": 0o700, "log_directory": 0o700}
"""Configuration options that specify a folder. Missing folders are created."""
PURGE_PATTERNS = {
    "state_directory": ("baseline.json*", "state.json*", LOCK, ".*.partial"),
    "log_directory": ("alerts.log*", "degraded-mode.log*", ".*.partial"),
}
"""Files that a purge deletes in these folders. Other files there are kept."""
JOURNAL_LINES = 20
MAX_SUMMARY_ITEMS = 10
"""Maximum number of findings, and of blind spots, to return for one host."""

_PROPERTIES = ("Id", "LoadState", "ActiveState", "UnitFileState", "NeedDaemonReload", "Result")

Units = Mapping[str, Mapping[str, str]]


class Outcome(NamedTuple):
    """The changes that were made (or, in check mode, would be made).

    Attributes:
        changes: a short description of each change; empty if everything was up to date.
        diff: each file's content before and after the change, without secrets.
        report: the report from the last run, or None if there is none.
        ran: whether the service was started to verify a change or to repeat a failed run.
        warnings: systemd's warnings about the units.
    """

    changes: list[str]
    diff: list[dict[str, str]]
    report: Optional[dict[str, Any]]
    ran: bool
    warnings: list[str]


class Service:
    """An agent command installed on this host.

    Args:
        wanted: the expected files.
        run: runs a program.
        root: folder to use as "/".
        check: whether to run in check mode. The new files are still validated.
    """

    def __init__(self, wanted: Wanted, run: Run, root: str = "/", *, check: bool = False) -> None:
        self.wanted = wanted
        self.host = Host(root)
        self._run, self._check = run, check
        self._changes: list[str] = []
        self._warnings: list[str] = []

    def present(self, *, verify: bool = True) -> Outcome:
        """Install, configure, start and test-run the service. Raises ServiceError and FileError."""
        self._preflight()
        wanted, agent = self.wanted, self.host.read(self.wanted.path)
        interpreter = wanted.interpreter or interpreter_of(agent) or PYTHON
        all_files = files(self.host, wanted, agent, interpreter)
        changed_files = [file for file in all_files if not self.host.is_as(file)]
        unused_credentials = orphans(self.host, wanted, credential_names(wanted.config) | set(wanted.credentials))
        if changed_files:
            self._rehearse(all_files, changed_files, interpreter)
        self._folders()
        for file in changed_files:
            self._do(file.what, self.host.write, file)
        for name in unused_credentials:
            self._do(f"credential {name} removed", self._remove, credential_path(name))
        units = self._systemd(changed_files)
        changed = bool(self._changes)
        report, ran = (self._verified(units, all_files, changed=changed)) if verify else (None, False)
        return Outcome(self._changes, _build_diffs(changed_files), report, ran, self._warnings)

    def absent(self, *, purge: bool = False) -> Outcome:
        """Stop and remove the service. Keep its data unless `purge` is set. Raises ServiceError and FileError."""
        self._preflight()
        wanted = self.wanted
        config = {**wanted.config, **self.host.json(wanted.config_file)}
        units = [f"{UNITS_FOLDER}/{name}" for name in sorted(wanted.units, reverse=True)]
        before = {path: self.host.read(path).decode(errors="replace") for path in units}
        loaded_units = [name for name, unit in self._ask().items() if unit.get("LoadState") != "not-found"]
        if self._exists(f"{UNITS_FOLDER}/{wanted.timer}"):
            self._do("timer disabled", self._systemctl, "disable", wanted.timer)
        # Stop the timer first, because it would start the service again.
        for name in sorted(loaded_units, reverse=True):
            self._do(f"{name} stopped", self._systemctl, "stop", name)
        credentials = [credential_path(name) for name in orphans(self.host, wanted, set())]
        metrics = [path for path in [config.get("metrics_file")] if isinstance(path, str)]
        removable = [*units, *credentials, *metrics, *(self._purgeable(config) if purge else [])]
        if not self.host.other_configs(wanted.command):
            removable.append(wanted.path)
        removed = [path for path in [*removable, wanted.config_file] if self._exists(path)]
        for path in removed:
            self._do(f"{path} removed", self._remove, path)
        if loaded_units:
            self._do("", self._systemctl, "daemon-reload")
            # Otherwise a failed unit would remain in the list of units.
            self._do("", self._run, ["systemctl", "reset-failed", *loaded_units], {})
        folders = [f"{CONFIG_FOLDER}/credentials", CONFIG_FOLDER]
        folders += [str(config[name]) for name in FOLDERS if purge and name in config]
        folders += [folder for folder in map(os.path.dirname, folders) if os.path.basename(folder) == "custodes"]
        for folder in [] if self._check else folders:
            # A folder with other files is still in use.
            with suppress(OSError):
                self.host.path(folder).rmdir()
        diffs = [
            {"before_header": path, "after_header": path, "before": before.get(path) or f"{path}\n", "after": ""}
            for path in removed
        ]
        return Outcome(self._changes, diffs, None, False, [])

    def _preflight(self) -> None:
        self.wanted.check()
        if not self.host.path("/run/systemd/system").is_dir():
            raise ServiceError("systemd is not running on this host, but the agent needs it. Nothing was changed.")
        if self.host.root == "/" and os.geteuid() != 0:
            raise ServiceError("This task needs root. Set `become: true`. Nothing was changed.")

    def _do(self, description: str, action: Callable[..., Any], *arguments: Any) -> None:
        if not self._check:
            action(*arguments)
        self._changes += [description] if description else []

    def _exists(self, path: str) -> bool:
        return os.path.lexists(self.host.path(path))

    def _remove(self, path: str) -> None:
        try:
            self.host.path(path).unlink(missing_ok=True)
        except OSError as error:
            raise ServiceError(f"Cannot remove {path}: {explain(error)}. Fix the cause and run this again.") from error

    def _purgeable(self, config: Mapping[str, Any]) -> list[str]:
        """Return the agent's own files in its folders."""
        paths = []
        for option, patterns in PURGE_PATTERNS.items():
            folder = str(config.get(option) or "")
            for pattern in patterns if folder else ():
                names = sorted(path.name for path in self.host.path(folder).glob(pattern) if not path.is_dir())
                paths += [f"{folder}/{name}" for name in names]
        return paths

    def _folders(self) -> None:
        config = self.wanted.config
        modes = {CONFIG_FOLDER: 0o755, f"{CONFIG_FOLDER}/credentials": 0o700}
        modes.update((config[name], mode) for name, mode in FOLDERS.items() if config.get(name))
        if config.get("metrics_file"):
            modes[os.path.dirname(config["metrics_file"])] = 0o755
        modes[os.path.dirname(self.wanted.path)] = 0o755
        for path, mode in modes.items():
            if not self.host.path(path).is_dir():
                self._do(f"folder {path}", self._make, path, mode)

    def _make(self, path: str, mode: int) -> None:
        folder = self.host.path(path)
        try:
            folder.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
            folder.mkdir(mode=mode, exist_ok=True)
            folder.chmod(mode)
        except OSError as error:
            raise ServiceError(f"Cannot create {path}: {explain(error)}. Fix the cause and run this again.") from error

    @contextmanager
    def _scratch(self) -> Iterator[Path]:
        """Yield a locked, root-only temporary folder in memory. Delete any files left by a killed run."""
        folder = self.host.path(f"/run/custodes-{self.wanted.command}.new")
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        handle = os.open(folder, os.O_RDONLY | os.O_NOFOLLOW)
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(handle)
            raise ServiceError(
                "Another run is installing the agent on this host. Nothing was changed. Run this again later."
            ) from None
        try:
            for name in ("agent", "config", "credentials", "units"):
                shutil.rmtree(folder / name, ignore_errors=True)
                (folder / name).mkdir(mode=0o700)
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)
            os.close(handle)

    def _rehearse(self, all_files: Sequence[File], changed_files: Sequence[File], interpreter: str) -> None:
        """Validate the new configuration with the new agent, and the new units with systemd. Raises ServiceError."""
        with self._scratch() as folder:
            config, credentials = folder / "config" / "new.json", folder / "credentials"
            self._copy_credentials(credentials)
            for file in all_files:
                target = {
                    self.wanted.path: folder / "agent" / "custodes",
                    self.wanted.config_file: config,
                    **{credential_path(name): credentials / name for name in self.wanted.credentials},
                }.get(file.path, folder / "units" / os.path.basename(file.path))
                handle = os.open(target, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
                with os.fdopen(handle, "wb") as stream:
                    stream.write(self._startable(file, interpreter))
            if any(file.what == "agent" for file in changed_files):
                self._check_python(interpreter)
            if any(not file.what.startswith("unit ") for file in changed_files):
                self._check_config(interpreter, folder / "agent" / "custodes", config, credentials)
            if any(file.what.startswith("unit ") for file in changed_files):
                self._check_units(folder / "units")

    def _copy_credentials(self, folder: Path) -> None:
        """Copy the credentials that the configuration references but that this task does not manage."""
        for name in credential_names(self.wanted.config) - set(self.wanted.credentials):
            content = self.host.read(credential_path(name))
            if content:
                handle = os.open(folder / name, os.O_WRONLY | os.O_CREAT, 0o600)
                with os.fdopen(handle, "wb") as stream:
                    stream.write(content)

    def _startable(self, file: File, interpreter: str) -> bytes:
        """Return the content to validate. Until the agent exists, units point to Python so systemd accepts them."""
        if file.what.startswith("unit ") and not self._exists(self.wanted.path):
            return file.content.replace(f"={self.wanted.path} ".encode(), f"={interpreter} ".encode())
        return file.content

    def _check_python(self, interpreter: str) -> None:
        code, out, _err = self._run([interpreter, "-I", "-c", "import sys; print(sys.version_info >= (3, 9))"], {})
        if code != 0 or out.strip() != "True":
            raise ServiceError(
                f"{interpreter} is not a working Python 3.9 or newer, which the agent needs. Install one and set its "
                "path as interpreter. Nothing was changed."
            )

    def _check_config(self, interpreter: str, agent: Path, config: Path, credentials: Path) -> None:
        command = [interpreter, "-I", str(agent), self.wanted.command, "--check-config", "--config", str(config)]
        code, out, err = self._run(command, {"CREDENTIALS_DIRECTORY": str(credentials)})
        if code != 0:
            output = (err or out).strip().replace(str(config), self.wanted.config_file)
            output = output.replace(str(credentials), f"{CONFIG_FOLDER}/credentials")
            raise ServiceError(f"The configuration is invalid: {output[-1500:]} Nothing was changed.")

    def _check_units(self, folder: Path) -> None:
        names = [str(folder / name) for name in sorted(self.wanted.units)]
        code, out, err = self._run(["systemd-analyze", "verify", "--man=no", *names], {"SYSTEMD_LOG_COLOR": "0"})
        output = [line.replace(f"{folder}/", "") for line in (out + err).splitlines() if str(folder) in line]
        # systemd only warns about an invalid value and ignores it, which could leave a timer that never fires. Unknown
        # directives are accepted because older systemd versions do not support all of them.
        ignored = [line for line in output if "ignoring" in line and "Unknown" not in line]
        if code != 0 or ignored:
            text = "\n".join(ignored or output) or (out + err).strip()
            raise ServiceError(f"systemd rejects these units: {text[-1500:]}\nNothing was changed.")
        self._warnings += output

    def _systemctl(self, *arguments: str) -> str:
        code, out, err = self._run(["systemctl", *arguments], {})
        if code != 0:
            raise ServiceError(f"systemctl {' '.join(arguments)} failed: {(err or out).strip()[-1500:]}")
        return out

    def _ask(self) -> dict[str, dict[str, str]]:
        """Return properties of the service and the timer, by unit name."""
        names = [self.wanted.service, self.wanted.timer]
        blocks = self._systemctl("show", f"--property={','.join(_PROPERTIES)}", *names).split("\n\n")
        units = [dict(line.split("=", 1) for line in block.splitlines() if "=" in line) for block in blocks]
        by_name = {unit.get("Id"): unit for unit in units}
        return {name: by_name.get(name, {}) for name in names}

    def _systemd(self, changed_files: Sequence[File]) -> Units:
        """Reload systemd if needed, and ensure that the timer is enabled and running."""
        units, timer = self._ask(), self.wanted.timer
        changed = {file.what for file in changed_files}
        stale = [name for name in units if units[name].get("NeedDaemonReload") == "yes"]
        if stale or any(what.startswith("unit ") for what in changed):
            self._do("" if changed else "systemd reloaded", self._systemctl, "daemon-reload")
        if units[timer].get("UnitFileState") != "enabled":
            self._do("timer enabled", self._systemctl, "enable", timer)
        if units[timer].get("ActiveState") != "active":
            self._do("timer started", self._systemctl, "start", timer)
        elif timer in stale or f"unit {timer}" in changed:
            self._do("timer restarted", self._systemctl, "restart", timer)
        return units

    def _verified(
        self, units: Units, all_files: Sequence[File], *, changed: bool
    ) -> tuple[Optional[dict[str, Any]], bool]:
        """Return a run report for the current files, and whether a new run was needed. Raises ServiceError."""
        state = units[self.wanted.service]
        report = self._last()
        fresh = report is not None and not report.get("problem") and self._is_newer(report, all_files)
        if self._check or (not changed and fresh and state.get("Result", "success") == "success"):
            return report, False
        if state.get("ActiveState") == "activating":
            # This run started before the files were written, so wait for it and start another one.
            self._run(["systemctl", "start", self.wanted.service], {})
        code, _out, err = self._run(["systemctl", "start", self.wanted.service], {})
        report = self._last()
        if code != 0 or report is None or report.get("problem"):
            raise ServiceError(self._why(err, report))
        return report, True

    def _last(self) -> Optional[dict[str, Any]]:
        """Return the report of the last run, or None."""
        wanted = self.wanted
        if not self._exists(wanted.path):
            return None
        command = [str(self.host.path(wanted.path)), wanted.command, "--last", "--json", "--config", wanted.config_file]
        _code, out, _err = self._run(command, {})
        with suppress(ValueError):
            report = json.loads(out)
            return report if isinstance(report, dict) and report else None
        return None

    def _is_newer(self, report: Mapping[str, Any], all_files: Sequence[File]) -> bool:
        """Return whether the run started after the last file was written. The resolution is one second."""
        with suppress(ValueError, OSError):
            started = datetime.fromisoformat(str(report.get("started")).replace("Z", "+00:00")).timestamp()
            return all(int(self.host.path(file.path).lstat().st_mtime) <= started for file in all_files)
        return False

    def _why(self, err: str, report: Optional[Mapping[str, Any]]) -> str:
        service = self.wanted.service
        arguments = [f"--unit={service}", f"--lines={JOURNAL_LINES}", "--output=cat", "--no-pager"]
        journal = self._run(["journalctl", *arguments], {})[1].strip()
        problem = str((report or {}).get("problem") or "").strip()
        output = problem or err.strip() or "The run wrote no report."
        return (
            f"Everything is installed, but the first run failed: {output}\nEnd of the journal:\n{journal[-3000:]}\n"
            f"Fix the cause, then run this again. To test on the host: systemctl start {service}"
        )


def summarize(report: Optional[Mapping[str, Any]]) -> dict[str, Any]:
    """Reduce a run's report to a size that suits a rollout to many hosts. Keep the most severe findings."""
    report = report or {}
    order = {severity: rank for rank, severity in enumerate(reversed(SEVERITIES))}
    findings = sorted(report.get("findings") or [], key=lambda finding: order.get(finding.get("severity"), len(order)))
    fields = ("rule", "severity", "subject", "summary", "state", "first_seen")
    return {
        "version": report.get("version"),
        "baseline": report.get("baseline"),
        "counts": report.get("counts") or {},
        "findings": [{name: finding.get(name) for name in fields} for finding in findings[:MAX_SUMMARY_ITEMS]],
        "blind": list(report.get("blind") or [])[:MAX_SUMMARY_ITEMS],
        "log_store": report.get("log_store"),
    }


def _build_diffs(changed_files: Sequence[File]) -> list[dict[str, str]]:
    return [
        {"before_header": file.path, "after_header": file.path, "before": file.before, "after": file.after}
        for file in changed_files
    ]
