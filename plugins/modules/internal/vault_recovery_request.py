#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that performs a recovery's operations on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_request
short_description: (Internal) Perform an operation of a Vault recovery on a host
version_added: 1.1.0
description:
  - Used by the roles C(vault_recovery) and C(vault_quorum) for the requests of
    M(custodes.security_dr.vault_recovery_step).
  - The task does not fail. It reports the problem as a note and returns it, and
    the recovery decides whether it can continue.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name runs a command or a module on the host.
  check_mode:
    support: none
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  name:
    description:
      - Operation to perform.
    type: str
    required: true
    choices: [discover, inspect, lock, query, read_log, read_data, set_aside, copy, check_backup, replace_certificate,
      write_peers, rebuild, await_data, stop, start, unlock]
  options:
    description:
      - Options of the operation, as the request has them.
    type: dict
    default: {}
  host:
    description:
      - The host's C(stop_command), C(start_command), C(log_command), C(service), C(lock_path), C(data_path) and
        C(stop_timeout).
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Stop Vault
  custodes.security_dr.vault_recovery_request:
    name: stop
    host:
      stop_command: systemctl stop vault
  become: true
"""

RETURN = r"""
error:
  description: Reason why the operation failed.
  returned: if the operation failed
  type: str
  sample: "The command failed with status 5: Unit vault.service not loaded."
"""
