# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Readings of a recovery record that its report, its metrics and the plans share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ....base.host import textfile
from ....report.charts import duration
from ...catalog import passed_over
from .record import RECOVERED, RecoveryRecord

BEGIN_RESTORE = "Begin the restore"
RUNBOOK = "See docs/runbooks/disasters/vault-restore-problems.md."


def render_metrics(record: RecoveryRecord, finished_at: float) -> str:
    """Return the metrics of a recovery record in the Prometheus text format. `finished_at` is a Unix time."""
    # The node distinguishes the files of several clusters on one controller.
    labels = {"result": record["status"], "node": min(record["nodes"], default="")}
    family = ("last_run_timestamp_seconds", "End of the last recovery.", [(labels, finished_at)])
    return textfile.render_gauges("custodes_recovery_", [family])


def is_lossless(record: RecoveryRecord) -> bool:
    """Return whether the record is that of a planned failover or failback, which has no lost window."""
    return bool(record.get("failover", {}).get("planned"))


def name_data(snapshot: Mapping[str, Any]) -> str:
    """Return the noun for a sentence about the data's age. After a replay, the data is newer than the snapshot."""
    return "replayed state" if snapshot.get("replay") else "snapshot"


def describe_dropped(snapshot: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the rows about the leases that a chosen or a recorded snapshot lacks."""
    dropped = snapshot.get("dropped_leases")
    if not dropped:
        return []
    leases = ", ".join(f"{count} at {path}" for path, count in dropped["leases"].items())
    if not dropped["tokens"]:
        return [("Leases left out", leases)]
    children, secrets = dropped["child_tokens"], dropped["secret_leases"]
    return [
        ("Leases left out", leases),
        ("Tokens left out", f"{dropped['tokens']}. They and their batch tokens are invalid. New logins work."),
        ("Their child tokens", f"{children}. They stay valid and renewable without a parent, and keep their leases."),
        ("Their dynamic secrets", f"{secrets}. Their expiry, auth/token/tidy or sys/leases/tidy revokes them."),
    ]


def describe_age(seconds: float | None) -> str:
    """Return an age as text, such as ``5.0 s ago``. A wrong clock can make it negative."""
    if seconds is None:
        return "at an unknown time"
    return f"{duration(-seconds)} in the future" if seconds < 0 else f"{duration(seconds)} ago"


def get_objective(record: RecoveryRecord, name: str) -> tuple[float | None, float | None, bool | None]:
    """Return the measured seconds, the limit, and whether the objective (``rto`` or ``rpo``) was met."""
    if name == "rto":
        return record["rto_seconds"], record["rto_objective_seconds"], record["rto_met"]
    return record["rpo_seconds"], record["rpo_objective_seconds"], record["rpo_met"]


def verdict(record: RecoveryRecord, name: str) -> str:
    """Return text that says whether an objective (``rto`` or ``rpo``) was met. All report formats use this text."""
    measured, _limit, met = get_objective(record, name)
    if name == "rto" and "clients" in record and measured is None:
        return f"{'missed' if met is False else 'not met yet'}: no client was shown to work"
    if name == "rto" and awaits_certificates(record):
        return f"{'missed' if met is False else 'not met yet'}: clients reject the certificates"
    if met and name == "rpo" and lacks_newer_data(record):
        return "within it, but not the newest data"
    if met is not None:
        return "met" if met else "missed" if measured is not None else "missed, not readable yet"
    snapshot = record["snapshot"]
    if name == "rto" or not snapshot["path"]:
        return "not measured"
    if measured is None:
        return "not known: the clocks differ" if snapshot["taken_at"] else "not known"
    if record["rpo_objective_seconds"] is None:
        return "no objective"
    if "replay" in snapshot and record["restore"] == "done":
        return "not known: the time includes the outage"
    return "not restored"


def awaits_certificates(record: RecoveryRecord) -> bool:
    """Return whether the cluster is recovered, but its clients cannot connect."""
    # A load balancer that ends TLS may accept the temporary certificates.
    has_working_clients = record.get("clients", {}).get("served_at")
    return record["status"] == RECOVERED and bool(record.get("has_temporary_certificates")) and not has_working_clients


def lacks_newer_data(record: RecoveryRecord) -> bool:
    """Return whether a store is known to have wanted writes that the recovery has left behind."""
    is_dated = any(one["until"] for one in passed_over.list_left_behind(record["snapshot"]))
    return is_dated or bool(record.get("moved_to"))


def has_replaced_other_keys(record: RecoveryRecord) -> bool:
    """Return whether the data that the snapshot has replaced had other keys."""
    return any(step["detail"].get("has_other_keys") for step in record["steps"])


def has_earlier_shares(record: RecoveryRecord) -> bool:
    """Return whether the restore is known to have made earlier key shares valid again."""
    is_restored = record["status"] == RECOVERED or record["restore"] == "done"
    has_other_keys = record["snapshot"].get("is_before_rekey") or has_replaced_other_keys(record)
    return is_restored and bool(has_other_keys)


def get_detail(record: RecoveryRecord, step_name: str, name: str) -> Any:
    """Return a detail of the last step with this name, or None."""
    return next((step["detail"].get(name) for step in reversed(record["steps"]) if step["name"] == step_name), None)
