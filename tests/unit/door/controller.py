# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Call the door's action in this process, without a play."""

from types import SimpleNamespace

from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.action._call import ActionModule


def build_task(variables=None, *, arguments=None, check_mode=False, templar=None, connection=None, **keywords):
    """Return the `task` of a function on the controller. Replace `call` or `run_command` to simulate its host."""
    defaults = {"async_val": 0, "diff": False, "delegate_to": None, "run_once": False, "get_loader": DataLoader}
    definition = SimpleNamespace(
        action="custodes.security_dr._call", args=arguments or {}, check_mode=check_mode, **{**defaults, **keywords}
    )
    variables = {"inventory_hostname": "localhost", **(variables or {})}
    connection = connection or SimpleNamespace(_shell=SimpleNamespace(tmpdir=None), transport="local", become=None)
    task = ActionModule(definition, connection, None, None, templar or Templar(DataLoader(), variables), None)
    task.variables = variables
    return task


def run_task(task, function, /, **arguments):
    """Return the result of a function on the controller, with the validation and the errors of a real task."""
    task.definition.args = {"on_controller": function, **arguments}
    return task.run(task_vars=task.variables)
