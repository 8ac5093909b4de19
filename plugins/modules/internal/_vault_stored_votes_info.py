#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the votes of an OpenBao cluster from the data directory of a node."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_stored_votes_info
short_description: (Internal) Read the votes of an OpenBao cluster from the data directory of a node
description:
  - This module is private to the role C(vault_server), and can change in any release.
  - Reads the Raft configuration and the list of permanent non-voters. It needs no token, and OpenBao may be running.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
options:
  path:
    description:
      - OpenBao's data directory.
    type: path
    required: true
  index:
    description:
      - Raft index that the node must have applied, so that its copy of the votes is current.
    type: int
    required: true
  wait_timeout:
    description:
      - Seconds to wait for O(index).
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 120.0
"""

EXAMPLES = r"""
- name: Read the votes
  custodes.security_dr._vault_stored_votes_info:
    path: /opt/openbao/data
    index: 42
  become: true
"""

RETURN = r"""
votes:
  description: Raft index that the node has applied, and the members of the cluster at that index.
  returned: success
  type: dict
  sample: {index: 42, members: [{id: vault-4, address: "vault-4:8201", is_voter: false, is_permanent_non_voter: true}]}
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.stored_votes import wait_for_votes


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "index": {"type": "int", "required": True},
            "wait_timeout": {"type": SECONDS, "default": 120.0},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        votes = wait_for_votes(Path(options["path"]), options["index"], options["wait_timeout"])
        return {"changed": False, "votes": votes}

    module.run(action)


if __name__ == "__main__":
    main()
