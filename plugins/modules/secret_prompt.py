#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: secret_prompt
short_description: Prompt for a secret that may have several lines
version_added: 1.1.0
description:
  - Reads a typed line or a whole paste, such as the output of C(operator init) or an age key file, without showing it.
    The answer ends at a line break that no input follows for half a second.
  - The task must set C(no_log). It prompts once for all hosts, and fails if you press Ctrl+C.
  - The module runs in the ansible-playbook process and does not connect to any host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  key_threshold:
    description:
      - Number of key shares to ask for. The task prompts again until it has that many, and returns one in each line.
      - An empty answer ends the prompts. After an invalid share, the task asks for that answer again.
    type: int
    default: 0
  prompt:
    description: Text of the prompt.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Prompt for the key shares
  custodes.security_dr.secret_prompt:
    prompt: Enter the key shares, separated by spaces, or paste the output of operator init
  no_log: true
  register: answer
"""

RETURN = r"""
user_input:
  description: The answer, without a final line break. It is empty without a terminal, and under ansible-runner.
  returned: success
  type: str
  sample: SHARE1 SHARE2 SHARE3
"""
