#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a verified Raft snapshot."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_raft_snapshot
short_description: Take a verified Raft snapshot of a Vault cluster
version_added: 1.0.0
description:
  - Downloads a snapshot from the leader to a temporary file next to O(dest), and verifies it during the download. Then
    it syncs the file to disk and renames it. The file has mode 0600.
  - Also writes a manifest, C(<name>.json), with metadata that the snapshot does not contain (cluster, version and
    seal).
  - If O(max_age) is set and a verified snapshot is recent enough, the module reuses it and reports no change.
  - If more than half of the lasting keys are lost since the cluster's last valid snapshot in the same directory, the
    module stores and flags the snapshot, and fails. A recovery does not use a flagged snapshot as the latest one.
    If the directory cannot be listed for that comparison, the module stores the snapshot, and fails.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - Checks the leader and the existing snapshots in O(dest), and takes no snapshot.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Idempotent only if O(max_age) is set.
options:
  dest:
    description:
      - Path to the new file or to a directory. For a directory, the file name is built from the cluster name and a
        timestamp. If the path ends with a slash, the module creates a missing directory with mode 0700.
    type: path
    required: true
  max_age:
    description:
      - The module reuses an existing verified snapshot at O(dest) if it is no older than this number of seconds. If
        V(0), the module always takes a new snapshot.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0
  first_byte_timeout:
    description:
      - Seconds to wait for the first byte of the snapshot. The leader reads its whole database before it sends any
        data.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
  accept_flagged:
    description:
      - Whether to accept a snapshot that would otherwise be flagged. Set this option for a single run only, when the
        loss of keys is expected.
    type: bool
    default: false
    version_added: 2.0.0
  log_key:
    description:
      - Key that authenticates the snapshot, as 64 hexadecimal digits. It is the C(log_key) of the recovery kit's store.
    type: str
    version_added: 2.0.0
"""

EXAMPLES = r"""
- name: Take a snapshot unless there is one from the last hour
  custodes.security_dr.vault_raft_snapshot:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    auth_method: approle
    role_id: "{{ vault_snapshot_role_id }}"
    secret_id: "{{ vault_snapshot_secret_id }}"
    dest: /var/backups/vault/
    max_age: 3600
"""

RETURN = r"""
remarks:
  description: The open points and the notes. Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: /backups is not a directory., advice: "", command: ""}]
path:
  description: Path to the snapshot.
  returned: success
  type: str
  sample: /var/backups/vault/prod-20261124T020000Z.snap
taken_at:
  description: Time the snapshot was taken, in UTC.
  returned: success
  type: str
  sample: "2026-11-24T02:00:00+00:00"
verified:
  description: Always V(true). If the snapshot is invalid, the module deletes it and fails.
  returned: success
  type: bool
  sample: true
index:
  description: Raft index of the snapshot.
  returned: when a snapshot exists, even in check mode
  type: int
  sample: 4211
term:
  description: Raft term of the snapshot.
  returned: when a snapshot exists, even in check mode
  type: int
  sample: 3
size:
  description: File size in bytes.
  returned: when a snapshot exists, even in check mode
  type: int
  sample: 48211
sha256:
  description: SHA-256 of the file.
  returned: when a snapshot exists, even in check mode
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
key_counts:
  description: Number of storage keys by prefix. The counts show which kinds of data the snapshot contains. The stored
    values are encrypted.
  returned: when a snapshot exists, even in check mode
  type: dict
  sample: {core: 24, logical: 120, sys/expire: 31, sys/policy: 8}
key_generation:
  description: Identifies the key shares and the seal key that the snapshot needs. Empty if unknown.
  returned: when a snapshot exists
  type: str
  sample: 9f86d081884c7d65
vault_version:
  description: Version of Vault that created the snapshot.
  returned: when a snapshot exists
  type: str
  sample: 1.21.0
cluster_id:
  description: ID of the cluster.
  returned: when a snapshot exists
  type: str
  sample: 45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc
duration:
  description: Seconds from the snapshot request until the file was synced to disk.
  returned: when a snapshot exists
  type: float
  sample: 1.7
"""

from datetime import datetime, timedelta, timezone
from functools import partial

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS, WHOLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.defaults import FIRST_BYTE_TIMEOUT
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.directory_loss import describe_loss
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import (
    SnapshotFile,
    find_recent,
    prepare_dest,
    take_snapshot,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import is_snapshot_name


def describe(snapshot: SnapshotFile) -> dict[str, object]:
    """Return the result of the module for a snapshot."""
    return {
        "changed": not snapshot.reused,
        "path": str(snapshot.path),
        "taken_at": snapshot.taken_at.isoformat(timespec="seconds"),
        "verified": True,
        **{name: snapshot.info.to_dict()[name] for name in ("index", "term", "size", "sha256", "key_counts")},
        "key_generation": snapshot.info.passport["key_generation"],
        "vault_version": snapshot.manifest.get("vault_version"),
        "cluster_id": snapshot.manifest.get("cluster_id"),
        "duration": round(snapshot.duration, 3),
    }


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "dest": {"type": "path", "required": True},
            "max_age": {"type": WHOLE_SECONDS, "default": 0},
            "first_byte_timeout": {"type": SECONDS, "default": float(FIRST_BYTE_TIMEOUT)},
            "accept_flagged": {"type": "bool", "default": False},
            "log_key": {"type": "str", "no_log": True},
        }
    )

    def action() -> dict[str, object]:
        keyring = Keyring.parse(module.params["log_key"])
        dest = prepare_dest(module.params["dest"], module.check_mode)
        if not (module.params["dest"].endswith("/") or dest.is_dir() or is_snapshot_name(dest.name)):
            text = (
                f"{dest} is not a directory, so it is the name of the snapshot file. Listings and 'latest' skip this "
                f"file, because its name does not end in .snap. For a directory, use {dest}/ with the slash, and "
                "first move the file away if it exists."
            )
            module.report(Note(text))
        max_age = timedelta(seconds=module.params["max_age"])
        recent = find_recent(dest, max_age, datetime.now(timezone.utc)) if max_age else None
        if recent is not None:
            return describe(recent)
        with module.session() as client:
            if module.check_mode:
                client.for_leader()
                return {"changed": True, "path": str(dest)}
            take = partial(take_snapshot, client, dest, module.params["first_byte_timeout"], keyring=keyring)
            flag = partial(describe_loss, report=module.report)
            snapshot = take() if module.params["accept_flagged"] else take(flag=flag)
        if reason := snapshot.manifest.get("flagged"):
            text = (
                f"{snapshot.path} was stored, but flagged: {reason}. A recovery does not use it as the latest "
                "snapshot. Find out what happened to Vault. If the change was intended, take a snapshot once with the "
                "accept_flagged option (snapshot_vault: -e vault_snapshot_accept_flagged=true)."
            )
            module.report(OpenPoint(text))
        return describe(snapshot)

    module.run(action)


if __name__ == "__main__":
    main()
