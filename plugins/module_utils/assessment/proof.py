# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the result of prove_vault to the verdicts. It counts as long as the cluster has the same keys."""

from __future__ import annotations

from dataclasses import replace

from ..backup.last_proof import LastProof, identify_keys
from ..base.times import parse_time
from ..offline.proof.checks import ESCROW, FAILED, LOGIN, PROVEN, RESTORE, SECRET, SHARES, TITLES
from .estate import SURVIVES, UNKNOWN, Estate, Verdict
from .facts import Unknown

_CHECKS = {
    "site_lost": (RESTORE, LOGIN),
    "cluster_lost": (RESTORE, LOGIN),
    "secret_deleted": (SECRET,),
    "no_login": (LOGIN,),
}
"""The checks that take the way out of each disaster."""


def add_proof(estate: Estate, disaster: str, verdict: Verdict) -> Verdict:
    """Return the verdict with the time of the proof, or as unknown if its proof has failed."""
    proof, names = _find_proof(estate), _list_checks(estate, disaster)
    if proof is None or not names or verdict.verdict != SURVIVES:
        return verdict
    if failed := [TITLES[name] for name in names if proof["checks"].get(name) == FAILED]:
        why = f'{verdict.why} But at {proof["proven_at"]}, the check "{failed[0]}" of prove_vault has failed.'
        return replace(verdict, verdict=UNKNOWN, why=why, fix="ansible-playbook prove-vault.yml", proven_at=0)
    if all(proof["checks"].get(name) == PROVEN for name in names):
        return replace(verdict, proven_at=max(verdict.proven_at, parse_time(proof["proven_at"])))
    return verdict


def _list_checks(estate: Estate, disaster: str) -> tuple[str, ...]:
    if disaster == "seal_key_lost":
        return (SHARES,) if estate.cluster.seal == "shamir" else (ESCROW,)
    is_failover = disaster == "site_lost" and estate.standby is not None
    return () if is_failover else _CHECKS.get(disaster, ())


def _find_proof(estate: Estate) -> LastProof | None:
    today = estate.cluster.keys
    if isinstance(today, Unknown):
        return None
    proofs = [store.last_proof for store in estate.stores if store.last_proof]
    valid = [proof for proof in proofs if proof["keys"] == identify_keys(today)]
    return max(valid, key=lambda proof: parse_time(proof["proven_at"]), default=None)
