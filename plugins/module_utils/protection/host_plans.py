# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the work of each host for protect_vault: its snapshot agent, its restore test, and its part in the proof."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import cast

from ..vault.configuration import Configuration
from ..vault.own_objects import RESTORE_TEST
from ..vault.seal import METADATA_SERVICE
from ..vault.sites import SiteRecord
from . import access, agents, restore_test_settings
from .agent_settings import DATA_PATH, Agent
from .nodes import Host
from .observation import Cluster
from .own_connection import find_client_certificate, without_client_certificate
from .placement import Place, find_tester_obstacle
from .plan import Plan, ShareUse
from .questions import Interview
from .second_site import describe_server, has_bucket
from .storage import Options
from .work import HostPlan, HostProof

SEAL_CA_FILE = "/etc/custodes/seal-ca.pem"
_SEAL_QUESTIONS = {
    "awskms": ("access_key", "secret_key"),
    "azurekeyvault": ("client_secret",),
    "static": ("current_key",),
    "transit": ("token",),
}
_FIRST_HOUR, _SLOT_HOURS = 1, 2
"""The restore tests of the nodes start one after another, each after the default time limit of the previous one."""


def ask_test_node(interview: Interview, host: Host, cluster: Cluster, store: Options) -> tuple[Options, str]:
    """Return the options of a tester's restored node, and the reason why it cannot run the test, or ""."""
    node = agents.find_test_node(host)
    if (machine := cluster.server.get("pod_machine")) and machine == host.facts["machine"]:
        node.setdefault("vault_binary", restore_test_settings.POD_PROGRAM)
    if problem := find_tester_obstacle(host, cluster, node, store):
        return node, problem
    if any(map(node.get, ("seal_credentials", "allowed_hosts", "read_only_paths", "restored_role_id"))):
        return node, ""
    # With the metadata service, a restored node could use the host's role for more than the seal.
    seal_type = cluster.seal_type
    has_role = seal_type in ("awskms", "azurekeyvault")
    otherwise = "the restored node may use that host's own role" if has_role else "you want no restore test"
    variable = "vault_restore_test_node, with seal_credentials, or with allowed_hosts for the host's own role"
    subject = f"of the {seal_type} seal, for the restore test on {host.name}"
    if answers := interview.ask_for(_SEAL_QUESTIONS.get(seal_type, ()), subject, otherwise, variable):
        return {**node, "seal_credentials": answers}, ""
    if has_role:
        return {**node, "allowed_hosts": [METADATA_SERVICE]}, ""
    return node, f"it needs {variable}"


def describe_seal(cluster: Cluster, ca_file: str) -> Options:
    """Return the options with which a restored node on another machine uses the seal. They have no credentials."""
    options = {name: value for name, value in cluster.seal_options.items() if name != "tls_ca_cert"}
    if cluster.server.get("seal_ca"):
        options["tls_ca_cert"] = ca_file
    node: Options = {"seal_options": options} if options else {}
    plugin_config = cluster.server.get("plugin_config", "")
    if Configuration.parse(plugin_config).kms_plugins:
        node["extra_config"] = plugin_config
    return node


def list_servers(plan: Plan) -> dict[str, Options]:
    """Return the variables with which the kit finds and controls the server of each host."""
    site, nodes = plan.site, plan.cluster.nodes
    running = {host.name: describe_server(nodes[host.name].url, host.facts["server"]) for host in site.nodes}
    stopped = {host.name: site.second.recall(host) for host in site.second.stopped} if site.second else {}
    return {**running, **stopped}


class HostPlanner:
    """Describes the hosts.

    Args:
        admin: the options with which the controller reaches the leader and logs in.
        logins, logins_since: the logins of the kit by role, and the time of the newest one.
        may_grant: False if `admin` has only the connection, so that no agent can get a new login.
    """

    def __init__(
        self, plan: Plan, admin: Options, logins: access.Logins, logins_since: int, *, may_grant: bool = True
    ) -> None:
        self._plan, self._site = plan, plan.site
        self._admin = admin if may_grant else None
        self._logins, self._logins_since = logins, logins_since
        self._tls = {name: admin[name] for name in ("ca_cert", "tls_server_name") if admin.get(name)}
        self._servers, self._now = list_servers(plan), time.time()

    def describe(self) -> dict[str, HostPlan]:
        """Return the plan of each host that has work. Raises CustodesError for an invalid variable."""
        site, second = self._site, self._site.second
        plans = {host.name: self._plan_agent(host) for host in site.agents}
        for host in {host.name: host for host in (*site.agents, *site.testers)}.values():
            own = plans.get(host.name, HostPlan())
            if variables := self._plan_restore_test(host, own.files, own.snapshot or {}):
                restore_test_settings.build_job(variables, "")
                plans[host.name] = replace(own, restore_test=variables, proof=_plan_proof(self._plan))
                program = self._plan.answers.test_nodes.get(host.name, {}).get("vault_binary")
                if program == restore_test_settings.POD_PROGRAM:
                    plans[host.name].program_from = site.admin.get("kubernetes")
        for name, record in second.plan_records().items() if second else ():
            plans.setdefault(name, HostPlan()).site_record = cast(SiteRecord, record)
        for name in second.list_staging() if second else ():
            plans.setdefault(name, HostPlan()).inspects_standby = True
        return plans

    def _get_url(self, host: Host) -> str:
        return str(
            self._servers[host.name]["vault_api_addr"] if host.name in self._servers else self._site.admin["url"]
        )

    def _describe_connection(self, host: Host) -> Options:
        return {"url": self._get_url(host), **self._tls, **find_client_certificate(host)}

    def _plan_agent(self, host: Host) -> HostPlan:
        site, answers, is_node = self._site, self._plan.answers, host.name in self._servers
        url = self._get_url(host)
        # A new or a reinstalled node must do what the other nodes do.
        heir = agents.inherit(host, [node for node in site.nodes if node in site.agents]) if is_node else host
        planned = agents.plan_agent(
            without_client_certificate(heir),
            self._describe_connection(host),
            self._admin,
            answers.stores,
            is_node=is_node,
            heartbeat_url=answers.heartbeat_url,
            spare=self._logins.get(access.SPARE),
        )
        variables = {"vault_rpo": site.rpo, "vault_api_addr": url, **planned["variables"]}
        is_stopped = is_node and host.name not in self._plan.cluster.nodes
        if is_stopped and site.objective.log:
            variables[DATA_PATH] = self._servers[host.name].get("vault_recovery_data_path")
        if is_stopped and not has_bucket(answers.stores, site.agents):
            # The host may find no snapshot. The plan and the assessment say so, and the kit is still needed.
            variables["vault_snapshot_verify"] = False
        Agent(host.name, variables, host.facts)
        return HostPlan(
            snapshot=variables,
            files=planned["files"],
            is_requested=self._plan.needs_snapshot,
            planned_at=self._now,
            proves_log=bool(site.objective.log) and not is_stopped,
        )

    def _plan_restore_test(self, host: Host, files: dict[str, str], agent: Options) -> Options:
        """Return the variables of the restore test, or {} if it stays as it is. Add the files that they refer to."""
        plan, placement = self._plan, self._plan.placement
        if not (self._site.adds_services or host.facts["configs"]["restore-test"]):
            return {}
        if host.name not in placement.hosts:
            is_stopped = host.name in self._servers and host.name not in plan.cluster.nodes
            is_ours = "server" in host.facts["configs"]["restore-test"]
            return {f"{restore_test_settings.PREFIX}state": "absent"} if is_ours and not is_stopped else {}
        node: Options = {}
        if placement.place is Place.TESTERS:
            node = {**describe_seal(plan.cluster, SEAL_CA_FILE), **plan.answers.test_nodes[host.name]}
            if certificates := plan.cluster.server.get("seal_ca"):
                files[SEAL_CA_FILE] = certificates
        planned = agents.plan_restore_test(host, node, plan.answers.stores[:1], self._logins[RESTORE_TEST])
        files.update(planned["files"])
        if placement.place is Place.TESTERS:
            return dict(planned["variables"])
        return self._add_server(host, planned["variables"], files, agent)

    def _add_server(self, host: Host, variables: Options, files: dict[str, str], agent: Options) -> Options:
        server, prefix = host.facts["server"], restore_test_settings.PREFIX
        metrics = f"{prefix}metrics_directory"
        return {
            metrics: agent.get("vault_snapshot_metrics_directory", restore_test_settings.DEFAULTS[metrics]),
            **variables,
            f"{prefix}on_calendar": self._choose_schedule(host),
            restore_test_settings.SERVER: {
                "vault": agents.convert_connection(self._describe_connection(host), files),
                "service": server["service"] or None,
                "port": server["port"],
                "is_only_node": self._plan.cluster.has_one_node,
                "logins_since": self._logins_since or None,
            },
        }

    def _choose_schedule(self, host: Host) -> str:
        """The user's schedules count only if they differ, because two nodes must not run the test simultaneously."""
        names = self._plan.placement.hosts
        nodes = [node for node in self._site.nodes if node.name in names]
        own = [node.variables.get("vault_restore_test_on_calendar") for node in nodes]
        if all(own) and len(set(own)) == len(own):
            return str(host.variables["vault_restore_test_on_calendar"])
        hour = (_FIRST_HOUR + _SLOT_HOURS * sorted(names).index(host.name)) % 24
        return f"*-*-* {hour:02}:00:00"


def describe_pod_proof(plan: Plan) -> Options:
    """Return the part of the request that `pod_proof.prove` adds, or {} if it has no work."""
    has_shares = bool(plan.answers.key_shares)
    if plan.cluster.is_shamir:
        has_work = has_shares and not plan.cluster.pod_obstacle
    else:
        has_work = plan.placement.place is Place.CONTROLLER and (plan.needs_proof or has_shares)
    if not has_work or plan.site.check_mode:
        return {}
    return {"pods": plan.site.admin["kubernetes"], "escrow": _plan_proof(plan).escrow}


def _plan_proof(plan: Plan) -> HostProof:
    store = plan.answers.stores[0]
    escrow = {
        "key_shares": list(plan.answers.key_shares),
        "audit_config": plan.cluster.server.get("audit_config", ""),
        "lock": {name: store[name] for name in ("object_lock_mode", "object_lock_days") if store.get(name)},
    }
    makes_escrow = plan.share_use is ShareUse.ESCROW and bool(plan.answers.key_shares)
    return HostProof(
        provers=list(plan.placement.provers),
        needs_all=plan.placement.place is Place.TESTERS,
        is_needed=plan.needs_proof,
        is_forced=plan.proves_again,
        escrow=escrow if makes_escrow else {},
    )
