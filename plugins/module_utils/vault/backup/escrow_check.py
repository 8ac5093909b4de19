# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out after a backup whether the escrow snapshot would still open the newest snapshot."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import partial
from typing import NamedTuple

from ...base.errors import FileError
from ...net.deadline import run_within
from ...report.model import Note, Remark
from ..catalog.escrows import Escrow, Fit, find_best, list_escrows
from ..catalog.trials.evidence import read_trials
from ..catalog.trials.proven import Trial, find_escrow_proofs
from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport
from ..stores.base import Store
from .holdings import Holdings

_SECONDS = 60.0
"""The time that one store may add to a backup."""
_ADVICE = "Run protect_vault or escrow_vault_snapshot with the recovery key shares, while the seal key works."


class EscrowCheck(NamedTuple):
    """The result. `is_outdated` is None if the stores have never had an escrow snapshot, or if that is not known."""

    is_outdated: bool | None = None
    remarks: Sequence[Remark] = ()


def check_escrow(
    stores: Sequence[Store],
    newest: Manifest,
    previous: Manifest | None,
    now: datetime,
    evidence: Sequence[Store] = (),
    holdings: Sequence[Holdings] = (),
) -> EscrowCheck:
    """Compare the escrow snapshots in these stores with the newest snapshot. `previous` is the snapshot before it.

    `evidence` are the stores with the results of prove_vault. `holdings` show what the stores have had.
    """
    if newest.get("seal_type") == "shamir":
        return EscrowCheck()
    escrows: list[Escrow] = []
    remarks: list[Remark] = []
    for store in stores:
        try:
            problem = run_within(partial(_collect, store, now, escrows), _SECONDS)
        except FileError as error:
            problem = str(error)
        if problem:
            remarks.append(Note(f"Cannot check the escrow snapshots in {store.label}: {problem}"))
    flaws = {location: flaw for one in holdings for location, flaw in one.flaws.items()}
    remarks += [Note(f"The escrow snapshot {location} {flaw}") for location, flaw in flaws.items()]
    escrows = [escrow for escrow in escrows if escrow.location not in flaws]
    best = find_best(escrows, newest.get("cluster_id"), get_passport(newest))
    if best and best[1] is not Fit.CURRENT:
        proofs = find_escrow_proofs(_read_evidence(evidence), newest, now.timestamp())
        best = find_best(escrows, newest.get("cluster_id"), get_passport(newest), proofs)
    if best is None and any(one.escrow for one in holdings):
        return EscrowCheck(True, [*remarks, Note(f"No store has a readable escrow snapshot any longer. {_ADVICE}")])
    if best is None:
        return EscrowCheck(None, [*remarks, *_report_new_keys(newest, previous)])
    escrow, fit = best
    if fit is not Fit.CURRENT:
        remarks.append(Note(f"The escrow snapshot {escrow.location} {fit.value}. {_ADVICE}"))
    return EscrowCheck(None if fit is Fit.UNKNOWN else fit.is_outdated, remarks)


def _collect(store: Store, now: datetime, escrows: list[Escrow]) -> None:
    escrows += list_escrows(store, now)


def _read_evidence(stores: Sequence[Store]) -> list[Trial]:
    """A store that does not answer in time may hide a failure, so nothing is then proven."""
    trials: list[Trial] = []

    def collect() -> None:
        for store in stores:
            trials.extend(read_trials(store, copies=[]))

    problem = run_within(collect, _SECONDS)
    return [] if problem else trials


def _report_new_keys(newest: Manifest, previous: Manifest | None) -> list[Remark]:
    """The backup cannot see an escrow snapshot in a store of its own, so it reports the change itself, once."""
    now, before = get_passport(newest), get_passport(previous or {})
    keys_before = (before["root_key_mark"], before["recovery_key_mark"])
    if not before["root_key_mark"] or keys_before == (now["root_key_mark"], now["recovery_key_mark"]):
        return []
    text = "The keys of the cluster have changed. An escrow snapshot in another store is now outdated."
    return [Note(f"{text} {_ADVICE}")]
