#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Query the source cluster's nodes for their cluster ID."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_origin_info
short_description: (Internal) Query the cluster ID of Vault nodes, from a host without hvac
version_added: 1.0.0
description:
  - Checks whether the cluster that a snapshot was taken from is still running. Run it on the fresh nodes.
  - Queries C(sys/health) without a token and without a proxy.
  - The module does not fail if a node is unreachable.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  urls:
    description: Addresses of the nodes, such as V(https://vault-1:8200).
    type: list
    elements: str
    required: true
  ca_certificates:
    description:
      - CA certificates to verify the nodes' certificates, as PEM text.
      - Defaults to the host's trust store.
    type: str
  timeout:
    description:
      - Timeout for each step of a request, in seconds. A complete request may take five times as long.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 3.0
"""

EXAMPLES = r"""
- name: Check whether production is running
  custodes.security_dr.vault_origin_info:
    urls: [https://vault-1:8200]
    ca_certificates: "{{ lookup('ansible.builtin.file', '/etc/vault.d/ca.pem') }}"
  register: origin
"""

RETURN = r"""
responses:
  description:
    - Result for each address, with C(url), C(reachable), C(cluster_id), C(cluster_name), C(sealed) and C(problem).
    - Values that a node does not report are V(null). A sealed node reports no cluster ID.
  returned: success
  type: list
  elements: dict
  sample:
    - url: https://vault-1:8200
      reachable: true
      cluster_id: 45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc
      cluster_name: prod
      sealed: false
      problem: null
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_nodes


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "urls": {"type": "list", "elements": "str", "required": True},
            "ca_certificates": {"type": "str"},
            "timeout": {"type": SECONDS, "default": 3.0},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        responses = query_nodes(options["urls"], options["ca_certificates"], options["timeout"])
        return {"changed": False, "responses": responses}

    module.run(action)


if __name__ == "__main__":
    main()
