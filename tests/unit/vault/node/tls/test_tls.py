# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keys and requests from the real libcrypto, their temporary CA, and the operator's certificates."""

from __future__ import annotations

import os
import ssl
from contextlib import suppress

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import node_certificates
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import files as tls_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls.files import Pair, TlsFiles
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.certificates import (
    issue_temporary,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from ansible_collections.custodes.security_dr.plugins.plugin_utils.server.node_certificates import (
    read_operator_certificate,
)
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from lab.pki import Authority


def make_files(directory, key="tls.key"):
    pair = Pair(str(directory / "tls.crt"), str(directory / key))
    return TlsFiles([pair], [str(directory / "ca.pem")], os.getuid(), os.getgid())


def make_request(files, names, key_type="ec-256"):
    tls_files.ensure_key(files, key_type)
    return tls_files.create_requests(files, names)[0]


def shake_hands(files, name):
    """Connect a node to itself in memory. Both ends verify as strictly as Python 3.13."""
    contexts = [ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)]
    for context in contexts:
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(files.ca_files[0])
        context.load_cert_chain(*files.pairs[0])
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = [contexts[0].wrap_bio(down, up, server_hostname=name), contexts[1].wrap_bio(up, down, server_side=True)]
    for end in ends * 3:
        with suppress(ssl.SSLWantReadError):
            end.do_handshake()
    return all(end.getpeercert() for end in ends)


@pytest.mark.parametrize(
    ("key_type", "key_file", "names"),
    [
        ("rsa-2048", "tls.key", ["new-1", "*.vault.test", "10.0.0.1"]),
        ("ec-384", "tls.crt", ["::1"]),
        ("ed25519", "private/tls.key", ["new-1.test"]),
    ],
)
def test_a_blank_node_gets_a_working_certificate(tmp_path, key_type, key_file, names):
    files = make_files(tmp_path, key_file)
    request = make_request(files, names, key_type)
    assert x509.load_pem_x509_csr(request.encode()).is_signature_valid
    issued = issue_temporary({"new-1": request})
    chain = issued["chains"]["new-1"]
    assert tls_files.write_certificate(files, chain, issued["ca"])
    assert shake_hands(files, names[0])
    assert node_certificates.read_key_type(chain) == key_type
    assert (tmp_path / key_file).stat().st_mode & 0o777 == 0o600
    assert not tls_files.ensure_key(files, key_type)
    assert not tls_files.write_certificate(files, chain, issued["ca"])


def test_a_ca_file_loses_only_the_temporary_ca(tmp_path):
    files, real = make_files(tmp_path), Authority(tmp_path / "real")
    other = Authority(tmp_path, "other").ca_file.read_text()
    issued = issue_temporary({"a": make_request(files, ["a"])})
    tls_files.write_certificate(files, issued["chains"]["a"], issued["ca"])
    chain, key = (path.read_text() for path in real.issue("a", ["a"]))
    tls_files.write_certificate(files, chain, real.ca_file.read_text(), key)
    assert (tmp_path / "ca.pem").read_text() == other + real.ca_file.read_text()
    assert shake_hands(files, "a")


def test_finds_the_files_in_a_configuration():
    config = Configuration.parse("""
        listener "tcp" { address = ":1" tls_disable = 1 tls_cert_file = "off" tls_key_file = "off" }
        listener "tcp" { tls_cert_file = "a.crt" tls_key_file = "/a.key" tls_client_ca_file = "/clients" }
        storage "raft" {
          retry_join { leader_ca_cert_file = "ca" leader_client_cert_file = "/b" leader_client_key_file = "/b" }
        }
    """)
    pairs = [("/v/a.crt", "/a.key"), ("/b", "/b")]
    assert tls_files.find_files(config, "/v", 1, 2) == (pairs, ["/clients", "/v/ca"], 1, 2)


def test_shared_names_exclude_those_of_the_old_nodes(tmp_path):
    authority = Authority(tmp_path)
    old = [authority.issue("x", ["a", "b", "lb", own])[0].read_text() for own in ("10.0.0.1", "10.0.0.2")]
    assert node_certificates.list_shared_names(old, ["a", "b"]) == ["lb"]


def read_pair(authority, certificate, key, names=("other", "a.test")):
    loader = DataLoader()
    loader.set_vault_secrets([("default", VaultSecret(b"password"))])
    variables = {"vault_server_tls_cert": certificate, "vault_server_tls_key": key}
    return read_operator_certificate(loader, {**variables, "vault_recovery_ca_cert": authority.ca_file}, names)


def convert_key(file, encoding, encryption):
    key = serialization.load_pem_private_key(file.read_bytes(), None)
    file.write_bytes(key.private_bytes(encoding, serialization.PrivateFormat.PKCS8, encryption))


@pytest.mark.parametrize("form", ["windows", "der", "one file", "ansible-vault"])
def test_reads_the_operators_files_as_they_were_saved(tmp_path, form):
    authority = Authority(tmp_path)
    certificate, key = authority.issue("a", ["a.test"])
    leaf, private, root = certificate.read_text(), key.read_text(), authority.ca_file.read_text()
    if form == "windows":
        for file in (certificate, key):
            file.write_text(file.read_text(), "utf-16", newline="\r\n")
    elif form == "der":
        certificate.write_bytes(ssl.PEM_cert_to_DER_cert(leaf))
        convert_key(key, serialization.Encoding.DER, serialization.NoEncryption())
    elif form == "one file":
        certificate.write_text(f"Bag Attributes\n{root}{private}{leaf}")
        key = None
    else:
        key.write_bytes(VaultLib().encrypt(private, VaultSecret(b"password")))
    checked = read_pair(authority, certificate, key)
    assert checked.chain.startswith(leaf)
    assert (checked.key, checked.ca, checked.names) == (private, root, ["a.test"])


def test_refuses_a_certificate_that_would_not_work(tmp_path):
    authority = Authority(tmp_path)
    good, locked = authority.issue("good", ["a.test"]), authority.issue("locked", ["a.test"])
    convert_key(locked[1], serialization.Encoding.PEM, serialization.BestAvailableEncryption(b"x"))
    cases = {
        "expired on": authority.issue("old", ["a.test"], expired=True),
        "valid for b.test": authority.issue("b", ["b.test"]),
        "CN=stranger": Authority(tmp_path / "other", "stranger").issue("a", ["a.test"]),
        "does not belong": (locked[0], good[1]),
        "passphrase": locked,
        "unreadable": (good[0], tmp_path / "missing"),
        "not a path": (good[0], good[1].read_text()),
    }
    for cause, pair in cases.items():
        with pytest.raises(TlsError, match=cause):
            read_pair(authority, *pair)
