# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No playbook writes a key share to a temporary file. The KMS is simulated.

Each playbook that takes key shares has a fixture of its name, which runs it and returns the Watch.
"""

import json
import os
import shutil
from dataclasses import replace
from functools import partial
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry
from lab.disasters import ROLE, start_worlds
from lab.failover import switch
from lab.hosts import missing_hosts
from lab.playbook import Playbook, take_snapshot
from lab.processes import wait_for
from lab.restored import node_options
from lab.sandbox_host import play_without_sandbox
from lab.share_watch import CONTROLLER, watching
from lab.sites import Sites, check, select_server, start_sites
from lab.total_loss import RECOVER, REPLACE, start_world


def list_playbooks():
    registry = load_registry()
    # test_node_certificates.py has the PKI that this playbook needs, and watches it there.
    for name in (name for name in registry.playbooks if name != "install_vault_certificates"):
        if any(variable.endswith(("key_shares", "unseal_keys")) for variable in registry.list_read_by(name)):
            yield name


@pytest.mark.parametrize("playbook", list(list_playbooks()))
def test_no_key_share_reaches_a_temporary_file(playbook, request):
    assert request.getfixturevalue(playbook).leaks == set()


# These playbooks run against servers on loopback.


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "watched") as get:
        yield get


@pytest.fixture
def world(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.protected()
    return world


def play(world, name, **variables):
    path = os.pathsep.join([str(world.cluster.server.path.parent), os.defpath])
    variables = {"vault_key_shares": world.shares, "vault_binary": str(world.cluster.server.path), **variables}
    return Playbook(variables, world.directory / name, world.origin.inventory, f"playbooks/{name}.yml", {"PATH": path})


def watch_run(world, playbook):
    with watching(world.shares) as watch:
        check(replace(playbook, env={**playbook.env, **watch.environment}).run())
    assert watch.places
    return watch


def describe_node(world):
    return node_options(world.lab, world.cluster, world.directory / "node")


@pytest.fixture
def recover_vault_secrets(world):
    client = world.cluster.client()
    client.delete("secret/metadata/dr/canary")
    live = {"url": world.connection.url, "ca_cert": str(world.cluster.ca_file), "token": world.origin.root_token}
    playbook = play(
        world,
        "recover_vault_secrets",
        vault_store=world.store,
        vault_secrets_node=describe_node(world),
        vault_secrets_vault=live,
        vault_secrets_paths="secret/dr/canary",
        vault_secrets_confirm=f"1 {client.sys.read_seal_status()['cluster_name']}",
    )
    watch = watch_run(world, playbook)
    assert world.is_readable()
    return watch


@pytest.fixture
def diff_vault_snapshots(world):
    world.cluster.client().write_data("secret/data/added", data={"data": {"a": "b"}})
    world.backed_up()
    variables = {"vault_store": world.store, "vault_diff_depth": "objects"}
    return watch_run(world, play(world, "diff_vault_snapshots", vault_secrets_node=describe_node(world), **variables))


@pytest.fixture
def escrow_vault_snapshot(world):
    node = describe_node(world)
    playbook = play(
        world,
        "escrow_vault_snapshot",
        vault_escrow_host="vault-1",
        vault_escrow_snapshot=str(take_snapshot(world.cluster, world.directory / "source")),
        vault_escrow_stores=[{"type": "filesystem", "path": str(world.directory / "escrow")}],
        vault_escrow_seal=node["seal_options"],
        vault_escrow_seal_credentials=node["seal_credentials"],
        vault_escrow_binary=node["vault_binary"],
    )
    return watch_run(world, playbook)


@pytest.fixture
def recover_vault_login(world):
    world.generate_root_allowed(is_allowed=True)
    return watch_run(
        world, play(world, "recover_vault_login", vault_login_url=world.connection.url, vault_login_role=ROLE)
    )


@pytest.fixture
def prove_vault(world):
    """The sandbox is on a simulated node."""
    variables = {"vault_recovery_auth": world.login, "vault_proof_directory": str(world.directory)}
    world.escrowed()
    return watch_run(world, play_without_sandbox(world, "prove_vault", vault_store=world.store, **variables))


@pytest.fixture
def dr_drill(world):
    """The sandbox is on a simulated node."""
    variables = {"vault_store": world.store, "vault_recovery_auth": world.login}
    drill = {"dr_drill_mode": "drill", "dr_drill_records": str(world.directory / "records")}
    world.escrowed()
    watch = watch_run(world, play_without_sandbox(world, "dr_drill", **variables, **drill))
    [file] = world.directory.glob("records/drill-*.json")
    [part] = json.loads(file.read_text())["parts"]
    assert part["verdict"] == "passed"
    assert "ran on node" in " ".join(part["evidence"])
    return watch


@pytest.fixture
def recover_vault(worlds, tmp_path):
    world = worlds("shamir").reset(tmp_path)
    world.protected()
    world.cluster.wipe_and_start()
    return watch_run(world, play(world, "recover_vault", vault_store=world.store, vault_recovery_auth=world.login))


@pytest.fixture
def recover_vault_quorum(worlds, tmp_path):
    world = worlds("three").reset(tmp_path)
    world.protected()
    survivor, *lost = world.cluster.nodes
    for node in lost:
        node.kill()
        shutil.rmtree(node.data)
        node.data.mkdir(mode=0o700)
    wait_for("the quorum is lost", lambda: survivor.health() != 200)
    variables = {"vault_quorum_lost": ["vault-2", "vault-3"], "vault_recovery_auth": world.login}
    return watch_run(world, play(world, "recover_vault_quorum", **variables))


# These playbooks need hosts with systemd. The clusters have a Shamir seal.


@pytest.fixture(scope="module")
def _openbao_hosts():
    if missing := missing_hosts():
        pytest.skip(missing)
    with mock.patch.dict(os.environ):
        select_server("openbao")
        yield


@pytest.fixture(scope="module")
def sites(_openbao_hosts, tmp_path_factory):
    with start_sites(tmp_path_factory.mktemp("two") / "sites", auto_unseal=False, size=1, quick=True) as sites:
        yield sites


def watch_sites(sites, run):
    with watching(sites.key_shares) as watch:
        with mock.patch.object(Sites, "playbook_env", sites.playbook_env | watch.environment):
            run()
        for host in sites.hosts:
            watch.search_host(host, lambda script, host=host: sites.network.run([host], script)[host])
    assert watch.places - {CONTROLLER}
    return watch


@pytest.fixture(scope="module")
def deploy_vault(sites):
    return watch_sites(sites, sites.deploy)


@pytest.fixture(scope="module")
def protect_vault(sites, deploy_vault):
    return watch_sites(sites, sites.protect)


@pytest.fixture(scope="module")
def fail_over_vault(sites, protect_vault):
    return watch_sites(sites, lambda: check(switch(sites, "b", sites.directory / "failover").run()))


@pytest.fixture(scope="module")
def fail_back_vault(sites, fail_over_vault):
    return watch_sites(sites, lambda: check(switch(sites, "a", sites.directory / "failover").run()))


@pytest.fixture(scope="module")
def blank_hosts(_openbao_hosts):
    with start_world("openbao", 1) as world:
        world.protect()
        world.lose()
        world.blank(3)
        yield world


def watch_kit(world, arguments, **variables):
    with watching(world.shares) as watch:
        with mock.patch.dict(world.environment, watch.environment):
            check(world.start(*arguments, **world.answers, **variables).finish())
        for host in world.hosts:
            watch.search_host(host.name, partial(world.run, host))
    assert watch.places - {CONTROLLER}
    return watch


@pytest.fixture(scope="module")
def rebuild_vault(blank_hosts):
    return watch_kit(blank_hosts, RECOVER, vault_recovery_takeover=True, **blank_hosts.clients)


@pytest.fixture(scope="module")
def replace_vault_node(blank_hosts, rebuild_vault):
    world, lost = blank_hosts, blank_hosts.hosts[1]

    world.swap(lost, lost.name)
    with mock.patch.dict(world.environment, VAULT_TOKEN=world.token):
        return watch_kit(world, REPLACE, vault_replace_confirm=lost.name)
