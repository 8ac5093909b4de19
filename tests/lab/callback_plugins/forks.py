# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make ansible-playbook fork less often in tests, and make each fork cheaper.

Ansible forks for every task on every host, even to skip the task. Each fork copies thousands of memory pages, and then
loads its plugins and compiles its imports again. The demo and the benchmarks do not use this plugin,
so they run an unmodified Ansible.
"""

from __future__ import annotations

import gc
import os
import threading
from collections import deque
from types import SimpleNamespace
from typing import Any

from ansible._internal._task import TaskContext
from ansible.errors import AnsibleError
from ansible.executor import module_common
from ansible.executor.process.worker import WorkerProcess
from ansible.executor.task_executor import TaskExecutor
from ansible.executor.task_result import _RawTaskResult
from ansible.plugins import strategy
from ansible.plugins.callback import CallbackBase
from lab import ansible_caches

DOCUMENTATION = """
name: forks
type: aggregate
short_description: Reduce the CPU time of forks
description:
  - Runs skipped tasks, and tasks that only evaluate variables, in the ansible-playbook process. It reports nothing.
  - Installs the caches of tests/lab/ansible_caches.py.
  - With C(LAB_LOCAL_MODULES), the payload of a module omits its module_utils. The module then runs from the checkout.
requirements:
  - Enable it in C(ANSIBLE_CALLBACKS_ENABLED).
"""

_VARIABLE_ACTIONS = {
    f"ansible.builtin.{name}"
    for name in ("assert", "debug", "fail", "include_role", "include_tasks", "set_fact", "validate_argument_spec")
}
_fork_worker = WorkerProcess.start
_result_arrived = threading.Event()


def _start_worker(worker: Any) -> None:
    """Run the worker's task in this process if it neither waits nor touches a host. Otherwise, fork."""
    if not _only_evaluates_variables(worker._task, worker._task_vars):
        _fork_worker(worker)
        return
    # The executor modifies its arguments, and Ansible uses the same task for the next host.
    task = worker._task.copy(exclude_parent=True, exclude_tasks=True)
    task._parent = worker._task._parent
    context = (worker._play_context.copy(), worker._loader, worker._shared_loader_obj, worker._final_q)
    with TaskContext(task):
        result = TaskExecutor(worker._host, task, dict(worker._task_vars), *context, worker._variable_manager).run()
    worker._final_q.send_task_result(
        _RawTaskResult(host=worker._host, task=task, return_data=result, task_fields=task.dump_attrs())
    )


def _only_evaluates_variables(task: Any, variables: dict[str, Any]) -> bool:
    if task.action in _VARIABLE_ACTIONS and not (task.until or task.retries):
        return True
    if task.loop or task.loop_with:
        return False
    try:
        with TaskContext(task):
            return not task._resolve_conditional(task.when, dict(variables))
    except AnsibleError:
        return False  # The fork reports the error.


class _Results(deque[Any]):
    """The results that the strategy has not processed yet."""

    def append(self, result: Any) -> None:
        super().append(result)
        _result_arrived.set()


def _sleep(seconds: float) -> None:
    """Wait for the next result. Ansible polls for it, and polls for a free worker 10,000 times per second."""
    # No event reports the end of a worker, so the wait for a free worker stays short.
    waits_for_worker = seconds < 0.001
    _result_arrived.wait(0.005 if waits_for_worker else 0.2)
    _result_arrived.clear()


def _only_module(name: str, _qualified_name: str, source: bytes, *_archive: Any) -> Any:
    """Add no dependencies to the payload of the module. Return its metadata, like the original function."""
    return module_common._get_module_metadata(module_common._compile_module_ast(name, source))


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """The callback."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "forks"
    CALLBACK_NEEDS_ENABLED = True

    def v2_playbook_on_start(self, playbook: Any) -> None:
        """Prepare this process for its forks."""
        ansible_caches.install()
        WorkerProcess.start = _start_worker
        strategy.deque, strategy.time = _Results, SimpleNamespace(sleep=_sleep)
        if os.environ.get("LAB_LOCAL_MODULES"):
            module_common.recursive_finder = _only_module
        # A garbage collection in a fork would copy every memory page that contains an object.
        gc.freeze()
