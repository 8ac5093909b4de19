# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Enable a secrets mount again, with its old settings."""

from __future__ import annotations

import time
from typing import Any

from ....base.errors import SecretsError, VaultApiError
from ..secrets_objects import KV1, KV2, Cluster, Collection, State
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome

_SETTINGS = {
    KV1: (),
    KV2: ("config",),
    "transit": ("config/keys",),
    # The URLs can be templates that need the address of the cluster.
    "pki": ("config/cluster", "config/urls", "config/crl", "config/auto-tidy"),
    "ssh": (),
}
"""The paths of the settings in a mount, by its engine. Other engines would return empty, so they do not return."""
_CONTENT = {KV1: "", KV2: "metadata/", "transit": "keys", "pki": "issuers", "ssh": "roles"}
_FIELDS = ("type", "description", "options", "local", "seal_wrap", "external_entropy_access", "plugin_version")
_READY_SECONDS = 30.0


def describe_mount(key: str, mount: State) -> Collection | None:
    """Return a secrets mount from `Cluster.read_mounts`, with its engine as the kind, or None for another mount."""
    engine = mount["type"]
    if engine in ("kv", "generic"):
        engine = KV2 if (mount["options"] or {}).get("version") == "2" else KV1
    if not key.startswith("sys/mounts/") or engine not in _SETTINGS:
        return None
    return Collection(engine, f"{key.removeprefix('sys/mounts/')}/", mount["uuid"], mount["type"])


def get_key(mount: Collection) -> str:
    """Return the path by which an operator selects a mount."""
    return f"sys/mounts/{mount.path.rstrip('/')}"


def find_differing(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> dict[str, Any]:
    """Return the snapshot's settings that differ, by their paths in the mount. Raises VaultError."""
    old = {path: _read_setting(snapshot, source.path + path) for path in _SETTINGS[source.kind]}
    return {path: value for path, value in old.items() if value and value != _read_setting(live, target.path + path)}


def is_empty(live: Cluster, target: Collection) -> bool:
    """Return whether nothing uses the settings of a mount yet. Raises VaultError."""
    return not live.list_keys(target.path + _CONTENT[target.kind])


def restore(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Outcome:
    """Enable a mount unless it exists, and give an empty one its old settings. Raises CustodesError."""
    key = get_key(target)
    existing = live.read_mounts().get(key)
    if existing is None:
        live.write(key, _describe_request(snapshot, source))
        _wait_until_served(live, target)
    elif (describe_mount(key, existing) or source._replace(kind="")).kind != source.kind:
        raise SecretsError("Another kind of mount has taken its path since the comparison. Run this again.")
    elif not is_empty(live, target):
        return Outcome(UNCHANGED)
    settings = find_differing(snapshot, source, live, target)
    for path, value in settings.items():
        live.write(target.path + path, value)
    if differing := find_differing(snapshot, source, live, target):
        raise SecretsError(f"It is enabled, but reading it back shows a difference in {', '.join(differing)}.")
    return Outcome(UNCHANGED if existing and not settings else RESTORED)


def _describe_request(snapshot: Cluster, source: Collection) -> dict[str, Any]:
    mount = (snapshot.read("sys/mounts") or {})[source.path]
    # The server returns these durations as numbers, but accepts only text.
    config = {name: f"{value}s" if name.endswith("_ttl") else value for name, value in mount["config"].items() if value}
    return {"config": config, **{name: mount[name] for name in _FIELDS if mount.get(name)}}


def _read_setting(cluster: Cluster, path: str) -> dict[str, Any]:
    return {name: value for name, value in (cluster.read(path) or {}).items() if value is not None}


def _wait_until_served(live: Cluster, target: Collection) -> None:
    """A new mount of KV version 2 refuses requests for a moment."""
    deadline = time.monotonic() + _READY_SECONDS
    while target.kind == KV2:
        try:
            live.read(f"{target.path}config")
        except VaultApiError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)
        else:
            return
