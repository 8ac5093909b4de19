# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module in the forked process of its task, if the module would run with the same Python on this host.

Starting a new Python process, unpacking the module and importing its dependencies takes half a second of CPU time per
task. meta/runtime.yml lists the modules that use this plugin. If a task runs on another host, with another Python
interpreter or with ansible-core 2.21 or newer, Ansible runs the module as usual.

The plugin is named after the first of these modules because ansible-test requires a module of the same name.
"""

from __future__ import annotations

import io
import os
import sys
from contextlib import redirect_stdout, suppress
from importlib import import_module
from typing import Any

from ansible.plugins.action import normal
from ansible.release import __version__ as ansible_version

# This plugin uses private methods, which fail on 2.22. It runs only on the releases that it was tested with.
if ansible_version.startswith(("2.19.", "2.20.")):
    from ansible.module_utils.testing import patch_module_args
else:
    patch_module_args = None


class ActionModule(normal.ActionModule):  # type: ignore[misc]
    """Extend Ansible's `normal` action plugin to run the module in this process if possible."""

    def _execute_module(self, *args: Any, task_vars: dict[str, Any], **kwargs: Any) -> dict[str, Any]:
        if not self._is_for_this_python(task_vars):
            result: dict[str, Any] = super()._execute_module(*args, task_vars=task_vars, **kwargs)
            return result
        collection, _dot, name = self._task.resolved_action.rpartition(".")
        options = dict(self._task.args)
        self._update_module_args(name, options, task_vars)
        module = import_module(f"ansible_collections.{collection}.plugins.modules.{name}")
        # Relative paths in options are relative to the playbook, as in a new process.
        os.chdir(self._loader.get_basedir())
        with patch_module_args(options), redirect_stdout(io.StringIO()) as output, suppress(SystemExit):
            module.main()
        parsed: dict[str, Any] = self._parse_returned_data({"stdout": output.getvalue()}, "legacy")
        return parsed

    def _is_for_this_python(self, task_vars: dict[str, Any]) -> bool:
        """Return whether the module runs on this host, with this Python, as this user and in this environment."""
        return bool(
            patch_module_args
            # On macOS, a forked process crashes if it reads the system's proxy settings.
            and sys.platform == "linux"
            and self._connection.transport == "local"
            and self._templar.template(task_vars.get("ansible_python_interpreter")) == sys.executable
            # If delegate_to is set, the module needs the Python of another host.
            and not (self._connection.become or self._task.async_val or self._task.delegate_to)
            and not any(self._task.environment or ())
        )
