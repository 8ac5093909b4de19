#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the servers that verify clients name the new root of a rotation."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _ca_client_check
short_description: (Internal) Check that the servers that verify clients name the new root
description:
  - Reads the client CAs that each endpoint names in its TLS handshake, for the role C(ca_rotation). Changes nothing.
  - Fails if an endpoint names the old root, but not the new root. Warns if the names do not show the answer.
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
requirements:
  - cryptography >= 42
  - pyOpenSSL >= 23
options:
  endpoints:
    description: TLS endpoints to check.
    type: list
    elements: dict
    required: true
    suboptions:
      host:
        description: DNS name or IP address.
        type: str
        required: true
      port:
        description: TCP port.
        type: int
        default: 443
      server_name:
        description: Name for SNI. Defaults to O(endpoints[].host).
        type: str
  stage:
    description: Progress of the run. With V(planned), the hosts do not have the new root yet, so the module only warns.
    type: str
    choices: [planned, trusted, reissued]
    required: true
  new:
    description: New root in PEM, if it exists.
    type: str
  old:
    description: Old root in PEM.
    type: str
  old_file:
    description: PEM file of the old root, if O(old) is not set. Without both, the endpoints' chains name that root.
    type: path
  retire:
    description: Whether the run retires the old root.
    type: bool
    default: false
  wait:
    description:
      - Time to wait for an endpoint to load the new root, in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 0.0
"""

EXAMPLES = r"""
- name: Check the client CAs before the new root signs
  custodes.security_dr._ca_client_check:
    endpoints:
      - {host: app-1.example.com, port: 443}
    stage: trusted
    old: "{{ old_pem }}"
    new: "{{ new_pem }}"
"""

RETURN = r"""
summary:
  description: The findings, for the result of the playbook.
  returned: success
  type: str
  sample: No endpoint asked for a client certificate in its handshake.
"""

from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_regular
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import MAX_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.client_check import ClientCheck, Request, Stage
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import ENDPOINT_SPEC, Endpoint


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "endpoints": {"type": "list", "elements": "dict", "options": ENDPOINT_SPEC, "required": True},
            "stage": {"type": "str", "choices": [stage.value for stage in Stage], "required": True},
            "new": {"type": "str"},
            "old": {"type": "str"},
            "old_file": {"type": "path"},
            "retire": {"type": "bool", "default": False},
            "wait": {"type": SECONDS, "default": 0.0},
        },
        vault=False,
    )
    if IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography and pyOpenSSL"), exception=str(IMPORT_ERROR))
    module.run(lambda: _check(module))


def _check(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    request = Request(
        endpoints=[Endpoint(**entry) for entry in options["endpoints"]],
        stage=Stage(options["stage"]),
        old=options["old"] or _read_root(options["old_file"]),
        new=options["new"] or "",
        retire=options["retire"],
        wait=options["wait"],
    )
    return {"changed": False, "summary": ClientCheck(module.warn).run(request)}


def _read_root(path: str | None) -> str:
    if not path:
        return ""
    try:
        return decode_text(read_regular(path, MAX_BYTES))
    except OSError as error:
        raise TlsError(f"Cannot read the old root {path}: {error.strerror}. Correct ca_rotation_old_file.") from error


if __name__ == "__main__":
    main()
