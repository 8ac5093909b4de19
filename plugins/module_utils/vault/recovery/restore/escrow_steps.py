# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps after the loss of the seal key: find an escrow snapshot, and let it open the newest snapshot."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from typing import cast

from ....base.disk.files import write_json
from ....report.model import Fact
from ....vault_api.nodes.cluster import read_cluster
from ...catalog.escrows import get_marks
from ...catalog.fetch import FetchResult
from ...catalog.request import Kind
from ...catalog.trials.evidence import read_trials
from ...catalog.trials.proven import Trial
from ...snapshot.archive import SnapshotInfo
from ...snapshot.chosen import ChosenSnapshot, describe_content
from ...snapshot.manifest import Manifest, manifest_path
from ...snapshot.passport import Passport, get_passport
from ...state.escrow_choice import Candidate, list_candidates, predict_by_marks
from ...state.without_seal import Usable, choose_opened, give_seal, list_usable, require_usable
from ...stores import open_store
from ...stores.spec import StoreSpec
from ..common import one_plan
from ..engine.context import Context
from .planning.requirements import get_seal_type
from .progress import RestoreRun
from .snapshot_choice import describe_found, find_snapshot, make_downloads, open_downloads, open_stores


def find_escrow(context: Context) -> None:
    """If the nodes have no seal, look for an escrow snapshot. Without one, the plan refuses the seal of the nodes."""
    nodes = [node.to_dict() for node in read_cluster(context.pollers(context.running)).nodes if node.reachable]
    if set(map(get_seal_type, nodes)) == {"shamir"}:
        choose_escrow(context)


def choose_escrow(context: Context) -> None:
    """Look for an escrow snapshot, and keep the number of key shares that it needs."""
    candidates = _list_candidates(context)
    if not candidates:
        labels = [store.label for store in list_escrow_stores(context)]
        context.note(f"The nodes have no seal, and no escrow snapshot of this cluster is in {', '.join(labels)}.")
        return
    context.journal.get(RestoreRun).has_escrow = True
    context.run.key_threshold = candidates[0].keys.passport["threshold"]
    seal_type = get_passport(context.state["chosen"])["seal_type"]
    lines = [
        f"The nodes have no seal stanza, so this recovery does without the key of the {seal_type} seal.",
        "If that key still works, stop here, and add the seal stanza to the nodes.",
        f"The escrow snapshot {candidates[0].describe()}.",
    ]
    one_plan.add(context, [Fact("Seal", " ".join(lines))])


def list_escrow_stores(context: Context) -> list[StoreSpec]:
    settings = context.settings
    stores = settings.stores
    if not settings.from_store:
        is_directory = settings.request.kind is Kind.DIRECTORY
        stores = [StoreSpec.of_directory(settings.snapshot if is_directory else os.path.dirname(settings.snapshot))]
    return settings.list_escrow_stores(stores)


def _list_candidates(context: Context) -> list[Candidate]:
    stores = [open_store(options) for options in list_escrow_stores(context)]
    return list_candidates(stores, context.state["chosen"], context.note)


def unseals_escrow(context: Context, shares: Sequence[str]) -> bool:
    """Return whether the key shares unseal any escrow snapshot."""
    return bool(list_usable(_list_candidates(context), shares))


def combine(context: Context) -> None:
    """Replace the chosen snapshot with the newest one that the key shares open, in a form that they unseal."""
    wanted = find_snapshot(context)
    make_downloads(context)
    # A single file has no log.
    stores = open_stores(context) if wanted.alternatives or wanted.stores_with_log else []
    found, escrow = choose_opened(open_downloads(context, stores), wanted, _unseal(context, wanted))
    chosen = _apply_escrow(context, found, escrow) if escrow else found.to_dict()
    chosen["escrow"] = escrow.escrow.location if escrow else f"{chosen['store']}/{chosen['name']}"
    context.record(
        "Open the snapshot with an escrow snapshot",
        {"chosen": context.clean(chosen)},
        snapshot=found.copy.entry.name,
        sha256=found.to_dict().get("sha256"),
        escrow=chosen["escrow"],
    )
    context.use_manifest()


def _unseal(context: Context, wanted: FetchResult) -> list[Usable]:
    """Return the escrow snapshots that the key shares unseal. Raises RecoveryError if there is none."""
    candidates, shares = _list_candidates(context), context.settings.shares
    if context.run.check_mode and not shares:
        context.say(["Not checked: whether the escrow snapshot opens the snapshot. That needs the key shares."])
        trials = read_trials(wanted.copy.store, [], wanted.keyring)
        return [_assume(candidate, trials) for candidate in candidates]
    context.settings.check_shares()
    return require_usable(candidates, shares)


def _assume(candidate: Candidate, trials: Sequence[Trial]) -> Usable:
    manifest = candidate.escrow.manifest
    has_marks = bool(get_marks(manifest)["root_key_mark"])
    opens = predict_by_marks(candidate.escrow, trials, time.time())
    return Usable(candidate, opens if has_marks else lambda _keys: True)


def _apply_escrow(context: Context, found: FetchResult, candidate: Candidate) -> ChosenSnapshot:
    """Return the description of the combined snapshot. Check mode writes no file."""
    chosen = describe_found(context, found)
    # The key shares of the escrow snapshot's day apply, whatever rekey came later.
    chosen["rekey"] = None
    if context.run.check_mode:
        chosen["passport"] = _replace_seal(get_passport(chosen), candidate.keys.passport)
        return chosen
    combined = give_seal(found, candidate, make_downloads(context))
    path, info = combined.path, cast(SnapshotInfo, combined.info)
    chosen.update(describe_content(info))
    chosen["path"] = str(path)
    if found.manifest:
        manifest: Manifest = {**found.manifest, "seal_type": "shamir", "seal_key_id": None, "sha256": info.sha256}
        manifest.update({"size": info.size, "key_counts": info.key_counts, "passport": info.passport})
        chosen["manifest"] = manifest
        write_json(manifest_path(path), manifest)
    return chosen


def _replace_seal(passport: Passport, escrow: Passport) -> Passport:
    seal = {name: escrow[name] for name in ("seal_type", "shares", "threshold", "key_id", "key_check")}
    return get_passport({"passport": {**passport, **seal}})
