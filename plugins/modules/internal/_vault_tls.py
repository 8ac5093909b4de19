#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read or replace the certificate of a running server."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_tls
short_description: (Internal) Read or replace the certificate of a running server
description:
  - This module is private to the recovery and to the playbook C(install_vault_certificates).
    It can change in any release.
  - Finds the files in the server's configuration, replaces them, and sends SIGHUP.
    If the server does not present the new certificate, it rolls back.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  service:
    description: The server's systemd unit. By default, the module tries the usual units, and the port of O(url).
    type: str
  url:
    description: Address of the node. The default is the server's C(api_addr).
    type: str
  names:
    description: Names and addresses for which to return signing requests.
    type: list
    elements: str
  optional_names:
    description: More names, which only some of the requests have.
    type: list
    elements: str
    default: []
  chain:
    description: Certificate to install, followed by its issuers, in PEM.
    type: str
  ca:
    description: Certificates to add to the CA files of C(retry_join), in PEM. They replace a temporary CA.
    type: str
  key:
    description: Private key of O(chain), in PEM. By default, the node keeps its key.
    type: str
"""

EXAMPLES = r"""
- name: Create a signing request
  custodes.security_dr._vault_tls:
    names: [vault-1.example.com]
  become: true
"""

RETURN = r"""
url:
  description: Address of the node.
  returned: success
  type: str
  sample: https://vault-1.example.com:8200
chain:
  description: Certificates in the listener's file before any change, in PEM.
  returned: success
  type: str
  sample: "-----BEGIN CERTIFICATE-----\n..."
join_name:
  description: The C(leader_tls_servername) that all C(retry_join) blocks have, or an empty string.
  returned: success
  type: str
  sample: vault.example.com
requests:
  description: Signing requests in PEM. The first has all names, and the last only O(names).
  returned: if O(names) is set
  type: list
  elements: str
  sample: ["-----BEGIN CERTIFICATE REQUEST-----\n..."]
"""

from urllib.parse import urlsplit

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import find_server_unit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import files as tls_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import reload as tls_reload


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "service": {"type": "str"},
            "url": {"type": "str"},
            "names": {"type": "list", "elements": "str"},
            "optional_names": {"type": "list", "elements": "str", "default": []},
            "chain": {"type": "str"},
            "ca": {"type": "str"},
            "key": {"type": "str", "no_log": True},
        },
        vault=False,
        required_together=[("chain", "ca")],
    )

    def action() -> dict[str, object]:
        options = module.params
        url = options["url"] or ""
        server = find_server_unit(module.run_program, options["service"], urlsplit(url).port or 8200)[0]
        listener = tls_reload.find_listener(server, url)
        result: dict[str, object] = {"changed": False, "url": listener.url, "join_name": listener.join_name}
        result["chain"] = tls_reload.read_chain(listener)
        if options["names"]:
            result["requests"] = tls_files.create_requests(listener.files, options["names"], options["optional_names"])
        if options["chain"]:
            result["changed"] = tls_reload.replace_certificate(
                listener, options["chain"], options["ca"], options["key"] or "", check_mode=module.check_mode
            )
        return result

    module.run(action)


if __name__ == "__main__":
    main()
