#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_active_site
short_description: (Internal) Find the active one of two sites
version_added: 1.1.0
description:
  - Chooses the newest site record of the hosts in the inventory groups C(vault) (site A) and C(vault_site_b) (site B).
    Without any record, site A is active.
  - Adds a note if a server is running on a host where it must stay stopped.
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
  answers:
    description: Results of the command in C(playbooks/tasks/read_sites.yml), with the host in C(item).
    type: list
    elements: dict
    required: true
  site:
    description: The active site, V(a) or V(b). Overrides the records, and does not change them.
    type: str
  strict:
    description:
      - Fails instead of adding a note if a failover is unfinished, or if no host of the standby site answers.
      - Has no effect with O(site).
    type: bool
    default: false
  alone:
    description: Fails if a server of the standby site is running. A restore and a quorum recovery need this.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Choose the newest site record
  custodes.security_dr.vault_active_site:
    answers: [{item: vault-1, stdout: "@server active\n@end"}]
"""

RETURN = r"""
sites:
  description: The two sites.
  returned: success
  type: dict
  contains:
    active:
      description: The active site, V(a) or V(b).
      type: str
    group:
      description: Inventory group of the active site.
      type: str
    hosts:
      description: Hosts of the active site.
      type: list
      elements: str
    standby_hosts:
      description: Hosts of the other site.
      type: list
      elements: str
    record:
      description: Shared fields of the newest record.
      type: dict
    records:
      description: Record of each host that has answered. V(null) if the host has none.
      type: dict
    running:
      description: Hosts on which the server's unit is active.
      type: list
      elements: str
    deployed:
      description: Hosts that have a unit of the role C(vault_server).
      type: list
      elements: str
"""
