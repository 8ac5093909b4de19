# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether snapshots are of one cluster, of its successor, of a copy, or of another cluster. This is pure.

A restore keeps the cluster ID, so an equal ID proves only a common ancestor. A *line* is a cluster together with its
predecessors. With an equal ID, the cluster name and the Raft ID and address of each node decide:

- The same name and a common node, or a failover between the two, mean one cluster.
- Other nodes, or another name, mean a successor. If both have stored snapshots in the same period, one is a copy.
- Another name together with other nodes, or with a single node on another machine, means a copy. Only a takeover or
  ``--accept-flagged`` confirms such a cluster as the successor.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import Enum, auto

from ...base.untrusted import sanitize
from ...vault_api.nodes.cluster_name import is_generated
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME, cluster_in_name, format_cluster
from ..snapshot.passport import Passport, get_passport
from .copies import get_time


class Relation(Enum):
    """The result of comparing two identities."""

    SAME = auto()
    CHANGED = auto()
    """The nodes or the name differ. One has succeeded the other, unless `Line` finds that both ran simultaneously."""
    COPY = auto()
    OTHER = auto()

    @property
    def is_one_line(self) -> bool:
        return self in (Relation.SAME, Relation.CHANGED)


@dataclass(frozen=True)
class Identity:
    """The source of a snapshot, or a running cluster. Unknown values are empty.

    Attributes:
        name: the cluster's name, as it appears in a file name.
        nodes: the Raft ID and the address of each node.
        machine: how the backup has reached the leader: its URL, and for a loopback URL also the host.
        job: the file name without its time. It replaces `name` for the snapshots of other tools.
        since, restored_at, former_names, copies: see docs/reference/snapshot-manifest.md.
    """

    cluster_id: str = ""
    mark: str = ""
    name: str = ""
    nodes: frozenset[str] = frozenset()
    job: str = ""
    site: str = ""
    site_generation: int = 0
    snapshot: str = ""
    taken_at: datetime = UNKNOWN_TIME
    since: int = 0
    restored_at: int = 0
    index: int = 0
    former_names: tuple[str, ...] = ()
    copies: tuple[str, ...] = ()
    machine: str = ""

    @property
    def began_at(self) -> int:
        """The Unix time of the source's first known snapshot, which retention may have deleted."""
        return self.since or int(self.taken_at.timestamp())


def identify(manifest: Manifest) -> Identity:
    """Return the source of a snapshot. The public part of an encrypted manifest shows the name, but not the nodes."""
    passport, snapshot = get_passport(manifest), manifest.get("name") or ""
    cluster_id, mark = manifest.get("cluster_id") or "", passport["cluster_mark"]
    if escrow_of := manifest.get("escrow_of"):
        # The other fields describe the ephemeral node that has written this snapshot.
        source = sanitize(escrow_of, {"cluster_name": str, "former_names": [str]})
        return Identity(cluster_id, mark, source["cluster_name"], former_names=tuple(source["former_names"]))
    name = manifest.get("cluster_name", _get_name_in_file(snapshot))
    return Identity(
        cluster_id=cluster_id,
        mark=mark,
        name=format_cluster(name or ""),
        nodes=frozenset(passport["nodes"]),
        site=manifest.get("site") or "",
        site_generation=manifest.get("site_generation") or 0,
        snapshot=snapshot,
        taken_at=get_time(manifest),
        since=sanitize(manifest.get("since"), int),
        restored_at=sanitize(manifest.get("restored_at"), int),
        index=manifest.get("index") or 0,
        former_names=tuple(sanitize(manifest.get("former_names"), [str])),
        copies=tuple(sanitize(manifest.get("copies"), [str])),
        machine=_name_machine(manifest),
    )


def _name_machine(manifest: Manifest) -> str:
    url = manifest.get("node") or ""
    is_loopback = re.search(r"//(?:127\.|localhost\b|\[::1\])", url)
    return f"{url} {(manifest.get('taken_by') or {}).get('host')}" if is_loopback else url


def _get_name_in_file(snapshot: str) -> str | None:
    name = cluster_in_name(snapshot)
    # This is the file name for a cluster that does not report its name.
    return None if name == "vault" else name


def get_source_index(manifest: Manifest) -> int:
    """Return the Raft index of an escrow snapshot's source, or 0. Its own index counts the ephemeral node's writes."""
    return int(sanitize(manifest.get("escrow_of"), {"index": int})["index"])


def describe_source(manifest: Manifest) -> dict[str, object]:
    """Return the fields of ``escrow_of`` from which `identify` reads the source of an escrow snapshot."""
    source = identify(manifest)
    return {"cluster_name": source.name, "former_names": list(source.former_names)}


def identify_cluster(cluster_id: str | None, name: str | None, passport: Passport | None = None) -> Identity:
    """Return the identity of a running cluster."""
    return identify({"cluster_id": cluster_id, "cluster_name": name, "passport": passport})


def relate(one: Identity, other: Identity) -> Relation:
    """Compare two identities, in any order. An unknown value is no difference."""
    has_ids = one.cluster_id and other.cluster_id
    if _differ(one.cluster_id, other.cluster_id) or (not has_ids and _differ(one.mark, other.mark)):
        return Relation.OTHER
    if _has_taken_over(one, other) or _has_taken_over(other, one):
        return Relation.SAME
    shares_node = bool(one.nodes & other.nodes)
    has_other_nodes = bool(one.nodes and other.nodes) and not shares_node
    # The nodes of one cluster can report different generated names.
    may_be_stale = is_generated(one.name) and is_generated(other.name) and not has_other_nodes
    if _differ(one.name, other.name) and not may_be_stale:
        is_confirmed = one.name in other.former_names or other.name in one.former_names
        # The disk of a single node also starts on another machine, and keeps the ID and the address of the original.
        is_disk_copy = len(one.nodes | other.nodes) == 1 and _differ(one.machine, other.machine)
        is_renamed = shares_node and not is_disk_copy
        return Relation.CHANGED if is_renamed or is_confirmed else Relation.COPY
    if not has_other_nodes:
        return Relation.SAME
    has_names = one.name and other.name
    return Relation.COPY if not has_names and _differ(one.job, other.job) else Relation.CHANGED


def list_replaced_names(source_names: Sequence[str], restored_at: int, seen: Sequence[Identity]) -> list[str]:
    """Return the names of the clusters that a recovery has replaced: its snapshot's source, and the successors."""
    names = list(source_names)
    for one in seen:
        is_successor = not set(source_names).isdisjoint(one.former_names)
        if is_successor and one.taken_at.timestamp() < restored_at:
            names += [one.name, *one.former_names]
    return names


def _differ(one: str, other: str) -> bool:
    return bool(one and other) and one != other


def _has_taken_over(new: Identity, old: Identity) -> bool:
    is_next_site = _differ(new.site, old.site) and new.site_generation > old.site_generation
    # The old site can finish one upload after the failover. Without that order, only an equal name links the sites.
    return is_next_site and (new.taken_at >= old.taken_at or new.name == old.name)


class Line:
    """The line of `own`, as far as the snapshots in `seen` show it.

    Attributes:
        copies: the items of `seen` that are from a copy of the cluster, or from the cluster that it is a copy of.
    """

    def __init__(self, own: Identity, seen: Sequence[Identity] = ()) -> None:
        self.own = own
        self._same = [own, *(one for one in seen if relate(own, one) is Relation.SAME)]
        self._others = [one for one in seen if one not in self._same]
        self.began_at = min(one.began_at for one in self._same)
        self.copies = [one for one in self._others if self._is_copy(one)]

    def relate(self, other: Identity) -> Relation:
        """Return the relation to any snapshot. CHANGED now means a predecessor or a successor."""
        relation = relate(self.own, other)
        if relation is Relation.CHANGED and any(relate(copy, other) is Relation.SAME for copy in self.copies):
            return Relation.COPY
        return relation

    def is_named_like_copy(self, snapshot: str) -> bool:
        """Return whether the file name alone shows a copy, which saves the request for the manifest."""
        name = cluster_in_name(snapshot)
        return name != self.own.name and any(name == copy.name for copy in self.copies)

    def list_snapshots_of(self, other: Identity) -> list[Identity]:
        """Return the seen snapshots that have the same source as `other`, oldest first."""
        snapshots = [one for one in self._others if relate(one, other) is Relation.SAME]
        return sorted(snapshots, key=lambda one: one.taken_at)

    def began_before(self, other: Identity) -> bool:
        """Return whether this cluster has stored a snapshot before the source of `other` did."""
        return all(self.began_at < one.began_at for one in self.list_snapshots_of(other))

    def _is_copy(self, other: Identity) -> bool:
        relation = relate(self.own, other)
        if relation is not Relation.CHANGED:
            return relation is Relation.COPY
        theirs = self.list_snapshots_of(other)
        if _names_copy(self._same, theirs) or _names_copy(theirs, self._same):
            return True
        overlaps = _has_earlier(self._same, theirs) and _has_earlier(theirs, self._same)
        return overlaps and not self._has_returned_from(theirs)

    def _has_returned_from(self, theirs: Sequence[Identity]) -> bool:
        """Return whether the cluster moved to these nodes and back. The Raft index or a recovery's note shows that."""
        first, last = theirs[0], theirs[-1]
        before = [one.index for one in self._same if one.taken_at < first.taken_at]
        after = [one.index for one in self._same if one.taken_at > last.taken_at]
        has_paused = bool(before and after) and len(before) + len(after) == len(self._same)
        if not has_paused:
            return False
        was_restored_since = any(one.restored_at > last.taken_at.timestamp() for one in self._same)
        return was_restored_since or (max(before) < first.index and last.index < min(after))


def _names_copy(ones: Sequence[Identity], others: Sequence[Identity]) -> bool:
    return any(other.snapshot in one.copies for one in ones for other in others)


def _has_earlier(ones: Sequence[Identity], others: Sequence[Identity]) -> bool:
    return min(one.taken_at for one in ones) < max(other.taken_at for other in others)
