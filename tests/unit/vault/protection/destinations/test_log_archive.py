# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how an objective of seconds reaches the hosts. The facts and systemd are simulated."""

import json
import re
from datetime import UTC, datetime
from pathlib import PurePath

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.objective import Objective
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.first_runs import prove_log
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.job import Deployment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.files import save_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import (
    log_archive,
    store_key,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.storage import (
    Attachments,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.agent import (
    complete,
    specify_for_role,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.jobs import AgentRenderer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.restore_test import (
    SECRET_PREFIX,
    add_access,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.observation import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import RestoreTestSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.summary import summarize
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit import saved_servers
from unit.fake_systemd import FakeSystemd
from unit.vault.kit.test_kit import plant, read_all
from unit.vault.protection.test_protect_agents import plan

KEY = "5a" * 32
STORE = {"type": "s3", "bucket": "b"}
KEYED = {**STORE, "log_key": KEY}
SERVICE = "custodes-raft-log.service"


def make_host(name="a", job=None, variables=None, **server):
    job = job or {"config": {}, "credentials": {}}
    facts = {"configs": {"snapshot": job["config"], "restore-test": {}}, "credentials": job["credentials"]}
    facts["server"] = {"data_path": "/opt/vault/data", "node_id": name, **server}
    return Host(name, variables or {}, {**facts, "added_stores": []})


def make_run(nodes, rpo="10s", admin=None, with_agent=None, kit=None):
    settings = {"vault_rpo": rpo} if rpo else {}
    return Run(settings, admin or {}, None, None, None, None, nodes=nodes, agents=nodes[:with_agent], kit=kit or {})


def build_job(host, agent):
    return AgentRenderer(agent, host.name, host.facts).build_job("id", "secret", checks_login=False, is_requested=False)


def protect(host, rpo="10s", store=KEYED):
    settings, _files = plan(host, [store], make_run([host], rpo))
    return build_job(host, complete(host, settings, [], datetime.now(UTC)))


@pytest.mark.parametrize(("rpo", "snapshots", "log"), [("5s", 1800, 5), (119, 1800, 119), ("2m", 120, None)])
def test_an_objective_below_two_minutes_is_that_of_the_archive(rpo, snapshots, log):
    assert Objective.read(rpo) == Objective(snapshots, log)
    job = protect(make_host(), rpo)
    assert Objective.from_config(job["config"]) == Objective(snapshots, log)
    assert (SERVICE in job["units"]) == bool(log)


@pytest.mark.parametrize(
    ("nodes", "options", "version", "reason"),
    [
        ([make_host(), make_host("b", has_wal=True)], {}, "2.0.1", "b uses raft_wal"),
        ([make_host(), make_host("b", data_path="")], {}, "2.0.1", "on b whose Raft files"),
        ([make_host(), make_host("b")], {}, "2.0.1+ent", "Enterprise"),
        ([make_host(), make_host("b")], {"with_agent": 1}, "2.0.1", "vault_snapshot_hosts lacks b"),
        ([make_host()], {}, "2.0.1", "does not have all of b"),
        ([], {"admin": {"kubernetes": {"namespace": "vault"}}}, "2.0.1", "pods"),
    ],
)
def test_only_the_archive_is_refused(nodes, options, version, reason):
    health = NodeHealth("", reachable=True, version=version)
    cluster = Cluster(health, {host.name: health for host in nodes}, 2, {}, [], [], ["a", "b"])
    log_archive.check(make_run(nodes, "2m", **options), cluster)
    with pytest.raises(ProtectionError, match=reason):
        log_archive.check(make_run(nodes, **options), cluster)


@pytest.mark.parametrize("rpo", ["10s", "30m"])
def test_every_objective_generates_a_key(rpo):
    keys = {store_key.add_key(make_run([], rpo), [StoreSpec(STORE)])[0]["log_key"] for _run in range(2)}
    assert [len(bytes.fromhex(key)) for key in keys] == [32, 32]


def test_only_the_kit_remembers_since_when_its_key_is_used():
    first, later = "2027-01-01T00:00:00Z", "2027-02-01T00:00:00Z"
    assert store_key.add_since({}, StoreSpec(KEYED), "") == KEYED
    saved = store_key.add_since({}, StoreSpec(KEYED), first)
    kit = {"vault_recovery_store": [dict(saved)]}
    assert store_key.add_key(make_run([], kit=kit), [saved]) == [KEYED]
    changed, rare = StoreSpec({**STORE, "log_key": "77" * 32}), StoreSpec({**KEYED, "bucket": "c", "interval_hours": 6})
    stores = [StoreSpec(KEYED), changed, rare]
    assert [store_key.lacks_since(kit, [store]) for store in stores] == [False, True, False]
    assert [store_key.add_since(kit, store, later).get("authenticated_since") for store in stores] == [
        first,
        later,
        None,
    ]


def test_a_changed_key_reaches_a_destination_of_the_inventory():
    inventory, changed = {"vault_snapshot_destinations": [STORE]}, "77" * 32
    host = make_host(job=protect(make_host(variables=inventory)), variables=inventory)
    job = protect(host, store={**STORE, "log_key": changed})
    assert job["credentials"][job["config"]["destinations"][0]["log_key_credential"]] == changed


@pytest.mark.parametrize("rpo", ["10s", "30m"])
def test_the_key_of_a_host_or_of_a_failed_run_stays(rpo):
    assert store_key.add_key(make_run([make_host(job=protect(make_host()))], rpo), [StoreSpec(STORE)]) == [KEYED]
    kit = store_key.keep_key({"vault_recovery_store": STORE}, [StoreSpec(KEYED)])
    assert store_key.add_key(make_run([make_host()], rpo, kit=kit), [StoreSpec(STORE)]) == [KEYED]
    assert store_key.keep_key(kit, [StoreSpec(KEYED)]) == {}


@pytest.mark.parametrize("inventory", [{}, {"vault_snapshot_destinations": [STORE]}])
def test_later_runs_without_the_variables_keep_the_archive(inventory):
    job = protect(make_host(variables={**inventory, "vault_snapshot_log_keep_days": "168h"}))
    assert job["config"]["raft_log"] == {"data_directory": "/opt/vault/data", "rpo": 10, "keep_days": 7}
    assert job["credentials"][job["config"]["destinations"][0]["log_key_credential"]] == KEY
    assert KEY not in json.dumps([job["config"], job["units"]])
    host = make_host(job=job, variables=inventory)
    assert build_job(host, specify_for_role(host, [], datetime.now(UTC))) == job
    assert protect(host, rpo=None) == job


def test_the_restore_test_gets_the_key():
    defaults, login = RestoreTestSettings.read(Basis({})), {"role_id": "", "secret_id": ""}
    settings = add_access(defaults, StoreSpec(KEYED), login, Attachments(prefix=SECRET_PREFIX))
    assert settings.credentials[settings.stores[0]["log_key_credential"]] == KEY


@pytest.mark.parametrize(
    ("variables", "reason"),
    [
        ({}, "Run protect_vault"),
        ({"vault_snapshot_only_on_leader": False}, "must run on a node"),
        ({"vault_snapshot_log_keep_days": 0}, "longer than 0"),
    ],
)
def test_the_role_refuses(variables, reason):
    with pytest.raises(ConfigError, match=reason):
        protect(make_host(variables=variables), store=STORE)


def test_the_unit_hides_the_secrets_of_the_server_but_not_its_data():
    host = make_host(private_paths=["/etc", "/opt/vault", "/opt/vault/seal.key"])
    lines = set(protect(host)["units"][SERVICE].splitlines())
    assert {'BindReadOnlyPaths="-/opt/vault"', 'InaccessiblePaths="-/opt/vault/seal.key"'} <= lines
    assert lines.isdisjoint({'InaccessiblePaths="-/opt/vault"', 'InaccessiblePaths="-/etc"'})


@pytest.mark.parametrize(
    ("ca_cert", "shown"), [("/etc/ca.pem", "/etc/ca.pem"), ("/etc/letsencrypt/live/a/chain.pem", "/etc/letsencrypt")]
)
def test_the_unit_hides_the_password_hashes_without_a_mount_that_selinux_denies(ca_cert, shown):
    """SELinux is simulated by the paths of shadow_t and krb5_keytab_t, from selinux-policy's branch c9s."""
    vault = {"url": "https://a:8200", "auth_method": "aws_iam", "role_id": "r", "ca_cert": ca_cert}
    host = make_host(variables={"vault_snapshot_vault": vault})
    assert 'InaccessiblePaths="-/etc/shadow"' in protect(host)["units"][SERVICE]
    host.facts["has_selinux"] = True
    unit = protect(host)["units"][SERVICE]
    denied = ["/etc/shadow", "/etc/shadow-", "/etc/gshadow", "/etc/gshadow-", "/etc/krb5.keytab"]
    denied.append("/etc/security/opasswd")
    bound = re.findall(r'(?m)^Bind\w*Paths="-(.*)"$', unit)
    assert "\nTemporaryFileSystem=/etc:ro\n" in unit
    assert shown in bound
    assert not [path for path in denied if path in unit or any(map(PurePath(path).is_relative_to, bound))]


@pytest.mark.parametrize(("step", "stays"), [("roll_back", True), ("roll_back", False), ("remove", False)])
def test_the_service_and_its_metrics_stay_only_if_a_rollback_returns_to_them(tmp_path, step, stays):
    service = {f"etc/systemd/system/{SERVICE}": "", "metrics/vault.log.prom": "", "state/raft-log/status.json": ""}
    plant(tmp_path, {"run/systemd/system/a": "", "etc/custodes/snapshot.json": "{}", **(service if stays else {})})
    saved, run = save_files(str(tmp_path)), FakeSystemd()
    config = {"metrics_file": "/metrics/vault.prom", "state_directory": "/state"}
    plant(tmp_path, {**service, "etc/custodes/snapshot.json": json.dumps(config)})

    getattr(Deployment(run, pytest.fail, root=str(tmp_path)), step)(saved if step == "roll_back" else "")
    assert {name in read_all(tmp_path) for name in service} == {stays}
    assert f"systemctl {'restart' if stays else 'disable --now'} -- {SERVICE}" in map(" ".join, run.commands)


@pytest.mark.parametrize(
    ("status", "output", "text", "fails"),
    [
        (0, '{"result": "proven"}', "is proven", False),
        (0, '{"result": "idle"}', "no write to compare", False),
        (0, '{"result": "skipped"}', "no node has reported", True),
        (1, '{"result": "failed", "problem": "A key differs."}', "not proven. A key differs.", True),
        (137, "", "exited with 137", True),
    ],
)
def test_the_summary_has_the_proof(status, output, text, fails):
    verdict = prove_log(lambda *_arguments: (status, output, ""), "a", "snapshot.json")
    proven = {"text": "", "has_failed": False, "is_proven": True}
    summary = summarize(proven, {}, {"a": {"log_proof": verdict._asdict()}}, expects_proof=True)
    assert text in str((summary.remarks or summary.achievements)[-1])
    assert bool(Outcome(summary.remarks).open_points) == fails


@pytest.mark.parametrize(
    ("snapshot", "expected"), [("prod.snap", ["now", "earlier", None]), ("", [None, "earlier", None])]
)
def test_a_takeover_notes_the_time_once_an_agent_has_stored_a_snapshot(snapshot, expected):
    stores = [{"type": "filesystem", "path": f"/{name}", "log_key": "11" * 32} for name in ("new", "known", "optional")]
    stores[1]["authenticated_since"] = "earlier"
    agent = {"stores": {"/optional": {"required": False}}}
    kit = {"variables": {"vault_recovery_store": stores, "vault_protect_agent": agent}}
    plan = {"kit": kit, "kit_after_snapshot": store_key.note_snapshot(kit, "now"), "hosts": {"a": {}, "b": {}}}
    variables = {"hostvars": {"a": {}, "b": {"__vault_snapshot_install": {"snapshot": snapshot}}}}

    written = saved_servers._choose_kit(plan, variables)["variables"]["vault_recovery_store"]

    assert [store.get("authenticated_since") for store in written] == expected
