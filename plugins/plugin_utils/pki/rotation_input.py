# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables of the role ca_rotation, and the CA files on the controller."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import fields
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.durations import WHOLE_SECONDS
from ...module_utils.base.errors import CaError
from ...module_utils.net.tls import collect_certificates, find_system_trust_store
from ...module_utils.pki.endpoints import ENDPOINT_SPEC
from ...module_utils.pki.rotation.family import split_pems
from ...module_utils.pki.rotation.roots import read_text, write_text
from ...module_utils.pki.rotation.state import CONTROLLER, Host, HostSettings, Rotation, Settings
from ...module_utils.pki.rotation.vault_cas import VaultCas
from ...module_utils.pki.users import files
from ...module_utils.pki.users.found import Found
from ...module_utils.vault.kit.directory import open_kit
from ...module_utils.vault.kit.location import MARKER
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from ...module_utils.vault_api.login.refusals import explaining_denials
from ...module_utils.vault_api.mounts.consistency import avoid_standby_reads
from ..ansible_core import evaluate, match_hosts
from ..door.in_process import validate_options
from ..inputs.admin_login import complete
from ..inputs.paths import operator_path
from ..kit.locked_kit import choose_directory
from ..values import read_set, read_task_variables

_TRUST_ROLE = "custodes.security_dr.trust_store"
_PATTERNS = {"type": "list", "elements": "str"}
_TYPES: dict[str, dict[str, Any]] = {
    "endpoints": {"type": "list", "elements": "dict", "options": ENDPOINT_SPEC},
    "probes": {"type": "list", "elements": "dict"},
    "wait": {"type": WHOLE_SECONDS},
    "configmap_delay": {"type": WHOLE_SECONDS},
    "replace_intermediates": {"type": "bool"},
    **dict.fromkeys(("files", "restart", "leave_out", "retire_without", "directories", "reissue_services"), _PATTERNS),
}
_LOG_OUTPUTS = ("fluent_bit_primary", "fluent_bit_secondary", "fluent_bit_s3")


class RotationInput:
    """The variables of a task of the role. Each method raises CustodesError and AnsibleError."""

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._templar, self._variables = templar, task_vars

    def read(self, *names: str) -> dict[str, Any]:
        """Return variables of the role by their names without the prefix, in their types."""
        spec = {f"ca_rotation_{name}": _TYPES.get(name, {"type": "str"}) for name in names}
        given = read_task_variables(self._templar, self._variables, spec)
        options = validate_options("the rotation", spec, {name: one for name, one in given.items() if one != ""})
        empty = {name: [] if _TYPES.get(name, {}).get("type") == "list" else "" for name in names}
        return {name: empty[name] if (one := options[f"ca_rotation_{name}"]) is None else one for name in names}

    def _get(self, expression: str) -> Any:
        return evaluate(self._templar, expression)

    def read_rotation(self, *, is_recovery: bool) -> Rotation:
        """Return a rotation that has only its settings and its hosts."""
        values = self.read(*(field.name for field in fields(Settings)))
        values.update({name: controller_path(values[name]) for name in ("old_file", "new_file", "directory")})
        others = self.read("hosts", "reload_pods_tasks", "configmap_delay")
        self._require_tasks("" if is_recovery else values["activate_tasks"], others["reload_pods_tasks"])
        has_step_ca = {"url", "provisioner", "provisioner_password"} <= set(self._get("ca_rotation_step_ca | list"))
        if not has_step_ca and not all(probe.get("role") for probe in values["probes"]):
            raise CaError(
                "An entry of ca_rotation_probes has no role. No host was changed. Add the Vault role, or set url, "
                "provisioner and provisioner_password in ca_rotation_step_ca."
            )
        is_for_pods = others["hosts"] == "none"
        hosts = [] if is_for_pods else match_hosts(self._templar, others["hosts"])
        if not hosts and not (is_for_pods and self._get("ca_rotation_configmaps | length")):
            raise CaError(
                f"No host in the inventory matches ca_rotation_hosts ({others['hosts']}). No host was changed. Correct "
                "the pattern. If only pods trust the root, set ca_rotation_hosts to none and set "
                "ca_rotation_configmaps."
            )
        if is_for_pods and not values["endpoints"]:
            raise CaError("Pods are not searched. Nothing was changed. List their servers in ca_rotation_endpoints.")
        return Rotation(is_recovery, Settings(**values), hosts)

    def _require_tasks(self, *names: str) -> None:
        paths = [operator_path(name, "tasks", variables=self._variables) for name in names]
        if missing := [path for path in paths if Path(path).is_absolute() and not Path(path).is_file()]:
            raise CaError(
                f"Cannot find the task files {', '.join(missing)} on the controller. Nothing was changed. Correct the "
                "paths."
            )

    def read_host(self) -> HostSettings:
        """Return the settings of the task's host."""
        own = self.read("reissue_tasks", "reissue_services", "trust_role", "bundle", "files", "restart", "leave_out")
        self._require_tasks(own["reissue_tasks"])
        has_own_role = own["trust_role"] != _TRUST_ROLE
        stores = self._get("trust_store_bundles | default([]) + trust_store_java_keystores | default([])")
        managed_paths = [str(store["path"]) for store in stores if isinstance(store, dict) and store.get("path")]
        roots = [root for root in self._get("trust_store_roots | default([])") if isinstance(root, dict)]
        return HostSettings(
            has_renewal=bool(own["reissue_tasks"] or own["reissue_services"]),
            has_own_role=has_own_role,
            manages_system=has_own_role or self._get("trust_store_system | default(true) | bool"),
            bundle=own["bundle"],
            managed_paths=[*managed_paths, own["bundle"]] if has_own_role else managed_paths,
            reload_services=list(self._get("trust_store_reload_services | default([])")),
            reissue_tasks=own["reissue_tasks"],
            reissue_services=own["reissue_services"],
            root_names={pem: str(root.get("name")) for root in roots for pem in split_pems(str(root.get("content")))},
            sources=list(self._iter_log_sources()),
            files=own["files"],
            restart=own["restart"],
            leave_out=own["leave_out"],
        )

    def _iter_log_sources(self) -> Iterator[str]:
        for output in _LOG_OUTPUTS:
            # The output may refer to a secret that this run does not have.
            with suppress(AnsibleError):
                if path := self._get(f"({output} | default({{}})).ca_file | default('')"):
                    yield operator_path(str(Path(path).expanduser()), "files", variables=self._variables)

    def read_login(self) -> dict[str, Any]:
        """Return the connection to Vault: that of the variables, or else of the kit, or else of the environment."""
        controller = self._variables["hostvars"]["localhost"]

        def read_own(name: str) -> Any:
            return read_task_variables(self._templar, self._variables, [name]).get(name)

        options = read_set(controller, ["ca_rotation_vault"]).get("ca_rotation_vault") or read_own("ca_rotation_vault")
        if not options and "vault_kit_url" in self._variables:
            # The kit's value refers to hostvars, which only the variables of a task have.
            options = read_own("vault_secrets_vault")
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
