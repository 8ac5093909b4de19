# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the temporary certificate of a real server, whose own PKI has issued the previous one."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import own_pki
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.node_certificates import read_leaf
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers, format_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import find_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import files as tls_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import reload as tls_reload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.certificates import (
    issue_temporary,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import approle
from lab.pki import Authority
from lab.playbook import Playbook
from lab.share_watch import watching

HOUR = 3600


class World:
    """One node with a Shamir seal, a root CA in `root/`, and the issuing CA in `servers/`."""

    def __init__(self, cluster):
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.ca_file = cluster.ca_file
        self.listener = tls_reload.find_listener(find_server(self.node.pid, 0))
        for mount in ("namesake", "root", "servers"):
            self.write(f"sys/mounts/{mount}", type="pki")
        self.write("namesake/root/generate/internal", common_name="servers", key_type="ec")
        self.root = self.write("root/root/generate/internal", common_name="root", key_type="ec")["certificate"]
        csr = self.write("servers/intermediate/generate/internal", common_name="servers", key_type="ec")["csr"]
        signed = self.write("root/root/sign-intermediate", csr=csr, common_name="servers", ttl="100h")
        self.write("servers/intermediate/set-signed", certificate=signed["certificate"])
        role = {"allowed_domains": "vault.test", "allow_subdomains": True, "key_type": "ec", "ttl": "1h"}
        others = {
            "apps": {"allowed_domains": "apps.test"},
            "clients": {"server_flag": False},
            "rsa": {"key_type": "rsa"},
        }
        for name, changes in {"denied": {}, "nodes": {}, **others}.items():
            self.write(f"servers/roles/{name}", **{**role, **changes})
        self.old = self.write("servers/issue/nodes", common_name="old-1.vault.test", ttl="72h")["certificate"]
        self.backup_token = self.make_token("backup", approle.plan_snapshot_policy(self.client(), None))
        self.sign_token = self.make_token("sign", 'path "servers/sign/nodes" { capabilities = ["update"] }')
        self.pki = own_pki.find_own_pki(self.client(self.backup_token), self.old)

    def client(self, token=None):
        connection = Connection(self.node.address, str(self.ca_file), proxies={})
        return VaultClient(connection, token or self.cluster.root_token)

    def write(self, path, **body):
        response = self.client().request("POST", path, json=body)
        return response.get("data") or response.get("auth")

    def make_token(self, name, policy):
        self.write(f"sys/policies/acl/{name}", policy=policy)
        return self.write("auth/token/create", policies=[name], no_default_policy=True)["client_token"]

    def trust_only(self, ca):
        self.ca_file = self.cluster.directory / "trusted.pem"
        self.ca_file.write_text(ca)

    def is_serving(self):
        return self.client().status("sys/health")[0] == 200

    def sign(self, required, optional=(), token=None, trusted=None, **changes):
        requests = tls_files.create_requests(self.listener.files, required, optional)
        client = self.client(token or self.sign_token)
        return own_pki.sign_node(client, {**self.pki, **changes}, requests, trusted or self.root)


@pytest.fixture(scope="module")
def started(lab):
    cluster = lab.cluster("certificates", nodes=1, awskms=False)
    cluster.initialize()
    yield World(cluster)
    cluster.stop()


@pytest.fixture
def world(started):
    """Provide the node with a temporary certificate."""
    request = tls_files.create_requests(started.listener.files, ["127.0.0.1", "new-1", "lb.vault.test"])[0]
    issued = issue_temporary({"node": request})
    tls_reload.replace_certificate(started.listener, issued["chains"]["node"], issued["ca"])
    started.trust_only(issued["ca"])
    return started


def test_the_backups_login_finds_the_issuer_by_its_signature(world, tmp_path):
    assert (world.pki["mount"], world.pki["roles"]) == ("servers/", ["denied", "nodes"])
    client = world.client(world.backup_token)
    foreign = Authority(tmp_path, "servers").issue("old-1.vault.test")[0].read_text()
    assert own_pki.find_own_pki(client, foreign, world.pki) is None
    assert own_pki.find_own_pki(client, tls_reload.read_chain(world.listener), world.pki) == world.pki


def test_the_server_accepts_a_temporary_certificate_from_a_client(world):
    world.write("sys/auth/cert", type="cert")
    world.write("auth/cert/certs/nodes", certificate=world.ca_file.read_text())
    connection = Connection(
        world.node.address, str(world.ca_file), proxies={}, client_cert=world.listener.files.pairs[0]
    )
    assert VaultClient(connection).request("POST", "auth/cert/login")["auth"]["client_token"]


def test_a_client_with_the_old_root_connects_without_an_unseal(world):
    signed = world.sign(["127.0.0.1"], ["refused.test", "lb.vault.test"])
    assert signed.names == ["127.0.0.1", "lb.vault.test"]
    leaf = read_leaf(signed.chain)
    assert (leaf.not_valid_after_utc - leaf.not_valid_before_utc).total_seconds() // HOUR == 72
    # This simulates a run that was killed before its signal.
    tls_files.write_certificate(world.listener.files, signed.chain, signed.ca)
    assert tls_reload.replace_certificate(world.listener, signed.chain, signed.ca)
    assert not tls_reload.replace_certificate(world.listener, signed.chain, signed.ca)
    world.trust_only(world.root)
    assert world.is_serving()


def test_signs_an_address_alone_and_no_longer_than_the_issuer_lives(world):
    assert world.sign(["127.0.0.1"], ttl=200 * HOUR).names == ["127.0.0.1"]


def test_a_refusal_names_its_cause(world):
    assert "new-1.other.test" in world.sign(["new-1.other.test"], ["lb.vault.test"]).reason
    assert "servers/sign/nodes" in world.sign(["127.0.0.1"], token=world.backup_token).reason
    assert "CN=root" in world.sign(["127.0.0.1"], trusted=world.cluster.ca_file.read_text()).reason
    assert own_pki.check_permission(world.client(world.backup_token), world.pki)
    assert own_pki.check_permission(world.client(world.sign_token), world.pki) is None


def test_rolls_back_a_certificate_that_the_server_does_not_load(world):
    file = Path(world.listener.files.pairs[0].certificate)
    before = file.read_text()
    with pytest.raises(TlsError):
        tls_reload.replace_certificate(world.listener, world.old, world.root, timeout=0)
    assert file.read_text() == before
    assert world.is_serving()


@pytest.fixture
def rehearsal(lab, world, tmp_path):
    """Provide the playbook in a simulated kit, which describes other hosts and lacks the temporary CA."""
    kit = tmp_path / "kit"
    kit.mkdir()
    (kit / "kit.json").write_text('{"cluster_id": "production"}')
    (kit / "servers.json").write_text(format_servers(SavedServers(own_pki=world.pki)))
    (kit / "ca.pem").write_text(world.root)
    before = {file: file.read_bytes() for file in kit.iterdir()}
    name, inventory = "playbooks/install_vault_certificates.yml", lab.inventory(world.cluster)
    yield Playbook({"vault_recovery_ca_cert": "ca.pem"}, tmp_path / "run", inventory, name, {"PWD": str(kit)})
    assert {file: file.read_bytes() for file in kit.iterdir()} == before


@pytest.mark.parametrize("path", ["", "servers/sign/other"])
def test_the_playbook_lets_the_own_pki_sign(world, rehearsal, path):
    token = world.sign_token
    if path:
        world.write("servers/roles/other", allow_any_name=True, key_type="ec", ttl="1h")
        token = world.make_token("other", f'path "{path}" {{ capabilities = ["update"] }}')
    run = rehearsal.run("-vvv", vault_recovery_pki_token=token, vault_recovery_pki_path=path)
    assert run.rc == 0, run.output
    assert token not in run.output
    world.trust_only(world.root)
    assert world.is_serving()


@pytest.mark.both_products
def test_without_a_valid_token_the_playbook_uses_key_shares_or_shows_the_login(world, rehearsal):
    cluster = world.cluster
    before = list_accessors(world)
    with watching(cluster.keys) as watch:
        watched = replace(rehearsal, env={**rehearsal.env, **watch.environment})
        run = watched.run("-vvv", vault_recovery_pki_token="hvs.lost", vault_key_shares=cluster.keys)
    assert watch.places
    assert watch.leaks == set()
    assert [key for key in cluster.keys if key in run.output] == []
    if cluster.server.product == "OpenBao":
        assert (run.rc, f"bao login -address={world.node.address} -ca-cert=" in run.flat_output) == (2, True), (
            run.output
        )
        return
    assert run.rc == 0, run.output
    assert not re.search(r"hvs\.[\w-]{20}", run.output)
    world.trust_only(world.root)
    assert world.is_serving()
    assert list_accessors(world) == before


def list_accessors(world):
    return sorted(world.client().request("LIST", "auth/token/accessors")["data"]["keys"])


def test_the_playbook_installs_the_files_of_another_ca_except_in_check_mode(world, rehearsal, tmp_path):
    authority = Authority(tmp_path / "tls", "another CA")
    key = authority.issue("vault-1")[1].read_text()
    files = ["-e", "vault_server_tls_cert=../tls/{{inventory_hostname}}.pem"]
    files += [
        "-e",
        "vault_server_tls_key=../tls/{{inventory_hostname}}.key",
        "-e",
        "vault_server_ca_cert=../tls/ca.pem",
    ]
    run = rehearsal.run("--check", *files)
    assert run.rc == 0, run.output
    assert world.is_serving()
    run = rehearsal.run("-vvv", *files)
    assert run.rc == 0, run.output
    assert key.splitlines()[2] not in run.output
    world.trust_only(authority.ca_file.read_text())
    assert world.is_serving()
