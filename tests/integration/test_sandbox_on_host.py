# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the playbooks with their sandbox on a node. The obstacle, sudo, systemd and the KMS are simulated."""

from __future__ import annotations

import json

import pytest
from lab.disasters import start_worlds
from lab.playbook import take_snapshot
from lab.sandbox_host import play_without_sandbox
from lab.share_watch import unpack
from lab.stores import locate_escrow


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    with start_worlds(lab, "hosted") as get:
        world = get("one").reset(tmp_path_factory.mktemp("hosted"))
        world.protected()
        yield world


def run(world, name, rc=0, **variables):
    finished = play_without_sandbox(world, name, **variables).run("-vvv")
    assert finished.rc == rc, finished.output[-3000:]
    assert "The key shares go to node" in finished.output
    home = world.directory / "host"
    assert "--property=CPUQuota=100% --property=MemorySwapMax=0" in (home / "commands").read_text()
    assert "_ansiballz_main" in (home / "sudo.log").read_text()
    written = [file.read_bytes() for file in home.rglob("*") if file.is_file()]
    traces = [part for content in (finished.output.encode(), *written) for part in unpack(content)]
    secrets = [*world.shares, world.origin.root_token]
    assert not [secret for secret in secrets for trace in traces if secret.encode() in trace]
    return finished.output


def test_a_secret_is_restored_with_the_seal_of_the_node(world):
    client = world.cluster.client()
    before = client.read("secret/data/dr/canary")["data"]["data"]
    client.delete("secret/metadata/dr/canary")
    live = {
        "url": world.cluster.nodes[0].address,
        "ca_cert": str(world.cluster.ca_file),
        "token": world.origin.root_token,
    }
    run(
        world,
        "recover_vault_secrets",
        vault_store=world.store,
        vault_secrets_vault=live,
        vault_secrets_paths="secret/dr/canary",
        vault_secrets_directory=str(world.directory / "pages"),
        vault_secrets_confirm=f"1 {client.sys.read_seal_status()['cluster_name']}",
    )
    assert client.read("secret/data/dr/canary")["data"]["data"] == before
    assert "secret/dr/canary" in (world.directory / "pages/comparison.html").read_text()


def test_two_snapshots_are_compared(world):
    """This needs a node only as long as no escrow snapshot exists."""
    world.cluster.client().write_data("secret/data/added", data={"data": {"a": "b"}})
    world.backed_up()
    assert "secret/added" in run(world, "diff_vault_snapshots", vault_store=world.store, vault_diff_depth="objects")


def test_an_escrow_is_made_without_the_kits_access_but_the_proof_fails(world):
    store = {**world.store, "secret_key": "revoked-key"}
    source = take_snapshot(world.cluster, world.directory / "source")
    run(world, "escrow_vault_snapshot", vault_escrow_snapshot=str(source), vault_escrow_stores=[locate_escrow(store)])
    variables = {"vault_recovery_auth": world.login, "vault_proof_directory": str(world.directory)}
    for kits_store, rc, of_controller in ((store, 2, "failed"), (world.store, 0, "proven")):
        run(world, "prove_vault", rc, vault_store=kits_store, **variables)
        record = json.loads((world.directory / "vault-proof.json").read_text())
        assert [check["result"] for check in record["checks"]] == [*["proven"] * 5, of_controller]
    assert "The kit's own access to the seal is not proven" in record["notes"][-1]
