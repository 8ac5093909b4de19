#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _monitoring_pods
short_description: (Internal) Install the alerts in the Prometheus Operator
description:
  - This module is private to the playbooks of the collection, and can change in any release.
  - It runs C(kubectl) on the controller.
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
    description: Installs the alerts, removes them, or lists the pods of Alertmanager.
    type: str
    choices: [present, absent, list_alertmanagers]
    required: true
  settings:
    description: The playbook's variables.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: List the pods of Alertmanager
  custodes.security_dr._monitoring_pods:
    step: list_alertmanagers
    settings: {kubernetes: monitoring}
"""

RETURN = r"""
urls:
  description: Address of each pod.
  returned: after listing the pods
  type: list
  elements: str
  sample: ["http://alertmanager-main-0:9093"]
kubernetes:
  description: Value for the option of M(custodes.security_dr.alertmanager_delivery_test).
  returned: after listing the pods
  type: dict
  sample: {namespace: monitoring, context: prod}
"""
