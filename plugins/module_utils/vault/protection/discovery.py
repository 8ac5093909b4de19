# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find for assess_vault the address, the login and the stores that protect_vault has left in a kit or on a host."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import new_file
from ...base.disk.paths import make_directory
from ...base.hiding.secret_values import clean_secrets
from ...settings.declaration import Options
from ...vault_api.environment import list_set, read_option
from ...vault_api.login import auth
from ...vault_api.login.own_token import TOKEN_OPTIONS, is_shell_elsewhere, read_cluster_id, require_own_token
from ...vault_api.own_objects import RECOVERY, SNAPSHOT
from ..kit.store_access import find_exported_key
from ..stores.credentials import CREDENTIALS
from ..stores.spec import StoreSpec
from .destinations import storage
from .nodes import Host
from .observation import LOGINS

KIT_CONNECTION = "vault_secrets_vault"
"""Every kit has the address and the CA of its cluster in this variable."""
KIT_LOGINS = ("vault_protect_spare_auth", LOGINS[SNAPSHOT], LOGINS[RECOVERY])
CLIENT_VARIABLES = ("vault_client_addr", "vault_recovery_clients")
_LOGIN_OPTIONS = ("auth_method", *TOKEN_OPTIONS)


class Backup(NamedTuple):
    """The stores of a backup, and its objective as a duration.

    Attributes:
        untested: the labels of the stores for which the kit has another key than the one in `stores`.
    """

    stores: Sequence[StoreSpec] = ()
    rpo: Any = None
    untested: Sequence[str] = ()


def get_clients_address(variables: Mapping[str, Any]) -> str:
    """Return the address in CLIENT_VARIABLES, or "". It belongs to the cluster even while it is down."""
    return str(variables.get("vault_client_addr") or (variables.get("vault_recovery_clients") or {}).get("url") or "")


def connect_from_kit(
    given: Options, kit: Mapping[str, Any], addresses: Sequence[str], environ: Mapping[str, str]
) -> Options:
    """Return the options of the connection and of the login. Raises VaultConfigError.

    Args:
        given: the user's options, which win.
        kit: the variables of the kit.
        addresses: the API addresses of the kit's nodes. Some of them may have been replaced.
    """
    connection = {**kit[KIT_CONNECTION], **given}
    urls = list(dict.fromkeys([connection["url"], *addresses]))
    if not given.get("url") and not connection.get("kubernetes"):
        serving = next((url for url in urls if read_cluster_id({**connection, "url": url}) is not None), None)
        if not serving and read_option(environ, "url"):
            # That may be another cluster, which must not get the kit's logins.
            return given
        connection["url"] = serving or connection["url"]
    urls.append(get_clients_address(kit))
    if any(map(given.get, _LOGIN_OPTIONS)):
        if not given.get("url"):
            require_own_token(connection, urls, environ)
        return connection
    is_elsewhere = not given.get("url") and is_shell_elsewhere(connection, urls, environ)
    return {**_choose_login(kit, environ, may_use_shell=not is_elsewhere), **connection}


def _choose_login(kit: Mapping[str, Any], environ: Mapping[str, str], *, may_use_shell: bool) -> Options:
    if may_use_shell and list_set(environ, ["TOKEN"]):
        return {}
    spare, of_pods, of_recovery = map(kit.get, KIT_LOGINS)
    if of_backup := spare or of_pods:
        return dict(of_backup)
    # The recovery login cannot read today's keys, so the token in ~/.vault-token probably sees more.
    return {} if may_use_shell and auth.find_token({}, environ) else dict(of_recovery or {})


def read_agents(hosts: Sequence[Host], directory: Path | None) -> Backup:
    """Return the backup of the installed agents. Copy the CA files of its stores to `directory`. Raises FileError."""
    stores: list[StoreSpec] = []
    rpo = None
    for host in hosts:
        rpo = rpo or host.agent.objective.seconds
        for installed in host.agent.destinations:
            if not installed.find_in(stores):
                stores.append(_for_controller(host, installed, directory))
    stores.sort(key=lambda store: store.is_directory)
    return Backup(stores, rpo)


def _for_controller(host: Host, installed: StoreSpec, directory: Path | None) -> StoreSpec:
    (store,) = host.describe_for_controller([installed])
    certificates = host.facts["files"].get(installed.get("ca_cert", ""))
    if not (certificates and directory):
        return store
    make_directory(directory)
    path = directory / f"vault-assessment-{storage.get_short_name(store)}-ca.pem"
    with new_file(path) as file:
        file.write(base64.b64decode(certificates["content"]))
    return store.merge({"ca_cert": str(path)})


def replace_keys(locked: Sequence[StoreSpec], given: object, environ: Mapping[str, str]) -> list[StoreSpec]:
    """Return the stores of a kit with the user's own keys, or [] if one of them needs the kit's.

    Args:
        locked: the stores with None for each secret.
        given: vault_store_credentials.
    """
    stores = []
    for store in locked:
        key: Options | None
        if store.keys().isdisjoint(CREDENTIALS) or given == "role":
            key = {}
        elif isinstance(given, Mapping):
            key = clean_secrets(given)
        else:
            key = find_exported_key(store, environ)
        if key is None:
            return []
        hidden = [name for name, value in store.items() if _is_hidden(value)]
        stores.append(store.without([*CREDENTIALS, *hidden]) | key)
    return stores


def _is_hidden(value: Any) -> bool:
    return any(map(_is_hidden, value.values())) if isinstance(value, Mapping) else value is None
