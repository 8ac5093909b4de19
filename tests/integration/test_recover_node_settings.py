# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test recoveries on nodes whose configuration is not the usual one."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import read_health
from lab.playbook import make_origin
from lab.processes import wait_for
from lab.recovery import Recovery


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "listener", nodes=1, awskms=False, database=False)
    origin.cluster.destroy()
    return origin


def recovery_on(lab, origin, target, directory):
    return Recovery.of(replace(origin, cluster=target, inventory=lab.inventory(target)), directory)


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
    recovery = recovery_on(lab, origin, target, tmp_path)
    certificate = {"cert_auth_public_key": pair[0], "cert_auth_private_key": pair[1]}

    assert "requires a client certificate" in recovery.run().record["problem"]

    malformed = recovery.run(auth={**certificate, "token": "not-for-the-output\nend"})
    assert "line break" in malformed.record["problem"]
    assert "not-for-the-output" not in malformed.output + json.dumps([malformed.record, recovery.journal])
    assert not read_health(client).initialized

    # OpenBao generates no root token from key shares.
    login = {} if target.server.product == "Vault" else recovery.settings.auth
    finished = recovery.run(auth={**certificate, **login})
    assert finished.rc == 0, finished.output
    client.token = origin.root_token
    assert client.request("GET", origin.seed.canary_v1)["data"] == origin.seed.value
    target.stop()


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

    finished = recovery_on(lab, origin, target, tmp_path).run(wait_timeout=40)

    assert finished.rc == 0, finished.output
    assert finished.commands == (("stop", "vault-1"), ("write_data", "vault-1"), ("start", "vault-1"))
    for node in target.nodes:
        assert target.client(node, origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    target.stop()
