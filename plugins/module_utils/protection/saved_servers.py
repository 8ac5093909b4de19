# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine what the hosts have saved of their servers, for the kit and for its record in the store."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..base.errors import CustodesError
from ..kit.servers import SavedServers, collect_servers
from ..node.saved_server import get_program_entry, select
from ..pki.own_pki import find_own_pki
from ..vault import auth
from ..vault.connection import Connection
from ..vault.health import read_health, read_peers
from .access import choose_assessment_login
from .declaration import Options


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
    }
    connection = Connection.from_options(login)
    if may_log_in:
        with suppress(CustodesError), auth.session(connection, login) as client:
            login = choose_assessment_login(client) or login
    with suppress(CustodesError), auth.session(connection, login) as client:
        record["versions"] = record["versions"] or [read_health(client).version]
        record["nodes"] = {peer["node_id"]: peer["address"] for peer in read_peers(client)}
        if servers and servers[0]["tls"]:
            saved = replace(saved, own_pki=find_own_pki(client, servers[0]["tls"][0]["old_certificate"], saved.own_pki))
    return saved, record
