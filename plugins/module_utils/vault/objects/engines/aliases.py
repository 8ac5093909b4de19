# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect an auth method that was enabled again with its entities and groups. They know only its old accessor."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from ....base.errors import SecretsError
from ....base.text import join_names
from ....report.model import Fix
from ..secrets_compare import ITEM_ERRORS, MISSING, UNREADABLE, WRITE, Difference
from ..secrets_objects import POLICIES, Cluster, Collection
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome

ALIASES = "aliases"

_MAX_NAMED = 10
_ENFORCEMENTS = "identity/mfa/login-enforcement/"


class _Alias(NamedTuple):
    """`owner` is entity or group. `live_id` is that of a live alias with this name and another owner, or ""."""

    owner: str
    old: Mapping[str, Any]
    live_id: str


def compare(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Iterator[Difference]:
    """Yield one result for all aliases that the live method lacks."""
    path = target.path + ALIASES
    try:
        missing = list(_iter_missing(snapshot, source, live, target))
    except ITEM_ERRORS as error:
        yield Difference(path, ALIASES, UNREADABLE, f"the aliases of its entities and groups: {error}")
        return
    if missing:
        names = join_names([one.old["name"] for one in missing], _MAX_NAMED)
        detail = f"lost; this connects {names} again"
        result = Difference(path, ALIASES, MISSING, f"{detail} with their entities and groups", WRITE)
        yield result._replace(grants_access=True, seen="absent", source=source, target=target)


def restore(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Outcome:
    """Create the missing aliases. One that a login has created on a new entity moves. Raises CustodesError."""
    accessor = _read_accessor(live, target)
    if not accessor:
        raise SecretsError(f"It was not written, because {target.path} is not enabled.")
    missing = list(_iter_missing(snapshot, source, live, target))
    for owner, old, live_id in missing:
        body = {"name": old["name"], "canonical_id": old["canonical_id"], "mount_accessor": accessor}
        if old.get("custom_metadata"):
            body["custom_metadata"] = old["custom_metadata"]
        live.write(f"identity/{owner}-alias/id/{live_id}" if live_id else f"identity/{owner}-alias", body)
    if left := [one.old["name"] for one in _iter_missing(snapshot, source, live, target)]:
        raise SecretsError(f"The live cluster has accepted, but does not list, the aliases {join_names(left)}.")
    return Outcome(RESTORED if missing else UNCHANGED, todo=Fix(describe_references(snapshot, source, live)))


def describe_deleted_owners(snapshot: Cluster, source: Collection, live: Cluster) -> str:
    """Return a sentence about the aliases whose entity or group was deleted, or ""."""
    names = []
    with suppress(*ITEM_ERRORS):  # `compare` reports the error.
        accessor = _read_accessor(snapshot, source)
        for owner in ("entity", "group"):
            aliases = _list_aliases(snapshot, owner, accessor)
            owners = live.list_keys(f"identity/{owner}/id") if aliases else {}
            names += [alias["name"] for alias in aliases if alias["canonical_id"] not in owners]
    if not names:
        return ""
    return (
        f"The entities or groups of {join_names(names, _MAX_NAMED)} were deleted, and do not return. Their logins lack "
        "the policies and memberships of those, until you create them again."
    )


def describe_references(snapshot: Cluster, source: Collection, live: Cluster) -> str:
    """Return a sentence about the live policies and MFA enforcements that name the old accessor, or ""."""
    accessor = _read_accessor(snapshot, source)
    try:
        paths = [f"{one}{name}" for one in (POLICIES.path, _ENFORCEMENTS) for name in live.list_keys(one)]
        naming = [path for path in paths if path != f"{POLICIES.path}root" and accessor in json.dumps(live.read(path))]
    except ITEM_ERRORS as error:
        return f"Search the policies and the MFA enforcements for its old accessor {accessor}. {error}"
    if not naming:
        return ""
    names = join_names(naming, _MAX_NAMED)
    return f"These name its old accessor {accessor}, and do not apply until you put in the new one: {names}."


def _iter_missing(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Iterator[_Alias]:
    """An entity or a group that was deleted since the snapshot stays deleted."""
    old_accessor, live_accessor = _read_accessor(snapshot, source), _read_accessor(live, target)
    for owner in ("entity", "group"):
        wanted = _list_aliases(snapshot, owner, old_accessor)
        if not wanted:
            continue
        present = {alias["name"]: alias for alias in _list_aliases(live, owner, live_accessor)}
        owners = live.list_keys(f"identity/{owner}/id")
        for old in wanted:
            current = present.get(old["name"], {})
            if old["canonical_id"] in owners and current.get("canonical_id") != old["canonical_id"]:
                yield _Alias(owner, old, current.get("id", ""))


def _list_aliases(cluster: Cluster, owner: str, accessor: str) -> list[dict[str, Any]]:
    aliases = cluster.list_keys(f"identity/{owner}-alias/id") if accessor else {}
    return [{**info, "id": one} for one, info in aliases.items() if info.get("mount_accessor") == accessor]


def _read_accessor(cluster: Cluster, mount: Collection) -> str:
    methods = cluster.read("sys/auth", schema={str: {"accessor": str}}) or {}
    return str(methods.get(mount.path.removeprefix("auth/"), {}).get("accessor") or "")
