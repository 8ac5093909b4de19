# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Secrets, certificates and configuration give the same result however they were saved."""

import json
import socket
import ssl
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.filter.file_text import file_text
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import certificates
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.net import tls, transport
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import endpoints
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import read_config
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import parse_key_shares
from lab.pki import Authority
from unit.vault.recovery.test_settings import read


@pytest.fixture(params=["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def save(request):
    return lambda text: text.replace("\n", "\r\n").encode(request.param)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("ca"))


def test_token_file(save, tmp_path):
    (tmp_path / "token").write_bytes(save("hvs.token\n"))
    assert auth.find_token({"token_path": str(tmp_path), "token_file": "token"}, {}) == "hvs.token"


def look_up(data):
    """Only a UTF-16 file needs the filter."""
    text = data.decode(errors="surrogateescape")
    return file_text(text) if b"\0" in data else text


def test_utf_16_without_the_filter_is_refused(capsys):
    text = ("ab" * 33).encode("utf-16-le").decode()
    for read_value in (lambda: read(auth={"password": text}), lambda: parse_key_shares(text)):
        with pytest.raises(CustodesError, match="add the filter"):
            read_value()
    with patch_module_args({"password": text}), pytest.raises(SystemExit):
        SecurityDrModule({})
    assert "Cannot use the password: it has a NUL character" in capsys.readouterr().out


def test_secrets_from_the_file_lookup(save):
    token, password = (look_up(save(text)) for text in ("hvs.token \n", " pass word \n"))
    assert auth.find_token({"token": token.rstrip()}, {}) == auth.find_token({}, {"VAULT_TOKEN": token}) == "hvs.token"
    settings = read(auth={"secret_id": token, "password": password}, target_token=token)
    assert (settings.auth, settings.target_token) == (
        {"secret_id": "hvs.token", "password": " pass word "},
        "hvs.token",
    )


def test_agent_configuration_and_credentials(save, tmp_path):
    (tmp_path / "secret").write_bytes(save(" pass word \n"))
    config = {"name": "Zürich", "password_credential": "secret", "jwt_credential": "secret"}
    (tmp_path / "config").write_bytes(save(json.dumps(config, indent=2, ensure_ascii=False)))
    found = read_config(str(tmp_path / "config"), {"CREDENTIALS_DIRECTORY": str(tmp_path)})
    assert found == {"name": "Zürich", "password": "pass word", "jwt": "pass word"}


def test_module_gets_plain_options_and_masks_them():
    share = "ab" * 33
    options = {
        "url": "v:8200/ui",
        "nodes": ["https://v/v1"],
        "jwt": "\ufeffa.json.token\n",
        "key_shares": f"Key 1: {share},",
    }
    spec = {"nodes": {"type": "list"}, "key_shares": {"type": "list", "elements": "str", "no_log": True}}
    with patch_module_args(options):
        module = SecurityDrModule(spec)
    assert [module.params[name] for name in options] == ["https://v:8200", ["https://v"], "a.json.token", [share]]
    assert {"a.json.token", share} <= module.no_log_values


def test_client_certificate_and_key_are_converted_in_memory(save, authority, tmp_path):
    pair = (tmp_path / "client.pem", tmp_path / "client.key")
    for path, original in zip(pair, authority.issue("client", ["localhost"])):
        path.write_bytes(save(Path(original).read_text()))
    used = VaultClient(Connection("https://v", client_cert=tuple(map(str, pair)))).hvac.adapter.session.cert
    for _connection in range(2):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(*used)
    assert used[1] == str(pair[1]) or str(Path(used[1]).readlink()).startswith("/memfd:")


def trusted_by_each_client(path):
    by_path = ssl.create_default_context(cafile=Connection("https://v", str(path)).verify)
    return [context.get_ca_certs(binary_form=True) for context in (by_path, tls.create_tls_context(str(path)))]


def test_ca_file(save, authority, tmp_path):
    pem = authority.ca_file.read_text()
    (path := tmp_path / "ca.pem").write_bytes(data := save(f"# Zürich\n{pem}"))
    assert trusted_by_each_client(path) == [[ssl.PEM_cert_to_DER_cert(pem)]] * 2
    assert Bundle(data, "ca").roots.keys() == Bundle(pem.encode(), "ca").roots.keys()
    assert certificates.read_expiry_dates(data) == certificates.read_expiry_dates(pem.encode())


@pytest.mark.parametrize("form", ["der", "cr", "indented"])
def test_ca_file_that_openssl_cannot_read(authority, tmp_path, form):
    pem, der = authority.ca_file.read_bytes(), ssl.PEM_cert_to_DER_cert(authority.ca_file.read_text())
    forms = {"der": der, "cr": pem.replace(b"\n", b"\r"), "indented": b"  " + pem.replace(b"\n", b"\n  ")}
    (path := tmp_path / "ca.cer").write_bytes(forms[form])
    assert trusted_by_each_client(path) == [[der]] * 2
    assert tls.prepare_ca_file(str(authority.ca_file)) == str(authority.ca_file)


@pytest.mark.parametrize("client", ["transport", "endpoint"])
def test_sni_has_no_dot(authority, client):
    context, names = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    context.load_cert_chain(*authority.issue(client, ["localhost"]))
    context.sni_callback = lambda _socket, name, _context: names.append(name)
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor(1) as pool:
        server.settimeout(30)
        pool.submit(lambda: context.wrap_socket(server.accept()[0], server_side=True).close())
        port = server.getsockname()[1]
        if client == "transport":
            transport.peer_certificate("127.0.0.1", port, str(authority.ca_file), 30, "localhost.")
        else:
            endpoints.fetch_peer_chain(endpoints.Endpoint("127.0.0.1", port, "localhost."), 30)
    assert names == ["localhost"]
    assert Connection("https://v", tls_server_name="localhost.").tls_server_name == "localhost"


@pytest.mark.parametrize(("variable", "expected"), [("link", "link"), ("", "real"), ("removed", "real")])
def test_pwd_counts_only_if_it_is_the_working_directory(tmp_path, monkeypatch, variable, expected):
    (tmp_path / "real").mkdir()
    (tmp_path / "link").symlink_to("real")
    monkeypatch.chdir(tmp_path / "real")
    monkeypatch.setenv("PWD", str(tmp_path / variable))
    assert controller_path("journal") == str(tmp_path / expected / "journal")
