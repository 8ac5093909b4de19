# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve the paths that the operator has typed. Modules would resolve them inside the installed collection."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import as_filter
from ...module_utils.vault_api.environment import CLIENT_PAIR, SOURCES, list_set, read_option

_COLLECTION = Path(__file__).resolve().parents[3]
CONNECTION_PATHS = ("ca_cert", "cacert", "cert_auth_public_key", "cert_auth_private_key", "token_path")
_KUBERNETES_PATHS = ("kubernetes", "kubeconfig", "client_cert", "client_key")
_SANDBOX_PATHS = ("work_directory", "read_only_paths")


@as_filter
def operator_path(value: Any, folder: str = "", *, variables: Mapping[str, Any]) -> Any:
    """Return the value without relative paths. An invalid value stays for its reader to refuse.

    A role can also run in the operator's own playbook, so its files may be beside that playbook.

    Args:
        value: a path, options with paths, or a list of either.
        folder: the directory of a role in which Ansible would search first, such as ``files``.
    """
    if isinstance(value, list):
        return [operator_path(item, folder, variables=variables) for item in value]
    if isinstance(value, Mapping):
        paths = {
            name: operator_path(value[name], folder, variables=variables) for name in value if _has_path(value, name)
        }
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


@as_filter
def controller_connection(options: Any, *, environment: bool = True) -> Any:
    """Return the options with absolute paths. Invalid options stay for the module to refuse. Raises ValueError."""
    if isinstance(options, list):
        return [controller_connection(item, environment=environment) for item in options]
    if not isinstance(options, Mapping):
        return options
    result = dict(options)
    for name in ("ca_cert", *CLIENT_PAIR) if environment else ():
        is_given = name in result or (name == "ca_cert" and "cacert" in result)
        variables = list_set(os.environ, SOURCES[name])
        if variables and not is_given and not os.environ[variables[0]].startswith("/"):
            result[name] = read_option(os.environ, name)
    for name in CONNECTION_PATHS:
        # Text with a line break is the content of a file. Modules expand variables in a path.
        if isinstance(path := result.get(name), str) and "\n" not in path:
            result[name] = controller_path(os.path.expandvars(path))
    if isinstance(file := result.get("token_file"), str) and not result.get("token_path"):
        is_at_home = os.path.lexists(Path.home() / file)
        if not is_at_home and os.path.lexists(path := controller_path(file)):
            result["token_file"] = path
    if isinstance(result.get("kubernetes"), Mapping):
        result["kubernetes"] = controller_kubeconfig(result["kubernetes"])
    return result


def controller_kubeconfig(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with an absolute kubeconfig. Raises ValueError if it is a URL."""
    # KUBECONFIG may also be a list of files, which only kubectl can merge.
    default = "" if ":" in os.environ.get("KUBECONFIG", "") else os.environ.get("KUBECONFIG", "")
    return {**options, "kubeconfig": controller_path(options.get("kubeconfig") or default) or None} if options else {}
