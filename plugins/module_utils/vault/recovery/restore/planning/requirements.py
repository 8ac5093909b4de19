# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the requirements of a recovery: responding nodes, product, version, storage, seal and disk space.

Each check takes plain facts, and needs neither a connection nor a journal.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Optional
from urllib.parse import urlsplit

from .....report.model import Fix
from .....report.risks import Risk
from .....vault_api.failures import describe_other_storage
from .....vault_api.nodes.health import NodeState
from .....vault_api.products import COMPATIBLE_PRODUCTS, OPENBAO, VAULT, parse_version
from ....node.check_results import FAILED, NOT_CHECKED, PASSED
from ....node.server.listeners import is_loopback
from ....snapshot.chosen import ChosenSnapshot
from ....snapshot.manifest import Manifest, known_product, known_seal_type
from ....snapshot.passport import get_passport
from ...report.diagnosis import REMOVED_BY_ORIGIN

if TYPE_CHECKING:
    from ....node.inspection import Membership

FREE_SPACE_FACTOR = 3
"""Required free space, as a multiple of the database size.

During a restore, the disk holds the restored database, the uploaded snapshot and Raft's copy of it.
"""
_RESERVED_BYTES = 48 * 2**20
"""The server grows each of its database files by 16 MiB at a time: the data, the log, and a received snapshot."""
_UNSPECIFIED = re.compile(r"(0\.0\.0\.0|\[[0:]+\])(:\d+)?")

SPACE_CHECK = "free space on every node"
NO_ANSWER = "no node is responding"
UNKNOWN_SEAL = "an auto-unseal"

_VERSION_CHECK = "every node runs the snapshot's product, at the same or a newer version"

Nodes = Sequence[NodeState]
"""Health of the nodes that respond, as returned by `NodeHealth.to_dict`."""


class Check(NamedTuple):
    """Result of a preflight check.

    Attributes:
        name: the requirement, for the record.
        problems: reasons to refuse the recovery, one sentence each.
        skip_reason: reason why the requirement could not be checked.
        detail: text for the record if the check passed.
        risk: the result holds only if the operator accepts this.
    """

    name: str
    problems: Sequence[str] = ()
    skip_reason: Optional[str] = None
    detail: str = ""
    risk: Optional[Risk] = None

    def to_dict(self) -> dict[str, str]:
        """Return the check as an entry of the record."""
        if self.problems:
            return {"name": self.name, "result": FAILED, "detail": "; ".join(self.problems)}
        if self.skip_reason:
            return {"name": self.name, "result": NOT_CHECKED, "detail": self.skip_reason}
        return {"name": self.name, "result": PASSED, "detail": self.detail}


class Source(NamedTuple):
    """The cluster that a snapshot was taken from.

    Attributes:
        manifest: the snapshot's manifest. If the snapshot has none, only the version and the product from its passport.
        seal_type: type of the seal that encrypted the snapshot, if known.
        newest_version: highest version that the cluster has run, if known.
    """

    manifest: Manifest
    seal_type: Optional[str]
    newest_version: Optional[str]

    @classmethod
    def of(cls, snapshot: ChosenSnapshot) -> Source:
        """Return the source cluster as the snapshot's passport and manifest describe it."""
        passport = get_passport(snapshot)
        newest_version = max(passport["versions"], key=parse_version, default=None)
        manifest = snapshot.get("manifest") or {"vault_version": newest_version}
        if passport["product"] and not manifest.get("product"):
            manifest = {**manifest, "product": passport["product"]}
        seal_type = passport["seal_type"] or known_seal_type(manifest)
        return cls(manifest, seal_type, newest_version)


def check_responses(nodes: Sequence[NodeState], source: Source, after_restore: bool) -> Check:
    """Check that every listed node responds, and that no node was removed from its cluster."""
    problems = [_describe_silence(node) for node in nodes if not node["reachable"]]
    if problems:
        problems[-1] += " " + _advise_on_unreachable_nodes(nodes, source)
    removed = [node["url"] for node in nodes if node["removed_from_cluster"]]
    problems += [
        f"{url} was removed from its cluster and cannot join another cluster. Stop Vault, move the node's data aside, "
        "and start Vault."
        for url in removed
    ]
    if removed and after_restore:
        problems.append(REMOVED_BY_ORIGIN)
    return Check("every node responds", problems, detail=f"{len(nodes)} nodes")


def _describe_silence(node: NodeState) -> str:
    problem = node["problem"] or f"{node['url']} is not responding"
    return problem.rstrip(".") + "."


def _advise_on_unreachable_nodes(nodes: Sequence[NodeState], source: Source) -> str:
    reachable_urls = [node["url"] for node in nodes if node["reachable"]]
    if reachable_urls:
        return (
            "If Vault is stopped on that node, start it. If Vault is hung after a restore, stop it on all nodes, then "
            "start it on all nodes. If the node is permanently lost, list only the "
            f"other nodes in vault_recovery_nodes: {', '.join(reachable_urls)}."
        )
    advice = (
        "No node is responding. If the nodes still have their data, start Vault there. If you are certain that all "
        "data is lost, start Vault on new nodes with empty data directories, and run the playbook again. "
        "A recovery kit with saved servers does both on blank hosts."
    )
    product = known_product(source.manifest)
    return advice + seal_startup_advice(source.seal_type, product)


def find_replication_problems(nodes: Nodes) -> list[str]:
    """Return the problem of the first node that is a replication secondary. The other nodes would only repeat it."""
    for node in nodes:
        if problem := node.get("replication_problem"):
            return [problem]
    return []


def find_storage_problems(nodes: Nodes) -> list[str]:
    """Return a problem for each node whose storage is not Raft."""
    problems = []
    for node in nodes:
        seal = node["seal"] or {}
        if problem := describe_other_storage(node["url"], seal.get("storage_type")):
            problems.append(problem)
    return problems


def find_member_problems(members: Mapping[str, Membership]) -> list[str]:
    """Return why empty nodes cannot form one cluster. `members` is by the node's address."""
    problems = []
    for key, title, option in (("id", "node ID", "node_id"), ("address", "cluster address", "cluster_addr")):
        urls_by_value: dict[object, list[str]] = {}
        for url, member in members.items():
            urls_by_value.setdefault(member.get(key), []).append(url)
        problems += [
            f"{' and '.join(urls)} have the same {title} {value}. Give each node its own {option}, and restart Vault."
            for value, urls in urls_by_value.items()
            if value and len(urls) > 1
        ]
    for url, member in members.items():
        problems += _iter_node_problems(url, member, has_peers=len(members) > 1)
    return problems


def _iter_node_problems(url: str, member: Membership, *, has_peers: bool) -> Iterator[str]:
    if member["peers_file"]:
        yield f"{url} has the file {member['peers_file']}, with which it could form a second cluster. Remove it."
    if fault := _find_address_fault(url, member, has_peers=has_peers):
        yield (
            f"{url} has the cluster address {member['address']}, {fault}. Correct its cluster_addr, or the variable "
            "VAULT_CLUSTER_ADDR or BAO_CLUSTER_ADDR in its unit or its environment file, and restart Vault."
        )
    if member["log_bytes"] is not None and member["log_bytes"] < _RESERVED_BYTES:
        yield (
            f"{url} has {member['log_bytes'] >> 20} MiB free in its directory raft/, but needs "
            f"{_RESERVED_BYTES >> 20} MiB there: free up disk space."
        )


def _find_address_fault(url: str, member: Membership, *, has_peers: bool) -> str:
    if _UNSPECIFIED.fullmatch(member["address"]):
        return "which Raft refuses"
    if not has_peers:
        return ""
    if is_loopback(member["address"].rpartition(":")[0]) and not is_loopback(urlsplit(url).hostname or ""):
        return "which no other host can reach"
    return "which is not the cluster port of any of its listeners" if member["is_unserved"] else ""


def check_version(nodes: Nodes, manifest: Manifest, newest: Optional[str]) -> Check:
    """Check the product and its version.

    `newest` is the highest version in the snapshot's passport. A node with a lower version is reported but not refused,
    because the source cluster may have been downgraded.
    """
    product = known_product(manifest)
    for node in nodes:
        if product and node["product"] not in (None, product):
            return _check_other_product(nodes, node, manifest)
    version = manifest.get("vault_version")
    if not version:
        return Check(_VERSION_CHECK, skip_reason="the snapshot has no manifest that records its version")
    release = _describe_release(manifest)
    problems = [
        f"{node['url']} runs {node['product'] or VAULT} {node['version']}, but the snapshot's cluster has run "
        f"{release}: install that version or a newer one."
        for node in _find_older_nodes(nodes, version)
    ]
    if not nodes:
        skip_reason = NO_ANSWER
    elif _find_older_nodes(nodes, newest):
        skip_reason = f"the manifest has version {version}, but the source cluster has also run version {newest}"
    elif not product:
        skip_reason = f"the snapshot is from version {version}, but its product is unknown"
    else:
        skip_reason = None
    return Check(_VERSION_CHECK, problems, skip_reason, release)


def _check_other_product(nodes: Nodes, other: NodeState, manifest: Manifest) -> Check:
    release = _describe_release(manifest)
    difference = f"{other['url']} runs {other['product']} {other['version']}, but the snapshot is from {release}"
    if all(_is_tested_pair(manifest, node) for node in nodes):
        return Check(_VERSION_CHECK, detail=f"{difference}; this pair of versions was tested")
    risk = Risk(
        "other_product",
        f"{difference}. The two products store their data differently.",
        Fix(f"Install {known_product(manifest)}, unless you have tested this pair of versions."),
    )
    return Check(_VERSION_CHECK, skip_reason=difference, risk=risk)


def _is_tested_pair(manifest: Manifest, node: NodeState) -> bool:
    source_version = parse_version(manifest.get("vault_version"))
    target_version = parse_version(node["version"])
    source = (known_product(manifest), source_version[:2])
    target = (node["product"], target_version[:2])
    return (source, target) in COMPATIBLE_PRODUCTS


def _describe_release(manifest: Manifest) -> str:
    product = known_product(manifest) or "version"
    version = manifest.get("vault_version") or ""
    return f"{product} {version}".strip()


def _find_older_nodes(nodes: Nodes, version: Optional[str]) -> list[NodeState]:
    minimum = parse_version(version)
    with_version = [node for node in nodes if node["version"]]
    return [node for node in with_version if parse_version(node["version"]) < minimum]


def get_seal_type(node: NodeState) -> Optional[str]:
    """Return the type of the node's seal, or None if the node does not report it."""
    seal = node["seal"] or {}
    return seal.get("type")


def check_seal(nodes: Nodes, snapshot_seal: Optional[str]) -> Check:
    """Check that the nodes have the type of seal that encrypted the snapshot."""
    name = "the nodes have the snapshot's seal type"
    if problem := _find_seal_configuration_problem(nodes):
        return Check(name, [problem])
    if not snapshot_seal:
        return Check(name, skip_reason="the snapshot has no manifest that records its seal type")
    if not nodes:
        return Check(name, skip_reason=NO_ANSWER, detail=snapshot_seal)
    node_seals = _get_seal_types(nodes)
    if snapshot_seal in node_seals:
        return Check(name, detail=snapshot_seal)
    known_seals = node_seals - {UNKNOWN_SEAL}
    if not known_seals and snapshot_seal != "shamir":
        skip_reason = f"the nodes do not report their auto-unseal type; the snapshot's type is {snapshot_seal}"
        return Check(name, skip_reason=skip_reason)
    node_seal = min(known_seals, default=UNKNOWN_SEAL)
    return Check(name, [_describe_wrong_seal(snapshot_seal, node_seal)])


def _get_seal_types(nodes: Nodes) -> set[str]:
    # Vault up to 1.14 and OpenBao up to 2.3 report that they use auto-unseal, but do not report the seal type.
    return {get_seal_type(node) or UNKNOWN_SEAL for node in nodes}


def _find_seal_configuration_problem(nodes: Nodes) -> Optional[str]:
    """Return a problem unless every node reports its seal status, and all nodes can have the same seal."""
    unread = [node["url"] for node in nodes if not node["seal"]]
    if unread:
        return f"Cannot read sys/seal-status at {', '.join(unread)}: check the node's log, and each proxy before it."
    node_seals = _get_seal_types(nodes)
    known_seals = node_seals - {UNKNOWN_SEAL}
    mixes_shamir_and_auto_unseal = {UNKNOWN_SEAL, "shamir"} <= node_seals
    if len(known_seals) > 1 or mixes_shamir_and_auto_unseal:
        types = ", ".join(sorted(node_seals))
        return f"The nodes have different seal types ({types}): correct their configuration."
    return None


def _describe_wrong_seal(snapshot_seal: str, node_seal: str) -> str:
    if snapshot_seal == "shamir":
        advice = "Remove the seal stanza from the configuration of every node, and restart Vault."
    else:
        advice = (
            f"Configure the '{snapshot_seal}' seal with the same key on every node. If that key is lost, you need an "
            "escrow snapshot, and this snapshot is not one. On nodes without a seal stanza, recover_vault finds "
            "escrow snapshots in the store's folder 'escrow' and in vault_escrow_stores."
        )
    problem = f"The snapshot was sealed with '{snapshot_seal}', but the nodes have a '{node_seal}' seal"
    return f"{problem} and cannot decrypt it. {advice}"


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


def get_needed_bytes(state_size: int) -> int:
    """Return the free disk space that a node needs for a snapshot with this much data."""
    return FREE_SPACE_FACTOR * state_size + _RESERVED_BYTES


def check_space(free_bytes: Mapping[str, int], state_size: Optional[int]) -> Check:
    """Compare the free space on each host with the size of the database in the snapshot."""
    name = SPACE_CHECK
    if not free_bytes:
        return Check(name, skip_reason="the nodes are not in the inventory, or could not be queried")
    if state_size is None:
        return Check(name, skip_reason="the snapshot is not downloaded yet")
    needed_bytes = get_needed_bytes(state_size)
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
