# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Call a marked function of the collection. On a host, this module imports it from the code that the action sends."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _call
short_description: (Internal) Call a Python function of the collection
description:
  - This module is private to the roles and playbooks of the collection, and can change in any release.
  - Each further option is an argument of the function, whose signature is its argument spec.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
options:
  on_host:
    description: Dotted name of a function below C(module_utils), which runs on the host of the task.
    type: str
  on_controller:
    description: Dotted name of a function below C(plugin_utils), which runs in the process of the task.
    type: str
  arguments:
    description: Arguments that a template provides. The further options of the task override them.
    type: dict
    default: {}
  code:
    description:
      - The C(parts) of the code and the C(directory) that keeps them. The action sets both.
      - Alternatively, the files that are C(installed) with the agent, and their C(sha256).
    type: dict
"""

EXAMPLES = r"""
- name: Report the open points and the notes
  custodes.security_dr._call:
    on_controller: terminal.remarks.end_job
"""

RETURN = r"""
needs_code:
  description: Whether the host lacks the code. Otherwise, the result is that of the function.
  returned: failure
  type: bool
  sample: true
"""

import base64
import gc
import importlib
import sys

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.code_bundle import (
    PACKAGE,
    open_agent,
    open_parts,
)


class _SilentModule(AnsibleModule):  # type: ignore[misc]
    def log(self, *_args: object, **_kwargs: object) -> None:
        """Log nothing. Only the function knows which of its arguments are secret."""


def main() -> None:
    """Entry point."""
    module = _SilentModule(
        argument_spec={
            "on_host": {"type": "str"},
            "on_controller": {"type": "str"},
            "arguments": {"type": "dict", "default": {}},
            "code": {"type": "dict"},
        },
        supports_check_mode=True,
    )
    name, code = module.params["on_host"], module.params["code"]
    # A failure would return the arguments.
    module.params.clear()
    if "installed" in code:
        importer = open_agent(code["installed"], code["sha256"])
    else:
        parts = {sha256: base64.b64decode(content) for sha256, content in code["parts"].items()}
        importer = open_parts(parts, code["directory"])
    if importer is None:
        message = f"Cannot run {name}: its code has arrived with another checksum. Run the playbook again."
        module.fail_json(msg=message, needs_code=True)
        return
    sys.meta_path.insert(0, importer)
    # Imports leave no garbage, so the collector would search their objects in vain, also at the exit.
    gc.disable()
    loader = importlib.import_module(f"{PACKAGE}.module_utils.loader")
    function = loader.load(name)
    gc.freeze()
    gc.enable()
    loader.run(function)


if __name__ == "__main__":
    main()
