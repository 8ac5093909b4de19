# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that each address of a recovery reaches one node, and that no node is listed twice."""

from __future__ import annotations

from collections.abc import Sequence

from ....base.errors import Code, RecoveryError
from ....vault_api.nodes.shared_addresses import inspect_addresses
from ..engine.context import Context


def check_addresses(context: Context, urls: Sequence[str]) -> None:
    """Raise RecoveryError, unless the operator has accepted the risk ``addresses``."""
    problem = describe_addresses(context, urls)
    if not problem:
        return
    if "addresses" not in context.settings.accepted_risks:
        raise RecoveryError(
            f"Cannot recover through these addresses: {problem} If you are sure that each address has one node of its "
            "own, add addresses to vault_recovery_accept_risks."
        ).with_code(Code.SHARED_ADDRESS)
    context.warn(f"Accepted risk: {problem}")


def describe_addresses(context: Context, urls: Sequence[str]) -> str:
    """Return the observations and the next step, or an empty string if nothing shows a problem."""
    findings = inspect_addresses([context.connection(url) for url in urls])
    sentences = [
        f"{url} has more than one Vault server behind it: {observation}."
        for url, observation in findings.shared.items()
    ]
    for pair in findings.same_node:
        names = dict.fromkeys(_name(context, urls[position]) for position in pair)
        verb = "reach the same Vault server" if len(names) > 1 else "is listed more than once"
        sentences.append(f"{' and '.join(names)} {verb}.")
    if not sentences:
        return ""
    variable = "vault_recovery_nodes" if context.settings.nodes else "vault_api_addr"
    sentences.append(
        f"A recovery must reach each node by itself. In {variable}, use each node's own address once, not a load "
        "balancer or a name of several nodes."
    )
    if context.state.get("initializing") and not context.state.get("restore"):
        sentences.append(
            "This recovery has begun to initialize an empty temporary cluster, and has restored nothing. Stop Vault on "
            "each node that is now initialized, move its data aside, and start Vault. With other addresses, also use "
            "another vault_recovery_directory."
        )
    return " ".join(dict.fromkeys(sentences))


def _name(context: Context, url: str) -> str:
    hosts = ", ".join(host.name for host in context.settings.hosts if host.url == url)
    return f"{url} ({hosts})" if hosts else url
