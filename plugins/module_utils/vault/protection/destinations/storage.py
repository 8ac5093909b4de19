# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe a store for its users: an agent, the controller and a recovery."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ....services.config import CREDENTIAL_SUFFIX, use_agent_proxies
from ....settings.declaration import Options
from ...kit.content import read_certificates
from ...snapshot.authentication import KEY_OPTION
from ...stores.credentials import CREDENTIALS
from ...stores.options import BACKUP_OPTIONS
from ...stores.spec import StoreSpec
from ..host import list_credentials

HEARTBEAT_URL = "heartbeat-url"
"""The credential with a heartbeat URL from the prompt or from the kit."""
HEARTBEAT_CA_FILE = "heartbeat-ca.pem"
_KEY_OPTIONS = (KEY_OPTION, KEY_OPTION + CREDENTIAL_SUFFIX)
_RECOVERY_IGNORES = {*BACKUP_OPTIONS, "max_mib_per_second", "object_lock_mode", "object_lock_days", "age_identity"}


@dataclass(repr=False)
class Attachments:
    """The secrets and the CA files that the configuration of an agent refers to.

    Attributes:
        directory: where the agent finds the files.
        prefix: begins the names of the secrets of stores.
    """

    directory: str = "/etc/custodes"
    prefix: str = ""
    secrets: dict[str, str] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)

    def add_ca(self, name: str, source: str) -> str:
        """Add the certificates of a file on the controller, and return their path for the agent. Raises FileError."""
        path = f"{self.directory}/{name}"
        self.files[path] = read_certificates(Path(source)).decode()
        return path

    def add_connection(self, connection: Options) -> Options:
        """Return a connection to Vault as a host uses it. Raises FileError."""
        if not connection.get("ca_cert"):
            return connection
        return connection | {"ca_cert": self.add_ca("vault-ca.pem", connection["ca_cert"])}

    def add_store(self, store: StoreSpec) -> StoreSpec:
        """Return a store of the controller as a destination of an agent. Raises FileError."""
        # A profile is one of the controller, and the private key must not be where the snapshots are made.
        options = dict(store.without(("profile", "age_identity")))
        for option in (*CREDENTIALS, KEY_OPTION):
            if options.get(option):
                name = self.prefix + name_secret(store, option)
                self.secrets[name] = options.pop(option)
                options[option + CREDENTIAL_SUFFIX] = name
        if options.get("ca_cert"):
            options["ca_cert"] = self.add_ca(f"{get_short_name(store)}-ca.pem", options["ca_cert"])
        return StoreSpec(options)

    def add_key(self, destination: StoreSpec, store: StoreSpec) -> StoreSpec:
        """Return a destination of the user with the key of this store, because the kit knows no other."""
        name = self.prefix + name_secret(store, KEY_OPTION)
        self.secrets[name] = store[KEY_OPTION]
        return destination.without(_KEY_OPTIONS).merge({KEY_OPTION + CREDENTIAL_SUFFIX: name})

    def add_heartbeat(self, url: str, stores: Sequence[StoreSpec], certificates: str = "") -> Options:
        """Return the agent's options for a heartbeat URL from the prompt."""
        self.secrets[HEARTBEAT_URL] = url
        proxy = choose_heartbeat_proxy(url, stores, is_agent=True)
        return {"url_credential": HEARTBEAT_URL} | proxy | self.add_heartbeat_ca(certificates)

    def add_heartbeat_ca(self, certificates: str) -> Options:
        """Add the CA of that URL if it has one, and return the agent's option for it."""
        if not certificates:
            return {}
        path = f"{self.directory}/{HEARTBEAT_CA_FILE}"
        self.files[path] = certificates
        return {"ca_cert": path}

    def select_secrets(self, config: Any, given: Mapping[str, str]) -> dict[str, str]:
        """Return the secrets that a configuration refers to, and all that the user has given."""
        names = sorted(set(list_credentials(config)).union(given))
        return {name: self.secrets[name] for name in names if name in self.secrets}


def resolve(options: Mapping[str, Any], credentials: Mapping[str, str]) -> Options:
    """Return options of an agent with the known credentials in place of their names."""
    resolved = dict(options)
    for option, name in options.items():
        if option.endswith(CREDENTIAL_SUFFIX):
            del resolved[option]
            if name in credentials:
                resolved[option.removesuffix(CREDENTIAL_SUFFIX)] = credentials[name]
    return resolved


def select_log_key(destination: Mapping[str, Any]) -> Options:
    """Return the option that gives an agent the key of its snapshots and its log, or {}."""
    return {name: destination[name] for name in _KEY_OPTIONS if destination.get(name)}


def get_short_name(store: StoreSpec) -> str:
    """Return a stable name for the files of a store on a host."""
    return f"store-{hashlib.sha256(store.label.encode()).hexdigest()[:8]}"


def name_secret(store: StoreSpec, option: str) -> str:
    """Return the name of the credential with an option of a store."""
    return f"{get_short_name(store)}-{option.replace('_', '-')}"


def for_controller(store: StoreSpec) -> StoreSpec:
    """Return a host's destination without the options that refer to files of that host."""
    skipped = [name for name in store if name.endswith(CREDENTIAL_SUFFIX)]
    skipped.append("profile")
    if not os.path.exists(store.get("ca_cert") or ""):
        skipped.append("ca_cert")
    return store.without(skipped)


def for_recovery(store: StoreSpec) -> StoreSpec:
    """Return the options with which a recovery reads a store."""
    return store.without(_RECOVERY_IGNORES - {"type"})


def choose_heartbeat_proxy(url: str, stores: Sequence[StoreSpec], *, is_agent: bool) -> Options:
    """Return the option with which a heartbeat URL from the prompt uses the proxy of the first store, or {}."""
    store = dict(stores[0])
    if is_agent:
        use_agent_proxies(store)
    proxy = (store.get("proxies") or {}).get("https", "")
    is_supported = url.startswith("https://") and proxy.startswith("http://") and "@" not in proxy
    return {"proxy": proxy} if is_supported else {}
