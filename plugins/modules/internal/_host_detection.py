#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of the action of the same name that runs on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _host_detection
short_description: (Internal) Inspect, install or query the scanner of one host
description:
  - This module is private to the collection, and can change in any release.
  - It runs on every host of a fleet, so it imports little, and does not contain the agent.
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
    support: none
  idempotent:
    support: full
options:
  step:
    description:
      - V(describe) returns the state of the scanner, and its findings. V(accept) accepts findings.
      - V(check) changes nothing. It fails for a host that cannot take the installation. For a host that is up to date,
        it has the result of V(install).
      - V(install) runs M(custodes.security_dr.agent_service) unless the host is up to date. The action runs the steps
        V(inspect) before it, and V(confirm) after it.
    type: str
    choices: [describe, accept, check, install, inspect, confirm]
    required: true
  request:
    description: Arguments of the step. For an installation, the options of M(custodes.security_dr.agent_service).
    type: dict
    default: {}
  digest:
    description: Digest of the installation, which includes its secrets.
    type: str
"""

EXAMPLES = r"""
- name: Read the state of the scanner
  custodes.security_dr._host_detection:
    step: describe
"""

RETURN = r"""
answer:
  description: Result of the step, as JSON text.
  returned: success
  type: str
  sample: '{"accepted": [], "earlier": []}'
"""

import json
import os
import time
from collections.abc import Sequence
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import fitness, host, installation
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.health import SERVICE, Scanner

_STEPS = ["describe", "accept", "check", "install", "inspect", "confirm"]


def main() -> None:
    """Entry point."""
    module = AnsibleModule(
        {
            "step": {"type": "str", "choices": _STEPS, "required": True},
            "request": {"type": "dict", "default": {}},
            "digest": {"type": "str", "no_log": True},
        },
        supports_check_mode=True,
    )
    if os.geteuid() != 0:
        module.fail_json(msg="This task needs root. Set `become: true`. Nothing was changed.")
    try:
        answer = _run_step(module)
    except CustodesError as error:
        module.fail_json(msg=escape_message(error), error_type=type(error).__name__)
    has_accepted = module.params["step"] == "accept" and bool(answer["accepted"])
    module.exit_json(changed=has_accepted, answer=json.dumps(answer))


def _run_step(module: AnsibleModule) -> dict[str, Any]:
    def run(command: Sequence[str]) -> tuple[int, str, str]:
        environment = {"LC_ALL": "C.UTF-8", "TZ": "UTC"}
        status, out, error = module.run_command(list(command), environ_update=environment, expand_user_and_vars=False)
        return status, out, error

    step, request = module.params["step"], module.params["request"]
    scanner = Scanner(run, time.time())
    if step == "describe":
        return host.describe(scanner, request.get("seconds"))
    if step == "accept":
        return host.accept(scanner, request["ids"], request["operator"], check_mode=module.check_mode)
    if step == "confirm" and request["verify"] and any(scanner.check_last_scan()):
        run(["systemctl", "start", SERVICE])
        scanner = Scanner(run, time.time())
    if step == "check":
        fitness.check_systemd(scanner)
    found = installation.inspect(scanner, module.params["digest"], request["directory"], record=step == "confirm")
    if step == "check" and request["installs"] and not found["is_current"]:
        fitness.check_installation(scanner, request["private_directories"], request["interpreter"])
    return found


if __name__ == "__main__":
    main()
