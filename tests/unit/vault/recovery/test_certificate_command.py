# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the team's command that signs the request of a node."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.node_certificates import NodeCertificate
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.own_pki import Refusal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import certificate_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.certificate_command import (
    sign_by_command,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import RebuildRun
from ansible_collections.custodes.security_dr.plugins.plugin_utils.server import certificates
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from lab.pki import Authority

KEY = ec.generate_private_key(ec.SECP256R1())


def request(*names):
    builder = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([]))
    builder = builder.add_extension(x509.SubjectAlternativeName(list(map(x509.DNSName, names))), critical=False)
    return builder.sign(KEY, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()


REQUESTS = [request("new.test", "shared.test", "vault.test"), request("new.test", "shared.test")]


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "ca")


def test_the_command_gets_all_names_and_its_certificate_is_verified(authority):
    check = 'test "$VAULT_NODE: $VAULT_NODE_NAMES" = "new: new.test shared.test vault.test"'
    trusted = authority.ca_file.read_text()
    assert sign_by_command(f"{check} && {authority.create_signing_command()}", "new", REQUESTS, trusted).ca == trusted


def test_a_ca_whose_clock_is_a_little_ahead_is_accepted(authority, tmp_path):
    start = datetime.now(UTC) + timedelta(seconds=2)
    builder = authority._builder(x509.Name.from_rfc4514_string("CN=new"), KEY.public_key(), start, start + timedelta(1))
    names = x509.SubjectAlternativeName([x509.DNSName("new.test"), x509.DNSName("shared.test")])
    certificate = builder.add_extension(names, critical=False).sign(authority._key, hashes.SHA256())
    (tmp_path / "early.pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    trusted = authority.ca_file.read_text()
    assert sign_by_command(f'cp {tmp_path}/early.pem "$VAULT_CERT_FILE"', "new", REQUESTS, trusted).ca == trusted


def test_no_certificate_that_clients_would_reject_is_accepted(authority, tmp_path):
    (tmp_path / "short.csr").write_text(request("new.test"))
    commands = {
        "failed with status 3": "exit 3",
        "no usable VAULT_CERT_FILE": "true",
        "would reject": 'echo "<html>" > "$VAULT_CERT_FILE"',
        "does not belong": f'cp {authority.issue("new", ["new.test", "shared.test"])[0]} "$VAULT_CERT_FILE"',
        "clients would reject": Authority(tmp_path / "other").create_signing_command(),
        "a subject": authority.create_signing_command().partition(" -subj")[0],
        "shared.test": f"VAULT_CSR_FILE={tmp_path}/short.csr; {authority.create_signing_command()}",
    }
    for reason, command in commands.items():
        result = sign_by_command(command, "new", REQUESTS, authority.ca_file.read_text())
        assert isinstance(result, Refusal)
        assert reason in result.reason


@pytest.mark.parametrize(("url", "front"), [("https://lb.test:8200", ["lb.test"]), ("https://own.test", []), ("", [])])
def test_a_new_certificate_needs_the_clients_name_if_the_old_one_had_it(authority, monkeypatch, url, front):
    old = authority.issue("old", ["old.test", "lb.test"])[0].read_text()
    server = {"tls": [{"old_certificate": old}], "names": ["new.test"]}
    plans, reports = {"new": {"server": server, "old_names": []}}, {"new": {"chain": "", "survey": {"ip": "::1"}}}
    settings = SimpleNamespace(client_addr="", clients={"url": url}, tls_server_name=None)
    journal = {RebuildRun: RebuildRun({"old": server}, plans=plans, reports=reports)}
    key = certificate_steps.describe_key(SimpleNamespace(settings=settings, journal=journal), "new")
    assert key["names"] == ["new.test", *front]

    monkeypatch.setattr(certificates, "_get", lambda _task, name: {"vault_recovery_clients": {"url": url}}.get(name))
    monkeypatch.setattr(certificates, "_call_node", lambda _task, names, **_others: {"requests": names})
    assert certificates._create_requests(None, {"chain": old}, ["new.test"]) == ["new.test", *front]


@pytest.mark.parametrize(
    ("client", "kit_hosts", "is_refused"),
    [("lb.test", ["new"], True), ("own.test", ["new"], False), ("peer.test", ["new"], False), ("lb.test", [], False)],
)
def test_files_without_the_clients_name_are_not_installed(authority, monkeypatch, client, kit_hosts, is_refused):
    """A kit without this host means a rehearsal."""
    old, new = (authority.issue("x", ["new.test", *more])[0].read_text() for more in (["lb.test", "peer.test"], []))
    hosts = {"new": {"vault_client_addr": f"https://{client}"}, "peer": {"vault_api_addr": "https://peer.test"}}
    variables = {"hostvars": hosts, "inventory_hostname": "new", "groups": {"vault": hosts}}
    task = SimpleNamespace(host="new", variables={**variables, "ansible_inventory_sources": []})
    monkeypatch.setattr(certificates, "find_kit", lambda _sources: "kit")
    monkeypatch.setattr(certificates, "read_kit_hosts", lambda _kit: kit_hosts)
    monkeypatch.setattr(
        certificates, "_call_node", lambda _task: {"url": "https://new.test", "chain": old, "join_name": ""}
    )
    monkeypatch.setattr(certificates, "_read_given_certificate", lambda *_given: NodeCertificate(new, "", [], ""))
    if is_refused:
        with pytest.raises(TlsError, match=r"lacks lb\.test.*No node was changed"):
            certificates.check(task)
    else:
        assert certificates.check(task)["chain"] == new
