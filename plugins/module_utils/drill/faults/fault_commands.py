# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Define a fault by its commands, and run them."""

from __future__ import annotations

import os
import shlex
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, ClassVar

from ...base.errors import DrillError
from ...base.hiding.command_output import hide_in_output
from ...base.hiding.redaction import describe_command
from ...base.host.commands import Runner, run_program
from ...base.text import shorten_output

FAULT_TYPES = ("unreachable", "systemd_unit", "kubernetes", "commands")
TIMEOUT = 120
"""Seconds that one command may run."""
REPAIR_FIRST = "This check must succeed before a drill. Repair the service, then run the drill again."


run_command = partial(run_program, timeout=TIMEOUT)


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

    NOT_IN_EFFECT: ClassVar[str] = "The fault had no effect"

    def prepare(self, run: Runner, _like_timer: Sequence[str]) -> Fault:
        """Return the fault to inject, and change nothing. Raises DrillError if it cannot work, or is not safe."""
        for program in (self.inject[0], self.rollback[0]):
            if os.path.isabs(program) and not os.access(program, os.X_OK):
                raise DrillError(f"{program} is not an executable file on this host. Install it, or correct the fault.")
        problem = self.why_unhealthy(run)
        if problem:
            raise DrillError(f"{problem} {REPAIR_FIRST}")
        return self

    def why_unhealthy(self, run: Runner) -> str:
        """Return the reason why the service is not known to be healthy, or an empty string."""
        return self.execute(run, self.check)

    def why_inactive(self, run: Runner) -> str:
        """Return the reason why the fault is not in effect, or an empty string. Raises DrillError if it is unknown."""
        return "" if run(self.check).status else f"'{self.show(self.check)}' still succeeds."

    def undo(self, run: Runner) -> str:
        """Try the rollback once. Return the reason for a failure, or an empty string."""
        if reset := self._reset_command:
            run(reset)
        problem = self.execute(run, self.rollback)
        # Many rollback commands fail if there is nothing to roll back, so ignore a failure if the service is healthy.
        return problem if problem and self.why_unhealthy(run) else ""

    def format_rollback(self) -> str:
        """Return one shell command that does what `undo` does."""
        rollback = shlex.join(self.rollback)
        if reset := self._reset_command:
            return shlex.join(["/bin/sh", "-c", f"{shlex.join(reset)}; exec {rollback}"])
        return rollback

    @property
    def _reset_command(self) -> list[str]:
        """The command that resets systemd's start limit before the rollback, or empty if that starts no unit.

        The packaged units of Vault allow three starts in 60 seconds. The command fails if systemd has unloaded the
        unit, which also resets the limit. It is not part of `rollback`, which identifies a fault in its state file.
        """
        starts_unit = list(self.rollback[:2]) in (["systemctl", "start"], ["systemctl", "restart"])
        return ["systemctl", "reset-failed", *self.rollback[2:]] if starts_unit else []

    def execute(self, run: Runner, argv: Sequence[str]) -> str:
        """Run a command. Return the reason for a failure, or an empty string."""
        result = run(argv)
        return describe_failure(argv, result.status, result.output) if result.status else ""

    def show(self, argv: Sequence[str]) -> str:
        """Return a command for a message."""
        return describe_command(argv)

    def is_same(self, other: Fault) -> bool:
        """Return whether both faults stop the same service."""
        if self._stops_one_unit:
            # The rollback of the injected fault also names the units that stopped with this one.
            return list(self.rollback) == list(other.rollback[:3])
        return list(self.rollback) == list(other.rollback)

    def also_starting(self, units: Sequence[str]) -> Fault:
        """Return the fault with a rollback that also starts `units`. A custom rollback stays unchanged.

        systemd stops the units that require a unit, but does not start them again with it.
        """
        if not self._stops_one_unit:
            return self
        return replace(self, rollback=[*self.rollback, *(unit for unit in units if unit != self.rollback[2])])

    @property
    def _stops_one_unit(self) -> bool:
        unit = list(self.inject[2:3])
        return list(self.inject) == ["systemctl", "stop", *unit] and list(self.rollback) == [
            "systemctl",
            "start",
            *unit,
        ]

    def to_state(self) -> dict[str, Any]:
        """Return the values that a later rollback needs."""
        return {"description": self.description, "rollback": list(self.rollback), "check": list(self.check)}


def systemd_fault(name: str, unit: str) -> Fault:
    """Return the fault that stops a systemd unit."""
    return Fault(
        name,
        f"systemctl stop {unit}",
        ["systemctl", "stop", unit],
        ["systemctl", "start", unit],
        ["systemctl", "is-active", unit],
    )


def describe_failure(argv: Sequence[str], status: int, output: str, shown: str = "") -> str:
    """Return a sentence about a failed command. `shown` is the command for the message, if it has no secrets."""
    # Hide the secrets before shortening the text, because Redactor does not recognize a truncated secret.
    text = shorten_output(hide_in_output(output, {"command": argv})).rstrip(".")
    return f"'{shown or describe_command(argv)}' failed with status {status}{': ' + text if text else ''}."
