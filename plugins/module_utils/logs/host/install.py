# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the configuration of a running Fluent Bit: validate it first, verify it afterwards, roll back on failure.

If a run is interrupted, the next run completes the work. It compares the files with the desired content, and restarts
the service if the files changed after the service started.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import NamedTuple, Optional

from ...base.disk.files import explain
from ...base.disk.install import (
    NOT_OURS,
    apply_changes,
    build_diff,
    is_pending,
    read_masked_as_empty,
    roll_back,
    validation_directory,
)
from ...base.disk.owned_files import Change, Content, put
from ...base.disk.paths import make_directory
from ...base.errors import FileError, LogsError
from ...base.host.journal import read_last_run
from ...base.untrusted import MAX_BYTES
from ...base.waiting import attempts
from ...net import http_api, transport
from ..config.outputs import PRIMARY, SECONDARY

CommandRunner = Callable[[Sequence[str], Mapping[str, str]], tuple[int, str]]
"""Runs a program with additional environment variables; returns exit code and output."""
ReadinessProbe = Callable[[], bool]

UNITS_DIRECTORY = "/etc/systemd/system"
MASK = "(hidden)"
STARTUP_TIMEOUT = 30.0
"""Seconds to wait for Fluent Bit to start."""
POLL_SECONDS = 0.5

_ESCAPED = re.compile(r'["\\$`]')
_MESSAGE = re.compile(r"\[ *(?:warn|error)\] *(.*)")


class File(NamedTuple):
    """One file. `content` is None for a file to remove. `secret` hides the content in diffs."""

    path: str
    content: Optional[str]
    mode: int = 0o644
    secret: bool = False


def mask_values(environment: str) -> str:
    """Return the environment file with only the names of its variables. A comment may hold a previous value."""
    value = r"""(?:'[^']*'|"(?:\\.|[^"\\])*")?(?:\\.|[^\n])*"""
    # A line that has only equals signs after the name may be Base64.
    return re.sub(rf"(?ms)^(?:((?:export )?\w+=)(?!=|\r?$){value}|[^\n]+)$", rf"\1{MASK}", environment)


def environment_file(secrets: Mapping[str, str]) -> str:
    """Return the content for systemd's EnvironmentFile=. Within quotes, a backslash escapes the next character."""
    quoted = {name: _ESCAPED.sub(r"\\\g<0>", value) for name, value in secrets.items()}
    return "".join(f'{name}="{value}"\n' for name, value in sorted(quoted.items()))


def metrics_ready(url: str) -> bool:
    """Return whether Fluent Bit's metrics list both outputs."""
    try:
        text = http_api.request("GET", url, 2, MAX_BYTES).body.decode(errors="replace")
    except transport.HttpError:
        # Fluent Bit is not up yet, or another service uses the port.
        return False
    return all(f'name="{alias}"' in text for alias in (PRIMARY, SECONDARY))


class Installation:
    """The files and service of one Fluent Bit installation.

    Args:
        files: the desired files.
        files_to_validate: the files to validate with Fluent Bit and systemd, starting with the configuration.
        binary: path of Fluent Bit, which validates the configuration.
        secrets: the environment variables of the service.
        service: name of the unit; None if the service is managed elsewhere.
        run: runs a program.
        ready: returns whether Fluent Bit is up with both outputs.
        root: the directory that is used as "/".
    """

    def __init__(
        self,
        files: Sequence[File],
        files_to_validate: Sequence[File],
        binary: str,
        secrets: Mapping[str, str],
        service: Optional[str],
        run: CommandRunner,
        ready: ReadinessProbe,
        root: str = "/",
        sleep: Callable[[float], None] = time.sleep,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._files = {os.path.join(root, file.path.lstrip("/")): file for file in files}
        self._files_to_validate = files_to_validate
        self._binary, self._secrets, self._service = binary, secrets, service
        self._run, self._ready = run, ready
        self._sleep, self._monotonic = sleep, monotonic

    def plan_changes(self) -> list[Change]:
        """Return the files whose content or mode differs. Raises LogsError."""
        changes = []
        for path, file in self._files.items():
            with _as_logs_error():
                before = read_masked_as_empty(path)
            after = None if file.content is None else Content(file.content.encode(), file.mode)
            changes.append(Change(path, before, after))
            if before and before.data.decode(errors="ignore").encode() != before.data:
                raise LogsError(f"Cannot read {file.path}: it is not text.")
        return list(filter(is_pending, changes))

    def describe(self, change: Change) -> dict[str, str]:
        """Return the diff of a change, without secrets and without the content of another author."""
        file = self._files[change.path]
        before, after = change.before.data.decode() if change.before else "", file.content or ""
        if file.secret:
            before, after = mask_values(before), mask_values(after)
            # Show that a value has changed without showing the value.
            after += "# A value has changed.\n" if before == after else ""
        # A unit that the operator wrote has another header, and may have secrets in any form.
        is_other_unit = file.path.endswith(".service") and before.split("\n")[0] not in ("", after.split("\n")[0])
        is_foreign = change.before and change.before.uid not in (-1, os.geteuid())
        return build_diff(file.path, NOT_OURS if is_foreign or is_other_unit else before, after)

    def validate(self, check_mode: bool = False) -> bool:
        """Validate configuration and unit in a temporary directory; return False if Fluent Bit is not installed.

        A warning counts as an error. After a warning about an option, Fluent Bit would use the option's default, such
        as giving up after one retry.

        Args:
            check_mode: whether this is check mode, in which the package may not be installed yet.

        Raises LogsError.
        """
        if not os.path.isfile(self._binary):
            # Skip the validation of the unit too: systemd rejects a unit whose program does not exist.
            if self._service and not check_mode:
                raise LogsError(
                    f"{self._binary} does not exist, but the systemd unit needs it. Install Fluent Bit 5.1 or newer, "
                    "set fluent_bit_install so that the role installs it, or set fluent_bit_binary to its path. "
                    "Nothing was changed."
                )
            return False
        with validation_directory("custodes-fluent-bit-", LogsError) as directory:
            copies = {f"{directory}/{os.path.basename(file.path)}": file.content for file in self._files_to_validate}
            for path, content in copies.items():
                put(path, Content((content or "").encode(), 0o600))
            self._validate_units([path for path, content in copies.items() if path.endswith(".service") and content])
            return self._dry_run(next(iter(copies)), directory)

    def _dry_run(self, config: str, directory: str) -> bool:
        code, output = self._run([self._binary, "--dry-run", "-c", config], self._secrets)
        messages = [match.replace(f"{directory}/", "") for match in _MESSAGE.findall(output)]
        if code == 0 and not messages:
            return True
        if any("unknown configuration property 'rotate" in message for message in messages):
            messages.append("Rotation of the local file needs Fluent Bit 5.1 or newer. Upgrade Fluent Bit.")
        reason = " ".join(messages)[-1500:] or output.strip()[-500:]
        raise LogsError(
            f"{self._binary} --dry-run rejects {self._files_to_validate[0].path}: {reason} Nothing was changed."
        )

    def _validate_units(self, units: Sequence[str]) -> None:
        if not units:
            return
        code, output = self._run(["systemd-analyze", "verify", "--man=no", *units], {"SYSTEMD_LOG_COLOR": "0"})
        ignored = [line for line in output.splitlines() if any(unit in line for unit in units) and "ignoring" in line]
        # An older systemd ignores options that it does not know. That is not an error in the unit.
        ignored = [line for line in ignored if "Unknown" not in line]
        if code != 0 or ignored:
            raise LogsError(f"systemd rejects the unit: {(' '.join(ignored) or output)[-1000:]} Nothing was changed.")

    def install(self, changes: Sequence[Change], *, reload_unit: bool = False) -> None:
        """Write the files, restart the service, and wait until it is up. On failure, roll back.

        The rollback restores the files. It restarts the service if it was running before, and stops it otherwise.
        It also disables the service if it was not enabled before. With `reload_unit`, systemd reads the unit again
        although it has not changed, and so forgets a drop-in that was removed.

        Raises LogsError.
        """
        before = self._read_unit_properties("ActiveState", "UnitFileState")
        try:
            with _as_logs_error():
                for path in (change.path for change in changes if change.after):
                    _make_parent(path)
                apply_changes(changes)
            if reload_unit:
                self._systemctl("daemon-reload")
            self._restart(changes)
        except LogsError as error:
            error.args = (f"{error} The previous files were restored, and {self._roll_back(changes, before)}.",)
            raise

    def _roll_back(self, changes: Sequence[Change], before: Mapping[str, str]) -> str:
        """Restore the files and the state of the service; return what happened to the service. Raises LogsError."""
        was_running = before.get("ActiveState") in ("active", "activating", "reloading")
        enabled = before.get("UnitFileState") == "enabled"
        if self._service and not was_running:
            self._try_systemctl("stop")
        if self._service and not enabled:
            # Disable the service before the files are restored, because systemctl disable needs the unit file.
            self._try_systemctl("disable")
        with _as_logs_error():
            roll_back(changes, require_owner=False)
        if not self._service:
            return "nothing was restarted"
        # Without a daemon-reload, systemd keeps using the removed unit, even if a package's unit has the same name.
        with suppress(LogsError):
            self._systemctl("daemon-reload")
        if enabled and self._has_unit_change(changes):
            self._try_systemctl("reenable")
        if not was_running:
            return "the service, which was not running before, was stopped" + ("" if enabled else " and disabled")
        restart_error = self._try_systemctl("restart")
        if restart_error:
            return f"the service, which was running before, does not start with them either. Repair it: {restart_error}"
        return "the service was restarted with them"

    def _try_systemctl(self, verb: str) -> str:
        """Run systemctl for the service; return the error, or "" on success."""
        try:
            self._systemctl(verb, self._service or "")
        except LogsError as error:
            return str(error)
        return ""

    def needs_restart(self) -> bool:
        """Return whether the service is not running, is disabled, or was started before its files last changed."""
        if not self._service:
            return False
        state = self._read_unit_properties("ActiveState", "UnitFileState", "ActiveEnterTimestampMonotonic")
        if state.get("ActiveState") != "active" or state.get("UnitFileState") != "enabled":
            return True
        age = time.clock_gettime(time.CLOCK_MONOTONIC) - int(state.get("ActiveEnterTimestampMonotonic") or 0) / 1e6
        last_modified = max(os.stat(path).st_mtime for path, file in self._files.items() if file.content is not None)
        return last_modified > time.time() - age

    def uninstall(self, changes: Sequence[Change]) -> None:
        """Stop the service and remove the files. Keep the queues and the local log file. Raises LogsError."""
        if self._service:
            with suppress(LogsError):
                self._systemctl("disable", "--now", self._service)
        with _as_logs_error():
            apply_changes(changes)
        if self._service:
            self._reload(changes)

    def _restart(self, changes: Sequence[Change]) -> None:
        if not self._service:
            return
        self._reload(changes)
        self._systemctl("enable", self._service)
        self._systemctl("restart", self._service)
        for _attempt in attempts(STARTUP_TIMEOUT, POLL_SECONDS, self._sleep, self._monotonic):
            if self._ready() and self._systemctl("show", "--property=ActiveState", self._service).endswith("=active"):
                return
        raise LogsError(
            f"{self._service} was restarted, but does not serve metrics for both outputs after "
            f"{STARTUP_TIMEOUT:g} seconds. Its journal ends with: {read_last_run(self._run, self._service)[-1000:]}"
        )

    def _reload(self, changes: Sequence[Change]) -> None:
        if self._has_unit_change(changes):
            self._systemctl("daemon-reload")

    @staticmethod
    def _has_unit_change(changes: Sequence[Change]) -> bool:
        return any(change.path.endswith(".service") for change in changes)

    def _read_unit_properties(self, *properties: str) -> dict[str, str]:
        """Return the service's systemd properties by name, or {} if no service is managed."""
        if not self._service:
            return {}
        output = self._systemctl("show", f"--property={','.join(properties)}", self._service)
        return dict(line.split("=", 1) for line in output.splitlines() if "=" in line)

    def _systemctl(self, *arguments: str) -> str:
        code, output = self._run(["systemctl", *arguments], {})
        if code != 0:
            raise LogsError(f"systemctl {' '.join(arguments)} failed: {output.strip()[-1000:]}")
        return output.strip()


def _make_parent(path: str) -> None:
    try:
        make_directory(os.path.dirname(path), 0o755)
    except OSError as error:
        raise LogsError(f"Cannot write {path}: {explain(error)}.") from error


@contextmanager
def _as_logs_error() -> Iterator[None]:
    try:
        yield
    except FileError as error:
        raise LogsError(str(error)) from error
