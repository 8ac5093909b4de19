# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the new root sign, after the hosts trust it and the servers have accepted its clients."""

from __future__ import annotations

import socket
from collections.abc import Collection, Mapping, Sequence
from enum import Enum
from functools import partial

from ...base.errors import CaError
from ...base.text import join_names
from ...report.model import Fix, Level, Report
from ...report.model import Verdict as Headline
from ..endpoints import Endpoint
from ..users.found import Listener
from ..vault_pki import VaultPki
from . import hosts, intermediates, servers
from .answers import TIMEOUT
from .ca_files import CaFiles, Keeper
from .family import Family, is_root
from .run import Run
from .trial_certificates import Pairs, check_roles, issue_pairs
from .user_report import offer_files
from .verifiers import Finding, Proof, Server, Verdict


class Stage(Enum):
    """The progress of the run, as an error describes it."""

    TRUSTED = (
        "The trust stores have the new root. This run has not activated it, and has reissued no certificate. If the CA "
        "already signs with it, after a rebuild or an earlier run, pause automatic renewals."
    )
    ACTIVE = "The CA signs with the new root, but this run has reissued no certificate. Pause automatic renewals."
    FIRST_BATCH = "The first hosts have new certificates. The remaining hosts keep theirs."
    REISSUED = "The CA signs with the new root, and the certificates were reissued. Clients may be rejected now."


def check_verifiers(run: Run, stage: Stage, accepted_old: Collection[str] = ()) -> list[Finding]:
    """Return the finding of each server that asks for a client certificate. Raises CaError if one rejects a client."""
    rotation, cas = run.rotation, run.read_cas()

    def issue() -> Pairs:
        return issue_pairs(run.vault, rotation, cas) if run.vault else Pairs([], "Only Vault issues them.")

    findings = Proof(rotation, issue, accepted_old).run(_list_servers(run), rotation.settings.wait)
    if rejecting := [finding for finding in findings if finding.verdict is Verdict.REJECTS]:
        headline = Headline("STOPPED, because servers would reject clients.", Level.BAD)
        run.terminal.show_result(Report(headline.text, headline, next_steps=_advise(run, rejecting)))
        raise CaError(
            f"Cannot continue with the new root: {' '.join(describe(rejecting))} {stage.value} Follow the steps above, "
            "or add each server's file of client CAs to trust_store_bundles. Then run the playbook again."
        )
    return [finding for finding in findings if finding.verdict is not Verdict.UNCONCERNED]


def describe(findings: Sequence[Finding]) -> list[str]:
    """Return one sentence for the servers with the same evidence."""
    labels: dict[str, list[str]] = {}
    for finding in findings:
        labels.setdefault(finding.evidence, []).append(finding.server.label)
    return [f"{join_names(names)}: the server {evidence}." for evidence, names in labels.items()]


def _list_servers(run: Run) -> list[Server]:
    found = []
    for host in run.hosts:
        for listener in (listener for listener in host.found.listeners if listener.asks_clients):
            endpoint = Endpoint(listener.address, listener.port, listener.server_name or None)
            label = servers.label_listener(host.name, listener)
            found.append(Server(label, endpoint, run.route(host.name, listener), listener.service))
    for endpoint in run.rotation.endpoints:
        connect = partial(socket.create_connection, (endpoint.host, endpoint.port), TIMEOUT)
        name = f" ({endpoint.server_name})" if endpoint.server_name else ""
        # Only an exact entry leaves out a server that the operator has listed.
        if endpoint.name not in run.rotation.settings.leave_out:
            found.append(Server(f"{endpoint.name}{name}", endpoint, connect))
    return found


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
        check_roles(run.vault, rotation, [ca for ca in cas if not intermediates.is_left_out(rotation, ca)])
    if rotation.has_activate_tasks:
        check_verifiers(run, Stage.ACTIVE)


def check_batch(run: Run, listeners: Mapping[str, Sequence[Listener]]) -> None:
    """Record the renewal of a batch, whose `listeners` have been read again. Raises CaError if clients reject one."""
    rotation = run.rotation
    problems = servers.list_rejected(rotation, list(listeners)[-1])
    for host in (host for host in run.hosts if host.name in listeners):
        problems += servers.list_broken(rotation, host, listeners[host.name])
    for name in listeners:
        hosts.record_reissue(rotation, name, is_done=not problems)
    if problems:
        raise CaError(
            f"Clients reject these servers after the renewal: {' '.join(problems)} The remaining hosts keep their "
            "certificates. Check which root the CA signs with, and which chain the renewal installs. Then run the "
            "playbook again, which renews these hosts again."
        )
