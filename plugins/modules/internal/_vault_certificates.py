#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_certificates
short_description: (Internal) Check, sign and install the certificates of the nodes
description:
  - This module is private to the playbook C(install_vault_certificates), whose variables it reads.
    It can change in any release.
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
    support: partial
    details:
      - The cluster's PKI signs a new certificate in each run.
options:
  step:
    description:
      - V(check) gets and verifies the certificate of a node, and V(install) makes the node use it.
      - V(follow) describes the change for the agents and the kit.
    type: str
    required: true
    choices: [check, install, follow]
"""

EXAMPLES = r"""
- name: Check the new certificate
  custodes.security_dr._vault_certificates:
    step: check
  become: true
"""

RETURN = r"""
takeover:
  description: Input of C(tasks/take_over.yml).
  returned: if O(step=follow)
  type: dict
  sample: {nodes: {vault-1: {url: "https://vault-1:8200"}}, ca_cert: /tmp/ca.pem, only_follows: true}
"""
