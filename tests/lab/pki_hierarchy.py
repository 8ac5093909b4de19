# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build small PKIs in a real Vault, and judge them as a client: issue a certificate, and verify it with OpenSSL."""

from __future__ import annotations

import subprocess
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from hvac.exceptions import VaultError

ACCEPTED, REFUSED, REJECTED = "accepted", "refused by Vault", "rejected by OpenSSL"


class Ca(NamedTuple):
    """A CA certificate. Only one that was made outside of Vault has `key`."""

    name: str
    pem: str
    mount: str = ""
    key: ec.EllipticCurvePrivateKey | None = None

    @property
    def certificate(self):
        return x509.load_pem_x509_certificate(self.pem.encode())

    @property
    def key_pem(self):
        form = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        return self.key.private_bytes(*form).decode() if self.key else ""

    @property
    def path(self):
        return f"{self.mount}/issuer/{self.name}"


class Hierarchy:
    """The mounts below one prefix. The client trusts every root that is made here, and uses the mount `leaf`."""

    def __init__(self, client, prefix, directory):
        self.client, self.prefix, self.directory = client, prefix, directory
        self.mounts, self.roots, self.offline_crls = set(), [], []
        self.request = "issue/web"

    def mount(self, name):
        if name not in self.mounts:
            self.client.sys.enable_secrets_engine("pki", f"{self.prefix}/{name}", config={"max_lease_ttl": "90000h"})
            self.mounts.add(name)
            self.write(f"{name}/config/crl", auto_rebuild=True)

    def write(self, path, **data):
        response = self.client.write_data(f"{self.prefix}/{path}", data=data)
        return response.get("data") if isinstance(response, dict) else None

    def read(self, path):
        return self.client.read(f"{self.prefix}/{path}")["data"]

    def delete(self, path):
        self.client.delete(f"{self.prefix}/{path}")

    def change(self, ca, **settings):
        self.write(ca.path, issuer_name=ca.name, **settings)

    def role(self, **options):
        self.mount("leaf")
        defaults = {"allowed_domains": "example.com", "allow_subdomains": True, "key_type": "ec", "ttl": "1h"}
        self.write("leaf/roles/web", **{**defaults, **options})

    def root(self, mount="root", name="root", **options):
        self.mount(mount)
        options = {"common_name": f"The {name}", "key_type": "ec", "ttl": "80000h", **options}
        pem = self.write(f"{mount}/issuers/generate/root/internal", issuer_name=name, **options)["certificate"]
        self.roots.append(pem)
        return Ca(name, pem, mount)

    def intermediate(self, parent, mount="leaf", name="sub", chain=(), **options):
        """Sign a new key with `parent`, and import it with the certificates of `chain`."""
        self.mount(mount)
        options = {"common_name": f"The {name}", "ttl": "9000h" if mount == "leaf" else "20000h", **options}
        csr = self.write(f"{mount}/intermediate/generate/internal", common_name=name, key_type="ec")["csr"]
        pem = self.write(f"{parent.path}/sign-intermediate", csr=csr, **options)["certificate"]
        return self.load(Ca(name, pem), mount, chain)

    def load(self, ca, mount="leaf", chain=()):
        """Import a CA with its key, and the certificates of `chain` without theirs."""
        self.mount(mount)
        bundle = ca.pem + ca.key_pem
        for name, pem in [(ca.name, bundle), *((parent.name, parent.pem) for parent in chain)]:
            (issuer_id,) = self.write(f"{mount}/issuers/import/bundle", pem_bundle=pem)["imported_issuers"]
            path = f"{mount}/issuer/{issuer_id}"
            self.write(path, issuer_name=name, usage=self.read(path)["usage"])
        return ca._replace(mount=mount)

    def external(self, name, parent=None, days=(-1, 400), extensions=(), key=None, path_length=None, signs_crl=True):
        """Make a CA outside of Vault, which refuses to sign some of them."""
        key, now = key or ec.generate_private_key(ec.SECP256R1()), datetime.now(timezone.utc)
        subject = x509.Name.from_rfc4514_string(f"CN=The {name}")
        signer, issuer = (parent.key, parent.certificate.subject) if parent else (key, subject)
        start, end = (now + timedelta(days=count) for count in days)
        builder = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number(), start, end)
        builder = builder.add_extension(x509.BasicConstraints(True, path_length), critical=True)
        for extension in (
            x509.KeyUsage(False, False, False, False, False, True, signs_crl, False, False),
            x509.SubjectKeyIdentifier.from_public_key(key.public_key()),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()),
            *extensions,
        ):
            builder = builder.add_extension(extension, critical=False)
        pem = builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
        if not parent:
            self.roots.append(pem)
        else:
            crl = x509.CertificateRevocationListBuilder(issuer, now - timedelta(days=1), now + timedelta(days=1))
            self.offline_crls.append(
                crl.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
            )
        return Ca(name, pem, key=key)

    def judge(self):
        """Return ACCEPTED, REFUSED or REJECTED, and the reason."""
        try:
            issued = self.write(f"leaf/{self.request}", **self._build_request())
        except VaultError as error:
            return REFUSED, str(error)
        files = {
            "leaf": [issued["certificate"]],
            "chain": issued["ca_chain"],
            "roots": [*self.roots, *self.offline_crls, *self._download_crls()],
        }
        for name, pems in files.items():
            (self.directory / name).write_text("\n".join(pems))
        options = ["-purpose", "sslserver", "-crl_check_all", "-CAfile", "roots", "-untrusted", "chain"]
        done = subprocess.run(
            ["openssl", "verify", *options, "leaf"], cwd=self.directory, capture_output=True, text=True, check=False
        )
        return (REJECTED if done.returncode else ACCEPTED), done.stderr

    def _build_request(self):
        subject = x509.Name.from_rfc4514_string("CN=web.example.com")
        csr = x509.CertificateSigningRequestBuilder(subject).sign(
            ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()
        )
        pem = csr.public_bytes(serialization.Encoding.PEM).decode()
        return {"common_name": "web.example.com", "csr": pem}

    def _download_crls(self):
        for mount in self.mounts:
            listed = self.client.list(f"{self.prefix}/{mount}/issuers")
            for issuer_id in listed["data"]["keys"] if listed else ():
                try:
                    yield self.read(f"{mount}/issuer/{issuer_id}/crl")["crl"]
                except VaultError:
                    continue
