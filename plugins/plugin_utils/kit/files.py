# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the files of a recovery kit, and describe a new one. module_utils/vault/kit/ has the decisions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from ansible.errors import AnsibleError
from ansible.template import Templar

from ...module_utils.base.errors import ConfigError, FileError
from ...module_utils.vault.kit import secrets as kit_secrets
from ...module_utils.vault.kit.content import (
    HOST_VARIABLES,
    INVENTORY,
    PUBLIC_VARIABLES,
    VARIABLES,
    Request,
    correct_host,
)
from ...module_utils.vault.kit.directory import open_kit, resolve_files
from ...module_utils.vault_api.sites.record import GROUPS
from ..ansible_core import evaluate
from ..inputs.ssh_hosts import read_outside_options

ROOT = Path(__file__).parents[3]
"""The collection that a kit copies."""


class _Loader(yaml.SafeLoader):
    """Also reads the tag of text that is not a template."""


_Loader.add_constructor("!unsafe", lambda _loader, node: node.value)


class VaultCipher:
    """Encrypt and decrypt with Ansible's own filters. Raises ConfigError if the password is empty."""

    def __init__(self, templar: Templar, password: str) -> None:
        # Ansible strips a password that it reads from the prompt or from a file.
        self._templar, self.password = templar, password.encode().strip().decode()
        if not self.password:
            raise ConfigError("Cannot use the recovery kit: its password is empty. Nothing was changed.")

    def encrypt(self, text: str) -> str:
        """Return the content of an encrypted file."""
        return self._apply("vault", text)

    def decrypt(self, content: str) -> str | None:
        """Return the text, or None if the password does not open it."""
        try:
            # The filter returns an unencrypted file as it is, which would accept any password.
            return self._apply("unvault", content) if content.startswith("$ANSIBLE_VAULT;") else None
        except AnsibleError:
            return None

    def _apply(self, name: str, data: str) -> str:
        expression = f"data | ansible.builtin.{name}(secret, vault_id='default')"
        return str(evaluate(self._templar, expression, data=data, secret=self.password))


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
    variables = _parse_private(path, kit.text)
    if kit_secrets.SECRETS in variables:
        secrets = variables.pop(kit_secrets.SECRETS)
        variables = {**_read_public(path / PUBLIC_VARIABLES, secrets), **variables}
    return {"exists": True, "variables": resolve_files(variables, path)}


def read_secrets(path: Path, cipher: VaultCipher) -> Mapping[str, Any]:
    """Return the kit's variable SECRETS, or {}. Raises FileError."""
    kit = open_kit(path, cipher)
    return _parse_private(path, kit.text).get(kit_secrets.SECRETS, {}) if kit and kit.text is not None else {}


def _parse_private(path: Path, text: str) -> dict[str, Any]:
    try:
        variables = yaml.load(text, _Loader)  # noqa: S506 - a SafeLoader
    except yaml.YAMLError:
        # The error quotes a line, which may have a secret.
        variables = None
    if not isinstance(variables, dict):
        raise FileError(
            f"Cannot read {path / VARIABLES}: it is not a YAML dictionary. Nothing was changed. Correct it with "
            "'ansible-vault edit'."
        )
    return variables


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


def build_request(
    variables: Mapping[str, Any], options: Mapping[str, Any], *, may_be_outdated: bool = False
) -> Request:
    """Add the inventory to the other fields of a `Request`.

    If the inventory `may_be_outdated`, as a kit's own does, the option ``hosts`` corrects it.
    """
    hosts = read_hosts(variables, options["hosts"])
    if may_be_outdated:
        hosts = {name: correct_host(host, options["hosts"].get(name, {})) for name, host in hosts.items()}
    site_b = list(variables["groups"].get(GROUPS["b"], ()))
    return Request(**{**options, "hosts": hosts, "site_b": site_b})


def read_hosts(variables: Mapping[str, Any], found: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the variables of each host of both sites. The inventory overrides those in `found`."""
    hosts = {}
    for name in (name for group in GROUPS.values() for name in variables["groups"].get(group, ())):
        host = variables["hostvars"][name]
        outside = read_outside_options(host)
        hosts[name] = {**outside, **found.get(name, {}), **{key: host[key] for key in HOST_VARIABLES if key in host}}
    return hosts
