# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out for an assessment which of two sites leads, and what the other one has."""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from ...base.errors import VaultConfigError
from ...net.addresses import normalize_address
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.nodes.health import NodeHealth, read_health
from ...vault_api.sites.record import STAGE_DIRECTORY, get_other, must_stay_stopped
from ..catalog.history import EMPTY
from .facts import Staged, Standby, Unknown

_TIMEOUT = 3


def observe_sites(connection: Connection, sites: Mapping[str, Any]) -> tuple[Standby, str]:
    """Return the standby site, and the address to assess. No request has a token.

    Args:
        sites: the option of the module vault_assessment_info.
    """
    urls = {name: normalize_address(str(url)).rstrip("/") for name, url in sites["addresses"].items() if url}
    with ThreadPoolExecutor(max_workers=16) as pool:
        nodes = dict(zip(urls, pool.map(partial(_probe, connection), urls.values())))
    return describe_sites(sites, nodes, connection.url)


def describe_sites(sites: Mapping[str, Any], nodes: Mapping[str, NodeHealth], url: str) -> tuple[Standby, str]:
    """Return the result of `observe_sites` for these states of the nodes."""
    site, active, standby = get_other(sites["active"]), sites["hosts"], sites["standby_hosts"]
    record, is_recorded = sites["record"], any(sites["records"].values())
    leaders = {name: node for name, node in nodes.items() if node.http_status == 200}
    if not is_recorded and leaders and not leaders.keys() & set(active):
        site, active, standby = sites["active"], standby, active
    leader = next((leaders[name] for name in active if name in leaders), None)
    members = [
        name
        for name in standby
        if name in nodes and nodes[name].serving and (leader is None or nodes[name].cluster_id == leader.cluster_id)
    ]
    # A hand-made site may have no address in the inventory.
    returned = [name for name in sites["running"] if is_recorded and must_stay_stopped(record, site, name)]

    def list_hosts(names: list[str]) -> set[str]:
        return {*names, *(urlsplit(nodes[name].url).hostname or "" for name in names if name in nodes)}

    facts = Standby(
        site=site.upper(),
        follows=record.get("follows", True if members else None),
        active_hosts=sorted(list_hosts(active) - list_hosts(standby)),
        hosts=sorted(list_hosts(standby) - list_hosts(active)),
        rivals=[name for name in standby if name in returned or (name in members and name in leaders)],
        is_recorded=is_recorded,
        is_outdated=set(standby) <= set(record["outdated"]),
        staged=[
            _get_staged(name, sites["inspections"].get(name)) for name in standby if name not in record["outdated"]
        ],
    )
    is_standby = any(nodes[name].url == url.rstrip("/") for name in standby if name in nodes)
    return facts, leader.url if leader and is_standby else url


def _probe(connection: Connection, url: str) -> NodeHealth:
    try:
        return read_health(VaultClient(replace(connection, url=url, retries=0, timeout=_TIMEOUT)), use_token=False)
    except VaultConfigError as error:
        return NodeHealth(url, reachable=False, problem=str(error))


def _get_staged(name: str, inspection: Any) -> Staged | Unknown:
    if not (isinstance(inspection, Mapping) and "host" in inspection):
        return Unknown(f"Cannot read {STAGE_DIRECTORY} on {name} as root.")
    history = {**EMPTY, **(inspection["host"]["directories"].get(STAGE_DIRECTORY) or {})}
    return Staged(name, history["newest"], history["newest_at"], history["cluster_id"], history["key_generation"])
