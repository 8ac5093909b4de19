# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Handle the parts of the controller's connection that neither the agents nor the kit get."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from ...base.errors import ProtectionError, VaultError
from ...settings.declaration import Options
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.environment import CLIENT_PAIR, TRUST_VARIABLES, find_proxy_variable
from .nodes import Host

_VARIABLE = "vault_snapshot_vault"


def find_client_certificate(host: Host) -> Options:
    """Return the options with the host's own client certificate, or {}."""
    vault = host.variables.get(_VARIABLE) or host.agent.login
    return {name: vault[name] for name in CLIENT_PAIR if vault.get(name)}


def without_client_certificate(host: Host) -> Host:
    """Drop a vault_snapshot_vault that has only the certificate, so that it does not replace the whole connection."""
    if set(host.variables.get(_VARIABLE) or ()) != set(CLIENT_PAIR):
        return host
    return replace(host, variables={name: value for name, value in host.variables.items() if name != _VARIABLE})


def check_client_certificates(connection: Connection, agents: Sequence[Host]) -> None:
    """Raise ProtectionError if Vault requires a client certificate that a new agent would lack."""
    # An agent with a connection of its own may use another listener.
    lacking = [host.name for host in agents if not (host.variables.get(_VARIABLE) or host.agent.config)]
    if not (connection.client_cert and lacking):
        return
    try:
        VaultClient(replace(connection, client_cert=None)).status("sys/health")
    except VaultError as error:
        raise ProtectionError(
            f"{connection.url} answered only with your client certificate, which the agents do not get. Put a "
            f"certificate and its key on {', '.join(lacking)}, and set {_VARIABLE} to "
            "{cert_auth_public_key: PATH, cert_auth_private_key: PATH}."
        ) from error


def iter_notes(connection: Connection, environ: Mapping[str, str]) -> Iterator[str]:
    """Yield what the controller has used, and a recovery from another shell may lack."""
    if connection.client_cert:
        yield (
            "The kit and the agents do not get your client certificate. If Vault requires one, set VAULT_CLIENT_CERT "
            "and VAULT_CLIENT_KEY for a recovery."
        )
    variable = find_proxy_variable(environ, connection.url) if connection.proxies is None else ""
    if (variable or connection.proxies) and not connection.kubernetes:
        yield (
            f"The kit and the agents do not get the proxy of {variable or 'the proxies option'}. If a recovery needs "
            "it, set VAULT_PROXY_ADDR."
        )
    names = list(filter(environ.get, TRUST_VARIABLES))
    if names and not connection.ca_cert and connection.url.startswith("https:"):
        yield (
            f"The kit and the agents do not get the CAs of {', '.join(names)}. If Vault's CA is not in the trust store "
            "of each host, set VAULT_CACERT, and run this playbook again."
        )
