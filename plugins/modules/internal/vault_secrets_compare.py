#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the secrets, policies and roles of a snapshot with those of the live cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_secrets_compare
short_description: (Internal) Compare the secrets, policies and roles in a snapshot with the live cluster
version_added: 1.0.0
description:
  - Restores a snapshot on an isolated, ephemeral node, and compares it with the live cluster. It changes neither.
  - Compares KV secrets, ACL policies, mounts, PKI roles and issuer names, and the roles of the AppRole, Kubernetes,
    JWT, token and userpass auth methods. It reads no value of KV version 2, and returns no value at all.
  - With key shares, it also compares transit keys, PKI keys and revocations, and SSH CAs with their roles.
  - Writes the result to C(comparison.json), for M(custodes.security_dr.vault_secrets_restore).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.store
  - custodes.security_dr.restored_node
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Does the same as a normal run, and also writes its files.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  snapshot:
    description:
      - V(latest), V(previous), a snapshot name, or a time that selects the newest snapshot before it.
      - With V(latest), the module searches the earlier snapshots for a path that neither side has.
    type: str
    default: latest
  paths:
    description:
      - Objects to compare, such as V(secret/app/db), V(secret/app/), V(sys/policies/acl/app) or V(auth/approle/role/*).
        C(*) matches any text, also slashes. An item can have several paths with commas between them.
    type: list
    elements: str
    required: true
  since:
    description:
      - Time with a time zone. The module leaves out older changes. Vault records such times only for KV version 2.
    type: str
  only_missing:
    description:
      - Whether to leave out all differences except deleted objects.
    type: bool
    default: false
  allow_other_cluster:
    description:
      - Whether to accept a snapshot whose cluster ID is not that of the live cluster.
    type: bool
    default: false
  directory:
    description:
      - Directory for C(comparison.json) and C(progress.txt). The module creates it with mode 0700.
    type: path
    required: true
  max_requests_per_second:
    description:
      - Limit for the requests to each side. V(0) means no limit. The module also waits for Vault's rate limits.
    type: float
    default: 500.0
"""

EXAMPLES = r"""
- name: Find the deleted secrets of one team
  custodes.security_dr.vault_secrets_compare:
    url: https://vault.example.com:8200
    stores: [{type: s3, bucket: example-vault-snapshots, prefix: prod}]
    seal_options: {region: eu-central-1, kms_key_id: "arn:aws:kms:eu-central-1:111122223333:key/KEY_ID"}
    restored_role_id: custodes-restored
    restored_secret_id: "{{ vaulted_restored_secret_id }}"
    paths: [secret/payments/]
    only_missing: true
    directory: /root/incident-42
"""

RETURN = r"""
differences:
  description:
    - The first 10,000 objects that differ. C(status) is C(missing), C(changed), C(older), C(newer) or C(unreadable).
    - C(action) is C(write), C(undelete), or empty if the object is not restorable.
  returned: success
  type: list
  elements: dict
  sample: [{path: secret/db, kind: kv2, status: missing, action: write, grants_access: false, snapshot_version: 3}]
counts:
  description: Number of objects by status, and the numbers of C(filtered) and C(omitted) differences.
  returned: success
  type: dict
  sample: {missing: 1, same: 41}
table:
  description: The first 100 differences and the totals, as lines for a terminal.
  returned: success
  type: list
  elements: str
  sample: ["missing    secret/db  deleted with all its versions", "Compared: 1 missing, 41 same."]
restorable:
  description: Number of differences that have an action.
  returned: success
  type: int
  sample: 1
unrestorable:
  description: Number of differences that are a loss or an error, and have no action.
  returned: success
  type: int
  sample: 0
confirmations:
  description: The confirmation for all objects, and those for the fewer objects that earlier releases have counted.
  returned: success
  type: list
  elements: str
  sample: [3 prod, 1 prod]
questions:
  description: The risk of each of the C(grants), by its path.
  returned: success
  type: dict
  sample: {pki/roles/web: "pki/roles/web may grant access that was withdrawn on purpose."}
grants:
  description: Paths of the restorable objects that may grant access again.
  returned: success
  type: list
  elements: str
  sample: [sys/policies/acl/app]
replaces:
  description: Paths of the restorable objects whose live content would be lost without an encrypted copy.
  returned: success
  type: list
  elements: str
  sample: [kv1/app]
cluster:
  description: Name, ID and namespace of the live cluster.
  returned: success
  type: dict
  sample: {name: prod, id: 5f1c1a2e-64a4-4d0b-8f0b-0d7a5a3c9e11, namespace: ""}
snapshot:
  description: Name, store, time and checksum of the snapshot, with warnings and the newer copies that were rejected.
  returned: success
  type: dict
  sample: {name: prod-20261124T020000Z.snap, taken_at: "2026-11-24T02:00:00+00:00", rejected: [], warnings: []}
remarks:
  description: Open points and notes, each with C(kind), C(text), C(advice) and C(command).
  returned: if there are any
  type: list
  elements: dict
  sample: [{kind: note, text: "...", advice: "", command: ""}]
comparison_id:
  description: Random ID of this comparison.
  returned: success
  type: str
  sample: 9f86d081884c7d65
compared_at:
  description: Time of the comparison.
  returned: success
  type: str
  sample: "2026-11-24T14:10:00+00:00"
"""

import os
from collections.abc import Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import load_remark
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import REMARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.confirmation import OTHER_CLUSTER
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import (
    Job,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox_operations import (
    COMPARE_SPEC,
    compare_secrets,
)


def _compare(module: SecurityDrModule) -> Mapping[str, Any]:
    options = dict(module.params)
    options["allow_other_cluster"] |= module.consent.is_accepted(OTHER_CLUSTER)
    result = compare_secrets(Job.from_options(options, module.session, os.environ), options)
    module.report(*map(load_remark, result.pop(REMARKS)))
    return result


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(COMPARE_SPEC)
    module.run(lambda: _compare(module))


if __name__ == "__main__":
    main()
