# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove the newest snapshot, the kit and the key shares, and optionally a new server program."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...base.errors import CustodesError, RefusedError, RestoredNodeError, SnapshotError
from ...base.host.programs import find_installed
from ...base.times import format_utc
from ..catalog import passed_over
from ..catalog.fetch import FetchResult
from ..catalog.request import NEWEST
from ..catalog.trials.evidence import add_trial, summarize_found
from ..catalog.trials.proven import ESCROW, PROOF, RESTORE, SECRET, SHARES, Trial, make_trial
from ..objects.rescue_program import fetch_saved_program
from ..recovery.engine import manifest_defaults
from ..sandbox.bubblewrap import find_obstacle
from ..sandbox.node import choose_binary, find_program
from ..sandbox.node_options import NodeOptions
from ..sandbox.place import HERE, Place
from ..sandbox.workspace import workspace
from ..snapshot.authentication import Keyring
from ..snapshot.manifest import Manifest
from ..state.download import download
from ..stores import open_store
from ..stores.base import Store
from .bench import Bench, Request, Subject
from .checks import FAILED, NOT_TESTED, PROVEN, TITLES, Check
from .rehearsal import Rehearsal
from .upgrade import Comparison

FORMAT = 1
Record = dict[str, Any]
"""See docs/guides/proof.md. The proof's files lack ``source``, for the drill, and ``wrong_shares``, for a prompt."""


def prove(request: Request, environ: Mapping[str, str], place: Place = HERE, *, stores_result: bool = True) -> Record:
    """Return the record. No request reaches the cluster. Raises CustodesError if no check can run."""
    if obstacle := find_obstacle():
        raise RestoredNodeError(f"Cannot isolate a node on this machine: {obstacle}. Nothing was started.")
    first, *others = place.adapt_stores(request.recovery.stores)
    escrow_stores = place.adapt_stores(request.recovery.escrow_stores)
    recovery = replace(request.recovery, store=first, other_stores=others, escrow_stores=escrow_stores)
    stores = [open_store(options) for options in recovery.stores]
    recording = stores if stores_result else []
    started_at = time.time()
    notes: list[str] = []
    with (
        place.equip(request.node, environ, lambda note: notes.append(note.text)) as node,
        workspace(node.directory) as directory,
    ):
        request = replace(request, recovery=recovery, node=node)
        if request.new_program:
            program = place.take(request.new_program, directory / "program") if place.host else request.new_program
            request = replace(request, new_program=str(program))
            find_program(request.new_program)
        try:
            snapshot = download(stores, NEWEST, directory, request.recovery.snapshot_candidates, request.recovery.seal)
        except SnapshotError as error:
            _store(recording, make_trial(PROOF, time.time(), {}, failed=[RESTORE], problem=str(error)))
            raise
        manifest, passport = snapshot.manifest or {}, Subject(snapshot).passport
        with_program = _choose_program(request, manifest, directory, notes.append)
        request = replace(request, node=with_program, recovery=manifest_defaults.apply(request.recovery, manifest))
        bench = Bench(request.node, directory, environ)
        rehearsal = Rehearsal(request, bench, snapshot)
        rehearsal.run()
        upgrade = None
        if request.new_program:
            upgrade = Comparison(request, bench, rehearsal.quorum).run(rehearsal.restorable, passport["seal_type"])
    checks = _complete(rehearsal, has_escrow=passport["seal_type"] != "shamir")
    trial = _make_trial(rehearsal, snapshot)
    if snapshot.replay:
        notes.append(f"The proof has used {snapshot.title}.")
    lacks_key = "authentication" in manifest and not snapshot.keyring.keys
    if recording and lacks_key and not trial["failed"]:
        # The record would lose its tag, and the earlier tests would no longer count.
        notes.append("assess_vault will not show this result, because the run has no log_key. Run it in the kit.")
    elif trial["passed"] or trial["failed"]:
        notes += _store(recording, trial)
    if place.host:
        notes.append(
            f"The isolated nodes ran on {place.host.name}, with that host's access to the store and to the seal. "
            "The kit's own access to the seal is not proven."
        )
    return {
        "format": FORMAT,
        "proven_at": format_utc(trial["ended_at"]),
        "cluster": manifest.get("cluster_name") or "",
        "snapshot": f"{snapshot.copy.store.label}/{snapshot.copy.entry.name}",
        "checks": [{"id": name, "title": TITLES[name], **check._asdict()} for name, check in checks.items()],
        "upgrade": upgrade.to_dict() if upgrade else None,
        "notes": [*snapshot.describe_skipped(), *map(str, snapshot.list_doubts()), *notes],
        "tampering": snapshot.tampering,
        "rejected": [one.entry.name for one in snapshot.rejected_copies if one.entry.name != snapshot.copy.entry.name],
        "wrong_shares": list(rehearsal.wrong_shares),
        "source": _describe_source(snapshot, started_at),
    }


def _choose_program(request: Request, manifest: Manifest, directory: Path, note: Callable[[str], None]) -> NodeOptions:
    """A disaster leaves only the kit's program, so that one comes first. Raises CustodesError without any."""
    name = choose_binary(request.node, manifest)
    stores, installed = request.recovery.stores, find_installed(name) or ""
    if program := fetch_saved_program(request.servers, manifest, stores, directory, installed, note):
        return replace(request.node, vault_binary=program)
    find_program(name)
    return request.node


def _describe_source(snapshot: FetchResult, started_at: float) -> Record:
    return {
        "name": snapshot.title,
        "taken_at": snapshot.to_dict()["taken_at"],
        "sha256": snapshot.to_dict()["sha256"],
        "age_seconds": round(max(0, started_at - snapshot.moment.timestamp()), 3),
        "seconds": round(time.time() - started_at, 3),
        "needs_key_shares": Subject(snapshot).is_shamir,
        "rejected": snapshot.rejected,
        "skipped_logs": passed_over.describe_logs(snapshot.to_dict()),
    }


def _complete(rehearsal: Rehearsal, *, has_escrow: bool) -> dict[str, Check]:
    """Return all checks that apply, in the order of the report."""
    without_node = Check(NOT_TESTED, "It needs a restored node.")
    missing = {SECRET: Check(NOT_TESTED, "It needs enough right key shares.")} if rehearsal.restorable else {}
    checks = {**dict.fromkeys(TITLES, without_node), **missing, **rehearsal.checks}
    return {name: check for name, check in checks.items() if has_escrow or name != ESCROW}


def _make_trial(rehearsal: Rehearsal, snapshot: FetchResult) -> Trial:
    """The trial has only the titles of the failed checks, because their details may quote the operator's input."""
    passed = [name for name, check in rehearsal.checks.items() if check.result == PROVEN]
    failed = [name for name, check in rehearsal.checks.items() if check.result == FAILED]
    was_attempted = rehearsal.has_tried or (SHARES in failed and Subject(snapshot).is_shamir)
    if was_attempted and not rehearsal.restorable and RESTORE not in failed:
        failed.append(RESTORE)
    problem = " ".join(f'The check "{TITLES[name]}" did not pass.' for name in failed)
    trial = make_trial(PROOF, time.time(), summarize_found(snapshot), passed=passed, failed=failed, problem=problem)
    if ESCROW in passed:
        trial["escrow"] = rehearsal.escrow
    return trial


def _store(stores: Sequence[Store], trial: Trial) -> list[str]:
    notes = []
    for store in stores:
        try:
            add_trial(store, trial, Keyring.of([store, *stores]))
        except CustodesError as error:
            reason = str(error)
            if isinstance(error, RefusedError):
                reason = (
                    "the key only reads. To store it, add -e vault_store_credentials=ask, and enter the agents' key."
                )
            notes.append(
                f"assess_vault will not show this result, because it was not stored in {store.label}: {reason}"
            )
    return notes
