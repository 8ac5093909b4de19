# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a rekey, each job opens the states on both sides of it, at each place. The KMS and the pod are simulated.

The escrow snapshot is from before the rekey. tests/integration/test_sandbox_on_host.py has the way to a host.
"""

import json
import os
import platform
import re
from contextlib import ExitStack
from dataclasses import asdict
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.vault import sandbox_operations
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.rescue_state import Opener
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import bench
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import node_options as options_module
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import place as places
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import pod_loan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.pod_loan import PROGRAM, Loan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import Downloads, download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.opening import KeyHolders
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from lab.disasters import start_worlds
from lab.playbook import take_snapshot
from lab.recovery_settings import make_settings
from lab.restored import node_options
from lab.stores import locate_escrow, spec

JOBS = "vault.sandbox_operations"
CANARY = "secret/dr/canary"


@pytest.fixture(scope="module", params=["one", "shamir"], ids=["auto-unseal", "shamir"])
def world(request, lab, tmp_path_factory):
    with start_worlds(lab, f"rekeyed-{request.param}") as get:
        world = get(request.param).reset(tmp_path_factory.mktemp("rekeyed"))
        world.protected()
        if world.cluster.auto_unseal:
            world.escrowed()
        world.before = download([open_store(world.store)], NEWEST, world.directory).copy.entry.name
        old = world.shares
        world.rekeyed()
        world.cluster.client().write_data("secret/data/added", data={"data": {"a": "b"}})
        world.backed_up()
        world.mixed = [old[0], world.shares[0], old[1], world.shares[1]]
        yield world


@pytest.fixture(params=["controller", "host", "pod"])
def at(request, world, tmp_path, monkeypatch):
    """Return a place, and the options of a node that the operator has to give there."""
    monkeypatch.setattr(options_module, "get_default_directory", lambda: tmp_path / "work")
    own, server = node_options(world.lab, world.cluster, tmp_path), world.cluster.nodes[0]
    if request.param == "controller":
        return SimpleNamespace(place=places.HERE, node={name: own[name] for name in own.keys() - {"restore_timeout"}})
    if request.param == "pod":
        # The lab's KMS is on loopback, which would be an address inside a real pod.
        monkeypatch.setattr(pod_loan, "_LOOPBACK", re.compile("nothing"))
        (tmp_path / PROGRAM).symlink_to(own["vault_binary"])
        seal = {**own.get("seal_options", {}), **own.get("seal_credentials", {})}
        loan = Loan(f"{platform.system()} {platform.machine()}", world.cluster.seal_type, seal)
        place = places.Place(loan=loan, programs=str(tmp_path), secrets=loan.secrets)
        return SimpleNamespace(place=place, node={"work_directory": str(tmp_path)})
    agent = {"vault": {"url": server.address, "ca_cert": str(world.cluster.ca_file)}, "destinations": [world.store]}
    (tmp_path / "snapshot.json").touch(0o600)
    (tmp_path / "snapshot.json").write_text(json.dumps(agent))
    monkeypatch.setattr(places, "CONFIG_DIRECTORY", str(tmp_path))
    monkeypatch.setattr(sandbox_operations, "SECRETS_DIRECTORY", str(tmp_path / "files"))
    host = places.SandboxHost("node", is_node=True, is_only_node=True, service="custodes-lab-none", port=server.port)
    return SimpleNamespace(place=places.Place(host), node={})


@pytest.fixture
def call(world, at, ansible):
    def run(job, **options):
        if job != "prove_recovery":
            options.update(at.node, key_shares=world.mixed)
        result = ansible.one("_call", on_host=f"{JOBS}.{job}", place=signature.dump(at.place), **options)
        assert not result.get("failed"), result["msg"]
        return result

    return run


def restore_a_secret(world, at, call, directory):
    client, admin = world.cluster.client(), VaultClient(world.connection, world.origin.root_token)
    client.delete("secret/metadata/dr/canary")
    options = {"url": world.connection.url, "ca_cert": world.connection.ca_cert, "token": admin.token}
    if at.place.host:
        live = sandbox_operations.Live(options["url"], admin.token, sandbox_operations.identify_live(admin))
        options = {"live": signature.dump(live)}
    options.update(stores=[world.store], directory=str(directory / "files"))
    found = call("compare_with_cluster", paths=[CANARY], snapshot=world.before, **options)
    call("restore_to_cluster", comparison_id=found["comparison_id"], confirm=found["confirmation"], **options)
    assert world.is_readable()


def compare_two_states(world, _at, call, _directory):
    result = call("diff_snapshots", stores=[world.store], old=world.before, depth="objects", paths=["secret/"])
    assert [one["path"] for one in result["differences"]] == ["secret/added"]


def prove(world, at, call, _directory):
    request = bench.Request(make_settings(directory="", store=world.store), NodeOptions(**at.node), world.mixed)
    checks = {one["id"]: one for one in call("prove_recovery", request=asdict(request))["record"]["checks"]}
    opened = ["restore", "secret", *["escrow"] * world.cluster.auto_unseal]
    assert [checks[name]["result"] for name in opened] == ["proven"] * len(opened), checks
    # Whoever still holds an old share must learn that.
    assert checks["key_shares"]["detail"] == "The share at position 1 is wrong. The share at position 3 is wrong."


def make_an_escrow(world, _at, call, directory):
    if not world.cluster.auto_unseal:
        pytest.skip("A Shamir seal needs no escrow.")
    source = take_snapshot(world.cluster, directory / "source")
    store = {**world.store, "prefix": directory.name}
    result = call("create_escrow", snapshot=str(source), stores=[store], canaries=[CANARY])
    assert (result["changed"], result["canaries"][0]["readable"]) == (True, True)


@pytest.mark.parametrize("job", [prove, compare_two_states, make_an_escrow, restore_a_secret])
def test_a_job_in_a_sandbox(job, world, at, call, tmp_path):
    job(world, at, call, tmp_path)


@pytest.mark.parametrize("is_new", [False, True], ids=["before", "after"])
def test_the_jobs_without_a_server(world, is_new, tmp_path):
    request, escrows = NEWEST if is_new else Request.named(world.before), [spec(locate_escrow(world.store))]
    downloads = Downloads([open_store(world.store)], tmp_path / "state")
    with ExitStack() as stack:
        opener = Opener(stack, downloads, [spec(world.store)], escrows, request, ["secret/"], False, pytest.fail)
        source = opener.open(NodeOptions(world.mixed), {}, os.environ)
        state = KeyHolders(escrows, world.mixed, pytest.fail).open(stack, opener.wanted)
        assert "secret/" in [mount.path for mount in state.mounts]
    assert [found.value for found in source.find(CANARY)] == [world.origin.seed.value]
    assert [found.value for found in source.find("secret/added")] == [{"a": "b"}] * is_new


def test_the_recovery(world):
    """This destroys the cluster, and its seal key."""
    if world.cluster.auto_unseal:
        world.cluster.configure(seal=None)
    assert world.recover(world.store, world.login, key_shares=world.mixed)
    assert world.cluster.client(token=world.origin.root_token).read("secret/data/added")
