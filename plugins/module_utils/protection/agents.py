# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the variables of the roles. The user's variables come first, and then the settings of an installed agent."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ..backup.objective import Objective
from ..base.errors import ProtectionError
from ..kit.content import read_certificates
from ..node.agent_jobs import ADDED_STORES, SECRET_ID, SPARE_SECRET_ID
from ..stores.credentials import CREDENTIALS, drop_credentials
from ..stores.options import parse_stores
from ..vault.own_objects import AUTH_MOUNT, CANARY, RECOVERY, SNAPSHOT, get_policy_name, get_role_path
from . import agent_settings, restore_test_settings, storage
from .access import Login
from .host import list_credentials
from .nodes import Host
from .storage import Options

CA_FILE = "/etc/custodes/vault-ca.pem"
KEPT = ("heartbeat", "only_on_leader", "max_key_loss_percent", "seal_key_id", "recovery_role", "state_directory")
"""Options of an installed agent that stay. Each has a variable of the same name."""
_OWN_ACCESS = ("admin", "policy", "approle", "approle_mount")
VARIABLES = (
    *agent_settings.VARIABLES,
    *restore_test_settings.DEFAULTS,
    *("ansible_host", "vault_snapshot_requirements", "vault_snapshot_wheels"),
)
"""The variables of a host that protect_vault reads."""
_INHERITED = (*KEPT, "destinations", "metrics_file", "raft_log")
HEARTBEAT_URL = "heartbeat-url"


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
        chosen = parse_stores(host.variables["vault_snapshot_destinations"], "vault_snapshot_destinations")
        return [_add_log_key(store, storage.find_same(store, list_installed(host)) or {}) for store in chosen]
    return [store for store in list_installed(host) if storage.get_label(store) not in host.facts["added_stores"]]


def _add_log_key(destination: Options, source: Options) -> Options:
    """The inventory does not have the key that protect_vault has generated."""
    return destination if storage.select_log_key(destination) else {**destination, **storage.select_log_key(source)}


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
    kept = {key: one for key, one in installed.items() if key.removesuffix("_credential") not in CREDENTIALS}
    return {**kept, **options}


def inherit(host: Host, others: Sequence[Host]) -> Host:
    """Give a host without an agent the stores and the heartbeat of another host's agent, but not its login."""
    models = [other.facts for other in others if other.facts["configs"]["snapshot"]]
    if host.facts["configs"]["snapshot"] or not models:
        return host
    model = models[0]
    config = {name: value for name, value in model["configs"]["snapshot"].items() if name in _INHERITED}
    shared = {name: secret for name, secret in model["credentials"].items() if name != SECRET_ID}
    facts = host.facts.copy()
    facts["configs"] = {**facts["configs"], "snapshot": config}
    facts["credentials"] = {**shared, **facts["credentials"]}
    facts["added_stores"] = model["added_stores"]
    return replace(host, facts=facts)


def get_heartbeat(host: Host) -> Options:
    """Return the heartbeat that the user has set, or else that of the installed agent."""
    installed = host.facts["configs"]["snapshot"].get("heartbeat")
    return dict(host.variables.get("vault_snapshot_heartbeat", installed) or {})


def _list_kept(host: Host) -> Options:
    """Return the variables that keep the settings of an installed agent, without their prefix."""
    config = host.facts["configs"]["snapshot"]
    values = {name: config[name] for name in KEPT if config.get(name) not in (None, "")}
    if config:
        values["metrics_directory"] = str(config.get("metrics_file") or "").rpartition("/")[0]
    if days := (config.get("raft_log") or {}).get("keep_days"):
        values["log_keep_days"] = days
    return values


def _has_login(vault: Options) -> bool:
    return "role_id" in vault or vault.get("auth_method", "approle") != "approle"


def _add_credentials(values: Options, own: Options, secrets: Mapping[str, str]) -> Options:
    """Return the variables with their prefix, and with the credentials that they refer to."""
    referring = [values.get(name) for name in ("vault", "destinations", "heartbeat")]
    used = {*list_credentials(referring), *own.get("credentials", ())}
    credentials = {name: secrets[name] for name in sorted(used) if name in secrets}
    return {agent_settings.PREFIX + name: value for name, value in {**values, "credentials": credentials}.items()}


def keep_protection(host: Host) -> Options:
    """Return the variables of a run of the role vault_snapshot. What protect_vault has set stays, unless one is set."""
    config = host.facts["configs"]["snapshot"]
    installed = config.get("vault") or {}
    added = [store for store in list_installed(host) if storage.get_label(store) in host.facts["added_stores"]]
    objective = Objective.from_config(config)
    if not (added or objective.log) and installed.get("mount_point") != AUTH_MOUNT:
        return dict(host.variables)
    own, own_stores = _get_own(host, agent_settings.PREFIX), list_own_stores(host)
    vault = own.get("vault") or installed
    if not (_has_login(vault) or own.get("admin")):
        vault = {**installed, **vault}
    destinations = [*own_stores, *(store for store in added if not storage.find_same(store, own_stores))]
    values = {**_list_kept(host), **own, "vault": vault, "destinations": destinations}
    return {"vault_rpo": objective.seconds, **host.variables, **_add_credentials(values, own, _get_credentials(host))}


def plan_agent(
    host: Host,
    connection: Options,
    admin: Options | None,
    stores: Sequence[Options],
    *,
    is_node: bool,
    heartbeat_url: str = "",
    spare: Login | None = None,
) -> Options:
    """Return ``variables`` of the role vault_snapshot, and the ``files`` that they refer to.

    Args:
        connection: the options with which the controller reaches this host's node.
        admin: the options with which the controller logs in. With None, an agent keeps its login, or gets `spare`.
        heartbeat_url: the user's answer, or "".
    """
    own, secrets = _get_own(host, agent_settings.PREFIX), _get_credentials(host)
    files: dict[str, str] = {}
    values: Options = {"only_on_leader": is_node, **_list_kept(host)}
    if heartbeat_url:
        proxy = storage.choose_heartbeat_proxy(heartbeat_url, stores, is_agent=True)
        values["heartbeat"], secrets[HEARTBEAT_URL] = {"url_credential": HEARTBEAT_URL, **proxy}, heartbeat_url
    if admin is None:
        vault, access = _reuse_login(host, convert_connection(connection, files), spare or {}, secrets)
    else:
        vault, access = _plan_login(host, connection, admin, files)
    destinations = _plan_destinations(host, stores, files, secrets)
    values.update({**access, **own, "vault": vault, "destinations": destinations, "verify": True})
    return {"variables": _add_credentials(values, own, secrets), "files": files}


def _reuse_login(host: Host, connection: Options, spare: Login, secrets: dict[str, str]) -> tuple[Options, Options]:
    """Return the result of `_plan_login` for a run that can create no login. Add the spare one to `secrets`."""
    installed = host.facts["configs"]["snapshot"].get("vault") or {}
    if installed:
        login = {name: value for name, value in installed.items() if name not in ("ca_cert", "tls_server_name")}
        return {**login, **connection}, {}
    login = {**spare, "secret_id_credential": SPARE_SECRET_ID}
    secrets[SPARE_SECRET_ID] = login.pop("secret_id")
    return {**login, **connection}, {"recovery_role": get_role_path(RECOVERY)}


def _plan_login(host: Host, connection: Options, admin: Options, files: dict[str, str]) -> tuple[Options, Options]:
    """Return the agent's connection and login, and the variables that create that login. Add the CA to `files`."""
    own, installed = _get_own(host, agent_settings.PREFIX), host.facts["configs"]["snapshot"].get("vault") or {}
    vault = own.get("vault") or installed
    if not vault or ("vault" not in own and vault.get("mount_point") == AUTH_MOUNT):
        vault = convert_connection(connection, files)
    if own.keys() & set(_OWN_ACCESS):
        # The role manages a policy and an AppRole with the user's names or with its default names.
        if "vault" not in own and vault.get("secret_id_credential") == SECRET_ID:
            vault = {name: value for name, value in vault.items() if name not in ("role_id", "secret_id_credential")}
        return vault, {"admin": admin}
    if _has_login(vault):
        return vault, {}
    if installed.get("role_id") and installed.get("mount_point") != AUTH_MOUNT:
        return {**installed, **vault}, {}
    names = {"policy": get_policy_name(SNAPSHOT), "approle": SNAPSHOT, "approle_mount": AUTH_MOUNT}
    return vault, {"admin": admin, **names, "recovery_role": get_role_path(RECOVERY)}


def convert_connection(connection: Options, files: dict[str, str]) -> Options:
    """Return a connection of the controller as a host uses it. Add its CA to the files of that host."""
    if not connection.get("ca_cert"):
        return dict(connection)
    files[CA_FILE] = read_certificates(Path(connection["ca_cert"])).decode()
    return {**connection, "ca_cert": CA_FILE}


def _plan_destinations(
    host: Host, stores: Sequence[Options], files: dict[str, str], secrets: dict[str, str]
) -> list[Options]:
    """Return the user's own destinations and the stores. Add their files and their secrets to those of the host."""
    destinations, added = list_own_stores(host), []
    may_update = "vault_snapshot_destinations" not in host.variables
    for store in stores:
        same = storage.find_same(store, destinations)
        if same is None:
            installed = storage.find_same(store, list_installed(host)) or {}
            destinations.append(convert_store(store, installed, files, secrets))
            added.append(storage.get_label(store))
        elif may_update and storage.merge(resolve(host, same), store) != resolve(host, same):
            destinations[destinations.index(same)] = convert_store(store, same, files, secrets)
        elif store.get(storage.LOG_KEY):
            keyed = storage.for_agent(drop_credentials(store), secrets)
            destinations[destinations.index(same)] = _add_log_key(same, keyed)
    files[ADDED_STORES] = json.dumps({"format": 1, "stores": added}) + "\n"
    return destinations


def check_extra_variables(planned: Mapping[str, Any], extra: Mapping[str, Any]) -> None:
    """Raise ProtectionError if a variable from -e would hide what protect_vault has to add to it."""
    for name, value in extra.items():
        if value is not None and name in planned:
            is_stores = name.endswith("destinations")
            if (parse_stores(value, name) if is_stores else value) != planned[name]:
                raise ProtectionError(f"protect_vault must add to {name}, which -e prevents. Set it in the inventory.")


def find_test_node(host: Host) -> Options:
    """Return the options of the restored node that the user has chosen for this host."""
    config = host.facts["configs"]["restore-test"]
    installed = {} if "server" in config else config.get("node") or {}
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
