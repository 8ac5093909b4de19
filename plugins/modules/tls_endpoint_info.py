#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify the certificates of TLS endpoints and files like a client that trusts a given bundle."""

from __future__ import annotations

DOCUMENTATION = r"""
module: tls_endpoint_info
short_description: Verify TLS endpoints and certificate files
version_added: 1.0.0
description:
  - Reads certificates from TLS endpoints (in parallel) and from files. Verifies each chain with OpenSSL.
  - Succeeds even if a certificate is invalid or an endpoint is unreachable, unless O(required=true).
  - Returns the root of each chain as C(anchor). C(anchors) lists the fingerprints of that root and of the roots that
    clients use if it is removed. A scan of all endpoints therefore shows which servers still depend on which root.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
requirements:
  - cryptography >= 42
  - pyOpenSSL >= 23
notes:
  - The module finds a server's second certificate (RSA or ECDSA) with a second handshake, which needs TLS 1.2 and which
    the server may log as failed.
  - For a server with STARTTLS, or with two certificates and only TLS 1.3, verify its certificate files with O(files)
    instead.
  - The module does not check C(nsCertType), or the strength of algorithms that C(cryptography) does not know. Its
    verdicts are not tested against Java or browsers.
options:
  endpoints:
    description:
      - TLS endpoints to verify. STARTTLS is not supported.
    type: list
    elements: dict
    default: []
    suboptions:
      host:
        description:
          - DNS name or IP address.
        type: str
        required: true
      port:
        description:
          - TCP port.
        type: int
        default: 443
      server_name:
        description:
          - Name for SNI and for certificate verification. Defaults to O(endpoints[].host).
        type: str
  files:
    description:
      - PEM files to verify. Each file must contain the certificate first, followed by its intermediates.
      - If a path contains a symbolic link that another user controls, the module reports the file as invalid. Specify
        the target of the link instead.
    type: list
    elements: path
    default: []
  ca_cert:
    description:
      - PEM file with the trusted roots.
    type: path
    required: true
  timeout:
    description:
      - Timeout for one endpoint in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 10.0
  parallel:
    description:
      - Maximum number of simultaneous connections.
    type: int
    default: 64
  min_days:
    description:
      - Minimum remaining validity in days. A certificate that expires earlier is reported as a problem.
      - Also accepts a duration, such as V(30d).
    type: raw
    default: 0.0
  required:
    description:
      - Whether the task fails if there is a problem.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Verify that each certificate is trusted and valid for at least two more weeks
  custodes.security_dr.tls_endpoint_info:
    endpoints:
      - {host: vault.example.com, port: 8200}
      - {host: 10.0.0.7, port: 636, server_name: ldap.example.com}
    files: [/etc/ssl/private/app.pem]
    ca_cert: /etc/ssl/certs/internal-ca.pem
    min_days: 14
"""

RETURN = r"""
certificates:
  description:
    - Endpoint results in the order specified, followed by file results.
    - If an endpoint has both an RSA and an ECDSA certificate, the result for the second one is at the end of the list.
  returned: success
  type: list
  elements: dict
  sample:
    - name: vault.example.com:8200
      valid: false
      reason: The certificate expired on 2026-11-26 04:00 UTC. Renew it.
      chain_valid: false
      host_matches: true
      days_left: -1.2
      not_after: "2026-11-26T04:00:00+00:00"
      subject: CN=vault.example.com
      issuer: CN=Example intermediate
      serial: 4f1c
      fingerprint_sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
      anchor: null
      anchors: []
      missing_intermediates: []
      self_signed: false
      checked_at: "2026-11-27T09:00:00+00:00"
problems:
  description: Name and error message for each endpoint or file that failed a check, and for a damaged O(ca_cert).
  returned: always
  type: list
  elements: str
  sample: ["vault.example.com:8200: The certificate expired on 2026-11-26 04:00 UTC. Renew it."]
"""

from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_regular
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import DAYS, SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_now
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import MAX_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import endpoints as tls
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import IMPORT_ERROR, Bundle


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "endpoints": {"type": "list", "elements": "dict", "options": tls.ENDPOINT_SPEC, "default": []},
            "files": {"type": "list", "elements": "path", "default": []},
            "ca_cert": {"type": "path", "required": True},
            "timeout": {"type": SECONDS, "default": 10.0},
            "parallel": {"type": "int", "default": 64},
            "min_days": {"type": DAYS, "default": 0.0},
            "required": {"type": "bool", "default": False},
        },
        vault=False,
    )
    if IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography and pyOpenSSL"), exception=str(IMPORT_ERROR))
    module.run(lambda: _verify(module))


def _verify(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    if not options["endpoints"] and not options["files"]:
        raise TlsError("Neither the endpoints option nor the files option is set. Set at least one of them.")
    try:
        bundle = Bundle(read_regular(options["ca_cert"], MAX_BYTES), options["ca_cert"])
    except OSError as error:
        raise TlsError(f"Cannot read the ca_cert file {options['ca_cert']}: {error.strerror}.") from error
    checked_at = format_now()
    endpoints = [tls.Endpoint(**entry) for entry in options["endpoints"]]
    results = tls.verify_endpoints(endpoints, options["files"], bundle, options["timeout"], options["parallel"])
    certificates = [entry.to_dict(options["min_days"]) for entry in results]
    problems = [f"{entry['name']}: {entry['reason']}" for entry in certificates if not entry["valid"]]
    summary = f"{len(problems)} of {len(certificates)} certificates have problems."
    problems += bundle.problems
    for entry in certificates:
        entry["checked_at"] = checked_at
    if problems and options["required"]:
        module.fail_json(
            msg=f"{summary} {' '.join(problems)}",
            error_type="TlsError",
            certificates=certificates,
            problems=problems,
        )
    return {"changed": False, "certificates": certificates, "problems": problems}


if __name__ == "__main__":
    main()
