# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which disasters a cluster would survive. docs/reference/assessment.md states what each verdict rests on."""

from __future__ import annotations

import math
import re
import shlex
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

from ..backup.schedule import DEFAULT_RPO
from ..backup.standby import MAX_LAG_SECONDS
from ..base.times import format_time, format_utc
from ..vault.connection import Connection
from ..vault.products import OPENBAO
from .assessment_cluster import RECOVERY_ROLE, observe_cluster
from .assessment_facts import (
    Backups,
    Certificate,
    Cluster,
    Elector,
    Follower,
    Login,
    Snapshot,
    Staged,
    Standby,
    Unknown,
)
from .assessment_fixes import LOCK, Fixes
from .assessment_sites import observe_sites
from .assessment_stores import KEY_ARN, is_aws, observe_stores

FORMAT = 1
SURVIVES, UNKNOWN, FAILS = VERDICTS = ("survives", "unknown", "fails")
"""From the best to the worst."""
NONE, SOME, ALL = "none", "some", "all"
CLOCK_TOLERANCE = 300
MAX_CONTACT = 60
"""A non-voter without a heartbeat for more seconds does not count, even if autopilot's own limit is wider."""
EXPIRY_WARNING = 30 * 86400
"""A certificate is reported this long before it expires, but only in the last third of its lifetime."""


@dataclass(frozen=True)
class Verdict:
    """The outcome of a disaster.

    Attributes:
        data_at_risk: NONE, SOME, ALL or UNKNOWN. SOME means the writes of the last `seconds_at_risk`.
        fix: the next command, or empty if there is nothing to do.
        permission: the missing permission, if that is the cause of UNKNOWN.
        entries_at_risk: the number of Raft entries that the most advanced non-voter lacks.
    """

    verdict: str
    data_at_risk: str
    why: str
    fix: str = ""
    seconds_at_risk: int | None = None
    permission: str = ""
    entries_at_risk: int | None = None


@dataclass(frozen=True)
class Finding:
    """A problem that no single disaster shows. If `checked` is false, the problem could not be ruled out."""

    id: str
    message: str
    fix: str = ""
    checked: bool = True


def assess(
    connection: Connection,
    options: Mapping[str, Any],
    environ: Mapping[str, str],
    stores: Sequence[Mapping[str, Any] | str] = (),
    rpo: float | None = None,
    inventory: Sequence[str] = (),
    sites: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """Observe a cluster and its stores, and return the assessment. Raises CustodesError only for invalid options."""
    standby, url = observe_sites(connection, sites) if sites else (None, connection.url)
    cluster = observe_cluster(replace(connection, url=url), options, environ)
    backups = observe_stores(stores, cluster, time.time())
    return Assessment(cluster, backups, time.time(), rpo, inventory, standby).to_dict()


def format_age(seconds: float) -> str:
    """Return a time span in one unit."""
    for unit, size in (("d", 86400), ("h", 3600), ("min", 60)):
        if seconds >= 2 * size:
            return f"{seconds / size:.0f} {unit}"
    return f"{max(seconds, 0):.0f} s"


@dataclass(frozen=True)
class Assessment:
    """The verdicts for some facts. This class sends no request."""

    cluster: Cluster
    stores: Sequence[Backups]
    now: float
    rpo: float | None = None
    inventory: Sequence[str] = ()
    standby: Standby | None = None

    def to_dict(self) -> dict[str, Any]:
        """Return the assessment in the format FORMAT."""
        cluster = self.cluster
        disasters = (
            ("node_lost", "A node is lost", self._lose_node()),
            ("site_lost", "The quorum or the site is lost", self._lose_active_site()),
            ("cluster_lost", "The whole cluster is lost", self._judge_stores(self._lose_cluster)),
            ("seal_key_lost", "The seal key is lost", self._lose_seal_key()),
            ("secret_deleted", "A secret is deleted", self._judge_stores(self._delete_secret)),
            ("no_login", "No login works after a restore", self._lose_logins()),
            ("credentials_stolen", "The backup's credentials are stolen", self._lose_credentials()),
        )
        return {
            "format": FORMAT,
            "assessed_at": format_utc(self.now),
            "objective_seconds": self._objective,
            "cluster": {
                **{name: getattr(cluster, name) for name in ("url", "name", "id", "product", "version", "storage")},
                "seal": cluster.seal if isinstance(cluster.seal, str) else "",
                "problem": cluster.problem,
            },
            "stores": [store.label for store in self.stores],
            "disasters": [{"id": name, "title": title, **asdict(verdict)} for name, title, verdict in disasters],
            "findings": [asdict(one) for one in dict.fromkeys([*self._check_cluster(), *self._check_stores()])],
        }

    @property
    def _fixes(self) -> Fixes:
        return Fixes(self.cluster, self.stores[0].options if self.stores else None, self.inventory, self.rpo)

    @property
    def _objective(self) -> int:
        return round(self.rpo or DEFAULT_RPO)

    @property
    def _snapshots(self) -> list[Snapshot]:
        """The snapshots of all stores, newest first."""
        found = [store.snapshot for store in self.stores if isinstance(store.snapshot, Snapshot)]
        return sorted(found, key=lambda snapshot: -snapshot.taken_at)

    @property
    def _key_id(self) -> str:
        return next((snapshot.key_id for snapshot in self._snapshots if snapshot.key_id), "")

    @property
    def _key_region(self) -> str | None:
        """The only region of the seal key, if that is known. A multi-Region key can have replicas."""
        key = KEY_ARN.fullmatch(self._key_id)
        return key["region"] if key and not key["key"].startswith("mrk-") else None

    @property
    def _has_other_storage(self) -> bool:
        return self.cluster.storage not in ("", "raft")

    @property
    def _migration(self) -> str:
        return self._fixes.cli("operator migrate -config=MIGRATION.hcl")

    def _unknown(self, cause: Unknown, context: str = "", fix: str = "") -> Verdict:
        why = f"{context} {cause.reason}".strip()
        if cause.permission:
            why += f" Missing permission: {cause.permission}."
            fix = self._fixes.assess(profile="PROFILE") if cause.permission.startswith("s3:") else self._fixes.log_in()
        elif self.cluster.problem:
            fix = self._fixes.cli(f"status -address={self._fixes.address}")
        return Verdict(UNKNOWN, UNKNOWN, why, fix, permission=cause.permission)

    def _lose_node(self) -> Verdict:
        storage, voters = self.cluster.storage, self.cluster.voters
        if storage in ("file", "inmem"):
            return Verdict(FAILS, ALL, f"The storage '{storage}' allows only one node.", self._migration)
        if self._has_other_storage:
            return Verdict(UNKNOWN, UNKNOWN, f"This depends on the storage '{storage}'.", self._migration)
        if isinstance(voters, Unknown):
            return self._unknown(voters)
        total, healthy = len(voters.hosts), len(voters.hosts) - len(voters.unhealthy)
        why = f"{healthy} of {total} voters are healthy, and the quorum is {total // 2 + 1}."
        if healthy - 1 > total // 2:
            return Verdict(SURVIVES, NONE, why)
        if voters.unhealthy:
            why += f" Start or replace {', '.join(voters.unhealthy)}."
            return Verdict(FAILS, NONE, why, self._fixes.cli("operator raft autopilot state"))
        join = self._fixes.cli(f"operator raft join -address=https://NEW_NODE:8200 {self._fixes.address}")
        why = "The cluster has only one voter." if total == 1 else why
        verdict = Verdict(FAILS, ALL if total == 1 else NONE, f"{why} Add nodes until there are three.", join)
        if total == 1 and (copy := self._judge_standby()) and copy.verdict == SURVIVES:
            return replace(copy, verdict=FAILS, why=verdict.why, fix=join)
        return verdict

    def _lose_active_site(self) -> Verdict:
        """Return the better of a failover and a recovery from a store."""
        restore, failover = self._judge_stores(self._lose_site), self._judge_standby()
        if failover is None:
            return restore
        if failover.verdict == SURVIVES and (site := self._key_region) in [*map(self._get_site, self.stores)]:
            why = f"{failover.why} But a failover needs the seal key, which is in {site} with the cluster."
            failover = Verdict(FAILS, ALL, why, self._fixes.escrow(self._key_id))
        if failover.verdict == SURVIVES:
            return failover
        best = min(restore, failover, key=_rank)
        return replace(best, why=f"{failover.why} Without a failover: {restore.why}")

    def _judge_standby(self) -> Verdict | None:
        """Return the outcome of a failover, or None if there is no sign of a second site."""
        standby, voters = self.standby, self.cluster.voters
        followers = () if isinstance(voters, Unknown) else voters.followers
        if standby is None:
            return self._judge_unlocated(followers) if followers and self.cluster.product == OPENBAO else None
        site = f"Site {standby.site}"
        if standby.rivals:
            return Verdict(FAILS, ALL, f"{site} runs on its own, not as a standby.")
        if standby.is_outdated:
            why = f"{site} is outdated, and gets no data until you switch back to it."
            return Verdict(FAILS, ALL, why, self._fixes.switch_to(standby.site))
        if standby.follows is None:
            return Verdict(UNKNOWN, UNKNOWN, f"No host shows that site {standby.site} is deployed.")
        if not standby.follows:
            verdicts = [self._judge_staged(site, staged) for staged in standby.staged]
            return min(verdicts, key=_rank)
        if isinstance(voters, Unknown):
            return self._unknown(voters, f"The lag of site {standby.site} is not known.")
        return self._judge_followers(
            site, [one for one in followers if not {one.id, one.host} & {*standby.active_hosts}]
        )

    def _judge_unlocated(self, followers: Sequence[Follower]) -> Verdict:
        verdict = self._judge_followers("A possible second site", followers)
        why = f"{verdict.why} Only an inventory with the group vault_site_b shows where they are."
        unknown = replace(verdict, verdict=UNKNOWN, why=why, fix=self._fixes.assess_sites())
        return unknown if verdict.verdict == SURVIVES else verdict

    def _judge_followers(self, subject: str, followers: Sequence[Follower]) -> Verdict:
        """A failover keeps the most advanced copy, so that one decides."""
        fix = self._fixes.cli("operator raft autopilot state")
        if not followers:
            return Verdict(FAILS, ALL, f"{subject} has no permanent non-voter in this cluster.", fix)
        reachable = [one for one in followers if one.is_healthy and one.last_contact <= MAX_CONTACT]
        best = min(reachable or followers, key=lambda one: (one.entries_behind, one.last_contact))
        if not reachable:
            # The last contact only shows when the node stopped to answer, not how old its data is.
            contact = format_age(math.ceil(best.last_contact))
            lag = f"{best.id} is {best.entries_behind} entries behind, and its last contact was {contact} ago."
            return Verdict(FAILS, ALL, f"{subject} is unreachable or far behind: {lag}", fix)
        current = [
            (one.caught_up_after, one.entries_behind, one.id)
            for one in reachable
            if isinstance(one.caught_up_after, (int, float))
        ]
        if current:
            delay, entries, name = min(current)
            seconds = max(math.ceil(delay), 1)
            why = f"{subject} follows, with {len(current)} of {len(followers)} non-voters up to date: "
            why += f"{name} reached the leader's Raft index within {seconds} s."
            return Verdict(SURVIVES, SOME, why, seconds_at_risk=seconds, entries_at_risk=entries)
        for one in reachable:
            if isinstance(one.caught_up_after, Unknown):
                return self._unknown(one.caught_up_after, f"{subject} has an unknown lag.", fix)
        why = (
            f"{subject} is not up to date: {best.id} was {best.entries_behind} entries behind, and no non-voter "
            f"reached the leader's Raft index within {MAX_LAG_SECONDS} s. "
            "Check that the leader reaches their cluster port."
        )
        return Verdict(FAILS, UNKNOWN, why, fix, entries_at_risk=best.entries_behind)

    def _judge_staged(self, site: str, staged: Staged | Unknown) -> Verdict:
        is_directory = bool(self.stores) and self.stores[0].options["type"] == "filesystem"
        protect = self._fixes.protect_elsewhere() if is_directory else self._fixes.protect()
        if isinstance(staged, Unknown):
            return Verdict(UNKNOWN, UNKNOWN, f"{site} is a stopped standby. {staged.reason}")
        if not self.cluster.id:
            return Verdict(UNKNOWN, UNKNOWN, f"{site} is a stopped standby, but the ID of the cluster is not known.")
        if not staged.name or staged.cluster_id != self.cluster.id:
            return Verdict(FAILS, ALL, f"{site} has no staged snapshot of this cluster.", protect)
        age, why = round(self.now - staged.taken_at), f"{site} has staged {staged.name} on {staged.host}"
        if age < -CLOCK_TOLERANCE:
            return Verdict(UNKNOWN, UNKNOWN, f"{why}, which has a time in the future.", protect)
        if age > self._objective:
            why += f", which is {format_age(age)} old, and the objective is {format_age(self._objective)}."
            return Verdict(FAILS, SOME, why, protect, age)
        return Verdict(SURVIVES, SOME, f"{why}, and verified it then.", seconds_at_risk=max(age, 0))

    def _judge_stores(self, judge: Callable[[Backups, Verdict], Verdict]) -> Verdict:
        """Return the verdict of the best store. `judge` gets a store that can be restored, and that verdict."""
        if self.cluster.storage == "inmem":
            return Verdict(FAILS, ALL, "The data exists only in memory.", self._migration)
        if self._has_other_storage:
            why = f"The storage '{self.cluster.storage}' has no Raft snapshots, and its own backups are not checked."
            return Verdict(UNKNOWN, UNKNOWN, why, self._migration)
        if not self.stores:
            return Verdict(UNKNOWN, UNKNOWN, "No store was given, so no snapshot was checked.", self._fixes.assess())
        verdicts = []
        for store in self.stores:
            verdict = self._restore(store)
            verdicts.append(judge(store, verdict) if isinstance(store.snapshot, Snapshot) else verdict)
        return min(verdicts, key=_rank)

    def _restore(self, store: Backups) -> Verdict:
        snapshot, protect = store.snapshot, self._fixes.protect()
        if isinstance(snapshot, Unknown):
            # A directory on the nodes stays unreadable, however often the assessment runs.
            is_directory = store.options["type"] == "filesystem"
            return self._unknown(
                snapshot, fix=self._fixes.protect_elsewhere() if is_directory else self._fixes.assess()
            )
        if snapshot is None:
            why = " ".join([f"{store.label} has no usable snapshot of this cluster.", *store.rejected[:1]])
            return Verdict(FAILS, ALL, why, protect)
        age, name = round(self.now - snapshot.taken_at), f"{snapshot.name} in {store.label}"
        if not snapshot.taken_at or age < -CLOCK_TOLERANCE:
            return Verdict(UNKNOWN, UNKNOWN, f"{name} has no time, or a time in the future.", protect)
        if age > self._objective:
            why = f"{name} is {format_age(age)} old, and the objective is {format_age(self._objective)}."
            return Verdict(FAILS, SOME, why, protect, age)
        if snapshot.doubt:
            return self._unknown(snapshot.doubt, f"{name} is {format_age(age)} old.", protect)
        why = f"{name} is intact." if snapshot.was_read else f"The backup verified {name}."
        return Verdict(SURVIVES, SOME, why, seconds_at_risk=max(age, 0))

    def _lose_cluster(self, store: Backups, restore: Verdict) -> Verdict:
        if restore.verdict != SURVIVES or not isinstance(store.snapshot, Snapshot):
            return restore
        if store.options["type"] == "filesystem" and self.cluster.is_local:
            why = f"{restore.why} This machine is a node, so the directory may be lost with the cluster."
            return Verdict(UNKNOWN, UNKNOWN, why, self._fixes.protect_elsewhere())
        needs_shares = self.cluster.seal == "shamir" or store.snapshot.is_escrow
        keys = f"A recovery needs {f'{self.cluster.threshold} key shares' if needs_shares else 'the seal key'}."
        if restored_at := store.snapshot.restored_at:
            test = f"The last restore test passed {format_age(self.now - restored_at)} ago"
            return replace(restore, why=f"{restore.why} {test}, and may have used an older snapshot. {keys}")
        why = f"{restore.why} No restore has proven it. {keys}"
        why += "" if needs_shares else " The proof needs a host in the inventory group vault_restore_test."
        return replace(restore, why=why, fix=self._fixes.protect())

    def _lose_site(self, store: Backups, restore: Verdict) -> Verdict:
        """One remaining node is enough to recover the quorum, so the loss of the site decides."""
        options, elsewhere = store.options, self._fixes.protect_elsewhere()
        region, site = _get_region(store), self._get_site(store)
        if site and site == region:
            return Verdict(FAILS, ALL, f"{store.label} and the cluster are both in {site}.", elsewhere)
        if restore.verdict != SURVIVES:
            return restore
        is_escrow = isinstance(store.snapshot, Snapshot) and store.snapshot.is_escrow
        if site == self._key_region and not is_escrow:
            why = f"The snapshots need the seal key, which is in {site} with the cluster."
            return Verdict(FAILS, ALL, why, self._fixes.escrow(self._key_id))
        # A bucket in the region of the seal key is likely to be in the region of the cluster too.
        is_cloud = is_aws(options) or (options["type"] == "gcs" and "endpoint_url" not in options)
        if site and region:
            why = f"The snapshots are in {region}, and the cluster is in {site}."
        elif is_cloud and region != self._key_region:
            why = f"{store.label} is in a cloud service outside the cluster's data center."
        else:
            why = f"It is not known whether {store.label} is outside the cluster's site."
            regions = {"region": region or "STORE_REGION", "vault_region": site or "CLUSTER_REGION"}
            fix = self._fixes.assess(**regions) if options["type"] == "s3" else elsewhere
            return Verdict(UNKNOWN, UNKNOWN, why, fix)
        return replace(restore, why=f"{why} If a node remains, recover_vault_quorum needs no snapshot.")

    def _delete_secret(self, _store: Backups, restore: Verdict) -> Verdict:
        why = "recover_vault_secrets restores single secrets from the newest snapshot."
        return replace(restore, why=why) if restore.verdict == SURVIVES else restore

    def _lose_credentials(self) -> Verdict:
        verdict, fixes = self._judge_stores(self._steal_credentials), self._fixes
        if verdict.fix == fixes.protect_elsewhere():
            verdict = replace(verdict, fix=fixes.protect_elsewhere(**LOCK))
        if verdict.fix not in map(fixes.lock, self.stores):
            return verdict
        caution = f"The fix locks each new snapshot for {LOCK['object_lock_days']} days, and nobody can lift that lock."
        needs = " It needs the aws CLI." if verdict.fix.startswith("aws ") else ""
        return replace(verdict, why=f"{verdict.why} {caution}{needs}")

    def _steal_credentials(self, store: Backups, restore: Verdict) -> Verdict:
        lock, fix = store.lock, self._fixes.lock(store)
        if isinstance(lock, Unknown):
            return restore if restore.verdict == FAILS else self._unknown(lock, "The lock was not checked.", fix)
        mode = lock.mode if lock.until > self.now else ""
        if not mode and not lock.is_versioned:
            return Verdict(FAILS, ALL, f"Credentials that write to {store.label} can destroy every snapshot.", fix)
        if restore.verdict != SURVIVES:
            return restore
        if mode == "COMPLIANCE":
            return replace(restore, why=f"Nobody can delete the newest snapshot until {format_time(lock.until)}.")
        state, right = ("has a GOVERNANCE lock", "bypass it") if mode else ("is not locked", "delete old versions")
        why = f"The newest snapshot in {store.label} {state}. It is lost if the backup's credentials may {right}."
        return Verdict(UNKNOWN, UNKNOWN, why, fix)

    def _lose_seal_key(self) -> Verdict:
        cluster, fixes = self.cluster, self._fixes
        if isinstance(cluster.seal, Unknown):
            return self._unknown(cluster.seal)
        if cluster.seal == "shamir":
            if (spare := cluster.shares - cluster.threshold) > 0:
                why = f"{cluster.threshold} of {cluster.shares} key shares unseal the cluster, so {spare} may be lost."
                return Verdict(SURVIVES, NONE, f"{why} No backup replaces more.")
            rekey = f"operator {'rotate-keys' if cluster.product == OPENBAO else 'rekey'} -address={fixes.address}"
            why = f"The seal needs {cluster.threshold} of {cluster.shares} key shares, so none may be lost."
            return Verdict(FAILS, ALL, why, fixes.cli(f"{rekey} -init -key-shares=5 -key-threshold=3"))
        fix = fixes.escrow(self._key_id)
        if escrow := next((snapshot for snapshot in self._snapshots if snapshot.is_escrow), None):
            if escrow.doubt:
                return self._unknown(escrow.doubt, f"There is the escrow snapshot {escrow.name}.", fix)
            why = f"The escrow snapshot {escrow.name} opens with the recovery key shares alone."
            return Verdict(SURVIVES, SOME, why, seconds_at_risk=max(round(self.now - escrow.taken_at), 0))
        why = f"Recovery key shares cannot replace the key of the {cluster.seal} seal."
        if self._has_other_storage:
            return Verdict(FAILS, ALL, f"{why} An escrow snapshot needs Raft.", self._migration)
        if not self.stores:
            return Verdict(UNKNOWN, UNKNOWN, f"{why} No store was given to find an escrow snapshot.", fixes.assess())
        if unread := next((store.snapshot for store in self.stores if isinstance(store.snapshot, Unknown)), None):
            return self._unknown(unread, why, fixes.assess())
        return Verdict(
            FAILS, ALL, f"{why} No store has an escrow snapshot. If another one does, set vault_escrow_stores.", fix
        )

    def _lose_logins(self) -> Verdict:
        cluster, protect = self.cluster, self._fixes.protect()
        snapshot = next((one for one in self._snapshots if not one.doubt), None)
        recorded = snapshot.login if snapshot else None
        login = recorded or cluster.login
        valid = (
            login if isinstance(login, Login) and login.secret_ids and not 0 < login.last_expiry < self.now else None
        )
        if valid and snapshot and (recorded or valid.newest_created < snapshot.taken_at):
            return Verdict(SURVIVES, NONE, f"The newest snapshot has a valid secret ID of {valid.role}.")
        if cluster.generates_root is True:
            return Verdict(SURVIVES, NONE, f"{cluster.threshold} key shares can generate a root token.")
        if isinstance(cluster.generates_root, Unknown):
            return self._unknown(cluster.generates_root)
        why = "The server refuses to generate a root token from key shares alone."
        if isinstance(login, Unknown):
            return self._unknown(login, why)
        if valid:
            why += f" No snapshot is known to contain a secret ID of {login.role}."
            doubt = next((one.doubt for one in self._snapshots if one.doubt), Unknown(""))
            return self._unknown(doubt, why, protect if self.stores else self._fixes.assess())
        mounts = cluster.mounts
        if not self.stores and (isinstance(mounts, Unknown) or any(mount.type == "approle" for mount in mounts)):
            why += " No store was given, so no manifest names a recovery login."
            return Verdict(UNKNOWN, UNKNOWN, why, self._fixes.assess())
        return Verdict(FAILS, ALL, f"{why} {login.role or RECOVERY_ROLE} has no valid secret ID.", protect)

    def _get_site(self, store: Backups) -> str:
        """Return the region of the cluster: the user's, or the one in the AWS host names of the cluster."""
        voters = self.cluster.voters
        hosts = " ".join([self.cluster.url, *(() if isinstance(voters, Unknown) else voters.hosts)])
        match = re.search(r"\.([a-z]{2}(?:-[a-z]+)+-\d)\.(?:compute\.|elb\.)?(?:internal|amazonaws\.com)\b", hosts)
        return str(store.options.get("vault_region") or (match[1] if match else ""))

    def _check_cluster(self) -> Iterator[Finding]:
        cluster = self.cluster
        if self._has_other_storage:
            message = f"The storage is '{cluster.storage}'. Snapshots and recoveries need Raft."
            yield Finding("not_raft", message, self._migration)
        if not isinstance(cluster.voters, Unknown) and len(set(cluster.voters.hosts)) < len(cluster.voters.hosts):
            yield Finding("shared_host", "Several voters have the same host, and would be lost together.")
        yield from self._check_sites()
        yield from self._check_standby_votes()
        yield from self._check_audit_devices()
        for certificate in cluster.certificates:
            if isinstance(certificate, Unknown):
                yield Finding("certificate_expires", f"A listener's certificate: {certificate.reason}", checked=False)
            else:
                yield from self._check_certificate(certificate)

    def _check_sites(self) -> Iterator[Finding]:
        standby, failover = self.standby, self._judge_standby()
        if standby is None or failover is None:
            return
        if hosts := ", ".join(standby.rivals):
            active, risk = "A" if standby.site == "B" else "B", "It may accept writes that the other site never gets."
            if standby.is_recorded:
                message = f"Site {active} is active, but the old site {standby.site} is running on {hosts}."
            else:
                message = f"Site {standby.site} also has a leader, {hosts}, and no site record shows the old site."
            fix = self._fixes.switch_to(active) if standby.is_recorded else ""
            yield Finding("old_site_running", f"{message} {risk} Follow the runbook vault-site-lost.md.", fix)
        elif failover.verdict != SURVIVES:
            yield Finding("standby_not_ready", failover.why, failover.fix, checked=failover.verdict == FAILS)

    def _check_standby_votes(self) -> Iterator[Finding]:
        standby, voters = self.standby, self.cluster.voters
        # The voters of a site that runs on its own may be the ones that were read.
        if standby is None or standby.rivals:
            return
        if isinstance(voters, Unknown):
            if standby.follows:
                message = self._unknown(voters, f"A node of the standby site {standby.site} may vote.").why
                yield Finding("standby_votes", message, checked=False)
            return
        for elector in voters.electors:
            if elector.id in standby.hosts or elector.host in standby.hosts:
                yield self._report_vote(elector, standby.site)

    def _report_vote(self, elector: Elector, site: str) -> Finding:
        state = "votes" if elector.is_voter else "is not a permanent non-voter, and will be promoted"
        message = f"{elector.id} of the standby site {site} {state}. A voter counts for the quorum, and can lead."
        change = "demote" if self.cluster.product == OPENBAO else "remove-peer"
        command = f"operator raft {change} -address={self._fixes.address} {shlex.quote(elector.id)}"
        return Finding("standby_votes", message, self._fixes.cli(command))

    def _check_audit_devices(self) -> Iterator[Finding]:
        lacks_device, fixes = self.cluster.lacks_audit_device, self._fixes
        why = "The cluster has no audit device, so review_lost_window cannot list what a recovery has lost."
        if isinstance(lacks_device, Unknown):
            message = self._unknown(lacks_device, "The cluster may have no audit device.").why
            yield Finding("no_audit_device", message, checked=False)
        elif lacks_device and self.cluster.product == OPENBAO:
            yield Finding(
                "no_audit_device",
                f"{why} On every node, create /var/log/openbao for the server's user, add this stanza to the "
                'configuration, and restart the server: audit "file" "main" { options { file_path = '
                '"/var/log/openbao/audit.log" } }',
            )
        elif lacks_device:
            fix = fixes.cli(f"audit enable -address={fixes.address} file file_path=/var/log/vault/audit.log")
            yield Finding(
                "no_audit_device", f"{why} First create /var/log/vault for the server's user on every node.", fix
            )

    def _check_certificate(self, certificate: Certificate) -> Iterator[Finding]:
        name, mount, end = f"The certificate of {certificate.address}", certificate.mount, certificate.not_after
        if end - self.now < min(EXPIRY_WARNING, (end - certificate.not_before) / 3):
            verb = "expires" if end > self.now else "expired"
            yield Finding("certificate_expires", f"{name} {verb} at {format_time(end)}. Renew it.")
        if isinstance(mount, Unknown):
            message = self._unknown(mount, "The listeners' certificates may come from this cluster.").why
            yield Finding("certificate_from_cluster", message, checked=False)
        elif mount:
            yield Finding(
                "certificate_from_cluster",
                f"{name} comes from {mount} in this cluster, so a new node cannot get one before the recovery. Use "
                "another CA, or keep a certificate and its key outside the cluster.",
            )

    def _check_stores(self) -> Iterator[Finding]:
        key, elsewhere = KEY_ARN.fullmatch(self._key_id), self._fixes.protect_elsewhere()
        key_region = self._key_region
        for store in self.stores:
            region, site = _get_region(store), self._get_site(store)
            if isinstance(store.snapshot, Unknown) and len(self.stores) > 1:
                yield Finding("store_unread", store.snapshot.reason, checked=False)
            if store.rejected and store.snapshot:
                yield Finding("snapshot_rejected", f"A snapshot in {store.label} does not count. {store.rejected[0]}")
            if site and site == region:
                yield Finding("bucket_in_region", f"{store.label} is in the cluster's region, {site}.", elsewhere)
            if site == key_region:
                message = (
                    f"The seal key is in the cluster's region, {site}. No snapshot opens while that region is down."
                )
                yield Finding("seal_key_in_region", message, self._fixes.escrow(self._key_id))
            if region == key_region:
                message = f"{store.label} and the seal key are both in {region}, so one outage affects both."
                yield Finding("bucket_with_seal_key", message, elsewhere)
            if key and store.shares_account:
                message = f"{store.label} and the seal key are both in the AWS account {key['account']}."
                yield Finding("bucket_in_account", f"{message} The loss of that account destroys both.", elsewhere)


def _get_region(store: Backups) -> str:
    """Return the region of a bucket. Other services than AWS report a default, so the user's option wins there."""
    given = str(store.options.get("region", ""))
    return (store.region or given) if is_aws(store.options) else given


def _rank(verdict: Verdict) -> tuple[int, float]:
    seconds = verdict.seconds_at_risk
    return VERDICTS.index(verdict.verdict), float("inf") if seconds is None else seconds
