# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables of a recovery kit on the controller."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from ansible_collections.custodes.security_dr.plugins.action.internal.vault_recovery_kit import VaultCipher
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import secrets as kit_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import (
    INVENTORY,
    PUBLIC_VARIABLES,
    VARIABLES,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import open_kit, resolve_files
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action

SPEC: dict[str, dict[str, Any]] = {
    "path": {"type": "str", "required": True},
    "password": {"type": "str", "no_log": True},
    "cluster_id": {"type": "str"},
}


class _Loader(yaml.SafeLoader):
    """Also reads the tag of text that is not a template."""


_Loader.add_constructor("!unsafe", lambda _loader, node: node.value)


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        try:
            cipher = None if args["password"] is None else VaultCipher(self._templar, args["password"])
            return {
                "changed": False,
                **read_kit(Path(controller_path(args["path"] or ".")), cipher, args["cluster_id"]),
            }
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}


def read_kit_hosts(path: Path, only_group: str = "") -> dict[str, dict[str, Any]]:
    """Return the variables of each host in the kit, or nothing if its inventory is missing or has another form."""
    with suppress(OSError, yaml.YAMLError, AttributeError, KeyError, TypeError, ValueError):
        groups = yaml.load((path / INVENTORY).read_bytes(), _Loader)  # noqa: S506 - a SafeLoader
        chosen = [groups[only_group]] if only_group else groups.values()
        return {str(name): dict(host) for group in chosen for name, host in group["hosts"].items()}
    return {}


def read_kit(path: Path, cipher: VaultCipher | None, cluster_id: str | None = None) -> dict[str, Any]:
    """Return ``exists`` and ``variables``, which are empty without a cipher. Raises FileError."""
    kit = open_kit(path, cipher, cluster_id)
    if kit is None or kit.text is None or cipher is None:
        return {"exists": bool(kit and kit.text is not None), "variables": {}}
    try:
        variables = yaml.load(kit.text, _Loader)  # noqa: S506 - a SafeLoader
    except yaml.YAMLError:
        # The error quotes a line, which may have a secret.
        variables = None
    if not isinstance(variables, dict):
        raise FileError(
            f"Cannot read {path / VARIABLES}: it is not a YAML dictionary. Nothing was changed. Correct it with "
            "'ansible-vault edit'."
        )
    if kit_secrets.SECRETS in variables:
        secrets = variables.pop(kit_secrets.SECRETS)
        variables = {**_read_public(path / PUBLIC_VARIABLES, secrets), **variables}
    return {"exists": True, "variables": resolve_files(variables, path)}


def read_kit_without_secrets(path: Path, cluster_id: str | None = None) -> dict[str, Any]:
    """Return the variables of this cluster's kit, with None for each secret. Raises FileError."""
    open_kit(path, None, cluster_id)
    return dict(resolve_files(read_public_variables(path), path))


def read_public_variables(path: Path) -> dict[str, Any]:
    """Return the variables without their secrets, in a form that is equal in each copy. Raises FileError."""
    return _read_public(path / PUBLIC_VARIABLES, defaultdict(lambda: None))


def _read_public(file: Path, secrets: Any) -> dict[str, Any]:
    try:
        return dict(kit_secrets.join(yaml.load(file.read_bytes(), _Loader), secrets))  # noqa: S506 - a SafeLoader
    except (OSError, yaml.YAMLError, LookupError, TypeError, ValueError) as error:
        raise FileError(
            f"Cannot read {file}, or it refers to a secret that {VARIABLES} lacks ({type(error).__name__}). Nothing "
            "was changed. Take both files from a copy of the kit, or choose a new directory for a new kit."
        ) from None
