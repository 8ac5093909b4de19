# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the states before the period, at its end and now, each in as few passes as possible."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple, Optional

from ...vault_api.own_objects import CANARY
from ..snapshot.reader import kv
from ..snapshot.reader.changes import Change, Entry, OpenState, compare_states
from ..snapshot.reader.mounts import Mount, list_kv_mounts
from ..snapshot.reader.objects import Fields, parse_objects
from ..snapshot.reader.places import AUDIT, Kind, Place, locate
from ..snapshot.reader.storage import parse_fields
from .values import FIRST_VERSION, Values, get_path

_ISSUED = (Kind.TOKEN, Kind.SECRET_ID, Kind.LEASE, Kind.CERTIFICATE)
_TRACES_OF_BACKUP = ("backup_info", "restore_info")
"""The restore of an edited backup makes a transit key look as if it had never been exportable."""
_OUTSIDE_OF_MOUNTS = ("core/namespaces/", "sys/policy/", "sys/token/id/")


class States(NamedTuple):
    """The three states of one namespace."""

    before: OpenState
    end: OpenState
    now: OpenState


@dataclass
class Changed:
    """An object that has changed in the period. None means that a state lacks it.

    Attributes:
        stamp: the hash of its newest ciphertext. Each write changes it, and it allows no guessing of a secret.
    """

    place: Place
    path: str
    before: Optional[Fields]
    end: Optional[Fields]
    now: Optional[Fields]
    stamp: str = ""


class Issued(NamedTuple):
    """A token, a secret ID, a lease or a certificate."""

    place: Place
    entry: Entry


class History:
    """The result of the passes. Raises SnapshotError and OSError.

    Args:
        has_keys: the intruder could read the storage itself.

    Attributes:
        changed: the objects, by their entry and their path.
        issued: what was issued in the period and still exists, by its entry. With `has_keys`, it has each token.
        had_issued: the same for what has ended since.
        later: what was issued after the period.
        later_changed: the same as `changed` for the time after the period, without what was put back.
        current: the objects of the newest state, by their paths. Of the identities, it has only those of OIDC.
        replaced: the paths whose readable value was overwritten in the period, or deleted at any time since its start.
        rotated: the KV secrets and the transit keys that have got a new value after the period.
        retuned: the KV mounts and secrets whose settings have changed since its start, each with the `Row.state`.
        revoked: the paths of the certificates that were revoked in the period or later.
    """

    def __init__(self, states: States, namespace: str, *, has_keys: bool) -> None:
        self.states, self.has_keys = states, has_keys
        self.values = Values(has_keys=has_keys)
        self.changed: dict[tuple[str, str], Changed] = {}
        self.issued: dict[str, Issued] = {}
        self.had_issued: list[Issued] = []
        self.later: list[Issued] = []
        self.current: dict[str, tuple[Place, Fields]] = {}
        self.replaced: set[str] = set()
        self.rotated: set[str] = set()
        self.retuned: dict[str, str] = {}
        self.revoked: set[str] = set()
        self._written_later: set[str] = set()
        # A command needs the path that a mount has now.
        end = states.end._replace(mounts=[*states.end.mounts, *states.now.mounts])
        for change in compare_states(states.before, end):
            self._add_change_in_period(change)
        self.later_changed: dict[tuple[str, str], Changed] = {}
        for change in compare_states(states.end, states.now):
            self._add_later_change(change)
        for key in self.later_changed.keys() & self.changed.keys():
            self._join_changes(key)
        self._read_current(namespace)

    def _join_changes(self, key: tuple[str, str]) -> None:
        """A third value, such as a further password, can be a repair or the intruder's, so it stays a later change."""
        one, later = self.changed[key], self.later_changed[key]
        one.now, one.stamp = later.now, later.stamp
        if one.before is not None and not one.path.startswith(f"{AUDIT}/"):
            end, now = later.before or one.before, later.now or {}
            put_back = {name: now.get(name) for name in {*end, *now} if now.get(name) == one.before.get(name)}
            later.before = {**end, **put_back}
            return
        # What was added has a row with its newest state, unless the row of a new mount stands for it.
        mount = one.place.mount
        if not (one.now and mount) or any(old.uuid == mount.uuid for old in self.states.before.mounts):
            del self.later_changed[key]

    def _add_change_in_period(self, change: Change) -> None:
        place, _old, new = change
        self._add_old_values(change)
        self._add_former_object(change, is_later=False)
        if place.kind is Kind.KV:
            self._add_former_secret(change, is_later=False)
            if path := kv.compare_settings(change):
                self.retuned[path] = ""
        elif place.kind in _ISSUED:
            if new and _is_new_credential(change):
                self.issued[new.name] = Issued(place, new)
        elif self._is_object(place):
            before, end = _add_objects(change, self.changed)
            key, earlier = end.get(place.path, {}), before.get(place.path, {})
            if key and any(key.get(field) != earlier.get(field) for field in _TRACES_OF_BACKUP):
                self.values.add_object(place, {**key, "exportable": True}, is_current=False, is_old=True)

    def _add_later_change(self, change: Change) -> None:
        place, old, new = change
        name = _get_name(change)
        self._add_old_values(change)
        self._add_former_object(change, is_later=True)
        if new and (place.kind not in _ISSUED or not old):
            self._written_later.add(name)
        if place.kind is Kind.KV:
            self._add_former_secret(change, is_later=True)
            if new and (path := kv.compare_settings(change)):
                self.retuned[path] = new.ciphertext.hex()
        elif place.kind in _ISSUED:
            if new and name in self.issued:
                self.issued[name] = Issued(place, new)
            elif new and _is_new_credential(change):
                self.later.append(Issued(place, new))
            elif not new and name in self.issued:
                self.had_issued.append(self.issued.pop(name))
        elif self._is_object(place):
            _add_objects(change, self.later_changed)

    def _is_object(self, place: Place) -> bool:
        if place.mount and place.kind is Kind.KEY and place.name.startswith("revoked/"):
            self.revoked.add(f"{place.mount.path}cert/{place.name.removeprefix('revoked/')}")
            return False
        return place.kind in (Kind.OBJECT, Kind.POLICY, Kind.IDENTITY, Kind.KEY)

    def _add_old_values(self, change: Change) -> None:
        place, old, _new = change
        if old and place.kind is Kind.KV:
            self.values.add_secret("", kv.parse_value(place.name, old.read()), is_old=True)
        elif old and self.values.covers(place):
            self.values.add_object(place, parse_objects(place, old.read())[place.path], is_current=False, is_old=True)

    def _add_former_secret(self, change: Change, *, is_later: bool) -> None:
        """Such a value is no longer current, but the system that it is for may still accept it."""
        path, before, after = kv.compare_secret(change) or ("", None, None)
        if before and path != CANARY:
            (self.rotated if is_later and after else self.replaced).add(path)

    def _add_former_object(self, change: Change, *, is_later: bool) -> None:
        place, old, new = change
        if old and self.values.covers(place):
            before, end = (parse_objects(place, entry and entry.read()).get(place.path) for entry in (old, new))
            if is_later and before and end and FIRST_VERSION in end:
                if end[FIRST_VERSION] > before[FIRST_VERSION]:
                    self.rotated.add(get_path(place))
                # The commands of the key's own row end its old versions in this way.
                before = {**before, FIRST_VERSION: max(before[FIRST_VERSION], end[FIRST_VERSION])}
            if before and self.values.has_lost_secret(place, before, end):
                self.replaced.add(get_path(place))

    def _read_current(self, namespace: str) -> None:
        now = self.states.now
        kv_mounts = {mount.path: mount for mount in list_kv_mounts(now.storage, namespace)}
        areas: dict[str, Optional[Mount]] = {mount.prefix: mount for mount in now.mounts}
        # In the order of the names, all areas take one pass.
        for prefix, mount in sorted({**areas, **dict.fromkeys(_OUTSIDE_OF_MOUNTS)}.items()):
            if mount and mount.path in kv_mounts:
                for entry, name, fields in kv.iter_values(now.storage, kv_mounts[mount.path]):
                    self.values.add_secret(name and mount.path + name, fields, is_old=entry not in self._written_later)
            elif self.has_keys or prefix != "sys/token/id/":
                for place, stored in self._iter_below(prefix):
                    self._add_current(place, stored)

    def _iter_below(self, prefix: str) -> Iterator[tuple[Place, Entry]]:
        now = self.states.now
        mounts = {mount.uuid: mount for mount in now.mounts}
        for name, ciphertext in now.storage.iter_below(now.root + prefix):
            yield locate(name.removeprefix(now.root), mounts), Entry(now.storage, name, ciphertext)

    def _add_current(self, place: Place, entry: Entry) -> None:
        is_old = entry.name not in self._written_later
        if place.kind is Kind.TOKEN and is_old:
            self.issued[entry.name] = Issued(place, entry)
        elif place.kind is Kind.POLICY or self.values.covers(place):
            fields = parse_objects(place, entry.read())[place.path]
            self.current[place.path] = (place, fields)
            self.values.add_object(place, fields, is_current=True, is_old=is_old)


def _add_objects(
    change: Change, changed: dict[tuple[str, str], Changed]
) -> tuple[dict[str, Fields], dict[str, Fields]]:
    """Add the objects that a change has written, and return all objects of both sides."""
    place = change.place
    old, new = (parse_objects(place, entry and entry.read()) for entry in (change.old, change.new))
    # An alias moves to the entry of its new owner.
    name = "" if place.kind is Kind.IDENTITY else _get_name(change)
    # An entry with one object shows its write even if the content is the same.
    for path in (one for one in {*old, *new} if old.get(one) != new.get(one) or one == place.path):
        one = changed.setdefault((name, path), Changed(place, path, None, None, None))
        one.before = old.get(path, one.before)
        one.end = one.now = new.get(path, one.end)
        one.stamp = hashlib.sha256(change.new.ciphertext).hexdigest() if change.new else ""
    return old, new


def _is_new_credential(change: Change) -> bool:
    """A token or a secret ID with a chosen value gets the entry of an ended one, but another accessor."""
    place, old, new = change
    if not (old and new and place.kind in (Kind.TOKEN, Kind.SECRET_ID)):
        return not old
    name = "accessor" if place.kind is Kind.TOKEN else "secret_id_accessor"
    return bool(parse_fields(old.read()).get(name) != parse_fields(new.read()).get(name))


def _get_name(change: Change) -> str:
    return next(entry.name for entry in (change.old, change.new) if entry)
