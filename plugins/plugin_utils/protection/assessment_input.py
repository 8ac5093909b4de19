# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the cluster and the stores for assess_vault."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import product
from pathlib import Path
from typing import Any

from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import ConfigError, FileError, KubectlError
from ...module_utils.report.model import Note
from ...module_utils.vault.assessment.facts import Unread
from ...module_utils.vault.assessment.manual_steps import iter_manual_steps
from ...module_utils.vault.catalog.escrows import locate_escrow
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.servers import read_servers
from ...module_utils.vault.kit.stores import STORES
from ...module_utils.vault.protection import discovery
from ...module_utils.vault.protection.discovery import Backup
from ...module_utils.vault.protection.for_kit.saved_agent import list_own_keys, recall_kit_key
from ...module_utils.vault.protection.nodes import Host
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.environment import read_options
from ...module_utils.vault_api.login.own_token import read_cluster_id
from ...module_utils.vault_api.pods.selection import SHORT, VARIABLES
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..inputs.conflicts import explain_unread
from ..inputs.paths import controller_connection
from ..inputs.pods import pod_route
from ..inputs.stores import read_given
from ..inputs.variables import Reader, read_set
from ..kit.files import VaultCipher, read_kit, read_kit_without_secrets
from ..terminal.prompts import ask
from ..values import to_plain

_RECOVERY_STORES = ("vault_recovery_store", "vault_recovery_other_stores")


def describe_sites(task_vars: Mapping[str, Any], inspection: str) -> dict[str, Any] | None:
    """Return the option ``sites``, if there are two. The variable `inspection` of a host has its staged snapshots."""
    hostvars = task_vars["hostvars"]
    sites = to_plain(hostvars["localhost"].get("__vault_sites"))
    if not sites:
        return None
    hosts = {
        host: read_set(hostvars[host], ["vault_api_addr", inspection])
        for host in sites["hosts"] + sites["standby_hosts"]
    }
    addresses = {host: found.get("vault_api_addr", "") for host, found in hosts.items()}
    inspections = {host: found.get(inspection, {}) for host, found in hosts.items()}
    return {**sites, "addresses": addresses, "inspections": inspections}


def list_unread(
    assessed: Sequence[StoreSpec], task_vars: Mapping[str, Any], untested: Sequence[str] = ()
) -> list[Unread]:
    """Return those of the stores, and of their escrow folders, that a recovery may not read.

    Args:
        untested: see `Backup`.
    """
    unread = []
    for playbook, store in product(("recover_vault", "recover_vault_secrets"), assessed):
        reason = explain_unread(playbook, store.identity, task_vars["hostvars"]["localhost"])
        if not reason and store.label in untested:
            reason = (
                f"The snapshot in {store.label} is usable, but a recovery reads it with the kit's own key, which "
                "was not tested. Run this in the kit, or set vault_kit_password."
            )
        if reason:
            unread += [Unread(playbook, place.label, reason) for place in (store, locate_escrow(store))]
    return unread


class Finder:
    """The search of one task. Its methods raise AnsibleError, CustodesError, OSError and ValueError."""

    def __init__(self, reader: Reader, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._read = reader.get
        self._templar = templar
        self._variables = task_vars

    @property
    def _is_in_kit(self) -> bool:
        return "vault_kit_url" in self._variables

    def read_stores(self, *names: str) -> list[StoreSpec]:
        """Return the stores in these variables."""
        return [store for name in names for store in read_given(self._read(name), name)]

    def _read_from_nodes(self, name: str) -> dict[str, Any]:
        """Return a variable of each node that has it."""
        hosts = [host for group in GROUPS.values() for host in self._variables["groups"].get(group, ())]
        values = {host: read_set(self._variables["hostvars"][host], [name]) for host in hosts}
        return {host: found[name] for host, found in values.items() if found}

    def find_cluster(self) -> dict[str, Any]:
        """Return the options of the connection and of the login."""
        given = controller_connection(self._read("vault_assess_vault") or {}, environment=not self._is_in_kit)
        if not isinstance(given, dict):
            raise ConfigError("vault_assess_vault must be a dictionary with the options of the Vault modules.")
        selection = list(map(self._read, VARIABLES))
        if not self._is_in_kit:
            return {**given, **pod_route(given, *selection)}
        names = (discovery.KIT_CONNECTION, *discovery.KIT_LOGINS, *discovery.CLIENT_VARIABLES)
        kit = {name: self._read(name) for name in names}
        # Without the short form, a lost StatefulSet is a result of the assessment, which still reads the stores.
        try:
            given.update(pod_route({**kit[discovery.KIT_CONNECTION], **given}, *selection))
        except KubectlError:
            if self._read(SHORT):
                raise
        addresses = list(self._read_from_nodes("vault_api_addr").values())
        return discovery.connect_from_kit(given, kit, addresses, os.environ)

    def find_backup(self, vault: Mapping[str, Any], directory: Path | None) -> Backup:
        """Return the stores and their objective. In check mode, there is no `directory` to write to."""
        # In a kit, tasks/kit_store.yml has already applied vault_store.
        given = [] if self._is_in_kit else self.read_stores("vault_store")
        if not given and (of_recovery := self.read_stores(*_RECOVERY_STORES)):
            return Backup(of_recovery, self._read("vault_recovery_rpo"))
        inspections = self._read_from_nodes("__assess_agent")
        hosts = [Host(name, {}, result["host"]) for name, result in inspections.items() if "host" in result]
        installed = Backup(given) if given else discovery.read_agents(hosts, directory)
        path, kit = self._find_kit(vault)
        if not kit:
            return installed
        if not installed.stores:
            return self._read_kit_directory(path, kit)
        return self._take_keys_of_kit(installed, path, kit)

    def list_manual_steps(self, vault: Mapping[str, Any]) -> list[str]:
        """Return the steps that a takeover would leave to a person, or [] without a readable kit."""
        with suppress(FileError):
            if path := find_kit(self._variables["ansible_inventory_sources"]):
                kit: Mapping[str, Any] = read_kit_without_secrets(path)
            else:
                path, kit = self._find_kit(vault)
            return list(iter_manual_steps(kit, read_servers(path))) if kit else []
        return []

    def _find_kit(self, vault: Mapping[str, Any]) -> tuple[Path, Mapping[str, Any]]:
        """Return the kit that protect_vault has written here, and its public variables if it is that of the cluster."""
        path = Path(controller_path(self._read("vault_kit_directory") or "vault-kit"))
        cluster_id = read_cluster_id({**read_options(os.environ), **vault}) if path.is_dir() else None
        with suppress(FileError):
            return path, read_kit_without_secrets(path, cluster_id) if cluster_id else {}
        return path, {}

    def _take_keys_of_kit(self, installed: Backup, path: Path, locked: Mapping[str, Any]) -> Backup:
        """A lost cluster takes the agents' keys with it. A kit without a key of its own has a copy of theirs."""
        untested = [store.label for store in installed.stores if store.find_in(list_own_keys(locked))]
        if not untested or not (password := self._ask_password(path, ". Leave it empty to skip the test of that key")):
            return installed._replace(untested=untested)
        kit = read_kit(path, VaultCipher(self._templar, password))["variables"]
        return Backup([store.merge(recall_kit_key(kit, store)) for store in installed.stores], installed.rpo)

    def _ask_password(self, path: Path, hint: str = "") -> str:
        question = f"Password of the recovery kit {path}, which has the store's key{hint}"
        return str(self._read("vault_kit_password") or ask(question, True) or "")

    def _read_kit_directory(self, path: Path, kit: Mapping[str, Any]) -> Backup:
        if not self._read("vault_kit_password") and (found := self._open_without_password(kit)):
            return Backup(found, kit.get("vault_recovery_rpo"), [store.label for store in list_own_keys(kit)])
        password = self._ask_password(path)
        if not password:
            raise ConfigError(
                f"The key of the store is in the recovery kit {path}, which needs its password. Set vault_kit_password "
                "or vault_store_credentials, or export your own key for the store, such as AWS_ACCESS_KEY_ID."
            )
        kit = read_kit(path, VaultCipher(self._templar, password))["variables"]
        return Backup(read_given(kit.get(STORES), STORES, controller=False), kit.get("vault_recovery_rpo"))

    def _open_without_password(self, kit: Mapping[str, Any]) -> list[StoreSpec]:
        locked = read_given(kit.get(STORES), STORES, controller=False)
        found = discovery.replace_keys(locked, self._read("vault_store_credentials"), os.environ)
        if found and found != locked:
            text = (
                "Without vault_kit_password, the assessment uses your own access to the store. It does not test the "
                "kit's key, and cannot read an archived log."
            )
            run_state.report(Note(text))
        return found
