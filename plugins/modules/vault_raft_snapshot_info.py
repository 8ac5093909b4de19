#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a Raft snapshot file."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_snapshot_info
short_description: Verify a Raft snapshot file and read its contents
version_added: 1.0.0
description:
  - Reads a complete snapshot of Vault's integrated storage, and verifies its format and all its checksums. If a
    manifest exists, the module compares the snapshot with it. It needs no Vault server.
  - For a damaged file, the module returns RV(verified=false) and gives the reason in RV(problem). It fails if the file
    does not exist.
  - The module cannot verify who created the snapshot. Only a Vault server with the same seal can check the sealed
    checksums.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
options:
  path:
    description:
      - Path to the snapshot.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Verify a snapshot
  custodes.security_dr.vault_raft_snapshot_info:
    path: /var/backups/vault/prod-20261124T020000Z.snap
  register: snapshot
  failed_when: not snapshot.verified
"""

RETURN = r"""
path:
  description: Path to the snapshot.
  returned: success
  type: str
  sample: /var/backups/vault/prod-20261124T020000Z.snap
verified:
  description: Whether the snapshot is complete and undamaged.
  returned: success
  type: bool
  sample: true
problem:
  description: Reason why the snapshot is invalid, otherwise V(null).
  returned: success
  type: str
  sample: null
taken_at:
  description: Time the snapshot was taken, in UTC, from its manifest or its tar header. V(null) if it is unknown.
  returned: success
  type: str
  sample: "2026-11-24T02:00:00+00:00"
manifest:
  description: Snapshot manifest. V(null) if there is none.
  returned: success
  type: dict
  sample: {cluster_name: prod, vault_version: 1.21.0, seal_type: awskms}
index:
  description: Raft index of the snapshot.
  returned: when verified
  type: int
  sample: 4211
term:
  description: Raft term of the snapshot.
  returned: when verified
  type: int
  sample: 3
size:
  description: File size in bytes.
  returned: when verified
  type: int
  sample: 48211
state_size:
  description: Size of the database in the snapshot, in bytes.
  returned: when verified
  type: int
  sample: 201337
sha256:
  description: SHA-256 of the file.
  returned: when verified
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
passport:
  description: Metadata read from the snapshot (seal, key generation, versions, plugins, quotas and leases). See
    C(docs/reference/snapshot-manifest.md).
  returned: when verified
  type: dict
  sample: {seal_type: shamir, shares: 5, threshold: 3, versions: [1.21.4], leases: {database/creds/readonly: 31}}
key_counts:
  description: Number of storage keys by prefix. The counts show which kinds of data the snapshot contains. The stored
    values are encrypted.
  returned: when verified
  type: dict
  sample: {core: 24, logical: 120, sys/expire: 31, sys/policy: 8}
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.description import describe


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"path": {"type": "path", "required": True}}, vault=False)
    module.run(lambda: {"changed": False, **describe(Path(module.params["path"]))})


if __name__ == "__main__":
    main()
