# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the new servers temporary certificates, and replace them with those of the team's command or PKI."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ....base.disk.files import new_file
from ....formats.pem import split_certificates
from ....net.addresses import is_address
from ....pki.node_certificates import (
    check_client_name,
    list_client_names,
    list_shared_names,
    read_key_type,
    read_system_bundle,
)
from ....pki.own_pki import Refusal, sign_node
from ....report.commands import format_playbook
from ..engine.context import Context
from ..engine.operations import list_problems, on_hosts
from ..engine.run import Operation
from ..report.record import CERTIFICATE_STEP
from .certificate_command import sign_by_command
from .certificates import issue_temporary
from .clients import get_address
from .progress import RebuildRun
from .questions import get_pki_token

CA_FILE = "nodes-ca.pem"
_DNS_NAME = re.compile(r"(?:\*\.)?[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)*")
_OWN_FILES = (
    "-e 'vault_server_tls_cert=DIR/{{inventory_hostname}}.pem vault_server_tls_key=DIR/{{inventory_hostname}}.key'"
)


def describe_key(context: Context, host: str) -> dict[str, Any]:
    """Return the type of the key that a host creates and the names that it requests, or {} if it needs no key."""
    progress = context.journal.get(RebuildRun)
    if host not in progress.list_uncertified():
        return {}
    plan = progress.plans[host]
    old = _list_old_certificates(progress)
    # Clients may verify the name of a load balancer.
    optional = [host, *list_shared_names(old, plan["old_names"]), progress.reports[host]["survey"]["ip"]]
    # The name of a single node counts as its own, but it moves to the new node with the clients.
    front = list_client_names(get_address(context.settings), old)
    return {
        "type": read_key_type(plan["server"]["tls"][0]["old_certificate"]),
        "names": list(filter(None, [*plan["server"]["names"], context.settings.tls_server_name, *front])),
        "optional_names": [name for name in optional if is_address(name) or _DNS_NAME.fullmatch(name)],
    }


def _list_old_certificates(progress: RebuildRun) -> list[str]:
    old = [server["tls"][0]["old_certificate"] for server in progress.servers.values() if server["tls"]]
    # A configuration snapshot lacks a certificate whose file has its key too.
    return list(filter(None, old))


def check_given(context: Context) -> None:
    """Raise TlsError if the clients would reject a certificate that the operator has brought."""
    progress = context.journal.get(RebuildRun)
    names = [*progress.addresses, *progress.addresses.values()]
    names += [address for report in progress.reports.values() for address in report["survey"]["addresses"]]
    for chain in filter(None, (progress.reports[host]["chain"] for host in progress.plans)):
        check_client_name(get_address(context.settings), chain, _list_old_certificates(progress), names)


def issue(context: Context, requests: Mapping[str, list[str]]) -> None:
    """Sign the first request of each host with a temporary CA, and let the controller trust the nodes."""
    facts = context.state["rebuild"]
    facts["requests"] = dict(requests)
    facts["chains"], facts["temporary_ca"], facts["actions"] = {}, "", []
    if requests:
        issued = issue_temporary({host: choices[0] for host, choices in requests.items()})
        facts["chains"], facts["temporary_ca"] = issued["chains"], issued["ca"]
    trust(context, _list_roots(context) if requests else "")


def describe_certificate(context: Context, host: str) -> dict[str, str]:
    """Return the certificate with which a host starts, and the roots of all hosts."""
    chain = context.journal.get(RebuildRun).reports[host]["chain"] or context.state["rebuild"]["chains"].get(host, "")
    return {"chain": chain, "ca": _list_roots(context)}


def _list_roots(context: Context) -> str:
    reports = context.journal.get(RebuildRun).reports.values()
    return "".join(report["root"] for report in reports) + context.state["rebuild"]["temporary_ca"]


def _get_known_cas(context: Context) -> str:
    return "".join(report["ca"] for report in context.journal.get(RebuildRun).reports.values())


def trust(context: Context, roots: str) -> None:
    """Verify the nodes with the known CAs and these roots from now on. Without any, use the system's CAs."""
    certificates = dict.fromkeys(split_certificates(_get_known_cas(context) + roots))
    with new_file(context.directory / CA_FILE) as file:
        file.write("".join(certificates).encode())
    context.state["rebuild"]["ca_file"] = CA_FILE if certificates else ""
    context.use_facts()


def sign(context: Context) -> None:
    """Let the team's command or the restored cluster sign. The data is readable, so a refusal fails no step."""
    progress, token = context.journal.get(RebuildRun), get_pki_token(context)
    # A rehearsal must not get certificates with production's names from production's CA.
    command = context.settings.certificate_command if context.takes_over else ""
    trusted = _get_known_cas(context) or read_system_bundle()
    signed = {}
    for host, requests in context.state["rebuild"]["requests"].items():
        if command:
            result = sign_by_command(command, host, requests, trusted)
        elif progress.own_pki and token:
            result = sign_node(context.client(context.nodes[0], token), progress.own_pki, requests, trusted)
        else:
            _require_action(context, "")
            return
        if isinstance(result, Refusal):
            _require_action(context, f"Cannot get a certificate for {host}: {result.reason}")
            return
        signed[host] = {"chain": result.chain, "ca": result.ca}
        progress.expiries.append(result.expires_at)
    progress.signed = signed
    # A killed run can leave the nodes with certificates of both CAs.
    trust(context, _list_roots(context) + "".join(one["ca"] for one in signed.values()))


def request_replacement(context: Context) -> list[Operation]:
    """Ask the hosts to load the signed certificates."""
    progress = context.journal.get(RebuildRun)
    operations = []
    for host, certificate in progress.signed.items():
        url = progress.plans[host]["api_url"]
        operations += on_hosts(context, [host], "replace_certificate", url=url, **certificate)
    return operations


def note_replacement(context: Context) -> None:
    """Stop trusting the temporary CA, unless a node still needs it."""
    if problems := list_problems(context.answers):
        _require_action(context, problems)
        return
    issue(context, {})
    expires_at = min(context.journal.get(RebuildRun).expiries)
    # No client could read before.
    context.record(CERTIFICATE_STEP, {"secrets": context.state["secrets"], "readable_at": None}, expires_at=expires_at)
    context.say(["The nodes have their real certificates now."])


def _require_action(context: Context, problem: str) -> None:
    inventory = () if context.takes_over else context.settings.inventories
    command = format_playbook("install_vault_certificates", inventory, is_in_kit=True)
    has_command = bool(context.takes_over and context.settings.certificate_command)
    has_own_pki = bool(context.journal.get(RebuildRun).own_pki) and not has_command
    files = "" if has_own_pki or has_command else f" {_OWN_FILES}"
    sentences = [
        f"Clients reject the nodes, whose certificates are from the temporary CA in {context.directory / CA_FILE}.",
        context.hide(problem),
        "To install real ones with a token or with key shares, run in the kit:"
        if has_own_pki
        else "To install real ones, run in the kit:",
    ]
    context.state["rebuild"]["actions"] = [" ".join(filter(None, sentences))]
    context.state["rebuild"]["command"] = command + files
    context.state["rebuild"]["has_certificate_problem"] = bool(problem)
