# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""All facts of an assessment, and the form of its conclusions. Nothing here sends a request."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ..backup.schedule import DEFAULT_RPO, MIN_RPO
from ..catalog.kit_record import KitRecord
from ..recovery.engine.settings import DEFAULT_RTO
from .facts import Backups, Cluster, Log, Regions, Snapshot, Standby, Unknown, Unread
from .fixes import Fixes
from .hosts import Host
from .places import Places

SURVIVES, UNKNOWN, FAILS = VERDICTS = ("survives", "unknown", "fails")
"""From the best to the worst."""

NONE, SOME, ALL = "none", "some", "all"
CLOCK_TOLERANCE = 300


@dataclass(frozen=True)
class Verdict:
    """The outcome of a disaster.

    Attributes:
        data_at_risk: NONE, SOME, ALL or UNKNOWN. SOME means the writes of the last `seconds_at_risk`.
        fix: the next command, or empty if there is nothing to do.
        permission: the missing permission, if that is the cause of UNKNOWN.
        entries_at_risk: the number of Raft entries that the most advanced non-voter lacks.
        needs: the keys without which the way out does not work. Empty if it needs none, or if there is no way out.
        proven_at: Unix time of the last real restore that has taken this way, or 0.
    """

    verdict: str
    data_at_risk: str
    why: str
    fix: str = ""
    seconds_at_risk: int | None = None
    permission: str = ""
    entries_at_risk: int | None = None
    needs: tuple[str, ...] = ()
    proven_at: float = 0


@dataclass(frozen=True)
class Finding:
    """A problem. If `checked` is false, it could not be ruled out."""

    id: str
    message: str
    fix: str = ""
    checked: bool = True


def rank(verdict: Verdict) -> tuple[int, float]:
    """Return the key that sorts verdicts from the best to the worst."""
    seconds = verdict.seconds_at_risk
    return VERDICTS.index(verdict.verdict), float("inf") if seconds is None else seconds


@dataclass(frozen=True)
class Estate:
    """A cluster, its stores and its second site.

    Attributes:
        rpo: the user's objective in seconds.
        hosts: the nodes and the backup hosts of the inventory, or None to leave the agents unchecked.
        free_bytes: the free disk space for the data of each node in the inventory, or None if it was not read.
        rto: the recovery time objective in seconds.
        way_out: the playbook that would recover from the disaster that is being judged.
    """

    cluster: Cluster
    stores: Sequence[Backups]
    now: float
    rpo: float | None = None
    inventory: Sequence[str] = ()
    standby: Standby | None = None
    regions: Regions = field(default_factory=Regions)
    hosts: Sequence[Host] | None = None
    free_bytes: Mapping[str, int | None] = field(default_factory=dict)
    rto: float = DEFAULT_RTO
    unread: Sequence[Unread] = ()
    way_out: str = "recover_vault"

    @property
    def snapshots(self) -> list[Snapshot]:
        """The snapshots of all stores in the order of ``latest``: those with a manifest first, then the newest."""
        found = [store.snapshot for store in self.stores if isinstance(store.snapshot, Snapshot)]
        return sorted(found, key=lambda snapshot: (snapshot.is_escrow, not snapshot.manifest, -snapshot.taken_at))

    @property
    def objective(self) -> int:
        """The seconds of data that may be lost."""
        return round(self._chosen_rpo or DEFAULT_RPO)

    @property
    def requires_log(self) -> bool:
        """Whether only a log archive can keep the objective."""
        return self.objective < MIN_RPO

    @property
    def key_id(self) -> str:
        """The ID of today's seal key, or else that of a snapshot."""
        keys = self.cluster.keys
        passports = [snapshot.passport for snapshot in self.snapshots] if isinstance(keys, Unknown) else [keys]
        return next((passport["key_id"] for passport in passports if passport["key_id"]), "")

    @property
    def places(self) -> Places:
        """The places of the cluster, the stores and the seal key."""
        return Places(self.cluster, self.stores, self.regions, self.key_id)

    @property
    def fixes(self) -> Fixes:
        """The commands for this cluster."""
        store = self.deciding_stores[0].options if self.stores else None
        former = [one.options for one in self.stores if self.find_move(one)]
        return Fixes(self.cluster, store, self.inventory, self._chosen_rpo, self.regions, former)

    @property
    def deciding_stores(self) -> list[Backups]:
        """The stores, without those whose backups have moved to another of them."""
        in_use = {store.label for store in self.stores if not self.find_move(store)}
        return [store for store in self.stores if in_use.isdisjoint(self.find_move(store))]

    def find_move(self, store: Backups) -> Sequence[str]:
        """Return the labels of the new stores, if a note says that the backups have left this one."""
        note, snapshot = store.kit, store.snapshot
        if not isinstance(note, KitRecord):
            return ()
        is_foreign = bool(self.cluster.id) and note.cluster_id != self.cluster.id
        has_later_snapshot = isinstance(snapshot, Snapshot) and snapshot.taken_at > note.written_at
        return () if is_foreign or has_later_snapshot else note.moved_to

    @property
    def has_other_storage(self) -> bool:
        """Whether the storage is known not to be Raft."""
        return self.cluster.storage not in ("", "raft")

    @property
    def migration(self) -> str:
        """The advice for another storage than Raft. A bare ``operator migrate`` can destroy the data."""
        if self.cluster.storage == "postgresql":
            return "Back it up with PostgreSQL's own tools, and test that restore."
        return "To move to Raft, follow the runbook docs/runbooks/disasters/storage-to-raft.md."

    def unknown(self, cause: Unknown, context: str = "", fix: str = "") -> Verdict:
        """Return the verdict for a fact that is not known. A missing permission has a fix of its own."""
        why = f"{context} {cause.reason}".strip()
        if cause.lacks_login:
            fix = self.fixes.log_in()
        elif cause.permission:
            why += f" Missing permission: {cause.permission}."
            fix = self.fixes.assess(profile="PROFILE") if cause.permission.startswith("s3:") else self.fixes.log_in()
        elif self.cluster.problem:
            fix = self.fixes.cli(f"status -address={self.fixes.address}")
        return Verdict(UNKNOWN, UNKNOWN, why, fix, permission=cause.permission)

    @property
    def _chosen_rpo(self) -> float | None:
        """The user's objective, or else that of the log archive, or of the backup that wrote the newest snapshot."""
        of_logs = [store.log.rpo for store in self.stores if isinstance(store.log, Log)]
        recorded = [snapshot.manifest.get("rpo_seconds") for snapshot in self.snapshots[:1]]
        return next(filter(None, [self.rpo, *of_logs, *recorded]), None)
