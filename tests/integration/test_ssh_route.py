# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Requests go through a real sshd. The controller's firewall and DNS are simulated."""

from __future__ import annotations

import getpass
import json
import shlex
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from ansible import constants
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible.vars.hostvars import HostVars
from ansible.vars.manager import VariableManager
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultConfigError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import Endpoint, fetch_peer_chain
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import ssh_detour
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import NO_DETOUR, Route, open_socket
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from lab.sshd import prepare_sshd

SHARED = "-o ControlMaster=auto -o ControlPersist=2s"
both_ways = pytest.mark.parametrize("ssh_args", [SHARED, "-q"], ids=["shared", "own login"])


class Echo(BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply(b'{"cluster_id": "prod"}')

    def do_POST(self):
        self.reply(self.rfile.read(int(self.headers["Content-Length"])))

    def reply(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module")
def sshd(tmp_path_factory):
    return shlex.join(prepare_sshd(tmp_path_factory.mktemp("sshd")))


@pytest.fixture(scope="module")
def keys(tmp_path_factory, sshd):
    path = tmp_path_factory.mktemp("keys")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path / "id"], check=True)
    request = "openssl req -x509 -newkey ed25519 -nodes -keyout key -out ca -subj /CN=localhost -addext"
    subprocess.run([*request.split(), "subjectAltName=DNS:localhost"], cwd=path, check=True)
    return path


class Node:
    """ssh starts its own sshd as a ProxyCommand, so no sshd outlives a connection."""

    def __init__(self, sshd, keys, directory, monkeypatch):
        self.sshd = f"{sshd} -i -f {directory}/sshd_config -E {directory}/log"
        shutil.copy(keys / "id.pub", directory / "authorized")
        self.keys, self.directory, self.monkeypatch = keys, directory, monkeypatch
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Echo)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(keys / "ca", keys / "key")
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=[0.01], daemon=True).start()
        self.url = f"https://localhost:{self.server.server_port}"
        self.direct_attempts = 0

    def start_task(self, ssh_args=SHARED, forwarding="local", **variables):
        config = self.directory / "sshd_config"
        config.write_text(
            f"HostKey {self.keys}/id\nAuthorizedKeysFile {self.directory}/authorized\nStrictModes no\n"
            f"KexAlgorithms curve25519-sha256\nAllowTcpForwarding {forwarding}\nSetEnv HOME={self.directory}\n"
        )
        host = {
            "vault_api_addr": self.url,
            "ansible_user": getpass.getuser(),
            "ansible_private_key_file": str(self.keys / "id"),
            "ansible_host_key_checking": False,
            "ansible_control_path_dir": str(self.directory),
            "ansible_ssh_args": ssh_args,
            "ansible_ssh_common_args": f"-F none -o UserKnownHostsFile=/dev/null -o 'ProxyCommand={self.sshd}'",
            **variables,
        }
        allow_ssh({"groups": {"vault": ["node"]}, "hostvars": {"node": {**host, "inventory_hostname": "node"}}})
        return host

    def write_ssh_config(self, host):
        path = self.directory / "ssh_config"
        path.write_text(
            f"IdentityFile {self.keys}/id\nUserKnownHostsFile /dev/null\nStrictHostKeyChecking no\n"
            f"ClearAllForwardings yes\nHost {host}\nProxyCommand {self.sshd}\n"
        )
        return path

    def serve_login(self, listener):
        with listener.accept()[0] as connection:
            subprocess.run(shlex.split(self.sshd), stdin=connection, stdout=connection, check=False)

    def block(self, error):
        def fail(*_arguments, **_options):
            self.direct_attempts += 1
            raise error

        self.monkeypatch.setattr("urllib3.util.connection.create_connection", fail)
        self.monkeypatch.setattr("socket.create_connection", fail)

    def echo(self, text="hello", **options):
        connection = Connection(self.url, str(self.keys / "ca"), proxies={}, retries=0, **options)
        return VaultClient(connection).request("POST", "echo", json={"text": text})["text"]

    def count_logins(self):
        log = self.directory / "log"
        return log.read_text().count("Accepted publickey") if log.exists() else 0

    def stop(self):
        for master in filter(Path.is_socket, self.directory.iterdir()):
            subprocess.run(["ssh", "-F", "none", "-S", master, "-O", "exit", "node"], capture_output=True, check=False)
        self.server.shutdown()
        self.server.server_close()


@pytest.fixture
def node(sshd, keys, monkeypatch):
    # The path of a socket must be short.
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        monkeypatch.setattr(constants, "DEFAULT_LOCAL_TMP", directory)
        monkeypatch.setattr(Route, "detour", NO_DETOUR)
        monkeypatch.setattr(ssh_detour, "resolve_name", lambda _name: [])
        node = Node(sshd, keys, Path(directory), monkeypatch)
        yield node
        node.stop()


@both_ways
@pytest.mark.parametrize("error", [socket.timeout(), ConnectionRefusedError(), socket.gaierror()], ids=repr)
def test_a_blocked_node_answers_and_the_next_task_does_not_try_directly(node, ssh_args, error):
    node.block(error)
    node.start_task(ssh_args)
    assert node.echo() == "hello"
    node.direct_attempts = 0
    node.start_task(ssh_args)
    assert len(node.echo("x" * 3_000_000)) == 3_000_000
    assert node.direct_attempts == 0


def test_a_host_whose_login_has_just_failed_is_only_asked_directly(node):
    node.block(socket.timeout())
    node.start_task()
    Route.detour.note_silence(node.url, "node")
    with pytest.raises(VaultUnreachableError):
        node.echo()
    assert node.direct_attempts
    assert node.count_logins() == 0


def test_the_certificate_is_verified(node):
    node.block(socket.timeout())
    node.start_task()
    with pytest.raises(VaultConfigError, match="tls_server_name"):
        node.echo(tls_server_name="other.test")


def test_a_direct_route_stays_direct_after_its_server_stops(node):
    node.start_task()
    assert node.echo() == "hello"
    node.stop()
    with pytest.raises(VaultUnreachableError, match="connection refused"):
        node.echo()
    assert node.count_logins() == 0


def test_the_closed_tunnel_of_a_user_does_not_lead_to_a_host(node, monkeypatch):
    monkeypatch.setattr(ssh_detour, "resolve_name", lambda _name: ["127.0.0.1"])
    node.block(ConnectionRefusedError())
    node.start_task()
    with pytest.raises(VaultUnreachableError, match="connection refused"):
        node.echo()


@both_ways
@pytest.mark.parametrize("forwarding", ["local", "no"])
def test_a_stopped_server_is_refused(node, ssh_args, forwarding):
    node.block(socket.timeout())
    node.start_task(ssh_args, forwarding)
    node.stop()
    with pytest.raises(VaultUnreachableError, match=r"connection refused\. Check that Vault is running"):
        node.echo()


@both_ways
def test_a_server_behind_an_sshd_without_forwarding_is_not_down(node, ssh_args):
    node.block(ConnectionRefusedError())
    node.start_task(ssh_args, "no")
    with pytest.raises(VaultConfigError, match=r"AllowTcpForwarding local.*vault_recovery_resolve"):
        node.echo()


@pytest.mark.parametrize(
    ("variables", "reason"),
    [
        ({"ansible_user": "no-such-user"}, "Permission denied"),
        ({"ansible_ssh_executable": "/missing"}, "cannot run /missing"),
        ({"ansible_connection": "community.aws.aws_ssm"}, "does not use the connection plugin ssh"),
        ({"ansible_ssh_args": "-o 'ProxyCommand=sleep 3'", "ansible_ssh_timeout": 1}, "no answer within 1 s"),
    ],
)
def test_a_failed_ssh_names_both_attempts(node, variables, reason):
    node.block(socket.timeout("timed out"))
    node.start_task(**variables)
    with pytest.raises(VaultUnreachableError, match=f"timed out. Through SSH to node.*{reason}.*recovery_resolve"):
        node.echo()


@both_ways
def test_a_restricted_key_is_named(node, ssh_args):
    authorized = node.directory / "authorized"
    authorized.write_text(f"restrict {authorized.read_text()}")
    node.block(socket.timeout())
    node.start_task(ssh_args)
    with pytest.raises(VaultConfigError, match="'restrict' in authorized_keys also needs 'port-forwarding'"):
        node.echo()


@both_ways
def test_a_relative_config_file_that_clears_forwardings(node, ssh_args, monkeypatch):
    monkeypatch.chdir(node.directory)
    node.block(socket.timeout())
    node.start_task(ssh_args, ansible_ssh_common_args=f"-F {node.write_ssh_config('node').name}")
    assert node.echo() == "hello"


def test_a_templated_jump_host_without_a_shared_connection(node):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=node.serve_login, args=[listener], daemon=True).start()
        host = node.start_task(f"-o ControlMaster=no -F {node.write_ssh_config('jump')}")
        host.update(ansible_host="127.0.0.1", ansible_port=listener.getsockname()[1])
        host.update(ansible_ssh_common_args="-J {{ bastion }}", bastion="jump")
        source, loader = node.directory / "inventory.yml", DataLoader()
        source.write_text(json.dumps({"vault": {"hosts": {"node": host}}}))
        inventory = InventoryManager(loader, str(source))
        allow_ssh({"hostvars": HostVars(inventory, VariableManager(loader, inventory), loader)}, ["node"])
        node.block(socket.timeout())
        assert node.echo() == "hello"
    assert node.count_logins() == 2


def test_an_address_that_the_inventory_lacks(node):
    node.block(socket.timeout())
    host = node.start_task(vault_api_addr=None, inventory_hostname="node")
    with pytest.raises(VaultUnreachableError):
        node.echo()
    allow_ssh({"hostvars": {"node": host}}, ["node"], to_any_address=True)
    assert node.echo() == "hello"


def test_the_login_of_ansible_is_reused(node):
    # At its end, Ansible terminates the process group of a worker that is slow to exit. A real sshd is not in it.
    node.sshd = f"setsid {node.sshd}"
    host = node.start_task(SHARED.replace("2s", "1h"))
    command = [Path(sys.executable).with_name("ansible"), "node", "-i", "node,", "-m", "raw", "-a", "true"]
    subprocess.run([*command, "-e", json.dumps(host)], stdin=subprocess.DEVNULL, capture_output=True, check=True)
    node.block(socket.timeout())
    assert node.echo() == "hello"
    assert set(Route.detour.resolve("node", "localhost")) - {"::1"} == {"127.0.0.1"}
    assert node.count_logins() == 1


def test_the_checks_without_a_client_take_the_same_way(node):
    node.block(socket.timeout())
    node.start_task()
    assert query_node(node.url, None, 5, open_socket)["cluster_id"] == "prod"
    assert node.count_logins() == 1
    (certificate,) = fetch_peer_chain(Endpoint("localhost", node.server.server_port), 5, open_socket)
    assert certificate.subject.rfc4514_string() == "CN=localhost"


def test_an_address_that_works_directly_comes_first(node):
    node.start_task()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        blocked = f"https://127.0.0.1:{closed.getsockname()[1]}"
        assert Route.detour.prefer_direct([blocked, node.url]) == [node.url, blocked]
