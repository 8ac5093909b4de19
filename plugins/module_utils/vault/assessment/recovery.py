# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the recovery's own checks whether it would restore a store's snapshot on nodes like the present ones."""

from __future__ import annotations

from dataclasses import replace

from ...base.times import format_time
from ...report.charts import duration
from ...vault_api.nodes.health import NodeHealth
from ..catalog.lineage import Identity, Relation, identify, relate
from ..recovery.restore.planning.requirements import Check, Source, check_seal, check_version
from ..snapshot.passport import Passport
from .agents import require_backups
from .estate import ALL, CLOCK_TOLERANCE, FAILS, SOME, SURVIVES, UNKNOWN, Estate, Verdict
from .facts import Backups, Cluster, NoSnapshot, Snapshot, Unknown
from .kit import describe_move
from .log_archive import measure_risk
from .places import PORTABLE_SEALS
from .proof import add_restores, find_escrow_proof


def judge_restore(estate: Estate, store: Backups, *, any_age: bool = False) -> Verdict:
    """Return the outcome of a recovery of ``latest`` from this store. With `any_age`, the objective does not count."""
    snapshot, fixes = store.snapshot, estate.fixes
    if move := describe_move(estate, store):
        return Verdict(UNKNOWN, UNKNOWN, move)
    if isinstance(snapshot, Unknown):
        # A directory on the nodes stays unreadable, however often the assessment runs.
        is_directory = store.options["type"] == "filesystem"
        return estate.unknown(snapshot, fix=fixes.protect_elsewhere() if is_directory else fixes.assess())
    if isinstance(snapshot, NoSnapshot):
        why = f"A recovery from {store.label} would stop. {snapshot.reason}"
        if snapshot.is_mixed:
            return Verdict(FAILS, UNKNOWN, why, fixes.protect_elsewhere())
        return Verdict(FAILS, ALL, why, fixes.protect())
    verdict = _judge_snapshot(estate, store, snapshot, any_age)
    for playbook, label, reason in estate.unread:
        if verdict.verdict == SURVIVES and (playbook, label) == (estate.way_out, store.label):
            return Verdict(UNKNOWN, UNKNOWN, reason)
    # A snapshot without a manifest is from another tool, which needs no agent.
    if snapshot.manifest and not any_age:
        verdict = require_backups(estate, verdict)
    if not snapshot.newer:
        return verdict
    hint = (
        f"{snapshot.newer} is newer, but has no manifest, the file in which a backup records its verification. "
        "To recover from it, set vault_recovery_snapshot to its name."
    )
    return replace(verdict, why=f"{verdict.why} {hint}")


def _judge_snapshot(estate: Estate, store: Backups, snapshot: Snapshot, any_age: bool) -> Verdict:
    cluster, fixes = estate.cluster, estate.fixes
    subject = f"A recovery chooses {snapshot.name} in {store.label}"
    renew = fixes.escrow() if snapshot.is_escrow else fixes.protect()
    is_own = _is_from(snapshot, cluster)
    if is_own is False:
        return Verdict(FAILS, ALL, f"{subject}, which is from another cluster.", fixes.protect_elsewhere())
    checks = _run_checks(snapshot, cluster) if is_own and not snapshot.doubt else []
    if problems := [problem for check in checks for problem in check.problems]:
        return Verdict(
            FAILS, UNKNOWN, f"{subject}, but cannot restore it on nodes like the present ones. {problems[0]}", renew
        )

    age = round(estate.now - snapshot.taken_at)
    needs = list_keys(snapshot.passport, is_escrow=snapshot.is_escrow)
    if not snapshot.taken_at or age < -CLOCK_TOLERANCE:
        return Verdict(UNKNOWN, UNKNOWN, f"{subject}, which has no time, or a time in the future.", renew)
    risk = measure_risk(estate, store, max(age, 0))
    if risk.is_too_high and not any_age:
        why = f"{subject}, which is {duration(age)} old. The RPO is {duration(estate.objective)}. {risk.why}"
        return Verdict(FAILS, SOME, why.strip(), renew, risk.seconds, needs=needs)
    log_doubt = None if any_age else risk.doubt
    if doubt := snapshot.doubt or _find_doubt(estate, snapshot, is_own, checks) or log_doubt:
        return replace(estate.unknown(doubt, f"{subject}, which is {duration(age)} old.", renew), needs=needs)
    why = f"{subject}, which {'is intact' if snapshot.was_read else 'the backup has verified'}."
    if risk.seconds < age:
        why += f" {risk.why}"
    return add_restores(estate, snapshot, Verdict(SURVIVES, SOME, why, seconds_at_risk=risk.seconds, needs=needs))


def _is_from(snapshot: Snapshot, cluster: Cluster) -> bool | None:
    """Return whether the snapshot is one of this cluster, or None if that is not known."""
    then, today = _identify(snapshot), cluster.identity
    is_known = (then.cluster_id and today.cluster_id) or (then.mark and today.mark)
    return relate(then, today) is not Relation.OTHER if is_known else None


def _identify(snapshot: Snapshot) -> Identity:
    return identify({**snapshot.manifest, "passport": snapshot.passport})


def _run_checks(snapshot: Snapshot, cluster: Cluster) -> list[Check]:
    """Return the recovery's checks of the product and of the seal. An escrow snapshot needs nodes without a seal."""
    if cluster.problem or isinstance(cluster.seal, Unknown):
        return []
    seal = "shamir" if snapshot.is_escrow else get_seal(cluster)
    health = NodeHealth(
        cluster.url, True, product=cluster.product or None, version=cluster.version or None, seal={"type": seal or None}
    )
    nodes = [health.to_dict()]
    source = Source.of({"manifest": snapshot.manifest, "passport": snapshot.passport})
    version = check_version(nodes, source.manifest, source.newest_version)
    if version.risk:
        # An assessment does not assume that the operator will accept it.
        version = Check(version.name, [f"{version.risk.text} {version.risk.fix}"])
    return [version, check_seal(nodes, source.seal_type)]


def _find_doubt(estate: Estate, snapshot: Snapshot, is_own: bool | None, checks: list[Check]) -> Unknown | None:
    cluster = estate.cluster
    today = cluster.keys
    if isinstance(today, Unknown):
        gap = "Its keys were not compared with the cluster's." if is_own else "It may be from another cluster."
        return replace(today, reason=f"{gap} {today.reason}")
    if not is_own:
        return Unknown("It may be from another cluster.")
    # An escrow snapshot that opens a later snapshot only lends its keys.
    if not snapshot.opened and relate(_identify(snapshot), cluster.identity) is not Relation.SAME:
        return Unknown("Its cluster has another name or other nodes, so it may be from a copy of this cluster.")
    if not cluster.version:
        return Unknown("The server does not report its version.")
    for check in checks:
        if check.skip_reason:
            return Unknown(f"It is not known whether {check.name}: {check.skip_reason}.")
    if snapshot.is_escrow and find_escrow_proof(estate, snapshot):
        return None
    return _compare_keys(snapshot, today)


def _compare_keys(snapshot: Snapshot, today: Passport) -> Unknown | None:
    """Nothing shows whether the previous keys were kept, so a change of the keys is no proof of a failure."""
    then = snapshot.passport
    was_mark, is_mark = then["key_generation"], today["key_generation"]
    if snapshot.is_escrow:
        was_mark, is_mark = then["recovery_key_mark"], today["recovery_key_mark"]
    if not was_mark or not is_mark:
        return Unknown("Its keys cannot be compared with the cluster's.")
    if was_mark == is_mark:
        return None
    if then["key_id"] not in ("", today["key_id"]):
        return Unknown(
            f"It was sealed with the key {then['key_id']}, but the cluster now uses the key {today['key_id']}. It "
            "can be unsealed only if the new nodes can still use the previous key."
        )
    shares = describe_shares(then, is_escrow=snapshot.is_escrow)
    needed = shares if then["seal_type"] == "shamir" else f"the seal key, and may need {shares},"
    return Unknown(f"The keys have changed since. It needs {needed} as of {format_time(snapshot.taken_at)}.")


def get_seal(cluster: Cluster) -> str:
    """Return the type of the cluster's seal, or "". An old server reports only that it unseals itself."""
    if isinstance(cluster.seal, str) and cluster.seal != "auto":
        return cluster.seal
    return "" if isinstance(cluster.keys, Unknown) else cluster.keys["seal_type"]


def describe_shares(passport: Passport, *, is_escrow: bool = False) -> str:
    """Return the key shares of a snapshot, such as ``3 of the 5 recovery key shares``."""
    kind = "unseal" if passport["seal_type"] == "shamir" and not is_escrow else "recovery"
    return f"{passport['threshold']} of the {passport['shares']} {kind} key shares"


def list_keys(passport: Passport, *, is_escrow: bool = False) -> tuple[str, ...]:
    """Return the keys that open a snapshot."""
    seal_type = passport["seal_type"]
    if not seal_type:
        return ()
    if seal_type == "shamir":
        keys = [describe_shares(passport, is_escrow=is_escrow)]
    else:
        # The ID of a transit key is only its version.
        key_id = "" if seal_type == "transit" else passport["key_id"]
        access = "a copy of" if seal_type in PORTABLE_SEALS else "access to"
        keys = [f"{access} the {seal_type} key {key_id}".strip()]
    if passport["sealed_namespaces"]:
        keys.append("the keys of the namespaces that have their own seal")
    return tuple(keys)


def list_present_keys(cluster: Cluster) -> tuple[str, ...]:
    """Return the keys that unseal a node of the cluster today."""
    if not isinstance(cluster.keys, Unknown):
        return list_keys(cluster.keys)
    if cluster.seal == "shamir":
        return (f"{cluster.threshold} of the {cluster.shares} unseal key shares",)
    return ("the seal key",)
