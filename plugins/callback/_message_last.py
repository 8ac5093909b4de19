# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""End the output of a failed playbook with its message."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _message_last
type: stdout
short_description: (Internal) End the output of a failed playbook with its message
author: the custodes.security_dr authors (@custodes)
description:
  - Prints Ansible's default output, but moves the message of a failed task below the recap, and omits its other fields.
  - With C(-v), and before ansible-core 2.19, it changes nothing.
  - The file C(ansible.cfg) of a recovery kit enables this plugin.
extends_documentation_fragment:
  - ansible.builtin.default_callback
  - ansible.builtin.result_format_callback
"""

import atexit
from typing import Any

from ansible.plugins.callback import default
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import can_read_results

_PROGRAM_OUTPUT = ("stdout", "stderr", "module_stdout", "module_stderr")
"""The cause of a failure such as "non-zero return code" is in these fields."""
_KEPT = ("warnings", "deprecations", *_PROGRAM_OUTPUT)


class CallbackModule(default.CallbackModule):  # type: ignore[misc]
    """See DOCUMENTATION. Each callback gets its own copy of a result, so the changes reach nothing else."""

    CALLBACK_NAME = "custodes.security_dr._message_last"

    def __init__(self) -> None:
        super().__init__()
        self._hosts_by_message: dict[str, set[str]] = {}
        self._shortens = can_read_results() and not Display().verbosity
        # An interrupted run has no recap.
        atexit.register(self._show_messages)

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        """Show that a task has failed."""
        if self._shortens:
            self._shorten(result, is_ignored=ignore_errors)
        super().v2_runner_on_failed(result, ignore_errors)

    def v2_runner_item_on_failed(self, result: Any) -> None:
        """Show that an item of a loop has failed."""
        if self._shortens:
            task, is_unreachable = result.task, result.result.get("unreachable")
            self._shorten(result, is_ignored=task.ignore_unreachable if is_unreachable else task.ignore_errors)
        super().v2_runner_item_on_failed(result)

    def v2_runner_on_unreachable(self, result: Any) -> None:
        """Show that a host is unreachable."""
        if self._shortens:
            self._shorten(result, is_ignored=result.task.ignore_unreachable)
        super().v2_runner_on_unreachable(result)

    def v2_playbook_on_stats(self, stats: Any) -> None:
        """Show the recap and the messages. A run that has rescued all its failures ends with the recap."""
        if not stats.failures and not stats.dark:
            self._show_messages()
        super().v2_playbook_on_stats(stats)
        self._show_messages()

    def _shorten(self, result: Any, *, is_ignored: bool) -> None:
        task, fields = result.task, result.result
        # The result of a task with no_log has no message, and stays as it is.
        message = fields.get("msg")
        if not message or not isinstance(message, str):
            return
        is_loop_summary = task.loop and "results" in fields
        kept = {name: value for name, value in fields.items() if name.startswith("_") or (name in _KEPT and value)}
        fields.clear()
        fields.update(kept)
        if is_loop_summary:
            fields["results"] = []
        elif is_ignored:
            fields["msg"] = message
        else:
            fields["msg"] = "See the end of the output."
            self._hosts_by_message.setdefault(message, set()).add(self.host_label(result))

    def _show_messages(self) -> None:
        for message, hosts in self._hosts_by_message.items():
            if not self._is_quoted(message, hosts):
                Display().display(escape_message(f"Failed on {', '.join(sorted(hosts))}:\n{message}"), color="red")
        self._hosts_by_message.clear()

    def _is_quoted(self, message: str, hosts: set[str]) -> bool:
        """Return whether a longer message of these hosts contains this one, as that of a rescue does."""
        others = (text for text, its_hosts in self._hosts_by_message.items() if text != message and hosts <= its_hosts)
        return any(message in text for text in others)
