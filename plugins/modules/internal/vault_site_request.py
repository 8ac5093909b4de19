#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation of the action plugin with the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_site_request
short_description: (Internal) Perform an operation of a failover on a host
version_added: 1.1.0
description:
  - Used by the role C(vault_recovery) for the requests of a failover. It runs M(custodes.security_dr.vault_site_node),
    and copies an exported snapshot to the controller.
  - The task does not fail, and an unreachable host stays in the play. The failover decides whether it can continue.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name runs a module on the host.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  operations:
    description: Operations of the request. The task performs that of its host.
    type: list
    elements: dict
    required: true
  host:
    description: The host's C(service), C(data_path) and C(lock_path).
    type: dict
    required: true
  options:
    description: Options of M(custodes.security_dr.vault_recovery_step), for the login that takes the last snapshot.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Read the record of the active site
  custodes.security_dr.vault_site_request:
    operations:
      - host: "{{ inventory_hostname }}"
        options:
          actions: []
    host: {}
  become: true
"""

RETURN = r"""
error:
  description: Reason why the operation failed.
  returned: if the operation failed
  type: str
  sample: "Failed to connect to the host via ssh: No route to host"
"""
