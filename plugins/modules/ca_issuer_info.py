#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the roots and issuers of a certificate authority, and identify the active issuer."""

from __future__ import annotations

DOCUMENTATION = r"""
module: ca_issuer_info
short_description: List the roots and issuers of a certificate authority, and identify the active issuer
version_added: 1.0.0
description:
  - Lists the issuers of Vault's PKI secrets engine, the roots and intermediates of step-ca, or the X.509 authorities of
    SPIRE.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.ca
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes.info
options:
  provider:
    description:
      - Type of the certificate authority. For V(vault_pki) and V(step_ca), the module connects to O(url). For V(spire),
        it runs C(spire-server). No login is needed for step-ca.
    type: str
    choices: [vault_pki, step_ca, spire]
    required: true
"""

EXAMPLES = r"""
- name: List the Vault PKI issuers
  custodes.security_dr.ca_issuer_info:
    provider: vault_pki
    url: https://vault.example.com:8200
    ca_cert: /etc/ssl/certs/internal-ca.pem
    pki_mount: pki

- name: Check the health of step-ca and list its roots
  custodes.security_dr.ca_issuer_info:
    provider: step_ca
    url: https://ca.example.com
    ca_cert: /etc/ssl/certs/internal-ca.pem
"""

RETURN = r"""
remarks:
  description: The open points and the notes, each with C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: Cannot read the issuer., advice: "", command: ""}]
issuers:
  description:
    - The roots and issuers.
    - C(state) is V(active) for the issuer that signs, V(standby) for an issuer that can be activated, and V(retired)
      for a revoked issuer, or a renewed root that may no longer issue certificates.
      It is V(trusted) for a root whose private key this certificate authority does not have, and
      V(old) for the previous SPIRE authority.
    - C(certificate) and its fields are null if the SPIRE bundle does not contain the certificate.
    - If a certificate is invalid, C(certificate) and its fields are null, C(error) contains the reason, and the module
      adds a note. For step-ca and SPIRE, C(id) is then empty, because the module gets the ID from the certificate.
      C(state) can be V(unknown) if the module cannot read a Vault issuer.
  returned: success
  type: list
  elements: dict
  sample:
    - id: 8b1e9a5e-6f0c-4c3f-9d55-0a0a2f7b8c11
      name: root-2026
      state: active
      subject: CN=Example root 2026
      issuer: CN=Example root 2026
      serial: 4f1c
      not_after: "2036-11-26T04:00:00+00:00"
      fingerprint_sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
      certificate: "-----BEGIN CERTIFICATE-----..."
      error: null
"""

from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.module import (
    AUTH_SPEC,
    CA_SPEC,
    CONNECTION_SPEC,
    SecurityDrModule,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import CRYPTOGRAPHY_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.providers import open_authority
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            **CONNECTION_SPEC,
            **AUTH_SPEC,
            **CA_SPEC,
            "provider": {"type": "str", "choices": ["vault_pki", "step_ca", "spire"], "required": True},
        },
        vault=False,
    )
    if CRYPTOGRAPHY_IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography"), exception=str(CRYPTOGRAPHY_IMPORT_ERROR))
    if module.params["provider"] == "vault_pki":
        module.need_hvac()

    def action() -> dict[str, Any]:
        with open_authority(module) as ca:
            issuers = ca.describe_issuers()
        for issuer in issuers:
            if issuer["error"]:
                module.report(Note(f"Cannot read the issuer {issuer['id'] or 'without an ID'}: {issuer['error']}"))
        return {"changed": False, "issuers": issuers}

    module.run(action)


if __name__ == "__main__":
    main()
