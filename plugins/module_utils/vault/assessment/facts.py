# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts that an assessment rests on. All times are Unix times."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ...pki.vault_deadlines import Deadlines
from ...vault_api.pods.next_start import PodStart
from ..backup.forecast import Forecast
from ..catalog.kit_record import KitRecord
from ..catalog.lineage import Identity, identify_cluster
from ..catalog.trials.proven import Trial
from ..snapshot.manifest import Manifest
from ..snapshot.passport import Passport
from ..stores.lock_probe import Probe

RUNNING, DISABLED, STOPPED, MISSING, UNSEEN = "running", "disabled", "stopped", "missing", "unseen"
"""The states of a timer, a service or a CronJob. A DISABLED unit runs until the next reboot."""
UNREAD_CLUSTER = "The cluster could not be read."
"""Stands for the cluster's `problem` in other fields, in which the path of its address would not be hidden."""


@dataclass(frozen=True)
class Unknown:
    """A fact that could not be read. `permission` is set if that permission would reveal the fact.

    If the run `lacks_login`, nothing shows that the user lacks that permission.
    `is_key_refused` means that a bucket refuses a listing with the key in its options.
    """

    reason: str
    permission: str = ""
    lacks_login: bool = False
    is_key_refused: bool = False


class Unread(NamedTuple):
    """The label of an assessed store that a playbook would not read with the variables of this run, and why."""

    playbook: str
    store: str
    reason: str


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
    key_generation: str = ""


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
    """The Raft voters: their hosts, one for each voter, and the IDs of those that are not healthy.

    `leader` is a Raft ID. `members` has all nodes, also the non-voters, as in a passport.
    """

    hosts: Sequence[str]
    unhealthy: Sequence[str] = ()
    followers: Sequence[Follower] = ()
    electors: Sequence[Elector] = ()
    leader: str = ""
    members: Sequence[str] = ()


class Mount(NamedTuple):
    """A secrets engine or an auth method."""

    path: str
    type: str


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
class Pods:
    """The StatefulSet of a cluster in Kubernetes.

    Attributes:
        access: ``context`` and ``kubeconfig``, if kubectl would choose another context.
        refusal, quorum_refusal: why a restore and a quorum recovery would not start, or "".
        cronjob: the state of the snapshot CronJob: RUNNING, STOPPED or MISSING.
    """

    namespace: str
    name: str
    refusal: str | Unknown = ""
    quorum_refusal: str = ""
    has_retry_join: bool | Unknown = True
    container: str = ""
    urls: Sequence[str] = ()
    access: Mapping[str, str] = field(default_factory=dict)
    cronjob: str | Unknown = RUNNING
    start: PodStart = field(default_factory=PodStart)


@dataclass(frozen=True)
class AuditDevice:
    """An audit device. `file` is empty if it writes to a socket, to syslog or to the server's output."""

    name: str
    file: str = ""


@dataclass(frozen=True)
class Cluster:
    """The facts from the API of the cluster.

    Attributes:
        problem: the reason why the cluster serves no requests, or empty.
        seal: ``shamir``, the type of the auto-unseal, or ``auto`` if the server does not report that type.
        threshold, shares: numbers of unseal or recovery key shares.
        login: the recovery login of protect_vault. Its role is empty if it does not exist.
        generates_root: whether the server generates a root token for key shares without a token.
        keys: the passport that a snapshot of today would have, as far as it describes the keys.
        is_local: whether the assessment runs on a node of the cluster.
        applied_index: the Raft index at the start of the assessment, or 0 if it is not known.
        family: the product whose environment variables have an address, which need not be the server's, or empty.
    """

    url: str
    seal: str | Unknown
    voters: Voters | Unknown
    mounts: Sequence[Mount] | Unknown
    login: Login | Unknown
    generates_root: bool | Unknown
    keys: Passport | Unknown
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
    audit_devices: Sequence[AuditDevice] = ()
    pki: Deadlines | Unknown = field(default_factory=Deadlines)
    applied_index: int = 0
    family: str = ""
    pods: Pods | None = None

    @property
    def identity(self) -> Identity:
        """The facts that set this cluster apart from its copies and from other clusters."""
        return identify_cluster(self.id, self.name, None if isinstance(self.keys, Unknown) else self.keys)


class Growth(NamedTuple):
    """The bytes of a snapshot's database, its leases by path, and those of `seconds` earlier. None is unknown."""

    state_size: int | None = None
    leases: Mapping[str, int] | None = None
    earlier_leases: Mapping[str, int] | None = None
    seconds: float = 0


@dataclass(frozen=True)
class Snapshot:
    """The snapshot that a recovery of ``latest`` chooses in a store.

    Attributes:
        manifest: empty if the snapshot has none.
        was_read: whether the assessment verified the content.
        doubt: the reason why the content is not known to be restorable.
        made_at: time at which an escrow snapshot was written, and was restored without the KMS. Otherwise 0.
        newer: name of a newer snapshot that the recovery passes over because it has no manifest.
        tampering: see `FetchResult`.
        opened: for an escrow snapshot, the newest snapshot that it is known to open, and until when it opens the log.
    """

    name: str
    taken_at: float
    passport: Passport
    manifest: Manifest
    was_read: bool = False
    doubt: Unknown | None = None
    made_at: float = 0
    newer: str = ""
    tampering: str = ""
    opened: tuple[str, float] | None = None
    growth: Growth = field(default_factory=Growth)

    @property
    def is_escrow(self) -> bool:
        """Whether the recovery key shares unseal it."""
        # Only the name shows the kind of an encrypted snapshot.
        return "-escrow-" in self.name if "age" in self.manifest else bool(self.manifest.get("escrow_of"))


@dataclass(frozen=True)
class NoSnapshot:
    """A recovery of ``latest`` would stop with this error. If `is_mixed`, several clusters share the store."""

    reason: str
    is_mixed: bool = False


@dataclass(frozen=True)
class Log:
    """The archived Raft log that continues a store's snapshot.

    Attributes:
        rpo: the objective of the service that writes it.
        seconds_at_risk: the time whose writes a replay lacks. A time without writes does not count.
        is_silent: whether even the empty segments of an idle cluster have stopped.
        problem: the reason why a replay ends before the newest segment, or empty.
        doubt: the reason why `seconds_at_risk` is not certain.
    """

    rpo: float
    seconds_at_risk: int
    proven_at: float = 0
    is_silent: bool = False
    problem: str = ""
    doubt: Unknown | None = None


class Lock(NamedTuple):
    """The protection of a snapshot against deletion.

    Attributes:
        mode: ``COMPLIANCE``, ``GOVERNANCE``, or empty if the snapshot is not locked.
        is_versioned: whether the store may keep a deleted object.
        is_available: whether the store accepts a lock for a new snapshot.
        is_protected: whether a policy of the bucket or the container protects every object, see `SdkStore`.
        versions: the reason why a recovery may not get a snapshot back that a newer version hides, if any.
        probe: the last test of the key that writes to an S3 store.
    """

    mode: str = ""
    until: float = 0
    is_versioned: bool = False
    is_available: bool = False
    is_protected: bool = False
    versions: Unknown | None = None
    probe: Probe | None = None


class Regions(NamedTuple):
    """The names that the user has given to the places of the cluster and of its seal's key. Each may be empty."""

    cluster: str = ""
    seal: str = ""


@dataclass(frozen=True)
class Backups:
    """The facts from one store.

    Attributes:
        options: the options of the store that a command line may show.
        rejected: the reasons why newer snapshots do not count.
        shares_account: whether the bucket is in the AWS account of the seal key.
        trials: the evidence of restore tests and of prove_vault.
        kit: the record of the recovery kit, if the store has one.
        files: the checksums of its programs and plugins, and the name of its content, as far as this store has them.
        forecast: what the bucket's lifecycle rules will do to the backups.
        is_escrow_folder: whether this is another store's folder for escrow snapshots.
    """

    label: str
    options: Mapping[str, Any]
    snapshot: Snapshot | NoSnapshot | Unknown
    rejected: Sequence[str] = ()
    lock: Lock | Unknown = field(default_factory=Lock)
    region: str = ""
    shares_account: bool = False
    trials: Sequence[Trial] = ()
    kit: KitRecord | Unknown | None = None
    log: Log | Unknown | None = None
    files: Sequence[str] | Unknown = ()
    is_escrow_folder: bool = False
    forecast: Forecast | None = None
