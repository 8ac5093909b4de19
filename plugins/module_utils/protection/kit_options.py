# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the recovery kit that belongs to a plan."""

from __future__ import annotations

from collections.abc import Mapping

from ..kit.content import Content, Request
from ..vault.connection import Connection
from ..vault.own_objects import CANARY, RECOVERY
from . import saved_agent, storage
from .access import Logins
from .host_plans import describe_seal, list_servers
from .observation import LOGINS, list_escrow_stores
from .plan import POD_HEARTBEAT, Plan
from .site import KIT_KEY
from .storage import Options
from .work import HostPlan

PREVIOUS = "vault_protect_previous_auth"


def describe_kit(plan: Plan, logins: Logins, connection: Connection, hosts: Mapping[str, HostPlan]) -> Options:
    """Return the options of vault_recovery_kit, without the path and the password. Raises CustodesError.

    Without `hosts`, the kit keeps the settings of the agents that it has.
    """
    site, health = plan.site, plan.cluster.health
    variables = {**_list_stores(plan), **_list_access(plan, logins, connection), **_list_agent(plan, hosts)}
    kit: Options = {
        "cluster_id": str(health.cluster_id),
        "cluster_name": str(health.cluster_name),
        "variables": {name: value for name, value in variables.items() if value},
        "hosts": _list_hosts(plan),
        "seal": plan.cluster.seal_type,
        "url": site.admin["url"] if site.is_in_pods else "",
        "audit_logs": list(plan.cluster.audit_logs),
    }
    Content(Request(**kit))
    return kit


def _list_hosts(plan: Plan) -> dict[str, Options]:
    health = plan.cluster.health
    product = {"vault_product": health.product} if health.product else {}
    hosts = {name: {**server, **product} for name, server in list_servers(plan).items()}
    for host in plan.site.nodes if plan.site.is_in_kit else ():
        if host.facts["server"].get("is_in_container"):
            # The server knows only the path in its container, which must not replace that of the inventory.
            hosts[host.name].pop("vault_recovery_data_path", None)
    return hosts


def _list_stores(plan: Plan) -> Options:
    site, answers = plan.site, plan.answers
    stores = [storage.merge(answers.stores[0], answers.kit_key), *answers.stores[1:]]
    variables = {
        "vault_recovery_store": list(map(storage.for_recovery, stores)),
        "vault_escrow_stores": list_escrow_stores(site, answers.kit),
        "vault_recovery_rpo": site.rpo,
        KIT_KEY: answers.kit_key,
    }
    if site.is_in_pods:
        # No host remembers the retention, the object lock and the heartbeat of a CronJob.
        variables["vault_protect_store"] = [{**store, "age_identity": None} for store in stores]
        variables[POD_HEARTBEAT] = plan.pod_heartbeat
    return variables


def _list_access(plan: Plan, logins: Logins, connection: Connection) -> Options:
    site, kit = plan.site, plan.answers.kit
    names = ("ca_cert", "tls_server_name", "resolve", "kubernetes")
    previous = list(kit.get(PREVIOUS, ()))
    if RECOVERY in plan.protection.missing_roles and kit.get(LOGINS[RECOVERY]):
        previous.append(kit[LOGINS[RECOVERY]])
    failover_command = site.settings.get("vault_failover_command", kit.get("vault_failover_command"))
    return {
        **{f"vault_recovery_{name}": getattr(connection, name) for name in names},
        **{LOGINS[role]: login for role, login in logins.items()},
        PREVIOUS: previous,
        "vault_recovery_canaries": [CANARY],
        "vault_secrets_node": describe_seal(plan.cluster, plan.cluster.server.get("seal_ca", "")),
        "vault_failover_command": failover_command if site.second or site.is_in_kit else None,
    }


def _list_agent(plan: Plan, hosts: Mapping[str, HostPlan]) -> Options:
    if plan.site.is_in_pods:
        return saved_agent.save_cronjob(plan.site, plan.answers.stores[0])
    if hosts and plan.site.agents:
        return saved_agent.save(plan.site, hosts, plan.answers.stores[0])
    return {name: plan.answers.kit.get(name) for name in (saved_agent.AGENT, saved_agent.HEARTBEAT)}
