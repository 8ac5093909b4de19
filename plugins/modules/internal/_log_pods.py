#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _log_pods
short_description: (Internal) Apply and verify the log pipeline in Kubernetes
description:
  - This module is private to the role C(fluent_bit) and the log playbooks, and can change in any release.
  - It reads the secrets and the backends from their variables.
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
      - V(present) applies the ConfigMap and the Secret, and restarts outdated pods. V(absent) deletes both objects.
      - V(prove) logs a marker from one pod on each node, and searches every backend for it.
    type: str
    required: true
    choices: [present, absent, prove]
  namespace:
    description: Namespace of the chart.
    type: str
    required: true
  manifest:
    description: File of the ConfigMap.
    type: str
  apply:
    description: Whether to change the cluster without asking.
    type: bool
    default: false
  nodes:
    description: Label selector of the nodes to verify.
    type: str
    default: ""
  wait:
    description: Seconds to wait for the markers, or a duration.
    type: raw
    default: 30.0
"""

EXAMPLES = r"""
- name: Verify log delivery from each node
  custodes.security_dr._log_pods:
    step: prove
    namespace: logging
"""

RETURN = r"""
is_installed:
  description: Confirmation that the delivery can be verified.
  returned: if the objects are applied, and a DaemonSet has the current values
  type: bool
  sample: true
"""
