#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the result of a job to a heartbeat URL."""

from __future__ import annotations

DOCUMENTATION = r"""
module: heartbeat_ping
short_description: Report the result of a job to a heartbeat URL
version_added: 1.0.0
description:
  - Sends a GET request to a service such as Healthchecks.io, which notifies you if the requests stop.
  - The module makes two attempts of five seconds each. If both fail, the task fails with an open point.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module validates the options, but sends no request.
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  heartbeat:
    description:
      - Heartbeat with the key C(url), and optionally C(ca_cert), C(proxy) and C(report_failure).
        See C(docs/guides/monitoring.md).
    type: dict
    required: true
  success:
    description:
      - Whether the job succeeded. If not, the module appends C(/fail) to the path of the URL.
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Report that the job succeeded
  custodes.security_dr.heartbeat_ping:
    heartbeat:
      url: "{{ heartbeat_url }}"
"""

RETURN = r"""
remarks:
  description: The open point of a heartbeat that was not sent.
    Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: open_point, text: "Cannot send the heartbeat.", advice: "", command: ""}]
problem:
  description: Reason why the heartbeat was not sent, or null.
  returned: unless an option is invalid
  type: str
  sample: null
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import heartbeat
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"heartbeat": {"type": "dict", "required": True, **PRIVATE}, "success": {"type": "bool", "default": True}},
        vault=False,
    )

    def action() -> dict[str, object]:
        if module.check_mode:
            heartbeat.validate(module.params["heartbeat"])
            return {"changed": False, "problem": None}
        problem = heartbeat.ping(module.params["heartbeat"], success=module.params["success"])
        if problem:
            module.report(OpenPoint(problem))
        return {"changed": False, "problem": problem}

    module.run(action)


if __name__ == "__main__":
    main()
