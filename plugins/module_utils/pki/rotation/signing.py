# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the new root sign, after the hosts trust it and the servers have accepted its clients."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum

from ...base.errors import CaError
from ...base.text import join_names
from ...report.model import Fix, Level, OpenPoint, Report
from ...report.model import Verdict as Headline
from ...report.risks import Risk
from ..vault_pki import VaultPki
from . import intermediates, servers
from .ca_files import CaFiles, Keeper
from .family import Family, is_root
from .run import Run
from .trial_certificates import Pairs, check_roles, issue_pairs
from .user_report import describe_users, offer_files
from .users import Handling, Remedy, list_clients
from .verifiers import Finding, Proof, Verdict

TEST_YOURSELF = Fix("Repair that, or test the server yourself and add it to ca_rotation_leave_out.")


class Stage(Enum):
    """The progress of the run, as an error describes it."""

    TRUSTED = (
        "The trust stores have the new root. This run has not activated it, and has reissued no certificate. If the CA "
        "already signs with it, after a rebuild or an earlier run, pause automatic renewals."
    )
    ACTIVE = "The CA signs with the new root, but this run has reissued no certificate. Pause automatic renewals."
    REISSUED = "The CA signs with the new root, and the certificates were reissued. Clients may be rejected now."


def check_verifiers(run: Run, stage: Stage) -> list[Finding]:
    """Return the finding of each server that asks for a client certificate. Raises CaError if one rejects a client."""
    rotation, cas = run.rotation, run.read_cas()

    def issue() -> Pairs:
        return issue_pairs(run.vault, rotation, cas) if run.vault else Pairs([], "Only Vault issues them.")

    health = run.vault.everywhere.status("sys/health")[1] if run.vault else {}
    proof = Proof(rotation, issue, cluster_id=str(health.get("cluster_id") or ""))
    findings = proof.run(servers.list_verifiers(run), rotation.settings.wait)
    if rejecting := [finding for finding in findings if finding.verdict is Verdict.REJECTS]:
        headline = Headline("STOPPED, because servers would reject clients.", Level.BAD)
        steps = [OpenPoint(step.advice, Fix(command=step.command)) for step in _advise(run, rejecting)]
        run.terminal.show_result(Report(headline.text, headline, remarks=steps))
        raise CaError(
            f"Cannot continue with the new root: {' '.join(describe(rejecting))} {stage.value} Follow the steps above, "
            "or add each server's file of client CAs to trust_store_bundles. Then run the playbook again."
        )
    return [finding for finding in findings if finding.verdict is not Verdict.UNCONCERNED]


def require_tested(run: Run, findings: Sequence[Finding]) -> None:
    """Raise RiskError if a server may reject the clients of the new root. After a loss, that root already signs."""
    untested = [finding for finding in findings if finding.is_open]
    if untested and not run.rotation.is_recovery:
        text = f"These open users may reject the clients of the new root. {' '.join(describe(untested))}"
        risks = [Risk(f"open_users:{one.server.label}", text, TEST_YOURSELF) for one in untested]
        run.require(risks, Stage.TRUSTED.value)


def describe(findings: Sequence[Finding]) -> list[str]:
    """Return one sentence for the servers with the same evidence."""
    labels: dict[str, list[str]] = {}
    for finding in findings:
        labels.setdefault(finding.evidence, []).append(finding.server.label)
    return [f"{join_names(names)}: the server {evidence}." for evidence, names in labels.items()]


def _advise(run: Run, rejecting: Sequence[Finding]) -> list[Fix]:
    services = {finding.server.service for finding in rejecting} - {""}
    paths = []
    for host in run.places:
        files = CaFiles(run.rotation, host)
        for file in (file for file in files.files if not files.is_selected(file)):
            keeper = files.find_keeper(file)
            lacks_root = keeper is Keeper.NOBODY and files.can_follow(file)
            lacks_reload = keeper in (Keeper.TRUST_ROLE, Keeper.ALREADY_DONE) and services.intersection(file.services)
            paths += [file.path] if lacks_root or lacks_reload else []
    manual = Fix(
        f"If its files have the new CAs and their CRLs, restart {join_names(sorted(services)) or 'the server'}: some "
        "servers, such as Vault, read their client CAs only at their start. If a server needs no client of this CA, "
        "add its HOST:PORT to ca_rotation_leave_out."
    )
    return [offer_files(run.rotation, paths), manual] if paths else [manual]


def require_restarts(run: Run) -> None:
    """Raise RiskError if a client that the run must not restart is older than its roots."""
    clients = list_clients(run.rotation, run.hosts)
    if stale := [one for one in clients if one.handling is Handling.OPEN and one.remedy is Remedy.OWN_RESTART]:
        text = (
            f"These services connect to a server of this CA, and are older than their roots: {describe_users(stale)}. "
            "The new certificates can cut them off."
        )
        advice = (
            "Their hosts have the new root now. Restart them, a Vault one node at a time, and run the playbook again. "
            "Add a service that reads its roots for each connection to ca_rotation_leave_out."
        )
        risks = [Risk(f"stale_clients:{one.place}:{one.subject}", text, Fix(advice)) for one in stale]
        run.require(risks, Stage.TRUSTED.value)


def activate(run: Run) -> bool:
    """Let the new root and the new intermediates sign in Vault. Return whether anything changed."""
    rotation = run.rotation
    if run.vault is None:
        return False
    cas, mount = run.read_cas(), rotation.settings.mount
    is_changed = intermediates.activate(run.vault, rotation, cas)
    path, new_cas = run.vault.namespace + mount.strip("/"), Family(rotation).new_cas
    defaults = [ca.certificate for ca in run.read_cas() if ca.mount == path and ca.is_default]
    # The root's mount may also have the intermediate, which then stays the default.
    has_new_intermediate = any(pem in new_cas and not is_root(pem) for pem in defaults)
    if not rotation.is_recovery and not has_new_intermediate:
        is_changed |= VaultPki(run.vault.client.request, mount).activate(rotation.settings.new)
    return is_changed


def check_signing(run: Run) -> None:
    """Raise CaError unless the CA signs with the new root, in a way that the servers accept."""
    rotation = run.rotation
    if run.vault:
        cas = run.read_cas()
        for old, new in intermediates.list_pairs(rotation, cas):
            run.vault.open_mount(new.mount).pass_on_settings(old.issuer, new.issuer)
        check_roles(run.vault, rotation, [ca for ca in cas if not intermediates.is_left_out(rotation, ca)])
    if rotation.has_activate_tasks:
        check_verifiers(run, Stage.ACTIVE)
