# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what the role vault_server does on each host of two sites."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ...base.errors import ConfigError
from ..products import common_product
from .active import Sites
from .record import GROUPS, SiteRecord, get_other, must_stay_stopped


class Host(NamedTuple):
    """An inventory host. `url`, `tls_name` and `product` are empty if the inventory does not set them."""

    name: str
    site: str
    url: str = ""
    tls_name: str = ""
    product: str = ""
    seal: str = "shamir"
    protected: bool = True


def plan_deployment(
    sites: Sites, hosts: Sequence[Host], selected: Sequence[str], nodes: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the ``active``, ``standby`` and ``stopped`` hosts, and the plan of all ``hosts``. Raises ConfigError.

    Args:
        hosts: the hosts of both sites.
        selected: the names of those that this run deploys.
        nodes: the state of the active site's nodes, as `NodeHealth.to_dict` returns it.
    """
    chosen, active = [host for host in hosts if host.name in selected], sites["active"]
    product = _choose_product(sites, hosts, chosen, nodes)
    if problem := next(_find_problems(sites, chosen, nodes, product), ""):
        raise ConfigError(f"Cannot deploy: {problem} Nothing was changed.")
    record: SiteRecord = {**sites["record"], "follows": product == "openbao"}
    if record["active"] != active:
        record = {**record, "active": active, "generation": 1}
    stopped = [host.name for host in hosts if must_stay_stopped(record, host.site, host.name)]
    join = [(host.url, host.tls_name) for host in hosts if host.site == active and host.url]
    join = join or [(node["url"], "") for node in nodes]
    if not join and any(host.site != active and host.name not in stopped for host in chosen):
        raise ConfigError(
            f"Cannot deploy: site {get_other(active).upper()} needs an address at which it joins site "
            f"{active.upper()}. Set vault_api_addr (https://HOST:PORT) for the hosts of the group {GROUPS[active]}, "
            "or set BAO_ADDR. Nothing was changed."
        )
    # A node of site B keeps these addresses while it is active, so that a failover does not change its configuration.
    peers = {site: [(host.url, host.tls_name) for host in hosts if host.site == site and host.url] for site in GROUPS}
    peers[active] = join
    serving = [node for node in nodes if node["serving"]]
    # The standby site compares its Raft index with this node's, and only the leader's is certain to be current.
    leaders = [node for node in serving if node.get("is_leader")]
    return {
        "active": [host.name for host in chosen if host.site == active],
        "standby": [host.name for host in chosen if host.site != active],
        "stopped": stopped,
        "serving_url": next((node["url"] for node in leaders or serving), ""),
        "hosts": {
            host.name: {
                "group": GROUPS[host.site],
                "product": product,
                "record": {**record, "site": host.site},
                "follower": record["follows"] and host.site != active,
                "other_nodes": [
                    {"url": url, "tls_name": name or urlsplit(url).hostname}
                    for url, name in (peers[get_other(host.site)] if record["follows"] else ())
                ],
            }
            for host in chosen
        },
    }


def _choose_product(
    sites: Sites, hosts: Sequence[Host], chosen: Sequence[Host], nodes: Sequence[Mapping[str, Any]]
) -> str:
    """Return the product of the cluster from the best evidence, or an empty string."""
    if observed := common_product(node["product"] for node in nodes):
        return observed.lower()
    if "follows" in sites["record"]:
        return "openbao" if sites["record"]["follows"] else "vault"
    declared = [host.product for host in hosts if host.site == "a"]
    declared += [host.product or ("vault" if host.site == "a" else "") for host in chosen]
    return next(filter(None, declared), "")


def _find_problems(
    sites: Sites, chosen: Sequence[Host], nodes: Sequence[Mapping[str, Any]], product: str
) -> Iterator[str]:
    records, active = sites["records"], sites["active"]
    if active != sites["record"]["active"] and (
        any(records.values()) or set(sites["running"]) & set(sites["standby_hosts"])
    ):
        yield (
            f"vault_active_site is {active}, but the hosts report that site {get_other(active).upper()} is active. "
            "Only fail_over_vault and fail_back_vault change that. To deploy one site, use --limit with its group."
        )
    if silent := [host for host in chosen if host.name not in records]:
        yield (
            f"{_join(silent)} did not report the state of the server: see the output above. Repair that, or "
            "deploy the other hosts with --limit."
        )
    responding = {node["url"] for node in nodes if node["reachable"]}
    running = [host for host in chosen if host.name in sites["running"] or host.url in responding]
    protected = [host for host in chosen if host.protected]
    # The role needs an address, so a host of site A without one is hand-made, too.
    known = [host for host in protected if host in running or records[host.name] or (host.site == "a" and not host.url)]
    if foreign := [host for host in known if host.name not in sites["deployed"]]:
        yield (
            f"this role has not set up the server on {_join(foreign)}, and would replace its configuration. "
            f"{'To set up only site B, add --limit vault_site_b. ' * any(host.site == 'a' for host in foreign)}"
            "If you want the role to take that server over, set vault_server_protect_data to false for one run."
        )
    if strangers := [host for host in protected if host.site == "b" and host in running and not records[host.name]]:
        yield (
            f"a server that is not part of site B is running on {_join(strangers)}. Correct the group vault_site_b, "
            "or stop that server and move its data aside."
        )
    if not product:
        yield (
            "the product of site A is unknown, because no node has reported it. Set vault_product to vault or "
            "openbao, or check vault_api_addr of the group vault and vault_server_ca_cert."
        )
    if others := [host for host in chosen if (host.product or (product if host.site == "b" else "vault")) != product]:
        yield f"the cluster's product is {product}, but not that of {_join(others)}. Set vault_product to {product}."
    # A host that is already deployed may have another seal during a migration.
    seal = next((node["seal"]["type"] for node in nodes if node["serving"] and node["seal"]), None)
    if seal and (others := [host for host in chosen if host.name not in sites["deployed"] and host.seal != seal]):
        yield (
            f"the cluster has the seal {seal}, so {_join(others)} could not read its data. Set vault_server_seal_type "
            "and vault_server_seal_options to the cluster's seal."
        )


def _join(hosts: Sequence[Host]) -> str:
    return ", ".join(host.name for host in hosts)
