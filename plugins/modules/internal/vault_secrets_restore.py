#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore single secrets, policies and roles from a snapshot to the live cluster."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_secrets_restore
short_description: (Internal) Restore single secrets, policies and roles from a snapshot to the live cluster
version_added: 1.0.0
description:
  - Restores the objects that M(custodes.security_dr.vault_secrets_compare) has found, and reads each of them back.
    It refuses an object that has changed since the comparison.
  - Writes KV version 2 with check-and-set, and undeletes a deleted version. It refuses a write that would remove an old
    version because of C(max_versions).
  - Other objects have no check-and-set, except for the policies of OpenBao.
    The module reads them immediately before it writes, and keeps an encrypted copy
    of the content that it replaces.
  - Enables missing mounts, and then imports keys and revocations, before all other objects. It never replaces a key.
  - Appends each step to C(record.jsonl). Neither the record nor the result contains a value.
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
    support: partial
    details:
      - Checks the confirmation and the login. Starts no node.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module leaves an object alone if it already equals the snapshot, so a killed run can be repeated.
options:
  comparison_id:
    description:
      - ID that the comparison has returned. The module fails if another comparison has replaced that one.
    type: str
    required: true
  confirm:
    description:
      - Number of restorable objects and name of the cluster, such as V(3 prod).
    type: str
    required: true
  confirm_grants:
    description:
      - Paths of the objects to restore although they may grant access again. The module skips the other such objects.
    type: list
    elements: str
    default: []
  copy_password:
    description:
      - Password for the copies of replaced content, which C(ansible-vault view) decrypts. Required if the module
        replaces an object other than a KV version 2 secret.
    type: str
  directory:
    description:
      - Directory of the comparison. The module adds the record and the encrypted copies.
    type: path
    required: true
  max_requests_per_second:
    description:
      - Limit for the requests to each side. V(0) means no limit. The module also waits for Vault's rate limits.
    type: float
    default: 500.0
"""

EXAMPLES = r"""
- name: Restore the one secret that the comparison has found
  custodes.security_dr.vault_secrets_restore:
    url: https://vault.example.com:8200
    stores: [{type: s3, bucket: example-vault-snapshots, prefix: prod}]
    seal_options: {region: eu-central-1, kms_key_id: "arn:aws:kms:eu-central-1:111122223333:key/KEY_ID"}
    restored_role_id: custodes-restored
    restored_secret_id: "{{ vaulted_restored_secret_id }}"
    directory: /root/incident-42
    comparison_id: "{{ comparison.comparison_id }}"
    confirm: 1 prod
"""

RETURN = r"""
objects:
  description:
    - Result for each object. C(result) is C(restored), C(already restored) or C(failed).
    - A CRL whose issuer has not returned is C(not restored).
  returned: success, and if single objects failed
  type: list
  elements: dict
  sample: [{path: secret/db, action: write, result: restored, version_before: 4, version_after: 5, todo: "", copy: ""}]
unconfirmed:
  description: Paths of the objects that may grant access and were not confirmed.
  returned: success, and if single objects failed
  type: list
  elements: str
  sample: [sys/policies/acl/app]
unrestorable:
  description: Paths that differ or are unreadable, and for which the comparison has offered no restore.
  returned: after a restore
  type: list
  elements: str
  sample: [sys/mounts/secret]
summary:
  description: The totals and the work that remains, as lines for a terminal.
  returned: success, and if single objects failed
  type: list
  elements: str
  sample: ["Objects: 1 restored.", "  Record  /root/incident-42/record.jsonl"]
"""

import os
from collections.abc import Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import (
    Job,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox_operations import (
    RESTORE_SPEC,
    restore_secrets,
)


def _restore(module: SecurityDrModule) -> Mapping[str, Any]:
    job = Job.from_options(module.params, module.session, os.environ)
    return restore_secrets(job, module.params, check_mode=module.check_mode)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(RESTORE_SPEC)
    module.run(lambda: _restore(module))


if __name__ == "__main__":
    main()
