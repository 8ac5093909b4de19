#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a directory without following a link that another user controls."""

from __future__ import annotations

DOCUMENTATION = r"""
module: safe_directory
short_description: (Internal) Create a directory without following a link that another user controls
version_added: 1.0.0
description:
  - Creates a directory and sets its owner and mode. The roles use this module where a service's user may be able to
    replace a part of the path with a link. Unlike C(ansible.builtin.file), the module refuses such a link.
  - Follows a link that belongs to root or to the current user, if no other user can replace the link.
  - Creates missing parent directories with the current user as the owner and with mode 0755. Never changes the content
    of the directory.
  - Does not give more users access to an existing directory that is private and not empty, if another user can rename
    it. That user could have moved a directory with secrets to O(path). The module fails in this case, but check mode
    does not detect it.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  path:
    description:
      - Path to the directory.
    type: path
    required: true
  mode:
    description:
      - Permissions in octal notation, in quotes.
    type: str
    required: true
  owner:
    description:
      - Name of the owner. Defaults to the existing owner.
    type: str
  group:
    description:
      - Name of the group. Defaults to the existing group.
    type: str
"""

EXAMPLES = r"""
- name: Create a directory inside the directory of a service
  custodes.security_dr.safe_directory:
    path: /var/lib/grafana/dashboards
    mode: "0755"
"""

RETURN = r"""
path:
  description: Path to the directory, without links.
  returned: success
  type: str
  sample: /var/lib/grafana/dashboards
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "mode": {"type": "str", "required": True},
            "owner": {"type": "str"},
            "group": {"type": "str"},
        },
        vault=False,
    )
    module.run(lambda: _ensure_directory(module))


def _ensure_directory(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    path = service_paths.resolve(options["path"])
    try:
        permissions = service_paths.parse_permissions(options["mode"], options["owner"], options["group"])
    except KeyError as error:
        # In check mode, an earlier task has not created the user yet.
        if module.check_mode:
            return {"changed": True, "path": path}
        raise FileError(f"The owner or group of {path} does not exist on this host: {error.args[0]}.") from error
    return {"changed": service_paths.ensure_directory(path, permissions, module.check_mode), "path": path}


if __name__ == "__main__":
    main()
