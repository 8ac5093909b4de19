# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inject a fault on a host, confirm that it is in effect, and roll it back.

Before the fault is injected, a rollback timer is started on the host: a transient systemd timer, or a background
process on hosts without systemd. The timer rolls the fault back after a time limit, even if the controller fails.
The drill_fault module writes NAME.json to the state directory, and the timer writes NAME.rolled-back.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, Optional

from ..command_output import hide_in_output
from ..host.files import FileError, explain, is_refusal, parse_json, read_at_most, write_json
from ..host.paths import open_private_directory, remove_file
from ..host.untrusted import MAX_BYTES
from ..redaction import describe_command
from .errors import DrillError
from .times import format_timestamp

DIRECTORY = Path("/run/custodes-drill")
SYSTEMD = Path("/run/systemd/system")
"""This directory exists if systemd is the init system. Source: sd_booted(3)."""
_NAME = re.compile(r"[a-z][a-z0-9-]{0,40}\Z")
_POLL_SECONDS = 0.2
_TIMEOUT = 120.0

# Run the rollback command, up to 10 times, and write the time of the rollback to a file.
_ROLLBACK_SCRIPT = (
    'file=$1; shift; for attempt in 1 2 3 4 5 6 7 8 9 10; do if "$@"; then '
    'date -u +%Y-%m-%dT%H:%M:%S.000Z >"$file.new" && mv "$file.new" "$file"; exit; fi; sleep 5; done; exit 1'
)
_DELAYED_ROLLBACK_SCRIPT = f'sleep "$1"; shift; {_ROLLBACK_SCRIPT}'
_ENVIRONMENT = ("HOME", "PATH", "KUBECONFIG")
"""Environment variables that the rollback command needs. A transient systemd service does not inherit them."""

Run = Callable[[Sequence[str]], tuple[int, str]]
"""Run a command and return its exit status and its output."""


@dataclass(frozen=True)
class Fault:
    """The commands of a fault.

    Attributes:
        name: lower-case letters, digits and ``-``.
        description: shown in the record, such as ``systemctl stop loki.service``.
        inject: command that injects the fault.
        rollback: command that rolls the fault back.
        check: command that succeeds while the service is healthy, and fails while the fault is in effect.
    """

    name: str
    description: str
    inject: Sequence[str]
    rollback: Sequence[str]
    check: Sequence[str]


def systemd_fault(name: str, unit: str) -> Fault:
    """Return the fault that stops a systemd unit."""
    return Fault(
        name,
        f"systemctl stop {unit}",
        ["systemctl", "stop", unit],
        ["systemctl", "start", unit],
        ["systemctl", "is-active", unit],
    )


def kubernetes_fault(name: str, workload: str, namespace: str, replicas: int, kubectl: Sequence[str]) -> Fault:
    """Return the fault that scales a Deployment or StatefulSet to 0 replicas.

    Args:
        workload: kind and name, such as ``statefulset/loki``.
        replicas: number of replicas after the rollback.
        kubectl: kubectl with its global options.
    """
    base = [*kubectl, "--namespace", namespace]
    return Fault(
        name,
        f"kubectl scale {workload} in {namespace} to 0 replicas",
        [*base, "scale", workload, "--replicas=0"],
        [*base, "scale", workload, f"--replicas={replicas}"],
        [*base, "wait", workload, f"--for=jsonpath={{.status.readyReplicas}}={replicas}", "--timeout=1s"],
    )


def desired_replicas(
    run: Run, workload: str, namespace: str, kubectl: Sequence[str], state: Optional[Mapping[str, Any]] = None
) -> int:
    """Return the desired number of replicas of a workload.

    Args:
        state: state of an injected fault, from `FaultInjector.state`. It contains the original replica count.

    Raises:
        DrillError: kubectl fails.
    """
    if state is not None and state["rollback"][-1].startswith("--replicas="):
        return int(state["rollback"][-1].partition("=")[2])
    argv = [*kubectl, "--namespace", namespace, "get", workload, "-o", "jsonpath={.spec.replicas}"]
    status, output = run(argv)
    if status != 0 or not output.strip().isdigit():
        raise DrillError(
            f"Cannot read the replica count of {workload} in {namespace}: {_describe_failure(argv, status, output)}"
        )
    return int(output)


def run_command(argv: Sequence[str]) -> tuple[int, str]:
    """Run a command, with a timeout of two minutes."""
    try:
        process = subprocess.run(
            list(argv),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=_TIMEOUT,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return 124, f"timeout after {_TIMEOUT:g} s"
    except OSError as error:
        return 127, explain(error)
    return process.returncode, process.stdout.decode(errors="replace")


class FaultInjector:
    """Inject and roll back the faults of one host.

    Args:
        directory: directory for the state of the injected faults. It is in /run, so a reboot deletes it.
        run, now, sleep: dependencies that tests can replace.
        systemd: whether systemd is the init system. If None, this is detected automatically.
    """

    def __init__(
        self,
        directory: Path = DIRECTORY,
        run: Run = run_command,
        now: Callable[[], datetime] = lambda: datetime.now(timezone.utc),
        sleep: Callable[[float], None] = time.sleep,
        systemd: Optional[bool] = None,
    ) -> None:
        self._directory = directory
        self._run = run
        self._now = now
        self._sleep = sleep
        self._systemd = SYSTEMD.is_dir() if systemd is None else systemd

    def inject(self, fault: Fault, rollback_after: float, wait: float) -> dict[str, Any]:
        """Start the rollback timer, inject the fault, and wait until it is in effect.

        Args:
            rollback_after: seconds until the rollback timer rolls the fault back.
            wait: seconds to wait for the fault to take effect. On timeout, the fault is rolled back immediately.

        Returns:
            A dict with ``changed`` and ``fault``. ``fault`` has the format that the drill record uses.

        Raises:
            DrillError: the service is not healthy, the timer cannot be started, or the fault is not in effect in time.
            FileError: the state cannot be written.
        """
        _check_name(fault.name)
        saved_state = self.state(fault.name)
        if saved_state is not None:
            if saved_state["rollback"] != list(fault.rollback):
                raise DrillError(
                    f"Nothing was injected: another fault named {fault.name} is active on this host: "
                    f"{saved_state['description']}. Roll it back first, with state: rolled_back."
                )
            if self.is_active(fault) and not self._timer_file(fault.name).exists():
                return {"changed": False, "fault": _build_result(saved_state)}
            self.roll_back(fault, wait)
        self.check(fault)
        state: dict[str, Any] = {"description": fault.description, "rollback": list(fault.rollback)}
        self._delete_state(fault.name)
        self._write_state(fault.name, state)
        self._start_timer(fault, rollback_after, state)
        state["injected_at"] = format_timestamp(self._now())
        self._write_state(fault.name, state)
        status, output = self._run(fault.inject)
        if status != 0 or not self._wait(lambda: self.is_active(fault), wait):
            reason = (
                _describe_failure(fault.inject, status, output)
                if status != 0
                else f"'{describe_command(fault.check)}' still succeeds after {wait:g} s."
            )
            self.roll_back(fault, wait)
            raise DrillError(f"The fault had no effect and was rolled back: {reason}")
        state["confirmed_at"] = format_timestamp(self._now())
        self._write_state(fault.name, state)
        return {"changed": True, "fault": _build_result(state)}

    def check(self, fault: Fault) -> None:
        """Check that the service is healthy, so that the fault can be injected. Change nothing.

        Raises:
            DrillError: the check command of the fault fails.
        """
        _check_name(fault.name)
        status, output = self._run(fault.check)
        if status != 0:
            raise DrillError(
                f"Nothing was injected: {_describe_failure(fault.check, status, output)} This check must succeed "
                "before a drill. Repair the service, then run the drill again."
            )

    def roll_back(self, fault: Fault, wait: float) -> dict[str, Any]:
        """Roll the fault back, wait until the service is healthy, and stop the rollback timer.

        In the result, ``rolled_back_by`` is normally ``drill``. It is ``timer`` if the rollback timer ran first, and
        ``other`` if the service recovered before either the drill or the timer rolled the fault back.

        Raises:
            DrillError: the rollback fails. The rollback timer stays active.
            FileError: the state cannot be read.
        """
        _check_name(fault.name)
        state = self.state(fault.name)
        if state is None:
            return {"changed": False, "fault": None}
        timer_file = self._timer_file(fault.name)
        was_active = timer_file.exists() or self.is_active(fault)
        # Run the rollback command of the injected fault, even if the options have changed since. After the timer has
        # run, a second rollback does no harm.
        status, output = self._run(state["rollback"])
        # Many rollback commands fail if there is nothing to roll back, so ignore a failure if the service is healthy.
        if status != 0 and self.is_active(fault):
            raise DrillError(
                f"Cannot roll back the fault: {_describe_failure(state['rollback'], status, output)} The fault is "
                "still active. The rollback timer on this host will retry. To roll back manually: "
                f"{describe_command(state['rollback'])} (the complete command is in {self._state_file(fault.name)})."
            )
        if timer_file.exists():
            state.update(rolled_back_at=timer_file.read_text().strip(), rolled_back_by="timer")
        else:
            state.update(
                rolled_back_at=format_timestamp(self._now()), rolled_back_by="drill" if was_active else "other"
            )
        if not self._wait(lambda: self._run(fault.check)[0] == 0, wait):
            raise DrillError(
                f"The service is not healthy after the rollback: '{describe_command(state['rollback'])}' was run, and "
                f"'{describe_command(fault.check)}' still fails after {wait:g} s. Check the service log."
            )
        self._stop_timer(fault.name, state)
        self._delete_state(fault.name)
        return {"changed": True, "fault": _build_result(state)}

    def is_active(self, fault: Fault) -> bool:
        """Return whether the fault is in effect, which means that its check command fails."""
        return self._run(fault.check)[0] != 0

    def _wait(self, condition: Callable[[], bool], seconds: float) -> bool:
        started = self._now()
        while not condition():
            if (self._now() - started).total_seconds() >= seconds:
                return False
            self._sleep(_POLL_SECONDS)
        return True

    def _start_timer(self, fault: Fault, seconds: float, state: dict[str, Any]) -> None:
        file = str(self._timer_file(fault.name))
        if self._systemd:
            unit = _get_unit_name(fault.name)
            argv = ["systemd-run", "--quiet", f"--unit={unit}", f"--on-active={seconds:g}"]
            argv += ["--timer-property=AccuracySec=1s", "--collect"]
            # By default, the description is the command line, which systemd would write to the journal.
            argv += [f"--description=Rollback of the drill fault {fault.name}"]
            argv += [f"--setenv={name}={os.environ[name]}" for name in _ENVIRONMENT if name in os.environ]
            # systemd expands variables in the command, so each literal $ must be written as $$.
            argv += [
                "/bin/sh",
                "-c",
                _ROLLBACK_SCRIPT,
                "sh",
                file,
                *(word.replace("$", "$$") for word in fault.rollback),
            ]
            status, output = self._run(argv)
            if status != 0:
                self._delete_state(fault.name)
                raise DrillError(
                    "Nothing was injected: cannot start the rollback timer. "
                    f"{_describe_failure(argv[:4], status, output)}"
                )
            return
        try:
            process = subprocess.Popen(
                ["/bin/sh", "-c", _DELAYED_ROLLBACK_SCRIPT, "sh", f"{seconds:g}", file, *fault.rollback],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )
        except OSError as error:
            self._delete_state(fault.name)
            raise DrillError(f"Nothing was injected: cannot start the rollback timer: {explain(error)}.") from error
        state.update(timer_pid=process.pid, timer_started=_read_start_time(process.pid))

    def _stop_timer(self, name: str, state: dict[str, Any]) -> None:
        if self._systemd:
            self._run(["systemctl", "stop", f"{_get_unit_name(name)}.timer"])
            return
        pid, started = state.get("timer_pid"), state.get("timer_started")
        if pid and started and _read_start_time(pid) == started:
            # The shell has its own session, so the signal also terminates its sleep command.
            os.killpg(pid, signal.SIGTERM)

    def _state_file(self, name: str) -> Path:
        return self._directory / f"{name}.json"

    def _timer_file(self, name: str) -> Path:
        return self._directory / f"{name}.rolled-back"

    def state(self, name: str) -> Optional[dict[str, Any]]:
        """Return the state of an injected fault, or None if no fault of this name is injected.

        Raises:
            FileError: the state cannot be read, or another user could have written its rollback command.
        """
        path = self._state_file(name)
        try:
            with open_private_directory(self._directory) as directory:
                directory.check_private(path.name)
                with directory.read(path.name) as file:
                    return parse_json(read_at_most(file, MAX_BYTES), path)
        except FileNotFoundError:
            return None
        except OSError as error:
            raise self._directory_error("read the state in", error) from error

    def _directory_error(self, action: str, error: OSError) -> FileError:
        advice = (
            "The state file contains the rollback command, so another user who changes the file could run any command "
            "as this user. Use a directory that no other user can write to or replace."
            if is_refusal(error)
            else "Set `become: true`."
        )
        return FileError(f"Cannot {action} {self._directory}: {explain(error)}. {advice}")

    def _write_state(self, name: str, state: dict[str, Any]) -> None:
        try:
            # The rollback timer later writes to this directory by name, which is safe only in a private directory.
            with open_private_directory(self._directory, create=True):
                pass
        except OSError as error:
            raise self._directory_error("create", error) from error
        write_json(self._state_file(name), state)

    def _delete_state(self, name: str) -> None:
        remove_file(self._state_file(name))
        remove_file(self._timer_file(name))


def _check_name(name: str) -> None:
    if not _NAME.match(name):
        raise DrillError(
            f"{name!r:.60} is not a valid fault name. Use lower-case letters, digits and hyphens, at most 41 "
            "characters."
        )


def _get_unit_name(name: str) -> str:
    return f"custodes-drill-{name}-rollback"


def _read_start_time(pid: int) -> Optional[str]:
    """Return the start time of a process, which is used to detect PID reuse."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    except (OSError, IndexError):
        return None


def _build_result(state: dict[str, Any]) -> dict[str, Any]:
    keys = ("description", "injected_at", "confirmed_at", "rolled_back_at", "rolled_back_by")
    return {key: state.get(key) for key in keys}


def _describe_failure(argv: Sequence[str], status: int, output: str) -> str:
    # Hide the secrets before shortening the text, because Redactor does not recognize a truncated secret.
    text = hide_in_output(output[:16384], {"command": argv})
    text = " ".join(text.split())[:300]
    return f"'{describe_command(argv)}' failed with status {status}{': ' + text.rstrip('.') if text else ''}."
