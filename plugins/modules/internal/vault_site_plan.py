#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_site_plan
short_description: (Internal) Plan the deployment of the hosts of two sites
version_added: 1.1.0
description:
  - Decides for each host of the play whether its server runs, follows the other site, or stays stopped.
  - Fails if the role C(vault_server) would replace a server that it has not set up, or if a host has another product
    or seal than the cluster.
  - The module runs in the ansible-playbook process and does not connect to any host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  sites:
    description: Result of M(custodes.security_dr.vault_active_site).
    type: dict
    required: true
  nodes:
    description: Nodes of the active site, as M(custodes.security_dr.vault_cluster_info) returns them.
    type: list
    elements: dict
    default: []
"""

EXAMPLES = r"""
- name: Plan the deployment of both sites
  custodes.security_dr.vault_site_plan:
    sites: "{{ found.sites }}"
    nodes: "{{ cluster.nodes }}"
"""

RETURN = r"""
active:
  description: Hosts of the play that are in the active site.
  returned: success
  type: list
  elements: str
  sample: [vault-1]
standby:
  description: Hosts of the play that are in the other site.
  returned: success
  type: list
  elements: str
  sample: [vault-4]
stopped:
  description: Hosts of both sites whose server must stay stopped.
  returned: success
  type: list
  elements: str
  sample: [vault-4]
serving_url:
  description: Address of a node of the active site that serves requests. Empty if there is none.
  returned: success
  type: str
  sample: https://vault-1:8200
hosts:
  description: Inventory group, product and site record of each host of the play, and the other site's nodes.
  returned: success
  type: dict
  sample: {vault-4: {group: vault_site_b, product: vault, record: {site: b}, follower: false, other_nodes: []}}
"""
