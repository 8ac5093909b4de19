# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare protect_vault: observe and ask, decide, and only then create the objects in Vault."""

from __future__ import annotations

import os
import platform
import shutil
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..base.errors import ProtectionError, VaultError
from ..offline import sandbox
from ..vault import approle
from ..vault.client import VaultClient
from ..vault.own_objects import AUTH_MOUNT, RECOVERY, RESTORE_TEST, SNAPSHOT, get_role_path
from ..vault.products import OPENBAO
from . import access, agents, cronjob, log_archive, own_connection, proof, saved_agent, storage
from .access import Logins
from .former_hosts import plan_cleanup
from .host_plans import HostPlanner, ask_test_node, describe_pod_proof
from .kit_options import PREVIOUS, describe_kit
from .observation import (
    LOGINS,
    Cluster,
    Protection,
    Reader,
    check_site,
    list_escrow_stores,
    observe_cluster,
    observe_protection,
)
from .placement import choose_placement
from .plan import Answers, Plan, ShareUse, find_source
from .pod_target import IMAGE, Target, choose_target
from .questions import Interview
from .sandbox_place import SandboxPlace, place_shamir_proof
from .site import Site
from .storage import Options
from .store_choice import StoreChoice
from .work import ControllerPlan, CronJob, Work

_PLACEHOLDER = {"auth_method": "approle", "role_id": "new", "secret_id": "new"}
_SHARE_QUESTIONS = {
    ShareUse.PROOF: "Unseal key shares, to prove the snapshot",
    ShareUse.ESCROW: "An escrow snapshot lets the recovery key shares open every later snapshot without the seal "
    "key. Recovery key shares",
}


class Preparation:
    """One run.

    Attributes:
        interview: has the secrets that no message may show.
        done: the changes so far.
    """

    def __init__(self, site: Site, client: VaultClient) -> None:
        self.interview = Interview(site)
        self.done: list[str] = []
        self._site, self._reader = site, Reader(client, may_log_in=not site.check_mode)
        self._tester_problems: dict[str, str] = {}

    def run(self) -> Work:
        """Return the work that remains. Raises CustodesError."""
        plan = self._ask_optional(self._observe())
        logins = {**plan.protection.logins, **dict.fromkeys(plan.protection.missing_roles, _PLACEHOLDER)}
        # This raises the errors of the roles' variables and of the kit, before anything is changed.
        result = self._describe(plan, logins, plan.protection.logins_since)
        self._site.say(plan.describe())
        return result if self._site.check_mode else self._apply(plan)

    def _observe(self) -> Plan:
        site, reader = self._site, self._reader
        check_site(site, reader.admin)
        cluster = observe_cluster(site, reader)
        own_connection.check_client_certificates(reader.admin.connection, site.agents)
        recovery_role = site.settings.get("vault_snapshot_recovery_role", get_role_path(RECOVERY))
        changes = access.plan_objects(reader.admin, recovery_role, follows=site.second.follows if site.second else None)
        password, kit = self.interview.open_kit(str(cluster.health.cluster_id))
        if site.is_in_kit:
            site = self._site = saved_agent.recall(site, kit)
        elif site.is_in_pods:
            # A run without these variables must not take the pull secrets or the cloud identity from the CronJob.
            saved = saved_agent.SavedAgent.from_kit(kit).variables
            site = self._site = replace(site, settings={**saved, **site.settings})
        log_archive.check(site, cluster)
        answers = self._ask_required(cluster, password, kit)
        protection = observe_protection(site, reader, cluster, answers.kit, answers.stores)
        if protection.lacks_canary and access.WRITE_CANARY not in changes:
            changes.append(access.WRITE_CANARY)
        placement = choose_placement(site, cluster, answers.stores[0], self._tester_problems)
        place, obstacle = SandboxPlace(), ""
        if cluster.is_shamir:
            place = place_shamir_proof(sandbox.find_obstacle(), site, cluster, answers.stores[0])
            if not place.host:
                obstacle = place.problem or self._find_controller_obstacle(cluster, protection, answers.stores[0])
        cleanup = plan_cleanup(reader.admin, site, cluster)
        changes += cleanup.changes
        notes = [*cleanup.notes, *own_connection.iter_notes(reader.admin.connection, os.environ)]
        return Plan(site, cluster, protection, answers, changes, placement, obstacle, notes, place)

    def _ask_required(self, cluster: Cluster, password: str, kit: Mapping[str, Any]) -> Answers:
        site, interview = self._site, self.interview
        choice = StoreChoice(site, interview, kit)
        stores, test_nodes = choice.find(), {}
        for host in site.testers:
            first_store = stores[0] if stores else {}
            test_nodes[host.name], self._tester_problems[host.name] = ask_test_node(
                interview, host, cluster, first_store
            )
        self._require_answers(is_enough_for_a_plan=bool(stores))
        stores = [choice.check(store, cluster) for store in stores]
        stores = log_archive.add_key(site, kit, stores)
        interview.secrets += [store.get(storage.LOG_KEY) for store in stores]
        kit_key = choice.find_kit_key(stores)
        target = choose_target(site, interview, stores) if site.is_in_pods else Target()
        self._require_answers(is_enough_for_a_plan=True)
        return Answers(password, kit, stores, kit_key, test_nodes, target)

    def _require_answers(self, *, is_enough_for_a_plan: bool) -> None:
        unanswered = self.interview.unanswered
        if not unanswered:
            return
        problem = f"There is no terminal for the questions. Set {'; '.join(unanswered)}."
        if not (self._site.check_mode and is_enough_for_a_plan):
            raise ProtectionError(problem)
        self._site.say(problem)
        unanswered.clear()

    def _find_controller_obstacle(self, cluster: Cluster, protection: Protection, store: Options) -> str:
        if protection.history is None:
            return f"the controller needs its own access to {storage.get_label(store)}"
        if store.get("age_recipients") and not store.get("age_identity"):
            return "the controller needs age_identity in vault_store to decrypt the snapshot"
        if not cluster.pod_obstacle:
            return ""
        source = find_source(self._site, cluster)
        return proof.find_obstacle(cluster.health.product, source.facts if source else None)

    def _ask_optional(self, plan: Plan) -> Plan:
        """Without a terminal, these questions count as skipped."""
        site, answers = self._site, plan.answers
        if site.check_mode:
            return plan
        sources = (site.settings, *(host.variables for host in site.agents))
        has_decided = any("vault_snapshot_heartbeat" in variables for variables in sources)
        if (site.agents or site.is_in_pods) and not plan.is_watched and not has_decided:
            answers = replace(answers, heartbeat_url=self.interview.ask_heartbeat(answers.stores))
        if question := _SHARE_QUESTIONS.get(plan.share_use):
            if plan.sandbox.host:
                question += f" on {plan.sandbox.host.name}"
            answers = replace(answers, key_shares=self.interview.ask_key_shares(question, plan.cluster.threshold or 1))
        return replace(plan, answers=answers)

    def _apply(self, plan: Plan) -> Work:
        site, reader = self._site, self._reader
        for change in plan.changes:
            access.apply(reader.admin, change)
            self.done.append(change.text)
        if plan.changes and not plan.cluster.peer_count:
            # The backup's login exists now, and can read what the administrator may not.
            cluster = observe_cluster(site, reader)
            log_archive.check(site, cluster)
            placement = choose_placement(site, cluster, plan.answers.stores[0], self._tester_problems)
            plan = replace(plan, cluster=cluster, placement=placement)
        logins = self._issue_logins(plan)
        times = [
            access.read_login_time(reader.admin, role, logins[role]) or 0 for role in logins.keys() - {access.SPARE}
        ]
        return self._describe(plan, logins, max(times))

    def _issue_logins(self, plan: Plan) -> Logins:
        """Return all logins. The kit gets new logins and a new log key immediately, in case the run fails."""
        admin, issued = self._reader.admin, dict[str, access.Login]()
        try:
            for role in plan.protection.missing_roles:
                issued[role] = access.issue_login(admin, role)
                self.interview.secrets.append(issued[role]["secret_id"])
            logins = {**plan.protection.logins, **issued}
            if issued or log_archive.keep_key(plan.answers.kit, plan.answers.stores):
                self._save_logins(plan, logins)
        except BaseException:
            for role, login in issued.items():
                with suppress(VaultError):
                    approle.destroy_secret_id(admin, AUTH_MOUNT, access.get_role(role), login["secret_id"])
            raise
        self.done += [f"Issue a secret ID for the login {role}" for role in issued]
        return logins

    def _save_logins(self, plan: Plan, logins: Logins) -> None:
        kit = describe_kit(plan, logins, self._reader.admin.connection, {})
        if plan.answers.kit:
            # Until the agents have changed, the snapshots are where the existing kit says.
            new = {name: value for name, value in kit["variables"].items() if name in (*LOGINS.values(), PREVIOUS)}
            new.update(log_archive.keep_key(plan.answers.kit, plan.answers.stores))
            kit["variables"] = {**plan.answers.kit, **new}
        self._site.write_kit(plan.answers.password, kit)

    @property
    def _admin(self) -> Options:
        """The options with which the controller reaches the leader and logs in."""
        connection = self._reader.admin.connection
        tls = {name: value for name in ("ca_cert", "tls_server_name") if (value := getattr(connection, name))}
        return {**self._site.admin, **tls, "url": connection.url}

    def _describe(self, plan: Plan, logins: Logins, logins_since: int) -> Work:
        """Return the input of the hosts, of the proof, of the kit and of the assessment."""
        site, answers = self._site, plan.answers
        has_agents = all(map(agents.list_installed, site.agents))
        job = self._describe_cronjob(plan, logins) if site.is_in_pods else None
        hosts = HostPlanner(plan, self._admin, logins, logins_since).describe()
        controller = ControllerPlan(
            kit=describe_kit(plan, logins, self._reader.admin.connection, hosts),
            kit_directory=site.kit_directory,
            kit_password=answers.password,
            connection=self._admin,
            stores=list(answers.stores),
            escrow_stores=list_escrow_stores(site, answers.kit),
            rpo=site.objective.seconds,
            nodes=[host.name for host in site.nodes],
            agents=[host.name for host in site.agents],
            notes=[*plan.iter_notes(), *([job.next_step] if job and not job.applies else [])],
        )
        return Work(
            changed=plan.changes_vault or (site.check_mode and not has_agents),
            # In check mode, no agent can be examined whose logins and files do not exist yet.
            continues=not site.check_mode or (has_agents and not plan.changes_vault),
            needs_snapshot=plan.needs_snapshot,
            hosts=hosts,
            cronjob=job,
            proof=self._describe_proof(plan, logins[RESTORE_TEST], logins_since),
            controller=controller,
        )

    def _describe_cronjob(self, plan: Plan, logins: Logins) -> CronJob:
        site, answers = self._site, plan.answers
        settings = {**site.settings, IMAGE: answers.target.image}
        connection, heartbeat_url = self._reader.admin.connection, plan.pod_heartbeat
        job = cronjob.plan_cronjob(settings, connection, answers.stores, logins.get(SNAPSHOT, {}), heartbeat_url)
        job.variables.update(vault_rpo=site.rpo, vault_product=plan.cluster.health.product or "vault")
        agents.check_extra_variables(job.variables, site.extra)
        return replace(job, applies=answers.target.applies, installed=answers.target.installed)

    @staticmethod
    def _describe_proof(plan: Plan, login: access.Login, logins_since: int) -> Options:
        """Return the request of `proof.prove`."""
        source, name = plan.source, "bao" if plan.cluster.health.product == OPENBAO else "vault"
        fits = source and source.facts["machine"] == f"{platform.system()} {platform.machine()}"
        remote = source.facts["server"].get("program", "") if source and fits and not shutil.which(name) else ""
        host = plan.sandbox.host or source
        return {
            "host": host.name if host else "localhost",
            "runs_on_host": plan.sandbox.host is not None,
            "store": plan.answers.stores[0],
            "login": login,
            "logins_since": logins_since,
            "programs": [remote, name],
            "key_shares": list(plan.answers.key_shares) if plan.share_use is ShareUse.PROOF else [],
            "missing": plan.missing_for_proof,
            "again": plan.proves_again,
            **describe_pod_proof(plan),
        }
