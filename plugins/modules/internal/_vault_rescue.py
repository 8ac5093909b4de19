#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_rescue
short_description: (Internal) Write secrets from a snapshot to a file, without a cluster
description:
  - This module is private to C(recover_vault_secrets), whose variables it reads. It can change in any release.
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
    support: none
    details: Each run needs a new file.
"""

EXAMPLES = r"""
- name: Write the secrets to a file
  custodes.security_dr._vault_rescue:
"""

RETURN = r"""
summary:
  description: Lines with the moment, the file and the paths, but no value.
  returned: success
  type: list
  elements: str
  sample: [secret/app/db]
"""
