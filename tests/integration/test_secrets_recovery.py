# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Single objects come back from a snapshot to a live cluster that is in use, and nothing else changes."""

from __future__ import annotations

import json
import re
import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

import hvac
import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import (
    secrets_compare,
    secrets_objects,
    versioned_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible
from lab import Lab
from lab.playbook import Finished, Origin, Playbook, make_origin, take_snapshot
from lab.processes import wait_for
from lab.restored import create_login, node_options, read_policy

VALUES = {name: secrets.token_hex(12) for name in ("old", "new", "password")}
ODD = "a b?#%41/{{ 6 * 7 }} \N{SNOWMAN}"
KV2 = ("deleted", "purged", "destroyed", "overwritten", "full;x", "withdrawn", "leaked", "poisoned", ODD)
POLICY = 'path "secret/data/app/*" { capabilities = ["read"] }'
APP, JWT, USER = "auth/approle/role/app", "auth/jwt/role/ci", "auth/userpass/users/alice"
ROLES: dict[str, dict[str, Any]] = {
    APP: {"token_policies": ["app"], "token_ttl": 600},
    "auth/approle/role/edited": {"policies": ["app"]},
    JWT: {"role_type": "jwt", "user_claim": "sub", "bound_audiences": ["ci"]},
    "auth/kubernetes/role/pod": {"bound_service_account_names": ["a"], "bound_service_account_namespaces": ["b"]},
    USER: {"password": VALUES["password"], "token_policies": ["app"]},
    "auth/token/roles/batch": {"allowed_policies": ["app"]},
    "pki/roles/web": {"allowed_domains": ["example.com"]},
    "pki/roles/bare": {"key_usage": []},
}
RESTORE = "vault.sandbox_operations.restore_to_cluster"
DIFF = "vault.sandbox_operations.diff_snapshots"


class Incident(NamedTuple):
    """The cluster after the playbook, with all its objects before the damage, before the playbook and after it."""

    origin: Origin
    node: dict[str, Any]
    run: Finished
    states: list[dict[str, Any]]
    directory: Path


def connect(origin: Origin, namespace: str | None = None) -> secrets_objects.Cluster:
    connection = Connection(origin.cluster.addresses[0], str(origin.cluster.ca_file), namespace=namespace, proxies={})
    return secrets_objects.Cluster(VaultClient(connection, origin.root_token))


def dump(origin: Origin) -> dict[str, Any]:
    """Return every object with its value, except for the secret that the test writes all the time."""
    cluster, result = connect(origin), {}
    mounts = cluster.read_mounts()
    roles = [
        mount.locate(secrets_objects.ROLE, directory)
        for mount in secrets_objects.list_mounts(mounts)
        if mount.kind in (secrets_objects.AUTH, "pki")
        for directory in cluster.read_description(mount).directories
    ]
    for one in (*secrets_objects.list_collections(mounts), *roles):
        for name in map(str, secrets_compare.walk([(cluster, one)], secrets_compare.Selection(["*"]), one.path)):
            state = cluster.describe(one, name)
            if state and one.kind == secrets_objects.KV2 and state["state"] == "live":
                state["data"] = (cluster.read(f"{one.path}data/{name}") or {})["data"]
            result[one.path + name] = state
    result.pop("secret/busy", None)
    return {**result, **mounts, "role_id": cluster.read(f"{APP}/role-id")}


def fill(live: secrets_objects.Cluster, has_auth: set[str]) -> None:
    for kind in has_auth:
        live.write(f"sys/auth/{kind}", {"type": kind})
    live.write("sys/mounts/pki", {"type": "pki"})
    for name in KV2:
        live.write(f"secret/data/pay/{name}", {"data": {"value": VALUES["old"], "number": 7}})
    live.write("secret/metadata/pay/full;x", {"max_versions": 2})
    live.write("secret/metadata/pay/purged", {"custom_metadata": {"team": "pay"}, "cas_required": True})
    for name in ("deleted", "overwritten"):
        live.write(f"kv1/pay/{name}", {"value": VALUES["old"]})
        live.write(
            f"sys/policies/acl/{name}", {"policy": POLICY, "ttl": "2h", "cas_required": name == "deleted", "cas": -1}
        )
    for path, role in ROLES.items():
        if path.split("/")[1] in {*has_auth, "approle", "token", "roles"}:
            live.write(path, role)


def damage(client: hvac.Client, live: secrets_objects.Cluster) -> None:
    for name in ("purged", ODD):
        client.adapter.delete(f"/v1/secret/metadata/pay/{quote(name)}")
    for path in ("secret/data/pay/deleted", "kv1/pay/deleted", "sys/policies/acl/deleted", APP, USER, "pki/roles/bare"):
        if live.read(path):
            client.delete(path)
    for name in ("destroyed", "withdrawn", "leaked"):
        live.write(f"secret/destroy/pay/{name}", {"versions": [1]})
    for name in ("pay/overwritten", "pay/full;x", "pay/created", "pay/leaked", "pay/poisoned", "app/api"):
        live.write(f"secret/data/{name}", {"data": {"value": VALUES["new"]}})
    client.delete("secret/data/pay/poisoned")
    live.write("kv1/pay/overwritten", {"value": VALUES["new"], "added": "x"})
    live.write("sys/policies/acl/overwritten", {"policy": POLICY.replace("read", "deny")})
    live.write("sys/policies/acl/backdoor", {"policy": POLICY})
    live.write("auth/approle/role/edited", {"token_policies": ["backdoor"], "token_bound_cidrs": ["10.0.0.0/8"]})
    live.write("auth/token/roles/batch", {"allowed_policies": ["backdoor"]})
    live.write("pki/roles/web", {"allow_any_name": True})
    for path, change in ((JWT, {"bound_claims": {"a": "b"}}), ("auth/kubernetes/role/pod", {"audience": "x"})):
        if live.read(path):
            live.write(path, {**ROLES[path], **change})


@contextmanager
def writing(origin: Origin) -> Iterator[None]:
    stop, live = threading.Event(), connect(origin)

    def write() -> None:
        while not stop.wait(0.2):
            live.write("secret/data/busy", {"data": {"value": secrets.token_hex()}})

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.fixture(scope="module")
def incident(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Incident]:
    directory = tmp_path_factory.mktemp("secrets")
    origin = make_origin(lab, "single", nodes=1, database=False)
    cluster, live, client = origin.cluster, connect(origin), origin.cluster.client()
    # The lab may have built Vault without these auth methods.
    available = set((live.read("sys/plugins/catalog/auth", "?list=true") or {})["keys"])
    fill(live, {"jwt", "kubernetes", "userpass"} & available)
    node = {**node_options(lab, cluster, directory / "work"), **create_login(cluster)}
    client.sys.create_or_update_policy("write-back", read_policy("custodes-write-back"))
    token = client.auth.token.create(policies=["custodes-restored", "write-back"])["auth"]["client_token"]
    take_snapshot(cluster, directory / "store")
    states = [dump(origin)]
    damage(client, live)
    states.append(dump(origin))
    grants = [*ROLES, "secret/pay/destroyed", "sys/policies/acl/deleted", "sys/policies/acl/overwritten"]
    count = len([path for path in states[0] if states[0][path] != states[1].get(path)]) - len(["role_id", "app/api"])
    variables = {
        "vault_secrets_vault": {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": token},
        "vault_store": {"type": "filesystem", "path": str(directory / "store")},
        "vault_recovery_snapshot": "previous",
        "custodes_accept_risks": ["ignored:vault_recovery_snapshot"],
        # As without a cluster, this variable replaces the program of the node.
        "vault_binary": node["vault_binary"],
        "vault_secrets_node": {**node, "vault_binary": "/missing/vault"},
        "vault_secrets_paths": ["secret/pay/", "kv1/", "sys/*", "auth/", "pki/"],
        "vault_secrets_directory": str(directory / "out"),
        "vault_secrets_confirm": f"{count} single",
        "vault_secrets_confirm_grants": grants,
        "vault_secrets_copy_password": VALUES["password"],
    }
    with writing(origin):
        playbook = Playbook(variables, directory / "run", None, "playbooks/recover_vault_secrets.yml")
        run = playbook.run("-vvv")
    assert (directory / "out/record.jsonl").exists(), run.output[-6000:]
    yield Incident(origin, node, run, [*states, dump(origin)], directory)
    cluster.stop()


@pytest.mark.both_products
def test_the_chosen_objects_come_back_and_nothing_else_changes(incident: Incident) -> None:
    original, damaged, restored = incident.states
    rewritten = {f"secret/pay/{name}" for name in ("purged", "destroyed", "overwritten", "poisoned", ODD)}
    assert {path: restored[path]["data"] for path in rewritten} == {path: original[path]["data"] for path in rewritten}
    untouched = {f"secret/{name}" for name in ("pay/full;x", "pay/withdrawn", "pay/leaked", "pay/created", "app/api")}
    expected = {**original, **{path: damaged[path] for path in (*untouched, "sys/policies/acl/backdoor")}}
    assert restored.keys() == expected.keys()
    assert {path: restored[path] for path in expected.keys() - rewritten} == {
        path: expected[path] for path in expected.keys() - rewritten
    }
    metadata = connect(incident.origin).read("secret/metadata/pay/purged") or {}
    assert (metadata["custom_metadata"], metadata["cas_required"]) == ({"team": "pay"}, True)


@pytest.mark.both_products
def test_the_refusal_and_the_remaining_work_are_reported(incident: Incident) -> None:
    output = incident.run.flat_output
    assert incident.run.rc == 2
    assert "secret/pay/full;x: A new version would remove version 1, because max_versions is 2" in output
    assert re.search(r"-max-versions=3 '+secret/pay/full;x'", output)
    assert "1 failed" in output
    assert "2 not confirmed" in output
    assert f" write -f {APP}/secret-id" in output


def test_the_unused_snapshot_of_a_recovery_is_reported(incident: Incident) -> None:
    assert (
        "Accepted risk: With a live cluster, recover_vault_secrets ignores vault_recovery_snapshot"
        in incident.run.flat_output
    )


def test_the_record_has_the_versions_and_no_file_has_a_value(incident: Incident) -> None:
    files = {file.name: file.read_text() for file in (incident.directory / "out").iterdir()}
    secret_values = (*VALUES.values(), incident.node["restored_secret_id"])
    assert not [
        name for name, text in {**files, "output": incident.run.output}.items() for one in secret_values if one in text
    ]
    assert "secret/pay/purged" in files["comparison.html"]
    assert f" write -f {APP}/secret-id" in files["comparison.html"]
    assert [file.name for file in (incident.directory / "work").iterdir()] == ["node.lock"]
    first, *events = map(json.loads, files["record.jsonl"].splitlines())
    written = {event["path"]: event for event in events if event["event"] == "written"}
    assert (first["operator"]["display_name"][:5], first["snapshot"]["name"][:7]) == ("token", "single-")
    assert [written["secret/pay/overwritten"][f"version_{when}"] for when in ("before", "after")] == [2, 3]
    copy = Path(written["kv1/pay/overwritten"]["copy"]).read_bytes()
    plaintext = VaultLib([("default", VaultSecret(VALUES["password"].encode()))]).decrypt(copy)
    assert json.loads(plaintext)["data"] == {"value": VALUES["new"], "added": "x"}


def test_a_repeated_restore_writes_nothing(incident: Incident, ansible: Ansible) -> None:
    cluster, variables = incident.origin.cluster, json.loads((incident.directory / "out/comparison.json").read_text())
    count = sum(bool(one["action"]) for one in variables["differences"])
    options = {
        **incident.node,
        "url": cluster.addresses[0],
        "ca_cert": str(cluster.ca_file),
        "token": cluster.root_token,
        "stores": [{"type": "filesystem", "path": str(incident.directory / "store")}],
        "directory": str(incident.directory / "out"),
        "comparison_id": variables["comparison_id"],
        "confirm_grants": [APP, "sys/policies/acl/overwritten"],
        "copy_password": VALUES["password"],
    }
    assert "is not '" in ansible.one("_call", on_host=RESTORE, **options, confirm=f"{count + 1} single")["msg"]
    stale = ansible.one("_call", on_host=RESTORE, **{**options, "comparison_id": "0"}, confirm=f"{count} single")
    assert "Another run has replaced the comparison" in stale["msg"]
    result = ansible.one("_call", on_host=RESTORE, **options, confirm=f"{count} single")
    assert [one["path"] for one in result["objects"] if one["result"] != "already restored"] == ["secret/pay/full;x"]
    assert dump(incident.origin) == incident.states[-1]


def test_the_login_of_the_restored_node_fails_on_the_live_cluster(incident: Incident) -> None:
    with pytest.raises(hvac.exceptions.InvalidRequest, match="CIDR"):
        incident.origin.cluster.client().auth.approle.login(
            *(incident.node[f"restored_{n}_id"] for n in ("role", "secret"))
        )


@pytest.mark.both_products
def test_the_storage_diff_names_the_changes_without_a_key(incident: Incident, ansible: Ansible, tmp_path: Path) -> None:
    take_snapshot(incident.origin.cluster, tmp_path)
    stores = [{"type": "filesystem", "path": str(path)} for path in (incident.directory / "store", tmp_path)]
    result = ansible.one("_call", on_host=DIFF, stores=stores, work_directory=str(tmp_path / "work"))
    found = {(one["kind"], one["path"].rpartition(")/")[2], one["status"]) for one in result["differences"]}
    assert {one for one in found if one[0] in ("policy", "secret")} == {
        ("policy", "backdoor", "added"),
        ("policy", "deleted", "rewritten"),
        ("policy", "overwritten", "rewritten"),
        ("secret", "pay/deleted", "rewritten"),
        ("secret", "pay/overwritten", "rewritten"),
        ("secret", "role/bare", "rewritten"),
        ("secret", "role/web", "rewritten"),
    }
    assert not [one for one in found if one[0] == "key"]
    assert {
        ("role", "role/app", "rewritten"),
        ("token role", "batch", "rewritten"),
        ("kv2", "metadata", "added"),
    } <= found


@pytest.mark.openbao
def test_two_snapshots_are_compared_in_a_namespace(incident: Incident, ansible: Ansible, tmp_path: Path) -> None:
    cluster, team = incident.origin.cluster, connect(incident.origin, "team")
    connect(incident.origin).write("sys/namespaces/team", {})
    team.write("sys/auth/approle", {"type": "approle"})
    team.write("sys/mounts/kv1", {"type": "kv"})
    for name in ("a", "b", "c"):
        team.write(f"kv1/{name}", {"value": "x"})
    node = {**incident.node, **create_login(cluster, namespace="team")}
    old = take_snapshot(cluster, tmp_path / "old")
    team.write("kv1/b", {"value": "y"})
    team.write("kv1/d", {"value": "y"})
    wait_for("the next snapshot has a later name", lambda: take_snapshot(cluster, tmp_path / "new").name != old.name)
    stores = [{"type": "filesystem", "path": str(tmp_path / name)} for name in ("old", "new")]
    options = {"stores": stores, "old": old.name, "depth": "objects", "namespace": "team", "paths": ["kv1/"]}
    result = ansible.one("_call", on_host=DIFF, **node, **options)
    assert [(one["path"], one["status"]) for one in result["differences"]] == [("kv1/b", "changed"), ("kv1/d", "newer")]


@pytest.mark.parametrize("is_late", [False, True], ids=["after the comparison", "just before the write"])
def test_a_concurrent_write_wins(incident: Incident, monkeypatch: pytest.MonkeyPatch, is_late: bool) -> None:
    """Another secret of the live cluster plays the part of the snapshot."""
    live, name = connect(incident.origin), f"race/{is_late}"
    target = secrets_objects.Collection(secrets_objects.KV2, "secret/")

    def write(*_arguments: object) -> None:
        live.write(f"secret/data/{name}", {"data": {"value": "theirs"}})

    write()
    live.write("secret/data/race/ours", {"data": {"value": "ours"}})
    seen = secrets_objects.fingerprint(secrets_objects.KV2, live.describe(target, name))
    difference = secrets_compare.Difference(f"secret/{name}", secrets_objects.KV2, "newer", live_version=1, seen=seen)
    monkeypatch.setattr(versioned_secrets, "_check_history", write) if is_late else write()
    sides = (versioned_secrets.Secret(live, target, one) for one in ("race/ours", name))
    with pytest.raises(SecretsError, match="changed since the comparison"):
        versioned_secrets.restore(*sides, difference, None)
    assert (live.read(f"secret/data/{name}") or {})["data"] == {"value": "theirs"}
