# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the cluster and the stores for assess_vault."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit import VaultCipher
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit_info import (
    read_kit,
    read_kit_without_secrets,
)
from ansible_collections.custodes.security_dr.plugins.filter._pod_route import pod_route
from ansible_collections.custodes.security_dr.plugins.filter.controller_connection import controller_connection
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.filter.stores import stores
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    CustodesError,
    FileError,
    KubectlError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import discovery
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.discovery import Backup
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.environment import read_options
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.pod_selection import SHORT, VARIABLES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sites import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.agent_results import (
    collect_free_bytes,
    collect_hosts,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, read_set, to_plain

SPEC: dict[str, dict[str, Any]] = {"directory": {"type": "str", "required": True}}
_RECOVERY_STORES = ("vault_recovery_store", "vault_recovery_other_stores")


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    _variables: dict[str, Any]
    _seen: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars, to_any_address=True)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        self._variables, self._seen = task_vars or {}, {}
        try:
            vault = self._find_cluster()
            backup = self._find_backup(vault, Path(controller_path(args["directory"])).absolute())
            escrow = self._read_stores("vault_escrow_stores")
        except (AnsibleError, CustodesError, OSError, ValueError) as error:
            return {"changed": False, "problem": hide(str(error), self._seen, [])}
        return {
            "changed": False,
            "problem": "",
            "vault": vault,
            "stores": [*backup.stores, *escrow],
            "rpo": backup.rpo,
            "hosts": [asdict(host) for host in collect_hosts(self._variables, "__assess_agent")],
            "free_bytes": collect_free_bytes(self._variables, "__assess_agent"),
        }

    @property
    def _is_in_kit(self) -> bool:
        return "vault_kit_url" in self._variables

    def _read(self, name: str) -> Any:
        self._seen[name] = to_plain(self._templar.template(self._variables.get(name)))
        return self._seen[name]

    def _read_stores(self, *names: str) -> list[dict[str, Any]]:
        return [store for name in names for store in stores(self._read(name), name, controller=True)]

    def _read_from_nodes(self, name: str) -> dict[str, Any]:
        """Return a variable of each node that has it."""
        hosts = [host for group in GROUPS.values() for host in self._variables["groups"].get(group, ())]
        values = {host: read_set(self._variables["hostvars"][host], [name]) for host in hosts}
        return {host: found[name] for host, found in values.items() if found}

    def _find_cluster(self) -> dict[str, Any]:
        given = controller_connection(self._read("vault_assess_vault") or {}, environment=not self._is_in_kit)
        if not isinstance(given, dict):
            raise ConfigError("vault_assess_vault must be a dictionary with the options of the Vault modules.")
        selection = list(map(self._read, VARIABLES))
        if not self._is_in_kit:
            return {**given, **pod_route(given, *selection)}
        kit = {name: self._read(name) for name in (discovery.KIT_CONNECTION, *discovery.KIT_LOGINS)}
        # Without the short form, a lost StatefulSet is a result of the assessment, which still reads the stores.
        try:
            given.update(pod_route({**kit[discovery.KIT_CONNECTION], **given}, *selection))
        except KubectlError:
            if self._read(SHORT):
                raise
        addresses = list(self._read_from_nodes("vault_api_addr").values())
        return discovery.connect_from_kit(given, kit, addresses, os.environ)

    def _find_backup(self, vault: Mapping[str, Any], directory: Path) -> Backup:
        # In a kit, tasks/kit_store.yml has already applied vault_store.
        if not self._is_in_kit and (given := self._read_stores("vault_store")):
            return Backup(given)
        if of_recovery := self._read_stores(*_RECOVERY_STORES):
            return Backup(of_recovery, self._read("vault_recovery_rpo"))
        inspections = self._read_from_nodes("__assess_agent")
        hosts = [Host(name, {}, result["host"]) for name, result in inspections.items() if "host" in result]
        installed = discovery.read_agents(hosts, None if self._task.check_mode else directory)
        return installed if installed.stores else self._read_kit_directory(vault)

    def _read_kit_directory(self, vault: Mapping[str, Any]) -> Backup:
        """Return the backup of the kit that protect_vault has written here, if it belongs to the assessed cluster."""
        path = Path(controller_path(self._read("vault_kit_directory") or "vault-kit"))
        cluster_id = discovery.read_cluster_id({**read_options(os.environ), **vault}) if path.is_dir() else None
        if not cluster_id:
            return Backup()
        try:
            kit = read_kit_without_secrets(path, cluster_id)
        except FileError:
            return Backup()
        if not self._read("vault_kit_password") and (found := self._open_without_password(kit)):
            return Backup(found, kit.get("vault_recovery_rpo"))
        password = self._read("vault_kit_password") or ask(
            f"Password of the kit {path}, which has the store's key", True
        )
        if not password:
            raise ConfigError(
                f"The key of the store is in the recovery kit {path}, which needs its password. Set vault_kit_password "
                "or vault_store_credentials, or export your own key for the store, such as AWS_ACCESS_KEY_ID."
            )
        kit = read_kit(path, VaultCipher(self._templar, str(password)))["variables"]
        return Backup(stores(kit.get("vault_recovery_store")), kit.get("vault_recovery_rpo"))

    def _open_without_password(self, kit: Mapping[str, Any]) -> list[dict[str, Any]]:
        locked = stores(kit.get("vault_recovery_store"))
        found = discovery.replace_keys(locked, self._read("vault_store_credentials"), os.environ)
        if found and found != locked:
            Display().warning(
                "Without vault_kit_password, the assessment uses your own access to the store. It does not test the "
                "kit's key, and cannot read an archived log."
            )
        return found
