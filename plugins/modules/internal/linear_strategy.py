#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: linear_strategy
short_description: (Internal) Fail unless the hosts in a play run tasks in lockstep
version_added: 1.0.0
description:
  - Fails if the play has several hosts and uses a strategy such as C(free) or C(host_pinned). These strategies ignore
    C(run_once), and a host does not wait for the others.
  - Use this module as the first task of a role that restarts the nodes of a cluster one at a time. A role cannot choose
    the strategy, which comes from the play or from C(ANSIBLE_STRATEGY).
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
"""

EXAMPLES = r"""
- name: Fail if the hosts do not run tasks in lockstep
  custodes.security_dr.linear_strategy:
"""

RETURN = r"""
strategy:
  description: The strategy of the play.
  returned: always
  type: str
  sample: linear
"""
