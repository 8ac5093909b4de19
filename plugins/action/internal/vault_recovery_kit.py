# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a recovery kit on the controller. The decisions are in module_utils/vault/kit/directory.py."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import (
    HOST_VARIABLES,
    Request,
    correct_host,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import read_outside_options

SPEC: dict[str, dict[str, Any]] = {
    "path": {"type": "str", "required": True},
    "password": {"type": "str", "required": True, "no_log": True},
    "cluster_id": {"type": "str", "required": True},
    "cluster_name": {"type": "str", "required": True},
    # With no_log, ansible-core 2.22 would mask the bucket and the prefix, such as "prod", in all later messages.
    "variables": {"type": "dict", "required": True},
    "hosts": {"type": "dict", "default": {}},
    "seal": {"type": "str", "default": "shamir"},
    "url": {"type": "str", "default": ""},
    "audit_logs": {"type": "list", "elements": "str", "default": []},
}
ROOT = Path(__file__).parents[3]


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


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        path, password = Path(controller_path(args.pop("path") or ".")), args.pop("password")
        request = build_request(task_vars or {}, args)
        try:
            cipher = VaultCipher(self._templar, password)
            return write_kit(path, request, cipher, ROOT, check_mode=self._task.check_mode)
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}


def build_request(
    variables: Mapping[str, Any], options: Mapping[str, Any], *, may_be_outdated: bool = False
) -> Request:
    """Add the inventory to the module's options, which lack the path and the password.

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
