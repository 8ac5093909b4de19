# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hosts, a namespace and a real kit, on which protect_vault and the roles run without Ansible.

Vault, the stores, systemd and kubectl are simulated. The agent's code and libraries are fixed bytes.
"""

from __future__ import annotations

import json
from dataclasses import asdict, replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import heartbeat
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import EMPTY
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.sealing import new_key
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import ADDED_STORES, SECRET_ID
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import (
    access,
    observation,
    preparation,
    takeover,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import host as inspection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import (
    exposure,
    store_choice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.outlook import Outlook
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.former_hosts import Cleanup
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts import agent, restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.jobs import (
    AgentRenderer,
    build_test_job,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.plan import (
    CronJob,
    specify_for_role,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import HostPlan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import (
    format_manifest,
    parse_manifest,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain
from tools.checkout import ROOT

CA = ROOT / "tests/released/e9f57ceb/kit/vault-ca.pem.txt"
ADDRESSES = {"a": "192.0.2.11", "b": "192.0.2.12", "tester": "192.0.2.20"}
KEY = new_key()
PODS = {"namespace": "vault", "statefulset": "vault"}
SEAL = {"seals": {"awskms": {"kms_key_id": "seal"}}}


class PlainCipher:
    """Ansible Vault would take most of the time of a run."""

    password = "password"
    encrypt = decrypt = staticmethod(str)


def describe_blank_host(name):
    server = {"service": "vault", "port": 8200, "data_path": "/opt/vault/data", "node_id": name, **SEAL}
    return {
        "problems": [],
        "unreadable": [],
        "machine": "other",
        "addresses": [ADDRESSES[name]],
        "systemd_version": 252,
        "has_program": True,
        "sandbox_obstacle": "",
        "server": {} if name == "tester" else {**server, "is_in_container": False},
        "configs": {"snapshot": {}, "restore-test": {}},
        "units": {"snapshot": {}, "restore-test": {}},
        "credentials": {},
        "added_stores": [],
        "directories": {},
        "shared_directories": [],
    }


def get_url(name):
    return f"https://{ADDRESSES[name]}:8200"


class Estate:
    """`files` has what the last run has given to each host or to the namespace, and `said` its plan."""

    def __init__(self, directory: Path, monkeypatch):
        self.directory, self.kit_path = directory, directory / "vault-kit"
        self.facts = {name: describe_blank_host(name) for name in ADDRESSES}
        self.files, self.said, self.applied, self.written, self.issued = {}, [], [], [], []
        self.remarks = []
        self.seal, self.weakness = "awskms", ""
        self.deleters = set()
        """The access keys that can delete, each with a bucket."""
        self.accepted = {"custodes_accept_risks": exposure.WRITING_KIT_KEY}
        for owner, name, simulation in (
            (preparation, "check_run", lambda *_arguments: None),
            (preparation, "check_clients", lambda *_arguments: None),
            (preparation, "observe_cluster", self._observe),
            (preparation, "plan_cleanup", lambda *_arguments: Cleanup([], [])),
            (takeover, "_observe", self._observe),
            (preparation.Preparation, "_are_unseal_shares", lambda *_arguments: None),
            (access, "plan_objects", lambda *_arguments, **_options: []),
            (access, "issue_login", self._issue_login),
            (access, "read_login_time", lambda _client, _name, login: 100 if login else None),
            (access, "is_aged", lambda _time: False),
            (observation, "_read_history", lambda *_arguments: EMPTY),
            (observation, "_find_escrow", lambda *_arguments: None),
            (observation, "_lacks_canary", lambda *_arguments: False),
            (store_choice.StoreChoice, "check", lambda _self, store, *_arguments: store),
            (store_choice.StoreChoice, "_connect", lambda _self, store, _others: store),
            (preparation, "iter_read_problems", lambda _stores: ()),
            (preparation, "look_ahead", lambda *_arguments: Outlook()),
            (exposure, "_find_weakness", lambda *_arguments, **_options: self.weakness),
            (exposure, "lacks_first_lock", lambda _store: False),
            (exposure, "_find_ability", self._find_ability),
            (heartbeat, "ping", lambda *_arguments, **_options: None),
            (Kubectl, "get", lambda _self, *names, **_options: self._get_object(*names)),
            (Kubectl, "run", lambda *_arguments, **_options: "production"),
        ):
            monkeypatch.setattr(owner, name, simulation)

    @property
    def kit(self):
        return read_kit(self.kit_path, PlainCipher())["variables"]

    def _observe(self, run, *_arguments):
        seal = {"type": self.seal, "threshold": 1}
        health = NodeHealth("", True, cluster_id="1", cluster_name="prod", product="vault", seal=seal)
        nodes = {host.name: replace(health, url=get_url(host.name), http_status=429) for host in run.nodes}
        if nodes:
            nodes["a"] = replace(nodes["a"], http_status=200)
        return observation.Cluster(health, nodes, len(nodes), SEAL, [], [], list(nodes), pod_obstacle="")

    def _find_ability(self, store):
        return "delete" if (store.get("access_key"), store.get("bucket")) in self.deleters else ""

    def _issue_login(self, _client, name):
        self.issued.append(name)
        return {"auth_method": "approle", "mount_point": "custodes", "role_id": name, "secret_id": f"{name}-id"}

    def _get_object(self, kind, name):
        if kind == "service":
            return {"kind": "Service"}
        found = (one for one in self.applied if (one["kind"].lower(), one["metadata"]["name"]) == (kind, name))
        return next(found, None)

    def _write_kit(self, _password, options):
        write_kit(
            self.kit_path, Request(**options, key=KEY), PlainCipher(), self.directory / "source", check_mode=False
        )

    def _list_hosts(self, names, variables):
        return [Host(name, variables, self.facts[name]) for name in names]

    def _describe_run(self, variables, admin, answers, nodes=(), testers=()):
        def ask(question, _is_secret):
            return next((answer for word, answer in answers.items() if word in question), None)

        self.said.clear()
        self.remarks.clear()
        nodes = self._list_hosts(nodes, variables)
        return Run(
            {"vault_kit_password": "password", **variables},
            {"url": get_url("a"), "ca_cert": str(CA), **admin},
            ask,
            self.said.append,
            lambda password, _cluster: read_kit(self.kit_path, password and PlainCipher()),
            self._write_kit,
            nodes,
            nodes,
            self._list_hosts(testers, variables),
            read_manifest=lambda _path: self.written,
            consent=Consent(
                (self.accepted | variables).get, lambda question: ask(question, False), self.remarks.append
            ),
        )

    def _prepare(self, run):
        client = SimpleNamespace(connection=Connection.from_options({**run.admin, "proxies": {}}))
        work = preparation.Preparation(run, client).run()
        self._write_kit("", work.controller.kit)
        return work

    def protect(self, variables, testers=(), **answers):
        """`answers` has the answer to the question with a word."""
        work = self._prepare(self._describe_run(variables, {}, answers, "ab", testers))
        self._install_all(work.hosts)
        return work

    def take_over(self, key, further_keys=None):
        """Lose all hosts, and give the new ones their agents from the kit."""
        self.facts = {name: describe_blank_host(name) for name in ADDRESSES}
        run = replace(self._describe_run({}, {}, {}, "ab"), is_in_kit=True)
        work = takeover.plan_takeover(run, self.kit, key, {}, further_keys)
        self.remarks += work.remarks
        assert work.problem == ""
        self._write_kit("", work.kit)
        self._install_all(work.hosts)

    def role(self, variables):
        self.files = {}
        hosts = [Host(name, {"vault_api_addr": get_url(name), **variables}, self.facts[name]) for name in "ab"]
        peers, now = [host.agent for host in hosts], datetime.now(UTC)
        self._install_all({host.name: HostPlan(agent.specify_for_role(host, peers, now)) for host in hosts})

    def restore_test_role(self, variables):
        self._install_all({"tester": HostPlan(restore_test=restore_test.specify_for_role(variables))})

    def _install_all(self, plans):
        for name, planned in plans.items():
            plan, facts = signature.load(HostPlan, carry(planned)), self.facts[name]
            job = self.files[name] = {"files": plan.files}
            if plan.agent:
                renderer = AgentRenderer(plan.agent, name, facts)
                secret_id = facts["credentials"].get(SECRET_ID, "own-id")
                checks_login = not plan.agent.has_own_login
                job["snapshot"] = renderer.build_job("role", secret_id, checks_login=checks_login, is_requested=False)
                if plan.agent.settings.admin:
                    job["access"] = asdict(replace(renderer.access, current_secret_id=None))
                install(facts, "snapshot", job["snapshot"], f"custodes-snapshot{renderer.suffix}")
            if plan.restore_test:
                job["restore_test"] = build_test_job(plan.restore_test, "DOCS")
                install(facts, "restore-test", job["restore_test"], "custodes-restore-test")
            if ADDED_STORES in plan.files:
                facts["added_stores"] = json.loads(plan.files[ADDED_STORES])["stores"]

    def protect_pods(self, variables, **answers):
        work = self._prepare(self._describe_run(variables, {"kubernetes": PODS}, answers))
        cronjob = signature.load(CronJob, carry(work.cronjob))
        self._write_manifest(cronjob)
        self.files["namespace"].insert(0, cronjob.secret)
        if cronjob.applies:
            self.applied = self.written
        return work

    def cronjob_role(self, variables):
        self._write_manifest(specify_for_role(variables, manifest.read_deployed(self.written)))

    def _write_manifest(self, cronjob):
        libraries = {} if cronjob.settings.image else {"part-00": b"one", "part-01": b"two"}
        objects = manifest.Manifest(cronjob.settings, "launcher", {"part-00": b"agent"}, libraries).build_objects()
        self.written = parse_manifest(format_manifest(objects))
        self.files["namespace"] = list(self.written)


def carry(plan):
    """Return a plan as the next task gets it from Ansible."""
    return json.loads(json.dumps(to_plain(asdict(plan))))


def install(facts, service, job, unit):
    """Change the facts as the installation of a job would."""
    is_wanted = job.get("is_wanted", True)
    facts["configs"][service] = json.loads(json.dumps(job["config"])) if is_wanted else {}
    facts["credentials"] = {**facts["credentials"], **job["credentials"]}
    facts["units"][service] = inspection.parse_units(job["units"][f"{unit}.{kind}"] for kind in ("service", "timer"))
