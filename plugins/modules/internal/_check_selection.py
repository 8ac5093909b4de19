#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _check_selection
short_description: (Internal) Check the selected hosts, the tags and the variables of a playbook
description:
  - This module is private to the playbooks of the collection, and can change in any release.
  - Run it once, with the tag C(always), in a play for C(all:localhost).
  - Delegate it to C(localhost). Otherwise, Ansible evaluates the connection settings of an unrelated host.
  - An inventory file that Ansible misreads and a misspelled variable are risks. Synonyms that differ get a note.
  - Register its result as C(__custodes_start).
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
  playbook:
    description: Name of the playbook in C(meta/variables.yml).
    type: str
    required: true
  any_host_in:
    description: Host patterns. At least one host of each pattern must be selected.
    type: list
    elements: str
    required: true
  all_hosts_in:
    description: Host patterns. Every host of each pattern must be selected.
    type: list
    elements: str
    default: []
  needs_nodes:
    description: Fails if a misread inventory has no hosts, unless a variable names the Vault nodes.
    type: bool
    default: false
  allow_tags:
    description: Accepts C(--tags).
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Check the selected hosts and tags
  custodes.security_dr._check_selection:
    playbook: assess_vault
    any_host_in: [localhost]
  delegate_to: localhost
  run_once: true
  tags: always
"""

RETURN = r"""
msg:
  description: Reason why the playbook must not run.
  returned: failure
  type: str
  sample: "Cannot run this playbook with --limit vault: it needs localhost."
"""
