# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a marked function as a module on a host."""

from __future__ import annotations

import importlib
import inspect
from collections.abc import Callable
from typing import Any

from .base.door import signature
from .base.door.marks import Place, get_marked
from .module import KUBERNETES_SPEC, SecurityDrModule
from .vault_api.login.key_shares import marking_refused_shares


def load(name: str) -> Callable[..., Any]:
    """Import a function by its dotted name below module_utils. Raises ConfigError."""
    module = importlib.import_module(f".{name.rpartition('.')[0]}", __package__)
    return get_marked(module, name, Place.HOST)


def get_task_type(function: Callable[..., Any]) -> str:
    """Return the name of a class in base/door/tasks.py, which decides about the connection and login options."""
    task = inspect.signature(function).parameters.get(signature.TASK)
    return task.annotation if task else "HostTask"


def run(function: Callable[..., Any]) -> None:
    """Validate the options of the task, call the function, and exit with its result."""
    task_type = get_task_type(function)
    spec = signature.read_spec(function)
    if task_type == "KubernetesTask":
        spec.update(KUBERNETES_SPEC)
    module = SecurityDrModule(spec, vault=task_type in ("NodeTask", "LoginTask"), login=task_type == "LoginTask")

    @marking_refused_shares()
    def call() -> dict[str, Any]:
        return signature.call(function, module.params, module)

    module.run(call)
