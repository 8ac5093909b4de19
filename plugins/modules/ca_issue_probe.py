#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether a certificate authority issues certificates, and from which root."""

from __future__ import annotations

DOCUMENTATION = r"""
module: ca_issue_probe
short_description: Check whether a certificate authority issues certificates, and from which root
version_added: 1.0.0
description:
  - Requests a certificate from Vault's PKI secrets engine (C(issue/ROLE)) or from step-ca (with a one-time token from a
    JWK provisioner), and returns its fields. The private key is discarded.
  - If O(root) is set, the module verifies the signatures of the chain, and fails unless the chain ends at that root.
  - ACME, cert-manager and SPIRE clients renew their certificates automatically. To check those certificates, use
    M(custodes.security_dr.tls_endpoint_info) after a renewal.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module requests a certificate in check mode, too. The certificate cannot be misused, because its key is
        discarded.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run issues a new certificate.
requirements:
  - cryptography >= 42
  - pyOpenSSL >= 23, if O(root) is set
options:
  pki_mount:
    description:
      - Mount path of Vault's PKI secrets engine.
    type: str
    default: pki
  provider:
    description:
      - Type of the certificate authority at O(url). No login is needed for step-ca.
    type: str
    choices: [vault_pki, step_ca]
    required: true
  name:
    description:
      - DNS name of the certificate. The role or the provisioner must allow it.
    type: str
    required: true
  role:
    description:
      - Role in Vault's PKI secrets engine. Required if O(provider=vault_pki).
    type: str
  provisioner:
    description:
      - Name of a step-ca JWK provisioner. Required if O(provider=step_ca).
    type: str
  provisioner_password:
    description:
      - Password for the provisioner's encrypted key. Required if O(provider=step_ca).
    type: str
  ttl:
    description:
      - Lifetime of the certificate, such as V(5m). Defaults to the lifetime set by the role or the provisioner.
    type: str
    default: ""
  root:
    description:
      - PEM file of the roots that may issue the certificate. The module trusts no other root for this check.
      - O(ca_cert), in contrast, verifies only the connection to the authority.
    type: path
"""

EXAMPLES = r"""
- name: Check that Vault issues certificates
  custodes.security_dr.ca_issue_probe:
    provider: vault_pki
    url: https://vault.example.com:8200
    role: servers
    name: drill.example.com
    ttl: 5m
  register: probe
"""

RETURN = r"""
serial:
  description: Serial number of the certificate, in hexadecimal.
  returned: success
  type: str
  sample: 4f1c
subject:
  description: Subject of the certificate in RFC 4514 format.
  returned: success
  type: str
  sample: CN=drill.example.com
issuer:
  description: Issuer of the certificate in RFC 4514 format.
  returned: success
  type: str
  sample: CN=Example root 2027
not_after:
  description: Expiration time in ISO 8601 format.
  returned: success
  type: str
  sample: "2026-11-26T04:05:00+00:00"
fingerprint_sha256:
  description: SHA-256 fingerprint of the certificate, in hexadecimal.
  returned: success
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
certificate:
  description: The certificate in PEM format.
  returned: success
  type: str
  sample: "-----BEGIN CERTIFICATE-----..."
issuer_fingerprints:
  description: SHA-256 fingerprints of the chain that the authority sent, in hexadecimal. This list is not verified,
    and can contain a root that did not sign the certificate. step-ca does not send its root.
  returned: success
  type: list
  elements: str
  sample: [5feceb66ffc86f38d952786c6d696c79c2dbc239dd4e91b46729d73a27fb57e9]
anchors:
  description: SHA-256 fingerprints of the certificates in O(root) that verify the chain, in hexadecimal.
  returned: if O(root) is set
  type: list
  elements: str
  sample: [5feceb66ffc86f38d952786c6d696c79c2dbc239dd4e91b46729d73a27fb57e9]
"""

from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_regular
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import format_duration
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import MAX_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.module import (
    AUTH_SPEC,
    CA_SPEC,
    CONNECTION_SPEC,
    SecurityDrModule,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import (
    CRYPTOGRAPHY_IMPORT_ERROR,
    create_csr,
    describe_certificate,
    parse_certificate,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import IMPORT_ERROR, Bundle, verify_chain
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.providers import open_authority


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            **CONNECTION_SPEC,
            **AUTH_SPEC,
            "pki_mount": CA_SPEC["pki_mount"],
            "provider": {"type": "str", "choices": ["vault_pki", "step_ca"], "required": True},
            "name": {"type": "str", "required": True},
            "role": {"type": "str"},
            "provisioner": {"type": "str"},
            "provisioner_password": {"type": "str", "no_log": True},
            "ttl": {"type": "str", "default": ""},
            "root": {"type": "path"},
        },
        vault=False,
        required_if=[
            ("provider", "vault_pki", ["role"]),
            ("provider", "step_ca", ["provisioner", "provisioner_password"]),
        ],
    )
    if CRYPTOGRAPHY_IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography"), exception=str(CRYPTOGRAPHY_IMPORT_ERROR))
    if module.params["root"] is not None and IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("pyOpenSSL"), exception=str(IMPORT_ERROR))
    if module.params["provider"] == "vault_pki":
        module.need_hvac()
    module.run(lambda: _probe(module))


def _probe(module: SecurityDrModule) -> dict[str, Any]:
    root = module.params["root"]
    try:
        bundle = None if root is None else Bundle(read_regular(root, MAX_BYTES), root)
    except OSError as error:
        raise CaError(f"Cannot read the root file {root}: {error.strerror}. No certificate was requested.") from error
    chain = _request_chain(module)
    issuers = [describe_certificate(pem, "the authority")["fingerprint_sha256"] for pem in chain[1:]]
    result = {"changed": True, **describe_certificate(chain[0], "the authority"), "issuer_fingerprints": issuers}
    return {**result, "anchors": _find_anchors(chain, bundle, module.params)} if bundle else result


def _find_anchors(chain: list[str], bundle: Bundle, options: dict[str, Any]) -> list[str]:
    certificates = [parse_certificate(pem, "the authority") for pem in chain]
    verdict = verify_chain(certificates, bundle)
    if verdict.chain_valid:
        return verdict.anchors
    if options["provider"] == "vault_pki":
        source = f"role {options['pki_mount']}/{options['role']}"
        settings = "the role's issuer_ref, the issuer's manual_chain, and which root signed the intermediate"
    else:
        source, settings = f"provisioner {options['provisioner']}", "crt and key in ca.json, and reload step-ca"
    raise CaError(
        f"The {source} issued a certificate from {verdict.issuer} that does not verify with {bundle.source}. "
        f"Check {settings}. Details: {verdict.cause}"
    )


def _request_chain(module: SecurityDrModule) -> list[str]:
    options = module.params
    name, ttl = options["name"], options["ttl"]
    try:
        ttl = format_duration(ttl, "go")
    except ValueError as error:
        module.fail_json(msg=f"Cannot use the option ttl: {error}.", error_type="OptionError")
    with open_authority(module) as ca:
        if options["provider"] == "vault_pki":
            return list(ca.issue(name, options["role"], ttl))
        password = options["provisioner_password"]
        return list(ca.sign(name, create_csr(name), options["provisioner"], password, ttl))


if __name__ == "__main__":
    main()
