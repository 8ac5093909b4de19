#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether a cluster may be recovered, and plan the recovery."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_preflight
short_description: (Internal) Plan the recovery of a Vault cluster from a snapshot
version_added: 1.0.0
description:
  - Compares the state of every node with the snapshot and with the journal of a previous run. Returns the steps of the
    recovery, or fails with the reasons for the refusal. Changes no data in Vault, but may unseal the temporary cluster
    of a previous run.
  - Fails if the cluster holds data, unless O(confirm) is the name of that cluster.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the role C(vault_recovery).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  nodes:
    description:
      - Addresses of all nodes to recover.
      - O(url) is not used.
    type: list
    elements: str
    required: true
  snapshot:
    description:
      - Description of the snapshot, as returned by M(custodes.security_dr.vault_raft_snapshot_find).
    type: dict
    required: true
  directory:
    description:
      - Recovery working directory, as for M(custodes.security_dr.vault_recovery_record).
    type: path
    required: true
  confirm:
    description:
      - Name of the cluster whose data may be replaced.
    type: str
    default: ""
  origin_urls:
    description:
      - Addresses of the source cluster's nodes, except those in O(nodes). The source cluster is the cluster that the
        snapshot was taken from.
    type: list
    elements: str
    default: []
  origin_responses:
    description:
      - Results of M(custodes.security_dr.vault_origin_info) for O(origin_urls). Each result includes C(from), the host
        that sent the query.
    type: list
    elements: dict
    default: []
  origin_isolated:
    description:
      - Whether the nodes to recover are isolated from the source cluster. If V(true), the source cluster is allowed to
        keep running.
    type: bool
    default: false
  verify_with_key_shares:
    description:
      - Whether the canaries are read with a root token that is generated from key shares. If V(true), the module fails
        if the servers refuse to generate such a token.
    type: bool
    default: false
  replace_with_key_shares:
    description:
      - Whether replacing a cluster that holds data needs a root token generated from key shares. The safety snapshot
        and the restore use this token.
    type: bool
    default: false
  generate_root_enabled:
    description:
      - Whether the server configuration allows generating a root token from key shares. Some versions do not allow this
        by default.
    type: bool
    default: false
  login_method:
    description: Auth method of the login that reads the canaries.
    type: str
    default: token
  login_options:
    description:
      - Options of O(login_method). The module checks the values and the files that they name, but does not log in.
      - To check only the names, map each option to V(true) if it is set and to V(false) if it is empty.
    type: dict
    default: {}
  allow_other_product:
    description: Whether to accept a Vault snapshot on OpenBao, or vice versa.
    type: bool
    default: false
  hosts:
    description:
      - Names of the nodes that are inventory hosts.
    type: list
    elements: str
    default: []
  free_bytes:
    description:
      - Free bytes for Vault's data on each of O(hosts), in the same order, as returned by
        M(custodes.security_dr.vault_recovery_lock). V(-1) if unknown.
    type: list
    elements: int
    default: []
  settle_timeout:
    description:
      - Seconds to wait for a leader, if a previous run initialized the cluster.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
"""

EXAMPLES = r"""
- name: Plan the recovery
  custodes.security_dr.vault_recovery_preflight:
    nodes: [https://vault-1:8200, https://vault-2:8200, https://vault-3:8200]
    ca_cert: /etc/vault.d/ca.pem
    snapshot: "{{ chosen }}"
    directory: /var/lib/vault-recovery
  register: preflight
"""

RETURN = r"""
action:
  description: V(initialize), V(continue), V(replace), V(verify), or V(nothing) if the cluster is already recovered.
  returned: success
  type: str
  sample: initialize
steps:
  description: Planned steps, for the operator.
  returned: success
  type: list
  elements: str
  sample: [initialize a temporary cluster on the fresh nodes]
summary:
  description: Snapshot, nodes, login and steps, as lines for the terminal.
  returned: success
  type: list
  elements: str
  sample: ["Login: approle"]
key_threshold:
  description: Minimum number of key shares that the recovery needs, read from the snapshot. V(1) if it is unknown.
  returned: success
  type: int
  sample: 3
checks:
  description: Checks, each with C(name), C(result) (V(passed), V(failed), V(not checked)) and C(detail).
  returned: success
  type: list
  elements: dict
  sample: [{name: every node responds, result: passed, detail: 3 nodes}]
product:
  description: V(Vault) or V(OpenBao). V(null) if it is unknown.
  returned: success
  type: str
  sample: OpenBao
seal_type:
  description: Seal type of the nodes.
  returned: success
  type: str
  sample: awskms
versions:
  description: Versions of Vault on the nodes, without duplicates.
  returned: success
  type: list
  elements: str
  sample: [1.21.0]
cluster_id:
  description: ID of the cluster whose data is replaced. V(null) if no data is replaced.
  returned: success
  type: str
  sample: null
leader:
  description: Address of the leader, as in O(nodes). V(null) if there is none.
  returned: success
  type: str
  sample: null
standby_reads:
  description:
    - Whether standbys serve reads, as in OpenBao 2.5 and newer. Such standbys must restart after the restore.
  returned: success
  type: bool
  sample: false
init_file:
  description: Path to the temporary cluster's keys, which exist until the recovery is finished.
  returned: success
  type: str
  sample: /var/lib/vault-recovery/init.json
"""

from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, load_risk
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    plan_recovery,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.origin import check_origin
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient

FLAGS = ("verify_with_key_shares", "replace_with_key_shares", "generate_root_enabled")


def _origin(options: dict[str, Any]) -> tuple[str, str]:
    cluster_id = (options["snapshot"].get("manifest") or {}).get("cluster_id")
    return check_origin(options["origin_responses"], options["origin_urls"], cluster_id, options["origin_isolated"])


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "nodes": {"type": "list", "elements": "str", "required": True},
            "snapshot": {"type": "dict", "required": True},
            "directory": {"type": "path", "required": True},
            "confirm": {"type": "str", "default": ""},
            "origin_urls": {"type": "list", "elements": "str", "default": []},
            "origin_responses": {"type": "list", "elements": "dict", "default": []},
            "origin_isolated": {"type": "bool", "default": False},
            "allow_other_product": {"type": "bool", "default": False},
            **{name: {"type": "bool", "default": False} for name in FLAGS},
            "login_method": {"type": "str", "default": "token"},
            "login_options": {"type": "dict", "default": {}},
            "hosts": {"type": "list", "elements": "str", "default": []},
            "free_bytes": {"type": "list", "elements": "int", "default": []},
            "settle_timeout": {"type": SECONDS, "default": 30.0},
        },
        login=False,
    )

    # No result quotes the login. If it stayed in the parameters, a password such as "vault" would be masked in paths.
    login_options = module.params.pop("login_options")

    def action() -> dict[str, object]:
        options = module.params
        clients = [VaultClient(module.connection(url)) for url in options["nodes"]]
        result = plan_recovery(
            clients,
            Path(options["directory"]),
            Journal.load(Path(options["directory"])),
            options["snapshot"],
            options["confirm"],
            {host: free for host, free in zip(options["hosts"], options["free_bytes"]) if free >= 0},
            options["settle_timeout"],
            writes=not module.check_mode,
            origin=_origin(options),
            login_options=login_options,
            **{name: options[name] for name in (*FLAGS, "login_method")},
        )
        accepted = {f"vault_recovery_{name}": options[name] for name in ("confirm", "allow_other_product")}
        Consent(accepted.get).require(*map(load_risk, result.pop("risks")))
        return result

    module.run(action)


if __name__ == "__main__":
    main()
