#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the snapshot to restore."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_snapshot_find
short_description: Find the newest valid Raft snapshot in a directory
version_added: 1.0.0
description:
  - Verifies the snapshots in a directory and in its date folders, newest first, and returns the first valid one. Also
    reports why any newer files were rejected. If O(path) is a file, the module verifies only that file.
  - The names end in C(.snap) or C(.snapshot), with or without C(.gz).
  - Verifies at most O(candidates) snapshots, and fails if none of them is valid.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
options:
  path:
    description:
      - Path to a snapshot, or to a directory of snapshots.
    type: path
    required: true
  candidates:
    description:
      - Maximum number of snapshots to verify in a directory, newest first.
    type: int
    default: 3
  seal_type:
    description:
      - If set, the module considers only the snapshots in the directory whose manifest records this seal type.
        V(shamir) selects escrow snapshots.
    type: str
"""

EXAMPLES = r"""
- name: Choose the snapshot
  custodes.security_dr.vault_raft_snapshot_find:
    path: /var/backups/vault/
  register: chosen
"""

RETURN = r"""
remarks:
  description: The notes on skipped and doubtful snapshots. Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: The age of a.snap is unknown., advice: "", command: ""}]
path:
  description: Path to the snapshot.
  returned: success
  type: str
  sample: /var/backups/vault/prod-20261123T020000Z.snap
vouched_by:
  description: Always V(store), because this module has no key to authenticate a snapshot.
  returned: success
  type: str
  version_added: 2.0.0
  sample: store
verified:
  description: Always V(true).
  returned: success
  type: bool
  sample: true
name:
  description: Name of the file.
  returned: success
  type: str
  sample: prod-20261123T020000Z.snap
store:
  description: Path to the directory.
  returned: success
  type: str
  sample: /var/backups/vault
taken_at:
  description: Time the snapshot was taken, in UTC, from its manifest or its tar header. V(null) if it is unknown.
  returned: success
  type: str
  sample: "2026-11-23T02:00:00+00:00"
manifest:
  description: Snapshot manifest. V(null) if there is none.
  returned: success
  type: dict
  sample: {cluster_name: prod, vault_version: 1.21.0, seal_type: awskms}
rejected:
  description: Newer snapshots that are invalid, each with C(path), C(name), C(store) and C(problem).
  returned: success
  type: list
  elements: dict
  sample: [{name: prod-20261124T020000Z.snap, store: /var/backups/vault, problem: it was truncated}]
ignored:
  description: Sentences that name the folders and files that were not considered.
  returned: success
  type: list
  elements: str
  version_added: 1.1.0
  sample: ["Skipped in /var/backups/vault: links and special files: latest.snap."]
index:
  description: Raft index of the snapshot.
  returned: success
  type: int
  sample: 4211
term:
  description: Raft term of the snapshot.
  returned: success
  type: int
  sample: 3
size:
  description: File size in bytes.
  returned: success
  type: int
  sample: 48211
state_size:
  description: Size of the database in the snapshot, in bytes.
  returned: success
  type: int
  sample: 201337
sha256:
  description: SHA-256 of the file.
  returned: success
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
passport:
  description: Metadata read from the snapshot (seal, key generation, versions, plugins, quotas and leases). See
    C(docs/reference/snapshot-manifest.md).
  returned: success
  type: dict
  sample: {seal_type: shamir, shares: 5, threshold: 3, versions: [1.21.4], leases: {database/creds/readonly: 31}}
restore_test:
  description: Result of the snapshot's last restore test, or null if the store has none.
  returned: success
  type: dict
  sample: {result: passed, tested_at: "2026-11-24T04:00:00+00:00", seconds: 14, problem: ""}
passed_over:
  description: States that have, or may have, newer writes than the chosen one, with the reason. The fields are in
    C(docs/reference/passed-over.md).
  returned: when there are any
  type: list
  elements: dict
  version_added: 1.4.0
  sample: [{name: prod-20261124T023000Z.snap, reason: flagged, request: prod-20261124T023000Z.snap}]
rekey:
  description: Note that the cluster's keys changed after this snapshot was taken. V(null) if no newer snapshot shows
    a key change.
  returned: success
  type: str
  sample: null
exposed:
  description: Whether another user can replace the snapshot or one of its parent directories.
  returned: success
  type: bool
  sample: false
store_clock_offset:
  description: Seconds by which the store's clock is ahead of this host's clock. V(null) for a directory.
  returned: success
  type: int
  sample: null
key_counts:
  description: Number of storage keys by prefix. The counts show which kinds of data the snapshot contains. The stored
    values are encrypted.
  returned: success
  type: dict
  sample: {core: 24, logical: 120, sys/expire: 31, sys/policy: 8}
"""

from datetime import datetime, timezone
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.service_paths import is_exposed
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.retrieval import require_one_cluster


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "candidates": {"type": "int", "default": 3},
            "seal_type": {"type": "str"},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        found = find(Path(options["path"]), options["candidates"], datetime.now(timezone.utc), options["seal_type"])
        require_one_cluster(found, options["candidates"])
        module.report(*found.list_remarks())
        try:
            exposed = is_exposed(str(found.path))
        except FileError:
            exposed = True
        rejected = [{**one, "path": str(Path(one["store"], one["name"]))} for one in found.rejected]
        result = {**found.to_dict(), "rejected": rejected, "exposed": exposed}
        return {name: value for name, value in result.items() if name != "unreachable_stores"}

    module.run(action)


if __name__ == "__main__":
    main()
