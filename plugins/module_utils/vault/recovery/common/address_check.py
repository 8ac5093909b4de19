# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that each address of a recovery reaches one node, and that no node is listed twice."""

from __future__ import annotations

from collections.abc import Sequence

from ....base.errors import Code
from ....report.risks import Risk, RiskError
from ....vault_api.nodes.shared_addresses import inspect_addresses
from ..engine.context import Context


def check_addresses(context: Context, urls: Sequence[str]) -> None:
    """Raise RiskError, unless each address has a node of its own or the operator accepts the risk."""
    if problem := describe_addresses(context, urls):
        try:
            context.require(Risk("addresses", problem))
        except RiskError as error:
            error.with_code(Code.SHARED_ADDRESS)
            raise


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
