# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with a real step-ca: its roots, a certificate with a one-time token, and rejected requests."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import (
    create_csr,
    describe_certificate,
    parse_certificate,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle, verify_chain
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.step_ca import StepCa
from integration.run_ansible import Ansible, task
from lab.step_ca import PROVISIONER, StepCaServer


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StepCaServer]:
    server = StepCaServer(tmp_path_factory.mktemp("step-ca"))
    server.start()
    yield server
    server.stop()


@pytest.fixture
def client(server: StepCaServer) -> StepCa:
    return StepCa(server.url, str(server.root_file))


def test_client_reads_health_roots_and_provisioners(server: StepCaServer, client: StepCa) -> None:
    client.check_health()
    assert client.roots() == [server.root_file.read_text()]
    assert len(client.intermediates()) == 1
    assert [(provisioner["type"], provisioner["name"]) for provisioner in client.provisioners()] == [
        ("JWK", PROVISIONER)
    ]


def test_each_certificate_has_a_new_serial(server: StepCaServer, client: StepCa) -> None:
    bundle = Bundle(server.root_file.read_bytes(), str(server.root_file))
    serials = set()
    for _number in range(2):
        name = "drill.example.com"
        chain = client.sign(name, create_csr(name), PROVISIONER, server.password, "5m")
        verdict = verify_chain([parse_certificate(pem, "step-ca") for pem in chain], bundle, name)
        assert (verdict.reason, verdict.host_matches) == ("", True)
        assert verdict.days_left < 0.01
        serials.add(describe_certificate(chain[0], "step-ca")["serial"])
    assert len(serials) == 2


def test_rejected_requests_raise_an_error(server: StepCaServer, client: StepCa, tmp_path: Path) -> None:
    name = "drill.example.com"
    with pytest.raises(CaError, match="cannot be decrypted"):
        client.sign(name, create_csr(name), PROVISIONER, "wrong")
    with pytest.raises(CaError, match=rf"no JWK provisioner 'other'. Available provisioners: {PROVISIONER} \(JWK\)"):
        client.sign(name, create_csr(name), "other", server.password)
    with pytest.raises(CaError, match="returned HTTP 40"):
        client.sign(name, create_csr("other-host.example.com"), PROVISIONER, server.password)
    other = StepCaServer(tmp_path / "other")
    with pytest.raises(CaError, match="Set ca_cert to the CA that issued it"):
        StepCa(server.url, str(other.root_file)).check_health()
    with pytest.raises(CaError, match="Check that step-ca is running"):
        StepCa("https://127.0.0.1:1").check_health()


def test_ca_modules_work_end_to_end(server: StepCaServer, ansible: Ansible) -> None:
    ansible.secrets.append(server.password)
    connection = {"provider": "step_ca", "url": server.url, "ca_cert": str(server.root_file)}
    issue = {"name": "drill.example.com", "provisioner": PROVISIONER, "provisioner_password": server.password}
    info, first, second, bad = ansible.run(
        [
            task("ca_issuer_info", **connection),
            task("ca_issue_probe", **connection, **issue, ttl="5m"),
            task("ca_issue_probe", **connection, **issue),
            task("ca_issue_probe", **connection, **{**issue, "provisioner_password": "wrong-one"}),
        ]
    )
    assert [issuer["state"] for issuer in info["issuers"]] == ["trusted", "active"]
    assert first["changed"]
    assert first["serial"] != second["serial"]
    assert first["issuer_fingerprints"] == [info["issuers"][1]["fingerprint_sha256"]]
    assert "cannot be decrypted" in bad["msg"]
