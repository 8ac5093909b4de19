# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a host for the users of a CA, or let its files follow a rotation."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _ca_rotation
short_description: (Internal) Run one step of a root rotation, or of the recovery of a CA
description:
  - This module is private to the role C(ca_rotation), and can change in any release.
  - The action reads the role's variables, and runs the steps of the controller itself.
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
    support: none
  idempotent:
    support: full
options:
  step:
    description: Step of the playbook. On a host, the action calls this module with V(search) or V(follow).
    type: str
    required: true
  request:
    description: Input that the action has prepared for the host.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Search the host
  custodes.security_dr._ca_rotation:
    step: search
  register: __ca_rotation_search
"""

RETURN = r"""
found:
  description: The files, the listeners and the services of the host.
  returned: after a search
  type: dict
  sample: {files: [], listeners: []}
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.service_paths import read
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import MAX_STORE_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.system_store import find_system_store
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.follow import (
    Edit,
    apply_edit,
    apply_to_directory,
    reload_units,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.search import Request, search
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"step": {"type": "str", "required": True}, "request": {"type": "dict", "default": {}}}, vault=False
    )
    step = _search if module.params["step"] == "search" else _follow
    module.run(lambda: step(module, module.params["request"]))


def _search(module: SecurityDrModule, request: dict[str, Any]) -> dict[str, Any]:
    found = search(Request(**request), find_system_store(module.get_bin_path), Proc(), module.run_program)
    has_openssl = module.run_program(["openssl", "version"])[0] == 0
    return {"changed": False, "found": found.to_dict(), "has_openssl": has_openssl}


def _follow(module: SecurityDrModule, request: dict[str, Any]) -> dict[str, Any]:
    check_mode, run = module.check_mode, module.run_program
    linked = [apply_to_directory(Edit(**edit), run, check_mode=check_mode) for edit in request["directories"]]
    edited = [edit["path"] for edit in request["edits"] if apply_edit(Edit(**edit), check_mode=check_mode)]
    is_changed = any(linked) or bool(edited)
    if check_mode:
        return {"changed": is_changed}
    is_changed |= reload_units(request["files_by_unit"], request["restarted"], run)
    bundle = read(request["bundle"], MAX_STORE_BYTES)
    if bundle is None:
        raise TlsError(
            f"Cannot verify the roots of this host: {request['bundle']} does not exist. Set ca_rotation_bundle to the "
            "file that contains all trusted roots."
        )
    return {"changed": is_changed, "edited": edited, "bundle_text": decode_text(bundle.data)}


if __name__ == "__main__":
    main()
