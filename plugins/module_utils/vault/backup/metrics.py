# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Metrics of a backup for Prometheus."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from ...base.host.textfile import Family, render_gauges
from ...base.times import parse_time
from .audit_loss import read_record
from .capacity import limit_paths, read_leases, read_state_size
from .state import State
from .take import Upload

RESULTS = ("success", "failed", "flagged", "skipped")

_RUN_METRICS = {
    "last_success_timestamp_seconds": "Time of the last run that stored a verified snapshot in every required "
    "destination.",
    "last_run_timestamp_seconds": "End time of the last run, regardless of its result.",
    "rpo_seconds": "Recovery point objective: the maximum acceptable age of the last snapshot.",
    "duration_seconds": "Duration of the last run.",
    "size_bytes": "Size of the last verified snapshot.",
    "taken_timestamp_seconds": "Time of the last verified snapshot of this host.",
    "database_bytes": "Uncompressed size of the data in the last verified snapshot.",
    "data_free_bytes": "Free disk space in the data directory of this node at the last run.",
    "index": "Raft index of the last verified snapshot.",
    "keys": "Number of storage keys in the last verified snapshot.",
    "escrow_outdated": "Whether the last escrow snapshot is lost, or the root key or the recovery keys have changed.",
    "bucket_at_risk": "Whether a bucket grows without limit, or its lifecycle rules may remove what a recovery needs.",
    "kit_outdated": "Whether the recovery kit has another version or other nodes, or has lost a program or its record.",
    "state_unwritable": "Whether the state directory is missing, read-only or full.",
    "audit_devices_disabled": "Number of audit devices that were disabled, as of this host's last snapshot.",
}
_DESTINATION_METRICS = {
    "verified": "Whether the copy of the last snapshot in a destination was verified.",
    "destination_success": "Whether the last run succeeded in a destination.",
    "kept": "Number of snapshots in a destination.",
    "pruned": "Number of snapshots that the last run deleted from a destination.",
}


def describe_run(
    result: str, of_run: Mapping[str, Any], state: State, uploads: Sequence[Upload], ended: datetime, name: str
) -> str:
    """Return the content of the metrics file after a run. `of_run` has the values that `state` lacks. See `render`."""
    last_manifest = state.last_snapshot or {}
    counts = last_manifest.get("key_counts")
    audit = read_record(last_manifest)
    values = {
        "last_success_timestamp_seconds": state.last_success,
        "last_run_timestamp_seconds": ended.timestamp(),
        **of_run,
        "size_bytes": last_manifest.get("size"),
        "taken_timestamp_seconds": parse_time(last_manifest.get("taken_at")) or None,
        "database_bytes": read_state_size(last_manifest),
        "leases": read_leases(last_manifest),
        "index": last_manifest.get("index"),
        "product": last_manifest.get("product"),
        "version": last_manifest.get("vault_version"),
        "keys": None if counts is None else sum(counts.values()),
        "audit_devices_disabled": len(audit.disabled) if audit else None,
    }
    by_destination: list[tuple[str, Mapping[str, Any]]] = []
    for upload in uploads:
        stats: dict[str, Any] = {"kept": upload.kept, "previous_generations": upload.previous_generations}
        if result != "skipped":
            stats.update(verified=upload.verified, destination_success=upload.verified and not upload.prune_problem)
            stats.update(pruned=len(upload.pruned))
        by_destination.append((upload.label, stats))
    return render(result, values, by_destination, name)


def render(
    result: str, values: Mapping[str, Any], destinations: Sequence[tuple[str, Mapping[str, Any]]], vault: str = ""
) -> str:
    """Return the content of the metrics file.

    Args:
        result: one of RESULTS.
        values: a value for each key of _RUN_METRICS, and for ``leases``, ``product`` and ``version``.
            Values that are None or missing are omitted.
        destinations: label and values of each destination. The keys are those of _DESTINATION_METRICS, plus
            ``previous_generations``.
        vault: value of the label ``vault`` on every sample. If it is empty, there is no such label.
    """
    families: list[Family] = [(name, text, [({}, values.get(name))]) for name, text in _RUN_METRICS.items()]
    result_samples = [({"result": outcome}, int(outcome == result)) for outcome in RESULTS]
    result_help = "1 if the result label matches the outcome of the last run, otherwise 0."
    families.append(("last_run_result", result_help, result_samples))
    if values.get("product"):
        server = {"product": values["product"], "version": values.get("version") or ""}
        families.append(("server_info", "Product and version that created the last snapshot.", [(server, 1)]))
    if values.get("leases") is not None:
        leases = [({"lease_path": path}, count) for path, count in limit_paths(values["leases"]).items()]
        families.append(("leases", "Number of leases in the last verified snapshot.", leases))
    for name, text in _DESTINATION_METRICS.items():
        families.append((name, text, [({"destination": label}, stats.get(name)) for label, stats in destinations]))
    previous = [
        ({"destination": label, "oldest": snapshots[-1].name, "newest": snapshots[0].name}, len(snapshots))
        for label, stats in destinations
        for snapshots in stats.get("previous_generations", ())
    ]
    families.append(("with_previous_keys", "Number of snapshots that need previous key shares or seal keys.", previous))
    if vault:
        families = [(name, text, [({**x, "vault": vault}, y) for x, y in samples]) for name, text, samples in families]
    return render_gauges("vault_snapshot_", families)
