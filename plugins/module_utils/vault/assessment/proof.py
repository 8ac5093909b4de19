# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the evidence of restores to the verdicts. vault/catalog/trials/proven.py decides what it proves."""

from __future__ import annotations

from dataclasses import replace

from ...base.times import format_utc
from ..catalog.trials.evidence import summarize, summarize_cluster
from ..catalog.trials.proven import (
    COUNTS,
    ESCROW,
    LOGIN,
    SECRET,
    SHARES,
    Servers,
    Trial,
    find_escrow_proofs,
    judge,
    judge_servers,
    make_trial,
)
from ..snapshot.manifest import Manifest
from ..snapshot.passport import describe_rotation, get_passport
from .estate import SURVIVES, UNKNOWN, Estate, Verdict
from .facts import Snapshot, Unknown

_CHECKS = {"site_lost": LOGIN, "cluster_lost": LOGIN, "secret_deleted": SECRET, "no_login": LOGIN}
"""The check of prove_vault that each way out needs besides the restore."""


def add_restores(estate: Estate, snapshot: Snapshot, verdict: Verdict) -> Verdict:
    """Return the verdict for a usable snapshot with the time of its proof, or as unknown."""
    if snapshot.is_escrow:
        return replace(verdict, proven_at=snapshot.made_at)
    passport = {**snapshot.passport, "newer_key_id": get_passport(_summarize_today(estate))["newer_key_id"]}
    subject = summarize({**snapshot.manifest, "taken_at": format_utc(snapshot.taken_at), "passport": passport})
    marks = [host.server_mark for host in estate.hosts or () if host.server_mark]
    standing = judge_servers(_list_trials(estate), subject, estate.now, Servers(estate.cluster.version, marks))
    if loss := _describe_loss(estate):
        return _doubt(verdict, loss, "")
    if failure := standing.describe_failure():
        return _doubt(verdict, failure, estate.fixes.protect())
    if standing.proof:
        return replace(verdict, proven_at=standing.proven_at)
    return _doubt_rotated_key(estate, verdict)


def add_proof(estate: Estate, disaster: str, verdict: Verdict) -> Verdict:
    """Return the verdict with the time of the check that takes its way out, or as unknown if that has failed."""
    if verdict.verdict != SURVIVES or isinstance(estate.cluster.keys, Unknown):
        return verdict
    today, trials = _summarize_today(estate), _list_trials(estate)
    if disaster == "site_lost" and estate.standby is not None:
        # A failover restarts the nodes, which must unseal.
        return verdict if judge(trials, today, estate.now).proof else _doubt_rotated_key(estate, verdict)
    check = _CHECKS.get(disaster)
    if disaster == "seal_key_lost":
        check = SHARES if estate.cluster.seal == "shamir" else ESCROW
        trials.append(make_trial("the making of the escrow snapshot", verdict.proven_at, today, passed=[ESCROW]))
    if check is None:
        return verdict
    if check == ESCROW and (loss := _describe_loss(estate)):
        return _doubt(verdict, loss, "")
    standing = judge(trials, today, estate.now, check)
    if failure := standing.describe_failure():
        return _doubt(verdict, failure, "ansible-playbook prove-vault.yml")
    if disaster in ("site_lost", "cluster_lost"):
        # The login may have been tried on a node without the seal, so only the restore dates these.
        return verdict
    return replace(verdict, proven_at=max(verdict.proven_at, standing.proven_at))


def find_escrow_proof(estate: Estate, escrow: Snapshot) -> Trial | None:
    """Return the trial in which this escrow snapshot has opened a snapshot with today's keys."""
    return find_escrow_proofs(_list_trials(estate), _summarize_today(estate), estate.now).get(escrow.name)


def find_rotation(estate: Estate) -> str:
    """Return the sentence about a rotated seal key, or ""."""
    return describe_rotation(get_passport(_summarize_today(estate)))


def _describe_loss(estate: Estate) -> str:
    """Lost secrets are missing with any seal. They have no fix, because only an operator knows if that is intended."""
    return judge(_list_trials(estate), _summarize_today(estate), estate.now, COUNTS).describe_failure()


def _doubt_rotated_key(estate: Estate, verdict: Verdict) -> Verdict:
    if rotation := find_rotation(estate):
        return _doubt(verdict, f"{rotation} No restore has passed since the rotation.", estate.fixes.prove_again())
    return verdict


def _doubt(verdict: Verdict, reason: str, fix: str) -> Verdict:
    return Verdict(UNKNOWN, UNKNOWN, f"{verdict.why} {reason}", fix, needs=verdict.needs)


def _list_trials(estate: Estate) -> list[Trial]:
    return [trial for store in estate.stores for trial in store.trials]


def _summarize_today(estate: Estate) -> Manifest:
    """Return the summary that a new snapshot would have."""
    cluster = estate.cluster
    newest = estate.snapshots[0].passport if estate.snapshots else get_passport({})
    keys = newest if isinstance(cluster.keys, Unknown) else cluster.keys
    if not keys["newer_key_id"] and keys["key_id"] == newest["key_id"]:
        # The assessment does not read a large snapshot to its end, but the backup has.
        keys = {**keys, "newer_key_id": newest["newer_key_id"]}
    return summarize_cluster(cluster.id, cluster.name, keys, estate.now)
