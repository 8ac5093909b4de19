# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inject a fault on a host, and roll it back. docs/guides/drills.md#safety describes the safeguards."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Annotated, Any, Literal

from ...base.door.marks import FilePath, Flat, Seconds, on_host
from ...base.door.tasks import HostTask
from ...base.errors import DrillError
from ...base.hiding.redaction import Redactor, describe_command
from .fault import DIRECTORY, FaultInjector
from .fault_commands import FAULT_TYPES, Fault, systemd_fault
from .kubernetes_fault import kubernetes_fault
from .stop_condition import SPEC, StopCondition
from .unreachable_fault import unreachable_fault


@dataclass(frozen=True)
class Workload:
    """A Deployment or a StatefulSet, such as ``statefulset/loki``, that the fault scales to 0 replicas."""

    workload: str
    namespace: str
    kubeconfig: FilePath | None = None
    context: str | None = None


@dataclass(frozen=True)
class Commands:
    """The operator's own commands. `check` succeeds while the service is healthy, and `rollback` may run twice."""

    inject: Sequence[str]
    rollback: Sequence[str]
    check: Sequence[str]


@dataclass(frozen=True)
class Outage:
    """The name of a fault, which is unique on its host, and exactly one of FAULT_TYPES."""

    name: str
    unreachable: Sequence[str] | None = None
    systemd_unit: str | None = None
    kubernetes: Workload | None = None
    commands: Commands | None = None


@on_host
def ensure_fault(
    task: HostTask,
    outage: Flat[Outage],
    state: Literal["injected", "rolled_back"] = "injected",
    stop_condition: Annotated[dict[str, Any], {"options": SPEC}] | None = None,
    rollback_after: Seconds = 600.0,
    wait: Seconds = 60.0,
    directory: FilePath = str(DIRECTORY),
) -> dict[str, Any]:
    """Return the results of `FaultInjector`. In check mode, ``would_stop`` is why the stop condition is met now.

    A failure has ``stopped`` if the stop condition is met, and ``rollback_failed`` if the service may still be down.
    """
    injector = FaultInjector(Path(directory))
    fault = _build_fault(outage)
    if state == "rolled_back" and task.check_mode:
        return {"changed": injector.state(injector.stored_name(fault.name)) is not None, "fault": None}
    if state == "rolled_back":
        return injector.roll_back(fault, wait)
    workload = asdict(outage.kubernetes) if outage.kubernetes else None
    condition = StopCondition(stop_condition, workload) if stop_condition else None
    if not task.check_mode:
        return injector.inject(fault, rollback_after, wait, condition)
    prediction = {"would_stop": condition.describe_standing()} if condition else {}
    return {"changed": injector.would_inject(fault), "fault": None, **prediction}


def _build_fault(outage: Outage) -> Fault:
    given = [name for name in FAULT_TYPES if getattr(outage, name) is not None]
    if len(given) != 1:
        raise DrillError(
            f"Cannot use the fault: it needs exactly one of {', '.join(FAULT_TYPES)}. Nothing was changed."
        )
    if outage.systemd_unit:
        return systemd_fault(outage.name, outage.systemd_unit)
    if outage.kubernetes:
        return kubernetes_fault(outage.name, asdict(outage.kubernetes))
    if outage.commands:
        return _build_command_fault(outage.name, outage.commands)
    return unreachable_fault(outage.name, outage.unreachable or ())


def _build_command_fault(name: str, commands: Commands) -> Fault:
    if not (commands.inject and commands.rollback and commands.check):
        raise DrillError(
            "Cannot use the commands option: its inject, rollback and check commands must not be empty. "
            "Nothing was changed."
        )
    # The description is saved, and appears in the drill record.
    description = Redactor({"commands": asdict(commands)}).text(describe_command(commands.inject))
    return Fault(name, description, commands.inject, commands.rollback, commands.check)
