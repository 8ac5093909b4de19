# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Enable a secrets engine or an auth method again."""

from __future__ import annotations

from typing import Any

from ....base.errors import SecretsError, VaultApiError
from ....base.waiting import attempts
from ....report.model import Fix
from ..secrets_objects import KV1, KV2, SETTING, Cluster, Collection, State, describe, describe_mount
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome
from . import aliases

_CONTENT = {KV1: "", KV2: "metadata/", "transit": "keys", "pki": "issuers", "ssh": "roles"}
"""The engines whose keys or values have their own code, and the directory that shows whether one is in use."""
_FIELDS = ("type", "description", "options", "local", "seal_wrap", "external_entropy_access", "plugin_version")
_READY_SECONDS = 30.0


def has_own_code(mount: Collection) -> bool:
    """Return whether a mount has keys or values. Its settings return with it, because those need them."""
    return mount.kind in _CONTENT


def get_key(mount: Collection) -> str:
    """Return the path by which an operator selects a mount."""
    return f"sys/{'' if mount.is_auth else 'mounts/'}{mount.path.rstrip('/')}"


def find_differing(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> dict[str, State]:
    """Return the settings that return with the mount and differ, by their paths in it. Raises VaultError."""
    if not has_own_code(source):
        return {}
    description = snapshot.read_description(source)
    paths = [path for path in description.settings if not description.names_roles(path)]
    old = {path: _read_setting(snapshot, source.path + path) for path in paths}
    return {path: value for path, value in old.items() if value and value != _read_setting(live, target.path + path)}


def is_empty(live: Cluster, target: Collection) -> bool:
    """Return whether nothing uses the settings of a mount with own code yet. Raises VaultError."""
    return not live.list_keys(target.path + _CONTENT[target.kind])


def restore(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Outcome:
    """Enable a mount unless it exists, and give an empty one its old settings. Raises CustodesError."""
    key = get_key(target)
    existing = live.read_mounts().get(key)
    if existing is None:
        live.write(key, _describe_request(snapshot, source))
        _wait_until_served(live, target)
    elif _get_engine(describe_mount(key, existing)) != _get_engine(source):
        raise SecretsError("Another kind of mount has taken its path since the comparison. Run this again.")
    elif not has_own_code(source) or not is_empty(live, target):
        return Outcome(UNCHANGED)
    settings = find_differing(snapshot, source, live, target)
    defaults = [path for path, value in settings.items() if not _write_setting(live, target.path + path, value)]
    if differing := [path for path in find_differing(snapshot, source, live, target) if path not in defaults]:
        raise SecretsError(f"It is enabled, but reading it back shows a difference in {', '.join(differing)}.")
    todo = [f"The server refuses the zeros in {path}, and keeps its defaults there." for path in defaults]
    todo += _compare_options(snapshot, source, live, target) if existing is None else []
    open_point = aliases.find_old_accessor(snapshot, source, live) if source.is_auth else None
    return Outcome(
        UNCHANGED if existing and not settings else RESTORED, todo=Fix(" ".join(todo)), open_point=open_point
    )


def _get_engine(mount: Collection) -> str:
    return mount.type if mount.is_auth else mount.kind


def _describe_request(snapshot: Cluster, source: Collection) -> dict[str, Any]:
    table = "sys/auth" if source.is_auth else "sys/mounts"
    mount = (snapshot.read(table) or {})[source.path.removeprefix("auth/") if source.is_auth else source.path]
    # The server returns these durations as numbers, but accepts only text.
    config = {name: f"{value}s" if name.endswith("_ttl") else value for name, value in mount["config"].items() if value}
    return {"config": config, **{name: mount[name] for name in _FIELDS if mount.get(name)}}


def _compare_options(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> list[str]:
    """Some options, such as the lockout of users, can only be tuned."""
    old, new = (side.read_mounts()[get_key(one)]["config"] or {} for side, one in ((snapshot, source), (live, target)))
    differing = [name for name, value in old.items() if value and value != new.get(name)]
    return [f"Its options {', '.join(differing)} have not returned, so tune them."] if differing else []


def _read_setting(cluster: Cluster, path: str) -> State:
    return describe(SETTING, cluster.read(path) or {})


def _write_setting(live: Cluster, path: str, value: State) -> bool:
    """Return whether all fields were written. A server shows a field that an older one has not stored as 0."""
    nonzero = {name: one for name, one in value.items() if one is False or one != 0}
    try:
        live.write(path, value)
    except VaultApiError as error:
        if error.status != 400 or nonzero == value:
            raise
        live.write(path, nonzero)
        return False
    return True


def _wait_until_served(live: Cluster, target: Collection) -> None:
    """A new mount of KV version 2 refuses requests for a moment."""
    if target.kind != KV2:
        return
    for _attempt in attempts(_READY_SECONDS, 0.1):
        try:
            live.read(f"{target.path}config")
            return
        except VaultApiError as error:
            refusal = error
    raise refusal
