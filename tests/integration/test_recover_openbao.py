# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the recovery with OpenBao's features: standby reads, audit stanzas, self-initialization and namespaces."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import hvac
import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.access import plan_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.approle import SNAPSHOT_POLICY
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import (
    RECOVERY,
    get_policy_name,
    get_role_path,
)
from integration.preflight_refusal import preflight_refusal
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.playbook import Origin, make_origin, take_snapshot
from lab.processes import wait_for
from lab.recovery import Recovery
from lab.vault import VaultNode, audit_stanza

pytestmark = pytest.mark.openbao


@pytest.fixture
def start(lab: Lab, request: pytest.FixtureRequest) -> Callable[..., Origin]:
    """Return a function that starts a source cluster. The cluster stops when the test ends."""

    def start_origin(name: str, **options: Any) -> Origin:
        origin = make_origin(lab, name, database=False, **options)
        request.addfinalizer(origin.cluster.stop)
        return origin

    return start_origin


def serves_reads(node: VaultNode, token: str) -> bool:
    headers = {"X-Vault-Token": token, "X-Vault-No-Request-Forwarding": "true"}
    url = f"{node.address}/v1/auth/token/lookup-self"
    return requests.get(url, headers=headers, verify=node.ca_file, allow_redirects=False, timeout=30).status_code == 200


def test_recovery_does_not_succeed_while_a_standby_is_stale(start: Callable[..., Origin], tmp_path: Path) -> None:
    origin = start("stale-standby", nodes=2)
    cluster, temporary_tokens = origin.cluster, []
    cluster.configure(disable_standby_reads=None)
    cluster.wipe_and_start()

    def wait_for_the_standby():
        # A standby has the temporary cluster's mounts only if it was unsealed before the restore.
        cluster.wait_ready_all()
        temporary_tokens.append(json.loads((tmp_path / "recovery/init.json").read_text())["root_token"])
        for node in cluster.nodes:
            wait_for("it serves reads", partial(serves_reads, node, temporary_tokens[0]))

    # Without an inventory, the restore runs on all nodes, and nothing restarts them.
    failed = Recovery.of(origin, tmp_path, hosts=False, wait_timeout=15).run(
        before={Step.RESTORE: wait_for_the_standby}
    )
    assert (failed.record["status"], failed.record["restore"]) == ("failed", "done")
    assert "Stop OpenBao on all nodes" in failed.record["problem"]
    assert temporary_tokens[0] not in failed.output
    assert origin.seed.value["value"] not in failed.output

    # If the journal already lists a restart, only the comparison of the nodes can cause another one.
    Journal.load(failed.directory).record_facts(restarted=True)
    finished = Recovery.of(origin, tmp_path, wait_timeout=15).run()
    assert finished.rc == 0, finished.output
    assert finished.record_file.with_suffix(".md").read_text().startswith("# OpenBao recovery")
    for node in cluster.nodes:
        assert "kv1/" in node.client(origin.root_token).read("sys/internal/ui/mounts")["data"]["secret"]


def add_sealed_namespace(client: hvac.Client, password: str) -> str:
    """Create the namespace `team` with its own seal, a canary and the user `dr`. Return its unseal key."""
    created = client.write("sys/namespaces/team", seal='seal "shamir" { shares = 1, threshold = 1 }')
    [key] = created["data"]["key_shares"]
    client.write("sys/namespaces/team/unseal", key=key)
    client.write("team/sys/mounts/kv", type="kv")
    client.write("team/kv/canary", value="x")
    client.write("team/sys/policies/acl/read", policy='path "kv/*" { capabilities = ["read"] }')
    client.write("team/sys/auth/userpass", type="userpass")
    client.write("team/auth/userpass/users/dr", password=password, policies="read")
    return str(key)


def test_recovery_needs_the_audit_stanzas_and_the_key_of_a_sealed_namespace(
    start: Callable[..., Origin], ansible: Ansible, tmp_path: Path
) -> None:
    origin = start("stanzas", nodes=1)
    cluster, client = origin.cluster, origin.cluster.client()
    connection = {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file)}
    function = "vault.node.api_tasks.enable_audit_file"
    refusal = ansible.one("_call", on_host=function, **connection, token=origin.root_token, file_path="stdout")
    assert "OpenBao needs an audit stanza" in refusal["msg"]
    cluster.configure(audit=audit_stanza(tmp_path))
    cluster.restart()
    audit_hash = client.write("sys/audit-hash/main", input="x")["hash"]
    namespace_key = add_sealed_namespace(client, origin.seed.password)
    client.sys.create_or_update_policy("backup", SNAPSHOT_POLICY)
    token = client.auth.token.create(policies=["backup"], no_default_policy=True)["auth"]["client_token"]
    settings = {"ADDR": cluster.addresses[0], "CACERT": str(cluster.ca_file), "TOKEN": token, "NAMESPACE": "team"}
    backup, read = ansible.run(
        [
            task("vault_raft_snapshot", dest=str(tmp_path)),
            task("vault_secret_info", path="kv/canary", namespace="", secret_namespace="team", token=origin.root_token),
        ],
        env={f"BAO_{name}": value for name, value in settings.items()}
        | {f"VAULT_{name}": "wrong" for name in settings},
    )
    assert read["readable"] is True
    without_manifest = take_snapshot(cluster, tmp_path / "bare", manifest=False)
    login = {"auth_method": "userpass", "username": "dr", "password": origin.seed.password}
    recovery = Recovery.of(
        origin, tmp_path, hosts=False, snapshot=backup["path"], namespace="team", canaries=["kv/canary"], auth=login
    )

    # The new node initializes itself.
    request = {"operation": "update", "path": "sys/mounts/new", "data": {"type": "kv"}}
    cluster.configure(audit=None, initialize=[{"first": {"request": [{"mount": request}]}}])
    cluster.wipe_and_start()
    cluster.wait_active()
    assert "remove the 'initialize' stanzas" in preflight_refusal(ansible, cluster, Path(backup["path"]))

    # The new node has no audit stanza.
    cluster.configure(initialize=None)
    cluster.wipe_and_start()
    record = recovery.run().record
    assert 'lacks these stanzas of the source cluster: audit "file" "main"' in record["problem"]
    assert record["restore"] is None
    refusal, allowed = ansible.run(
        [task("vault_raft_restore", check=True, allow_audit_removal=allow) for allow in (False, True)],
        **connection,
        path=str(without_manifest),
        token=json.loads((recovery.directory / "init.json").read_text())["root_token"],
    )
    assert "has 0 audit stanzas, but the snapshot has 1" in refusal["msg"]
    assert allowed["changed"] is True

    # The snapshot is restored, but the namespace is sealed.
    cluster.configure(audit=audit_stanza(tmp_path))
    cluster.restart()
    assert "Run 'bao namespace unseal NAME'" in recovery.run().record["problem"]

    client.write("sys/namespaces/team/unseal", key=namespace_key)
    finished = recovery.run()
    # A login of a child namespace can check nothing outside of it.
    assert (finished.rc, finished.record["status"]) == (2, "recovered"), finished.output
    assert "Namespaces with their own seal: 1." in finished.flat_output.partition("Open points:")[2]
    assert client.write("sys/audit-hash/main", input="x")["hash"] == audit_hash


def test_child_namespaces_are_open_points_unless_the_login_may_check_them(start, tmp_path: Path) -> None:
    origin = start("namespaces", nodes=1)
    cluster = origin.cluster
    root = VaultClient(
        Connection.from_options({"ca_cert": str(cluster.ca_file)}, cluster.addresses[0]), origin.root_token
    )
    for path in ("sys/namespaces/team", "team/sys/namespaces/inner"):
        root.request("POST", path, json={})
    root.request("POST", "team/inner/sys/mounts/apps", json={"type": "transit"})
    for change in plan_objects(root, get_role_path(RECOVERY)):
        if change.path.startswith("sys/policies/"):
            root.request("POST", change.path, json=change.body)
    policies = [get_policy_name(RECOVERY)]
    of_kit = {"token": root.request("POST", "auth/token/create", json={"policies": policies})["auth"]["client_token"]}
    snapshot = str(take_snapshot(cluster, tmp_path / "snapshots"))

    cluster.wipe_and_start()
    unchecked = Recovery.of(origin, tmp_path / "own", snapshot=snapshot).run()
    assert (unchecked.rc, unchecked.record["status"]) == (2, "recovered"), unchecked.output
    assert "mounts in the namespace team/" in unchecked.flat_output.partition("Open points:")[2]

    cluster.wipe_and_start()
    checked = Recovery.of(origin, tmp_path / "kit", snapshot=snapshot, auth=of_kit, canaries=[]).run()
    assert (checked.rc, checked.record["postcheck"]["unchecked"]) == (0, []), checked.output


def test_wrong_static_key_is_refused_by_the_plan_or_by_the_api(start: Callable[..., Origin], tmp_path: Path) -> None:
    origin = start("static-key", nodes=1, seal={"static": {"current_key_id": "k1", "current_key": "11" * 32}})
    cluster = origin.cluster
    cluster.configure(seal={"static": {"current_key_id": "k2", "current_key": "22" * 32}})
    cluster.wipe_and_start()
    plan = Recovery.of(origin, tmp_path).run(check=True)
    assert "sealed with the key k1, but vault-1 has the key k2" in plan.flat_output
    cluster.configure(seal={"static": {"current_key_id": "k1", "current_key": "22" * 32}})
    cluster.wipe_and_start()
    failed = Recovery.of(origin, tmp_path, method="api").run()
    assert "Seal: static, key ID k1" in failed.record["plan"]
    assert (failed.code, failed.record["restore"]) == (Code.OTHER_SEAL_KEY, None), failed.output
    assert cluster.nodes[0].health() == 200
