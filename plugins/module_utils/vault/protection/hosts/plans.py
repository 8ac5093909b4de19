# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the work of each host for protect_vault: its snapshot agent, its restore test, and its part in the proof."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timezone
from typing import cast

from ....settings.declaration import Basis, Options
from ....vault_api.configuration import Configuration
from ....vault_api.own_objects import AUTH_MOUNT, RESTORE_TEST
from ....vault_api.seal import METADATA_SERVICE
from ....vault_api.sites.record import SiteRecord
from ...stores.spec import StoreSpec
from .. import access
from ..destinations.storage import HEARTBEAT_URL, Attachments
from ..nodes import Host
from ..observation import Cluster
from ..own_connection import find_client_certificate, without_client_certificate
from ..plan import Plan, ShareUse, takes_snapshot
from ..proving.placement import Place, find_refusal, find_tester_obstacle
from ..questions import Interview
from ..run import Run
from ..second_site import describe_server, has_bucket
from ..settings import RestoreTestSettings
from ..work import HostPlan, HostProof
from .agent import ProtectedAgent, complete
from .restore_test import POD_PROGRAM, SECRET_PREFIX, RestoreTest, add_access

SEAL_CA_FILE = "/etc/custodes/seal-ca.pem"
_SEAL_QUESTIONS = {
    "awskms": ("access_key", "secret_key"),
    "azurekeyvault": ("client_secret",),
    "static": ("current_key",),
    "transit": ("token",),
}
_FIRST_HOUR, _SLOT_HOURS = 1, 2
"""The restore tests of the nodes start one after another, each after the default time limit of the previous one."""


def ask_test_node(
    run: Run, interview: Interview, host: Host, cluster: Cluster, store: StoreSpec
) -> tuple[Options, str]:
    """Return the options of a tester's restored node, and the reason why it cannot run the test, or ""."""
    node = run.read_restore_test(host).node
    if (machine := cluster.server.get("pod_machine")) and machine == host.facts["machine"]:
        node.setdefault("vault_binary", POD_PROGRAM)
    if problem := find_refusal(run, host) or find_tester_obstacle(host, cluster, node, store):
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
        return node | {"seal_credentials": answers}, ""
    if has_role:
        return node | {"allowed_hosts": [METADATA_SERVICE]}, ""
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
    run, nodes = plan.run, plan.cluster.nodes
    running = {host.name: describe_server(nodes[host.name].url, host.facts["server"]) for host in run.nodes}
    stopped = {host.name: run.second.recall(host) for host in run.second.stopped} if run.second else {}
    return running | stopped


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
        self._plan, self._run = plan, plan.run
        self._admin = admin if may_grant else None
        self._logins, self._logins_since = logins, logins_since
        self._tls = {name: admin[name] for name in ("ca_cert", "tls_server_name") if admin.get(name)}
        self._servers, self._now = list_servers(plan), datetime.now(timezone.utc)

    def describe(self) -> dict[str, HostPlan]:
        """Return the plan of each host that has work. Raises CustodesError for an invalid variable."""
        run = self._run
        plans = {host.name: self._plan_agent(host) for host in run.agents}
        for host in {host.name: host for host in (*run.agents, *run.testers)}.values():
            own = plans.get(host.name, HostPlan())
            if test := self._plan_restore_test(host, own):
                own.restore_test, own.proof = test, _plan_proof(self._plan)
                if test.settings.node.get("vault_binary") == POD_PROGRAM:
                    own.program_from = run.admin.get("kubernetes")
                plans[host.name] = own
        if run.second:
            for name, record in run.second.plan_records().items():
                plans.setdefault(name, HostPlan()).site_record = cast(SiteRecord, record)
            for name in run.second.list_staging():
                plans.setdefault(name, HostPlan()).inspects_standby = True
        return plans

    def _describe_connection(self, host: Host) -> Options:
        url = self._servers[host.name]["vault_api_addr"] if host.name in self._servers else self._run.admin["url"]
        return {"url": str(url)} | self._tls | find_client_certificate(host)

    def _is_stopped(self, host: Host) -> bool:
        return host.name in self._servers and host.name not in self._plan.cluster.nodes

    def _plan_agent(self, host: Host) -> HostPlan:
        plan, run, model = self._plan, self._run, self._run.find_model(host)
        attachments = Attachments(secrets=host.list_credentials(model))
        presets = {"only_on_leader": host.name in self._servers, "heartbeat": self._add_heartbeat(attachments)}
        connection = self._describe_connection(host)
        combined = ProtectedAgent(without_client_certificate(host), model, connection, attachments, presets)
        if self._admin is None:
            vault = combined.reuse_login(self._logins.get(access.SPARE, {}), is_own_too_new=plan.protection.is_earlier)
        else:
            vault = combined.plan_login(self._admin)
        settings = combined.specify(run.merge_agent(host), vault, plan.answers.stores)
        if self._is_stopped(host) and not has_bucket(plan.answers.stores, run.agents):
            # The host may find no snapshot. The plan and the assessment say so, and the kit is still needed.
            settings = replace(settings, verify=False)
        data_path = self._servers.get(host.name, {}).get("vault_recovery_data_path", "")
        can_prove_log = takes_snapshot(run, plan.cluster) and not self._is_stopped(host)
        agent = complete(host, settings, run.installed_agents, self._now, data_path)
        return HostPlan(
            agent=replace(agent, logins_since=self._logins_since),
            files=attachments.files,
            is_requested=plan.needs_snapshot,
            proves_log=bool(run.objective.log) and can_prove_log,
            checks_lock=plan.answers.node_checks_lock and host == plan.source,
        )

    def _add_heartbeat(self, attachments: Attachments) -> Options:
        """Return the heartbeat of an agent for which neither a variable nor a host has one."""
        answers = self._plan.answers
        if answers.heartbeat_url:
            return attachments.add_heartbeat(answers.heartbeat_url, answers.stores, answers.heartbeat_ca)
        # A new host gets the heartbeat of the others, or that of the kit.
        trust = attachments.add_heartbeat_ca(self._plan.heartbeat_ca)
        if heartbeat := self._plan.lost_heartbeat:
            attachments.secrets.setdefault(HEARTBEAT_URL, heartbeat.pop("url", ""))
            heartbeat.update(trust, url_credential=HEARTBEAT_URL)
        return heartbeat

    def _plan_restore_test(self, host: Host, own: HostPlan) -> RestoreTest | None:
        """Return the restore test, or None if it stays as it is. Add the files that it refers to."""
        plan, installed = self._plan, host.facts["configs"]["restore-test"]
        if not (self._run.adds_services or installed):
            return None
        if host.name not in plan.placement.hosts:
            is_ours = "server" in installed and not self._is_stopped(host)
            is_refused = installed and find_refusal(self._run, host)
            absent = RestoreTestSettings.read(Basis({}), {"state": "absent"})
            return RestoreTest(absent) if is_ours or is_refused else None
        attachments = Attachments(prefix=SECRET_PREFIX, secrets=dict(host.facts["credentials"]), files=own.files)
        if plan.placement.place is Place.TESTERS:
            settings, server = self._specify_on_tester(host, attachments), {}
        else:
            settings, server = self._specify_on_node(host, own), self._describe_server(host, attachments)
        return RestoreTest(
            add_access(settings, plan.answers.stores[0], self._logins[RESTORE_TEST], attachments), server
        )

    def _specify_on_tester(self, host: Host, attachments: Attachments) -> RestoreTestSettings:
        cluster = self._plan.cluster
        if certificates := cluster.server.get("seal_ca"):
            attachments.files[SEAL_CA_FILE] = certificates
        node = describe_seal(cluster, SEAL_CA_FILE) | self._plan.answers.test_nodes[host.name]
        settings = replace(self._run.read_restore_test(host), node=node)
        earlier_node = host.facts["configs"]["restore-test"].get("node", {})
        had_own_login = earlier_node and earlier_node.get("restored_mount_point") != AUTH_MOUNT
        if had_own_login and "restored_role_id" not in node:
            # Our login cannot read the canaries of the user's earlier one.
            return replace(settings, canaries=RestoreTestSettings.read(Basis(host.variables)).canaries)
        return settings

    def _specify_on_node(self, host: Host, own: HostPlan) -> RestoreTestSettings:
        presets = {"metrics_directory": own.agent.settings.metrics_directory} if own.agent else {}
        settings = self._run.read_restore_test(host, presets)
        return replace(settings, node={}, on_calendar=self._choose_schedule(host))

    def _describe_server(self, host: Host, attachments: Attachments) -> Options:
        server = host.facts["server"]
        return {
            "vault": attachments.add_connection(self._describe_connection(host)),
            "service": server["service"] or None,
            "port": server["port"],
            "is_only_node": self._plan.cluster.has_one_node,
            "logins_since": self._logins_since or None,
        }

    def _choose_schedule(self, host: Host) -> str:
        """The user's schedules count only if they differ, because two nodes must not run the test simultaneously."""
        names = self._plan.placement.hosts
        nodes = [node for node in self._run.nodes if node.name in names]
        own = {node.name: self._run.merge_restore_test(node).get("vault_restore_test_on_calendar") for node in nodes}
        if all(own.values()) and len(set(own.values())) == len(own):
            return str(own[host.name])
        hour = (_FIRST_HOUR + _SLOT_HOURS * sorted(names).index(host.name)) % 24
        return f"*-*-* {hour:02}:00:00"


def describe_pod_proof(plan: Plan) -> Options:
    """Return the part of the request that pods add, or {} if it has no work."""
    has_shares = bool(plan.answers.key_shares)
    if plan.cluster.is_shamir:
        has_work = has_shares and not plan.cluster.pod_obstacle
    else:
        is_on_controller = plan.placement.place is Place.CONTROLLER and bool(plan.placement.provers)
        has_work = is_on_controller and (plan.needs_proof or has_shares)
    if not has_work or plan.run.check_mode:
        return {}
    return {"pods": plan.run.admin["kubernetes"], "escrow": _plan_proof(plan).escrow}


def _plan_proof(plan: Plan) -> HostProof:
    store = plan.answers.stores[0]
    escrow = {
        "key_shares": list(plan.answers.key_shares),
        "threshold": plan.cluster.threshold,
        "audit_config": plan.cluster.server.get("audit_config", ""),
        "lock": {name: store[name] for name in ("object_lock_mode", "object_lock_days") if store.get(name)},
    }
    makes_escrow = plan.share_use is ShareUse.ESCROW and bool(plan.answers.key_shares)
    return HostProof(
        provers=list(plan.placement.provers),
        needs_all=plan.placement.place is Place.TESTERS,
        is_needed=plan.needs_proof,
        is_forced=plan.run.settings.prove_again,
        escrow=escrow if makes_escrow else {},
    )
