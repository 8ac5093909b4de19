#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Publish root certificates to ConfigMaps in Kubernetes."""

from __future__ import annotations

DOCUMENTATION = r"""
module: trust_store_configmap
short_description: (Internal) Publish root certificates to ConfigMaps in Kubernetes
version_added: 1.0.0
description:
  - Writes the roots to a ConfigMap in one namespace, or in all namespaces with certain labels. If you select by label
    and the cluster has the C(Bundle) resource of trust-manager, the module writes a Bundle instead.
  - Reads every ConfigMap back, and fails unless it has the right roots. Other keys and other Bundle sources are kept.
  - Removes a trusted root only if O(endpoint_scan) proves that no server needs it.
  - The required permissions are in C(manifests/rbac/trust-store.yml).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.kubernetes
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The module sends each write as a dry run. A ConfigMap that differs from its Bundle counts as a change.
  diff_mode:
    support: full
  idempotent:
    support: full
requirements:
  - kubernetes >= 24.2
  - openssl
options:
  name:
    description: Name of the ConfigMaps and of the Bundle.
    type: str
    required: true
  key:
    description: Key in the ConfigMaps.
    type: str
    default: ca.crt
  namespace:
    description: Namespace of a single ConfigMap. Defaults to V(default), unless O(namespace_selector) is set.
    type: str
  namespace_selector:
    description: Labels that a namespace must all have. The module fails if no namespace has them.
    type: dict
  trust_manager:
    description: Whether to write a Bundle if O(namespace_selector) is set and the cluster has that resource.
    type: bool
    default: true
  roots:
    description: Root certificates. To remove a root, set its state to V(absent).
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description: Unique name of the root. Use only letters, digits, C(.), C(_) and C(-).
        type: str
        required: true
      content:
        description: The certificate in PEM format, without a private key. Required even if the state is V(absent).
        type: str
        required: true
      state:
        description: Whether the ConfigMaps contain the root.
        type: str
        choices: [present, absent]
        default: present
  keep_unlisted:
    description: Whether to keep existing certificates that are not in O(roots). If V(false), they cause a failure.
    type: bool
    default: false
  publish:
    description: Whether to write the roots. If V(false), the module only verifies the ConfigMaps.
    type: bool
    default: true
  endpoint_scan:
    description:
      - The C(certificates) that M(custodes.security_dr.tls_endpoint_info) returns for all endpoints and all roots.
      - Required to remove a trusted root.
    type: list
    elements: dict
    default: []
  endpoint_scan_max_age:
    description:
      - Maximum age of the endpoint scan in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 3600.0
  wait_timeout:
    description:
      - Time to wait for trust-manager, in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60
"""

EXAMPLES = r"""
- name: Publish a root to every namespace with the label
  custodes.security_dr.trust_store_configmap:
    name: internal-ca
    namespace_selector: {example.com/trust: internal}
    roots:
      - {name: example-2026, content: "{{ lookup('ansible.builtin.file', 'example-2026.pem') }}"}
"""

RETURN = r"""
namespaces:
  description: Namespaces that get the roots.
  returned: success
  type: list
  elements: str
  sample: [app, web]
uses_bundle:
  description: Whether trust-manager writes the ConfigMaps.
  returned: success
  type: bool
  sample: true
drift:
  description: Differences between the ConfigMaps and O(roots) before the task.
  returned: success
  type: list
  elements: str
  sample: [ConfigMap app/internal-ca lacks example-2026.]
"""

from datetime import datetime, timezone
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import KUBERNETES_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.net import kubernetes_api
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import (
    check_endpoint_scan,
    check_signatures,
    parse_roots,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_bundle import Destination, TrustBundle
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note


def main() -> None:
    """Entry point."""
    text = {"type": "str", "required": True}
    state = {"type": "str", "choices": ["present", "absent"], "default": "present"}
    root = {"name": text, "content": text, "state": state}
    module = SecurityDrModule(
        {
            **KUBERNETES_SPEC,
            "name": text,
            "key": {"type": "str", "default": "ca.crt", "no_log": False},
            "namespace": {"type": "str"},
            "namespace_selector": {"type": "dict"},
            "trust_manager": {"type": "bool", "default": True},
            "roots": {"type": "list", "elements": "dict", "options": root, "required": True},
            "keep_unlisted": {"type": "bool", "default": False},
            "publish": {"type": "bool", "default": True},
            "endpoint_scan": {"type": "list", "elements": "dict", "default": []},
            "endpoint_scan_max_age": {"type": SECONDS, "default": 3600.0},
            "wait_timeout": {"type": SECONDS, "default": 60.0},
        },
        vault=False,
        mutually_exclusive=[("namespace", "namespace_selector")],
    )
    module.run(lambda: _publish(module))


def _publish(module: SecurityDrModule) -> dict[str, Any]:
    options, now = module.params, datetime.now(timezone.utc)
    if options["namespace"] == "":
        raise CaError("Cannot run the task: namespace is set but empty. Nothing was changed. Set a value.")
    roots = parse_roots(options["roots"], now)
    check_signatures(roots, module.run_program)
    try:
        api = kubernetes_api.connect(options)
    except ImportError as error:
        module.fail_json(msg=missing_required_lib("kubernetes"), exception=str(error))
    name, namespace = options["name"], options["namespace"] or "default"
    destination = Destination(name, options["key"], namespace, options["namespace_selector"], options["trust_manager"])
    bundle = TrustBundle(api, destination, roots, keep_unlisted=options["keep_unlisted"])
    plan = bundle.plan()
    drift = bundle.find_drift(plan)
    result = {"changed": False, "namespaces": plan.namespaces, "uses_bundle": plan.uses_bundle, "drift": drift}
    if not options["publish"]:
        bundle.verify(plan, options["wait_timeout"])
        return result
    if bundle.listing_problem:
        module.report(Note(f"Cannot check the ConfigMaps {name} of other namespaces. {bundle.listing_problem}"))
    if plan.unselected:
        text = (
            f"These namespaces no longer match namespace_selector: {', '.join(plan.unselected)}. Their ConfigMap "
            f"{name} is no longer updated. If pods still mount it, restore the labels."
        )
        module.report(Note(text))
    to_remove = [root for root in roots if not root.present and root.fingerprint in plan.trusted]
    check_endpoint_scan(to_remove, options["endpoint_scan"], options["endpoint_scan_max_age"], now, roots)
    bundle.apply(plan, dry_run=True)
    if not module.check_mode:
        try:
            bundle.apply(plan, dry_run=False)
            bundle.verify(plan, options["wait_timeout"])
        except CaError as error:
            module.fail_json(msg=str(error), error_type=type(error).__name__, changed=bool(plan.writes))
    changed = bool(plan.writes or (drift and module.check_mode))
    return {**result, "changed": changed, "diff": [write.diff() for write in plan.writes]}


if __name__ == "__main__":
    main()
