# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the operator's files on the controller, for a role that can also run in the operator's own playbook."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _operator_path
short_description: (Internal) Resolve a path, or the paths in module options, on the controller
description:
  - Works like the filter C(controller_path), but a file that Ansible finds beside the playbook comes first.
  - A URL and the content of a file stay unchanged.
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: folder
options:
  _input:
    description: A path, the options of a module, or a list of them.
    type: raw
    required: true
  folder:
    description: Folder that Ansible also searches in each role, V(files) or V(tasks). A module searches none.
    type: str
    default: ""
"""

EXAMPLES = r"""
- name: Show the absolute path of a CA file
  ansible.builtin.debug:
    msg: "{{ 'ca.pem' | custodes.security_dr._operator_path('files') }}"
"""

RETURN = r"""
_value:
  description: The input without relative paths.
  type: raw
"""

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_connection import CONNECTION_PATHS
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from jinja2 import pass_context

if TYPE_CHECKING:
    from jinja2.runtime import Context

_COLLECTION = Path(__file__).resolve().parents[2]
_KUBERNETES_PATHS = ("kubernetes", "kubeconfig", "client_cert", "client_key")
_SANDBOX_PATHS = ("work_directory", "read_only_paths")


@pass_context
def operator_path(variables: Context | Mapping[str, Any], value: Any, folder: str = "") -> Any:
    """Return the value without relative paths. An invalid value stays for its reader to refuse."""
    if isinstance(value, list):
        return [operator_path(variables, item, folder) for item in value]
    if isinstance(value, Mapping):
        paths = {name: operator_path(variables, value[name], folder) for name in value if _has_path(value, name)}
        return {**value, **paths}
    if not _is_relative(value):
        return value
    roles = variables.get("ansible_search_path", []) if folder else []
    directories = [*roles, variables["playbook_dir"]]
    # A file of the collection, such as reissue.yml, must not hide the operator's file of the same name.
    ours: list[str] = []
    theirs: list[str] = []
    for directory in directories:
        found = ours if _is_ours(Path(directory).resolve()) else theirs
        found += [str(Path(directory, folder, value)), str(Path(directory, value))]
    typed = controller_path(value)
    # In a kit, the variables of another inventory still name the files beside that inventory.
    inventories = [Path(str(source)) for source in variables.get("ansible_inventory_sources", [])]
    beside_inventories = [str(path.parent / value) for path in inventories if path.is_absolute()]
    return next(filter(os.path.exists, [*theirs, typed, *beside_inventories, *ours]), typed)


def _is_ours(directory: Path) -> bool:
    return any(directory.is_relative_to(_COLLECTION / name) for name in ("roles", "playbooks"))


def _has_path(options: Mapping[str, Any], name: str) -> bool:
    if name == "key":
        return options.get("method") == "ssh"
    if name == "url":
        return options.get("type") in ("file", "audit_file")
    if name == "vault_binary":
        return "/" in str(options[name])
    return name in (*CONNECTION_PATHS, *_KUBERNETES_PATHS, *_SANDBOX_PATHS)


def _is_relative(value: object) -> bool:
    if not isinstance(value, str) or "\n" in value or "://" in value:
        return False
    return bool(value) and not value.startswith(("/", "~", "$"))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_operator_path": operator_path}
