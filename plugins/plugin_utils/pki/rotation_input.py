# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables of the role ca_rotation, and the CA files on the controller."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import CaError
from ...module_utils.net.tls import collect_certificates, find_system_trust_store
from ...module_utils.pki.endpoints import ENDPOINT_SPEC
from ...module_utils.pki.rotation.family import split_pems
from ...module_utils.pki.rotation.roots import read_text, write_text
from ...module_utils.pki.rotation.settings import TRUST_ROLE, HostSettings, PreflightSettings, Settings
from ...module_utils.pki.rotation.state import CONTROLLER, Host, Rotation
from ...module_utils.pki.rotation.vault_cas import VaultCas
from ...module_utils.pki.users import files
from ...module_utils.pki.users.found import Found
from ...module_utils.settings.declaration import Basis, Group
from ...module_utils.settings.parsers import to_bool
from ...module_utils.vault.kit.directory import open_kit
from ...module_utils.vault.kit.location import MARKER
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from ...module_utils.vault_api.login.refusals import explaining_denials
from ...module_utils.vault_api.mounts.consistency import avoid_standby_reads
from ..ansible_core import match_hosts
from ..door.in_process import validate_options
from ..inputs.admin_login import complete
from ..inputs.paths import operator_path
from ..inputs.variables import Reader, read_set
from ..kit.locked_kit import choose_directory

_ENDPOINTS, _STEP_CA = "ca_rotation_endpoints", "ca_rotation_step_ca"
_ENDPOINTS_SPEC = {_ENDPOINTS: {"type": "list", "elements": "dict", "options": ENDPOINT_SPEC}}
_LOG_CA_FILES = [f"fluent_bit_{output}.ca_file" for output in ("primary", "secondary", "s3")]
_OF_TRUST_ROLE = [f"trust_store_{name}" for name in ("bundles", "java_keystores", "roots", "system", "reload_services")]


class RotationInput:
    """The variables of a task of the role. Each method raises CustodesError and AnsibleError."""

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._templar, self._variables = templar, task_vars
        self._reader = Reader("rotate_root_ca", templar, task_vars, [*_LOG_CA_FILES, *_OF_TRUST_ROLE])

    def _read(self, group: type[Group]) -> Group:
        # The role has the defaults. A variable without a value must not select all hosts, or another CA.
        return group.read(Basis(self._reader.collect(group)), {"hosts": "", "mount": ""})

    def read_rotation(self, *, is_recovery: bool) -> Rotation:
        """Return a rotation that has only its settings and its hosts."""
        settings, preflight = self._read(Settings), self._read(PreflightSettings)
        settings = replace(
            settings,
            old_file=controller_path(settings.old_file),
            new_file=controller_path(settings.new_file),
            directory=controller_path(settings.directory),
            endpoints=validate_options("the rotation", _ENDPOINTS_SPEC, {_ENDPOINTS: settings.endpoints})[_ENDPOINTS],
        )
        self._require_tasks("" if is_recovery else settings.activate_tasks, preflight.reload_pods_tasks)
        needs_step_ca = not all(probe.get("role") for probe in settings.probes)
        if needs_step_ca and {"url", "provisioner", "provisioner_password"} - set(self._reader.get(_STEP_CA) or {}):
            raise CaError(
                "An entry of ca_rotation_probes has no role. No host was changed. Add the Vault role, or set url, "
                f"provisioner and provisioner_password in {_STEP_CA}."
            )
        is_for_pods = preflight.hosts == "none"
        hosts = [] if is_for_pods else match_hosts(self._templar, preflight.hosts)
        if not hosts and not (is_for_pods and self._reader.is_set("ca_rotation_configmaps")):
            raise CaError(
                f"No host in the inventory matches ca_rotation_hosts ({preflight.hosts}). No host was changed. Correct "
                "the pattern. The value none is only for pods, and needs ca_rotation_configmaps. To change only the "
                "issuers in Vault, use the module ca_issuer."
            )
        if is_for_pods and not settings.endpoints:
            raise CaError("Pods are not searched. Nothing was changed. List their servers in ca_rotation_endpoints.")
        return Rotation(is_recovery, settings, hosts)

    def _require_tasks(self, *names: str) -> None:
        paths = [operator_path(name, "tasks", variables=self._variables) for name in names]
        if missing := [path for path in paths if Path(path).is_absolute() and not Path(path).is_file()]:
            raise CaError(
                f"Cannot find the task files {', '.join(missing)} on the controller. Nothing was changed. Correct the "
                "paths."
            )

    def read_host(self) -> HostSettings:
        """Return the settings of the task's host."""
        own = self._read(HostSettings)
        self._require_tasks(own.reissue_tasks)
        has_own_role = own.trust_role != TRUST_ROLE
        stores = [*self._list_entries("trust_store_bundles"), *self._list_entries("trust_store_java_keystores")]
        managed_paths = [str(store["path"]) for store in stores if store.get("path")]
        roots = self._list_entries("trust_store_roots")
        system = self._reader.get("trust_store_system")
        return replace(
            own,
            has_renewal=bool(own.reissue_tasks or own.reissue_services),
            has_own_role=has_own_role,
            manages_system=has_own_role or system is None or to_bool(system),
            managed_paths=[*managed_paths, own.bundle] if has_own_role else managed_paths,
            root_names={pem: str(root.get("name")) for root in roots for pem in split_pems(str(root.get("content")))},
            sources=list(self._iter_log_sources()),
        )

    def _list_entries(self, name: str) -> list[dict[str, Any]]:
        """The role trust_store reports an invalid entry."""
        return [entry for entry in self._reader.get(name) or () if isinstance(entry, dict)]

    def _iter_log_sources(self) -> Iterator[str]:
        for name in _LOG_CA_FILES:
            # The output may refer to a secret that this run does not have.
            with suppress(AnsibleError):
                if path := self._reader.get(name):
                    yield operator_path(str(Path(path).expanduser()), "files", variables=self._variables)

    def read_login(self) -> dict[str, Any]:
        """Return the connection to Vault: that of the variables, or else of the kit, or else of the environment."""
        controller = self._variables["hostvars"]["localhost"]
        options = read_set(controller, ["ca_rotation_vault"]).get("ca_rotation_vault") or self._reader.get(
            "ca_rotation_vault"
        )
        if not options and "vault_kit_url" in self._variables:
            # The kit's value refers to hostvars, which only the variables of a task have.
            options = self._reader.get("vault_secrets_vault")
        typed = (controller.get("__vault_token") or {}).get("user_input")
        return complete(
            auth.with_token(operator_path(options or {}, variables=self._variables), typed), "ca_rotation_vault"
        )

    def locate_kit(self) -> Path:
        """Return the directory of the recovery kit, which may not exist."""
        return Path(controller_path(choose_directory(self._variables)))


def describe_controller(rotation: Rotation, kit: Path, sources: Sequence[str]) -> Host:
    """Return the CA files of the kit, and those from which the playbooks of the collection take their CAs."""
    found = Found(real_paths={path: os.path.realpath(path) for path in sources if path})
    ours = _list_kit_files(kit)
    # A resumed run reads a single root from each of these.
    inputs = [os.path.realpath(path) for path in (rotation.settings.old_file, rotation.settings.new_file) if path]
    system = os.path.realpath(str(find_system_trust_store()))
    for path in dict.fromkeys([*ours, *found.real_paths.values()]):
        with suppress(OSError):
            file = files.describe(path, files.read_bytes(path, files.MAX_NAMED_BYTES))
            if file and path != system:
                file.is_ours = path in ours
                file.is_appendable &= path not in inputs
                found.files.append(file)
    return Host(CONTROLLER, HostSettings(), found)


def _list_kit_files(kit: Path) -> list[str]:
    existing = open_kit(kit, None) if (kit / MARKER).exists() else None
    names = existing.marker["files"] if existing else ()
    return [os.path.realpath(kit / name) for name in names if name.endswith(".pem")]


@contextmanager
def logging_in(options: Mapping[str, Any], rotation: Rotation) -> Iterator[VaultCas]:
    """Open Vault. If the operator trusts the old root for it, the new root counts too, because Vault may be renewed."""
    old, new = (split_pems(read_text(rotation.locate(f"{name}.pem"))) for name in ("old", "new"))
    trusted = collect_certificates(options["ca_cert"] or str(find_system_trust_store()))
    if set(old).intersection(split_pems(trusted)):
        write_text(rotation.locate("vault-ca.pem"), "".join([trusted, *new]))
        options = {**options, "ca_cert": str(rotation.locate("vault-ca.pem"))}
    client = VaultClient(Connection.from_options(options))
    auth.authenticate(client, options, os.environ)
    try:
        with explaining_denials(client):
            yield VaultCas(avoid_standby_reads(client))
    finally:
        client.logout()
