# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect the entities and groups of a snapshot with the logins of the live cluster.

An alias knows its auth method by the accessor, and a method that was enabled again has another one.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import Any, NamedTuple

from ....base.errors import SecretsError
from ....base.text import join_names
from ....report.model import OpenPoint
from ..secrets_compare import ITEM_ERRORS, MISSING, UNREADABLE, WRITE, Difference
from ..secrets_objects import POLICIES, Cluster, Collection
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome

ALIASES = "aliases"
OWNERS = ("entity", "group")

_MAX_NAMED = 10
_ENFORCEMENTS = "identity/mfa/login-enforcement/"


class Alias(NamedTuple):
    """An alias as the live cluster should have it. `owner` is one of OWNERS, and `owner_id` is a live ID."""

    owner: str
    owner_id: str
    accessor: str
    name: str
    custom_metadata: Mapping[str, str]


class Pairing:
    """What the live cluster calls the things of a snapshot. It reads each list once. Every method raises VaultError."""

    def __init__(self, snapshot: Cluster, live: Cluster) -> None:
        self.snapshot, self.live = snapshot, live
        self._names: dict[str, tuple[dict[str, str], dict[str, str]]] = {}
        self._ids: dict[str, dict[str, str]] = {}
        self._aliases: dict[str, dict[tuple[str, str], str]] = {}

    def list_names(self, owner: str) -> tuple[dict[str, str], dict[str, str]]:
        """Return the name of each entity or group by its ID, in the snapshot and in the live cluster."""
        if owner not in self._names:
            old, live = (side.list_keys(f"identity/{owner}/id") for side in (self.snapshot, self.live))
            self._names[owner] = _get_names(old), _get_names(live)
        return self._names[owner]

    def pair_ids(self, owner: str) -> dict[str, str]:
        """Return the live ID by the old one. One that was created again has only its name in common."""
        if owner not in self._ids:
            old, live = self.list_names(owner)
            by_name = {name: one for one, name in live.items() if one not in old}
            pairs = {one: one if one in live else by_name.get(name, "") for one, name in old.items()}
            self._ids[owner] = {one: live_id for one, live_id in pairs.items() if live_id}
        return self._ids[owner]

    def translate(self, owner: str, old: Mapping[str, Any]) -> Alias:
        """Return an alias of the snapshot in live terms. A part that the live cluster lacks is empty."""
        accessor, old_path, live_path = self._methods.get(old["mount_accessor"], ("", "", ""))
        name = self._rename(old["name"], old_path, live_path) if old.get("mount_type") == "aws" else old["name"]
        owner_id = self.pair_ids(owner).get(old["canonical_id"], "")
        return Alias(owner, owner_id, accessor, name, old.get("custom_metadata") or {})

    def connect(self, alias: Alias) -> None:
        """Write an alias. One that a login has created on a new entity moves, and an owner has one for each method."""
        if alias.owner not in self._aliases:
            listed = self.live.list_keys(f"identity/{alias.owner}-alias/id").items()
            self._aliases[alias.owner] = {
                (info["mount_accessor"], info[key]): one for one, info in listed for key in ("name", "canonical_id")
            }
        known = self._aliases[alias.owner]
        of_name, of_owner = known.get((alias.accessor, alias.name)), known.get((alias.accessor, alias.owner_id))
        if of_name and of_owner and of_name != of_owner:
            raise SecretsError(
                f"Its alias has another name now, and a login has created {alias.name} again. Delete "
                f"identity/{alias.owner}-alias/id/{of_owner}, which has the other name."
            )
        live_id = of_name or of_owner
        body = {"name": alias.name, "canonical_id": alias.owner_id, "mount_accessor": alias.accessor}
        extra = {"custom_metadata": alias.custom_metadata} if alias.owner == "entity" else {}
        self.live.write(f"identity/{alias.owner}-alias{f'/id/{live_id}' if live_id else ''}", {**body, **extra})

    def find_references(self, text: str) -> list[str]:
        """Return the live policies and MFA enforcements that contain a text."""
        return [path for path, content in self._referring.items() if text in content]

    @cached_property
    def _referring(self) -> dict[str, str]:
        paths = [f"{one}{name}" for one in (POLICIES.path, _ENFORCEMENTS) for name in self.live.list_keys(one)]
        return {path: json.dumps(self.live.read(path)) for path in paths if path != f"{POLICIES.path}root"}

    @cached_property
    def _methods(self) -> dict[str, tuple[str, str, str]]:
        """The live accessor, the old path and the live path of each method, by its old accessor."""
        old, live = _read_methods(self.snapshot), _read_methods(self.live)
        paths = {method["accessor"]: path for path, method in live.items()}
        pairs = {}
        for path, method in old.items():
            live_path = paths.get(method["accessor"], path)
            if live.get(live_path, {}).get("type") == method["type"]:
                pairs[method["accessor"]] = (live[live_path]["accessor"], f"auth/{path}", f"auth/{live_path}")
        return pairs

    def _rename(self, name: str, old_path: str, live_path: str) -> str:
        """By default, a login of the AWS method has the random ID of its role as its name."""
        for role in self.snapshot.list_keys(f"{old_path}role") if old_path else ():
            if (self.snapshot.read(f"{old_path}role/{role}") or {}).get("role_id") == name:
                return str((self.live.read(f"{live_path}role/{role}") or {}).get("role_id") or "")
        return name


def _get_names(listed: Mapping[str, Mapping[str, Any]]) -> dict[str, str]:
    return {one: info["name"] for one, info in listed.items()}


def compare(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Iterator[Difference]:
    """Yield one result for all aliases that the live method lacks."""
    path = target.path + ALIASES
    try:
        missing = [name for name, _alias in _iter_missing(Pairing(snapshot, live), source)]
    except ITEM_ERRORS as error:
        yield Difference(path, ALIASES, UNREADABLE, f"the aliases of its entities and groups: {error}")
        return
    if missing:
        detail = f"lost; this connects {join_names(missing, _MAX_NAMED)} again"
        result = Difference(path, ALIASES, MISSING, f"{detail} with their entities and groups", WRITE)
        yield result._replace(grants_access=True, seen="absent", source=source, target=target)


def restore(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Outcome:
    """Create the missing aliases. Raises CustodesError."""
    if not _read_accessor(live, target):
        raise SecretsError(f"It was not written, because {target.path} is not enabled.")
    pairing = Pairing(snapshot, live)
    missing = [alias for _name, alias in _iter_missing(pairing, source) if alias.name]
    for alias in missing:
        pairing.connect(alias)
    if left := [name for name, alias in _iter_missing(pairing, source) if alias.name]:
        raise SecretsError(f"The live cluster has accepted, but does not list, the aliases {join_names(left)}.")
    return Outcome(RESTORED if missing else UNCHANGED, open_point=find_old_accessor(snapshot, source, live))


def list_deleted_owners(snapshot: Cluster, source: Collection, live: Cluster) -> list[str]:
    """Return the paths of the deleted entities and groups that had an alias in an auth method. Raises VaultError."""
    pairing = Pairing(snapshot, live)
    return [
        f"identity/{owner}/name/{pairing.list_names(owner)[0][old['canonical_id']]}"
        for owner, old in _iter_aliases(snapshot, _read_accessor(snapshot, source))
        if old["canonical_id"] not in pairing.pair_ids(owner)
    ]


def find_old_accessor(snapshot: Cluster, source: Collection, live: Cluster) -> OpenPoint | None:
    """Return the live policies and MFA enforcements that name the accessor of a method that no longer has it."""
    accessor = _read_accessor(snapshot, source)
    if any(method["accessor"] == accessor for method in _read_methods(live).values()):
        return None
    try:
        naming = join_names(Pairing(snapshot, live).find_references(accessor), _MAX_NAMED)
    except ITEM_ERRORS as error:
        return OpenPoint(f"Search the policies and the MFA enforcements for its old accessor {accessor}. {error}")
    text = f"These name its old accessor {accessor}, which a new login lacks, so put in the new one: {naming}."
    return OpenPoint(text) if naming else None


def _iter_missing(pairing: Pairing, source: Collection) -> Iterator[tuple[str, Alias]]:
    """Yield the old name and the new form of each alias. That of a deleted owner returns with its owner."""
    wanted = list(_iter_aliases(pairing.snapshot, _read_accessor(pairing.snapshot, source)))
    present = {
        (info["canonical_id"], info["mount_accessor"], info["name"])
        for owner in dict(wanted)
        for info in pairing.live.list_keys(f"identity/{owner}-alias/id").values()
    }
    for owner, old in wanted:
        alias = pairing.translate(owner, old)
        if alias.owner_id and (alias.owner_id, alias.accessor, alias.name) not in present:
            yield old["name"], alias


def _iter_aliases(cluster: Cluster, accessor: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for owner in OWNERS:
        listed = cluster.list_keys(f"identity/{owner}-alias/id").values()
        yield from ((owner, info) for info in listed if info.get("mount_accessor") == accessor)


def _read_methods(cluster: Cluster) -> dict[str, Any]:
    return cluster.read("sys/auth", schema={str: {"accessor": str}}) or {}


def _read_accessor(cluster: Cluster, mount: Collection) -> str:
    return str(_read_methods(cluster).get(mount.path.removeprefix("auth/"), {}).get("accessor") or "")
