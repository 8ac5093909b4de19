#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the changes that a recovery has lost, from the audit log."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_lost_window_review
short_description: (Internal) List the changes that a recovery has lost, from the audit log
version_added: 1.0.0
description:
  - Reads the audit entries between the snapshot and the start of the recovery, and compares them with the restored
    cluster. It changes nothing in the cluster.
  - Plans which tokens, secret IDs, entities and certificates M(custodes.security_dr.vault_lost_window_repair)
    withdraws.
  - A source that cannot be read does not fail the module. The record shows which minutes each source covers.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The module writes its files in check mode too.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  sources:
    description:
      - Files and backends with the audit log.
    type: list
    elements: dict
    default: []
    suboptions:
      name:
        description: Name of the source in the record.
        type: str
        required: true
      type:
        description:
          - V(audit_file) is a node's own audit file, or a copy that you trust. It needs no second source.
          - V(file) is any other file, such as the log pipeline's local buffer or an export from a backend.
        type: str
        choices: [audit_file, file, loki, opensearch, elasticsearch]
        required: true
      url:
        description: Base URL. For files, a directory or a glob pattern. Files can be gzip, bzip2, xz, tar or ZIP.
        type: str
        required: true
      query:
        description: Stream selector for Loki, by default C({job="fluent-bit"}). Otherwise an index, by default all.
        type: str
        default: ""
      match:
        description:
          - 'Glob patterns for fields of the log shipper, such as C({file: /var/log/vault/*}).'
          - In a list of patterns for one field, one must match.
        type: dict
      user:
        description: User for basic authentication.
        type: str
      password:
        description: Password for basic authentication.
        type: str
      token:
        description: Bearer token.
        type: str
      tenant:
        description: Loki's tenant.
        type: str
      ca_cert:
        description: CA certificates. Defaults to the system trust store.
        type: path
      timeout:
        description:
          - Request timeout in seconds.
          - Also accepts a duration, such as V(90s).
        type: raw
        default: 60.0
  recovery:
    description:
      - Record of the recovery, or its directory. In a directory, the module uses the newest completed restore.
    type: path
  failover:
    description:
      - Directory with the records of failovers. The module uses the newest restore from here and from O(recovery).
      - A planned failover, and a failover to non-voters, have no lost window.
    type: path
    version_added: 1.1.0
  start:
    description:
      - Time of the snapshot, such as V(2026-11-24T02:00:00Z). Defaults to the time in O(recovery).
    type: str
  end:
    description:
      - End of the window. Defaults to the start of the recovery in O(recovery), or to the fence of a failover.
    type: str
  overlap:
    description:
      - Seconds to read before the snapshot. The clocks of the backup host and the nodes must differ by less.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 300.0
  look_back_days:
    description:
      - Days before the snapshot in which a backend is searched for the accessor of a revoked token or secret ID.
      - Also accepts a duration, such as V(30d).
    type: raw
    default: 32.0
  until:
    description:
      - Last time at which the cluster was certainly free of intruders, or V(end) for the whole window. Later
        withdrawals are not planned. A repair requires this option.
    type: str
  exclude_actors:
    description:
      - Networks, and glob patterns for display names, entity IDs, roles and addresses,
        whose withdrawals are not planned.
    type: list
    elements: str
    default: []
  protect:
    description:
      - Glob patterns for the accessors, names, roles and policies of credentials that are never planned. The
        credentials of this run, the role that took the snapshot and the recovery's role are always protected.
    type: list
    elements: str
    default: [vault-snapshot, "*custodes-*", "*fluent-bit*"]
  directory:
    description:
      - Directory for C(lost-window.json), C(changes.jsonl) and C(progress.txt).
    type: path
    required: true
  max_requests_per_second:
    description:
      - Limit for the requests to Vault. V(0) means no limit. The module also waits for Vault's rate limits.
    type: float
    default: 500.0
"""

EXAMPLES = r"""
- name: Review the last recovery
  custodes.security_dr.vault_lost_window_review:
    url: https://vault.example.com:8200
    recovery: /root/vault-recovery
    sources:
      - {name: nodes, type: audit_file, url: /root/audit-logs}
      - {name: search, type: opensearch, url: "https://search.example.net:9200", query: logs}
    until: end
    directory: /root/vault-lost-window
  register: review
"""

RETURN = r"""
record:
  description: Content of C(lost-window.json). C(docs/reference/lost-window.md) describes the fields.
  returned: success
  type: dict
  sample: {review_id: 9f86d081884c7d65, cluster: {name: prod}, changes: [], withdrawals: []}
counts:
  description: Number of withdrawals by status.
  returned: success
  type: dict
  sample: {planned: 2, withdrawn again: 0, failed: 0, open: 1}
summary:
  description: Lines for a terminal.
  returned: success
  type: list
  elements: str
  sample: ["WITHDRAWN ACCESS: 2 planned, 1 open"]
"""

from collections.abc import Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import DAYS, SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.options import BACKEND_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.job import JOB_SPEC, review
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.sources import TYPES

_SOURCE: dict[str, Any] = {
    **BACKEND_SPEC,
    "type": {"type": "str", "choices": [*TYPES], "required": True},
    "match": {"type": "dict"},
    "timeout": {"type": SECONDS, "default": 60.0},
}


def _review(module: SecurityDrModule) -> Mapping[str, Any]:
    with module.session() as client:
        return review(client, module.params)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            **JOB_SPEC,
            "sources": {"type": "list", "elements": "dict", "default": [], "options": _SOURCE},
            "recovery": {"type": "path"},
            "failover": {"type": "path"},
            "start": {"type": "str"},
            "end": {"type": "str"},
            "overlap": {"type": SECONDS, "default": 300.0},
            "look_back_days": {"type": DAYS, "default": 32.0},
            "until": {"type": "str"},
            "exclude_actors": {"type": "list", "elements": "str", "default": []},
            "protect": {
                "type": "list",
                "elements": "str",
                "default": ["vault-snapshot", "*custodes-*", "*fluent-bit*"],
            },
        }
    )
    module.run(lambda: _review(module))


if __name__ == "__main__":
    main()
