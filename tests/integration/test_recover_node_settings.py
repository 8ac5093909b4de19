# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test recoveries on nodes whose configuration is not the usual one."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.health import read_health
from lab.playbook import FORKED_MODULES, make_origin
from lab.processes import free_port, wait_for


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "listener", nodes=1, awskms=False, database=False)
    origin.cluster.destroy()
    return origin


def recovery(lab, origin, target, directory):
    playbook = origin.playbook(directory, login=origin.seed.recovery, vault_recovery_redundancy_timeout=0)
    playbook.inventory, playbook.env = lab.inventory(target), FORKED_MODULES
    return playbook


def test_listener_that_requires_client_certificates(lab, origin, tmp_path):
    target = lab.cluster("mutual", nodes=1, awskms=False, start=False)
    (node,) = target.nodes
    listener = json.loads(node.config_file.read_text())["listener"]
    listener["tcp"].update(tls_require_and_verify_client_cert=True, tls_client_ca_file=str(target.ca_file))
    target.configure(listener=listener)
    node.data.mkdir()
    node.launch()
    pair = tuple(map(str, lab.authority.issue("operator")))
    client = VaultClient(Connection(node.address, str(target.ca_file), proxies={}, client_cert=pair))
    wait_for("the node responds", lambda: read_health(client).reachable)
    playbook = recovery(lab, origin, target, tmp_path)
    certificate = {"cert_auth_public_key": pair[0], "cert_auth_private_key": pair[1]}

    assert "requires a client certificate" in playbook.run().record["problem"]

    malformed = playbook.run("-vvv", vault_recovery_auth={**certificate, "token": "not-for-the-output\n"})
    assert "line break" in malformed.record["problem"]
    assert "not-for-the-output" not in malformed.output
    assert not read_health(client).initialized

    # OpenBao generates no root token from key shares.
    login = {} if target.server.product == "Vault" else playbook.variables["vault_recovery_auth"]
    finished = playbook.run(vault_recovery_auth={**certificate, **login})
    assert finished.rc == 0, finished.output
    client.token = origin.root_token
    assert client.request("GET", origin.seed.canary_v1)["data"] == origin.seed.value
    target.stop()


def test_stop_command_that_cannot_work_is_found_before_the_restore(lab, tmp_path):
    origin = make_origin(lab, "unit", nodes=1, database=False)
    origin.cluster.wipe_and_start()
    playbook = recovery(lab, origin, origin.cluster, tmp_path)
    # A node that is left out joins later, which requires a restart on every product.
    groups = json.loads(playbook.inventory.read_text())
    groups["vault"]["hosts"]["later"] = {"vault_api_addr": f"https://127.0.0.1:{free_port()}"}
    playbook.inventory.write_text(json.dumps(groups))
    playbook.variables["vault_recovery_nodes"] = origin.cluster.addresses

    refused = playbook.run(vault_recovery_stop_command="systemctl stop custodes-no-such-unit")
    assert "vault_recovery_stop_command" in refused.record["problem"]
    assert origin.cluster.nodes[0].health() == 501

    checked = playbook.run("--check", vault_recovery_stop_command=f"touch {tmp_path}/stopped")
    assert checked.rc == 0, checked.output
    assert not (tmp_path / "stopped").exists()
    origin.cluster.stop()


@pytest.mark.parametrize("auto_unseal", [False, True])
def test_nodes_without_retry_join_are_joined(lab, origin, tmp_path, auto_unseal):
    if auto_unseal:
        origin = make_origin(lab, "unjoined-source", nodes=1, database=False)
        origin.cluster.destroy()
    target = lab.cluster(f"unjoined-{auto_unseal}", nodes=2, awskms=auto_unseal, start=False)
    for node in target.nodes:
        config = json.loads(node.config_file.read_text())
        del config["storage"]["raft"]["retry_join"]
        node.config_file.write_text(json.dumps(config))
    target.start()

    finished = recovery(lab, origin, target, tmp_path).run(vault_recovery_wait_timeout=40)

    assert finished.rc == 0, finished.record["problem"]
    for node in target.nodes:
        assert target.client(node, origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    target.stop()
