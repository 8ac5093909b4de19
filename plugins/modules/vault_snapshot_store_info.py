#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the snapshots in the stores."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_snapshot_store_info
short_description: List the snapshots in one or more stores
version_added: 1.0.0
description:
  - Reads the listings and manifests, but does not download snapshots. A copy is listed as verified if the backup job
    verified it after the upload. M(custodes.security_dr.vault_snapshot_fetch) verifies it again.
  - If a store cannot be read, RV(stores) contains the error. The module fails if no store can be read.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
  - custodes.security_dr.attributes.info
options:
  limit:
    description:
      - Maximum number of snapshot copies to return. The module makes one request per copy to read its manifest.
    type: int
    default: 20
  events:
    description:
      - Period whose notable changes to return, as C(START) or C(START/END), such as V(2027-01-04T14:00:00Z).
      - The module downloads the archived Raft log of that period. The store needs C(log_key).
    type: str
"""

EXAMPLES = r"""
- name: List the snapshots
  custodes.security_dr.vault_snapshot_store_info:
    stores:
      - type: filesystem
        path: /var/backups/vault
      - type: s3
        bucket: example-vault-snapshots
        prefix: prod
        region: eu-central-1
  register: available
"""

RETURN = r"""
remarks:
  description: The notes. Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: The store /backups does not exist on this host., advice: "", command: ""}]
latest:
  description: Newest valid copy, which M(custodes.security_dr.vault_snapshot_fetch) tries first. If no copy with a
    manifest is valid, this is the newest copy without one, and C(verified) is false. V(null) if there is none.
  returned: success
  type: dict
  sample: {name: prod-20261124T020000Z.snap, store: /var/backups/vault, verified: true, flagged: null}
snapshots:
  description: Newest snapshot copies. Valid copies come first, then flagged copies, then copies that should be
    authentic but are not, then copies that were not verified after the upload. C(authentic) is V(null) if the store has
    no C(log_key), or the snapshot is from before that key.
  returned: success
  type: list
  elements: dict
  sample:
    - name: prod-20261124T020000Z.snap
      store: /var/backups/vault
      taken_at: "2026-11-24T02:00:00+00:00"
      size: 48211
      verified: true
      authentic: true
      flagged: null
      problem: null
      manifest: {index: 4211, cluster_name: prod}
periods:
  description: Periods in which the archived Raft log lacks no segment. Only a replay finds a damaged segment.
    C(refusal) is the reason why a recovery would not choose the end of the period, or V(null).
  returned: success
  type: list
  elements: dict
  sample: [{store: /srv/vault, start: "2027-01-04T09:00:01Z", end: "2027-01-04T14:10:00Z", authenticated: true}]
events:
  description: Changes of mounts, auth methods and policies, and mass deletions, in the period O(events).
    C(recover_to) is the last second before the change.
  returned: success
  type: list
  elements: dict
  sample: [{time: "2027-01-04T14:03:06Z", recover_to: "2027-01-04T14:03:06Z", description: policy admin deleted}]
table:
  description: RV(snapshots), newest first, then RV(periods) and RV(events), formatted as lines for the terminal.
  returned: success
  type: list
  elements: str
  sample: ["prod-20261124T020000Z.snap  1h 12m  47 KiB  awskms  verified"]
stores:
  description: Summary of each store, with the snapshot count, the number of unverified snapshots, the total size in
    bytes, missing protections and harmful lifecycle rules in C(warnings), and in C(ignored) the folders and files that
    were not considered.
  returned: success
  type: list
  elements: dict
  sample:
    - store: s3://example-vault-snapshots/prod
      problem: null
      count: 31
      unverified: 0
      size: 1494541
      warnings: [The bucket keeps no versions.]
"""

from datetime import datetime, timezone

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.bucket_check import list_bucket_warnings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import describe_ignored
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import (
    describe_missing,
    summarize_stores,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC, StoreSpec


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {**STORES_SPEC, "limit": {"type": "int", "default": 20}, "events": {"type": "str"}},
        vault=False,
    )

    def action() -> dict[str, object]:
        stores = [open_store(StoreSpec(options)) for options in module.params["stores"]]
        limit, events = module.params["limit"], module.params["events"]
        summary = summarize_stores(stores, limit, datetime.now(timezone.utc), events, list_bucket_warnings)
        module.report(*map(Note, describe_missing(stores) + describe_ignored(stores)))
        return {"changed": False, **summary}

    module.run(action)


if __name__ == "__main__":
    main()
