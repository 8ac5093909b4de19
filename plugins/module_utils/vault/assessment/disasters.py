# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the outcome of each disaster. docs/reference/assessment.md says when a snapshot is usable.

The cluster survives a disaster under these conditions:

- node_lost: a quorum of healthy voters remains without any one of them.
- site_lost: the second site is ready, or a usable snapshot and the key of an auto-unseal are in another region.
- cluster_lost: the snapshot is usable, and its store is not on a node.
- seal_key_lost: today's recovery key shares open an escrow snapshot of any age, or a Shamir share can be lost.
- secret_deleted: the snapshot is usable, and has key shares for the login to the restored node.
- no_login: the snapshot has a valid secret ID of the recovery login, or key shares can generate a root token.
- credentials_stolen: the usable snapshot has a COMPLIANCE lock, or one that the backup's key could not lift in the
  last two days, and the credentials can read earlier versions.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from ...base.times import format_time
from ..catalog.escrows import Fit, compare_keys
from ..recovery.restore.planning.risks import find_login_problem
from ..sandbox.node_options import SEAL_TYPES
from ..snapshot.manifest import known_dependencies
from ..stores.base import get_type
from .agents import require_backups
from .estate import ALL, FAILS, NONE, SURVIVES, UNKNOWN, Estate, Verdict, rank
from .facts import Backups, Lock, Login, NoSnapshot, Snapshot, Unknown
from .log_archive import measure_risk
from .places import PORTABLE_SEALS
from .pods import require_pods
from .proof import find_escrow_proof
from .recovery import describe_shares, get_seal, judge_restore, list_present_keys
from .standby import judge_standby

Judge = Callable[[Estate, Backups, Snapshot, Verdict], Verdict]
"""Returns the outcome of a disaster for one store. It gets the store's snapshot, and the outcome of its restore."""

_LOGIN = "a login that was valid when the snapshot was taken"
_PROBE_LIFETIME = 2 * 86400
"""The first backup of each day tests its key. A policy may have changed since an older test."""


def lose_node(estate: Estate) -> Verdict:
    """Return the outcome of the loss of any one voter."""
    storage, voters = estate.cluster.storage, estate.cluster.voters
    if storage in ("file", "inmem", "pebbledb"):
        return Verdict(FAILS, ALL, f"The storage '{storage}' allows only one node. {estate.migration}")
    if estate.has_other_storage:
        return Verdict(UNKNOWN, UNKNOWN, f"This depends on the storage '{storage}'. {estate.migration}")
    if isinstance(voters, Unknown):
        return estate.unknown(voters)
    total, healthy = len(voters.hosts), len(voters.hosts) - len(voters.unhealthy)
    why = f"{healthy} of {total} voters are healthy, and the quorum is {total // 2 + 1}."
    if healthy - 1 > total // 2:
        return Verdict(SURVIVES, NONE, why)
    if voters.unhealthy:
        why += f" Start, unseal or replace {', '.join(voters.unhealthy)}."
        return Verdict(FAILS, NONE, why, estate.fixes.cli("operator raft autopilot state"))
    join = estate.fixes.cli(f"operator raft join -address=https://NEW_NODE:8200 {estate.fixes.address}")
    why = "The cluster has only one voter." if total == 1 else why
    if estate.cluster.pods:
        return Verdict(FAILS, ALL if total == 1 else NONE, f"{why} Set the Helm value server.ha.replicas to 3.")
    verdict = Verdict(FAILS, ALL if total == 1 else NONE, f"{why} Add nodes until there are three.", join)
    if total == 1 and (copy := judge_standby(estate)) and copy.verdict == SURVIVES:
        return replace(copy, verdict=FAILS, why=verdict.why, fix=join)
    return verdict


def lose_site(estate: Estate) -> Verdict:
    """Return the better of a failover and a recovery from a store. One remaining node can recover the quorum."""
    restore, failover = _judge_stores(estate, _restore_elsewhere), judge_standby(estate)
    if failover is None:
        return require_pods(estate, restore)
    if estate.standby and not estate.standby.follows:
        failover = require_backups(estate, failover)
    if failover.verdict == SURVIVES:
        failover = _require_seal_elsewhere(estate, replace(failover, needs=list_present_keys(estate.cluster)))
    if failover.verdict == SURVIVES:
        return failover
    best = min(restore, failover, key=rank)
    return replace(best, why=f"{failover.why} Without a failover: {restore.why}")


def _restore_elsewhere(estate: Estate, store: Backups, snapshot: Snapshot, restore: Verdict) -> Verdict:
    places, fixes = estate.places, estate.fixes
    region, site = places.locate(store), places.site
    if site and site == region:
        return Verdict(FAILS, ALL, f"{store.label} and the cluster are both in {site}.", fixes.protect_elsewhere())
    if restore.verdict != SURVIVES:
        return restore
    if site and region and not places.is_on_a_node(store):
        why = f"The snapshots are in {region}, and the cluster is in {site}."
        if not (estate.cluster.pods and estate.cluster.pods.quorum_refusal):
            why += " If a node remains, recover_vault_quorum needs no snapshot."
        verdict = replace(restore, why=why, needs=(*restore.needs, _LOGIN))
    else:
        why = f"It is not known whether {store.label} is outside the cluster's site."
        verdict = Verdict(UNKNOWN, UNKNOWN, why, fixes.locate(store, places), needs=restore.needs)
    return verdict if snapshot.is_escrow else _require_seal_elsewhere(estate, verdict)


def _require_seal_elsewhere(estate: Estate, verdict: Verdict) -> Verdict:
    """Return the verdict of a way out that needs the cluster's seal after the loss of the site."""
    seal, places = get_seal(estate.cluster), estate.places
    if seal in PORTABLE_SEALS:
        return verdict
    key = f"the key of the {seal or 'auto-unseal'} seal"
    if places.site and places.site == places.seal:
        why = f"No node unseals without {key}, which is in {places.site} with the cluster."
        return Verdict(FAILS, ALL, why, estate.fixes.escrow())
    if verdict.verdict != SURVIVES or (places.site and places.seal):
        return verdict
    why = f"{verdict.why} But no node unseals without {key}, and it is not known whether that is outside the site."
    return Verdict(UNKNOWN, UNKNOWN, why, estate.fixes.locate(None, places), needs=verdict.needs)


def lose_cluster(estate: Estate) -> Verdict:
    """Return the outcome of the loss of all nodes."""
    return require_pods(estate, _require_latest(estate, _judge_stores(estate, _restore_cluster)))


def _restore_cluster(estate: Estate, store: Backups, snapshot: Snapshot, restore: Verdict) -> Verdict:
    if restore.verdict != SURVIVES:
        return restore
    if estate.places.is_on_a_node(store):
        why = f"{restore.why} The store is on a node, so it may be lost with the cluster."
        return Verdict(UNKNOWN, UNKNOWN, why, estate.fixes.protect_elsewhere())
    restore = replace(restore, needs=(*restore.needs, _LOGIN))
    if snapshot.is_escrow:
        return replace(restore, why=f"{restore.why} This escrow snapshot needs nodes without a seal stanza.")
    if restore.proven_at:
        return restore
    why = f"{restore.why} The command tests a snapshot by restoring it."
    return replace(restore, why=why, fix=estate.fixes.protect())


def delete_secret(estate: Estate) -> Verdict:
    """Return the outcome of the deletion of a secret, which recover_vault_secrets reads from a restored node."""
    return _require_latest(estate, _judge_stores(estate, _restore_secret))


def _restore_secret(estate: Estate, _store: Backups, snapshot: Snapshot, restore: Verdict) -> Verdict:
    if restore.verdict != SURVIVES:
        return restore
    passport = snapshot.passport
    if passport["seal_type"] not in ("shamir", *SEAL_TYPES):
        why = f"recover_vault_secrets cannot start a node with the {passport['seal_type']} seal."
        why += " It can use an escrow snapshot, which is a copy that the recovery key shares unseal."
        return Verdict(FAILS, ALL, why, estate.fixes.escrow())
    if not passport["threshold"]:
        why = (
            "recover_vault_secrets logs in to the restored node with key shares, and the cluster has none. It works "
            "only if you give it an AppRole that may read the secret, in vault_secrets_node."
        )
        return Verdict(UNKNOWN, UNKNOWN, why, estate.fixes.create_recovery_keys(), needs=restore.needs)
    needs = (
        *restore.needs,
        describe_shares(passport, is_escrow=snapshot.is_escrow),
        "a token that may write the secret",
    )
    why = f"recover_vault_secrets restores single secrets from {snapshot.name}."
    return replace(restore, why=why, needs=tuple(dict.fromkeys(needs)))


def lose_credentials(estate: Estate) -> Verdict:
    """Return the outcome if a thief deletes and overwrites all that the backup's credentials allow."""
    verdict, fixes = require_pods(estate, _judge_stores(estate, _restore_after_theft)), estate.fixes
    if not verdict.fix or verdict.fix not in map(fixes.lock, estate.stores):
        return verdict
    if "object_lock_mode=COMPLIANCE" in verdict.fix:
        effect = "The command locks each new snapshot, and nobody can lift that lock."
    else:
        effect = "The command locks each new snapshot, and tests the backup's key. With --check, it writes its policy."
    if verdict.fix.startswith("aws "):
        effect += " The command uses the aws CLI."
    return replace(verdict, why=f"{verdict.why} {effect}")


def _restore_after_theft(estate: Estate, store: Backups, snapshot: Snapshot, restore: Verdict) -> Verdict:
    lock, fix = store.lock, estate.fixes.lock(store)
    if isinstance(lock, Unknown):
        return restore if restore.verdict == FAILS else estate.unknown(lock, "The lock was not checked.", fix)
    mode = lock.mode if lock.until > estate.now else ""
    if not mode and not lock.is_versioned:
        return Verdict(FAILS, ALL, f"Credentials that write to {store.label} can destroy every snapshot.", fix)
    # An escrow snapshot can be much older than the last backup.
    backed_up_at = estate.snapshots[0].taken_at if snapshot.is_escrow else snapshot.taken_at
    probe = lock.probe if lock.probe and abs(backed_up_at - lock.probe.time) < _PROBE_LIFETIME else None
    if mode != "COMPLIANCE" and probe and probe.can_destroy:
        why = f"In a test at {format_time(probe.time)}, the backup's key could destroy an object in {store.label}."
        return Verdict(FAILS, ALL, f"{why} Deny it s3:DeleteObjectVersion and s3:BypassGovernanceRetention.", fix)
    if restore.verdict != SURVIVES:
        return restore
    held_at = probe.time if mode == "GOVERNANCE" and probe and probe.is_locked else 0
    if mode != "COMPLIANCE" and not lock.is_protected and not held_at:
        return Verdict(UNKNOWN, UNKNOWN, _describe_weak_lock(store, lock, mode), fix)
    kind = "escrow" if snapshot.is_escrow else "newest"
    why = f"A retention policy of {store.label} protects the {kind} snapshot."
    if mode == "COMPLIANCE":
        why = f"Nobody can destroy the {kind} snapshot until {format_time(lock.until)}."
    elif held_at:
        why = f"The {kind} snapshot is locked until {format_time(lock.until)}."
        why += f" In a test at {format_time(held_at)}, the backup's key could not lift such a lock."
    if lock.versions:
        return replace(estate.unknown(lock.versions, why), needs=restore.needs)
    why += " If a thief deletes or overwrites it, a recovery reads the locked version."
    # Only the assessment's own credentials were tried. And a restore test reads only the current version.
    access = "credentials with s3:ListBucketVersions and s3:GetObjectVersion in the kit"
    if store.options["type"] != "s3":
        access = "credentials that can list and read earlier versions in the kit"
    return replace(restore, why=why, needs=(*restore.needs, _LOGIN, access), proven_at=0)


def _describe_weak_lock(store: Backups, lock: Lock, mode: str) -> str:
    state, right = ("has a GOVERNANCE lock", "bypass it") if mode else ("is not locked", "delete old versions")
    why = f"The newest snapshot in {store.label} {state}. It is lost if the backup's credentials may {right}."
    feature = get_type(store.options["type"]).lock_feature
    if feature and not lock.is_available:
        why += f" A lock needs {feature}, which is not enabled there. Enable it, or set a locked retention policy."
    return why


def lose_seal_key(estate: Estate) -> Verdict:
    """Return the outcome of the loss of a key share, or of the key of an auto-unseal."""
    cluster, fixes = estate.cluster, estate.fixes
    if isinstance(cluster.seal, Unknown):
        return estate.unknown(cluster.seal)
    if cluster.seal == "shamir":
        return _lose_key_share(estate)
    snapshots = [(store, store.snapshot) for store in estate.stores if isinstance(store.snapshot, Snapshot)]
    if verdicts := [_open_with_escrow(estate, store, snapshot) for store, snapshot in snapshots if snapshot.is_escrow]:
        verdict = _require_one_cluster(estate, min(verdicts, key=rank))
        return require_pods(estate, replace(verdict, why=f"Recover on nodes without a seal stanza. {verdict.why}"))
    why = f"Recovery key shares cannot replace the key of the {cluster.seal} seal."
    why += " They unseal only an escrow snapshot, which is a copy made for that purpose."
    if estate.has_other_storage:
        return Verdict(FAILS, ALL, f"{why} Such a snapshot needs Raft storage. {estate.migration}")
    if not estate.stores:
        return _lack_store(estate, f"{why} No backup location is known that could have one.")
    for store in estate.stores:
        if isinstance(store.snapshot, Unknown):
            return estate.unknown(store.snapshot, why, fixes.assess())
    if not cluster.shares:
        why = f"Only an escrow snapshot opens without the key of the {cluster.seal} seal. It needs recovery key shares"
        return Verdict(FAILS, ALL, f"{why}, and the cluster has none.", fixes.create_recovery_keys())
    why += " No store has a usable one. If you keep one elsewhere, set vault_escrow_stores."
    return Verdict(FAILS, ALL, why, fixes.escrow())


def _open_with_escrow(estate: Estate, store: Backups, escrow: Snapshot) -> Verdict:
    """Return the outcome of a recovery with this escrow snapshot, with the age of the newest data that it opens."""
    verdict, today = judge_restore(estate, store, any_age=True), estate.cluster.keys
    if verdict.verdict != SURVIVES or isinstance(today, Unknown):
        return verdict
    fit = compare_keys(escrow.manifest, today, find_escrow_proof(estate, escrow))
    if escrow.opened:
        name, until = escrow.opened
        why = f"The escrow snapshot {escrow.name} in {store.label} opens {name}."
        age = max(round(estate.now - until), 0)
        sources = [one for one in estate.stores if isinstance(one.snapshot, Snapshot) and one.snapshot.name == name]
        seconds = min((measure_risk(estate, source, age).seconds for source in sources), default=age)
        verdict = replace(verdict, why=why, seconds_at_risk=age if fit is Fit.OTHER_ROOT_KEY else seconds)
    if fit is Fit.CURRENT:
        return verdict
    return replace(verdict, why=f"{verdict.why} It {fit.value}.", fix=estate.fixes.escrow())


def _lose_key_share(estate: Estate) -> Verdict:
    cluster = estate.cluster
    spare = cluster.shares - cluster.threshold
    if spare > 0:
        why = f"{cluster.threshold} of {cluster.shares} key shares unseal the cluster, so {spare} may be lost."
        return Verdict(
            SURVIVES,
            NONE,
            f"{why} If more shares are lost, no backup can be unsealed.",
            needs=list_present_keys(cluster),
        )
    why = f"The seal needs {cluster.threshold} of {cluster.shares} key shares, so none may be lost."
    return Verdict(FAILS, ALL, f"{why} The command starts a rekey, which the key holders finish.", estate.fixes.rekey())


def lose_logins(estate: Estate) -> Verdict:
    """Return whether a restored cluster lets an operator in. Nothing can show that every token and login fails."""
    cluster, fixes = estate.cluster, estate.fixes
    if not estate.stores:
        return _lack_store(estate)
    store = _find_latest(estate) or estate.stores[0]
    restore = judge_restore(estate, store, any_age=True)
    snapshot = store.snapshot
    if restore.verdict != SURVIVES or not isinstance(snapshot, Snapshot):
        why = f"A restored cluster accepts only the logins in its snapshot. {restore.why}"
        return Verdict(UNKNOWN, UNKNOWN, why, restore.fix, permission=restore.permission)
    login = _find_recovery_login(estate, snapshot)
    if isinstance(login, Login) and not find_login_problem(login._asdict(), estate.now):
        why = f"The snapshot has a valid secret ID of the AppRole {login.role}."
        return Verdict(SURVIVES, NONE, why, needs=("that secret ID, which protect_vault keeps in the kit",))
    has_shares = bool(snapshot.passport["threshold"])
    if has_shares and cluster.generates_root is True:
        shares = describe_shares(snapshot.passport, is_escrow=snapshot.is_escrow)
        return Verdict(SURVIVES, NONE, "Key shares can generate a root token.", needs=(shares,))
    if has_shares and isinstance(cluster.generates_root, Unknown):
        return estate.unknown(cluster.generates_root)
    why = "The cluster has no key shares that could generate a root token."
    if has_shares:
        why = "The server refuses to generate a root token from key shares alone."
    if isinstance(login, Unknown):
        return estate.unknown(login, why)
    why += " The snapshot may lack the AppRole that protect_vault creates for a recovery."
    why += " Your own logins may work, but were not checked."
    return Verdict(UNKNOWN, UNKNOWN, why, fixes.protect())


def _find_recovery_login(estate: Estate, snapshot: Snapshot) -> Login | Unknown:
    """Return the recovery login in the snapshot. Without a record of it, it must be older than the snapshot."""
    recorded = Login(**known_dependencies(snapshot.manifest)["recovery_login"])
    if recorded.role:
        return recorded
    today = estate.cluster.login
    is_newer = isinstance(today, Login) and today.newest_created >= snapshot.taken_at
    return Login() if is_newer else today


def _lack_store(estate: Estate, why: str = "No backup location is known, so no snapshot was checked.") -> Verdict:
    """Return the verdict without a store. Only protect_vault creates the recovery login."""
    login, fix = estate.cluster.login, estate.fixes.assess()
    if isinstance(login, Unknown):
        advice = "If the cluster has no backups, run protect_vault."
    elif login.role:
        advice = (
            "protect_vault has set up backups. Assess in the recovery kit, with the inventory, or with vault_store."
        )
    else:
        advice = "protect_vault has not set up backups. If you have other backups, set vault_store to their location."
        fix = estate.fixes.protect()
    return Verdict(UNKNOWN, UNKNOWN, f"{why} {advice}", fix)


def _judge_stores(estate: Estate, judge: Judge) -> Verdict:
    """Return the verdict of the best store."""
    if estate.cluster.storage == "inmem":
        return Verdict(FAILS, ALL, f"The data exists only in memory. {estate.migration}")
    if estate.has_other_storage:
        why = f"The storage '{estate.cluster.storage}' has no Raft snapshots, and its own backups are not checked."
        return Verdict(UNKNOWN, UNKNOWN, f"{why} {estate.migration}")
    if not estate.stores:
        return _lack_store(estate)
    verdicts = []
    for store in estate.deciding_stores:
        verdict = judge_restore(estate, store)
        if isinstance(store.snapshot, Snapshot) and not estate.find_move(store):
            verdict = judge(estate, store, store.snapshot, verdict)
        verdicts.append(verdict)
    return min(verdicts, key=rank)


def _find_latest(estate: Estate) -> Backups | None:
    """Return the store whose snapshot a recovery chooses if it reaches all stores."""
    latest = estate.snapshots[:1]
    return next((store for store in estate.stores if store.snapshot in latest), None)


def _require_one_cluster(estate: Estate, best: Verdict) -> Verdict:
    """A recovery stops at a store with several clusters, even if another store or an escrow snapshot is good."""
    mixed = [store for store in estate.stores if isinstance(store.snapshot, NoSnapshot) and store.snapshot.is_mixed]
    return judge_restore(estate, mixed[0]) if mixed and best.verdict == SURVIVES else best


def _require_latest(estate: Estate, best: Verdict) -> Verdict:
    """A good store does not help if a recovery prefers the snapshot of a bad one."""
    store, best = _find_latest(estate), _require_one_cluster(estate, best)
    if best.verdict != SURVIVES or store is None:
        return best
    latest = judge_restore(estate, store)
    if latest.verdict == SURVIVES:
        return best
    usable = next(one for one in estate.stores if judge_restore(estate, one).verdict == SURVIVES)
    return replace(latest, why=f"{latest.why} The snapshot in {usable.label} is usable, but may have older data.")
