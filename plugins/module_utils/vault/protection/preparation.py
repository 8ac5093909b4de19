# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare protect_vault: observe and ask, decide, and only then create the objects in Vault."""

from __future__ import annotations

import os
import platform
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from ...base.errors import CustodesError, FileError, ProtectionError, VaultError
from ...base.times import format_utc
from ...report.model import Fix, Note
from ...settings.declaration import Options
from ...vault_api.client import VaultClient
from ...vault_api.login import approle
from ...vault_api.login.key_shares import collect_shares
from ...vault_api.own_objects import AUTH_MOUNT, RECOVERY, RESTORE_TEST, SNAPSHOT, get_role_path
from ...vault_api.products import OPENBAO
from ..assessment.cluster import read_present_keys
from ..backup.weakness import UNLOCKED_STORE
from ..kit.former_stores import list_history
from ..sandbox import bubblewrap as sandbox
from ..snapshot.authentication import KEY_OPTION
from ..snapshot.key_check import shares_match
from ..stores.spec import StoreSpec
from . import access, own_connection
from .access import Logins
from .clients import check_clients
from .destinations import bucket_setup, exposure, log_archive, moves, store_key
from .destinations.kit_keys import find_kit_keys, iter_read_problems
from .destinations.outlook import look_ahead
from .destinations.store_choice import StoreChoice
from .destinations.weakening import list_weakenings
from .for_kit.earlier_logins import GENERATIONS
from .for_kit.kit_options import PREVIOUS, describe_kit
from .for_kit.saved_agent import KIT_KEY
from .former_hosts import has_all_nodes, plan_cleanup
from .hosts.plans import HostPlanner, ask_test_node, describe_pod_proof
from .observation import (
    LOGINS,
    Cluster,
    Protection,
    Reader,
    check_run,
    list_escrow_stores,
    observe_cluster,
    observe_protection,
)
from .plan import Answers, Plan, ShareUse, find_source, takes_snapshot
from .pods.plan import CronJob, ProtectedCronJob
from .pods.target import Target, choose_target
from .proving import proof
from .proving.placement import Placement, choose_placement
from .proving.sandbox_place import SandboxPlace, place_shamir_proof
from .questions import Interview
from .retirement import EXPOSED_KEYS, Retirement
from .run import Run
from .work import ControllerPlan, HostPlan, Work

RecallKit = Callable[[Run, VaultClient, str], Run]
"""Gets the ID of the cluster, and returns the run once its directory has the cluster's newest kit."""
_PLACEHOLDER = {"auth_method": "approle", "role_id": "new", "secret_id": "new"}
_SAVED_FIRST = (*LOGINS.values(), PREVIOUS, GENERATIONS, EXPOSED_KEYS)
_NO_SNAPSHOT = "vault_snapshot_verify is false, so this run takes no snapshot. Run it again after the first one"
_NO_KIT_KEY = "Only the nodes have access to the bucket. A recovery needs a login to it that works without Vault."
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

    def __init__(self, run: Run, client: VaultClient, recall_kit: RecallKit = lambda run, *_cluster: run) -> None:
        self._recall_kit = recall_kit
        self.interview = Interview(run)
        self.done: list[str] = []
        self._run, self._reader = run, Reader(client, may_log_in=not run.check_mode)
        self._tester_problems: dict[str, str] = {}
        self._key_check = ""

    def run(self) -> Work:
        """Return the work that remains. Raises CustodesError."""
        plan = self._ask_optional(self._observe())
        logins = dict(plan.protection.logins) | dict.fromkeys(plan.protection.missing_roles, _PLACEHOLDER)
        # This raises the errors of the roles' variables and of the kit, before anything is changed.
        work = self._describe(plan, logins, plan.protection.logins_since)
        weakenings = self._list_weakenings(plan, work)
        former = [store.label for store in work.controller.former_stores]
        agents = [work.cronjob, *(host.agent for host in work.hosts.values())]
        outlook = look_ahead(plan, [agent.settings for agent in agents if agent], self._reader)
        if weakenings or outlook.risks or not plan.repeats(work.controller.kit["variables"]):
            self._run.say(plan.describe(weakenings, former, outlook.sizes))
        self._run.require(*plan.iter_risks(weakenings), *outlook.risks)
        if not self._run.check_mode:
            plan = self._apply(plan)
            valid = self._issue_logins(plan)
            work = self._describe(plan, valid, self._read_logins_since(valid))
        self._run.report(*plan.iter_remarks())
        return work

    def _observe(self) -> Plan:
        run, reader = self._run, self._reader
        check_run(run, reader.admin)
        cluster = observe_cluster(run, reader)
        own_connection.check_client_certificates(reader.admin.connection, run.agents)
        changes = self._plan_objects()
        run = self._recall_kit(run, reader.admin, str(cluster.health.cluster_id))
        self.interview = Interview(run)
        password, kit = self.interview.open_kit(str(cluster.health.cluster_id))
        run = self._run = replace(run, kit=kit)
        log_archive.check(run, cluster)
        check_clients(run, cluster)
        answers = self._ask_required(cluster, password)
        protection = observe_protection(run, reader, cluster, answers.readers)
        if protection.lacks_canary and access.WRITE_CANARY not in changes:
            changes.append(access.WRITE_CANARY)
        placement = self._place_restore_test(cluster, protection, answers.stores[0])
        place, obstacle = self._place_shamir_proof(cluster, protection, answers.stores[0])
        cleanup = plan_cleanup(reader.admin, run, cluster)
        changes += cleanup.changes
        notes = list(own_connection.iter_notes(reader.admin.connection, os.environ))
        return Plan(run, cluster, protection, answers, changes, placement, obstacle, notes, place, cleanup.remarks)

    def _plan_objects(self) -> list[access.Change]:
        run = self._run
        variables = next(iter(run.merge_agents()), run.variables)
        recovery_role = variables.get("vault_snapshot_recovery_role", get_role_path(RECOVERY))
        follows = run.second.follows if run.second else None
        return access.plan_objects(self._reader.admin, recovery_role, follows=follows)

    def _ask_required(self, cluster: Cluster, password: str) -> Answers:
        run, interview = self._run, self.interview
        choice = StoreChoice(run, interview)
        choice.connect()
        if password and run.settings.replace_keys:
            password = run.settings.new_password or password
        password = password or interview.choose_password()
        stores, test_nodes = choice.find(), {}
        if run.check_mode:
            # This comes before the tests, because the files may be the remedy for a refusal.
            self._write_setup(stores)
        first_store = stores[0] if stores else StoreSpec({})
        for host in run.testers:
            node, problem = ask_test_node(run, interview, host, cluster, first_store)
            test_nodes[host.name], self._tester_problems[host.name] = node, problem
        self._require_answers(is_enough_for_a_plan=bool(stores))
        kit_keys = find_kit_keys(run, interview, stores, choice.in_kit)
        stores = [choice.check(store, key, cluster, self._reader) for store, key in zip(stores, kit_keys)]
        stores = store_key.add_key(run, stores)
        interview.secrets += [store.get(KEY_OPTION) for store in stores]
        target = choose_target(run, interview, stores) if run.is_in_pods else Target()
        self._require_answers(is_enough_for_a_plan=True)
        return self._test_keys(Answers(password, stores, kit_keys, test_nodes, target), choice.list_earlier())

    def _write_setup(self, stores: Sequence[StoreSpec]) -> None:
        try:
            for instructions in bucket_setup.write_setup(stores, self._run.settings.kit_directory):
                self._run.say(instructions)
        except FileError as error:
            # A kit may be in a directory that only root can change. Its plan is still of use.
            self._run.report(Note(f"The policies and the lifecycle rules are not written beside the kit. {error}"))

    def _test_keys(self, answers: Answers, earlier: Sequence[StoreSpec]) -> Answers:
        run, stores, kit_keys = self._run, answers.stores, answers.kit_keys
        starts_locking = any(map(exposure.lacks_first_lock, answers.readers))
        exposures = list(exposure.iter_store_risks(stores, run.report, may_write=not run.check_mode, kit_keys=kit_keys))
        lacks_access = any(exposure.NO_ACCESS in risk.text for risk in exposures)
        is_left_to_node = lacks_access and bool(run.agents) and not run.has_accepted(UNLOCKED_STORE, stores)
        has_new_store = not all(store.is_directory or store.find_in(earlier) for store in stores)
        if run.check_mode and lacks_access and (has_new_store or is_left_to_node):
            labels = [store.label for store in answers.readers if not (store.is_directory or store.has_credentials)]
            run.report(Note(f"This plan has no key for {', '.join(labels)}. The real run tests the bucket."))
            exposures.clear()
        elif is_left_to_node:
            run.report(Note(_NO_KIT_KEY, Fix(f"Give the kit a key that only reads, with -e {KIT_KEY}=ask.")))
            exposures.clear()
        # The test of the lock has stored an object, so this proves a read even before the first snapshot.
        if problems := list(iter_read_problems(answers.kit_stores)):
            raise ProtectionError(" ".join(problems))
        exposures += exposure.iter_kit_risks(stores, kit_keys, list_escrow_stores(run))
        exposures += exposure.iter_expiry_risks([*stores, *answers.kit_stores])
        history = exposure.drop_writing_keys(list_history(run.kit, stores), stores, kit_keys[0])
        tested = replace(answers, exposures=exposures, starts_locking=starts_locking, history=history)
        return replace(tested, node_checks_lock=is_left_to_node)

    def _require_answers(self, *, is_enough_for_a_plan: bool) -> None:
        unanswered = self.interview.unanswered
        if not unanswered:
            return
        problem = f"There is no terminal for the questions. Set {'; '.join(unanswered)}."
        if not (self._run.check_mode and is_enough_for_a_plan):
            raise ProtectionError(problem)
        self._run.report(Note(problem))
        unanswered.clear()

    def _list_weakenings(self, plan: Plan, work: Work) -> list[str]:
        """Compare each agent with the installed one. If all of those are lost, the kit remembers their stores."""
        run, lines = self._run, []
        in_kit = [] if run.installed_agents else StoreChoice(run, self.interview).in_kit
        earlier = {host.name: host.agent.deployed for host in run.agents} or {"": plan.answers.target.deployed}
        for name, deployed in earlier.items():
            agent = work.cronjob or work.hosts.get(name, HostPlan()).agent
            # An agent without a retention keeps everything.
            installed = [StoreSpec({"retention": {}}).merge(store) for store in deployed.destinations]
            lines += list_weakenings(installed or in_kit, agent.settings.destinations if agent else [])
        return list(dict.fromkeys(lines))

    def _awaits_snapshot(self, cluster: Cluster, protection: Protection) -> bool:
        """Whether a proof needs a new snapshot, which this run must not take."""
        is_needed = bool(protection.missing_roles) or protection.lacks_snapshot
        return is_needed and not takes_snapshot(self._run, cluster)

    def _place_restore_test(self, cluster: Cluster, protection: Protection, store: StoreSpec) -> Placement:
        placement = choose_placement(self._run, cluster, store, self._tester_problems)
        return placement.without_proof(_NO_SNAPSHOT) if self._awaits_snapshot(cluster, protection) else placement

    def _place_shamir_proof(
        self, cluster: Cluster, protection: Protection, store: StoreSpec
    ) -> tuple[SandboxPlace, str]:
        """Return the place, and why this run cannot prove a snapshot there, or ""."""
        if not cluster.is_shamir:
            return SandboxPlace(), ""
        if self._awaits_snapshot(cluster, protection):
            return SandboxPlace(), _NO_SNAPSHOT
        place = place_shamir_proof(sandbox.find_obstacle(), self._run, cluster, store)
        if place.host:
            return place, ""
        return place, place.problem or self._find_controller_obstacle(cluster, protection, store)

    def _find_controller_obstacle(self, cluster: Cluster, protection: Protection, store: StoreSpec) -> str:
        if protection.history is None:
            return f"the controller needs its own access to {store.label}"
        if store.lacks_age_identity:
            return "the controller needs age_identity in vault_store to decrypt the snapshot"
        if not cluster.pod_obstacle:
            return ""
        source = find_source(self._run, cluster)
        return proof.find_obstacle(cluster.health.product, source.facts if source else None)

    def _ask_optional(self, plan: Plan) -> Plan:
        """Without a terminal, these questions count as skipped."""
        run, answers = self._run, plan.answers
        if run.check_mode:
            return plan
        if run.merge_agents() and not (plan.is_watched or plan.declines_heartbeat):
            url, certificates = self.interview.ask_heartbeat(answers.stores)
            answers = replace(answers, heartbeat_url=url or "", heartbeat_ca=certificates, skips_heartbeat=url == "")
        if question := _SHARE_QUESTIONS.get(plan.share_use):
            if plan.sandbox.host:
                question += f" on {plan.sandbox.host.name}"
            are_right = partial(self._are_unseal_shares, plan.cluster)
            shares = self.interview.ask_key_shares(question, plan.cluster.threshold or 1, are_right)
            answers = replace(answers, key_shares=shares or (), skips_shares=shares is None)
        return replace(plan, answers=answers)

    def _are_unseal_shares(self, cluster: Cluster, shares: Sequence[str]) -> bool | None:
        """Return None if that is unknown. Before the first run, only few administrators may read a snapshot."""
        if cluster.is_shamir and not self._key_check:
            with suppress(CustodesError):
                keys = self._reader.read(read_present_keys)
                self._key_check = keys["key_check"] if keys else ""
        return shares_match(shares, self._key_check)

    def _apply(self, plan: Plan) -> Plan:
        """Create the objects in Vault. Return the plan with the facts that only the backup's login can read."""
        run, reader = self._run, self._reader
        for change in plan.changes:
            access.apply(reader.admin, change)
            self.done.append(change.text)
        if plan.changes and not plan.cluster.peer_count:
            # The backup's login exists now, and can read what the administrator may not.
            cluster = observe_cluster(run, reader)
            log_archive.check(run, cluster)
            placement = self._place_restore_test(cluster, plan.protection, plan.answers.stores[0])
            plan = replace(plan, cluster=cluster, placement=placement)
        if plan.share_use is ShareUse.PROOF and plan.answers.key_shares:
            are_right = partial(self._are_unseal_shares, plan.cluster)
            threshold, given = plan.cluster.threshold or 1, plan.answers.key_shares
            shares = collect_shares(lambda question: run.ask(question, True), "", threshold, are_right, given)
            self.interview.secrets += shares
            plan = replace(plan, answers=replace(plan.answers, key_shares=shares))
        return plan

    def _read_logins_since(self, logins: Logins) -> int:
        roles = logins.keys() - {access.SPARE}
        return max(access.read_login_time(self._reader.admin, role, logins[role]) or 0 for role in roles)

    def _issue_logins(self, plan: Plan) -> Logins:
        """Return all logins. The kit gets new logins and a new log_key immediately, in case the run fails."""
        admin, issued = self._reader.admin, dict[str, access.Login]()
        try:
            for role in plan.protection.missing_roles:
                issued[role] = access.issue_login(admin, role)
                self.interview.secrets.append(issued[role]["secret_id"])
            logins = dict(plan.protection.logins) | issued
            if issued or store_key.keep_key(plan.run.kit, plan.answers.stores):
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
        if plan.run.kit:
            # Until the agents have changed, the snapshots are where the existing kit says.
            new = {name: value for name, value in kit["variables"].items() if name in _SAVED_FIRST}
            new.update(store_key.keep_key(plan.run.kit, plan.answers.stores))
            kit["variables"] = dict(plan.run.kit) | new
        self._run.write_kit(plan.answers.password, kit)

    @property
    def _admin(self) -> Options:
        """The options with which the controller reaches the leader and logs in."""
        connection = self._reader.admin.connection
        tls = {name: value for name in ("ca_cert", "tls_server_name") if (value := getattr(connection, name))}
        return self._run.admin | tls | {"url": connection.url}

    def _describe(self, plan: Plan, logins: Logins, logins_since: int) -> Work:
        """Return the input of the hosts, of the proof, of the kit and of the assessment."""
        run, answers = self._run, plan.answers
        has_agents = all(host.agent.destinations for host in run.agents)
        job = self._describe_cronjob(plan, logins) if run.is_in_pods else None
        hosts = HostPlanner(plan, self._admin, logins, logins_since).describe()
        since = format_utc(time.time()) if plan.starts_authentication else ""
        controller = ControllerPlan(
            kit=describe_kit(plan, logins, self._reader.admin.connection, hosts, since),
            kit_directory=run.settings.kit_directory,
            kit_password=answers.password,
            connection=self._admin,
            stores=list(answers.stores),
            kit_stores=answers.kit_stores,
            escrow_stores=list_escrow_stores(run),
            rpo=run.objective.seconds,
            nodes=[host.name for host in run.nodes],
            agents=[host.name for host in run.agents],
            expects_proof=plan.expects_proof,
            former_stores=self._list_former_stores(plan, hosts, job),
            retirement=Retirement(dict(logins), plan.changes_keys, _find_agent_without_keys(plan)),
        )
        return Work(
            changed=plan.changes_vault or (run.check_mode and not has_agents),
            # In check mode, no agent can be examined whose logins and files do not exist yet.
            continues=not run.check_mode or (has_agents and not plan.changes_vault),
            needs_snapshot=plan.needs_snapshot,
            hosts=hosts,
            cronjob=job,
            proof=self._describe_proof(plan, logins[RESTORE_TEST], logins_since),
            controller=controller,
        )

    def _list_former_stores(self, plan: Plan, hosts: Mapping[str, HostPlan], job: CronJob | None) -> list[StoreSpec]:
        current = list(plan.answers.stores)
        for agent in (job, *(host.agent for host in hosts.values())):
            current += agent.settings.destinations if agent else []
        return moves.list_former(StoreChoice(plan.run, self.interview).list_earlier(), current)

    def _describe_cronjob(self, plan: Plan, logins: Logins) -> CronJob:
        target, connection = plan.answers.target, self._reader.admin.connection
        login = logins.get(SNAPSHOT, {})
        combined = ProtectedCronJob(target.variables, target.deployed, connection, login, target.service)
        product = plan.cluster.health.product or "vault"
        job = combined.specify(plan.answers.stores, plan.pod_heartbeat, product, plan.heartbeat_ca)
        return replace(job, applies=target.applies)

    @staticmethod
    def _describe_proof(plan: Plan, login: access.Login, logins_since: int) -> Options:
        """Return the request of `proof.prove`."""
        source, name = plan.source, "bao" if plan.cluster.health.product == OPENBAO else "vault"
        fits = source and source.facts["machine"] == f"{platform.system()} {platform.machine()}"
        servers = plan.protection.servers
        remote = proof.choose_remote_program(source.facts["server"], name, servers.version) if source and fits else ""
        host = plan.sandbox.host or source
        request = {
            "host": host.name if host else "localhost",
            "runs_on_host": plan.sandbox.host is not None,
            "store": dict((plan.answers.stores if plan.sandbox.host else plan.answers.readers)[0]),
            "login": login,
            "logins_since": 0 if plan.protection.keeps_proof else logins_since,
            "servers": servers._asdict(),
            "programs": [remote, name],
            "key_shares": list(plan.answers.key_shares) if plan.share_use is ShareUse.PROOF else [],
            "missing": plan.missing_for_proof,
            "again": plan.run.settings.prove_again,
        }
        return request | describe_pod_proof(plan)


def _find_agent_without_keys(plan: Plan) -> str:
    """Return why an agent may not get its new keys from this run, or why no snapshot shows that it has. Or ""."""
    run = plan.run
    if not takes_snapshot(run, plan.cluster):
        return "vault_snapshot_verify is false, so this run takes no snapshot"
    if run.is_in_pods:
        return ""
    inspected = [host.name for host in (*run.nodes, *run.agents) if "configs" in host.facts]
    if missing := [name for name in dict.fromkeys([*run.host_names, *run.unreachable]) if name not in inspected]:
        return f"this run has not reached {', '.join(missing)}"
    return "" if run.agents and has_all_nodes(run, plan.cluster) else "this run lacks a node or its agent"
