# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a new root keeps the limits of the old root."""

from __future__ import annotations

from datetime import datetime, timezone
from ipaddress import ip_network

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.authority import NewRoot
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.limits import describe_lost_limits
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

name = x509.Name.from_rfc4514_string
OIDS = [x509.ObjectIdentifier("1.2.3"), x509.ObjectIdentifier("1.2.4")]
POLICIES = [x509.PolicyInformation(oid, None) for oid in OIDS]
SUBTREES = [
    (x509.DNSName("b.A.test"), x509.DNSName("a.test")),
    (x509.DNSName(".a.test"), x509.DNSName("a.test")),
    (x509.IPAddress(ip_network("10.1.0.0/16")), x509.IPAddress(ip_network("10.0.0.0/8"))),
    (x509.RFC822Name("b@a.test"), x509.RFC822Name("a.test")),
    (x509.UniformResourceIdentifier("b.a.test"), x509.UniformResourceIdentifier(".a.test")),
    (x509.DirectoryName(name("OU=b,O=a")), x509.DirectoryName(name("O=a"))),
]


def permit(*names):
    return x509.NameConstraints(names, None)


def root(*extensions):
    key, now = Ed25519PrivateKey.generate(), datetime.now(timezone.utc)
    builder = x509.CertificateBuilder(name("CN=r"), name("CN=r"), key.public_key(), 1, now, now)
    for extension in extensions:
        builder = builder.add_extension(extension, critical=True)
    return builder.sign(key, None).public_bytes(Encoding.PEM).decode()


@pytest.mark.parametrize(
    ("narrow", "wide"),
    [
        *[(permit(small), permit(large)) for small, large in SUBTREES],
        *[(x509.NameConstraints(None, [large]), x509.NameConstraints(None, [small])) for small, large in SUBTREES],
        (permit(x509.DNSName("a.test")), permit(x509.DNSName("a.test"), x509.DNSName("ba.test"))),
        (x509.BasicConstraints(True, 0), x509.BasicConstraints(True, 1)),
        (x509.ExtendedKeyUsage(OIDS[:1]), x509.ExtendedKeyUsage(OIDS)),
        (x509.CertificatePolicies(POLICIES[:1]), x509.CertificatePolicies(POLICIES)),
        (x509.PolicyConstraints(0, 0), x509.PolicyConstraints(0, None)),
        (x509.InhibitAnyPolicy(0), x509.InhibitAnyPolicy(1)),
        (x509.UnrecognizedExtension(OIDS[0], b"\5\0"), x509.BasicConstraints(True, None)),
    ],
)
def test_a_limit_may_only_become_narrower(narrow, wide):
    assert not describe_lost_limits(root(narrow), root(narrow))
    assert not describe_lost_limits(root(wide), root(narrow))
    assert describe_lost_limits(root(narrow), root(wide))
    assert describe_lost_limits(root(narrow), root())


@pytest.mark.parametrize("dry_run", [True, False])
def test_no_root_is_created_if_the_server_cannot_set_a_limit(dry_run):
    def simulated_request(method, _path, **_options):
        assert method == "GET"
        return {"data": {}, "help": "max_path_length (int)"}

    old = root(x509.BasicConstraints(True, 0), x509.InhibitAnyPolicy(0))
    with pytest.raises(CaError, match=r"old root: inhibit_any_policy=0\. Nothing"):
        VaultPki(simulated_request).prepare(NewRoot("new", "new", "1h", old_root=old), dry_run)
