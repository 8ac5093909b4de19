# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine what the hosts have saved of their servers, for the kit and for its record in the store."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ....base.errors import CustodesError
from ....base.text import escape_line
from ....pki.own_pki import find_own_pki
from ....settings.declaration import Options
from ....vault_api.connection import Connection
from ....vault_api.login import auth
from ....vault_api.nodes.health import read_health, read_peers
from ...kit.servers import SavedServers, collect_servers
from ...node.server.listeners import is_loopback
from ...node.server.saved import Gap, SavedServer, get_program_entry, select
from ..access import choose_assessment_login


def combine(results: Mapping[str, Mapping[str, Any]], earlier: SavedServers) -> SavedServers:
    """Return the servers of the hosts. If none could be saved, the earlier ones are better than nothing."""
    saved = collect_servers(results)
    servers = saved.servers or earlier.servers
    used = {entry["sha256"] for server in servers.values() for entry in select(server["entries"], "large")}
    stored = used.intersection([*saved.stored, *earlier.stored])
    return SavedServers(servers, saved.unsaved, sorted(stored), earlier.own_pki)


def complete(saved: SavedServers, login: Options, *, may_log_in: bool) -> tuple[SavedServers, Options]:
    """Return the servers with their PKI, and the kit's record without the cluster's ID. Unreadable facts stay empty."""
    servers = list(saved.servers.values())
    record: Options = {
        "versions": [server["version"] for server in servers],
        "nodes": {},
        "obstacle": "" if servers else " ".join(dict.fromkeys(saved.unsaved.values())),
        "has_program": all(get_program_entry(server)["sha256"] in saved.stored for server in servers),
        "files": saved.stored,
    }
    connection = Connection.from_options(login)
    if may_log_in:
        with suppress(CustodesError), auth.session(connection, login) as client:
            login = choose_assessment_login(client) or login
    with suppress(CustodesError), auth.session(connection, login) as client:
        record["versions"] = record["versions"] or [read_health(client).version]
        record["nodes"] = {peer["node_id"]: peer["address"] for peer in read_peers(client)}
        with suppress(CustodesError):
            add_audit_gaps(servers, client.request("GET", "sys/audit").get("data") or {})
        if servers and servers[0]["tls"]:
            saved = replace(saved, own_pki=find_own_pki(client, servers[0]["tls"][0]["old_certificate"], saved.own_pki))
    return saved, record


def add_audit_gaps(servers: list[SavedServer], devices: Mapping[str, Any]) -> None:
    """Add the receivers on a server's own host, which only the response of sys/audit may name."""
    gaps = [Gap(text=escape_line(text), is_for_seal=False) for text in _iter_audit_receivers(devices)]
    for server in servers:
        server["gaps"] += [gap for gap in gaps if gap not in server["gaps"]]


def _iter_audit_receivers(devices: Mapping[str, Any]) -> Iterator[str]:
    for name, device in sorted(devices.items()):
        options = device.get("options") or {}
        address = str(options.get("address", ""))
        host = address.rpartition(":")[0]
        is_local = not host or is_loopback(host)
        if device.get("type") == "syslog":
            yield f"Set up the syslog service that keeps or forwards the log of the audit device {name}."
        elif device.get("type") == "socket" and is_local:
            yield f"Set up the program that listens at {address} for the audit device {name}."
