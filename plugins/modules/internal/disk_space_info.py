#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the free space for a directory that may not exist yet."""

from __future__ import annotations

DOCUMENTATION = r"""
module: disk_space_info
short_description: (Internal) Report the free space of a directory's file system
version_added: 1.0.0
deprecated:
  removed_at_date: "9999-12-31"
  why: No role or playbook of the collection uses this module.
  alternative: Use the fact C(ansible_facts.mounts).
description:
  - Reports how much an unprivileged process can write to O(path), or to its nearest parent directory that exists.
  - No role or playbook uses this module any more, but it keeps working. Its successor is the fact
    C(ansible_facts.mounts).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  path:
    description:
      - Path of the directory.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Check the free space for Vault's data
  custodes.security_dr.disk_space_info:
    path: /opt/vault/data
  register: space
  failed_when: space.free_bytes < 1073741824
"""

RETURN = r"""
path:
  description: O(path), or its nearest parent directory that exists.
  returned: success
  type: str
  sample: /opt
free_bytes:
  description: Free space in bytes.
  returned: success
  type: int
  sample: 52428800000
"""

import shutil
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({"path": {"type": "path", "required": True}}, vault=False)
    path = Path(module.params["path"]).absolute()
    try:
        existing = next(directory for directory in (path, *path.parents) if directory.is_dir())
        free = shutil.disk_usage(existing).free
    except OSError as error:
        module.fail_json(msg=f"Cannot read the free space of {path}: {error.strerror}.")
    module.exit_json(changed=False, path=str(existing), free_bytes=free)


if __name__ == "__main__":
    main()
