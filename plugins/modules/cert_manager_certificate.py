#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Renew cert-manager Certificates that do not verify with a root."""

from __future__ import annotations

DOCUMENTATION = r"""
module: cert_manager_certificate
short_description: Renew cert-manager Certificates that do not verify with a root
version_added: 1.0.0
description:
  - Verifies the certificate in the Secret of each Certificate with O(root) alone. If the Secret has a C(ca.crt), that
    file must contain O(root) or an intermediate of O(root).
  - If the verification fails and the issuer is ready, the module sets the condition C(Issuing=True), waits for
    cert-manager, and verifies the new certificate. The module never writes or deletes a Secret.
  - The module processes all Certificates, and then fails if any of them has a problem. After an issuer has returned a
    wrong chain, the module renews no more Certificates of that issuer.
  - The required permissions are in C(manifests/rbac/cert-manager.yml).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.kubernetes
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module checks the Secrets and the issuers, and sends each update as a dry run. It cannot predict which key
        an issuer signs with.
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - With O(force=true), every run renews the certificates.
requirements:
  - cryptography >= 42
  - kubernetes >= 24.2
  - pyOpenSSL >= 23
options:
  certificates:
    description:
      - Certificate resources, in the order of renewal. List an intermediate before the certificates that it signs.
    type: list
    elements: dict
    required: true
    suboptions:
      namespace:
        description: Namespace of the Certificate.
        type: str
        required: true
      name:
        description: Name of the Certificate.
        type: str
        required: true
  root:
    description:
      - The new root certificate in PEM format. With O(force=true), this may be several roots.
    type: str
    required: true
  renew:
    description:
      - Whether to renew certificates. If V(false), the module only verifies them.
    type: bool
    default: true
  force:
    description:
      - Whether to also renew certificates that verify, as a drill does. The module then waits for an issuer that is
        not ready, for O(wait_timeout) seconds.
    type: bool
    default: false
  wait_timeout:
    description:
      - Time to wait for each issuance, in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60
"""

EXAMPLES = r"""
- name: Move two certificates to the new root
  custodes.security_dr.cert_manager_certificate:
    context: production
    root: "{{ lookup('ansible.builtin.file', 'root-2027.pem') }}"
    certificates:
      - {namespace: app, name: api}
      - {namespace: app, name: web}
"""

RETURN = r"""
certificates:
  description: One result for each item of O(certificates).
  returned: unless the connection options or the root are invalid
  type: list
  elements: dict
  contains:
    namespace:
      description: Namespace of the Certificate.
      type: str
      sample: app
    name:
      description: Name of the Certificate.
      type: str
      sample: api
    renewed:
      description: Whether the module requested a renewal.
      type: bool
      sample: true
    problem:
      description: Reason why the Certificate failed, or an empty string.
      type: str
      sample: ""
    issuance_failed:
      description: Whether the problem is an issuer that is not ready, or an issuance that failed or did not finish.
      type: bool
      sample: false
    fingerprint_sha256:
      description: SHA-256 fingerprint of the certificate in the Secret, in hexadecimal.
      type: str
      sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    issuer:
      description: Issuer of the certificate in the Secret, in RFC 4514 format.
      type: str
      sample: CN=Example root 2027
    not_after:
      description: Expiration time of the certificate in the Secret, in ISO 8601 format.
      type: str
      sample: "2027-03-26T04:05:00+00:00"
"""

from dataclasses import asdict
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import KUBERNETES_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.net import kubernetes_api
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.cert_manager import CertManager
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import IMPORT_ERROR, Bundle


def main() -> None:
    """Entry point."""
    required_text = {"type": "str", "required": True}
    module = SecurityDrModule(
        {
            **KUBERNETES_SPEC,
            "certificates": {
                "type": "list",
                "elements": "dict",
                "required": True,
                "options": {"namespace": required_text, "name": required_text},
            },
            "root": required_text,
            "renew": {"type": "bool", "default": True},
            "force": {"type": "bool", "default": False},
            "wait_timeout": {"type": SECONDS, "default": 60.0},
        },
        vault=False,
    )
    if IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography and pyOpenSSL"), exception=str(IMPORT_ERROR))
    module.run(lambda: _ensure(module))


def _ensure(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    root = Bundle(options["root"].encode(), "the root option")
    force = options["force"] and options["renew"]
    if (len(root.roots) > 1 and not force) or not options["certificates"]:
        # With both roots, every old certificate would pass.
        message = "Cannot run the task: root must contain exactly one certificate, and certificates must not be empty."
        module.fail_json(msg=f"{message} Nothing was changed.", error_type="OptionError")
    try:
        api = kubernetes_api.connect(options)
    except ImportError as error:
        module.fail_json(msg=missing_required_lib("kubernetes"), exception=str(error))
    manager = CertManager(api, root, options["wait_timeout"], force=force, check_mode=module.check_mode)
    outcomes = manager.ensure(options["certificates"], renew=options["renew"])
    result = {"changed": any(outcome.renewed for outcome in outcomes), "certificates": list(map(asdict, outcomes))}
    problems = [f"{outcome.namespace}/{outcome.name}: {outcome.problem}" for outcome in outcomes if outcome.problem]
    if problems:
        summary = f"{len(problems)} of {len(outcomes)} Certificates have problems."
        summary += "" if force else " Keep the old root trusted."
        module.fail_json(msg="\n".join([summary, *problems]), error_type="CaError", **result)
    return result


if __name__ == "__main__":
    main()
