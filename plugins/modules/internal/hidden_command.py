#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: hidden_command
short_description: (Internal) Run a shell command without showing it in Ansible's output
version_added: 1.0.0
description:
  - Runs a command as C(ansible.builtin.raw) does, but keeps the command out of the output of C(-vvv) and out of
    Ansible's log. The host does not need Python.
  - If the command fails, the message contains the exit status and the end of the output, without recognized secrets.
  - Users of the host can still see the command with C(ps), and sudo logs it. C(ANSIBLE_DEBUG) also shows the command.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: none
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  command:
    description:
      - Command for the shell of the host.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Stop Vault
  custodes.security_dr.hidden_command:
    command: "{{ vault_recovery_stop_command }}"
  become: true
"""

RETURN = r"""
rc:
  description: Exit status of the command.
  returned: if the command ran
  type: int
  sample: 0
"""
