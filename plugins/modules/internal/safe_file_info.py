#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read files without following a link that another user controls."""

from __future__ import annotations

DOCUMENTATION = r"""
module: safe_file_info
short_description: (Internal) Read files without following a link that another user controls
version_added: 1.0.0
description:
  - Reads regular files of at most 16 MiB. The roles use this module where a service's user may be able to replace a
    part of the path with a link. Unlike C(ansible.builtin.slurp), the module refuses such a link.
  - Follows a link that belongs to root or to the current user, if no other user can replace the link.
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
  paths:
    description:
      - Paths to the files, which need not exist.
    type: list
    elements: path
    required: true
  return_content:
    description:
      - Whether to return the content. If a file may contain a secret, set C(no_log) on the task.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Check that no other user has replaced the configuration with a link
  custodes.security_dr.safe_file_info:
    paths: [/etc/prometheus/prometheus.yml]
"""

RETURN = r"""
files:
  description: The files that exist. C(content) is Base64-encoded, and is present only if O(return_content=true).
  returned: success
  type: list
  elements: dict
  sample:
    - {path: /etc/prometheus/prometheus.yml, uid: 0, gid: 0, mode: "0644", content: Z2xvYmFsOgo=}
exposed:
  description: Whether another user can replace one of the files or one of their parent directories.
  returned: success
  type: bool
  sample: false
"""

import base64
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_MAX_BYTES = 16 * 1024 * 1024


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "paths": {"type": "list", "elements": "path", "required": True},
            "return_content": {"type": "bool", "default": False},
        },
        vault=False,
    )
    module.run(lambda: _read_files(module.params["paths"], module.params["return_content"]))


def _read_files(paths: list[str], return_content: bool) -> dict[str, Any]:
    files = []
    for path in paths:
        file = service_paths.read(path, _MAX_BYTES)
        if file:
            content = {"content": base64.b64encode(file.data).decode()} if return_content else {}
            files.append({"path": path, "uid": file.uid, "gid": file.gid, "mode": f"0{file.mode:03o}", **content})
    return {"changed": False, "files": files, "exposed": any(service_paths.is_exposed(path) for path in paths)}


if __name__ == "__main__":
    main()
