#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_canary_login
short_description: (Internal) Create or revoke the login of the Vault canary
description:
  - This module is private to the collection, and can change in any release.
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
"""

EXAMPLES = r"""
- name: Create the canary's login
  custodes.security_dr._vault_canary_login:
  no_log: true
  register: login
"""

RETURN = r"""
vault:
  description: Login options for the canary's configuration.
  returned: unless there is a problem, or the canary is removed
  type: dict
  sample: {auth_method: approle, mount_point: custodes-canary}
credentials:
  description: The secret ID, by the name of its credential.
  returned: with RV(vault)
  type: dict
  sample: {canary-own-secret-id: new}
problem:
  description: Reason why the canary has no login.
  returned: if it has none
  type: str
  sample: The inventory has no group vault.
notice:
  description: Reason why an installed login was not updated or not revoked.
  returned: if so
  type: str
  sample: The canary keeps its login.
"""
