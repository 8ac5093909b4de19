# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the cores of protect_vault against a real server. The bucket is simulated, and so is systemd on the host."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import time
import uuid
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    FileError,
    ProtectionError,
    VaultApiError,
    VaultAuthError,
    VaultError,
    VaultPermissionError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import read_config
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import pki_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import (
    ADDED_STORES,
    SPARE_SECRET_ID,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access, takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import buckets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.host import inspect_host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.jobs import (
    AgentRenderer,
    build_test_job,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.login import AgentLogin
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import (
    Host,
    find_nodes,
    read_members,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.preparation import Preparation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving import proof, tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.removal import plan_removal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.second_site import SecondSite
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import HostPlan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.postcheck import (
    Postcheck,
    check_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import place as places
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.listing import list_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import approle, auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import check_secret
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_peers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import CANARY, MARK
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.proof import make_escrow
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal import share_questions
from lab.binaries import server
from lab.cloud import ACCEPTS_FULL_KEY, SeaweedFS
from lab.estate import ADMINISTRATOR_POLICY
from lab.pki import write_private
from lab.processes import wait_for
from lab.receiver import Receiver
from lab.restored import node_options
from lab.stores import open_store, spec, specs
from unit.fake_systemd import FakeSystemd, answer
from unit.vault.protection.estate import carry, install


def find_pid(node):
    return subprocess.check_output(["pgrep", "-f", f"server -config.{node.config_file}"], text=True).split()[-1]


def inspect(node, name=None, **variables):
    """Return the host of a node, whose process is the main process of a simulated unit."""
    pid = find_pid(node)
    options = {"python": "python3", "service": None, "port": node.port, "name": "none", "directories": []}
    run = FakeSystemd({"vault": {"MainPID": pid}})
    run.run_other = answer(1)
    facts = inspect_host(options, run)
    return Host(name or node.name, variables, {**facts, "problems": []})


def connect(cluster, token=None):
    return VaultClient(Connection(cluster.leader().address, str(cluster.ca_file), proxies={}), token)


class User:
    """A user with a hand-made cluster, an empty bucket and a kit in memory."""

    def __init__(self, cluster, moto, **bucket):
        self.cluster, self.root, self.kit, self.said = cluster, connect(cluster, cluster.root_token), {}, []
        self.bucket, self.questions = f"protect-{uuid.uuid4().hex[:8]}", []
        self.credentials = {"access_key": moto.access_key, "secret_key": moto.environment["AWS_SECRET_ACCESS_KEY"]}
        self.s3, self.heartbeats, self.remarks = moto.s3(), [], []
        moto.create_bucket(self.bucket, **bucket)
        self.url = f"s3://{self.bucket}/prod?endpoint_url={moto.endpoint}"
        self.host, self.accepted = inspect(cluster.nodes[0]), ACCEPTS_FULL_KEY

    def describe(self, answers=(), check_mode=False, testers=(), second=None, **settings):
        answers, self.questions, heartbeats = iter(answers), [], iter(self.heartbeats)

        def ask(question, _is_secret):
            if "heartbeat" in question:
                return next(heartbeats, None)
            self.questions.append(question)
            return next(answers, None)

        self.remarks.clear()
        return Run(
            {"vault_store": self.url, **settings},
            {"url": self.root.connection.url},
            ask,
            self.said.append,
            lambda password, _cluster: {"exists": bool(self.kit), "variables": self.kit if password else {}},
            self.write_kit,
            [self.host],
            list(second.hosts.values()) if second else [self.host],
            testers,
            check_mode=check_mode,
            second=second,
            consent=Consent(
                (self.accepted | settings).get, lambda question: ask(question, False), self.remarks.append, check_mode
            ),
        )

    def has_remark(self, words):
        return any(words in remark.text for remark in self.remarks)

    def prepare(self, answers=(), token=None, changes=(), **options):
        run = replace(self.describe(answers, **options), **dict(changes))
        result = carry(Preparation(run, connect(self.cluster, token or self.root.token)).run())
        self.kit = self.kit if run.check_mode else result["controller"]["kit"]["variables"]
        return result

    def take_over(self, key=()):
        """Plan without a token, and without the user's variables."""
        connection = {"url": self.root.connection.url, "ca_cert": str(self.cluster.ca_file), "proxies": {}}
        run = replace(self.describe(), variables={}, admin=connection, is_in_kit=True)
        work = takeover.plan_takeover(run, self.kit, dict(key), {})
        assert self.questions == []
        self.kit = work.kit["variables"]
        return work

    def install(self, plan, secret_id="own"):
        """Simulate the installation of the agent, and return its job."""
        job = self.render(self.host.name, plan).build_job("role", secret_id, checks_login=False, is_requested=False)
        facts = deepcopy({**self.host.facts, "credentials": {}})
        install(facts, "snapshot", job, "custodes-snapshot")
        facts["added_stores"] = json.loads(plan["files"][ADDED_STORES])["stores"]
        self.host = Host(self.host.name, {}, facts)
        return job

    def render(self, name, plan, **changes):
        agent = signature.load(HostPlan, plan).agent
        return AgentRenderer(replace(agent, settings=replace(agent.settings, **changes)), name, self.host.facts)

    def open_login(self, name, plan, **changes):
        renderer = self.render(name, plan, **changes)
        return AgentLogin(renderer.access, {**renderer.agent.settings.admin, "token": self.root.token})

    def grant(self, name, plan, **changes):
        """Return a new secret ID for this host, as its installation would leave it."""
        login = self.open_login(name, plan, **changes)
        secret_id = login.grant(write=True).secret_id
        login.settle(secret_id, is_installed=True)
        return secret_id

    def is_valid(self, secret_id):
        return bool(approle.look_up_secret_id(self.root, "custodes", "snapshot", secret_id))

    def write_kit(self, _password, kit):
        self.kit = kit["variables"]

    def list_secret_ids(self, role):
        return list_keys(self.root, f"auth/custodes/role/{role}/secret-id")

    def protect(self, **options):
        return self.prepare(**{"vault_kit_password": "kit", "vault_store_credentials": self.credentials, **options})

    def log_in(self, login):
        client = connect(self.cluster)
        auth.authenticate(client, login, {})
        return client

    def back_up(self, result, directory, **options):
        vault = {"url": self.root.connection.url, "ca_cert": str(self.cluster.ca_file)}
        config = {
            "destinations": result["controller"]["stores"],
            "recovery_role": "auth/custodes/role/recovery",
            **options,
        }
        login = access.issue_login(self.root, "snapshot")
        report = run_job({**config, "vault": {**vault, **login}, "state_directory": str(directory)}, {})
        assert report.outcome.is_success, report.outcome.explain()
        return report

    def list_objects(self):
        paths = (("GET", "sys/mounts"), ("GET", "sys/auth"), ("LIST", "sys/policies/acl"))
        return [self.root.request(*request)["data"] for request in paths]


@pytest.fixture(scope="module")
def handmade(lab):
    cluster = lab.cluster("handmade", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    root = connect(cluster, cluster.root_token)
    root.request("POST", "sys/mounts/old", json={"type": "kv"})
    root.request("POST", "sys/mounts/app", json={"type": "kv-v2"})
    for path in ("old/db", "old/metadata/db"):
        root.request("POST", path, json={"password": "secret"})
    yield cluster
    cluster.stop()
    # test_replace_keys.py may use this fixture in the same lab.
    shutil.rmtree(lab.directory / "handmade")


@pytest.fixture
def user(lab, handmade, monkeypatch, tmp_path):
    # The controller's own credentials, which must stay there.
    for name, value in {**lab.moto.environment, "AWS_EC2_METADATA_DISABLED": "true"}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(proof, "get_default_directory", lambda: tmp_path / "work")
    monkeypatch.setattr(
        "ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options.get_default_directory",
        lambda: tmp_path / "work",
    )
    # A plan writes the files for the bucket into the working directory.
    monkeypatch.chdir(tmp_path)
    user = User(handmade, lab.moto)
    for path in ("mounts/custodes", "auth/custodes", *(f"policies/acl/custodes-{role}" for role in access.ROLES)):
        user.root.request("DELETE", f"sys/{path}")
    return user


class LocalNode:
    """The lab's nodes run on the controller."""

    @staticmethod
    def fetch(path, dest, **_options):
        dest.write_bytes(Path(path).read_bytes())


def test_a_snapshot_is_proven_once_and_a_second_run_asks_only_for_the_password(user, tmp_path):
    first, second = user.cluster.keys[:2]
    result = user.prepare(["kit", "kit", *user.credentials.values(), first, "mistyped", second])
    assert result["changed"]
    assert result["needs_snapshot"]
    user.back_up(result, tmp_path)
    stores = [open_store(store) for store in result["controller"]["kit"]["variables"]["vault_recovery_store"]]
    assert stores[0].authenticated_since
    assert preview(stores, 1, datetime.now(UTC), 0).to_dict()["vouched_by"] == "key"
    assert proof.prove(result["proof"], LocalNode, os.environ).is_proven
    assert [path.name for path in (tmp_path / "work").iterdir()] == ["node.lock"]
    assert first not in json.dumps([result["controller"]["kit"], result["hosts"], user.said])

    job = user.install(result["hosts"][user.host.name])
    kit, again = user.kit, user.prepare(["kit"], vault_store=None)
    assert len(user.questions) == 1
    assert (again["changed"], again["needs_snapshot"], user.kit) == (False, False, kit)
    assert user.install(again["hosts"][user.host.name]) == job
    assert proof.prove(again["proof"], LocalNode, {}).is_proven

    # A kit of an earlier release gets its spare login without a new proof.
    user.kit = {name: value for name, value in kit.items() if name != "vault_protect_spare_auth"}
    upgraded = user.prepare(["kit"])
    assert (upgraded["needs_snapshot"], len(user.questions)) == (True, 1)
    assert proof.prove(upgraded["proof"], LocalNode, {}).is_proven

    repeated = user.prepare(["kit", first, second], vault_protect_prove_again="true")
    assert (repeated["needs_snapshot"], repeated["proof"]["key_shares"]) == (True, [first, second])
    assert not proof.prove({**repeated["proof"], "key_shares": []}, LocalNode, {}).is_proven

    # A secret ID that is newer than the proven snapshot needs a new snapshot and a new proof.
    lost = {"secret_id": kit["vault_recovery_auth"]["secret_id"]}
    user.root.request("POST", "auth/custodes/role/recovery/secret-id/destroy", json=lost)
    third = user.prepare(["kit", ""])
    assert third["needs_snapshot"]
    assert not proof.prove(third["proof"], LocalNode, {}).is_proven
    assert user.kit["vault_protect_previous_auth"] == [kit["vault_recovery_auth"]]
    assert user.kit["vault_protect_test_auth"] == kit["vault_protect_test_auth"]


@pytest.mark.parametrize("is_root", [True, False], ids=["at once", "with the backup's login"])
def test_a_wrong_unseal_share_is_asked_for_again(user, is_root):
    first, second = user.cluster.keys[:2]
    token = None if is_root else create_token(user, ADMINISTRATOR_POLICY)
    result = user.protect(answers=[first, "5e" * 33, second], token=token)
    assert "do not fit" in user.questions[-1]
    assert result["proof"]["key_shares"] == [first, second]


def test_each_login_does_its_job_and_nothing_else(user, tmp_path):
    user.root.request("POST", "app/data/db", json={"data": {"password": "secret"}})
    result = user.protect()
    assert not any("permission" in str(remark).lower() for remark in user.back_up(result, tmp_path).remarks)
    recovery = user.log_in(user.kit["vault_recovery_auth"])
    assert check_secret(recovery, CANARY).readable
    assert recovery.request("GET", "app/metadata/db")["data"]["current_version"]
    assert all(recovery.request("GET", path) for path in ("sys/policies/acl/default", "auth/custodes/role/snapshot"))
    assert check_cluster(recovery, [], {}, "", databases=True)["unchecked"] == []
    with pytest.raises(VaultAuthError):
        user.log_in(user.kit["vault_protect_test_auth"])
    tester = user.root.request("POST", "auth/token/create", json={"policies": ["custodes-restore-test"]})
    forbidden = [
        *(
            ("GET", path)
            for path in ("app/data/db", "old/db", "old/metadata/db", "auth/custodes/role/snapshot/role-id")
        ),
        *(("POST", path) for path in ("app/data/db", "old/db", "custodes/data/canary", "sys/policies/acl/x")),
        *(("POST", path) for path in ("auth/token/create", "auth/custodes/role/recovery/secret-id")),
        *(("POST", path) for path in ("sys/storage/raft/snapshot-force", "auth/token/revoke-accessor")),
        ("DELETE", "app/metadata/db"),
    ]
    backup = user.log_in(access.issue_login(user.root, "snapshot"))
    for client in (recovery, backup, connect(user.cluster, tester["auth"]["client_token"])):
        for method, path in forbidden:
            with pytest.raises(VaultPermissionError):
                client.request(method, path, json={"data": {"a": "b"}} if method == "POST" else None)
    with pytest.raises(VaultPermissionError):
        recovery.request("GET", "sys/storage/raft/snapshot")


def test_a_stopped_second_site_gets_the_agent_and_the_kit_gets_the_failover(user):
    """The host of site B is simulated."""
    standby = Host("b", {"vault_api_addr": "https://b.example.com:8200"}, {**user.host.facts, "server": {}})
    record, name = {**INITIAL, "follows": False}, user.host.name
    sites = {"active": "a", "hosts": [name], "standby_hosts": ["b"], "record": record}
    sites["records"] = {name: None, "b": {**record, "service": "own"}}
    second = SecondSite(sites, {name: user.host, "b": standby}, {})
    result = user.protect(second=second, vault_failover_command="move-dns")
    first, other = (result["hosts"][host]["agent"]["settings"] for host in (name, "b"))
    assert {key for key in first if first[key] != other[key]} == {"vault"}
    assert (
        other["vault"]["url"]
        == result["controller"]["kit"]["hosts"]["b"]["vault_api_addr"]
        == standby.configured_address
    )
    assert result["controller"]["kit"]["hosts"]["b"]["vault_recovery_service"] == "own"
    assert [host for host, work in result["hosts"].items() if work["site_record"]] == [name]
    assert user.protect(second=second)["controller"]["kit"]["variables"]["vault_failover_command"] == "move-dns"
    local = user.protect(second=second, vault_store="/mnt/backups")["hosts"]
    assert [local[host]["agent"]["settings"]["verify"] for host in (name, "b")] == [True, False]

    def list_granted():
        paths = [f"sys/{path}" for path in ("step-down", "storage/raft/demote", "storage/raft/snapshot")]
        request = {"token": user.log_in(user.kit["vault_recovery_auth"]).token, "paths": paths}
        granted = user.root.request("POST", "sys/capabilities", json=request)["data"]
        return [granted[path] for path in paths]

    assert list_granted() == [["deny"], ["deny"], ["read"]]
    for change in access.plan_objects(user.root, "auth/custodes/role/recovery", follows=True):
        access.apply(user.root, change)
    assert list_granted() == [["sudo", "update"], ["update"], ["deny"]]
    assert user.protect()["controller"]["kit"]["variables"]["vault_failover_command"] == "move-dns"
    assert list_granted() == [["deny"]] * 3


def test_a_new_kit_leaves_the_login_of_the_old_kit_valid(user):
    old = user.protect()["controller"]["kit"]["variables"]["vault_recovery_auth"]
    user.kit = {}
    assert user.protect()["controller"]["kit"]["variables"]["vault_recovery_auth"] != old
    assert check_secret(user.log_in(old), CANARY).readable


def test_identical_objects_are_adopted_and_the_role_keeps_the_mark(user):
    user.protect()
    text = approle.plan_snapshot_policy(user.root, "auth/custodes/role/recovery")
    assert not approle.set_policy(user.root, "custodes-snapshot", text, write=True)
    earlier = approle.snapshot_policy("auth/custodes/role/recovery")
    assert approle.set_policy(user.root, "custodes-snapshot", earlier, write=True)
    assert MARK in user.root.request("GET", "sys/policies/acl/custodes-snapshot")["data"]["policy"]
    marked = user.list_objects()
    for path in ("mounts/custodes/tune", "auth/custodes/tune"):
        user.root.request("POST", f"sys/{path}", json={"description": "mine"})
    user.root.request("POST", "sys/policies/acl/custodes-snapshot", json={"policy": earlier})
    assert user.protect()["changed"]
    assert user.list_objects() == marked
    assert MARK in user.root.request("GET", "sys/policies/acl/custodes-snapshot")["data"]["policy"]


@pytest.mark.parametrize(
    "requests",
    [
        [("sys/policies/acl/custodes-recovery", {"policy": 'path "app/*" { capabilities = ["read"] }'})],
        [("sys/mounts/custodes", {"type": "kv"})],
        [("sys/auth/custodes", {"type": "userpass"})],
        [("sys/auth/custodes", {"type": "approle"}), ("auth/custodes/role/app", {"token_policies": "app"})],
        [("sys/auth/custodes", {"type": "approle"}), ("auth/custodes/role/recovery", {"token_policies": "app"})],
    ],
)
def test_other_objects_are_refused_before_any_question_or_change(user, requests):
    for path, body in requests:
        user.root.request("POST", path, json=body)
    before = user.list_objects()
    with pytest.raises(ProtectionError, match="custodes"):
        user.prepare(["kit"])
    assert (user.list_objects(), user.questions) == (before, [])


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("sys/auth/custodes/team", {"type": "userpass"}),
        ("sys/mounts/custodes/team/app", {"type": "kv"}),
        pytest.param("sys/namespaces/custodes", {}, marks=pytest.mark.openbao),
    ],
)
def test_a_taken_mount_path_is_refused_before_any_question_or_change(user, pki, path, body):
    pki.create(path, **body)
    before = user.list_objects()
    for check_mode in (False, True):
        with pytest.raises(ProtectionError, match=path.split("/", 2)[2]):
            user.protect(check_mode=check_mode)
    assert (user.list_objects(), user.questions) == (before, [])


def test_the_login_of_the_kit_may_test_each_database_connection(user, pki):
    mounts = ["db"]
    if server().product == "OpenBao":
        pki.create("sys/namespaces/team")
        mounts.append("team/db")
    for mount in mounts:
        pki.create(mount.replace("db", "sys/mounts/db"), type="database")
        connection = {"connection_url": "postgresql://127.0.0.1:1/db", "verify_connection": False}
        pki.write(f"{mount}/config/main", plugin_name="postgresql-database-plugin", **connection)
    user.protect()
    recovery = user.log_in(user.kit["vault_recovery_auth"])
    snapshot = {"key_counts": {"namespaces" if len(mounts) > 1 else "core": 1}}
    found = Postcheck(Survey(recovery), snapshot, "").run(0, namespaces=False, databases=True)
    assert [subject for subject in found["unchecked"] if "verify_connection" not in subject] == []
    assert all(f" {mount}/config/main " in str(found) for mount in mounts)
    with pytest.raises(VaultError):
        recovery.request("GET", "db/config/main")


def test_refusals_and_check_mode_change_nothing(user):
    before = user.list_objects()
    weak = user.root.request("POST", "auth/token/create", json={"policies": ["default"]})["auth"]["client_token"]
    for options, named in (
        ({"token": weak}, "sys/auth/custodes"),
        ({"vault_kit_password": None, "vault_store_credentials": None}, "vault_kit_password.*vault_store_credentials"),
        ({"vault_kit_password": None, "answers": ["one", "other"]}, "differ"),
        ({"vault_store": user.url.replace(user.bucket, "missing")}, "NoSuchBucket"),
        ({"vault_store_credentials": {"access_key": "old", "secret_key": "rotated"}}, "vault_store_credentials=ask"),
        ({"vault_store": "/home/me/snapshots"}, "/home/me"),
        ({"vault_store": {"prefix": "prod"}}, "type"),
        ({"vault_rpo": "soon"}, "vault_rpo"),
        ({"vault_key_shares": "not-a-share"}, "vault_key_shares"),
    ):
        with pytest.raises(CustodesError, match=named):
            user.protect(**options)
    result = user.prepare(check_mode=True)
    assert (result["changed"], result["continues"]) == (True, False)
    assert user.list_objects() == before
    assert "Contents" not in user.s3.list_objects_v2(Bucket=user.bucket)
    assert "Uploads" not in user.s3.list_multipart_uploads(Bucket=user.bucket)


def test_the_permissions_that_the_error_lists_are_enough(user):
    with pytest.raises(ProtectionError) as refusal:
        user.protect(token=create_token(user, 'path "none" { capabilities = ["read"] }'))
    token = create_token(user, str(refusal.value).partition("grant these: ")[2])
    assert user.protect(token=token)["changed"]
    assert not user.protect(token=token)["changed"]


def create_token(user, policy):
    user.root.request("POST", "sys/policies/acl/admin", json={"policy": policy})
    return user.root.request("POST", "auth/token/create", json={"policies": ["admin"]})["auth"]["client_token"]


def test_the_usual_policy_of_an_administrator_is_enough_for_every_verdict(user, tmp_path):
    token = create_token(user, ADMINISTRATOR_POLICY)
    result = user.protect(token=token)
    assert check_secret(user.log_in(user.kit["vault_recovery_auth"]), CANARY).readable
    assert "custodes-setup" not in user.list_objects()[2]["keys"]
    assert sorted(list_keys(user.root, "auth/custodes/role")) == sorted(access.ROLES)
    user.back_up(result, tmp_path)
    before, admin = user.list_secret_ids("snapshot"), connect(user.cluster, token)
    assessment = assess(
        admin.connection, access.choose_assessment_login(admin), {}, specs(result["controller"]["stores"])
    )
    verdicts = {row["id"]: row["verdict"] for row in assessment["disasters"]}
    assert [verdicts[row] for row in ("node_lost", "cluster_lost", "no_login")] == ["fails", "survives", "survives"]
    assert user.list_secret_ids("snapshot") == before
    assert not user.protect(token=token)["changed"]
    assert access.choose_assessment_login(user.root) is None


class Pki:
    """Creates PKI mounts and namespaces, and reads what the backup exports about them."""

    def __init__(self, user, directory):
        self.user, self.directory, self.created = user, directory, []

    def write(self, path, **body):
        return self.user.root.request("POST", path, json=body).get("data")

    def create(self, path, **body):
        self.write(path, **body)
        self.created.insert(0, path)

    def mount(self, name, namespace="", **config):
        self.create(f"{namespace}sys/mounts/{name}", type="pki", config={"max_lease_ttl": "87600h", **config})

    def root(self, mount, name, days):
        options = {"common_name": name, "issuer_name": name, "key_type": "ec", "ttl": f"{days * 24}h"}
        return self.write(f"{mount}/root/generate/internal", **options)

    def role(self, mount, name, **options):
        self.write(f"{mount}/roles/{name}", allow_any_name=True, key_type="ec", **options)

    def export(self, result):
        """Return the warnings of a backup, and its samples by name, mount, issuer and role."""
        file = self.directory / "metrics.prom"
        report = self.user.back_up(result, self.directory, metrics_file=str(file))
        samples = {}
        for name, text, value in re.findall(
            r"(?m)^vault_pki_(\w+?)(?:_timestamp_seconds)?{(.*)} (.*)", file.read_text()
        ):
            labels = dict(re.findall(r'(\w+)="(.*?)"', text))
            key = " ".join(filter(None, map(labels.get, ("mount", "issuer", "role"))))
            samples.setdefault(name, {})[key] = float(value)
        return [remark for remark in report.remarks if "PKI" in remark.text], samples

    def assess(self, login):
        findings = assess(self.user.root.connection, login, {})["findings"]
        return [one for one in findings if one["id"].startswith("pki_")]


@pytest.fixture
def pki(user, tmp_path, monkeypatch):
    monkeypatch.setattr(pki_metrics, "TIME_LIMIT", 120)
    pki = Pki(user, tmp_path)
    yield pki
    for path in pki.created:
        user.root.request("DELETE", path)
        if "sys/namespaces/" in path:
            parent, _separator, name = path.rpartition("/")
            wait_for("the deletion of a namespace", lambda: f"{name}/" not in list_keys(user.root, parent))  # noqa: B023


def count_days(samples):
    return {key: value and round((value - time.time()) / 86400) for key, value in samples.items()}


@pytest.mark.both_products
def test_the_backup_and_the_assessment_see_the_deadlines_of_the_pki(user, pki):
    for name in ("root", "team/issuing", "empty"):
        pki.mount(name, default_lease_ttl="240h")
    pki.mount("capped", default_lease_ttl="24h", max_lease_ttl="2400h")
    parent = pki.root("root", "parent", 200)
    pki.root("root", "unused", 1)
    pki.write("root/issuer/parent", issuer_name="parent", leaf_not_after_behavior="permit")
    pki.write("root/config/crl", auto_rebuild=True)
    # The intermediate outlives its parent, whose certificate becomes an issuer without a key.
    request = pki.write("team/issuing/intermediate/generate/internal", common_name="child", key_type="ec")
    signed = pki.write("root/root/sign-intermediate", csr=request["csr"], ttl="9600h")
    pki.write("team/issuing/intermediate/set-signed", certificate=f"{signed['certificate']}\n{parent['certificate']}")
    pki.write("team/issuing/issuer/default", issuer_name="child")
    pki.write("team/issuing/config/crl", disable=True)
    pki.role("team/issuing", "mount-default")
    pki.role("team/issuing", "role-maximum", max_ttl="48h")
    pki.role("team/issuing", "orphan", issuer_ref="deleted")
    for name, days in (("main", 90), ("short", 2), ("cut", 3)):
        pki.root("capped", name, days)
    pki.write("capped/issuer/cut", issuer_name="cut", leaf_not_after_behavior="truncate")
    pki.role("capped", "served", ttl="1200h")
    pki.role("capped", "refused", ttl="720h", issuer_ref="short")
    pki.role("capped", "shortened", ttl="720h", issuer_ref="cut")
    pki.write("capped/config/crl", expiry="1s")
    user.root.request("GET", "capped/crl/rotate")
    expired_at = time.time() + 1

    result = user.protect()
    wait_for("the expiry of the CRL", lambda: time.time() > expired_at)
    warnings, samples = pki.export(result)

    assert warnings == []
    assert count_days(samples["issuer_usable_until"]) == {
        "root/ parent": 200,
        "team/issuing/ child mount-default": 190,
        "team/issuing/ deleted orphan": 0,
        "capped/ main served": 40,
        "capped/ short refused": -28,
        "capped/ cut shortened": -27,
    }
    assert count_days(samples["issuer_expiry"])["capped/ cut shortened"] == 3
    expired = dict.fromkeys(("capped/ main", "capped/ short", "capped/ cut"), 0)
    assert count_days(samples["crl_next_update"]) == {"root/ parent": 3, "root/ unused": 3, **expired}
    assert {key for key, value in samples["crl_overdue"].items() if value} == set(expired)
    assert samples["read_success"] == dict.fromkeys(("*", "root/", "team/issuing/", "empty/", "capped/"), 1)
    for role in ("served", "shortened"):
        assert pki.write(f"capped/issue/{role}", common_name="a")["certificate"]
    for path in ("capped/issue/refused", "team/issuing/issue/orphan"):
        with pytest.raises(VaultApiError):
            pki.write(path, common_name="a")
    backup = user.log_in(access.issue_login(user.root, "snapshot"))
    for method, path in (("POST", "capped/issue/served"), ("GET", "capped/crl/rotate"), ("GET", "old/roles/db")):
        with pytest.raises(VaultPermissionError):
            backup.request(method, path)

    admin = connect(user.cluster, create_token(user, ADMINISTRATOR_POLICY))
    assert {one["checked"] for one in pki.assess({"token": admin.token})} == {False}
    *issuers, crl = pki.assess(access.choose_assessment_login(admin))
    assert [re.search(r"the role (\w+)", one["message"])[1] for one in issuers] == ["orphan", "refused", "shortened"]
    assert (crl["id"], crl["checked"]) == ("pki_crl_expires", True)
    pki.write("capped/config/crl", expiry="1h")
    fix = pki.assess({"token": user.root.token})[-1]["fix"]
    environment = {
        "VAULT_TOKEN": user.root.token,
        "VAULT_CACERT": str(user.cluster.ca_file),
        "HOME": str(pki.directory),
    }
    command = re.sub(r"(^|&& )(vault|bao) ", rf"\1{user.cluster.server.path} ", fix)
    subprocess.run(["/bin/sh", "-c", command], env=environment, check=True)
    assert {one["id"] for one in pki.assess({"token": user.root.token})} == {"pki_issuer_expires"}


def test_a_pki_mount_that_the_policy_lacks_is_not_seen_until_the_next_run(user, pki):
    result, namespace = user.protect(), ""
    if server().product == "OpenBao":
        pki.create("sys/namespaces/outer")
        pki.create("outer/sys/namespaces/inner")
        namespace = "outer/inner/"
    for prefix, name in (("", "new"), (namespace, "other")):
        pki.mount(name, prefix)
        pki.root(prefix + name, "ca", 100)
        pki.role(prefix + name, "web")

    warnings, samples = pki.export(result)
    assert len(warnings) == 1
    assert samples == {"read_success": {"*": 1, "new/": 0, "outer/*" if namespace else "other/": 0}}

    warnings, samples = pki.export(user.protect())
    assert warnings == []
    assert count_days(samples["issuer_usable_until"]) == {"new/ ca web": 68, f"{namespace}other/ ca web": 68}
    assert set(samples["crl_next_update"]) == {"new/ ca", f"{namespace}other/ ca"}
    assert len(pki.assess(access.borrow_backup_login(user.root))) == 2
    assert not user.protect()["changed"]


def test_a_kit_that_cannot_be_written_leaves_no_secret_id(user, monkeypatch):
    def refuse(*_arguments):
        raise FileError("The disk is full.")

    monkeypatch.setattr(user, "write_kit", refuse)
    with pytest.raises(FileError):
        user.protect()
    assert [user.list_secret_ids(role) for role in access.ROLES] == [[], [], []]


def test_an_agent_keeps_one_secret_id_after_a_failed_run_and_a_reinstallation(user):
    plan = user.protect()["hosts"][user.host.name]

    def grant(host):
        login = user.open_login(host, plan)
        return login, login.grant(write=True).secret_id

    (login, failed), (_other_login, other) = grant("a"), grant("b")
    login.settle(failed, is_installed=False)
    assert not user.is_valid(failed)
    (_killed_login, abandoned), (login, held) = grant("a"), grant("a")
    login.settle(held, is_installed=True)
    assert [user.is_valid(one) for one in (abandoned, held, other)] == [False, True, True]


def test_each_takeover_gives_a_blank_host_the_same_agent_and_the_spare_login_survives(user):
    blank, heartbeat = user.host, "https://heartbeat.example.com/secret"
    own = {"vault_snapshot_on_calendar": "hourly", "vault_snapshot_heartbeat": {"url": heartbeat}}
    user.host = replace(blank, variables={**own, "vault_snapshot_max_key_loss_percent": 20})
    first = user.protect(vault_rpo="4h", vault_store=f"{user.url}&storage_class=STANDARD_IA")
    original, kit = user.install(first["hosts"][blank.name]), user.kit
    for name in ("second", "third"):
        user.host = replace(blank, name=name)
        work = user.take_over()
        assert (work.problem, list(work.kit["hosts"]), user.kit) == ("", [name], kit)
        job = user.install(carry(work.hosts[name]))
        assert {key for key, value in job["config"].items() if value != original["config"][key]} == {
            "vault",
            "heartbeat",
        }
        assert job["units"]["custodes-snapshot.timer"] == original["units"]["custodes-snapshot.timer"]
        assert job["credentials"][job["config"]["heartbeat"]["url_credential"]] == heartbeat
        assert read_peers(user.log_in({**job["config"]["vault"], "secret_id": job["credentials"][SPARE_SECRET_ID]}))

        plan = user.protect(vault_store=None, changes={"is_in_kit": True})["hosts"][name]
        job = user.install(plan, user.grant(name, plan))
        assert (SPARE_SECRET_ID in job["credentials"], user.kit) == (False, kit)
        assert user.install(carry(user.take_over().hosts[name])) == job


def test_an_agent_gets_and_keeps_the_client_certificate_of_its_host(user):
    pair = {"cert_auth_public_key": "/etc/agent.pem", "cert_auth_private_key": "/etc/agent.key"}
    user.host = replace(user.host, variables={"vault_snapshot_vault": pair})
    for _run in range(2):
        vault = user.install(user.protect()["hosts"][user.host.name])["config"]["vault"]
        assert vault.items() >= {**pair, "ca_cert": "/etc/custodes/vault-ca.pem", "mount_point": "custodes"}.items()


def test_a_takeover_names_what_the_kit_lacks_and_never_stores_the_writing_key(user):
    user.protect(vault_kit_store_credentials={**user.credentials, "secret_key": "only-reads"})
    kit = user.kit
    assert takeover.list_gaps(kit) == [takeover.Gap.WRITING_KEY]
    refused = user.take_over()
    assert (refused.hosts, refused.problem, user.kit) == ({}, takeover.Gap.WRITING_KEY.value, kit)
    agent = user.take_over(user.credentials).hosts[user.host.name].agent.settings
    assert user.credentials["secret_key"] in agent.credentials.values()
    assert user.credentials["secret_key"] not in json.dumps(user.kit, default=dict)

    del user.kit["vault_protect_spare_auth"]
    user.kit["vault_secrets_node"] = {"seal_options": {"kms_key_id": "lost"}}
    earlier = user.take_over(user.credentials)
    assert (earlier.hosts, earlier.problem) == ({}, takeover.Gap.SPARE_LOGIN.value)
    assert (earlier.kit["seal"], "vault_secrets_node" in user.kit) == ("shamir", False)


def test_only_the_secret_id_of_a_removed_node_is_destroyed(user):
    plan = user.protect()["hosts"][user.host.name]
    removed, renamed = (user.grant(name, plan) for name in ("removed", "earlier-name"))
    separate = user.grant("backup-host", plan, only_on_leader=False)
    user.install(plan, renamed)

    smallest = create_token(user, access.format_rules({**access.ADMINISTRATOR, "custodes/*": "create read update"}))
    user.protect(token=smallest, changes={"kit_hosts": ["removed"]})
    assert any("removed" in remark.text for remark in user.remarks if remark.kind == "open_point")
    assert user.protect(check_mode=True)["changed"]
    assert user.is_valid(removed)

    user.protect()
    (note,) = (note for note in map(str, user.remarks) if "secret_id_accessor=" in note)
    assert "backup-host" in note
    assert [user.is_valid(one) for one in (removed, renamed, separate)] == [False, True, True]


def test_a_new_key_is_asked_once_for_all_agents(user):
    user.install(user.protect()["hosts"][user.host.name])
    changes = {"agents": [user.host, replace(user.host, name="other")]}
    user.protect(answers=user.credentials.values(), changes=changes, vault_store=None, vault_store_credentials="ask")
    assert sum("access_key" in question for question in user.questions) == 1


def test_a_removal_needs_consent_and_leaves_other_objects(user):
    before, result = user.list_objects(), user.protect()
    name = result["controller"]["kit"]["cluster_name"]
    for answers in ([], ["no"], [name]):
        with pytest.raises(RiskError, match=name):
            plan_removal(user.describe(answers), user.root)
    removal = plan_removal(user.describe(["yes"]), user.root)
    assert plan_removal(user.describe(vault_protect_confirm=name), user.root) == removal
    for path in removal.objects:
        user.root.request("DELETE", path)
    assert user.list_objects() == before
    assert plan_removal(user.describe(), user.root).objects == {}

    user.protect()
    user.root.request("POST", "custodes/data/mine", json={"data": {"a": "b"}})
    user.root.request("POST", "auth/custodes/role/mine", json={"token_policies": "mine"})
    user.root.request("POST", "sys/policies/acl/custodes-recovery", json={"policy": "# Mine"})
    assert set(plan_removal(user.describe(check_mode=True), user.root).objects) == {
        *(f"auth/custodes/role/{role}" for role in access.ROLES),
        *(f"sys/policies/acl/custodes-{role}" for role in ("snapshot", "restore-test")),
    }


def test_a_heartbeat_url_is_tested_and_its_absence_is_named(user):
    user.protect()
    assert user.has_remark("Nobody is notified")
    with Receiver() as receiver:
        receiver.answer("wrong", status=404)
        user.heartbeats = [f"{receiver.http}/wrong", f"{receiver.http}/right"]
        result = user.protect()
        assert len(receiver.arrived("right")) == 1
    agent = result["hosts"][user.host.name]["agent"]["settings"]
    assert agent["credentials"][agent["heartbeat"]["url_credential"]] == user.heartbeats[1]
    assert any("404" in line for line in user.said)
    assert not user.has_remark("Nobody is notified")


def test_the_kit_can_have_its_own_key(user, lab):
    """The simulated S3 accepts any secret key."""
    user.protect()
    assert user.has_remark("A thief with the kit")
    own = {**lab.moto.get_key("reader"), "secret_key": "only-reads"}
    for variables in ({"vault_kit_store_credentials": own}, {}):
        result = user.protect(**variables)
        assert not user.has_remark("A thief with the kit")
        assert user.kit["vault_recovery_store"][0]["secret_key"] == own["secret_key"]
        assert user.credentials["secret_key"] not in json.dumps(user.kit)
        assert own["secret_key"] not in json.dumps(result["hosts"])


def test_an_empty_answer_copies_no_credentials_of_the_controller(user):
    result = user.prepare(["kit", "kit", ""])
    assert user.credentials["secret_key"] not in json.dumps(result)
    [credential] = result["hosts"][user.host.name]["agent"]["settings"]["credentials"]
    assert credential.endswith("log-key")


def test_a_missing_sandbox_leaves_the_snapshot_unproven_without_asking_for_shares(user, monkeypatch):
    monkeypatch.setenv("PATH", "/nonexistent")
    verdict = proof.prove(user.protect(vault_protect_test_on_nodes=False)["proof"], LocalNode, {})
    assert (user.questions, verdict.is_proven, verdict.has_failed) == ([], False, False)
    assert "bubblewrap" in verdict.text


def test_a_shared_certificate_is_verified_by_the_name_in_retry_join(lab):
    cluster = lab.cluster("one-name", nodes=1, awskms=False)
    cluster.initialize()
    (node,) = cluster.nodes
    host = inspect(node, vault_api_addr=node.address)
    balancer = Connection(node.address.replace("127.0.0.1", "localhost"), str(cluster.ca_file), proxies={})

    def find(join_name):
        host.facts["server"]["join_name"] = join_name
        with suppress(ProtectionError):
            return find_nodes(VaultClient(balancer), [host], [], [], [])
        return None

    assert find("shared.test").tls_server_name is None
    lab.authority.issue(node.name, ["localhost", "shared.test"])
    os.kill(int(find_pid(node)), signal.SIGHUP)
    wait_for("the node has the shared certificate", lambda: find("") is None)
    assert find("other.test") is None
    nodes = find("shared.test")
    assert (nodes.health[host.name].url, nodes.tls_server_name) == (node.address, "shared.test")
    # Without vault_api_addr, the only node also answers at the balancer's address.
    host = inspect(node, "127.0.0.1")
    assert find("shared.test").health[host.name].url == node.address
    cluster.stop()


def test_each_host_gets_the_address_of_its_own_node(cluster):
    client, expected = connect(cluster, cluster.root_token), [node.address for node in cluster.nodes]
    hosts = [inspect(node, "127.0.0.1" if number else "localhost") for number, node in enumerate(cluster.nodes[:2])]
    hosts.append(inspect(cluster.nodes[2], ansible_host="127.0.0.1"))
    known = read_peers(client), read_members(client)
    assert [node.url for node in find_nodes(client, hosts, [], *known).health.values()] == expected
    # The nodes advertise a load balancer, so only the Raft peers tell them apart.
    for host in hosts:
        host.facts["server"]["api_addr"] = expected[0].replace("127.0.0.1", "localhost")
    assert [node.url for node in find_nodes(client, hosts, [], *known).health.values()] == expected
    explicit = expected[2].replace("127.0.0.1", "localhost")
    hosts[2] = inspect(cluster.nodes[2], vault_api_addr=explicit)
    assert find_nodes(client, hosts, [], *known).health[hosts[2].name].url == explicit
    seal = hosts[0].facts["server"]["seals"][cluster.seal_type]
    assert seal == {name: value for name, value in cluster.seal[cluster.seal_type].items() if name != "current_key"}


@pytest.mark.parametrize(
    ("default_key", "seal_key", "chosen"),
    [
        ("", "", None),
        ("key-1", "key-2", "key-1"),
        ("arn:aws:kms:r:1:key/key-1", "key-1", None),
        ("key-1", "alias/v", None),
    ],
)
def test_the_default_encryption_is_never_the_seal_key(lab, monkeypatch, default_key, seal_key, chosen):
    moto = lab.moto
    # Outside of AWS, the region becomes an option only if the controller signs with it.
    monkeypatch.setenv("AWS_DEFAULT_REGION", moto.region)
    store = describe_bucket(moto)
    rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": default_key}}
    if default_key:
        moto.s3().put_bucket_encryption(Bucket=store["bucket"], ServerSideEncryptionConfiguration={"Rules": [rule]})
    completed = buckets.prepare_bucket(spec(store), seal_key, [], print)
    assert (completed["region"], completed.get("kms_key_id")) == (moto.region, chosen)
    assert completed["server_side_encryption"] == ("aws:kms" if chosen else "AES256")
    with pytest.raises(ProtectionError, match="seal key"):
        buckets.prepare_bucket(spec({**store, "kms_key_id": "arn:aws:kms:r:1:key/seal"}), "seal", [], print)


def describe_bucket(server):
    bucket = server.create_bucket(f"protect-{uuid.uuid4().hex[:8]}")
    keys = {"access_key": server.access_key, "secret_key": server.secret_key}
    return {"type": "s3", "bucket": bucket, "endpoint_url": server.endpoint, **keys}


def test_a_real_s3_server_without_a_kms_accepts_the_chosen_options(tmp_path):
    server = SeaweedFS(tmp_path)
    server.start()
    try:
        options = describe_bucket(server)
        store = open_store(buckets.prepare_bucket(spec(options), "", [], print))
        with store.writer("a-20260101T000000Z.snap") as writer:
            writer.write(b"data")
        assert store.check_protection("a-20260101T000000Z.snap") == []
        with pytest.raises(CustodesError, match="403"):
            buckets.prepare_bucket(spec({**options, "secret_key": "wrong-secret"}), "", [], print)
    finally:
        server.kill()


def assert_that_a_wrong_recovery_share_is_asked_for_again(cluster, directory):
    place, (first, second) = places.Place(places.SandboxHost("tester")), cluster.keys[:2]
    with (
        mock.patch.object(places, "CONFIG_DIRECTORY", str(directory)),
        mock.patch.object(share_questions, "_ask_hidden", side_effect=[second]),
    ):
        verdict = make_escrow(proof.FirstEscrow([first, "5e" * 33], 2), lambda job: tasks.make_escrow(job, place))
    assert not verdict.has_failed, verdict.text


def test_with_auto_unseal_the_planned_restore_test_passes(lab, tmp_path):
    cluster = lab.cluster("automatic", nodes=1)
    cluster.initialize(wait_voters=False)
    user, options = User(cluster, lab.moto), node_options(lab, cluster, tmp_path / "work")
    assert (
        "vault_restore_test"
        in proof.prove(user.protect(vault_protect_test_on_nodes=False)["proof"], LocalNode, {}).text
    )
    assert user.take_over().hosts[user.host.name].restore_test is None
    on_node = user.protect(vault_protect_test_on_nodes=True)["hosts"][user.host.name]["restore_test"]
    on_node["server"]["logins_since"] = None
    assert carry(user.take_over().hosts[user.host.name].restore_test) == on_node
    tester = Host("tester", {}, {**user.host.facts, "has_program": True})
    result = user.protect(testers=[tester], answers=options["seal_credentials"].values())
    user.back_up(result, tmp_path)
    job = build_test_job(signature.load(HostPlan, result["hosts"]["tester"]).restore_test, "")
    values = {**job["config"], "metrics_file": None}
    (tmp_path / "credentials").mkdir()
    for name, secret in job["credentials"].items():
        write_private(tmp_path / "credentials" / name, secret.encode())
        assert name.startswith("restore-")
        assert secret not in json.dumps(values)
    assert not any(
        secret in json.dumps(user.kit["vault_secrets_node"]) for secret in options["seal_credentials"].values()
    )
    values["node"].update({name: options[name] for name in ("vault_binary", "work_directory")})
    write_private(tmp_path / "restore-test.json", json.dumps({**values, "state_directory": str(tmp_path)}).encode())
    settings = restore_test.Settings.from_config(read_config(str(tmp_path / "restore-test.json"), {}))
    report = restore_test.run(settings, {})
    cluster.stop()
    assert_that_a_wrong_recovery_share_is_asked_for_again(cluster, tmp_path)
    assert (report["problem"], report["warnings"]) == (None, [])
    assert proof.prove(result["proof"], LocalNode, {}).is_proven


def test_the_plan_promises_no_snapshots_without_an_agent(user):
    user.prepare(check_mode=True, changes={"agents": []})
    plan = "\n".join(user.said)
    assert "Plan for" in plan
    assert "Take snapshots" not in plan
