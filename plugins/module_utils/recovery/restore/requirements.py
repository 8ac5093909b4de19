# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the requirements of a recovery: product, version, seal, disk space, and login options."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ...snapshot.manifest import Manifest, known_product
from ...vault.health import NodeState
from ...vault.products import COMPATIBLE_PRODUCTS, OPENBAO, VAULT, parse_version

FREE_SPACE_FACTOR = 3
"""Required free space, as a multiple of the database size.

During a restore, the disk holds the restored database, the uploaded snapshot and Raft's copy of it.
"""

NO_ANSWER = "no node is responding"
UNKNOWN_SEAL = "an auto-unseal"

Nodes = Sequence[NodeState]
"""Health of the nodes that respond, as returned by `NodeHealth.to_dict`."""


class Check(NamedTuple):
    """Result of a preflight check.

    Attributes:
        name: the requirement, for the record.
        problems: reasons to refuse the recovery, one sentence each.
        skip_reason: reason why the requirement could not be checked.
        detail: text for the record if the check passed.
    """

    name: str
    problems: Sequence[str] = ()
    skip_reason: Optional[str] = None
    detail: str = ""


def check_version(nodes: Nodes, manifest: Manifest, allow_other_product: bool, newest: Optional[str]) -> Check:
    """Check the product and its version. `allow_other_product` accepts a snapshot of the other product.

    `newest` is the highest version in the snapshot's passport. A node with a lower version is reported but not refused,
    because the source cluster may have been downgraded.
    """
    name = "every node runs the snapshot's product, at the same or a newer version"
    product, version = known_product(manifest), manifest.get("vault_version")
    source = f"{product or 'version'} {version or ''}".strip()
    other = next((node for node in nodes if product and node["product"] not in (None, product)), None)
    if other is not None:
        difference = f"{other['url']} runs {other['product']} {other['version']}, but the snapshot is from {source}"
        targets = {(node["product"], parse_version(node["version"])[:2]) for node in nodes}
        if all(((product, parse_version(version)[:2]), target) in COMPATIBLE_PRODUCTS for target in targets):
            return Check(name, detail=f"{difference}; this pair of versions was tested")
        if allow_other_product:
            return Check(name, skip_reason=f"{difference}; allowed by vault_recovery_allow_other_product")
        advice = (
            f"Install {product}. If you have tested this pair of versions, "
            "set vault_recovery_allow_other_product to true."
        )
        return Check(name, [f"{difference}. The two products store their data differently. {advice}"])
    if not version:
        return Check(name, skip_reason="the snapshot has no manifest that records its version")
    problems = [
        f"{node['url']} runs {node['product'] or VAULT} {node['version']}, but the snapshot is from {source}: install "
        "that version or a newer one."
        for node in nodes
        if node["version"] and parse_version(node["version"]) < parse_version(version)
    ]
    skip_reason = None if product else f"the snapshot is from version {version}, but its product is unknown"
    if any(node["version"] and parse_version(node["version"]) < parse_version(newest) for node in nodes):
        skip_reason = f"the manifest has version {version}, but the source cluster has also run version {newest}"
    return Check(name, problems, skip_reason if nodes else NO_ANSWER, source)


def check_seal(nodes: Nodes, snapshot_seal: Optional[str]) -> Check:
    """Check that the nodes have the type of seal that encrypted the snapshot."""
    name = "the nodes have the snapshot's seal type"
    if unread := ", ".join(str(node["url"]) for node in nodes if not node["seal"]):
        return Check(
            name, [f"Cannot read sys/seal-status at {unread}: check the node's log, and each proxy before it."]
        )
    # Vault up to 1.14 and OpenBao up to 2.3 report that they use auto-unseal, but do not report the seal type.
    node_seals = {str((node["seal"] or {}).get("type") or UNKNOWN_SEAL) for node in nodes}
    known_seals = node_seals - {UNKNOWN_SEAL}
    if len(known_seals) > 1 or (UNKNOWN_SEAL in node_seals and "shamir" in node_seals):
        types = ", ".join(sorted(node_seals))
        return Check(name, [f"The nodes have different seal types ({types}): correct their configuration."])
    if not snapshot_seal:
        return Check(name, skip_reason="the snapshot has no manifest that records its seal type")
    if not node_seals or snapshot_seal in node_seals:
        return Check(name, skip_reason=None if node_seals else NO_ANSWER, detail=snapshot_seal)
    if not known_seals and snapshot_seal != "shamir":
        skip_reason = f"the nodes do not report their auto-unseal type; the snapshot's type is {snapshot_seal}"
        return Check(name, skip_reason=skip_reason)
    advice = (
        "Remove the seal stanza from the configuration of every node, and restart Vault."
        if snapshot_seal == "shamir"
        else (
            f"Configure the '{snapshot_seal}' seal with the same key on every node. If that key is lost, you need an "
            "escrow snapshot, and this snapshot is not one. Recover from a directory or prefix that is listed in "
            "vault_escrow_stores."
        )
    )
    problem = (
        f"The snapshot was sealed with '{snapshot_seal}', but the nodes have a '{min(known_seals or node_seals)}' seal"
    )
    return Check(name, [f"{problem} and cannot decrypt it. {advice}"])


def seal_startup_advice(seal_type: Optional[str], product: Optional[str]) -> str:
    """Return advice on what a server with this seal needs in order to start, or an empty string."""
    if seal_type == "transit":
        return (
            " The snapshot has a transit seal. The nodes start only while the cluster that holds the transit key "
            "is available. If that cluster is lost too, recover it first."
        )
    if product == OPENBAO and seal_type not in (None, "shamir", "static", "kmip"):
        return f" OpenBao 2.7 and newer start with the {seal_type} seal only if its KMS plugin is installed."
    return ""


def check_space(free_bytes: Mapping[str, int], state_size: Optional[int]) -> Check:
    """Compare the free space on each host with the size of the database in the snapshot."""
    name = "free space on every node"
    if not free_bytes:
        return Check(name, skip_reason="the nodes are not in the inventory, or could not be queried")
    if state_size is None:
        return Check(name, skip_reason="the snapshot is not downloaded yet")
    needed_bytes = FREE_SPACE_FACTOR * state_size
    needed_mib = math.ceil(needed_bytes / 2**20)
    problems = [
        f"{host} has {size // 2**20} MiB free for Vault's data, but the restore needs {needed_mib} MiB: "
        "free up disk space."
        for host, size in sorted(free_bytes.items())
        if size < needed_bytes
    ]
    return Check(name, problems, detail=f"{needed_mib} MiB needed")


def find_missing_stanzas(node_checks: Sequence[Mapping[str, Any]], expected: Sequence[str] | None) -> list[str]:
    """Return a sentence for each node that lacks an audit stanza of another node. Any node can become the leader.

    The restore checks the running nodes through the API. This check also covers the nodes that it stops.

    Args:
        node_checks: results of `node_checks.inspect_server`, each with its host in ``item``.
        expected: the stanzas of the source cluster, or None if no manifest lists them.
    """
    known = {one["item"]: set(one["audit_stanzas"]) for one in node_checks if one.get("audit_stanzas") is not None}
    needed = {name for names in known.values() for name in names if expected is None or name in expected}
    return [f"{host} lacks {', '.join(sorted(needed - names))}." for host, names in known.items() if needed - names]
