#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Do a drill's work on one host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _drill_host
short_description: (Internal) Find the parts of a drill on a host, or run one of their steps there
description:
  - This module is private to the role C(dr_drill), and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details: The steps of the simulated miner are skipped. The other steps only read.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details: Each run of V(start_miner) starts another process.
options:
  step:
    description: Step of the drill.
    type: str
    choices: [survey, check_renewal, await_files, check_scanner, await_scan, start_miner, remove_miner]
    required: true
  request:
    description: Input that the controller has prepared for the step.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Check the host's scanner
  custodes.security_dr._drill_host:
    step: check_scanner
"""

RETURN = r"""
answer:
  description: The result of the step.
  returned: success
  type: dict
  sample: {obstacle: the search needs root}
"""

import time
from collections.abc import Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.health import Run, Scanner
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.hosts import miner, scanner, survey
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_MINER_STEPS = ["start_miner", "remove_miner"]
_STEPS = ["survey", "check_renewal", "await_files", "check_scanner", "await_scan", *_MINER_STEPS]


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"step": {"type": "str", "choices": _STEPS, "required": True}, "request": {"type": "dict", "default": {}}},
        vault=False,
    )

    def run(command: Sequence[str]) -> tuple[int, str, str]:
        program = module.get_bin_path(command[0])
        if program is None:
            return 127, "", ""
        environment = {"LC_ALL": "C.UTF-8", "TZ": "UTC"}
        argv = [program, *command[1:]]
        status, out, error = module.run_command(argv, environ_update=environment, expand_user_and_vars=False)
        return status, out, error

    step, request = module.params["step"], module.params["request"]
    is_changing = step in _MINER_STEPS
    if is_changing and module.check_mode:
        module.exit_json(changed=True, answer={})
    module.run(lambda: {"changed": is_changing, "answer": _run_step(step, request, run)})


def _run_step(step: str, request: dict[str, Any], run: Run) -> dict[str, Any]:
    if step == "start_miner":
        return miner.start_miner(**request)
    if step == "remove_miner":
        miner.remove_miner(request)
        return {}
    if step == "check_renewal":
        return survey.check_renewal(run, request)
    if step == "await_files":
        return survey.await_files(**request)
    if obstacle := survey.find_obstacle():
        return {"obstacle": obstacle}
    if step == "survey":
        return survey.survey(run, request)
    if step == "await_scan":
        return scanner.await_scan(run, **request)
    return scanner.describe_scanner(Scanner(run, time.time()))


if __name__ == "__main__":
    main()
