#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess which disasters a cluster would survive."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_assessment_info
short_description: Assess which disasters a cluster would survive
version_added: 1.1.0
description:
  - Reads the state of a cluster and of its snapshot stores, and returns a verdict for each disaster.
    C(docs/reference/assessment.md) lists the verdicts and the findings.
  - A token and stores are optional. A fact that the module cannot read makes a verdict unknown.
author: the custodes.security_dr authors (@custodes)
requirements:
  - pyOpenSSL (Python library), to check the certificates of the listeners
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.store
  - custodes.security_dr.attributes.info
options:
  stores:
    required: false
  rpo:
    description:
      - Maximum loss of data in seconds, or a duration such as V(30m).
      - By default, it is the objective of the backup that wrote the snapshot, or else 26 hours.
    type: raw
  cluster_region:
    description:
      - Region or site of the cluster.
      - By default, it is the option C(vault_region) of a store, or comes from AWS host names.
    type: str
  seal_region:
    description:
      - Region or site of the key of an auto-unseal. By default, it comes from the ID of a key in AWS or Google Cloud.
    type: str
  inventory:
    description:
      - Inventory sources for the recommended commands.
    type: list
    elements: str
    default: []
  sites:
    description:
      - With a second site, the sites as the playbook C(assess_vault) finds them, and two dictionaries by host.
        C(addresses) has the API addresses, and C(inspections) the staged snapshots of a stopped site.
    type: dict
"""

EXAMPLES = r"""
- name: Assess the cluster
  custodes.security_dr.vault_assessment_info:
    url: https://vault.example.com:8200
    stores: [s3://example-vault-snapshots/prod]
    rpo: 30m
  register: result
"""

RETURN = r"""
assessment:
  description: The assessment, in the format that C(docs/reference/assessment.md) describes.
  returned: success
  type: dict
  sample:
    format: 1
    disasters: [{id: node_lost, verdict: survives, data_at_risk: none}]
    findings: []
"""

import os

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import (
    ASSESSMENT_SPEC,
    assess_options,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(ASSESSMENT_SPEC)
    module.run(lambda: assess_options(module.params, os.environ))


if __name__ == "__main__":
    main()
