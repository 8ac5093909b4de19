#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download a snapshot from a store."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_snapshot_fetch
short_description: Download the newest valid snapshot from one or more stores
version_added: 1.0.0
description:
  - Downloads a snapshot to a temporary file next to O(dest), verifies it during the download, and compares it with its
    manifest. Then it renames the file and writes the manifest as C(<name>.json). The file has mode 0600.
  - If a copy is invalid or cannot be read, the module tries the copy in the next store, then the previous snapshot.
    RV(rejected) lists the rejected copies.
  - To download a snapshot that is flagged, or whose manifest is archived, you must set O(name) to the name of that
    snapshot. The module then returns a note.
  - A snapshot without a manifest, such as one from another tool, is tried after all snapshots with a manifest. A
    snapshot that was compressed a second time with gzip is written as the server wrote it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - Chooses the snapshot by its manifest. Check mode downloads nothing, so it cannot detect an invalid copy.
      - In a store with a Raft log and its key, it verifies the snapshot, and replays the log in a temporary directory.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - Keeps the file at O(dest) if it is valid and is the chosen snapshot.
options:
  name:
    description:
      - Snapshot to download. V(latest) selects the newest snapshot, and V(previous) selects the one before it.
      - A snapshot name selects only that snapshot, with no fallback to older ones.
      - An ISO 8601 timestamp with a time zone, such as V(2026-11-24T05:30:00Z), selects the newest snapshot taken at or
        before that time.
      - If a store has an archived Raft log and its C(log_key), V(latest) and a timestamp also replay that log.
    type: str
    default: latest
  dest:
    description:
      - Path to the new file or to a directory. If this is a directory, the snapshot keeps its name,
        without C(.gz) and with a hyphen for each slash.
      - If the path ends with a slash, the module creates a missing directory with mode 0700.
      - An existing file with that name is replaced, so do not use the directory of a snapshot store.
    type: path
    required: true
  candidates:
    description:
      - Maximum number of snapshots to try, newest first. Flagged snapshots, damaged manifests and objects in an archive
        storage class do not count.
    type: int
    default: 3
  seal_type:
    description:
      - If set, the module considers only snapshots whose manifest records this seal type. V(shamir) selects escrow
        snapshots.
    type: str
"""

EXAMPLES = r"""
- name: Download the newest valid snapshot
  custodes.security_dr.vault_snapshot_fetch:
    stores:
      - type: s3
        bucket: example-vault-snapshots
        prefix: prod
        region: eu-central-1
    dest: /var/lib/custodes/recovery/
  register: fetched

- name: Download the last snapshot before an incident
  custodes.security_dr.vault_snapshot_fetch:
    name: "2026-11-23T18:00:00Z"
    stores:
      - type: filesystem
        path: /var/backups/vault
    dest: /var/lib/custodes/recovery/before.snap
"""

RETURN = r"""
remarks:
  description: The notes on skipped and doubtful snapshots. Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: The age of a.snap is unknown., advice: "", command: ""}]
path:
  description: Path to the file.
  returned: success
  type: str
  sample: /var/lib/custodes/recovery/prod-20261123T020000Z.snap
name:
  description: Name of the snapshot in its store.
  returned: success
  type: str
  sample: prod-20261123T020000Z.snap
store:
  description: Store that the snapshot came from.
  returned: success
  type: str
  sample: s3://example-vault-snapshots/prod
taken_at:
  description: Time the snapshot was taken, in UTC, from its manifest or its tar header. V(null) if it is unknown.
  returned: success
  type: str
  sample: "2026-11-23T02:00:00+00:00"
vouched_by:
  description: V(key) if the C(log_key) authenticates the state, otherwise V(store).
  returned: success
  type: str
  version_added: 2.0.0
  sample: key
tampering:
  description: Statement that the snapshot was deleted or overwritten. The task does not fail, so check this value.
  returned: when only an earlier version is intact, and the retention cannot have deleted the snapshot
  type: str
  version_added: 3.0.0
  sample: "The store s3://example-vault-snapshots/prod was tampered with: a.snap was deleted or overwritten."
unauthentic:
  description: Reason why the snapshot may be forged. The module chooses such a snapshot only if no other one is usable.
  returned: when the snapshot should be authentic, but is not
  type: str
  version_added: 2.0.0
  sample: "prod-20261124T020000Z.snap may be forged: the log_key does not authenticate it."
verified:
  description: Whether the file was verified. V(false) in check mode, unless the module had to read the snapshot.
  returned: success
  type: bool
  sample: true
manifest:
  description: Snapshot manifest. V(null) if there is none, or if the store refuses to deliver it.
  returned: success
  type: dict
  sample: {cluster_name: prod, vault_version: 1.21.0, seal_type: awskms, index: 4102, flagged: null}
rejected:
  description: Newer copies that are invalid or have no manifest, each with C(name), C(store) and C(problem).
  returned: success
  type: list
  elements: dict
  sample: [{name: prod-20261124T020000Z.snap, store: "s3://example-vault-snapshots/prod", problem: it was truncated}]
ignored:
  description: Sentences that name the folders and files that were not considered.
  returned: success
  type: list
  elements: str
  version_added: 1.1.0
  sample: ["Skipped in /var/backups/vault: links and special files: latest.snap."]
unreachable_stores:
  description: Stores that could not be read, each with C(store) and C(problem).
  returned: success
  type: list
  elements: dict
  sample: []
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
term:
  description: Raft term of the snapshot.
  returned: when verified
  type: int
  sample: 3
sha256:
  description: SHA-256 of the file.
  returned: when verified
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
index:
  description: Raft index of the snapshot.
  returned: when verified
  type: int
  sample: 4102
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
replay:
  description: The end of the archived Raft log that the file at RV(path) includes. Its restore must be forced.
  returned: when the log was replayed
  type: dict
  sample: {recovered_to: "2026-11-23T02:07:41.250+00:00", index: 4380, authenticated: true}
log_notes:
  description: Notes about the archived Raft log, such as the reason why the replay ended early.
  returned: when there are any
  type: list
  elements: str
  sample: ["The log in /var/backups/vault was not authenticated."]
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
store_clock_offset:
  description: Seconds by which the store's clock is ahead of this host's clock. V(null) for a directory.
  returned: success
  type: int
  sample: null
key_counts:
  description: Number of storage keys by prefix.
  returned: when verified
  type: dict
  sample: {core: 24, logical: 120, sys/expire: 31, sys/policy: 8}
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import prepare_dest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import LATEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC, StoreSpec


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            **STORES_SPEC,
            "name": {"type": "str", "default": LATEST},
            "dest": {"type": "path", "required": True},
            "candidates": {"type": "int", "default": 3},
            "seal_type": {"type": "str"},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        options = module.params
        stores = [open_store(StoreSpec(store)) for store in options["stores"]]
        fetched = fetch_state(
            stores,
            Request.parse(options["name"]),
            prepare_dest(options["dest"], module.check_mode),
            options["candidates"],
            module.check_mode,
            options["seal_type"],
        )
        # An open point would fail the task, and stop the user's restore although the snapshot is intact.
        module.report(*(Note(str(remark)) for remark in fetched.list_remarks()))
        return dict(fetched.to_dict())

    module.run(action)


if __name__ == "__main__":
    main()
