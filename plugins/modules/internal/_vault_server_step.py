#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_server_step
short_description: (Internal) Save the server of a host, or copy saved plugins to it
description:
  - This module is private to the playbooks C(protect_vault) and C(rebuild_vault), and can change in any release.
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
options:
  step:
    description:
      - V(capture) describes the server, and V(upload) stores its large files. Neither step fails.
      - V(copy_plugins) installs files from the controller.
    type: str
    required: true
    choices: [capture, upload, copy_plugins]
  options:
    description: Inputs of the step.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Describe the server
  custodes.security_dr._vault_server_step:
    step: capture
    options: {service: vault, port: 8200, audit_logs: [], agent_name: ""}
"""

RETURN = r"""
reason:
  description: Reason why the server was not saved, or an empty string.
  returned: for V(capture) and V(upload)
  type: str
  sample: "Cannot save the server: it runs in a container."
"""
