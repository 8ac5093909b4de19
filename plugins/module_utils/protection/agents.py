# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the variables of the roles. The user's variables come first, and then the settings of an installed agent."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ..base.errors import ProtectionError
from ..stores.options import parse_stores
from . import storage
from .access import Login
from .host import ADDED_STORES, list_credentials
from .kit_content import read_certificates
from .names import AUTH_MOUNT, CANARY, RECOVERY, SNAPSHOT, get_policy_name, get_role_path
from .nodes import Host
from .storage import Options

CA_FILE = "/etc/custodes/vault-ca.pem"
KEPT = ("heartbeat", "only_on_leader", "max_key_loss_percent", "seal_key_id", "recovery_role", "state_directory")
"""Options of an installed agent that stay. Each has a variable of the same name."""
_OWN_ACCESS = ("admin", "policy", "approle", "approle_mount")
SNAPSHOT_VARIABLES = (*KEPT, *_OWN_ACCESS, "vault", "destinations", "credentials", "metrics_directory", "verify")
VARIABLES = (
    *("vault_api_addr", "vault_product", "ansible_host"),
    *(f"vault_snapshot_{name}" for name in SNAPSHOT_VARIABLES),
    *(f"vault_restore_test_{name}" for name in ("stores", "node", "canaries", "credentials")),
)
"""The variables of a host that protect_vault reads."""


def _get_own(host: Host, role: str) -> Options:
    """Return the variables of a role that the user has set, without their prefix."""
    return {name.removeprefix(role): value for name, value in host.variables.items() if name.startswith(role)}


def _get_credentials(host: Host) -> dict[str, str]:
    return {**host.facts["credentials"], **host.variables.get("vault_snapshot_credentials", {})}


def list_installed(host: Host) -> list[Options]:
    """Return the destinations of the host's agent."""
    return parse_stores(host.facts["configs"]["snapshot"].get("destinations"), "the agent's destinations")


def list_own_stores(host: Host) -> list[Options]:
    """Return the destinations that the user has chosen without vault_store."""
    if "vault_snapshot_destinations" in host.variables:
        return parse_stores(host.variables["vault_snapshot_destinations"], "vault_snapshot_destinations")
    return [store for store in list_installed(host) if storage.get_label(store) not in host.facts["added_stores"]]


def list_current_stores(host: Host) -> list[Options]:
    """Return the destinations from the last vault_store, and the user's own."""
    added = [store for store in list_installed(host) if storage.get_label(store) in host.facts["added_stores"]]
    return [*added, *list_own_stores(host)]


def resolve(host: Host, store: Options) -> Options:
    """Return a destination of a host with its credentials in place of their names."""
    credentials = _get_credentials(host)
    named = {key.removesuffix("_credential"): name for key, name in store.items() if key.endswith("_credential")}
    plain = {key: value for key, value in store.items() if not key.endswith("_credential")}
    return {**plain, **{key: credentials[name] for key, name in named.items() if name in credentials}}


def convert_store(store: Options, installed: Options, files: dict[str, str], secrets: dict[str, str]) -> Options:
    """Return a store of the controller as a destination. Add its files and its secrets to those of the host."""
    options = storage.for_agent(store, secrets)
    if options.get("ca_cert"):
        path = f"/etc/custodes/{storage.get_short_name(store)}-ca.pem"
        files[path], options["ca_cert"] = read_certificates(Path(options["ca_cert"])).decode(), path
    kept = {key: one for key, one in installed.items() if key.removesuffix("_credential") not in storage.CREDENTIALS}
    return {**kept, **options}


def plan_agent(host: Host, connection: Options, admin: Options, stores: Sequence[Options], *, is_node: bool) -> Options:
    """Return ``variables`` for the role vault_snapshot, and the ``files`` that they refer to.

    Args:
        connection: the options with which the controller reaches this host's node.
        admin: the options with which the controller logs in.
    """
    own, config = _get_own(host, "vault_snapshot_"), host.facts["configs"]["snapshot"]
    values: Options = {"only_on_leader": is_node}
    values.update({name: config[name] for name in KEPT if config.get(name) not in (None, "")})
    if config:
        values["metrics_directory"] = str(config.get("metrics_file") or "").rpartition("/")[0]
    files: dict[str, str] = {}
    installed = config.get("vault") or {}
    vault = own.get("vault") or installed
    if not vault or ("vault" not in own and vault.get("mount_point") == AUTH_MOUNT):
        vault = dict(connection)
        if vault.get("ca_cert"):
            files[CA_FILE], vault["ca_cert"] = read_certificates(Path(vault["ca_cert"])).decode(), CA_FILE
    has_login = "role_id" in vault or vault.get("auth_method", "approle") != "approle"
    if own.keys() & set(_OWN_ACCESS):
        # The role manages a policy and an AppRole with the user's names or with its default names.
        values["admin"] = admin
        if "vault" not in own and vault.get("secret_id_credential") == "vault-secret-id":
            vault = {name: value for name, value in vault.items() if name not in ("role_id", "secret_id_credential")}
    elif not has_login and installed.get("role_id") and installed.get("mount_point") != AUTH_MOUNT:
        vault = {**installed, **vault}
    elif not has_login:
        values.update(admin=admin, policy=get_policy_name(SNAPSHOT), approle=SNAPSHOT, approle_mount=AUTH_MOUNT)
        values["recovery_role"] = get_role_path(RECOVERY)
    destinations, added, secrets = list_own_stores(host), [], _get_credentials(host)
    for store in stores:
        if (same := storage.find_same(store, destinations)) is None:
            added.append(storage.get_label(store))
            destinations.append(
                convert_store(store, storage.find_same(store, list_installed(host)) or {}, files, secrets)
            )
        elif "destinations" not in own and storage.merge(resolve(host, same), store) != resolve(host, same):
            destinations[destinations.index(same)] = convert_store(store, same, files, secrets)
    files[ADDED_STORES] = json.dumps({"format": 1, "stores": added}) + "\n"
    values.update({**own, "vault": vault, "destinations": destinations, "verify": True})
    used = {*list_credentials([vault, destinations, values.get("heartbeat")]), *own.get("credentials", ())}
    values["credentials"] = {name: secrets[name] for name in sorted(used) if name in secrets}
    return {"variables": {f"vault_snapshot_{name}": value for name, value in values.items()}, "files": files}


def check_extra_variables(planned: Mapping[str, Any], extra: Mapping[str, Any]) -> None:
    """Raise ProtectionError if a variable from -e would hide what protect_vault has to add to it."""
    for name, value in extra.items():
        if value is not None and name in planned:
            is_stores = name.endswith("destinations")
            if (parse_stores(value, name) if is_stores else value) != planned[name]:
                raise ProtectionError(f"protect_vault must add to {name}, which -e prevents. Set it in the inventory.")


def find_test_node(host: Host) -> Options:
    """Return the options of the restored node that the user has chosen for this host."""
    installed = host.facts["configs"]["restore-test"].get("node") or {}
    if installed.get("restored_mount_point") == AUTH_MOUNT:
        installed = {name: value for name, value in installed.items() if not name.startswith("restored_")}
    return dict(host.variables.get("vault_restore_test_node") or installed)


def plan_restore_test(host: Host, node: Options, stores: Sequence[Options], login: Login) -> Options:
    """Return ``variables`` for the role vault_restore_test, and the ``files`` that they refer to."""
    own, config = _get_own(host, "vault_restore_test_"), host.facts["configs"]["restore-test"]
    secrets = {**host.facts["credentials"], **own.get("credentials", {})}
    files: dict[str, str] = {}
    node, canaries = dict(node), config.get("canaries") or [CANARY]
    if "restored_role_id" not in node:
        node.update(restored_mount_point=AUTH_MOUNT, restored_secret_id_credential="restore-secret-id")  # noqa: S106
        node["restored_role_id"], secrets["restore-secret-id"] = login["role_id"], login["secret_id"]
        canaries = [CANARY]
    node["seal_credentials"] = seal = dict(node.get("seal_credentials") or {})
    for option in [name for name in seal if not name.endswith("_credential")]:
        seal[f"{option}_credential"] = name = f"restore-seal-{option.replace('_', '-')}"
        secrets[name] = seal.pop(option)
    if "stores" not in own:
        store_secrets: dict[str, str] = {}
        converted = [convert_store(storage.for_recovery(store), {}, files, store_secrets) for store in stores]
        secrets.update({f"restore-{name}": value for name, value in store_secrets.items()})
        own["stores"] = [
            {key: f"restore-{value}" if key.endswith("_credential") else value for key, value in store.items()}
            for store in converted
        ]
    values = {"canaries": canaries, **own, "node": node}
    used = {*list_credentials([node, own["stores"]]), *own.get("credentials", ())}
    values["credentials"] = {name: secrets[name] for name in sorted(used) if name in secrets}
    return {"variables": {f"vault_restore_test_{name}": value for name, value in values.items()}, "files": files}
