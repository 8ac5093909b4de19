# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove each change of the server, then make it for real, and compare the outcome with the verdict."""

from __future__ import annotations

import json
import re
import subprocess
import textwrap

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.dead import list_lacking
from lab import Lab
from lab.binaries import OPENBAO, OPENBAO_2_7, VAULT, VAULT_1_19, VAULT_2_0, binary, identify
from lab.playbook import ROOT
from lab.processes import LabError
from lab.proof import furnished_world, list_dead, read_configs, run_proof

DIRECTORIES = ["auth/my-ldap/", "auth/my-radius/", "my-ldap/"]
OF_VAULT = sorted([*DIRECTORIES, "agent-registry/", "auth/my-aws/", "my-aws/"])


@pytest.fixture
def lab():
    with Lab() as running:
        yield running


def switch(cluster, program):
    cluster.stop()
    cluster.server = identify(binary(program))
    cluster.configure(disable_mlock=cluster.server.product == "Vault" or None)
    cluster.nodes[0].command = [str(cluster.server.path), *cluster.nodes[0].command[1:]]


def start(cluster):
    cluster.start()
    cluster.unseal_all()
    return cluster.wait_active(30)


def works(cluster):
    try:
        return "my-kv/" in start(cluster).client(cluster.root_token).read("sys/mounts")["data"]
    except LabError:
        return False


def prove(world, program):
    request = {"login": world.login, "key_shares": world.shares, "new_program": str(binary(program))}
    request["configs"] = read_configs(world.cluster)
    return run_proof(world.lab, world.cluster, world.store, world.directory, **request)[0]


@pytest.mark.parametrize(
    ("old", "new", "dead", "other_breaks"),
    [
        (VAULT_1_19, VAULT_2_0, [], []),
        (OPENBAO, OPENBAO_2_7, DIRECTORIES, []),
        (VAULT_2_0, OPENBAO_2_7, OF_VAULT, ["mssql"]),
    ],
    ids=["vault", "openbao", "vault-to-openbao"],
)
def test_the_verdict_is_what_happens(lab, tmp_path, old, new, dead, other_breaks):
    with furnished_world(lab, old, tmp_path) as world:
        upgrade, cluster = prove(world, new)["upgrade"], world.cluster
        print(json.dumps(upgrade, indent=2))
        assert (upgrade["verdict"], upgrade["dead_mounts"]) == ("breaks" if dead else "safe", dead)
        others = upgrade["breaks"][1:]
        assert len(others) == len(other_breaks)
        assert all(word in text for word, text in zip(other_breaks, others, strict=True))
        catalog = cluster.client().read("sys/plugins/catalog")["data"]

        switch(cluster, new)
        assert list_dead(start(cluster), cluster.root_token) == dead
        remaining = cluster.client().read("sys/plugins/catalog")["data"]
        kinds = {"auth": "auth/", "secret": ""}
        removed = {start + name for kind, start in kinds.items() for name in {*catalog[kind]} - {*remaining[kind]}}
        before = identify(binary(old))
        predicted = list_lacking(cluster.server.product, cluster.server.version) - list_lacking(
            before.product, before.version
        )
        assert predicted - {"agent_registry"} == removed

        switch(cluster, old)
        assert works(cluster) is upgrade["old_program_works"]


def test_a_seal_that_the_new_program_lacks_breaks_it_and_the_escrow_shows_the_rest(lab, tmp_path):
    with furnished_world(lab, OPENBAO, tmp_path, awskms=True) as world:
        world.cluster.client().write("sys/namespaces/team")
        world.cluster.client().write("team/sys/auth/ldap", type="ldap")
        world.cluster.client().write("team/identity/entity", name="member")
        world.escrowed()
        world.backed_up()
        upgrade = prove(world, OPENBAO_2_7)["upgrade"]
    assert "awskms seal" in upgrade["breaks"][0]
    assert upgrade["dead_mounts"] == [*DIRECTORIES, "team/auth/ldap/"]
    assert upgrade["compared"][-1]["total"] >= 2
    assert not [text for text in upgrade["not_tested"] if "templated" in text]


def test_the_runbook_moves_vault_to_openbao_and_keeps_the_way_back(lab, tmp_path):
    with furnished_world(lab, VAULT_2_0, tmp_path) as world:
        cluster = world.cluster
        world.save("stopped")
        switch(cluster, OPENBAO_2_7)
        world.recover(world.store, world.login, allow_other_product=True, accept_risks=["dead_mounts:2.7.2"])
        # Each mount without its plugin is an open point.
        assert (world.outcome.rc, world.outcome.record["status"]) == (2, "recovered")
        assert "OpenBao 2.7.2 lacks the built-in plugins of" in " ".join(world.outcome.output.split())
        reported = json.dumps(world.outcome.record)
        assert [path for path in OF_VAULT if f"The mount {path} is unavailable" in reported] == OF_VAULT
        assert world.is_readable()
        switch(cluster, VAULT_2_0)
        world.rewind("stopped")
        assert (world.is_readable(), list_dead(cluster.leader(), cluster.root_token)) == (True, [])


@pytest.mark.parametrize(
    ("old", "kind", "new"),
    [(VAULT_2_0, "file", VAULT_2_0), (OPENBAO, "file", OPENBAO_2_7), (OPENBAO_2_7, "pebbledb", OPENBAO_2_7)],
    ids=["vault", "openbao", "pebbledb"],
)
def test_the_runbook_moves_a_server_to_raft(lab, tmp_path, monkeypatch, old, kind, new):
    monkeypatch.setenv("VAULT_BIN", str(binary(old)))
    cluster = lab.cluster("single", nodes=1, awskms=False, start=False)
    node, source, dest = cluster.nodes[0], tmp_path / "data", tmp_path / "raft"
    source.mkdir()
    cluster.configure(storage={kind: {"path": str(source)}})
    cluster.start()
    keys = node.client().sys.initialize(1, 1)
    cluster.keys, cluster.threshold, cluster.root_token = keys["keys"], 1, keys["root_token"]
    start(cluster).client(cluster.root_token).write("sys/mounts/my-kv", type="kv")
    cluster.client().write("my-kv/app", value="kept")
    switch(cluster, new)

    text = (ROOT / "docs/runbooks/disasters/storage-to-raft.md").read_text()
    text = text.replace("/vault/data", str(source)).replace("/vault/raft", str(dest)).replace('"file"', f'"{kind}"')
    text = text.replace("vault-0.vault-internal:8201", f"127.0.0.1:{node.cluster_port}")
    config, script = (textwrap.dedent(re.findall(rf"(?s)```{name}\n(.*?)```", text)[0]) for name in ("hcl", "sh"))

    def migrate(content):
        (tmp_path / "migrate.hcl").write_text(content)
        commands = f"rm -rf {dest}\n{script.replace('vault operator', f'{cluster.server.path} operator')}"
        return subprocess.run(["sh", "-ec", commands], cwd=tmp_path, check=False).returncode

    assert migrate(config.replace(str(source), f"{source}-mistyped")) != 0
    assert migrate(config) == 0, (tmp_path / "migrate.log").read_text()
    cluster.configure(storage={"raft": {"path": str(dest), "node_id": "vault-0"}})
    for _start in range(2):
        assert start(cluster).client(cluster.root_token).read("my-kv/app")["data"] == {"value": "kept"}
        cluster.stop()


def test_a_setting_that_the_new_program_requires_breaks_the_upgrade(lab, tmp_path):
    with furnished_world(lab, VAULT_1_19, tmp_path, awskms=True) as world:
        world.cluster.configure(disable_mlock=None)
        upgrade = prove(world, VAULT)["upgrade"]
        switch(world.cluster, VAULT)
        world.cluster.configure(disable_mlock=None)
        assert not works(world.cluster)
    assert ["disable_mlock" in text for text in upgrade["breaks"]] == [True], upgrade


def add_templated_users(client):
    """Add a user for each source of a value, and an ordinary one. Return the secret that each user may read."""
    accessor = client.read("sys/auth")["data"]["my-userpass/"]["accessor"]
    templates = {
        "plain": "entity.metadata.team",
        "metadata": "entity.metadata.team",
        "alias": f"entity.aliases.{accessor}.custom_metadata.team",
        "group": "groups.names.group.metadata.team",
        "name": "entity.name",
    }
    client.write("sys/mounts/teams", type="kv")
    paths = {}
    for user, template in templates.items():
        value = "ops" if user == "plain" else "ops+ci"
        name, team = value if user == "name" else user, {"team": value}
        rule = f'path "teams/{{{{identity.{template}}}}}/*" {{ capabilities = ["read"] }}'
        client.write(f"sys/policies/acl/by-{user}", policy=rule)
        client.write(f"auth/my-userpass/users/{user}", password=user, token_policies=f"by-{user}")
        metadata = team if template == "entity.metadata.team" else {}
        entity = client.write("identity/entity", name=name, metadata=metadata)["data"]["id"]
        alias = {"mount_accessor": accessor, "custom_metadata": team if user == "alias" else {}}
        client.write("identity/entity-alias", name=user, canonical_id=entity, **alias)
        client.write("identity/group", name=user, member_entity_ids=[entity], metadata=team)
        client.write(f"teams/{value}/db", password="kept")
        paths[user, name] = f"teams/{value}/db"
    return paths


def list_refused(node, paths):
    refused = []
    for (user, entity), path in paths.items():
        login = node.request("POST", f"auth/my-userpass/login/{user}", json={"password": user})
        if not (login.ok and node.request("GET", path, token=login.json()["auth"]["client_token"]).ok):
            refused.append(entity)
    return sorted(refused)


@pytest.mark.parametrize("new", [VAULT_2_0, OPENBAO_2_7], ids=["vault", "openbao"])
def test_the_proof_names_the_entities_that_the_new_program_refuses(lab, tmp_path, new):
    with furnished_world(lab, VAULT, tmp_path) as world:
        paths = add_templated_users(world.cluster.client())
        assert not list_refused(world.cluster.leader(), paths)
        world.backed_up()
        upgrade = prove(world, new)["upgrade"]
        print(json.dumps(upgrade, indent=2))
        switch(world.cluster, new)
        refused = list_refused(start(world.cluster), paths)
    named = re.findall(r"(\S+) \(policy ", " ".join(upgrade["breaks"]))
    assert named == refused == ["alias", "group", "metadata", "ops+ci"]
