# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record how the clients reach the cluster, so that a takeover can test it."""

from __future__ import annotations

from dataclasses import replace
from urllib.parse import urlsplit

from ...base.errors import VaultError
from ...net.addresses import normalize_address
from ...report.model import Fix, OpenPoint
from ...settings.declaration import Options
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.nodes import shared_addresses as shared
from ..node.server.listeners import is_loopback
from .observation import Cluster
from .run import Run

RECORDED = "vault_recovery_clients"
"""The variable of the kit with the clients' ``url``, which may be "", ``client_ca_cert`` and ``tls_server_name``."""


def describe_clients(run: Run, cluster: Cluster) -> Options:
    """Return the variables of the kit. Unless the user has chosen them, address and CA follow the user's own."""
    settings = run.settings
    chosen_ca = settings.client_ca_cert and run.locate(settings.client_ca_cert)
    recorded = dict(run.kit.get(RECORDED) or {})
    own_url = normalize_address(run.admin.get("url") or "").rstrip("/")
    # The connection of a kit leads to a node, and may trust a temporary CA.
    is_own = not (run.is_in_kit or run.is_in_pods)
    url = settings.client_addr or (_find_front(run, cluster, own_url) if is_own else "")
    if url and url != recorded.get("url"):
        recorded.update(url=url, tls_server_name=None)
    if is_own and url == own_url:
        recorded["tls_server_name"] = run.admin.get("tls_server_name") or None
    if chosen_ca or not run.is_in_kit:
        recorded = {"url": "", **recorded, "client_ca_cert": chosen_ca or run.admin.get("ca_cert") or None}
    return {
        RECORDED: {name: value for name, value in recorded.items() if value is not None},
        "vault_client_addr": settings.client_addr,
        "vault_client_ca_cert": chosen_ca,
        "vault_failover_command": settings.failover_command,
        "vault_certificate_command": settings.certificate_command,
    }


def _find_front(run: Run, cluster: Cluster, own_url: str) -> str:
    """Return the user's address or the nodes' common api_addr, unless it is lost with one of several nodes."""
    advertised = [normalize_address(host.facts["server"].get("api_addr") or "").rstrip("/") for host in run.nodes]
    common = [url for url in advertised if advertised.count(url) > 1 and "{{" not in url]
    of_nodes = {urlsplit(node.url).hostname for node in cluster.nodes.values()}
    for host in run.nodes:
        of_nodes.update([host.name, host.variables.get("ansible_host"), host.facts.get("hostname")])
        of_nodes.update(host.facts.get("addresses", ()))
    for url in filter(None, [own_url, *common]):
        name = urlsplit(url).hostname or ""
        is_of_node = name in of_nodes or name.partition(".")[0] in of_nodes
        # A loopback address is a tunnel.
        if not is_loopback(name) and (cluster.has_one_node or not is_of_node):
            return url
    return ""


def check_clients(run: Run, cluster: Cluster) -> None:
    """Report an address or a CA with which no takeover could end. A proxy can hide that from the user's own shell."""
    clients = describe_clients(run, cluster)[RECORDED]
    url, is_chosen = clients.get("url"), run.settings.client_addr or run.settings.client_ca_cert
    if not (url and (is_chosen or shared.find_general_proxy(url))):
        return

    def is_protected(client: VaultClient) -> bool:
        return client.status("sys/health")[1].get("cluster_id") == cluster.health.cluster_id

    connection = shared.drop_own_ways(Connection.from_options(run.admin, url)).for_polling(timeout=5.0)
    try:
        ca_cert, name = clients.get("client_ca_cert"), clients.get("tls_server_name")
        connection = replace(connection, ca_cert=ca_cert, tls_server_name=name)
        shared.ask_as_client(connection, is_protected)
        shared.ask_each_address(connection, is_protected)
    except VaultError as error:
        problem = shared.explain_for_clients(connection, str(error))
        text = f"The controller does not reach this cluster as its clients do. {problem}"
        run.report(OpenPoint(text, Fix("Correct that, vault_client_addr or vault_client_ca_cert.")))
