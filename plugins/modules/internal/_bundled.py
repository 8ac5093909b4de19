#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run another module from the code that the host keeps during a run."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _bundled
short_description: (Internal) Run another module from the code that the host keeps during a run
description:
  - This module is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  action:
    support: full
    description: An action plugin with the same name runs on the controller.
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
options:
  module_name:
    description: Short name of the module. Without it, the action removes the code from the host.
    type: str
  module_options:
    description: Options of that module.
    type: dict
    default: {}
  bundle:
    description: The C(sha256) of the code, and its C(content) in Base64 unless the host has it. The action sets both.
    type: dict
"""

EXAMPLES = r"""
- name: Inspect the host
  custodes.security_dr._bundled:
    module_name: vault_protection_host_info
    module_options: {port: 8200}
"""

RETURN = r"""
needs_code:
  description: Whether the host lacks the code. Otherwise, the result is that of the other module.
  returned: failure
  type: bool
  sample: true
"""

import base64
import gc
import importlib
import sys

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.code_bundle import PACKAGE, open_bundle


class _SilentModule(AnsibleModule):  # type: ignore[misc]
    def log(self, *_args: object, **_kwargs: object) -> None:
        """Log nothing. Only the other module knows which of its options are secret."""


def main() -> None:
    """Entry point."""
    module = _SilentModule(
        argument_spec={
            "module_name": {"type": "str"},
            "module_options": {"type": "dict", "default": {}},
            "bundle": {"type": "dict"},
        },
        supports_check_mode=True,
    )
    name, bundle = module.params["module_name"], module.params["bundle"]
    # A failure would return the options.
    module.params.clear()
    if importer := open_bundle(bundle["sha256"], base64.b64decode(bundle["content"])):
        sys.meta_path.insert(0, importer)
        # Imports leave no garbage, so the collector would search their objects in vain, also at the exit.
        gc.disable()
        other = importlib.import_module(f"{PACKAGE}.modules.internal.{name}")
        gc.freeze()
        gc.enable()
        other.main()
    else:
        message = f"Cannot run {name}: its code has arrived with another checksum. Run the playbook again."
        module.fail_json(msg=message, needs_code=True)


if __name__ == "__main__":
    main()
