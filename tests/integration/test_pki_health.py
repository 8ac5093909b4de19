# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Break PKI mounts on a real server. The assessment and the metrics must agree with real issuing and OpenSSL."""

from __future__ import annotations

import re
import time
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_deadlines import read_deadlines
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.pki import check_pki
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import pki_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.pki import (
    find_mounts,
    list_permissions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from cryptography import x509
from lab.binaries import server
from lab.pki_hierarchy import ACCEPTED, REFUSED, REJECTED, Hierarchy

pytestmark = pytest.mark.both_products

DAY = 86400
NO_CRL_SIGNING = "read-only,issuing-certificates"
PREVENTED = "the server does not accept this configuration"
CASES = {}


def case(verdict, *reported, on_vault=None):
    """Declare the client's verdict, and the defects that must be reported. Vault prevents or refuses some cases."""
    if on_vault and server().product != "OpenBao":
        verdict = on_vault

    def add(build):
        if verdict != PREVENTED:
            CASES[build.__name__] = (build, verdict, set(reported))
        return build

    return add


def two_levels(pki, **root_options):
    root = pki.root(**root_options)
    pki.role()
    return root, pki.intermediate(root, chain=[root])


def three_levels(pki):
    root = pki.root()
    middle = pki.intermediate(root, "middle", "middle", [root])
    pki.role()
    return root, middle, pki.intermediate(middle, chain=[middle, root])


def below_external_root(pki, **root_options):
    root = pki.external("root", **root_options)
    pki.role()
    return pki.load(pki.external("sub", root), chain=[root])


def revoke_serial(pki, parent, ca):
    serial = ca.certificate.serial_number
    pki.write(f"{parent.mount}/revoke", serial_number=serial.to_bytes((serial.bit_length() + 7) // 8, "big").hex(":"))
    pki.read(f"{parent.mount}/crl/rotate")


def begin_rotation(pki):
    old_root, old = two_levels(pki)
    root = pki.root(name="new-root", common_name="The root")
    pki.intermediate(root, name="new", chain=[root])
    pki.write("root/config/issuers", default="new-root")
    return old_root, old


def constrain(permitted=(), excluded=()):
    return [x509.NameConstraints(*([x509.DNSName(name) for name in names] or None for names in (permitted, excluded)))]


@case(ACCEPTED)
def healthy(pki):
    three_levels(pki)


@case(REFUSED)
def never_set_up(pki):
    pki.mount("leaf")


@case(REFUSED)
def waits_for_its_certificate(pki):
    pki.mount("leaf")
    pki.write("leaf/intermediate/generate/internal", common_name="sub", key_type="ec")


@case(ACCEPTED)
def offline_root(pki):
    root = pki.external("root")
    pki.load(root._replace(key=None), "root")
    pki.write("root/config/issuers", default="root")
    pki.load(pki.external("sub", root), chain=[root])
    pki.role()


@case(ACCEPTED)
def chain_without_its_root(pki):
    pki.intermediate(pki.root())
    pki.role()


@case(ACCEPTED)
def renewed_root(pki):
    expired = pki.external("root", days=(-9, -1))
    pki.roots.clear()
    pki.load(pki.external("root", key=expired.key), "root")
    pki.load(pki.external("sub", expired), chain=[expired])
    pki.role()


@case(ACCEPTED)
def middle_of_a_rotation(pki):
    begin_rotation(pki)


@case(ACCEPTED)
def end_of_a_rotation(pki):
    old_root, old = begin_rotation(pki)
    pki.write("leaf/config/issuers", default="new")
    pki.change(old, usage="read-only")
    pki.write(f"{old_root.path}/revoke")


@case(ACCEPTED)
def retired_mount(pki):
    two_levels(pki)
    pki.change(pki.root("retired", "old"), usage="read-only,crl-signing")


@case(ACCEPTED)
def other_mount_revokes_its_copy_of_the_root(pki):
    root, _sub = two_levels(pki)
    pki.write(f"{pki.load(root, 'other').path}/revoke")


@case(ACCEPTED)
def empty_issuer_ref(pki):
    two_levels(pki)
    pki.role(issuer_ref="")


@case(ACCEPTED)
def no_default_that_a_role_needs(pki):
    root, sub = two_levels(pki)
    pki.intermediate(root, name="second")
    pki.role(issuer_ref="second")
    pki.delete(sub.path)


@case(ACCEPTED)
def constraints_that_permit_some_names(pki):
    below_external_root(pki, extensions=constrain(["web.example.com"]), path_length=1)


@case(ACCEPTED)
def sibling_signs_the_crl(pki):
    root = pki.external("root")
    sub = pki.load(pki.external("sub", root))
    pki.load(pki.external("sub", root, key=sub.key)._replace(name="sibling"))
    pki.change(sub, usage=NO_CRL_SIGNING)
    pki.read("leaf/crl/rotate")
    pki.role()


@case(REFUSED, "NO_ISSUERS")
def all_issuers_deleted(pki):
    two_levels(pki)
    pki.delete("leaf/root")


@case(REFUSED, "NO_ISSUERS")
def only_stored_certificates(pki):
    pki.root("leaf")
    pki.delete("leaf/root")
    pki.request = "sign-verbatim"


@case(REFUSED, "NO_DEFAULT")
def no_default(pki):
    pki.delete(two_levels(pki)[1].path)


@case(REFUSED, "NO_DEFAULT")
def no_default_and_no_role(pki):
    first = pki.root("leaf")
    pki.root("leaf", "second")
    pki.delete(first.path)
    pki.request = "sign-verbatim"


@case(REFUSED, "REVOKED")
def revoked_default_and_no_role(pki):
    first = pki.root("leaf")
    pki.root("leaf", "second")
    pki.write(f"{first.path}/revoke")
    pki.request = "sign-verbatim"


@case(REFUSED, "UNKNOWN_ISSUER")
def unknown_issuer(pki):
    two_levels(pki)
    pki.role(issuer_ref="deleted")


@case(REFUSED, "NO_KEY")
def no_key(pki):
    two_levels(pki)
    pki.role(issuer_ref="root")


@case(REFUSED, "NO_USAGE")
def no_usage(pki):
    pki.change(two_levels(pki)[1], usage="read-only,crl-signing")


@case(REFUSED, "REVOKED")
def revoked(pki):
    pki.write(f"{two_levels(pki)[1].path}/revoke")


@case(REJECTED, "REVOKED_IN_CHAIN")
def revoked_by_serial_number(pki):
    revoke_serial(pki, *two_levels(pki))


@case(REJECTED, "REVOKED_IN_CHAIN")
def revoked_as_issuer_of_the_parents_mount(pki):
    _root, sub = two_levels(pki)
    pki.write(f"{pki.load(sub, 'root').path}/revoke")


@case(REJECTED, "REVOKED_IN_CHAIN")
def revoked_middle(pki):
    root, middle, _sub = three_levels(pki)
    revoke_serial(pki, root, middle)


@case(ACCEPTED, "REVOKED_IN_CHAIN")
def revoked_root(pki):
    """No CRL lists a root. It works only until the clients stop trusting it."""
    pki.write(f"{two_levels(pki)[0].path}/revoke")


@case(REJECTED, "EXPIRES")
def expired_root(pki):
    below_external_root(pki, days=(-9, -1))


@case(REJECTED, "EXPIRES")
def expired_root_in_another_mount(pki):
    root = pki.external("root", days=(-9, -1))
    pki.load(root._replace(key=None), "root")
    pki.load(pki.external("sub", root))
    pki.role()


@case(REJECTED, "INCOMPLETE_CHAIN")
def chain_without_its_middle(pki):
    root = pki.root()
    pki.intermediate(pki.intermediate(root, "middle", "middle"), chain=[root])
    pki.role()


@case(REJECTED, "INCOMPLETE_CHAIN", on_vault=PREVENTED)
def manual_chain_without_its_middle(pki):
    pki.change(three_levels(pki)[2], manual_chain=["self", "root"])


@case(REJECTED, "WRONG_CHAIN", on_vault=PREVENTED)
def manual_chain_without_its_offline_middle(pki):
    root = pki.external("root")
    sub = pki.load(pki.external("sub", pki.external("middle", root)), chain=[root])
    pki.change(sub, manual_chain=["self", "root"])
    pki.role()


@case(REJECTED, "NOT_YET_VALID", on_vault=REFUSED)
def not_yet_valid(pki):
    pki.load(pki.external("sub", pki.external("root"), days=(1, 400)))
    pki.role()


@case(REJECTED, "NOT_YET_VALID")
def root_not_yet_valid(pki):
    below_external_root(pki, days=(1, 400))


@case(REJECTED, "PATH_LENGTH", on_vault=REFUSED)
def path_length(pki):
    below_external_root(pki, path_length=0)


@case(REJECTED, "ISSUER_NAME")
def issuer_name_not_permitted(pki):
    root = pki.external("root", extensions=constrain(["example.com"]))
    name = x509.SubjectAlternativeName([x509.DNSName("ca.example.org")])
    pki.load(pki.external("sub", root, extensions=[name]), chain=[root])
    pki.role()


@case(REJECTED, "ROLE_NAMES")
def role_names_not_permitted(pki):
    pki.intermediate(pki.root(permitted_dns_domains="example.org"))
    pki.role()


@case(REJECTED, "ROLE_NAMES", on_vault=REFUSED)
def role_names_excluded(pki):
    below_external_root(pki, extensions=constrain(excluded=["example.com"]))


@case(REJECTED, "ROLE_PURPOSE")
def role_purpose_not_permitted(pki):
    below_external_root(pki, extensions=[x509.ExtendedKeyUsage([x509.ExtendedKeyUsageOID.CLIENT_AUTH])])
    pki.role(client_flag=False)


@case(REFUSED, "ROLE_ENDED")
def role_ended(pki):
    two_levels(pki)
    pki.role(not_after="2020-01-01T00:00:00Z")


@case(REFUSED, "INVALID_URLS")
def url_template_without_a_cluster_path(pki):
    two_levels(pki)
    pki.write("leaf/config/urls", enable_templating=True, issuing_certificates="{{cluster_aia_path}}/ca")


@case(REFUSED, "INVALID_URLS")
def url_template_of_the_issuer(pki):
    pki.change(two_levels(pki)[1], enable_aia_url_templating=True, crl_distribution_points="{{cluster_path}}/crl")


@case(ACCEPTED)
def url_template_with_a_cluster_path(pki):
    url_template_without_a_cluster_path(pki)
    pki.write("leaf/config/cluster", aia_path="http://127.0.0.1/v1/pki")


@case(ACCEPTED, "NO_CRL_SIGNING")
def crl_cannot_be_rebuilt(pki):
    """The last CRL works until it expires."""
    pki.change(two_levels(pki)[1], usage=NO_CRL_SIGNING)


@case(ACCEPTED, "NO_CRL_SIGNING")
def read_only_root(pki):
    pki.change(two_levels(pki)[0], usage="read-only")


@case(REJECTED, "NO_CRL_SIGNING")
def certificate_forbids_crls(pki):
    pki.load(pki.external("sub", pki.external("root"), signs_crl=False))
    pki.role()


@case(REJECTED, "NO_CRL")
def key_imported_after_its_certificate(pki):
    sub = pki.external("sub", pki.external("root"))
    pki.load(sub._replace(key=None))
    pki.write("leaf/keys/import", pem_bundle=sub.key_pem)
    pki.role(issuer_ref="sub")


@pytest.fixture(scope="module")
def cluster(lab):
    single = lab.cluster("pki-health", nodes=1)
    single.initialize()
    yield single
    single.destroy()


@pytest.fixture(scope="module")
def verdicts(cluster, tmp_path_factory):
    """Build all cases side by side. Their CAs have the same names, so only the keys distinguish them."""
    found = {}
    for name, (build, _verdict, _reported) in CASES.items():
        pki = Hierarchy(cluster.client(), name, tmp_path_factory.mktemp("pki"))
        build(pki)
        found[name] = pki.judge()
    return found


def read_with_policy(cluster, omit=()):
    """Return the deadlines that a backup reads, whose policy lacks the paths that end with `omit`."""
    connection = Connection(cluster.addresses[0], ca_cert=str(cluster.ca_file))
    root = VaultClient(connection, cluster.root_token)
    permissions = {"sys/mounts": "read", **list_permissions(find_mounts(Survey(root)))}
    rules = {path: {"capabilities": [one]} for path, one in permissions.items() if not path.endswith(omit)}
    cluster.client().sys.create_or_update_policy("reader", {"path": rules})
    token = cluster.client().auth.token.create(policies=["reader"])["auth"]["client_token"]
    return read_deadlines(Survey(VaultClient(connection, token), 600), time.time(), has_namespaces=False)


@pytest.fixture(scope="module")
def deadlines(cluster, verdicts):
    return read_with_policy(cluster)


def assess(deadlines):
    fixes = SimpleNamespace(cli=str, address="")
    return list(check_pki(SimpleNamespace(cluster=SimpleNamespace(pki=deadlines), now=time.time(), fixes=fixes)))


def list_alerting_mounts(deadlines):
    """Return the mounts whose metrics meet the condition of an alert, now or before their CRL expires."""
    mounts = set()
    for metric, mount, value in re.findall(
        r'(?m)^vault_pki_(\w+){.*mount="(.*?)".*} (.*)', pki_metrics.render(deadlines)
    ):
        is_due = metric.startswith("issuer_usable_until") and float(value) - time.time() < 30 * DAY
        if is_due or (metric, float(value)) in (("crl_overdue", 1), ("read_success", 0)):
            mounts.add(mount)
    return mounts


@pytest.mark.parametrize("name", CASES)
def test_the_assessment_and_the_metrics_agree_with_a_client(name, verdicts, deadlines):
    _build, expected, reported = CASES[name]
    verdict, reason = verdicts[name]
    assert verdict == expected, reason

    issuers = [one for one in deadlines.issuers if one.mount.startswith(f"{name}/")]
    crls = [one for one in deadlines.crls if one.mount.startswith(f"{name}/")]
    defects = {one.problem.defect.name for one in issuers if one.problem}
    defects |= {"EXPIRES" for one in issuers if 0 < one.expires_at < time.time()}
    defects |= {one.defect.name for one in crls if one.defect}
    assert defects == reported

    findings = [one for one in assess(deadlines) if f" {name}/" in one.message]
    alerting = [mount for mount in list_alerting_mounts(deadlines) if mount.startswith(f"{name}/")]
    assert all(finding.checked for finding in findings), findings
    assert (bool(findings), bool(alerting)) == (bool(reported), bool(reported))


def test_an_older_policy_misses_only_the_mount_without_roles(cluster, deadlines):
    older = read_with_policy(cluster, omit=("/certs/",))
    assert (older.unread_issuers, older.unread_crls) == ({}, {})
    # The server builds a missing CRL within a minute, so the reading must equal the one before it or the one after it.
    readings = (deadlines, read_with_policy(cluster))
    expected = [list_alerting_mounts(one) - {"only_stored_certificates/leaf/"} for one in readings]
    assert list_alerting_mounts(older) in expected
