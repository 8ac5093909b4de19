# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A rotation that is told only the new root's name and the renewal, with a root and an intermediate in a real Vault.

The host is a directory on this machine, so its server is a listed endpoint. tests/pki/test_estates.py has real hosts.
"""

import json
import os
import re
import threading
from contextlib import ExitStack
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation import (
    addresses,
    baseline,
    finishing,
    intermediates,
    planning,
    servers,
    signing,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.family import (
    is_crl_of,
    parse,
    split_pems,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.settings import HostSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.trial_certificates import issue_pairs
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.vault_cas import VaultCas
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.verifiers import Proof
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import Found
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from cryptography import x509
from integration.test_ca_rotation import HERE, NO_SEARCH, ROTATE
from lab.mutual_tls import MutualTlsServer
from lab.operator_shell import create_home, type_command
from lab.pki import write_private
from lab.playbook import ROOT, Playbook
from unit.pki.rotations import make_rotation
from unit.pki.test_root_users import Terminal

GUIDE = "docs/guides/pki.md"
pytestmark = pytest.mark.both_products


class Ca:
    """The root `root-1` in `pki_root`, and an intermediate with the role `servers` in `pki_int`."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.client = VaultClient(Connection(cluster.addresses[0], ca_cert=str(cluster.ca_file)), cluster.root_token)
        for mount in ("pki_root", "pki_int"):
            self.client.request("DELETE", f"sys/mounts/{mount}")
            self.write(f"sys/mounts/{mount}", type="pki", config={"max_lease_ttl": "87600h"})
        names = {"issuer_name": "root-1", "common_name": "root-1"}
        self.root = self.write("pki_root/root/generate/internal", **names, ttl="1000h", key_type="ec")["certificate"]
        csr = self.write("pki_int/intermediate/generate/internal", common_name="sub", key_type="ec")["csr"]
        limits = {"max_path_length": 0, "organization": "Example"}
        signed = self.write("pki_root/root/sign-intermediate", csr=csr, common_name="sub", ttl="500h", **limits)
        self.write("pki_int/intermediate/set-signed", certificate=f"{signed['certificate']}\n{self.root}")
        self.write("pki_int/issuer/default", issuer_name="sub")
        self.write("pki_int/roles/servers", allow_any_name=True, key_type="ec", ttl="24h", issuer_ref="sub")

    def write(self, path, /, **body):
        return self.client.request("POST", path, json=body).get("data")

    def issue(self, name, ttl="24h"):
        return self.write("pki_int/issue/servers", common_name=name, ip_sans="127.0.0.1", ttl=ttl)

    def read_signing_root(self):
        return parse(self.issue("probe", "1m")["ca_chain"][-1]).subject.rfc4514_string()

    def open(self, directory, **settings):
        rotation = make_rotation(new="root-2", key_type="ec", ttl="2000h", directory=str(directory), **settings)
        rotation.hosts = []
        controller = Host("controller", HostSettings(), Found())
        run = Run(rotation, [], controller, VaultCas(self.client), Terminal(), Consent(), None)
        planning.begin(rotation, run.vault)
        return run


@pytest.fixture(scope="module")
def cluster(lab):
    new_cluster = lab.cluster("root-users", nodes=1, awskms=False)
    new_cluster.initialize()
    yield new_cluster
    new_cluster.stop()


@pytest.fixture
def ca(cluster):
    return Ca(cluster)


def test_the_printed_settings_complete_a_rotation(ca, tmp_path):
    host = tmp_path / "host"
    host.mkdir()
    in_latin_1 = os.fsdecode(b"d\xe9p\xf4t.pem")
    for name in ("bundle.pem", "clients.pem", in_latin_1):
        (host / name).write_text(ca.root)
    issued = ca.issue("localhost")
    write_private(
        host / "server.pem", "\n".join([issued["private_key"], issued["certificate"], issued["issuing_ca"]]).encode()
    )
    ca.issue("partner.example.com")
    host_variables = {
        "ansible_connection": "local",
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
        "ansible_become": False,
        "ca_rotation_bundle": str(host / "bundle.pem"),
        "trust_store_system": False,
        "trust_store_bundles": [{"path": str(host / "bundle.pem")}],
        "lab_server_file": str(host / "server.pem"),
    }
    (tmp_path / "inventory.json").write_text(json.dumps({"all": {"hosts": {"host-1": host_variables}}}))
    address, ca_file, token = ca.cluster.addresses[0], str(ca.cluster.ca_file), ca.cluster.root_token
    env = {"VAULT_ADDR": address, "VAULT_CACERT": ca_file, "VAULT_TOKEN": token}
    with ExitStack() as stack:
        server = stack.enter_context(MutualTlsServer(host / "server.pem", host / "clients.pem"))
        variables = {
            **NO_SEARCH,
            "ca_rotation_directories": [str(host)],
            "ca_rotation_new": "root-2",
            "ca_rotation_key_type": "ec",
            "ca_rotation_reissue_tasks": str(HERE / "reissue.yml"),
            "ca_rotation_endpoints": [{"host": "127.0.0.1", "port": server.port}],
            "lab_issue_url": f"{address}/v1/pki_int/issue/servers",
            "lab_issue_token": token,
            "lab_issue_ca": ca_file,
        }
        env["ANSIBLE_STDOUT_CALLBACK"] = "custodes.security_dr.brief"
        rotate = Playbook(variables, tmp_path / "run", tmp_path / "inventory.json", ROTATE, env)
        stopped = rotate.run()
        assert (stopped.rc != 0, ca.read_signing_root()) == (True, "CN=root-1"), stopped.output
        settings = yaml.safe_load("\n".join(re.findall(r"(?m)^ +(ca_rotation_\w+: .*)$", stopped.output)))
        assert settings == {
            "ca_rotation_files": [str(host / "clients.pem"), str(host / "d?p?t.pem")],
            "ca_rotation_replace_intermediates": True,
            "ca_rotation_leave_out": [*NO_SEARCH["ca_rotation_leave_out"], "certificate:partner.example.com"],
        }
        rotated = rotate.run(**settings)
    assert (rotated.rc, ca.read_signing_root()) == (0, "CN=root-2"), rotated.output
    assert [len(split_pems((host / name).read_text())) for name in ("clients.pem", in_latin_1)] == [2, 2]
    assert "1 of 1 servers" in rotated.flat_output
    assert token not in stopped.output + rotated.output


def test_certificates_keep_their_addresses_and_the_comparison_sees_a_lost_one(ca, tmp_path):
    pki, crl = VaultPki(ca.client.request, "pki_int"), "http://vault.test/v1/pki_int/issuer/%s/crl/der"
    pki.patch("issuer/sub", crl_distribution_points=crl % "sub", ocsp_servers="http://vault.test/v1/pki_int/ocsp")
    run = ca.open(tmp_path, replace_intermediates=True)
    planning.plan(run)
    signing.activate(run)
    new_id = pki.default_issuer_id()
    extension = parse(ca.issue("web")["certificate"]).extensions.get_extension_for_class(x509.CRLDistributionPoints)
    assert (ca.read_signing_root(), extension.value[0].full_name[0].value) == ("CN=root-2", crl % new_id)
    assert baseline.list_lost(run.checks, baseline.observe(run)) == {}
    pki.patch(f"issuer/{new_id}", ocsp_servers=[])
    (lost,) = baseline.list_lost(run.checks, baseline.observe(run))
    assert "OCSP" in lost


def list_risks(run):
    try:
        planning.plan(run)
    except RiskError as error:
        return [risk.name for risk in error.risks]
    return []


def read_crl_address(certificate):
    points = parse(certificate).extensions.get_extension_for_class(x509.CRLDistributionPoints).value
    return points[0].full_name[0].value


def test_an_address_of_the_default_issuer_is_a_risk_until_the_certificates_have_their_own(ca, tmp_path):
    def start():
        return ca.open(tmp_path, replace_intermediates=True, leave_out=["certificate:*"])

    mount = f"{ca.cluster.addresses[0]}/v1/pki_int"
    ca.write("pki_int/config/urls", crl_distribution_points=f"{mount}/crl", issuing_certificates=f"{mount}/ca")
    first = ca.issue("web")
    assert list_risks(start()) == ["default_issuer_url:pki_int/sub"]
    assert len(VaultPki(ca.client.request, "pki_root").issuers()) == 1

    ca.write("pki_int/config/cluster", path=mount)
    in_guide = dict(re.findall(r"(\w+)='({{cluster_path}}.*?)'", (ROOT / GUIDE).read_text()))
    ca.write("pki_int/config/urls", enable_templating=True, **in_guide)
    assert list_risks(start()) == ["default_issuer_url:pki_int/sub"]
    old = ca.issue("web")
    ca.write("pki_int/revoke", serial_number=first["serial_number"])
    run = start()
    assert list_risks(run) == []
    signing.activate(run)
    assert ca.read_signing_root() == "CN=root-2"
    for issued in (old, ca.issue("web")):
        path = read_crl_address(issued["certificate"]).partition("/v1/")[2].removesuffix("/der")
        assert is_crl_of(ca.client.request("GET", path)["data"]["crl"], issued["issuing_ca"])


def test_an_outside_address_is_a_risk_until_the_successor_gets_another_one(ca, tmp_path):
    def start():
        return ca.open(tmp_path, replace_intermediates=True, leave_out=["certificate:*"])

    pki, address = VaultPki(ca.client.request, "pki_int"), "http://crl.test/%s.crl"
    pki.patch("issuer/sub", crl_distribution_points=address % "sub")
    ca.issue("web")
    assert list_risks(start()) == ["shared_issuer_url:pki_int/sub"]
    pki.patch("issuer/sub", crl_distribution_points=address % pki.default_issuer_id())
    run = start()
    assert list_risks(run) == []
    signing.activate(run)
    assert read_crl_address(ca.issue("web")["certificate"]) == address % pki.default_issuer_id()
    assert addresses.list_unserved(run.rotation, run.vault, run.read_cas()) == [address % pki.default_issuer_id()]


@pytest.mark.parametrize(("key_type", "of_root"), [("ec", "ECDSAWithSHA512"), ("rsa", "SHA256WithRSA")])
def test_a_successor_keeps_the_usages_and_the_algorithm_that_its_key_allows(ca, tmp_path, key_type, of_root):
    roots, pki = (VaultPki(ca.client.request, mount) for mount in ("pki_root", "pki_int"))
    usage = ("crl-signing", "issuing-certificates", "read-only")
    pki.patch("issuer/sub", revocation_signature_algorithm="ECDSAWithSHA384", usage=usage)
    roots.patch("issuer/root-1", revocation_signature_algorithm="ECDSAWithSHA512")
    run = ca.open(tmp_path, replace_intermediates=True)
    run.rotation.settings = replace(run.rotation.settings, key_type=key_type)
    assert [planning.plan(run), planning.plan(run)] == [True, False]
    signing.activate(run)
    new = pki.issuer("default")
    assert (new.name != "sub", new.crl_algorithm, tuple(sorted(new.usage))) == (True, "ECDSAWithSHA384", usage)
    assert roots.issuer("root-2").crl_algorithm == of_root


def test_a_successor_keeps_the_key_usage(ca, tmp_path):
    def can_sign(certificate):
        return parse(certificate).extensions.get_extension_for_class(x509.KeyUsage).value.digital_signature

    csr = ca.write("pki_int/intermediate/generate/internal", common_name="signer", key_type="ec")["csr"]
    options = {"common_name": "signer", "ttl": "500h", "key_usage": "DigitalSignature"}
    old = ca.write("pki_root/root/sign-intermediate", csr=csr, **options)["certificate"]
    (issuer,) = ca.write("pki_int/intermediate/set-signed", certificate=old)["imported_issuers"]
    ca.write("pki_int/config/issuers", default=issuer)
    run = ca.open(tmp_path, replace_intermediates=True)
    planning.plan(run)
    pairs = intermediates.list_replaced(run.rotation, run.read_cas())
    assert [can_sign(new.certificate) for _old, new in pairs] == [can_sign(one.certificate) for one, _new in pairs]
    assert len(pairs) == 2


def test_a_stop_names_the_root_that_the_run_has_created(ca, tmp_path):
    with pytest.raises(RiskError, match="only prepared root-2 in Vault"):
        planning.plan(ca.open(tmp_path))


def test_a_role_that_stores_no_certificate_is_an_open_user(ca, tmp_path):
    ca.write("pki_int/roles/quick", allow_any_name=True, key_type="ec", no_store=True)
    with pytest.raises(RiskError, match="unread:pki_int/roles/quick"):
        planning.plan(ca.open(tmp_path, replace_intermediates=True))
    assert planning.plan(ca.open(tmp_path, replace_intermediates=True, leave_out=["unread:pki_int/roles/quick"]))


def test_an_intermediate_gets_a_new_key_and_signs_only_after_the_activation(ca, tmp_path):
    run = ca.open(tmp_path, replace_intermediates=True)
    assert [planning.plan(run), planning.plan(run), ca.read_signing_root()] == [True, False, "CN=root-1"]
    ((old, new),) = intermediates.list_replaced(run.rotation, run.read_cas())
    assert new.issuer.key_id != old.issuer.key_id
    assert "O=Example" in parse(new.certificate).subject.rfc4514_string()
    assert [signing.activate(run), signing.activate(run), ca.read_signing_root()] == [True, False, "CN=root-2"]
    # The old root is no longer the default, and the directory may be lost.
    assert ca.open(tmp_path / "other").rotation.old_name == "root-1"

    retiring = ca.open(tmp_path, retire="root-1")
    planning.plan(retiring)
    assert finishing.retire(retiring, retiring.read_cas())
    assert [one.label for one in retiring.read_cas() if one.issuer.can_issue] == ["pki_root/root-2", new.label]


def test_a_certificate_outside_of_the_inventory_counts_until_it_is_renewed_or_revoked(ca, tmp_path):
    def list_outside(run):
        return list(run.find_users(run.read_cas())[1].expiry_by_name)

    ca.issue("renewed")
    ca.issue("short", "2m")
    ca.issue("partner")
    ca.write("pki_int/revoke", serial_number=ca.issue("revoked")["serial_number"])
    run = ca.open(tmp_path, replace_intermediates=True, leave_out=["certificate:*"])
    assert list_outside(run) == ["partner", "renewed"]
    planning.plan(run)
    signing.activate(run)
    ca.issue("renewed")
    assert list_outside(run) == ["partner"]


@pytest.mark.parametrize("trusted", ["root", "intermediate"])
def test_a_login_with_a_certificate_follows(ca, tmp_path, trusted):
    def read_role():
        return ca.client.request("GET", "auth/hosts/certs/web")["data"]

    def list_accepted():
        checks = baseline.observe(run)
        return [
            root
            for root in ("old", "new")
            if checks.get(f"auth/hosts/certs/web accepts a client of the {root} root") == ""
        ]

    ca.write("sys/auth/hosts", type="cert")
    try:
        old = ca.root if trusted == "root" else ca.issue("probe", "1m")["issuing_ca"]
        ca.write("auth/hosts/certs/web", certificate=old, token_policies=["web"], token_ttl="7m")
        before = read_role()
        run = ca.open(tmp_path, replace_intermediates=True)
        planning.plan(run)
        assert run.checks["auth/hosts/certs/web accepts a client of the new root"]
        with pytest.raises(CaError, match="refuses one of the new root"):
            baseline.require_logins(run, run.checks, run.checks, "")
        assert list_accepted() == ["old", "new"]
        assert {**read_role(), "certificate": old} == {**before, "certificate": old}
        assert run.update_controller(removes_old=True)
        assert split_pems(old)[0] not in split_pems(read_role()["certificate"])
        assert len(split_pems(read_role()["certificate"])) == 1
    finally:
        ca.client.request("DELETE", "sys/auth/hosts")


@pytest.fixture
def login(ca):
    """The auth method `hosts`. The value is Vault's API without TLS, because Vault does not trust the lab's CA."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            answer = requests.get(ca.cluster.addresses[0] + self.path, verify=ca.cluster.ca_file, timeout=30)
            self.send_response(answer.status_code)
            self.end_headers()
            self.wfile.write(answer.content)

    ca.write("sys/auth/hosts", type="cert")
    ca.write("auth/hosts/certs/web", certificate=ca.root)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/v1"
        server.shutdown()
    ca.client.request("DELETE", "sys/auth/hosts")


@pytest.mark.parametrize("path", ["crl", "issuer/sub/crl/pem"])
def test_a_login_refuses_the_revoked_certificates_of_both_roots(ca, login, tmp_path, path):
    def logs_in(issued):
        pair = tmp_path / "client.pem"
        write_private(pair, "\n".join([issued["private_key"], issued["certificate"], issued["issuing_ca"]]).encode())
        url = f"{ca.cluster.addresses[0]}/v1/auth/hosts/login"
        return requests.post(url, cert=str(pair), verify=ca.cluster.ca_file, timeout=30).ok

    ca.write("auth/hosts/crls/sub", url=f"{login}/pki_int/{path}")
    old = [ca.issue("valid"), ca.issue("revoked")]
    run = ca.open(tmp_path, replace_intermediates=True, leave_out=["certificate:*"])
    assert [planning.plan(run), planning.plan(run)] == [True, False]
    signing.activate(run)
    new = [ca.issue("valid"), ca.issue("revoked")]
    for _valid, revoked in (old, new):
        ca.write("pki_int/revoke", serial_number=revoked["serial_number"])
    # Vault would fetch each CRL again when it expires.
    for name in ca.client.request("LIST", "auth/hosts/crls")["data"]["keys"]:
        entry = f"auth/hosts/crls/{name}"
        ca.write(entry, url=ca.client.request("GET", entry)["data"]["cdp"]["url"])
    assert list(map(logs_in, [*old, *new])) == [True, False, True, False]


@pytest.mark.usefixtures("login")
def test_an_uploaded_crl_of_a_login_is_an_open_user(ca, tmp_path):
    ca.write("auth/hosts/crls/sub", crl=ca.client.request("GET", "pki_int/cert/crl")["data"]["certificate"])
    assert list_risks(ca.open(tmp_path, replace_intermediates=True)) == ["open_users:login:auth/hosts/crls/sub"]
    assert list_risks(ca.open(tmp_path, replace_intermediates=True, leave_out=["login:auth/hosts/crls/sub"])) == []


def test_the_listener_of_the_own_vault_is_no_open_user(ca, tmp_path):
    address = urlsplit(ca.cluster.addresses[0])
    run = ca.open(tmp_path, replace_intermediates=True)
    planning.plan(run)
    run.rotation.settings = replace(run.rotation.settings, endpoints=[{"host": address.hostname, "port": address.port}])
    assert signing.check_verifiers(run, signing.Stage.TRUSTED) == []
    pairs = issue_pairs(run.vault, run.rotation, run.read_cas())
    (finding,) = Proof(run.rotation, lambda: pairs, cluster_id="another").run(servers.list_verifiers(run), 0)
    assert finding.is_open


def test_the_new_root_keeps_the_parts_of_the_subject(ca, tmp_path):
    subject = {"common_name": "Acme Root", "organization": ["Acme, Inc."], "country": "DE"}
    ca.write("pki_root/root/rotate/internal", issuer_name="acme", key_type="ec", ttl="1h", **subject)
    ca.write("pki_root/config/issuers", default="acme")
    run = ca.open(tmp_path)
    planning.plan(run)
    assert parse(run.rotation.new_root).subject.rfc4514_string() == "CN=Acme Root (root-2),O=Acme\\, Inc.,C=DE"


def test_a_role_that_still_signs_with_the_old_root_stops_the_reissue(ca, tmp_path):
    run = ca.open(tmp_path, activate_tasks="tasks-that-forget-the-intermediate.yml")
    planning.plan(run)
    signing.activate(run)
    with pytest.raises(CaError, match="pki_int/servers"):
        signing.check_signing(run)


def test_the_retirement_of_an_earlier_rotation_does_not_hide_the_root_that_signs(ca, tmp_path):
    ca.write("pki_root/root/rotate/internal", issuer_name="root-0", common_name="root-0", key_type="ec", ttl="1h")
    with pytest.raises(CaError, match="signs with root-1"):
        ca.open(tmp_path, retire="root-0")


@pytest.mark.parametrize(
    "settings", [{"old": "root-1", "retire": "other"}, {"old": "root-2"}, {"old": "missing", "mount": "pki_root"}]
)
def test_wrong_names_are_refused(ca, tmp_path, settings):
    with pytest.raises(CaError, match="Nothing was changed"):
        planning.check_settings(ca.open(tmp_path, **{"mount": "pki_root", **settings}).rotation, check_mode=False)


def test_the_guide_creates_the_root_of_a_rebuilt_mount(ca, tmp_path):
    guide = (ROOT / GUIDE).read_text().replace("\\\n", "")
    (command,) = re.findall(r"\$ (ansible localhost -m custodes.security_dr.ca_issuer .*)", guide)
    (tmp_path / "old-root.pem").write_text(ca.root)
    ca.write("sys/mounts/pki", type="pki", config={"max_lease_ttl": "87600h"})
    login = {"VAULT_ADDR": ca.cluster.addresses[0], "VAULT_CACERT": str(ca.cluster.ca_file)}
    env = {**create_home(tmp_path, has_collection=True), **login, "VAULT_TOKEN": ca.cluster.root_token}
    finished = type_command(command, tmp_path, env, {})
    default = ca.client.request("GET", "pki/issuer/default")["data"]["issuer_name"]
    ca.client.request("DELETE", "sys/mounts/pki")
    assert (finished.rc, default) == (0, "root-2027"), finished.output
