# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove the newest snapshot, the kit and the key shares, and optionally a new server program."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from typing import Any

from ...backup.fetch import LATEST
from ...backup.last_proof import LastProof, identify_keys, write_last_proof
from ...base.errors import CustodesError, RestoredNodeError
from ...base.times import format_utc
from ..node import choose_binary, download, find_program
from ..sandbox import find_obstacle
from ..workspace import workspace
from .bench import Bench, Request, Subject
from .checks import ESCROW, FAILED, NOT_TESTED, PROVEN, RESTORE, SECRET, TITLES, Check
from .rehearsal import Rehearsal
from .upgrade import BREAKS, Comparison

FORMAT = 1
Record = dict[str, Any]
"""See docs/guides/proof.md."""


def prove(request: Request, environ: Mapping[str, str], *, stores_result: bool = True) -> Record:
    """Return the record. No request reaches the cluster. Raises CustodesError if no check can run."""
    if not request.node.isolation_ensured_by and (obstacle := find_obstacle()):
        raise RestoredNodeError(f"Cannot isolate a node on this machine: {obstacle}. Nothing was started.")
    if request.new_program:
        find_program(request.new_program)
    with workspace(request.node.directory) as directory:
        snapshot = download(request.stores, LATEST, directory)
        manifest, passport = snapshot.manifest or {}, Subject(snapshot).passport
        find_program(choose_binary(request.node, manifest))
        bench = Bench(request.node, directory, environ)
        rehearsal = Rehearsal(request, bench, snapshot)
        rehearsal.run()
        upgrade = None
        if request.new_program:
            upgrade = Comparison(request, bench, rehearsal.quorum).run(rehearsal.restorable, passport["seal_type"])
    checks = _complete(rehearsal, has_escrow=passport["seal_type"] != "shamir")
    proof: LastProof = {
        "proven_at": format_utc(time.time()),
        "snapshot": snapshot.copy.entry.name,
        "keys": identify_keys(passport),
        "checks": {name: check.result for name, check in checks.items()},
    }
    notes = [f"{one['name']} is newer, but a recovery skips it: {one['problem']}" for one in snapshot.rejected]
    if stores_result and rehearsal.restorable:
        notes += _store(request, proof)
    return {
        "format": FORMAT,
        "proven_at": proof["proven_at"],
        "cluster": manifest.get("cluster_name") or "",
        "snapshot": f"{snapshot.copy.store.label}/{proof['snapshot']}",
        "checks": [{"id": name, "title": TITLES[name], **check._asdict()} for name, check in checks.items()],
        "upgrade": upgrade.to_dict() if upgrade else None,
        "notes": [*snapshot.warnings, *notes],
    }


def _complete(rehearsal: Rehearsal, *, has_escrow: bool) -> dict[str, Check]:
    """Return all checks that apply, in the order of the report."""
    without_node = Check(NOT_TESTED, "It needs a restored node.")
    missing = {SECRET: Check(NOT_TESTED, "It needs enough right key shares.")} if rehearsal.restorable else {}
    checks = {**dict.fromkeys(TITLES, without_node), **missing, **rehearsal.checks}
    return {name: check for name, check in checks.items() if has_escrow or name != ESCROW}


def _store(request: Request, proof: LastProof) -> Iterator[str]:
    for store in request.stores:
        try:
            write_last_proof(store, proof)
        except CustodesError as error:
            yield f"assess_vault will not show this proof, because it was not stored in {store.label}: {error}"


def find_failure(record: Record) -> str:
    """Return why the run fails, or ""."""
    results = {check["id"]: check["result"] for check in record["checks"]}
    if failed := [check["detail"] for check in record["checks"] if check["result"] == FAILED]:
        return f"The proof has failed. {' '.join(failed)}"
    if PROVEN not in (results[RESTORE], results.get(ESCROW)):
        return "Nothing is proven, because no node has restored the snapshot. The table above says what is missing."
    upgrade = record["upgrade"]
    return "The new program would break the cluster." if upgrade and upgrade["verdict"] == BREAKS else ""
