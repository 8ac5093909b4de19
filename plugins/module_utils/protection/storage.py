# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare and merge the options of stores, and describe them for the nodes and for the kit."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from ..agent.config import use_agent_proxies
from ..base.errors import ProtectionError
from ..stores.credentials import CREDENTIALS, has_credentials
from ..stores.options import BACKUP_OPTIONS
from ..stores.s3_client import format_label

Options = dict[str, Any]

LOG_KEY = "log_key"
_HIDDEN_FROM_SERVICE = r"/(home|root|tmp|var/tmp|run/user)(/|$)"
_RECOVERY_IGNORES = {*BACKUP_OPTIONS, "max_mib_per_second", "object_lock_mode", "object_lock_days", "age_identity"}


def get_label(store: Mapping[str, Any]) -> str:
    """Return the place of a store, without its server."""
    if store["type"] == "filesystem":
        return os.path.normpath(str(store["path"]))
    scheme = {"gcs": "gs", "azure": "az"}.get(store["type"], "s3")
    return scheme + format_label({**store, "bucket": store.get("bucket") or store.get("container")})[2:]


def find_same(store: Mapping[str, Any], others: Sequence[Options]) -> Optional[Options]:
    """Return the first of the others that is this store. Credentials never go to another server than their own."""
    for other in others:
        endpoint = other.get("endpoint_url")
        if get_label(other) == get_label(store) and store.get("endpoint_url", endpoint) == endpoint:
            return other
    return None


def merge(known: Mapping[str, Any], given: Mapping[str, Any]) -> Options:
    """Return the given options over the known ones. New credentials replace all known credentials."""
    replaced = CREDENTIALS if has_credentials(given) else ()
    return {**{name: value for name, value in known.items() if name not in replaced}, **given}


def needs_optional_packages(store: Mapping[str, Any]) -> bool:
    """Return whether an agent needs the packages of optional.lock for this store."""
    return store["type"] in ("gcs", "azure") or any(name.startswith("age_") for name in store)


def check_directory(store: Mapping[str, Any]) -> None:
    """Raise ProtectionError unless the agent can use this path."""
    if not os.path.isabs(store["path"]) or re.match(_HIDDEN_FROM_SERVICE, store["path"]):
        raise ProtectionError(
            f"Cannot use {store['path']} as a store: it is a directory on the nodes, and must be an absolute path "
            "outside of /home, /root, /tmp and /var/tmp, which the agent cannot see. Use a path such as /mnt/backups."
        )


def for_agent(store: Mapping[str, Any], credentials: dict[str, str]) -> Options:
    """Return the options for an agent's configuration, and add their secrets to `credentials`."""
    # A profile is one of the controller, and the private key must not be where the snapshots are made.
    options = {name: value for name, value in store.items() if name not in ("profile", "age_identity")}
    for option in (name for name in (*CREDENTIALS, LOG_KEY) if options.get(name)):
        name = f"{get_short_name(store)}-{option.replace('_', '-')}"
        options[f"{option}_credential"], credentials[name] = name, options.pop(option)
    return options


def select_log_key(destination: Mapping[str, Any]) -> Options:
    """Return the option that gives an agent the key of the log archive, or {}."""
    return {name: destination[name] for name in (LOG_KEY, f"{LOG_KEY}_credential") if destination.get(name)}


def get_short_name(store: Mapping[str, Any]) -> str:
    """Return a stable name for the files of a store on a host."""
    return f"store-{hashlib.sha256(get_label(store).encode()).hexdigest()[:8]}"


def for_controller(store: Mapping[str, Any]) -> Options:
    """Return a host's destination without the options that refer to files of that host."""
    skipped = ("profile", *(() if os.path.exists(store.get("ca_cert") or "") else ("ca_cert",)))
    return {name: value for name, value in store.items() if name not in skipped and not name.endswith("_credential")}


def for_recovery(store: Mapping[str, Any]) -> Options:
    """Return the options with which a recovery reads a store."""
    return {name: value for name, value in store.items() if name == "type" or name not in _RECOVERY_IGNORES}


def choose_heartbeat_proxy(url: str, stores: Sequence[Options], *, is_agent: bool) -> Options:
    """Return the option with which a heartbeat URL from the prompt uses the proxy of the first store, or {}."""
    store = dict(stores[0])
    if is_agent:
        use_agent_proxies(store)
    proxy = (store.get("proxies") or {}).get("https", "")
    is_supported = url.startswith("https://") and proxy.startswith("http://") and "@" not in proxy
    return {"proxy": proxy} if is_supported else {}
