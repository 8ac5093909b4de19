# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A shell in which the command `vault` works. The server is simulated, but its TLS is real."""

import http.server
import os
import shutil
import socket
import ssl
import subprocess
import sys
import threading
import urllib.request
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import files, input_files
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError, VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import proxies, tls, transport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import own_connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.storage import (
    Attachments,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_client, sdk
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import environment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.fast_reads import FastReader
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_connection
from lab import binaries
from urllib3.util import ssl_


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = b'{"data": {"id": "%s"}}' % self.headers.get("X-Vault-Token", "").encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module")
def pki(tmp_path_factory):
    """Certificates from plain `openssl req -x509`, which have no key usage."""
    directory = tmp_path_factory.mktemp("pki")
    for name, issuer in (("root", ""), ("other", ""), ("middle", "root"), ("leaf", "middle")):
        command = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem"
        command += f" -CA {issuer}.pem -CAkey {issuer}.key" if issuer else ""
        command += " -addext subjectAltName=IP:127.0.0.1" if name == "leaf" else ""
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    (directory / "chain.pem").write_text((directory / "leaf.pem").read_text() + (directory / "middle.pem").read_text())
    (directory / "cas/team").mkdir(parents=True)
    shutil.copy(directory / "root.pem", directory / "cas/team")
    (directory / "helper").write_text('#!/bin/sh\n[ "$1" = get ] && printf "for-$VAULT_ADDR"\n')
    (directory / "helper").chmod(0o700)
    (directory / "config").write_text(f'# token_helper = "old"\ntoken_helper = "{directory}//helper"\n')
    return directory


@pytest.fixture(autouse=True)
def shell(monkeypatch, tmp_path, pki):
    monkeypatch.setattr(os, "environ", {"HOME": str(tmp_path), "PATH": os.defpath})
    monkeypatch.chdir(pki)
    (tmp_path / ".vault-token").write_text("saved")
    return os.environ


@pytest.fixture
def listener(shell):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("chain.pem", "leaf.key")
    context.load_verify_locations("other.pem")
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        shell["VAULT_ADDR"] = f"https://127.0.0.1:{server.server_port}"
        yield context
        server.shutdown()


def connect():
    return Connection.from_options({**environment.read_options(os.environ), "retries": 0})


def look_up():
    with auth.session(connect(), {}) as client:
        return client.request("GET", "auth/token/lookup-self")["data"]["id"]


@pytest.fixture(scope="module", params=["collection", "cli"])
def client(request):
    if request.param == "collection":
        return look_up
    command = [binaries.vault_binary(), "read", "-field=id", "auth/token/lookup-self"]
    return lambda: subprocess.check_output(command, env=os.environ, text=True)


@pytest.mark.parametrize(
    "variables",
    [
        {"VAULT_CACERT": "root.pem"},
        {"VAULT_CACERT": "middle.pem"},
        {"VAULT_CACERT": "leaf.pem"},
        {"VAULT_CAPATH": "cas"},
        {"SSL_CERT_FILE": "root.pem", "REQUESTS_CA_BUNDLE": "other.pem"},
        {"SSL_CERT_DIR": "missing:cas/team"},
    ],
)
def test_trust(listener, shell, client, variables):
    shell.update(variables)
    assert client() == "saved"


def test_inline_ca_client_certificate_and_token_helper(listener, shell, client):
    listener.verify_mode = ssl.CERT_REQUIRED
    shell.update(VAULT_CACERT_BYTES=Path("root.pem").read_text(), VAULT_CONFIG_PATH="config")
    shell.update(VAULT_CLIENT_CERT="other.pem", VAULT_CLIENT_KEY="other.key")
    assert client() == f"for-{shell['VAULT_ADDR']}"


def test_ca_directory_and_token_helper_of_openbao(listener, shell):
    shell.update(BAO_ADDR=shell.pop("VAULT_ADDR"), BAO_CAPATH="cas", BAO_CONFIG_PATH="config")
    assert look_up() == f"for-{shell['BAO_ADDR']}"


@pytest.mark.parametrize(
    ("variable", "alternative"), [("HTTPS_PROXY", ", or add Vault's host to NO_PROXY"), ("BAO_PROXY_ADDR", "")]
)
def test_a_proxy_that_refuses_is_named_with_the_way_around_it(shell, variable, alternative):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        shell.update({"VAULT_ADDR": "https://vault.test", variable: f"http://127.0.0.1:{closed.getsockname()[1]}"})
        with pytest.raises(VaultError, match=rf"the proxy refused.*unset {variable}{alternative}\.$"):
            look_up()


def test_tls_stays_verified_and_the_error_names_unused_variables(listener, shell):
    shell.update(VAULT_CACERT="other.pem", VAULT_SKIP_VERIFY="1", VAULT_CAPATH="cas", SSL_CERT_FILE="root.pem")
    with pytest.raises(VaultError, match=r"trusted other.pem. VAULT_SKIP_VERIFY is set.*VAULT_CAPATH is not used"):
        look_up()
    shell.update(VAULT_CACERT="middle.pem", VAULT_TLS_SERVER_NAME="wrong.test")
    with pytest.raises(VaultError, match="another host name"):
        look_up()


@pytest.mark.parametrize(
    "variables", [{}, {"VAULT_CACERT": "other.pem"}, {"VAULT_CACERT": "other.pem", "VAULT_TLS_SERVER_NAME": "other"}]
)
def test_a_certificate_with_only_a_common_name_must_be_replaced(listener, shell, variables):
    """HashiCorp's package generates such a certificate."""
    listener.load_cert_chain("other.pem", "other.key")
    shell.update(variables)
    with pytest.raises(VaultError, match="no subject alternative name") as caught:
        look_up()
    assert not [option for option in ("ca_cert", "tls_server_name") if option in str(caught.value)]


def test_each_client_accepts_a_plain_intermediate_with_the_simulated_default_of_python_3_13(
    listener, shell, monkeypatch
):
    create = ssl_.create_urllib3_context

    def create_strict(**options):
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl_, "create_urllib3_context", create_strict)
    url, shell["VAULT_CACERT"] = shell["VAULT_ADDR"], "middle.pem"
    assert look_up() == "saved"
    assert transport.get(url, "middle.pem", 5).status == 200
    assert FastReader(VaultClient(connect())).get("x") == {"data": {"id": ""}}
    assert sdk.configure_session(requests.Session(), {"ca_cert": "middle.pem"}).get(url).ok
    store = {"bucket": "b", "endpoint_url": url, "ca_cert": "middle.pem", "access_key": "a", "secret_key": "s"}
    assert s3_client.make_client(store, 5, 0).get_object(Bucket="b", Key="k")["Body"].read()


def test_a_relative_ca_directory_reaches_the_agent(shell):
    shell["VAULT_CAPATH"], copied = "cas", {}
    Attachments(files=copied).add_connection(controller_connection({}))
    assert copied == {"/etc/custodes/vault-ca.pem": Path("root.pem").read_text()}


def test_an_agent_needs_its_own_client_certificate_if_vault_requires_one(listener, shell):
    shell.update(VAULT_CACERT="root.pem", VAULT_CLIENT_CERT="other.pem", VAULT_CLIENT_KEY="other.key")
    pair, facts = dict.fromkeys(environment.CLIENT_PAIR, "/etc/agent.pem"), {"configs": {"snapshot": {}}}
    hosts = [Host("a", {"vault_snapshot_vault": pair}, facts), Host("b", {}, facts)]
    own_connection.check_client_certificates(connect(), hosts)
    listener.verify_mode = ssl.CERT_REQUIRED
    with pytest.raises(ProtectionError, match="its key on b, and"):
        own_connection.check_client_certificates(connect(), hosts)
    assert own_connection.find_client_certificate(hosts[0]) == pair
    assert own_connection.without_client_certificate(hosts[0]).variables == {}


def test_own_proxy_ignores_no_proxy_and_is_named_for_the_kit(shell):
    shell.update(VAULT_ADDR="https://127.0.0.1:8200", HTTPS_PROXY="http://general.test")
    assert not VaultClient(connect()).uses_proxy
    shell.update(VAULT_PROXY_ADDR="http://own.test", NO_PROXY="*", SSL_CERT_FILE="root.pem")
    assert VaultClient(connect()).hvac.adapter.session.proxies["https"] == "http://own.test"
    proxy, trust = own_connection.iter_notes(connect(), shell)
    assert "proxy of VAULT_PROXY_ADDR" in proxy
    assert "CAs of SSL_CERT_FILE" in trust


@pytest.mark.parametrize(
    ("entry", "direct", "proxied"),
    [
        ("10.1.2.3/8", "10.9.9.9", "11.0.0.1"),
        ("fd00::/8", "fd00::1", "10.0.0.1"),
        ("[fd00::1]:443", "fd00:0::1", "fd00::2"),
        ("*.Corp.test", "kms.corp.test", "corp.test"),
        ("corp.test", "a.corp.test", "acorp.test"),
        ("a.test:443, b.test:8200,", "a.test", "b.test"),
    ],
)
def test_no_proxy(entry, direct, proxied):
    variables = {"HTTPS_PROXY": "upper", "https_proxy": "lower", "no_proxy": entry}
    assert list(map(Seal("awskms", {}, variables).get_proxy, (direct, proxied))) == ["", "upper"]


def test_token_sources(shell, tmp_path):
    (tmp_path / ".vault").write_text("a password of Ansible Vault")
    (tmp_path / "token").write_text("moved")
    assert auth.find_token({}, {"BAO_TOKEN_PATH": str(tmp_path / "token")}) == "moved"
    (tmp_path / ".vault").write_text('{"token_helper": "helper"}')
    assert auth.find_token({"url": "node"}, shell) == "for-node"
    assert auth.find_token({"url": "node"}, {"VAULT_ADDR": "balancer"}) == "for-balancer"
    (tmp_path / ".bao").write_text('token_helper = "missing"')
    assert auth.find_token({}, {"VAULT_TOKEN": "given"}) == "given"
    with pytest.raises(VaultError, match=r"missing of ~/.bao exited with code 127"):
        auth.find_token({}, shell)


def test_bundle_of_simulated_enterprise_linux_10(monkeypatch):
    bundle = "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"
    monkeypatch.setattr(os.path, "isfile", bundle.__eq__)
    assert tls.find_system_trust_store() == bundle


def test_simulated_macos_is_not_asked_for_its_proxies(shell, monkeypatch):
    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.setattr(requests.utils, "proxy_bypass", pytest.fail)
    assert not VaultClient(Connection("https://vault.test")).uses_proxy
    proxies.ignore_system_proxies()
    assert urllib.request.getproxies_environment() == {"no": "*"}


def test_simulated_macos_reads_a_pipe_without_proc(monkeypatch):
    monkeypatch.setattr(input_files, "_is_in_proc", lambda _directory: False)
    with subprocess.Popen(["echo", "piped"], stdout=subprocess.PIPE) as process:
        assert files.read_secret(f"/dev/fd/{process.stdout.fileno()}") == "piped"


def test_the_token_of_openbao_does_not_go_to_the_address_of_vault(listener, shell):
    shell.update(VAULT_CACERT="root.pem", VAULT_TOKEN="of-vault", BAO_TOKEN="of-bao", BAO_CACERT="other.pem")
    assert look_up() == "of-vault"


@pytest.mark.parametrize(
    ("variables", "token"),
    [
        ({"VAULT_ADDR": "https://a", "BAO_TOKEN": "b"}, "saved"),
        ({"BAO_ADDR": "https://b", "VAULT_TOKEN": "v"}, "saved"),
        ({"BAO_ADDR": "https://b", "VAULT_ADDR": "https://a", "VAULT_TOKEN": "v", "BAO_TOKEN": "b"}, "b"),
        ({"BAO_ADDR": "https://a/", "VAULT_ADDR": "https://a", "VAULT_TOKEN": "v"}, "v"),
        ({"BAO_ADDR": "", "BAO_TOKEN": "b", "VAULT_ADDR": "https://a", "VAULT_TOKEN": "v"}, "v"),
    ],
)
def test_the_family_of_the_address_gives_the_token(shell, variables, token):
    assert auth.find_token({}, {**shell, **variables}) == token


@pytest.mark.parametrize("address", [{}, {"BAO_ADDR": "https://b"}, {"VAULT_ADDR": "https://a"}])
@pytest.mark.parametrize(("health", "token"), [({"enterprise": False}, "v"), ({"version": "2.6.2"}, "b"), ({}, None)])
def test_a_node_of_the_inventory_gets_the_token_of_its_product(shell, address, health, token):
    node = Mock(connection=Mock(url="https://node"), status=Mock(return_value=(200, health)), token=None)
    with nullcontext() if token else pytest.raises(VaultError, match="No token was sent"):
        auth.authenticate(node, {}, {**shell, **address, "VAULT_TOKEN": "v", "BAO_TOKEN": "b"})
    assert node.token == token


def test_a_missing_token_names_the_one_of_the_other_family(listener, shell, tmp_path):
    (tmp_path / ".vault-token").unlink()
    shell.update(VAULT_CACERT="root.pem", BAO_TOKEN="of-bao")
    with pytest.raises(VaultError, match="never mixed: BAO_TOKEN"):
        look_up()
