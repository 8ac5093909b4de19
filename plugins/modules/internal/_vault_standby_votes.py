#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Demote the nodes of OpenBao's standby site that vote or will vote."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_standby_votes
short_description: (Internal) Demote the nodes of OpenBao's standby site that vote or will vote
description:
  - This module is private to the role C(vault_server), and can change in any release.
  - Logs in only if a node must be demoted, and fails if it cannot demote that node.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  copies:
    description:
      - Votes as C(_vault_stored_votes_info) has read them on nodes of the standby site.
    type: list
    elements: dict
    required: true
  standby:
    description:
      - API address of each host of the standby site.
    type: list
    elements: str
    required: true
  wait_timeout:
    description:
      - Seconds to wait until autopilot reports the change.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 120.0
"""

EXAMPLES = r"""
- name: Demote the voters of the standby site
  custodes.security_dr._vault_standby_votes:
    url: https://vault-1:8200
    copies: ["{{ stored.votes }}"]
    standby: ["https://vault-4:8200"]
"""

RETURN = r"""
demoted:
  description: IDs of the nodes that voted or would have been promoted.
  returned: success
  type: list
  elements: str
  sample: [vault-4]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.standby_votes import (
    demote_standby,
    plan_demotion,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "copies": {"type": "list", "elements": "dict", "required": True},
            "standby": {"type": "list", "elements": "str", "required": True},
            "wait_timeout": {"type": SECONDS, "default": 120.0},
        }
    )

    def action() -> dict[str, object]:
        options = module.params
        demotion = plan_demotion(options["copies"], options["standby"])
        if demotion.demote and not module.check_mode:
            demote_standby(demotion, module.session, options["wait_timeout"])
        return {"changed": bool(demotion.demote), "demoted": demotion.demote}

    module.run(action)


if __name__ == "__main__":
    main()
