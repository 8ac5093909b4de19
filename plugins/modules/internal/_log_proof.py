#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Do the work of prove_log_pipeline on one host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _log_proof
short_description: (Internal) Prove the delivery of a host's log lines, and account for a period
description:
  - This module is private to the playbook C(prove_log_pipeline), and can change in any release.
  - The action reads the playbook's variables, calls this module, and shows the result.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
    details: No line is logged or sent.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  step:
    description: Step of the playbook. The action calls this module with V(count), V(search), V(compare) or V(export).
    type: str
    required: true
  request:
    description: Input that the action has prepared for the step.
    type: dict
    default: {}
  backend:
    description: For V(search), an item of O(custodes.security_dr.log_marker_info#module:backends).
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Log a marker line, and search for it in every backend
  custodes.security_dr._log_proof:
    step: all
  register: __log_proof
"""

RETURN = r"""
answer:
  description: The result of the step.
  returned: success
  type: dict
  sample: {pipeline: {}}
"""

from collections.abc import Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof import host
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_ON_PIPELINE = {"count": host.count, "compare": host.compare, "export": host.export}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "step": {"type": "str", "required": True},
            # Ansible would log the counts of the whole period.
            "request": {"type": "dict", "default": {}, **PRIVATE},
            "backend": {"type": "dict", "default": {}, **PRIVATE},
        },
        vault=False,
    )
    module.run(lambda: {"changed": False, "answer": _run_step(module)})


def _run_step(module: SecurityDrModule) -> dict[str, Any]:
    def run(command: Sequence[str], _environment: object) -> tuple[int, str]:
        return module.run_program(command)

    step, request, backend = (module.params[name] for name in ("step", "request", "backend"))
    # Otherwise, Ansible would mask each name and number of the request in the answer.
    module.no_log_values.intersection_update({backend.get("password"), backend.get("token")})
    if step == "search":
        return host.search(backend, request)
    return _ON_PIPELINE[step](find_installed(Service(run, "/")), request)


if __name__ == "__main__":
    main()
