# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List what the saved servers had around them, and what the operator must therefore set up again. This is pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from ....vault_api.products import read_variable
from ...node.server import texts as server_texts
from ...node.server.listeners import is_loopback
from ...node.server.saved import SavedServer
from .rewrite_config import read_config


def iter_todo(saved: Mapping[str, SavedServer], source: str, *, is_seal_lost: bool) -> Iterator[str]:
    """Yield the instructions for a host that gets the server `source`. They name no host, so equal ones merge."""
    server = saved[source]
    if url := _find_front_url(saved, source):
        yield (
            f"Point the load balancer or the DNS name of {url} at each new node. It was the api_addr, and a new node "
            "advertises its own address until you set that again."
        )
    for log in server["rotated_logs"]:
        yield f"Set up the log rotation of {log} again, for example with logrotate. A full disk stops the server."
    for gap in server["gaps"]:
        if not (is_seal_lost and gap["is_for_seal"]):
            yield gap["text"]


def _find_front_url(saved: Mapping[str, SavedServer], source: str) -> str:
    """Return the api_addr of a server unless that is the node's own address."""
    url = _read_urls(saved[source])[0]
    host = _get_host(url)
    if not host or is_loopback(host):
        return ""
    peers = {name: server for name, server in saved.items() if name != source}
    is_shared = any(_get_host(_read_urls(server)[0]) == host for server in peers.values())
    # If each node has a different unknown name, those are the nodes' aliases.
    has_aliases = peers and not any(_advertises_itself(name, server) for name, server in peers.items())
    is_own = has_aliases or _advertises_itself(source, saved[source])
    return url if is_shared or not is_own else ""


def _advertises_itself(name: str, server: SavedServer) -> bool:
    host, cluster_host = map(_get_host, _read_urls(server))
    return host in (name, cluster_host) or host.startswith(f"{name}.")


def _read_urls(server: SavedServer) -> tuple[str, str]:
    variables: dict[str, str] = {}
    for entry in server["entries"]:
        if entry["kind"] in ("unit", "environment", "script"):
            server_texts.map_variables(entry["kind"], entry.get("content", ""), variables.__setitem__)
    config = read_config(server)
    api_url = read_variable(variables, "API_ADDR") or read_variable(variables, "REDIRECT_ADDR") or config.api_addr
    cluster_url = read_variable(variables, "CLUSTER_ADDR") or config.get_text("cluster_addr")
    return api_url, cluster_url


def _get_host(url: str) -> str:
    """Return "" for a template, which gives each node another address."""
    match = re.fullmatch(r"https?://(\[[\w:]+\]|[\w.-]+)(?::\d+)?(?:/.*)?", url)
    return match[1] if match else ""
