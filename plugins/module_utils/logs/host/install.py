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
from contextlib import contextmanager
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
from ...base.host.commands import Runner
from ...base.host.staging import staging_directory
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...base.untrusted import MAX_BYTES
from ...base.waiting import attempts
from ...net import http_api, transport
from ..config.outputs import PRIMARY, SECONDARY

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
        run: Runner,
        ready: ReadinessProbe,
        root: str = "/",
        sleep: Callable[[float], None] = time.sleep,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._files = {os.path.join(root, file.path.lstrip("/")): file for file in files}
        self._files_to_validate = files_to_validate
        self._binary, self._secrets, self._service = binary, secrets, service
        self._run, self._systemd, self._ready = run, Systemd(run, LogsError), ready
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
        copies = {os.path.basename(file.path): file.content for file in self._files_to_validate}
        units = [name for name, content in copies.items() if name.endswith(".service") and content]
        place = staging_directory("fluent-bit", LogsError) if units else validation_directory("custodes-", LogsError)
        with place as directory:
            for name, content in copies.items():
                put(f"{directory}/{name}", Content((content or "").encode(), 0o600))
            if units:
                self._systemd.verify(directory, units)
            return self._dry_run(f"{directory}/{next(iter(copies))}", directory)

    def _dry_run(self, config: str, directory: str) -> bool:
        result = self._run([self._binary, "--dry-run", "-c", config], self._secrets)
        messages = [match.replace(f"{directory}/", "") for match in _MESSAGE.findall(result.output)]
        if result.status == 0 and not messages:
            return True
        if any("unknown configuration property 'rotate" in message for message in messages):
            messages.append("Rotation of the local file needs Fluent Bit 5.1 or newer. Upgrade Fluent Bit.")
        reason = " ".join(messages)[-1500:] or result.reason
        raise LogsError(
            f"{self._binary} --dry-run rejects {self._files_to_validate[0].path}: {reason} Nothing was changed."
        )

    def install(self, changes: Sequence[Change], *, reload_unit: bool = False) -> None:
        """Write the files, restart the service, and wait until it is up. On failure, roll back.

        The rollback restores the files. It restarts the service if it was running before, and stops it otherwise.
        It also disables the service if it was not enabled before. With `reload_unit`, systemd reads the unit again
        although it has not changed, and so forgets a drop-in that was removed.

        Raises LogsError.
        """
        before = self._systemd.read(self._service) if self._service else Unit()
        try:
            with _as_logs_error():
                for path in (change.path for change in changes if change.after):
                    _make_parent(path)
                apply_changes(changes)
            if reload_unit:
                self._systemd.require("daemon-reload")
            self._restart(changes)
        except LogsError as error:
            error.args = (f"{error} The previous files were restored, and {self._roll_back(changes, before)}.",)
            raise

    def _roll_back(self, changes: Sequence[Change], before: Unit) -> str:
        """Restore the files and the state of the service; return what happened to the service. Raises LogsError."""
        was_running, enabled = before.is_started, before.is_enabled
        if self._service and not was_running:
            self._systemd.attempt("stop", self._service)
        if self._service and not enabled:
            # Disable the service before the files are restored, because systemctl disable needs the unit file.
            self._systemd.attempt("disable", self._service)
        with _as_logs_error():
            roll_back(changes, require_owner=False)
        if not self._service:
            return "nothing was restarted"
        # Without a daemon-reload, systemd keeps using the removed unit, even if a package's unit has the same name.
        self._systemd.attempt("daemon-reload")
        if enabled and self._has_unit_change(changes):
            self._systemd.attempt("reenable", self._service)
        if not was_running:
            return "the service, which was not running before, was stopped" + ("" if enabled else " and disabled")
        result = self._systemd.attempt("restart", self._service)
        if result.status:
            return f"the service, which was running before, does not start with them either. Repair it: {result.reason}"
        return "the service was restarted with them"

    def needs_restart(self) -> bool:
        """Return whether the service is not running, is disabled, or was started before its files last changed."""
        if not self._service:
            return False
        state = self._systemd.read(self._service)
        if not (state.is_active and state.is_enabled):
            return True
        age = time.clock_gettime(time.CLOCK_MONOTONIC) - int(state.get("ActiveEnterTimestampMonotonic") or 0) / 1e6
        last_modified = max(os.stat(path).st_mtime for path, file in self._files.items() if file.content is not None)
        return last_modified > time.time() - age

    def uninstall(self, changes: Sequence[Change]) -> None:
        """Stop the service and remove the files. Keep the queues and the local log file. Raises LogsError."""
        if self._service:
            self._systemd.attempt("disable --now", self._service)
        with _as_logs_error():
            apply_changes(changes)
        if self._service:
            self._reload(changes)

    def _restart(self, changes: Sequence[Change]) -> None:
        if not self._service:
            return
        self._reload(changes)
        self._systemd.require("enable", self._service)
        self._systemd.require("restart", self._service)
        for _attempt in attempts(STARTUP_TIMEOUT, POLL_SECONDS, self._sleep, self._monotonic):
            if self._ready() and self._systemd.read(self._service).is_active:
                return
        journal = self._systemd.read_last_run(self._service)
        raise LogsError(
            f"{self._service} was restarted, but does not serve metrics for both outputs after "
            f"{STARTUP_TIMEOUT:g} seconds. Its journal ends with: {journal[-1000:]}"
        )

    def _reload(self, changes: Sequence[Change]) -> None:
        if self._has_unit_change(changes):
            self._systemd.require("daemon-reload")

    @staticmethod
    def _has_unit_change(changes: Sequence[Change]) -> bool:
        return any(change.path.endswith(".service") for change in changes)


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
