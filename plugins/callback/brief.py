# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Show the progress and the result of a playbook, and not every task."""

from __future__ import annotations

DOCUMENTATION = r"""
name: brief
type: stdout
short_description: Show only the progress and the result of a playbook
author: the custodes.security_dr authors (@custodes)
description:
  - Prints the progress, the playbook's own text, warnings and diffs. A failed run ends with its message.
  - With C(-v), it prints Ansible's default output. The file in Ansible's C(log_path) always gets the tasks.
  - Ansible's warning about the Python that it has discovered on a host goes only to that file.
  - Before ansible-core 2.19, the messages of failed tasks and of C(debug) have Ansible's format.
  - To enable it, set C(ANSIBLE_STDOUT_CALLBACK=custodes.security_dr.brief).
  - The file C(ansible.cfg) of a recovery kit enables it too.
extends_documentation_fragment:
  - ansible.builtin.default_callback
  - ansible.builtin.result_format_callback
"""

import atexit
from collections.abc import Callable
from functools import partial
from typing import Any

from ansible.plugins.callback import default
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import can_read_results
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.screen import Screen

_PROGRAM_OUTPUT = ("stdout", "stderr", "module_stdout", "module_stderr")
"""The cause of a failure such as "non-zero return code" is in these fields."""
_DISCOVERED_PYTHON = "is using the discovered Python interpreter"
"""Part of a warning that Ansible prints for every host, unless the team has set ``interpreter_python``."""


class _QuietDisplay:
    """The display for the default callback. Its warnings reach the screen, and its other lines only the log."""

    is_open = False

    def display(self, text: str, *args: Any, **options: Any) -> None:
        Display().display(text, *args, **(options if self.is_open else {**options, "log_only": True}))

    def banner(self, text: str) -> None:
        Display().display(text, log_only=True)

    def warning(self, text: str, *args: Any, **options: Any) -> None:
        if _DISCOVERED_PYTHON in text:
            Display().display(text, log_only=True)
        else:
            Display().warning(text, *args, **options)

    def __getattr__(self, name: str) -> Any:
        return getattr(Display(), name)


class CallbackModule(default.CallbackModule):  # type: ignore[misc]
    """See DOCUMENTATION. Each callback gets its own copy of a result, so the changes reach nothing else."""

    CALLBACK_NAME = "custodes.security_dr.brief"

    def __init__(self) -> None:
        super().__init__()
        self._hosts_by_message: dict[str, set[str]] = {}
        self._task_by_message: dict[str, str] = {}
        self._current_task: Any = None
        self._quiet = _QuietDisplay()
        self._screen = None if Display().verbosity else Screen()
        if self._screen:
            self._display = self._quiet
            # An interrupted run has no recap.
            atexit.register(self._show_messages)
            atexit.register(self._screen.close)

    def v2_playbook_on_play_start(self, play: Any) -> None:
        """End the line of the previous play."""
        if self._screen:
            self._screen.end_play()
        super().v2_playbook_on_play_start(play)

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        """Show the task while it runs."""
        self._begin(task)
        super().v2_playbook_on_task_start(task, is_conditional)

    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        """Show the handler while it runs."""
        self._begin(task)
        super().v2_playbook_on_handler_task_start(task)

    def v2_runner_on_ok(self, result: Any) -> None:
        """Show the text of a debug task."""
        self._succeed(result, super().v2_runner_on_ok)

    def v2_runner_item_on_ok(self, result: Any) -> None:
        """Show the text for an item of a debug task."""
        self._succeed(result, super().v2_runner_item_on_ok)

    def v2_runner_on_skipped(self, result: Any) -> None:
        """Show the warnings of a module that check mode has skipped."""
        self._hide_discovered_python(result)
        super().v2_runner_on_skipped(result)

    def v2_runner_item_on_skipped(self, result: Any) -> None:
        """Show the warnings of a skipped item."""
        self._hide_discovered_python(result)
        super().v2_runner_item_on_skipped(result)

    def v2_on_file_diff(self, result: Any) -> None:
        """Show a diff."""
        self._print(result, super().v2_on_file_diff)

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        """Show that a task has failed."""
        as_default = partial(super().v2_runner_on_failed, ignore_errors=ignore_errors)
        self._fail(result, as_default, is_ignored=ignore_errors)

    def v2_runner_item_on_failed(self, result: Any) -> None:
        """Show that an item of a loop has failed."""
        is_ignored = False
        if can_read_results():
            task = result.task
            is_ignored = task.ignore_unreachable if result.result.get("unreachable") else task.ignore_errors
        self._fail(result, super().v2_runner_item_on_failed, is_ignored=is_ignored)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        """Show that a host is unreachable."""
        is_ignored = can_read_results() and result.task.ignore_unreachable
        self._fail(result, super().v2_runner_on_unreachable, is_ignored=is_ignored)

    def v2_playbook_on_stats(self, stats: Any) -> None:
        """Show the messages. Only a playbook without any text of its own ends with the recap."""
        if self._screen:
            self._screen.end_play()
            self._show_messages()
        if self._screen and self._screen.has_text:
            super().v2_playbook_on_stats(stats)
        else:
            self._print(stats, super().v2_playbook_on_stats)

    def _begin(self, task: Any) -> None:
        self._current_task = task
        if self._screen:
            self._screen.begin_task(task.name or task.action)

    def _print(self, event: Any, as_default: Callable[[Any], None]) -> None:
        self._quiet.is_open = True
        try:
            as_default(event)
        finally:
            self._quiet.is_open = False

    def _hide_discovered_python(self, result: Any) -> None:
        """From ansible-core 2.19 on, the default callback bypasses `_QuietDisplay.warning`."""
        warnings = result.result.get("warnings", []) if self._screen and can_read_results() else []
        if not any(_DISCOVERED_PYTHON in warning for warning in warnings):
            return
        for warning in result.result.pop("warnings"):
            self._quiet.warning(warning)

    def _succeed(self, result: Any, as_default: Callable[[Any], None]) -> None:
        self._hide_discovered_python(result)
        is_debug = self._screen and self._current_task.action.rpartition(".")[2] == "debug"
        if not is_debug or _is_loop_summary(result):
            as_default(result)
        elif message := _read_message(result):
            Display().display(escape_message(message), screen_only=True)
            as_default(result)
        else:
            self._print(result, as_default)

    def _fail(self, result: Any, as_default: Callable[[Any], None], *, is_ignored: bool) -> None:
        if not self._screen:
            as_default(result)
            return
        self._hide_discovered_python(result)
        task, message = self._current_task.name or self._current_task.action, _read_message(result)
        if not message and not is_ignored:
            Display().display(escape_message(f"The task '{task}' has failed:"), color="red")
            self._print(result, as_default)
            return
        if message and not _is_loop_summary(result):
            outputs = [str(result.result[name]).strip() for name in _PROGRAM_OUTPUT if result.result.get(name)]
            message = "\n".join([message, *outputs])
            if is_ignored:
                Display().display(escape_message(f"Ignored on {self.host_label(result)}: {message}"), color="yellow")
            else:
                self._hosts_by_message.setdefault(message, set()).add(self.host_label(result))
                self._task_by_message[message] = task
        if can_read_results():
            # Ansible would print the message again, with an excerpt of the playbook.
            result.result.pop("exception", None)
        as_default(result)

    def _show_messages(self) -> None:
        for message, hosts in self._hosts_by_message.items():
            if not self._is_quoted(message, hosts):
                heading = f"FAILED on {', '.join(sorted(hosts))} ({self._task_by_message[message]}):"
                Display().display(escape_message(f"\n{heading}\n{message}"), color="red")
        self._hosts_by_message.clear()

    def _is_quoted(self, message: str, hosts: set[str]) -> bool:
        """Return whether a longer message of these hosts contains this one, as that of a rescue does."""
        others = (text for text, its_hosts in self._hosts_by_message.items() if text != message and hosts <= its_hosts)
        return any(message in text for text in others)


def _read_message(result: Any) -> str:
    """Return the message if it is text or a list of lines, or else "". A task with no_log has none."""
    message = result.result.get("msg") if can_read_results() else None
    lines: list[Any] = message if isinstance(message, list) else [message]
    return "\n".join(lines) if all(isinstance(line, str) for line in lines) else ""


def _is_loop_summary(result: Any) -> bool:
    return bool(can_read_results() and result.task.loop and "results" in result.result)
