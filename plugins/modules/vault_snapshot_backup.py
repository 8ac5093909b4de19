#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a snapshot and store it in several stores."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_snapshot_backup
short_description: Store a verified Raft snapshot of Vault in one or more stores
version_added: 1.0.0
description:
  - Streams one snapshot from the leader to all stores simultaneously, and verifies it during the download. Then it
    verifies each stored copy, writes its manifest, and deletes old snapshots according to the retention policy.
  - Fails unless every required store has a verified copy. The result includes any error for each store.
  - An open point, such as old snapshots that it cannot delete, fails the task although RV(result) is V(success).
  - The module compares the new snapshot with the last valid one. If the Raft index is lower or too many keys are
    missing, the module stores the snapshot, flags it, and fails. This happens, for example, if Vault was reinitialized.
    A recovery never selects a flagged snapshot as the latest snapshot.
  - The snapshot agent runs the same backup every night. Only one backup runs at a time on a host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.store
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - Logs in, finds the leader and lists the contents of every store. Changes nothing.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Idempotent only if O(min_interval) is set.
options:
  state_directory:
    description:
      - Directory for the lock file and for the last snapshot's metadata, which the next run needs.
    type: path
    default: /var/lib/custodes/vault-snapshot
  metrics_file:
    description:
      - Path to the metrics file for the node_exporter textfile collector. It has mode 0644. If not set, the module
        writes no metrics.
    type: path
  only_on_leader:
    description:
      - Whether to skip the backup if the node at O(url) is not the leader.
    type: bool
    default: false
  min_interval:
    description:
      - Minimum time between backups, in seconds. The module skips the backup if every required store has a valid
        snapshot that is more recent than this.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0.0
  rpo:
    description:
      - Recovery point objective in seconds, or as a duration such as V(30m). It must be at least two minutes.
      - The metrics contain it, so that the alert C(VaultSnapshotStale) follows it. The module reports if a snapshot at
        half of this time keeps the leader busy for more than a tenth of the time.
    type: raw
    version_added: 1.1.0
  first_byte_timeout:
    description:
      - Seconds to wait for the first byte of the snapshot. The leader reads its whole database before it sends any
        data.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
  max_key_loss_percent:
    description:
      - Maximum percentage of keys that may be missing compared with the last valid snapshot. The module flags a
        snapshot that exceeds this limit. Tokens, leases and other keys that expire by design do not count.
    type: float
    default: 50.0
  read_back_every:
    description:
      - Verifies each stored copy with a full download every N runs, where N is this value. The download happens even if
        the store reports a checksum. V(0) means never, V(1) means every run.
    type: int
    default: 7
  accept_flagged:
    description:
      - Whether to accept a snapshot that would otherwise be flagged. Set this option for a single run only, when the
        lower Raft index or key count is expected.
      - The option also confirms that this cluster has replaced a cluster with the same ID and another name.
      - It also confirms that an audit device was disabled on purpose.
    type: bool
    default: false
  recovery_role:
    description:
      - Path of the AppRole used to log in during a recovery, such as V(auth/approle/role/recovery).
      - The manifest records the age and the expiry time of that AppRole's secret IDs.
    type: str
  seal_key_id:
    description:
      - Seal key ID to record in the manifest. Vault does not report it.
    type: str
"""

EXAMPLES = r"""
- name: Store a snapshot in a directory and in a bucket
  custodes.security_dr.vault_snapshot_backup:
    url: https://vault-1:8200
    ca_cert: /etc/vault.d/ca.pem
    auth_method: approle
    role_id: "{{ vault_snapshot_role_id }}"
    secret_id: "{{ vault_snapshot_secret_id }}"
    stores:
      - type: filesystem
        path: /var/backups/vault
        retention: {max_age_days: 7, min_count: 3}
      - type: s3
        bucket: example-vault-snapshots
        prefix: prod
        region: eu-central-1
        kms_key_id: arn:aws:kms:eu-central-1:444455556666:key/0b7e6c52-3f1d-4a89-b6c4-2d9e8f7a1c30
        retention: {max_age_days: 30, min_count: 7, weekly: 8, monthly: 12}
"""

RETURN = r"""
remarks:
  description: The notes, and the open points, which fail the task.
    Each item has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: open_point, text: Cannot delete old snapshots., advice: "", command: ""}]
result:
  description: V(success), V(skipped), V(flagged) or V(failed). The task fails if the result is V(flagged) or V(failed).
  returned: always
  type: str
  sample: success
problem:
  description: Reason for the failure and the next step. V(null) on success.
  returned: always
  type: str
  sample: null
skip_reason:
  description: Reason why the backup was skipped, otherwise V(null).
  returned: always
  type: str
  sample: null
snapshot:
  description: Snapshot manifest. V(null) if there is no complete snapshot.
  returned: always
  type: dict
  sample: {name: prod-20261124T020000Z.snap, index: 4211, size: 48211, cluster_name: prod, flagged: null}
destinations:
  description: Result for each store.
  returned: always
  type: list
  elements: dict
  sample:
    - label: s3://example-vault-snapshots/prod
      required: true
      verified: true
      verification_method: checksum
      upload_checksum: sha256
      problem: null
      kept: 31
      pruned: [prod-20261024T020000Z.snap]
      prune_problem: null
duration:
  description: Duration of the backup in seconds.
  returned: always
  type: float
  sample: 12.7
"""

import os

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import (
    AUTH_SPEC,
    CONNECTION_SPEC,
    SecurityDrModule,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC

OPTIONS = {
    "state_directory": {"type": "path", "default": defaults.STATE_DIRECTORY},
    "metrics_file": {"type": "path"},
    "only_on_leader": {"type": "bool", "default": False},
    "min_interval": {"type": SECONDS, "default": 0.0},
    "rpo": {"type": SECONDS},
    "first_byte_timeout": {"type": SECONDS, "default": float(defaults.FIRST_BYTE_TIMEOUT)},
    "max_key_loss_percent": {"type": "float", "default": float(defaults.MAX_KEY_LOSS_PERCENT), "no_log": False},
    "read_back_every": {"type": "int", "default": defaults.READ_BACK_EVERY},
    "accept_flagged": {"type": "bool", "default": False},
    "recovery_role": {"type": "str"},
    "seal_key_id": {"type": "str", "no_log": False},
}


def _back_up(module: SecurityDrModule) -> dict[str, object]:
    config = {name: module.params[name] for name in OPTIONS}
    config["vault"] = {name: module.params[name] for name in (*CONNECTION_SPEC, *AUTH_SPEC)}
    config["destinations"] = module.params["stores"]
    report = run_job(config, os.environ, check=module.check_mode)
    module.report(*report.remarks)
    result = {
        "changed": report.result == "success" or any(store["verified"] for store in report.destinations),
        "skip_reason": report.skipped,
        **{name: getattr(report, name) for name in ("result", "problem", "snapshot", "destinations", "duration")},
    }
    if report.problem:
        module.fail_json(msg=report.problem, error_type=report.error_type, **result)
    return result


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({**STORES_SPEC, **OPTIONS})
    module.run(lambda: _back_up(module))


if __name__ == "__main__":
    main()
