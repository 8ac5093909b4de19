# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that prove that a cluster works: read the canaries, issue credentials, and check the dependencies."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ....base.errors import Code, CustodesError, RecoveryError, VaultAuthError
from ....base.times import parse_timestamp
from ....vault_api.mounts.canaries import Reads, read_secrets
from ...snapshot.chosen import ChosenSnapshot
from ..engine.context import Context
from ..engine.facts import PostcheckResult
from ..engine.stored import Stored
from ..report.record import CANARY_STEP
from ..report.result import describe_service
from .postcheck import check_cluster


@dataclass
class Findings(Stored):
    """The results of this run that `postcheck` reports.

    Attributes:
        canary_code: the `errors.Code` of the first canary that was not readable.
        unchecked: subjects that the steps before it could not check.
        unlisted_devices: the audit devices that `postcheck` has found, and that no host has checked before the restore.
    """

    canary_code: str | None = None
    unchecked: list[str] = field(default_factory=list)
    unlisted_devices: list[dict[str, str]] = field(default_factory=list)


def read_canaries(context: Context) -> None:
    """Read every canary on every node, and record the result."""
    record_reads(context, read_everywhere(context))


def read_everywhere(context: Context, old_token: str | None = None) -> Reads:
    """Read every canary on every node. A node that accepts `old_token` serves outdated data. Raises VaultError."""
    settings = context.settings
    namespace = settings.canary_namespace
    try:
        return read_secrets(
            context.session, context.nodes, settings.canaries, namespace, settings.wait_timeout, True, old_token
        )
    except VaultAuthError as error:
        raise VaultAuthError(
            f"{error} Vault serves the recovered data, but no canary was read. Correct vault_recovery_auth and run the "
            "playbook again: it continues with the canaries."
        ).with_code(error.cause) from error


def record_reads(context: Context, reads: Reads) -> None:
    """Fail if a node serves outdated data. Otherwise record the reads, which `postcheck` judges."""
    if reads.stale_nodes:
        raise RecoveryError(
            f"The recovery is not complete: {' '.join(reads.stale_nodes)} Stop Vault on all nodes, then start it on "
            "all nodes. Do not delete their data. Then run the playbook again: it continues with the canaries."
        )
    context.journal.get(Findings).canary_code = _get_code(reads)
    context.record(CANARY_STEP, {"secrets": _describe(context, reads)})
    if all(secret["readable"] for secret in context.state["secrets"]):
        context.say([f"{_describe_service(context)}."])


def _describe_service(context: Context) -> str:
    state = context.state
    readable_at = state.get("readable_at")
    return describe_service(
        state.get("product") or "Vault",
        parse_timestamp(readable_at) if readable_at else None,
        has_temporary_certificates=bool(state.get("rebuild", {}).get("temporary_ca")),
    )


def _describe(context: Context, reads: Reads) -> list[dict[str, Any]]:
    """Return the reads for the journal. A problem quotes the server, which may repeat the token."""
    return context.clean(
        [{**one, "problem": one["problem"] and context.hide(one["problem"])} for one in reads.describe()]
    )


def _get_code(reads: Reads) -> str | None:
    return next((check.code.value for _node, check in reads.checks if check.code), None)


def issue_credentials(context: Context) -> None:
    """Request test credentials from every dynamic canary, and revoke them."""
    settings = context.settings
    reads = read_secrets(context.session, [], settings.dynamic_canaries, settings.canary_namespace)
    findings = context.journal.get(Findings)
    findings.canary_code = findings.canary_code or _get_code(reads)
    secrets = [*context.state["secrets"], *_describe(context, reads)]
    context.record("Issue the dynamic canaries", {"secrets": secrets})


def postcheck(context: Context) -> None:
    """Find the parts of the cluster that do not work, and fail if a canary was not readable."""
    findings = context.journal.get(Findings)
    found = _check_dependencies(context)
    found["unchecked"] = [*findings.unchecked, *found["unchecked"]]
    generate_root_enabled = context.settings.generate_root_enabled
    context.record("Check the dependencies", {"generate_root_enabled": generate_root_enabled, "postcheck": found})
    unreadable = [str(secret["problem"]) for secret in context.state["secrets"] if not secret["readable"]]
    if unreadable:
        problems = " ".join([*unreadable, *found["problems"]])
        error = RecoveryError(f"Vault serves the recovered data, but not every canary is readable: {problems}")
        raise error.with_code(Code(findings.canary_code) if findings.canary_code else None)


def _check_dependencies(context: Context) -> PostcheckResult:
    state = context.state
    snapshot = state.get("snapshot") or ChosenSnapshot()
    # The nodes of a drill or a rehearsal must not reach the databases.
    databases = context.takes_over is not False
    try:
        with context.session() as client:
            found = check_cluster(client, context.nodes, snapshot, state["started_at"], databases=databases)
    except CustodesError as error:
        found = {"problems": [], "leases": [], "unchecked": [f"all dependencies: {context.hide(error)}"]}
    found = context.clean(found)
    context.journal.get(Findings).unlisted_devices = found.get("unlisted_devices", [])
    return {
        "problems": [context.hide(problem) for problem in found["problems"]],
        "fixes": found.get("fixes", []),
        "limits": [context.hide(subject) for subject in found.get("limits", ())],
        "leases": found["leases"],
        "static_roles": found.get("static_roles", []),
        "unchecked": [context.hide(subject) for subject in found["unchecked"]],
    }
