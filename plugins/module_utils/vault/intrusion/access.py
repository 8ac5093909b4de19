# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The objects that were added or changed in the period, and that are neither gone nor put back."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any, Optional

from ...vault_api.cli import format_command
from ..objects.engines.hidden import Leaf, is_bookkeeping, is_named_as_secret, iter_leaves, normalize
from ..snapshot.reader.mounts import Mount
from ..snapshot.reader.objects import ENTITY, ENTITY_ALIAS, GROUP, GROUP_ALIAS, Fields
from ..snapshot.reader.places import AUDIT, Kind, Place
from .history import Changed, States
from .power import ADMINISTRATOR, ROOT, Power
from .rows import Part, Row

PutBack = Callable[[str, bool], str]
"""Function that takes a path and whether its old secret returns too, and returns the command that restores it."""

_SET_BY_SERVER = re.compile(r"Modified|key_ring|(next_)?signing_key|namespace_id|secret_id_prefix")
_JUDGED_BOOKKEEPING = ("role_id", "issuer", "name")
_TRANSIT_FLAGS = ("exportable", "allow_plaintext_backup")
_GUARDS = re.compile(r"sys/(audit|policies/acl|quotas)/.*|identity/mfa/.*|auth/.*/crls/.*", re.DOTALL)
"""The removal of these can grant access, or hide it."""
_DELETABLE = ("sys/quotas/", "sys/plugins/")
_PUBLIC_AUDIT_OPTIONS = ("file_path", "address", "socket_type", "facility", "tag", "format", "mode", "prefix")


class Access:
    """Finds the rows. `changed_paths` has the objects of the period, also those that are closed."""

    def __init__(self, states: States, changed: Collection[Changed], power: Power, put_back: PutBack) -> None:
        self._states, self._changed, self._power, self._put_back = states, changed, power, put_back
        before = {mount.uuid for mount in states.before.mounts}
        self._added_mounts = [mount for mount in states.end.mounts if mount.uuid not in before]
        self._objects = {one.path: one for one in changed}
        self.changed_paths = [*self._objects, *(f"{mount.path}config" for mount in self._added_mounts)]

    def list_rewritten(self) -> list[str]:
        """Return the roles, settings and policies that were written, but end as they began."""
        written = (one for one in self._changed if one.place.kind in (Kind.OBJECT, Kind.POLICY))
        return sorted(
            one.path for one in written if one.before and one.end and not _list_open(one.before, one.end, one.end)
        )

    def iter_rows(self) -> Iterator[Row]:
        """Yield the open rows."""
        yield from self._iter_mounts()
        # The row of a new mount stands for its content.
        added = {mount.uuid for mount in self._added_mounts}
        for one in self._changed:
            if (one.place.mount is None or one.place.mount.uuid not in added) and (row := self._judge(one)):
                yield row

    def _iter_mounts(self) -> Iterator[Row]:
        states = self._states
        before, end = ({mount.uuid: mount for mount in state.mounts} for state in (states.before, states.end))
        present = {mount.path for mount in states.now.mounts}
        for mount in (one for one in before.values() if one.uuid not in end and one.path not in present):
            yield Row(Part.ACCESS, mount.key, "disabled, or moved to another namespace", power=ADMINISTRATOR)
        for mount in (one for one in states.now.mounts if one.uuid in end):
            power = ADMINISTRATOR if mount.path.startswith("auth/") else 0
            if mount.uuid not in before:
                yield Row(
                    Part.ACCESS,
                    mount.key,
                    f"{mount.type} enabled or moved here; the command DELETES ITS DATA",
                    (format_command("delete", mount.key),),
                    power=power,
                    state=mount.uuid,
                )
                continue
            old = before[mount.uuid]
            if old.path not in (end[mount.uuid].path, mount.path):
                command = format_command("write", "sys/remount", fields={"from": mount.path, "to": old.path})
                yield Row(Part.ACCESS, mount.key, f"moved from {old.path}", (command,), power=power)
            if leaves := _list_open(old.tuning, end[mount.uuid].tuning, mount.tuning):
                command = _format_tuning(mount, old, leaves)
                yield Row(
                    Part.ACCESS, mount.key, f"tuned: {_join(leaves)}", (command,), state=_format_state(mount.tuning)
                )

    def _judge(self, one: Changed) -> Optional[Row]:
        if one.path.startswith(f"{AUDIT}/"):
            return _judge_audit_device(one)
        if one.end is None:
            if one.now is not None or not _GUARDS.fullmatch(one.path):
                return None
            commands = (self._put_back(one.path, False),) if one.place.kind is Kind.POLICY else ()
            return Row(Part.ACCESS, one.path, "deleted", commands)
        if one.now is None:
            return None
        if one.before is None:
            text = "added; close this row if it stays after its command" if _is_setting(one.place) else "added"
            return self._describe(one, text, self._list_deletion(one)) if self._grants_access(one) else None
        if "latest_version" in one.end:
            return self._judge_transit_key(one, one.before, one.end, one.now)
        return self._judge_change(one, one.before, one.end, one.now)

    def _grants_access(self, one: Changed) -> bool:
        """An ordinary first login creates an entity and an alias, which have nothing of their own."""
        now = one.now or {}
        if one.path.startswith(ENTITY):
            return bool(now["policies"] or now["metadata"])
        if one.path.startswith(ENTITY_ALIAS):
            owner = self._objects.get(now["owner"])
            return owner is None or owner.before is not None or bool(now["custom_metadata"])
        if _is_setting(one.place) and not any(normalize(value) for _leaf, value in iter_leaves(now)):
            return False
        return not one.path.endswith(("config/keys", "config/issuers")) or one.place.kind is not Kind.KEY

    def _list_deletion(self, one: Changed) -> tuple[str, ...]:
        deletion = format_command("delete", one.path)
        if "latest_version" in (one.now or {}):
            return format_command("write", f"{one.path}/config", fields={"deletion_allowed": "true"}), deletion
        if _is_setting(one.place):
            return (deletion,) if one.place.kind is Kind.KEY else (self._put_back(one.path, False),)
        # Outside of a mount, the name of an entry is rarely its path in the API.
        is_unknown = one.place.mount is None and one.place.kind is Kind.OBJECT and not one.path.startswith(_DELETABLE)
        return () if is_unknown else (deletion,)

    def _judge_transit_key(self, one: Changed, before: Fields, end: Fields, now: Fields) -> Optional[Row]:
        """Nothing takes these flags back."""
        flags = [flag for flag in _TRANSIT_FLAGS if end.get(flag) and not before.get(flag)]
        if not flags or now["latest_version"] > end["latest_version"]:
            return None
        return self._describe(one, f"set: {', '.join(flags)}", (format_command("write -f", f"{one.path}/rotate"),))

    def _judge_change(self, one: Changed, before: Fields, end: Fields, now: Fields) -> Optional[Row]:
        if one.path.startswith(GROUP):
            # A group keeps the ID of a deleted parent.
            now = {**now, "parents": [path for path in now["parents"] if not self._is_gone(path)]}
        leaves = _list_open(before, end, now)
        if not leaves or (one.place.kind is Kind.KEY and one.path.endswith("config/keys")):
            return None
        values = dict(iter_leaves(end))
        secrets = [leaf for leaf in leaves if is_named_as_secret(leaf, values.get(leaf))]
        # Elsewhere, the old secret is dead if the intruder has let the server rotate it.
        is_of_user = one.place.mount is not None and one.place.mount.type in ("userpass", "totp")
        if secrets == leaves and not is_of_user:
            return self._describe(one, f"changed: {_join(leaves)}; set a new one", ())
        if leaves == [("mfa_methods",)]:
            return self._describe(one, "enrolled for MFA again; let its owner do that once more", ())
        paths = [before["owner"]] if one.path.startswith((ENTITY_ALIAS, GROUP_ALIAS)) else [one.path]
        if ("parents",) in leaves:
            # Only a write to the parent changes that membership.
            paths += [path for path in now["parents"] if path not in before["parents"] and not self._is_added(path)]
        commands = tuple(self._put_back(path, bool(secrets) and is_of_user) for path in paths)
        return self._describe(one, f"changed: {_join(leaves)}", commands)

    def _is_gone(self, path: str) -> bool:
        return path in self._objects and self._objects[path].now is None

    def _is_added(self, path: str) -> bool:
        return path in self._objects and self._objects[path].before is None

    def _describe(self, one: Changed, text: str, commands: tuple[str, ...]) -> Row:
        now = one.now or {}
        if one.path.startswith(("identity/entity", "identity/group", "sys/namespaces/")):
            text = f"{now.get('name') or now.get('path')}, {text}"
        is_policy = one.path.startswith("sys/policies/acl/")
        policies = (one.path.removeprefix("sys/policies/acl/"),) if is_policy else list_policies(now)
        power = self._power.rate(policies) or int(one.place.kind is Kind.KEY or one.path.startswith("auth/"))
        state = _format_state(now, one.stamp)
        return Row(Part.ACCESS, one.path, text, commands, policies=policies, power=power, state=state)


def list_policies(fields: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the policies that a token, a role, a user or an identity gives."""
    lists = (fields.get(name) for name in ("token_policies", "policies", "Policies", "allowed_policies"))
    return tuple(sorted({policy for one in lists if isinstance(one, list) for policy in one}))


def _is_setting(place: Place) -> bool:
    """Few settings can be deleted. A restore of the state without one leaves it empty."""
    return bool(place.mount and place.mount.type != "database" and re.match(r"config|urls$", place.name))


def _judge_audit_device(one: Changed) -> Optional[Row]:
    # A device that was enabled again has another UUID.
    before, now = (fields and {**fields, "uuid": ""} for fields in (one.before, one.now))
    if before == now:
        return None
    commands = [] if one.now is None else [format_command("delete", one.path)]
    if one.before is not None:
        options = {name: str(one.before[name]) for name in _PUBLIC_AUDIT_OPTIONS if name in one.before}
        path = one.path.removeprefix(f"{AUDIT}/")
        commands.append(format_command("audit enable", one.before["type"], flags={"path": path}, fields=options))
    text = "audit device " + ("added" if one.before is None else "removed" if one.now is None else "replaced")
    return Row(Part.ACCESS, one.path, text, tuple(commands), power=ROOT, state=(one.now or {}).get("uuid", ""))


def _list_open(before: Mapping[str, Any], end: Mapping[str, Any], now: Mapping[str, Any]) -> list[Leaf]:
    """Return the fields that have changed in the period, and that are not put back. A secret may have any new value."""
    old, planted, current = (dict(iter_leaves(fields)) for fields in (before, end, now))

    def is_open(leaf: Leaf) -> bool:
        was, became, stays = (normalize(fields.get(leaf)) for fields in (old, planted, current))
        if was in (became, stays):
            return False
        # A write stores the default of a field that was not set.
        was_unset = old.get(leaf, "") is None and not isinstance(became, list)
        return stays == became or not (was_unset or is_named_as_secret(leaf, became))

    def is_judged(leaf: Leaf) -> bool:
        # An engine can add the name to an entry when it writes that again.
        is_own = is_bookkeeping(leaf, end) and not (leaf[-1] in _JUDGED_BOOKKEEPING and old.get(leaf))
        return not (is_own or _SET_BY_SERVER.fullmatch(leaf[0]))

    return sorted(leaf for leaf in {*old, *planted} if is_judged(leaf) and is_open(leaf))


def _format_state(fields: Mapping[str, Any], stamp: str = "") -> str:
    """Return an object without what the server changes itself. `stamp` stands for its secrets, if it has any."""
    values = dict(iter_leaves(fields))
    leaves = _list_open({}, fields, fields)
    hidden = {leaf for leaf in leaves if leaf[0] == "keys" or is_named_as_secret(leaf, values[leaf])}
    public = [(leaf, normalize(values[leaf])) for leaf in leaves if leaf not in hidden]
    return repr((public, stamp if hidden or "role_id" in fields else None))


def _join(leaves: list[Leaf]) -> str:
    return ", ".join(
        dict.fromkeys(leaf[-1] if leaf[0] in ("LDAP", "connection_details") else leaf[0] for leaf in leaves)
    )


def _format_tuning(mount: Mount, old: Mount, leaves: list[Leaf]) -> str:
    options = {}
    for name in dict.fromkeys(leaf[0] for leaf in leaves):
        value = old.tuning.get(name)
        if name.endswith("_ttl"):
            value = f"{value // 10**9}s" if value else "system"
        options[name] = ",".join(value) if isinstance(value, list) else str(value or "")
    return format_command("write", f"{mount.key}/tune", fields=options)
