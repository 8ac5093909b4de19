# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts that an assessment rests on. All times are Unix times."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple


@dataclass(frozen=True)
class Unknown:
    """A fact that could not be read. `permission` is set if that permission would reveal the fact."""

    reason: str
    permission: str = ""


class Follower(NamedTuple):
    """A permanent non-voter, as autopilot reports it.

    Attributes:
        entries_behind: the Raft entries that it lacked at the first reading.
        last_contact: seconds since its last heartbeat. A node that receives no data still sends heartbeats.
        caught_up_after: seconds until it had the leader's index of the first reading, or None if it did not get there.
    """

    id: str
    host: str
    is_healthy: bool
    entries_behind: int
    last_contact: float
    caught_up_after: float | Unknown | None


class Elector(NamedTuple):
    """A node that votes, or that autopilot will promote because it is not a permanent non-voter."""

    id: str
    host: str
    is_voter: bool


class Staged(NamedTuple):
    """The newest snapshot on a host of a stopped site. `name` is empty if it has none."""

    host: str
    name: str
    taken_at: float
    cluster_id: str


@dataclass(frozen=True)
class Standby:
    """The site of the inventory that is not active.

    Attributes:
        site: ``A`` or ``B``.
        follows: whether it runs as non-voters, or None if no host shows that it is deployed.
        active_hosts: names and addresses that belong only to the active site.
        hosts: names and addresses that belong only to this site.
        rivals: its hosts that lead this cluster, or that run although they must stay stopped.
        is_recorded: whether a site record was read. Otherwise, it is only assumed which site is active.
        is_outdated: whether an unplanned failover has left all of its hosts behind.
    """

    site: str
    follows: bool | None
    active_hosts: Sequence[str] = ()
    rivals: Sequence[str] = ()
    is_recorded: bool = True
    is_outdated: bool = False
    staged: Sequence[Staged | Unknown] = ()
    hosts: Sequence[str] = ()


class Voters(NamedTuple):
    """The Raft voters: their hosts, one for each voter, and the IDs of those that are not healthy."""

    hosts: Sequence[str]
    unhealthy: Sequence[str] = ()
    followers: Sequence[Follower] = ()
    electors: Sequence[Elector] = ()


class Mount(NamedTuple):
    """A secrets engine or an auth method. Its UUID is part of the names of its entries in a snapshot."""

    path: str
    type: str
    uuid: str = ""


class Login(NamedTuple):
    """The AppRole that verifies a recovery, as in the field ``recovery_login`` of a manifest."""

    role: str = ""
    secret_ids: int = 0
    newest_created: int = 0
    last_expiry: int = 0


class Certificate(NamedTuple):
    """The certificate of a listener. `mount` is the PKI mount of this cluster that issued it, or empty."""

    address: str
    not_before: float
    not_after: float
    mount: str | Unknown = ""


@dataclass(frozen=True)
class Cluster:
    """The facts from the API of the cluster.

    Attributes:
        problem: the reason why the cluster serves no requests, or empty.
        seal: ``shamir``, the type of the auto-unseal, or ``auto`` if the server does not report that type.
        threshold, shares: numbers of unseal or recovery key shares.
        login: the recovery login of protect_vault. Its role is empty if it does not exist.
        generates_root: whether key shares alone can generate a root token.
        is_local: whether the assessment runs on a node of the cluster.
    """

    url: str
    seal: str | Unknown
    voters: Voters | Unknown
    mounts: Sequence[Mount] | Unknown
    login: Login | Unknown
    generates_root: bool | Unknown
    problem: str = ""
    name: str = ""
    id: str = ""
    product: str = ""
    version: str = ""
    storage: str = ""
    threshold: int = 0
    shares: int = 0
    is_local: bool = False
    certificates: Sequence[Certificate | Unknown] = ()
    lacks_audit_device: bool | Unknown = False


@dataclass(frozen=True)
class Snapshot:
    """The newest snapshot in a store that is not known to be damaged or to belong to another cluster.

    Attributes:
        doubt: the reason why a recovery from this snapshot is not certain to work.
        was_read: whether the assessment verified the content. Otherwise, only the backup did.
        key_id: ID of the seal key.
        login: the recovery login in the snapshot, if the manifest records it.
        restored_at: time of the last restore test in this store if it passed, otherwise 0.
    """

    name: str
    taken_at: float
    doubt: Unknown | None = None
    was_read: bool = False
    is_escrow: bool = False
    key_id: str = ""
    login: Login | None = None
    restored_at: float = 0


class Lock(NamedTuple):
    """The protection of a snapshot against deletion.

    Attributes:
        mode: ``COMPLIANCE``, ``GOVERNANCE``, or empty if the snapshot is not locked.
        is_versioned: whether the store may keep a deleted object.
        is_available: whether the store accepts a lock for a new snapshot.
    """

    mode: str = ""
    until: float = 0
    is_versioned: bool = False
    is_available: bool = False


@dataclass(frozen=True)
class Backups:
    """The facts from one store.

    Attributes:
        options: the options of the store that a command line may show.
        snapshot: None if the store has no usable snapshot of this cluster.
        rejected: the reasons why newer snapshots do not count.
        shares_account: whether the bucket is in the AWS account of the seal key.
    """

    label: str
    options: Mapping[str, Any]
    snapshot: Snapshot | Unknown | None
    rejected: Sequence[str] = ()
    lock: Lock | Unknown = field(default_factory=Lock)
    region: str = ""
    shares_account: bool = False
