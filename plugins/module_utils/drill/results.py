# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert the task results of a drill part to an entry in the drill record.

All times are from the controller's clock.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ..report.model import Note, OpenPoint, Remark
from ..vault.catalog import passed_over
from ..vault.recovery.report.record import RecoveryRecord

Result = dict[str, Any]
"""Measured value, measurements and evidence of a drill part."""


def vault_result(record: RecoveryRecord, file: str, attempts: int) -> Result:
    """Return the result of a Vault recovery.

    Args:
        record: the recovery record.
        file: path to the recovery record.
        attempts: number of failed attempts to connect from the DR cluster to production.
    """
    snapshot, canaries = record["snapshot"], record["secrets"]
    readable = sum(bool(canary["readable"]) for canary in canaries)
    measured = {name: record[name] for name in ("rto_seconds", "rpo_seconds") if record[name] is not None}
    if (test := snapshot.get("restore_test")) and test["result"] == "passed":
        measured["restore_test_seconds"] = test["seconds"]
    taken_at = snapshot["taken_at"] or "unknown age"
    if replay := snapshot.get("replay"):
        taken_at += f" with the log until {replay['recovered_to']}"
    return {
        "measured": record["rto_seconds"],
        "measurements": measured,
        "evidence": [
            f"snapshot {os.path.basename(str(snapshot['path']))} of {taken_at}, SHA-256 {snapshot['sha256']}",
            f"{readable} of {len(canaries)} canary reads succeeded",
            f"{attempts} connection attempts from the DR cluster to production, all failed as required",
            *(f"not checked: {subject}" for subject in record.get("postcheck", {}).get("unchecked", ())),
            f"recovery record {os.path.basename(file)}",
        ],
    }


def iter_vault_findings(record: RecoveryRecord) -> Iterator[Remark]:
    """Yield the findings of a Vault recovery. Expired leases and sealed namespaces are normal in a drill."""
    for rejection in record["rejected_snapshots"]:
        yield OpenPoint(f"Snapshot {os.path.basename(rejection['path'])} cannot be used: {rejection['problem']}")
    yield from map(OpenPoint, passed_over.describe_logs(record["snapshot"]))
    for action in record.get("required_actions", ()):
        if "audit device" in action:
            # The DR cluster must not reach production, where the socket of a healthy device can be.
            yield Note(action)
        elif "plugin" in action or "was tampered with" in action:
            yield OpenPoint(action)


def logs_result(markers: Sequence[Mapping[str, Any]], searches: Sequence[Mapping[str, Any]], backend: str) -> Result:
    """Return the result of the log delivery check.

    Args:
        markers: the marker line logged on each host.
        searches: the search results for these lines, in the same order.
        backend: name of the log backend that was searched.
    """
    ages = [result["backends"][backend]["age"] for result in searches]
    return {
        "measured": max(ages),
        "evidence": [
            f"{marker['item']}: {marker['marker']} in {backend} after {age:g} s" for marker, age in zip(markers, ages)
        ],
    }


def certificates_result(
    before: Sequence[Mapping[str, Any]],
    failed_renewal: Mapping[str, Any],
    renewed: Sequence[Mapping[str, Any]],
    seconds: float,
) -> Result:
    """Return the result of the certificate renewal.

    Args:
        before: certificates of the endpoints while the CA was unavailable.
        failed_renewal: result of the renewal command, or of the Certificate, while the CA was unavailable.
        renewed: the served certificates that the CA issued after its recovery.
        seconds: time from CA recovery until the new certificate is served.
    """
    cause = f" with status {failed_renewal['rc']}" if "rc" in failed_renewal else f": {failed_renewal['problem']}"
    new_certificates = {
        f"new serial {entry['serial']} from {entry['issuer']}, valid from {entry['not_before']}, "
        f"root SHA-256 {entry['anchor']['fingerprint_sha256']}"
        for entry in renewed
    }
    return {
        "measured": round(seconds, 3),
        "evidence": [
            f"{len(before)} endpoints valid while the CA was unavailable",
            f"renewal without the CA failed{cause}",
            *sorted(new_certificates),
        ],
    }


def alert_result(since: float, delivery: Mapping[str, Any], description: str) -> Result:
    """Return the result of an alert that arrived at its receiver.

    Args:
        since: time when the alert condition began, in seconds since the Unix epoch.
        delivery: result of the alert_receiver_info module.
        description: name of the alert for the evidence.
    """
    return {
        "measured": round(delivery["arrived_at"] - since, 3),
        "evidence": [f"{description}: {delivery['alert_id']}"],
    }
