# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inject a fault on a host, confirm that it is in effect, and roll it back.

Before the fault is injected, a rollback timer is started on the host: a transient systemd timer, or a background
process on hosts without systemd. The timer rolls the fault back after a time limit, even if the controller fails.
The injector writes NAME.json to the state directory, and the timer writes NAME.rolled-back.
If the fault has a stop condition, a watcher process rolls it back as soon as the condition is met,
and writes NAME.stopped.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import damaged_file_error, explain, is_refusal, parse_json, read_at_most, write_json
from ...base.disk.paths import open_private_directory, remove_file
from ...base.errors import DrillError, FileError, StoppedError
from ...base.host.commands import Runner
from ...base.times import format_exact_time
from ...base.untrusted import MAX_BYTES
from ...base.waiting import attempts
from ..history import earlier
from ..history.versions import SCHEMA_VERSION, check_version
from . import answers, watcher
from .affected import Affected, find_affected
from .fault_commands import Fault, run_command
from .kubernetes_fault import KubernetesFault, kubernetes_fault
from .rollback_timer import RollbackTimer
from .stop_condition import StopCondition

DIRECTORY = Path("/run/custodes-drill")
_NAME = re.compile(r"[a-z][a-z0-9-]{0,40}\Z")
_POLL_SECONDS = 0.2
_RETRY_SECONDS = 2.0
_WATCH_SECONDS = 1.0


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
        run: Runner = run_command,
        now: Callable[[], datetime] = lambda: datetime.now(timezone.utc),
        sleep: Callable[[float], None] = time.sleep,
        systemd: Optional[bool] = None,
    ) -> None:
        self._directory = directory
        self._run = run
        self._now = now
        self._sleep = sleep
        self._timer = RollbackTimer(run, systemd)

    def inject(
        self, fault: Fault, rollback_after: float, wait: float, condition: Optional[StopCondition] = None
    ) -> dict[str, Any]:
        """Start the rollback timer, inject the fault, and wait until it is in effect.

        Args:
            rollback_after: seconds until the rollback timer rolls the fault back.
            wait: seconds to wait for the fault to take effect. On timeout, the fault is rolled back immediately.
            condition: ends the fault early.

        Returns:
            A dict with ``changed`` and ``fault``. ``fault`` has the format that the drill record uses. If the stop
            condition is met before the fault is confirmed, the dict also has ``stop_reason``.

        Raises:
            DrillError: the service is not healthy, a Vault server could stay sealed, the timer cannot be started, or
                the fault is not in effect in time.
            FileError: the state cannot be written.
        """
        saved_state = self._state_if_active(fault)
        if saved_state is not None:
            return {"changed": False, "fault": _build_result(saved_state)}
        self.roll_back(fault, wait)
        fault, affected = self._prepare(fault)
        if condition:
            condition.start()
        state = {**fault.to_state(), "answers": answers.note_answers(affected)}
        self._delete_state(fault.name)
        self._write_state(fault.name, state)
        try:
            files = self._state_file(fault.name), self._timer_file(fault.name)
            state.update(self._timer.start(fault, rollback_after, *files))
        except DrillError as error:
            self._delete_state(fault.name)
            raise DrillError(f"Nothing was injected: {error}") from None
        state["injected_at"] = format_exact_time(self._now())
        self._write_state(fault.name, state)
        problem = fault.execute(self._run, fault.inject)
        if not problem and condition:
            problem = self._start_watcher(fault, state, condition)
        stop_file = self._stop_file(fault.name)
        if not problem:
            problem = self._wait(lambda run: "" if stop_file.exists() else fault.why_inactive(run), wait)
            problem = problem and f"After {wait:g} s, {problem}"
        if stop_file.exists():
            return {"changed": True, "fault": _build_result(state), "stop_reason": self._read(stop_file)["stop_reason"]}
        if problem:
            try:
                self.roll_back(fault, wait)
            except DrillError as error:
                raise DrillError(f"{error} Before the rollback, the fault was not confirmed: {problem}") from None
            raise DrillError(f"{fault.NOT_IN_EFFECT} and was rolled back: {problem}")
        state["confirmed_at"] = format_exact_time(self._now())
        self._write_state(fault.name, state)
        return {"changed": True, "fault": _build_result(state)}

    def would_inject(self, fault: Fault) -> bool:
        """Return whether `inject` would change something. Raises DrillError or FileError if it would refuse."""
        if self._state_if_active(fault) is not None:
            return False
        self.check(fault)
        existing = next(path for path in (self._directory, *self._directory.parents) if path.exists())
        if not os.access(existing, os.W_OK):
            raise FileError(f"Cannot create the state in {self._directory}: permission denied. Set `become: true`.")
        return True

    def check(self, fault: Fault) -> Fault:
        """Return the fault to inject, and change nothing. Raises DrillError if the fault cannot be injected."""
        return self._prepare(fault)[0]

    def _prepare(self, fault: Fault) -> tuple[Fault, Affected]:
        _check_name(fault.name)
        try:
            fault = fault.prepare(self._run, self._timer.command_prefix())
            # A workload stops nothing on this host, and its own `prepare` has read the seals in its pods.
            affected = Affected() if isinstance(fault, KubernetesFault) else find_affected(fault, self._run)
            return fault.also_starting(affected.active_units), affected
        except DrillError as error:
            raise DrillError(f"Nothing was injected: {error}") from None

    def roll_back(self, fault: Fault, wait: float) -> dict[str, Any]:
        """Roll the fault back, wait until the service answers as it did before, and stop the rollback timer.

        In the result, ``rolled_back_by`` is normally ``drill``. It is ``timer`` if the rollback timer ran first, and
        ``other`` if the service recovered before either the drill or the timer rolled the fault back. It is
        ``stop_condition`` if the watcher ran first. The result has a ``stop_reason`` if the drill must not continue.

        Raises:
            DrillError: the rollback fails. The rollback timer stays active.
            FileError: the state cannot be read.
        """
        _check_name(fault.name)
        fault = replace(fault, name=self.stored_name(fault.name))
        state = self.state(fault.name)
        if state is None:
            return {"changed": False, "fault": None}
        # Roll back and check the injected fault, even if the options have changed since.
        fault = _restore(fault, state)
        self._collect_watcher(fault.name, state)
        if "stop_reason" not in state:
            return self._roll_back(fault, state, wait)
        try:
            return {**self._roll_back(fault, state, wait), "stop_reason": state["stop_reason"]}
        except DrillError as error:
            raise _mark_failed_rollback(
                StoppedError(f"{error} The stop condition is met: {state['stop_reason']}.")
            ) from None

    def _start_watcher(self, fault: Fault, state: dict[str, Any], condition: StopCondition) -> str:
        """Return the reason why the watcher cannot start, or an empty string."""
        try:
            state.update(watcher.start(lambda: self._watch(fault, state, condition)))
        except OSError as error:
            return f"Cannot start the process that checks the stop condition: {explain(error)}."
        self._write_state(fault.name, state)
        return ""

    def _watch(self, fault: Fault, state: Mapping[str, Any], condition: StopCondition) -> None:
        def is_injected() -> bool:
            return self._state_file(fault.name).exists() and not self._timer_file(fault.name).exists()

        while is_injected() and not (reason := condition.poll()):
            self._sleep(_WATCH_SECONDS)
        if not is_injected():
            return
        # A full disk must not prevent the rollback.
        with suppress(FileError):
            write_json(self._stop_file(fault.name), {"stop_reason": reason})
        while fault.undo(self._run):
            self._sleep(_RETRY_SECONDS)
            if not is_injected():
                return
        self._timer.stop(fault.name, state)
        result = {"rolled_back_at": format_exact_time(self._now()), "rolled_back_by": "stop_condition"}
        write_json(self._stop_file(fault.name), {"stop_reason": reason, **result})

    def _collect_watcher(self, name: str, state: dict[str, Any]) -> None:
        """Add the watcher's result to the state. End the watcher, unless it is rolling the fault back."""
        if "watcher_pid" not in state:
            return
        stop_file = self._stop_file(name)
        if not stop_file.exists():
            if not watcher.stop(state) and not self._timer_file(name).exists():
                state["stop_reason"] = "the process that checks the alerts during the fault has ended unexpectedly"
            del state["watcher_pid"]
            # The state remains for the next attempt if the rollback fails. A full disk must not prevent the rollback.
            with suppress(FileError):
                self._write_state(name, state)
        if stop_file.exists():
            state.update(self._read(stop_file))

    def _roll_back(self, fault: Fault, state: dict[str, Any], wait: float) -> dict[str, Any]:
        rolled_back_by = "stop_condition" if self._stop_file(fault.name).exists() else "drill"
        with suppress(DrillError):
            if rolled_back_by == "drill" and "confirmed_at" in state and fault.why_inactive(self._run):
                rolled_back_by = "other"
        timer_file = self._timer_file(fault.name)
        problem = self._wait(fault.undo, wait, _RETRY_SECONDS)
        if problem:
            timer = "has already run" if timer_file.exists() else "stays active, and retries until it succeeds"
            message = (
                f"Cannot roll back the fault within {wait:g} s: {problem} The fault may still be active. The rollback "
                f"timer on this host {timer}. To roll back manually: {fault.show(fault.rollback)} (the complete "
                f"command is in {self._state_file(fault.name)})."
            )
            raise _mark_failed_rollback(DrillError(message))
        if "rolled_back_by" not in state:
            state.update(rolled_back_at=format_exact_time(self._now()), rolled_back_by=rolled_back_by)
            if timer_file.exists():
                state.update(rolled_back_at=timer_file.read_text().strip(), rolled_back_by="timer")
        # The state of an earlier release has no answers.
        before = state.get("answers", {})
        problem = self._wait(lambda run: fault.why_unhealthy(run) or answers.why_different(run, before), wait)
        if problem:
            # Otherwise, the next attempt would attribute the rollback to another tool.
            self._write_state(fault.name, state)
            message = (
                f"The service is not healthy after the rollback: '{fault.show(fault.rollback)}' was run. After "
                f"{wait:g} s, {problem} Check the service log, and repair the service. If it only needs more time, "
                "increase the wait option (dr_drill_fault_wait)."
            )
            raise _mark_failed_rollback(DrillError(message))
        self._timer.stop(fault.name, state)
        watcher.stop(state)
        self._delete_state(fault.name)
        return {"changed": True, "fault": _build_result(state)}

    def _state_if_active(self, fault: Fault) -> Optional[dict[str, Any]]:
        """Return the state of the fault if it is confirmed and still in effect. Raises DrillError."""
        _check_name(fault.name)
        state = self.state(fault.name)
        if state is None:
            return None
        injected = _restore(fault, state)
        if not fault.is_same(injected):
            raise DrillError(
                f"Nothing was injected: another fault named {fault.name} is active on this host: "
                f"{state['description']}. Roll it back first, with state: rolled_back."
            )
        if "confirmed_at" not in state or "rolled_back_at" in state or self._timer_file(fault.name).exists():
            return None
        try:
            return None if injected.why_inactive(self._run) else state
        except DrillError as error:
            raise DrillError(f"Cannot check the injected fault: {error} Nothing was changed.") from None

    def _wait(self, find_problem: Callable[[Runner], str], seconds: float, pause: float = _POLL_SECONDS) -> str:
        """Return an empty string as soon as there is no problem, or the last problem after `seconds`."""
        for _attempt in attempts(seconds, pause, self._sleep, lambda: self._now().timestamp()):
            try:
                problem = find_problem(self._run)
            except DrillError as error:
                problem = str(error)
            if not problem:
                break
        return problem

    def _state_file(self, name: str) -> Path:
        return self._directory / f"{name}.json"

    def _timer_file(self, name: str) -> Path:
        earlier_file = self._directory / f"{name}{earlier.TIMER_FILE_SUFFIX}"
        return earlier_file if earlier_file.exists() else self._directory / f"{name}.rolled-back"

    def _stop_file(self, name: str) -> Path:
        return self._directory / f"{name}.stopped"

    def state(self, name: str) -> Optional[dict[str, Any]]:
        """Return the state of an injected fault, or None if no fault of this name is injected.

        Raises:
            FileError: the state cannot be read, or another user could have written its rollback command.
        """
        file = self._state_file(name)
        state = self._read(file)
        if not state and not file.exists():
            return None
        check_version(state, file)
        state = earlier.upgrade_fault_state(name, state)
        if not {"description", "rollback"} <= state.keys():
            raise damaged_file_error(file, "it is not the state of a fault")
        return state

    def stored_name(self, name: str) -> str:
        """Return `name`, or the earlier name of that drill part if an earlier release left its fault behind."""
        for old, new in earlier.PART_NAMES.items():
            if new == name and self.state(name) is None and "timer_unit" in (self.state(old) or {}):
                return old
        return name

    def _read(self, path: Path) -> dict[str, Any]:
        try:
            with open_private_directory(self._directory) as directory:
                directory.check_private(path.name)
                with directory.read(path.name) as file:
                    return parse_json(read_at_most(file, MAX_BYTES), path)
        except FileNotFoundError:
            return {}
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
        write_json(self._state_file(name), {**state, "schema_version": SCHEMA_VERSION})

    def _delete_state(self, name: str) -> None:
        remove_file(self._state_file(name))
        remove_file(self._timer_file(name))
        remove_file(self._stop_file(name))


def _mark_failed_rollback(error: DrillError) -> DrillError:
    error.fields = {**error.fields, "rollback_failed": True}
    return error


def _check_name(name: str) -> None:
    if not _NAME.match(name):
        raise DrillError(
            f"{name!r:.60} is not a valid fault name. Use lower-case letters, digits and hyphens, at most 41 "
            "characters."
        )


def _restore(fault: Fault, state: Mapping[str, Any]) -> Fault:
    """Return the fault that was injected under the name of `fault`."""
    if "kubernetes" in state:
        return kubernetes_fault(fault.name, **state["kubernetes"])
    return Fault(fault.name, state["description"], (), state["rollback"], state.get("check", fault.check))


def _build_result(state: dict[str, Any]) -> dict[str, Any]:
    keys = ("description", "injected_at", "confirmed_at", "rolled_back_at", "rolled_back_by")
    return {key: state.get(key) for key in keys}
