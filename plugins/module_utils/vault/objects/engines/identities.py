# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Entities, groups, the objects of the OIDC provider, and password policies. Source: Vault's API documentation.

They refer to each other by IDs that the server chooses, so a deleted one returns under its name, with a new ID.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property, partial
from typing import Any, NamedTuple, Optional

from ....base.errors import SecretsError, VaultApiError, VaultPermissionError
from ....base.text import join_names
from ....report.model import Fix, OpenPoint
from ....vault_api.cli import format_command
from ..secrets_compare import (
    CHANGED,
    ITEM_ERRORS,
    MISSING,
    NEWER,
    SAME,
    THREADS,
    UNREADABLE,
    WRITE,
    Difference,
    Selection,
)
from ..secrets_objects import POLICIES, Collection, State, fingerprint
from ..secrets_write_back import CHANGED_MEANWHILE, RESTORED, UNCHANGED, KeepCopy, Outcome, add_resets
from .aliases import Alias, Pairing

IDENTITY, PASSWORD_POLICY = "identity", "password_policy"
_ENTITIES, _GROUPS = "identity/entity/name/", "identity/group/name/"
_KEYS, _ROLES, _SCOPES = "identity/oidc/key/", "identity/oidc/role/", "identity/oidc/scope/"
_ASSIGNMENTS, _CLIENTS, _PROVIDERS = "identity/oidc/assignment/", "identity/oidc/client/", "identity/oidc/provider/"
_CONFIG, _PASSWORD_POLICIES = "identity/oidc/config", "sys/policies/password/"
DIRECTORIES = (
    _PASSWORD_POLICIES,
    _ENTITIES,
    _GROUPS,
    _CONFIG,
    _KEYS,
    _ROLES,
    _SCOPES,
    _ASSIGNMENTS,
    _CLIENTS,
    _PROVIDERS,
)
"""Each one comes after those that it needs."""
_OWNERS = {_ENTITIES: "entity", _GROUPS: "group"}
_OWNER_FIELDS = ("name", "type", "policies", "metadata", "disabled", "member_entity_ids", "member_group_ids")
_REFERENCES = {
    _GROUPS: {"member_entity_ids": _ENTITIES, "member_group_ids": _GROUPS},
    _ASSIGNMENTS: {"entity_ids": _ENTITIES, "group_ids": _GROUPS},
    _KEYS: {"allowed_client_ids": _CLIENTS},
    _PROVIDERS: {"allowed_client_ids": _CLIENTS},
}
"""The fields that list IDs, and the directory of the objects with those IDs."""
_BUILT_IN_POLICIES = (f"{POLICIES.path}default", f"{POLICIES.path}default-ceiling")
"""They use the ID only to let an entity read itself."""
_MAX_NAMED = 10


class _Object(NamedTuple):
    """An object of the snapshot. `key` is its ID for an entity or a group, and its name otherwise."""

    directory: str
    key: str
    name: str

    @property
    def path(self) -> str:
        return self.directory + self.name


def _get_api_path(directory: str, key: str) -> str:
    return f"identity/{_OWNERS[directory]}/id/{key}" if directory in _OWNERS else directory + key


def _get_kind(directory: str) -> str:
    return PASSWORD_POLICY if directory == _PASSWORD_POLICIES else IDENTITY


class Identities:
    """Compares and restores the objects of DIRECTORIES."""

    def __init__(self, pairing: Pairing) -> None:
        self._pairing, self._snapshot, self._live = pairing, pairing.snapshot, pairing.live
        self._objects: dict[str, dict[str, _Object]] = {}
        self._holders: dict[str, list[tuple[_Object, Mapping[str, Any]]]] = {}

    def compare(self, selection: Selection) -> Iterator[Difference]:
        """Yield a result for each selected object, for its deleted members, and for the groups it joined or left."""
        for directory in DIRECTORIES:
            if any(map(selection.may_contain, (directory, _get_api_path(directory, "")))):
                try:
                    yield from list(self._compare_directory(directory, selection))
                except ITEM_ERRORS as error:
                    failure = Difference(directory, _get_kind(directory), UNREADABLE, str(error))
                    yield failure._replace(is_described=isinstance(error, VaultPermissionError))

    def _compare_directory(self, directory: str, selection: Selection) -> Iterator[Difference]:
        def is_selected(one: _Object) -> bool:
            return selection.matches(one.path) or selection.matches(_get_api_path(one.directory, one.key))

        old = self._list_old(directory)
        pending = list(filter(is_selected, old.values()))
        seen = set(pending)
        with ThreadPoolExecutor(THREADS) as pool:
            while pending:
                results = list(pool.map(self._compare_object, pending))
                yield from (result for found, _needed in results for result in found)
                members = {one for _found, needed in results for one in needed if not is_selected(one)}
                pending = sorted(members - seen)
                seen |= members
        paired = {self._find_live_key(one) for one in old.values()}
        for key, name in self._list_live(directory).items():
            if key not in paired and is_selected(_Object(directory, key, name)):
                yield Difference(directory + name, _get_kind(directory), NEWER, "created after the snapshot")

    def _compare_object(self, one: _Object) -> tuple[list[Difference], list[_Object]]:
        """Return the results, and the objects without which its restore would be incomplete."""
        old, live = self._read_old(one), self._read_live(one)
        deleted = [member for member in self._list_members(one, old) if not self._find_live_key(member)]
        if live is None:
            return [self._compare_fields(one, old, None)], deleted
        results = [self._compare_fields(one, old, live), *self._report_added_aliases(one, old, live)]
        return results, deleted + self._list_changed_groups(one, old, live)

    def _report_added_aliases(
        self, one: _Object, old: Mapping[str, Any], live: Mapping[str, Any]
    ) -> Iterator[Difference]:
        """No restore deletes one, because it may be a working login."""
        owner = _OWNERS.get(one.directory, "")
        known = {alias["mount_accessor"] for alias in _list_aliases(old)}
        known |= {self._pairing.translate(owner, alias).accessor for alias in _list_aliases(old)}
        for alias in (alias for alias in _list_aliases(live) if alias["mount_accessor"] not in known):
            login = f"{alias['name']} of {alias.get('mount_path')}"
            detail = f"added; it gives {login} the access of {one.path}. Delete it if that is wrong"
            yield Difference(f"identity/{owner}-alias/id/{alias['id']}", IDENTITY, CHANGED, detail)

    def _compare_fields(self, one: _Object, old: Mapping[str, Any], live: Optional[Mapping[str, Any]]) -> Difference:
        result, references = Difference(one.path, _get_kind(one.directory), SAME), self._describe_references(one)
        if live is None:
            has_id = one.directory in (*_OWNERS, _CLIENTS)
            status, detail = MISSING, "deleted" + "; it returns with a new ID, also in the lists that had it" * has_id
        else:
            fields = self._list_differing(one, old, live)
            if one.directory == _CLIENTS and not fields and live["client_id"] != old["client_id"]:
                references = "Its old client ID and its secret cannot return."
            if not fields:
                return (
                    result._replace(status=CHANGED, detail=f"was created again. {references}") if references else result
                )
            status, detail = CHANGED, f"differs in {', '.join(fields)}"
        collection = Collection(result.kind, one.directory)
        offer = result._replace(status=status, detail=". ".join(filter(None, [detail, references])), action=WRITE)
        return offer._replace(
            grants_access=True, seen=self._fingerprint(one, live), source=collection, target=collection
        )

    def _list_changed_groups(self, one: _Object, old: Mapping[str, Any], live: Mapping[str, Any]) -> list[_Object]:
        """A membership is stored in the group. It differs after a merge, and after the member was created again."""
        if one.directory not in _OWNERS:
            return []
        field = "direct_group_ids" if one.directory == _ENTITIES else "parent_group_ids"
        had, has = (set(side.get(field) or ()) for side in (old, live))
        ids, names = self._pairing.pair_ids("group"), self._pairing.list_names("group")[0]
        return [_Object(_GROUPS, key, name) for key, name in names.items() if (key in had) != (ids.get(key) in has)]

    def _describe_references(self, one: _Object) -> str:
        """Return a sentence about the live objects that name an ID which the entity or the group no longer has."""
        if one.directory not in _OWNERS or self._find_live_key(one) == one.key:
            return ""
        try:
            naming = join_names(self._pairing.find_references(one.key), _MAX_NAMED)
        except ITEM_ERRORS as error:
            return f"Search the policies and the MFA enforcements for its old ID {one.key}. {error}"
        return naming and f"These name its old ID {one.key}, and DO NOT APPLY TO IT until you change them: {naming}."

    def restore(self, difference: Difference, directory: str, keep_copy: KeepCopy) -> Outcome:
        """Restore one result of `compare`, and read it back. Raises CustodesError."""
        one = self._list_old(directory)[difference.path.removeprefix(directory)]
        old, live = self._read_old(one), self._read_live(one)
        if live is not None and not self._list_differing(one, old, live):
            return Outcome(UNCHANGED)
        if self._fingerprint(one, live) != difference.seen:
            raise SecretsError(CHANGED_MEANWHILE)
        wanted, present = self._describe_both(one, old, live or {})
        copy = "" if live is None else keep_copy(one.path, live)
        if copy and self._describe(one, self._read_live(one) or {}) != self._describe(one, live or {}):
            raise SecretsError(CHANGED_MEANWHILE)
        self._write(one, add_resets(wanted, present, wanted))
        for alias in self._list_missing_aliases(one, old, live or {}):
            self._pairing.connect(alias)
        if fields := self._list_differing(one, old, self._read_live(one) or {}):
            raise SecretsError(f"It was written, but reading it back shows a difference in {', '.join(fields)}.")
        is_new = live is None or (one.directory in _OWNERS and self._find_live_key(one) != one.key)
        return (self._adopt(one, old) if is_new else Outcome(RESTORED))._replace(copy=copy)

    def _write(self, one: _Object, body: Mapping[str, Any]) -> None:
        key = self._find_live_key(one)
        if key or one.directory not in _OWNERS:
            self._live.write(_get_api_path(one.directory, key or one.key), body)
        else:
            owner = _OWNERS[one.directory]
            self._pairing.pair_ids(owner)[one.key] = self._live.write(f"identity/{owner}", body)["id"]

    def _adopt(self, one: _Object, old: Mapping[str, Any]) -> Outcome:
        """Put a new object into the live lists that had it, and name what else refers to its old ID."""
        if one.directory == _KEYS:
            return Outcome(RESTORED, todo=Fix("It has a new key pair, so the tokens that it has signed are invalid."))
        if one.directory == _CLIENTS:
            self._client_ids[old["client_id"]] = (self._read_live(one) or {})["client_id"]
            self._join(one.directory, old["client_id"], self._client_ids[old["client_id"]])
            fix = Fix("Give the new ones to its application:", format_command("read", one.path))
            return Outcome(RESTORED, open_point=OpenPoint("Its client ID and its secret cannot return.", fix))
        if one.directory not in _OWNERS:
            return Outcome(RESTORED)
        live_id = self._find_live_key(one)
        self._join(one.directory, one.key, live_id)
        text = self._describe_references(one)
        templated = [] if text or one.directory == _GROUPS else self._pairing.find_references("identity.entity.id")
        if paths := [path for path in templated if path not in _BUILT_IN_POLICIES]:
            text = (
                f"These policies give it other paths than under its old ID {one.key}: {join_names(paths, _MAX_NAMED)}."
            )
        todo = Fix("It has a new ID, so log in again. An enrollment for MFA does not return.")
        return Outcome(RESTORED, todo=todo, open_point=OpenPoint(f"Its ID is now {live_id}. {text}") if text else None)

    def _join(self, directory: str, old_id: str, live_id: str) -> None:
        for holders, fields in _REFERENCES.items():
            for field in (name for name, listed in fields.items() if listed == directory):
                for holder, old in self._read_holders(holders):
                    live = self._read_live(holder) if old_id in self._describe(holder, old).get(field, ()) else None
                    if live is not None:
                        others = [one for one in live.get(field) or () if one not in (old_id, live_id)]
                        self._write(holder, {field: [*others, live_id]})

    def _read_holders(self, directory: str) -> list[tuple[_Object, Mapping[str, Any]]]:
        if directory not in self._holders:
            self._holders[directory] = [(one, self._read_old(one)) for one in self._list_old(directory).values()]
        return self._holders[directory]

    def _list_old(self, directory: str) -> dict[str, _Object]:
        """Return the objects by their names."""
        if directory not in self._objects:
            if directory in _OWNERS:
                names = self._pairing.list_names(_OWNERS[directory])[0]
            else:
                names = {name: name for name in ([""] if directory == _CONFIG else self._snapshot.list_keys(directory))}
            self._objects[directory] = {name: _Object(directory, key, name) for key, name in names.items()}
        return self._objects[directory]

    def _list_live(self, directory: str) -> dict[str, str]:
        """Return the names by the keys."""
        if directory in _OWNERS:
            return self._pairing.list_names(_OWNERS[directory])[1]
        return {} if directory == _CONFIG else {name: name for name in self._live.list_keys(directory)}

    def _find_live_key(self, one: _Object) -> str:
        return self._pairing.pair_ids(_OWNERS[one.directory]).get(one.key, "") if one.directory in _OWNERS else one.key

    def _read_old(self, one: _Object) -> dict[str, Any]:
        return self._snapshot.read(_get_api_path(one.directory, one.key)) or {}

    def _read_live(self, one: _Object) -> Optional[dict[str, Any]]:
        key = self._find_live_key(one)
        if one.directory in _OWNERS and not key:
            return None
        try:
            return self._live.read(_get_api_path(one.directory, key))
        except VaultApiError as error:
            # For a missing password policy, the response has a message.
            if error.status == 404:
                return None
            raise

    def _list_members(self, one: _Object, old: Mapping[str, Any]) -> Iterator[_Object]:
        state = self._describe(one, old)
        for field, directory in _REFERENCES.get(one.directory, {}).items():
            if directory in _OWNERS:
                names = self._pairing.list_names(_OWNERS[directory])[0]
                yield from (_Object(directory, key, names[key]) for key in state.get(field, ()) if key in names)

    @cached_property
    def _client_ids(self) -> dict[str, str]:
        """The live ID of each client, by its old one."""
        old, live = (side.list_keys(_CLIENTS) for side in (self._snapshot, self._live))
        return {info["client_id"]: live[name]["client_id"] for name, info in old.items() if name in live}

    def _describe(self, one: _Object, data: Mapping[str, Any]) -> State:
        """Return what a write sets, without empty values."""
        state = {
            name: sorted(value) if isinstance(value, list) and name != "aliases" else value
            for name, value in data.items()
        }
        if one.directory in _OWNERS:
            state = {name: state.get(name) for name in _OWNER_FIELDS}
        if state.get("type") == "external":
            # Each login decides about that membership.
            state.pop("member_entity_ids", None)
        if one.directory == _CLIENTS:
            state = {name: value for name, value in state.items() if name not in ("client_id", "client_secret")}
        if one.directory == _PROVIDERS:
            state["issuer"] = str(state.get("issuer", "")).partition("/v1/")[0]
        return {name: value for name, value in state.items() if value}

    def _describe_both(self, one: _Object, old: Mapping[str, Any], live: Mapping[str, Any]) -> tuple[State, State]:
        """Return the snapshot's state with live IDs, and the live state. A deleted member joins when it returns."""
        wanted, present = self._describe(one, old), self._describe(one, live)
        for field, directory in _REFERENCES.get(one.directory, {}).items():
            if directory in _OWNERS:
                ids, names = self._pairing.pair_ids(_OWNERS[directory]), self._pairing.list_names(_OWNERS[directory])[0]
                for state in (wanted, present):
                    state[field] = [key for key in state.get(field, ()) if key in ids or key not in names]
                wanted[field] = sorted(ids.get(key, key) for key in wanted[field])
            else:
                wanted[field] = sorted(self._client_ids.get(key, key) for key in wanted.get(field, ()))
        if wanted.get("issuer") == self._snapshot.url:
            # A provider without an issuer shows the address of its server.
            wanted["issuer"] = present["issuer"] = ""
        return _drop_empty(wanted), _drop_empty(present)

    def _list_differing(self, one: _Object, old: Mapping[str, Any], live: Mapping[str, Any]) -> list[str]:
        wanted, present = self._describe_both(one, old, live)
        fields = sorted(name for name in {*wanted, *present} if wanted.get(name) != present.get(name))
        return fields + ["aliases"] * bool(self._list_missing_aliases(one, old, live))

    def _list_missing_aliases(self, one: _Object, old: Mapping[str, Any], live: Mapping[str, Any]) -> list[Alias]:
        """An alias that was added since the snapshot stays. One of a missing method returns with that method."""
        wanted = map(partial(self._pairing.translate, _OWNERS.get(one.directory, "")), _list_aliases(old))
        present = [
            (alias["mount_accessor"], alias["name"], alias.get("custom_metadata") or {})
            for alias in _list_aliases(live)
        ]
        return [alias for alias in wanted if alias.accessor and alias.name and alias[2:] not in present]

    def _fingerprint(self, one: _Object, live: Optional[Mapping[str, Any]]) -> str:
        """Leave out the lists of IDs, because the restore of a member changes them."""
        if live is None:
            return fingerprint(IDENTITY, None)
        references = _REFERENCES.get(one.directory, {})
        return fingerprint(
            IDENTITY, {name: value for name, value in self._describe(one, live).items() if name not in references}
        )


def _list_aliases(data: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    return list(data.get("aliases") or filter(None, [data.get("alias")]))


def _drop_empty(state: State) -> State:
    return {name: value for name, value in state.items() if value}
