#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create an escrow snapshot, which recovery key shares can unseal without the KMS."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_escrow_snapshot
short_description: (Internal) Create a Vault snapshot that recovery key shares can unseal without a KMS
version_added: 1.0.0
description:
  - Recovery keys cannot unseal a Vault that uses a KMS seal. While the KMS is available, this module creates an escrow
    snapshot, which has the same data but can be unsealed with the recovery keys. The module restores O(snapshot) on an
    ephemeral Vault node, migrates that node to a Shamir seal, and takes a snapshot of the node.
  - The module verifies the escrow snapshot before storing it. It restores the escrow snapshot on a second ephemeral
    node that has neither a seal stanza nor the KMS credentials, unseals that node with O(key_shares), and reads
    O(canaries).
  - Each store in O(stores) needs a dedicated prefix or directory for escrow snapshots. The backup and the recovery find
    the folder C(escrow) in the store of the ordinary snapshots. The name of the escrow snapshot contains the cluster
    name and the time when O(snapshot) was taken.
  - A restored copy of Vault revokes expired leases, which can delete users from a real database. Both ephemeral nodes
    therefore run in a sandbox, in which they reach only the KMS and its login. The module removes them and their data,
    even on failure.
  - The sandbox needs Linux, bubblewrap, and root or unprivileged user namespaces. Without it, the module fails before
    it starts Vault.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Verifies the snapshot and checks O(must_not_reach). Does not start Vault.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - If O(stores) already hold an escrow snapshot created from O(snapshot), the module verifies and keeps it.
requirements:
  - the vault binary on this host, at least as new as the source cluster's version
  - cryptography
  - hvac
options:
  snapshot:
    description:
      - Path to a snapshot on this host. The source cluster (where the snapshot was taken) must use O(seal_type).
    type: path
    required: true
  sha256:
    description:
      - Expected SHA-256 of O(snapshot). The module fails if the file was replaced after you chose it.
    type: str
  key_shares:
    description:
      - Recovery key shares of the source cluster. Provide enough shares to meet the threshold. The same shares unseal
        the escrow snapshot.
    type: list
    elements: str
    required: true
  seal_type:
    description:
      - Seal type of the source cluster.
    type: str
    choices: [awskms, azurekeyvault, gcpckms, static, transit]
    default: awskms
  seal_options:
    description:
      - Parameters from the source cluster's seal stanza, such as C(region), C(kms_key_id) and C(endpoint).
    type: dict
    default: {}
  seal_credentials:
    description:
      - Secret parameters of the seal stanza, such as C(access_key) and C(secret_key). If empty, Vault uses the
        credentials from the environment or the host's identity.
    type: dict
    default: {}
  canaries:
    description:
      - KV paths that must be readable in the escrow snapshot.
    type: list
    elements: str
    default: []
  must_not_reach:
    description:
      - Addresses (C(host:port)) of the systems for which Vault manages leases, such as databases. If this host can
        reach any of these addresses, the module fails before it starts Vault.
    type: list
    elements: str
    default: []
  vault_binary:
    description:
      - Path to the vault binary, or its name in C(PATH). For OpenBao, use V(bao).
    type: str
    default: vault
  extra_config:
    description:
      - Additional HCL for the ephemeral nodes, such as OpenBao's C(audit) stanzas, or C(plugin_directory) and C(plugin
        "kms").
    type: str
    default: ""
  work_directory:
    description:
      - Parent directory for the temporary data of the ephemeral nodes. The module creates a subdirectory with mode 0700
        there. The free space must be at least six times the snapshot's C(state_size). Defaults to the system's
        temporary directory. The module refuses the directory if another user could replace the subdirectory.
    type: path
  timeout:
    description:
      - Maximum time to wait for a single operation, such as a restore, in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
"""

EXAMPLES = r"""
- name: Create the escrow snapshot
  custodes.security_dr.vault_escrow_snapshot:
    snapshot: /var/backups/vault/prod-20261124T020000Z.snap
    key_shares: "{{ vault_recovery_key_shares }}"
    seal_options:
      region: eu-central-1
      kms_key_id: 1f8a2f0e-5d53-4c1a-9a0e-6a0d3f1b7c11
    stores:
      - type: s3
        bucket: example-vault-snapshots
        prefix: escrow/prod
    canaries: [secret/dr/canary]
    must_not_reach: ["db.example.com:5432"]
"""

RETURN = r"""
name:
  description: Name of the escrow snapshot.
  returned: when the escrow snapshot exists
  type: str
  sample: prod-escrow-20261124T020000Z.snap
stores:
  description: Stores that hold the escrow snapshot.
  returned: success
  type: list
  elements: str
  sample: ["s3://example-vault-snapshots/escrow/prod"]
manifest:
  description: Manifest of the escrow snapshot. C(escrow_of) identifies the source snapshot.
  returned: when the escrow snapshot exists
  type: dict
  sample: {cluster_name: prod, seal_type: shamir, escrow_of: {index: 4211, sha256: 9f86d081}}
canaries:
  description: Canaries that were read from the escrow snapshot without the KMS.
  returned: success, not in check mode
  type: list
  elements: dict
  sample: [{path: secret/dr/canary, readable: true, fields: [value]}]
steps:
  description: Completed steps and their durations in seconds.
  returned: success, not in check mode
  type: list
  elements: dict
  sample: [{name: "Migrate the seal to Shamir", seconds: 3.1}]
remarks:
  description: Open points and notes, each with C(kind), C(text), C(advice) and C(command).
  returned: if there are any
  type: list
  elements: dict
  sample: [{kind: note, text: "...", advice: "", command: ""}]
isolation_warning:
  description: Always empty, because the module does not run without a sandbox.
  returned: success
  type: str
  sample: ""
"""

import os
from collections.abc import Mapping
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import RESULTS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import load_remark
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import REMARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.escrow import run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.aws_profile import resolve_profile
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.certificate import (
    CRYPTOGRAPHY_IMPORT_ERROR,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox_operations import (
    ESCROW_SPEC,
    build_escrow_request,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import HVAC_IMPORT_ERROR


def _create(module: SecurityDrModule) -> Mapping[str, Any]:
    request, seal_type = build_escrow_request(module.params), module.params["seal_type"]
    environ = resolve_profile(seal_type, request.seal[seal_type], os.environ)
    result = run(request, environ, check_mode=module.check_mode)
    module.report(*map(load_remark, result.pop(REMARKS, [])))
    return result


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        ESCROW_SPEC,
        vault=False,
        earlier_keys=RESULTS["vault_escrow_snapshot"],
    )
    for name, missing in (("hvac", HVAC_IMPORT_ERROR), ("cryptography", CRYPTOGRAPHY_IMPORT_ERROR)):
        if missing is not None:
            module.fail_json(msg=missing_required_lib(name), exception=str(missing))
    module.run(lambda: _create(module))


if __name__ == "__main__":
    main()
