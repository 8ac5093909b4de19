# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain a failure after the restore, using the node logs and the snapshot's timestamp."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ....base.errors import Code
from ....base.times import format_time, parse_time
from ....vault_api.server_log import ADVICE
from ...snapshot.chosen import ChosenSnapshot, get_moment
from ...snapshot.manifest import known_dependencies
from ...snapshot.passport import get_passport
from .summary import RUNBOOK

POSSIBLE_CAUSES = (
    "Possible causes: an audit device cannot reach its directory, socket or syslog; the seal cannot use the snapshot's "
    "key; a disk is full; the nodes cannot reach each other; an audit stanza differs from that of the "
    "source cluster (OpenBao only)."
)
_LOGIN_RUNBOOK = "See docs/runbooks/disasters/vault-login-lost.md."


def explain_failure(
    problem: str, snapshot: ChosenSnapshot | None, logs: Sequence[Mapping[str, Any]], code: Code | None = None
) -> str:
    """Return the problem with its cause, if that is known.

    Args:
        problem: message of the task that failed.
        snapshot: the snapshot that was sent to the cluster, or None.
        logs: results of `search_log`, each with its host in ``item``. Empty if the cluster serves requests.
    """
    if snapshot and code is Code.REMOVED:
        return f"{REMOVED_BY_ORIGIN} Symptom: {problem}"
    if snapshot and code is Code.KEY_SHARE_REFUSED:
        return f"{problem} {explain_key_shares(snapshot)} {RUNBOOK}"
    if snapshot and code is Code.LOGIN_REFUSED:
        return (
            f"{problem} Also check the age of the login. The restored cluster knows only the credentials and policies "
            f"that existed at {describe_time(snapshot)}. If yours are newer, use older ones, or create a login from "
            f"the key shares with the playbook custodes.security_dr.recover_vault_login. {_LOGIN_RUNBOOK}"
        )
    if code is Code.LOGIN_REFUSED:
        return (
            f"{problem} A copy of the kit that cannot fetch its newest content may have only replaced logins. Then use "
            "a newer copy, set vault_recovery_auth to a login of your own, or create a login from the key shares with "
            f"the playbook custodes.security_dr.recover_vault_login. {_LOGIN_RUNBOOK}"
        )
    if snapshot and code in (Code.ADDRESS_REFUSED, Code.NEW_TOKEN_REFUSED):
        return (
            f"{problem} To get a token without the limits of that role, run the playbook "
            f"custodes.security_dr.recover_vault_login with vault_login_policies. {_LOGIN_RUNBOOK}"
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


REMOVED_BY_ORIGIN = (
    "A restored node leaves its cluster (status 530) if the source cluster is still running and the node can reach it. "
    "If the source cluster works, do not recover it. If you want a copy, block traffic from the new nodes to the "
    "source cluster. Then stop Vault on every new node, move its data aside, start Vault, and run the playbook again."
)


def describe_time(snapshot: ChosenSnapshot) -> str:
    """Return the time of a snapshot for a message, even if it is unknown."""
    taken_at = parse_time(get_moment(snapshot))
    return format_time(taken_at) if taken_at else "the time of the snapshot"


def explain_key_shares(snapshot: ChosenSnapshot) -> str:
    """Return a message that explains which key shares a snapshot needs."""
    passport = get_passport(snapshot)
    return snapshot.get("rekey") or (
        f"The snapshot needs {passport['threshold']} of the {passport['shares']} key shares that were valid at "
        f"{describe_time(snapshot)}. Possible causes: the cluster was rekeyed later, a share "
        "is mistyped, or a share belongs to another cluster."
    )


def audit_target(device: Mapping[str, str]) -> str:
    """Return the file, the address or the service to which an audit device of a manifest logs."""
    return device["file_path"] or device["address"] or device["type"]
