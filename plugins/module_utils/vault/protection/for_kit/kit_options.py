# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the recovery kit that belongs to a plan."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict

from ....settings.declaration import Kept, Options
from ....vault_api.connection import Connection
from ....vault_api.own_objects import CANARY, RECOVERY
from ...kit.content import Content, Request
from ...kit.former_stores import HISTORY, describe_history
from ...kit.stores import POD_STORES, STORES, drop_backup_options
from ...stores.spec import StoreSpec
from ..access import Logins
from ..clients import describe_clients
from ..destinations import storage, store_key
from ..destinations.exposure import ACCEPTED
from ..hosts.plans import describe_seal, list_servers
from ..merge import select_kept
from ..observation import LOGINS, list_escrow_stores, list_kit_logins
from ..plan import Plan
from ..retirement import EXPOSED_KEYS, list_exposed_keys
from ..settings import HostSettings, PodSettings, RestoreTestSettings, RunSettings
from ..work import HostPlan
from .earlier_logins import GENERATIONS, Generation, list_generations
from .saved_agent import (
    AGENT,
    FURTHER_KEYS,
    HEARTBEAT,
    HEARTBEAT_CA,
    KIT_KEY,
    NO_HEARTBEAT,
    POD_HEARTBEAT,
    SavedAgent,
    lacks_writing_key,
)

PREVIOUS = "vault_protect_previous_auth"


def describe_kit(
    plan: Plan, logins: Logins, connection: Connection, hosts: Mapping[str, HostPlan], since: str = ""
) -> Options:
    """Return the options of `write_kit`, without the path and the password. Raises CustodesError.

    Without `hosts`, the kit keeps the settings of the agents that it has. For `since`, see `store_key.add_since`.
    """
    run, health = plan.run, plan.cluster.health
    variables = _list_stores(plan, since) | _list_access(plan, logins, connection) | _list_agent(plan, hosts)
    kit: Options = {
        "cluster_id": str(health.cluster_id),
        "cluster_name": str(health.cluster_name),
        "variables": {name: value for name, value in variables.items() if value},
        "hosts": _list_hosts(plan),
        "seal": plan.cluster.seal_type,
        "url": run.admin["url"] if run.is_in_pods else "",
        "audit_logs": list(plan.cluster.audit_logs),
    }
    Content(Request(**kit))
    return kit


def _list_hosts(plan: Plan) -> dict[str, Options]:
    health = plan.cluster.health
    product = {"vault_product": health.product} if health.product else {}
    hosts = {**plan.run.unreachable, **{name: server | product for name, server in list_servers(plan).items()}}
    for host in plan.run.nodes if plan.run.is_in_kit else ():
        if host.facts["server"].get("is_in_container"):
            # The server knows only the path in its container, which must not replace that of the inventory.
            hosts[host.name].pop("vault_recovery_data_path", None)
    return hosts


def _list_stores(plan: Plan, since: str) -> Options:
    run, answers = plan.run, plan.answers
    stores = answers.kit_stores
    further = list(zip(answers.stores, answers.kit_keys))[1:]
    variables = {
        STORES: [storage.for_recovery(store_key.add_since(run.kit, store, since)) for store in stores],
        "vault_escrow_stores": list_escrow_stores(run),
        "vault_recovery_rpo": run.merged["vault_rpo"],
        KIT_KEY: answers.kit_keys[0],
        FURTHER_KEYS: {store.label: _needs_writing_key(plan, store) for store, key in further if key},
        HEARTBEAT_CA: plan.heartbeat_ca,
        NO_HEARTBEAT: answers.skips_heartbeat or run.kit.get(NO_HEARTBEAT),
        ACCEPTED: plan.accepted_risks,
        EXPOSED_KEYS: list_exposed_keys(run),
        HISTORY: describe_history(answers.history),
    }
    if run.is_in_pods:
        # No host remembers the retention, the object lock and the heartbeat of a CronJob.
        variables[POD_STORES] = [store.without(["age_identity"]) for store in stores]
        variables[POD_HEARTBEAT] = plan.pod_heartbeat
    return variables


def _needs_writing_key(plan: Plan, store: StoreSpec) -> bool:
    """A takeover that has not got the key of a store must not record that the agents use a role there."""
    is_takeover = plan.answers.exposures is None
    return store.has_credentials or (is_takeover and lacks_writing_key(plan.run.kit, store))


def _list_access(plan: Plan, logins: Logins, connection: Connection) -> Options:
    run = plan.run
    variables: Options = {LOGINS[role]: login for role, login in logins.items()}
    for name in ("ca_cert", "tls_server_name", "resolve", "kubernetes"):
        variables[f"vault_recovery_{name}"] = getattr(connection, name)
    variables[PREVIOUS] = list(run.kit.get(PREVIOUS, ()))
    generations = list_generations(run.kit)
    if RECOVERY in plan.protection.missing_roles and run.kit.get(LOGINS[RECOVERY]):
        variables[PREVIOUS].append(run.kit[LOGINS[RECOVERY]])
        generations.append(Generation(list_kit_logins(run.kit), has_aged=plan.protection.is_renewal))
    if run.settings.replace_keys:
        generations = [generation._replace(is_exposed=True) for generation in generations]
    variables[GENERATIONS] = [generation._asdict() for generation in generations]
    variables["vault_recovery_canaries"] = [CANARY]
    variables["vault_secrets_node"] = describe_seal(plan.cluster, plan.cluster.server.get("seal_ca", ""))
    return variables | describe_clients(run, plan.cluster)


def _list_agent(plan: Plan, hosts: Mapping[str, HostPlan]) -> Options:
    run = plan.run
    saved = SavedAgent(has_key=plan.answers.stores[0].has_credentials)
    saved.variables.update(select_kept(RunSettings, run.merged, Kept.KIT))
    if run.is_in_pods:
        variables = plan.answers.target.variables
        saved.variables.update(select_kept(PodSettings, variables, ~Kept.NOWHERE))
        return {AGENT: asdict(saved)}
    first = run.agents[0] if hosts and run.agents else None
    agent = hosts[first.name].agent if first else None
    if first is None or agent is None:
        return {name: run.kit.get(name) for name in (AGENT, HEARTBEAT)}
    saved.variables.update(select_kept(HostSettings, run.merge_agent(first), Kept.KIT))
    saved.variables.update(select_kept(RestoreTestSettings, run.merge_restore_test(first), Kept.KIT))
    settings = agent.settings
    effective = {setting.variable: getattr(settings, setting.name) for setting in settings.list_settings()}
    saved.config.update(select_kept(HostSettings, effective, Kept.KIT_ALWAYS))
    if not settings.objective.log:
        del saved.config["vault_snapshot_log_keep_days"]
    # After a takeover without its key, the agents lack a store of the kit.
    earlier = SavedAgent.from_kit(run.kit).stores
    saved.stores.update({store.label: earlier[store.label] for store in plan.answers.stores if store.label in earlier})
    saved.stores.update({store.label: _select_backup_options(store) for store in settings.destinations})
    heartbeat = storage.resolve(settings.heartbeat, settings.credentials)
    # This file is lost with the host. The kit has its content only if the prompt has chosen it.
    has_our_ca = str(heartbeat.pop("ca_cert", "")).endswith(f"/{storage.HEARTBEAT_CA_FILE}")
    return {AGENT: asdict(saved), HEARTBEAT: heartbeat, HEARTBEAT_CA: plan.heartbeat_ca if has_our_ca else ""}


def _select_backup_options(store: StoreSpec) -> Options:
    """Without an empty retention, a store that keeps everything would get the default rules."""
    of_recovery = drop_backup_options(storage.for_recovery(store))
    return {"retention": {}} | dict(store.without([*of_recovery, "age_identity"]))
