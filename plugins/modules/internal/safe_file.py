#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write or remove a file without following a link that another user controls."""

from __future__ import annotations

DOCUMENTATION = r"""
module: safe_file
short_description: (Internal) Write or remove a file without following a link that another user controls
version_added: 1.0.0
description:
  - Replaces a file atomically, or removes it. The roles use this module where a service's user may be able to replace
    a part of the path with a link. Unlike C(ansible.builtin.copy), the module refuses such a link, even if the link
    appears while the module runs.
  - Follows a link to a directory if the link belongs to root or to the current user, and no other user can replace it.
  - The diff shows the previous content. If that content may contain a secret, disable the diff for the task.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
options:
  path:
    description:
      - Path to the file. If O(state=present), its directory must exist.
    type: path
    required: true
  state:
    description:
      - Whether the file exists.
    type: str
    choices: [present, absent]
    default: present
  content:
    description:
      - Base64-encoded content. Defaults to an empty file.
    type: str
    default: ""
  mode:
    description:
      - Permissions in octal notation, in quotes. The module ignores the setuid, setgid and sticky bits, because the
        mode may come from a file that another user controls.
    type: str
    default: "0644"
  uid:
    description:
      - ID of the owner. Defaults to the existing owner, or to the current user for a new file.
    type: int
  gid:
    description:
      - ID of the group. Defaults to the existing group, or to the current group for a new file.
    type: int
  validate:
    description:
      - Program and arguments that check new content before it is written. The module writes the content to a private
        temporary file, and adds the path of that file as the last argument. Check mode skips a missing program.
    type: list
    elements: str
"""

EXAMPLES = r"""
- name: Write a rule file in a directory that belongs to Prometheus
  custodes.security_dr.safe_file:
    path: /etc/prometheus/rules/example.yml
    content: "{{ lookup('ansible.builtin.template', 'example.yml.j2') | b64encode }}"
    validate: [promtool, check, rules]
"""

RETURN = r"""
path:
  description: The value of O(path).
  returned: success
  type: str
  sample: /etc/prometheus/rules/example.yml
"""

import base64
import os
from pathlib import Path
from typing import Any, Optional

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.install import (
    build_diff,
    validation_directory,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.owned_files import Content, put
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import shorten_output
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_MAX_BYTES = 16 * 1024 * 1024


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "content": {"type": "str", "default": "", **PRIVATE},
            "mode": {"type": "str", "default": "0644"},
            "uid": {"type": "int"},
            "gid": {"type": "int"},
            "validate": {"type": "list", "elements": "str"},
        },
        vault=False,
    )
    module.run(lambda: _ensure_file(module))


def _ensure_file(module: SecurityDrModule) -> dict[str, Any]:
    path = module.params["path"]
    before = service_paths.read(path, _MAX_BYTES)
    after = _build_content(module.params, before) if module.params["state"] == "present" else None
    result = {"changed": before != after, "path": path}
    if before == after:
        return result
    command = module.params["validate"]
    # In check mode, an earlier task may not have installed the program.
    if after and command and (not module.check_mode or module.get_bin_path(command[0])):
        _validate(module, after.data)
    if not module.check_mode:
        service_paths.put(path, after)
    # The diff omits the content of a removed file, because another author may have written that file.
    if after and module._diff:  # noqa: SLF001 - AnsibleModule has no public attribute for diff mode
        old, new = (content.data.decode(errors="replace") if content else "" for content in (before, after))
        result["diff"] = build_diff(path, old, new)
    return result


def _build_content(options: dict[str, Any], before: Optional[Content]) -> Content:
    try:
        data = base64.b64decode(options["content"], validate=True)
    except ValueError as error:
        raise FileError(
            f"Cannot write {options['path']}: the content option is not Base64. Nothing was changed. "
            "Use the b64encode filter."
        ) from error
    uid, gid = (before.uid, before.gid) if before else (os.geteuid(), os.getegid())
    mode = service_paths.parse_permissions(options["mode"], None, None).mode & 0o777
    return Content(
        data,
        mode,
        uid if options["uid"] is None else options["uid"],
        gid if options["gid"] is None else options["gid"],
        before.acl if before and (before.mode, before.uid) == (mode, options["uid"]) else b"",
    )


def _validate(module: SecurityDrModule, data: bytes) -> None:
    path, command = module.params["path"], module.params["validate"]
    with validation_directory("custodes-", FileError, f"{path} was not changed") as directory:
        copy = str(Path(directory, Path(path).name))
        put(copy, Content(data, 0o600))
        code, output = module.run_program([*command, copy])
    if code != 0:
        details = shorten_output(output.replace(copy, path), 2000)
        raise FileError(
            f"Cannot write {path}: the check with {command[0]} failed with exit code {code}. The file was not "
            f"changed. Output: {details or '(none)'}"
        )


if __name__ == "__main__":
    main()
