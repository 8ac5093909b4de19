#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add root certificates to the trust stores of a host, or remove them."""

from __future__ import annotations

DOCUMENTATION = r"""
module: trust_store
short_description: Add root certificates to the trust stores of a host, or remove them
version_added: 1.0.0
description:
  - Manages root certificates in the system trust store (Debian, Ubuntu, RHEL, Fedora, SUSE), Java keystores,
    application CA bundles, the environment of services, and the registry settings of Docker and containerd.
  - Verifies each change, and rolls back all changes if one fails.
  - Removes a trusted root only if O(endpoint_scan) proves that no server needs it.
  - Fails if a certificate is not a root or a new root has expired. Refuses to remove a certificate not in O(roots).
requirements:
  - openssl
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.trust_stores
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
options:
  roots:
    description:
      - Root certificates. To remove a root, set its state to V(absent). Deleting it from this list leaves it trusted.
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description:
          - Unique name for the file and the keystore alias. Use only letters, digits, C(.), C(_) and C(-).
        type: str
        required: true
      content:
        description:
          - The certificate in PEM format, without a private key. Required even if the state is V(absent).
        type: str
        required: true
      state:
        description:
          - Whether the host trusts the root.
        type: str
        choices: [present, absent]
        default: present
  endpoint_scan:
    description:
      - The C(certificates) that M(custodes.security_dr.tls_endpoint_info) returns for all endpoints and all roots.
      - Required to remove a trusted root. The module fails if a certificate chains to that root or to an unknown one.
    type: list
    elements: dict
    default: []
  endpoint_scan_max_age:
    description:
      - Maximum age of the endpoint scan in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 3600.0
  reload_marker:
    description:
      - Empty file that the module creates before the first change. Remove the file after you reload the services.
    type: path
"""

EXAMPLES = r"""
- name: Trust both the old and the new root
  custodes.security_dr.trust_store:
    roots:
      - {name: example-2021, content: "{{ lookup('ansible.builtin.file', 'example-2021.pem') }}"}
      - {name: example-2026, content: "{{ lookup('ansible.builtin.file', 'example-2026.pem') }}"}
    java_keystores:
      - {path: /etc/app/truststore.p12, password_file: /etc/app/truststore.password}
    bundles:
      - {path: /etc/app/ca.pem, group: app, mode: "0640"}

- name: Remove the old root, which no certificate chains to
  custodes.security_dr.trust_store:
    roots:
      - {name: example-2021, content: "{{ lookup('ansible.builtin.file', 'example-2021.pem') }}", state: absent}
      - {name: example-2026, content: "{{ lookup('ansible.builtin.file', 'example-2026.pem') }}"}
    endpoint_scan: "{{ endpoint_scan.certificates }}"
"""

RETURN = r"""
remarks:
  description: The open points, which fail the task. Each has C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: open_point, text: A hook of update-ca-certificates failed., advice: "", command: ""}]
roots:
  description: The roots. Their fingerprints match the C(anchor) values of M(custodes.security_dr.tls_endpoint_info).
  returned: success
  type: list
  elements: dict
  sample:
    - name: example-2026
      state: present
      subject: O=Example,CN=Example root 2026
      fingerprint_sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
      not_after: "2046-11-27T04:00:00+00:00"
changed_files:
  description: Paths that the module wrote or removed, or would in check mode.
  returned: success
  type: list
  elements: str
  sample: [/usr/local/share/ca-certificates/example-2026.crt, /etc/app/truststore.p12]
reload_pending:
  description: Whether O(reload_marker) exists, or would exist after a run without check mode.
  returned: success
  type: bool
  sample: true
restart_pending:
  description:
    - Units of O(environment_services) that need a restart.
    - A unit stays in this list until you remove its marker, whose path is O(reload_marker), a dot and the unit.
  returned: success
  type: list
  elements: str
  sample: [app.service]
system_bundle:
  description: Path of the bundle that the distribution generates. Empty if the host has no system trust store.
  returned: success
  type: str
  sample: /etc/ssl/certs/ca-certificates.crt
bundle:
  description: Roots with state V(present), in PEM format.
  returned: success
  type: str
  sample: "# example-2026\n-----BEGIN CERTIFICATE-----\n..."
"""

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.keystore import Keystore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.registries import find_registry_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import (
    check_endpoint_scan,
    check_signatures,
    parse_roots,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.service_environment import find_service
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import BundleFile
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.system_store import find_system_store
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_store import TrustStore

# File system root. Tests override this value.
ROOT = "/"

_STATE: dict[str, Any] = {"type": "str", "choices": ["present", "absent"], "default": "present"}
_LIST: dict[str, Any] = {"type": "list", "elements": "dict", "default": []}
_TEXT: dict[str, Any] = {"type": "str", "required": True}
_PATH: dict[str, Any] = {"type": "path", "required": True}
_FILE: dict[str, Any] = {
    "path": _PATH,
    "system": {"type": "bool", "default": False},
    "owner": {"type": "str"},
    "group": {"type": "str"},
    "mode": {"type": "raw", "default": "0644"},
}
_KEYSTORE: dict[str, Any] = {"path": _PATH, "password_file": {**_PATH, "no_log": False}}
_REGISTRY: dict[str, Any] = {
    "name": _TEXT,
    "runtime": {**_TEXT, "choices": ["docker", "containerd"]},
    "directory": {"type": "path"},
}


def main() -> None:
    """Entry point."""
    root = {"name": _TEXT, "content": _TEXT, "state": _STATE}
    module = SecurityDrModule(
        {
            "roots": {"type": "list", "elements": "dict", "options": root, "required": True},
            "system": {"type": "bool", "default": True},
            "java_keystores": {**_LIST, "options": _KEYSTORE, "no_log": False},
            "keytool": {"type": "str", "default": "keytool", "no_log": False},
            "bundles": {**_LIST, "options": _FILE},
            "environment_services": {**_LIST, "elements": "str"},
            "registries": {**_LIST, "options": _REGISTRY},
            "endpoint_scan": _LIST,
            "endpoint_scan_max_age": {"type": SECONDS, "default": 3600.0},
            "reload_marker": {"type": "path"},
        },
        vault=False,
    )
    module.run(lambda: _update_trust_stores(module))


def _update_trust_stores(module: SecurityDrModule) -> dict[str, Any]:
    options, now = module.params, datetime.now(timezone.utc)
    run, marker = module.run_program, options["reload_marker"] or ""
    roots = parse_roots(options["roots"], now)
    check_signatures(roots, run)
    system = find_system_store(module.get_bin_path, ROOT)
    store = TrustStore(roots, system, run, options["system"])
    bundles = [BundleFile.from_options(entry) for entry in options["bundles"]]
    bundles += [find_registry_bundle(entry, bool(store.bundle()), run, ROOT) for entry in options["registries"]]
    services = [find_service(name, run, ROOT) for name in options["environment_services"]]
    keystores = [Keystore(run=run, keytool=options["keytool"], **entry) for entry in options["java_keystores"]]
    plan = store.plan(bundles, keystores, services)
    check_endpoint_scan(plan.roots_to_remove, options["endpoint_scan"], options["endpoint_scan_max_age"], now, roots)
    if plan.changed and not module.check_mode:
        plan = store.apply(plan, marker)
    module.report(*store.list_open_points())
    restart = [one.name for one in services if plan.needs_restart(one) or _exists(one.marker(marker))]
    return {
        "changed": plan.changed,
        "changed_files": plan.paths,
        "roots": [entry.to_dict() for entry in roots],
        "reload_pending": bool(marker) and (plan.changed or _exists(marker)),
        "restart_pending": list(dict.fromkeys(restart)),
        "system_bundle": system.bundle if system else "",
        "bundle": store.bundle().decode(),
        "diff": plan.diff(),
    }


def _exists(marker: str) -> bool:
    return bool(marker) and Path(marker).exists()


if __name__ == "__main__":
    main()
