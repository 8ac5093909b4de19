# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain a failure after the restore, using the node logs and the snapshot's timestamp."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..base.errors import Code
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.manifest import known_dependencies
from ..vault.server_log import ADVICE
from .origin import REMOVED_BY_ORIGIN
from .report import RUNBOOK
from .risks import audit_target, describe_time, explain_key_shares

POSSIBLE_CAUSES = (
    "Possible causes: an audit device cannot reach its directory, socket or syslog; the seal cannot use the snapshot's "
    "key; a disk is full; the nodes cannot reach each other; an audit stanza differs from that of the "
    "source cluster (OpenBao only)."
)


def explain_failure(
    problem: str, snapshot: ChosenSnapshot | None, logs: Sequence[Mapping[str, Any]], code: Code | None = None
) -> str:
    """Return the problem with its cause, if that is known.

    Args:
        problem: message of the task that failed.
        snapshot: the snapshot that was sent to the cluster, or None.
        logs: results of vault_server_log_info, each with its host in ``item``. Empty if the cluster serves requests.
    """
    if snapshot and code is Code.REMOVED:
        return f"{REMOVED_BY_ORIGIN} Symptom: {problem}"
    if snapshot and code is Code.KEY_SHARE_REFUSED:
        return f"{problem} {explain_key_shares(snapshot)} {RUNBOOK}"
    if snapshot and code is Code.LOGIN_REFUSED:
        return (
            "The restored cluster knows only the credentials and policies that existed at "
            f"{describe_time(snapshot)}. Use an unexpired credential from before that "
            f"time, or create one from the key shares with the playbook custodes.security_dr.recover_vault_login. "
            f"See docs/runbooks/disasters/vault-login-lost.md. Symptom: {problem}"
        )
    if not logs or code is Code.MISSED_KEYS:
        return problem
    for cause in ADVICE:
        if log := next((log for log in logs if log.get("cause") == cause), None):
            return f"{cause} Log of {log['item']}: '{log['line']}'. Symptom: {problem} {RUNBOOK}"
    details = [
        f"Last error in the log of {log['item']}: '{log['line'] or 'none'}'."
        if "line" in log
        else f"The log of {log['item']} was not read: {log.get('msg') or 'set vault_recovery_log_command.'}"
        for log in logs
    ]
    if not snapshot:
        return " ".join([problem, *details])
    devices = known_dependencies(snapshot.get("manifest") or {})["audit_devices"]
    targets = [f"The audit device {device['path']} logs to {audit_target(device)}." for device in devices]
    return " ".join([problem, "The cause was not recognized.", *details, POSSIBLE_CAUSES, *targets, RUNBOOK])
