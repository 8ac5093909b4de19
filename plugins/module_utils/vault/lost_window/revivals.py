# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the access that was withdrawn with a deletion or a write, and that the recovery has brought back.

The log has the name of each written field, and the HMAC of its value. A field is repaired if the live object has that
value, or if the last request after the recovery has set it. Another value may be the old one, or an empty password,
which Vault ignores.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Optional

from ...base.times import format_exact_time, parse_time
from ...base.untrusted import load_json
from ...report.model import OpenPoint
from . import kinds
from .changes import LOST, Timeline, Trust, build_command, name_actor
from .cluster import REFUSED
from .entries import digest, get_object, is_unaltered
from .events import Event, list_texts
from .moves import Moves
from .record import Withdrawal
from .scan import Scan
from .spool import Change, is_confirmed
from .withdrawals import OPEN

MAX_CHANGES = 20_000

Values = dict[str, list[str]]
"""The digests of the items of each field."""

# Such as users/ada/password or keys/orders/rotate, which change users/ada and keys/orders.
_BELOW_OBJECT = re.compile(r"((?:oidc/)?(?:users|keys?|issuer)/[^/]+)/(password|policies|config|rotate|revoke)")
_SOFT_DELETION = re.compile(r"(keys/[^/]+)/soft-delete(-restore)?")
_NAMED_IN_BODY = re.compile(r"(entity|group)(-alias|/batch-delete|/merge)?|(leases/)?revoke")
_GUARD = re.compile(r".*/(crls|mfa/login-enforcement)/.+")
"""These objects withdraw access by their existence."""
_WITHOUT_OBJECT = (kinds.PREFIX_REVOKED, kinds.LEASE_REVOKED, kinds.KEYRING_ROTATED)
_SYNONYMS = {"rules": "policy", "password_hash": "password"}
_UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
_NOT_COMPARED = ("id", "name", "username", "role_name", "disabled")
"""They only select the object. `Withdrawals` judges a disabled entity."""
_NOT_REPEATED = "no confirmed audit entry shows that it was repeated after the recovery"
_REWRITTEN = ". A request after the recovery has written it differently. If that is right, add it to the option checked"


@dataclass
class _Object:
    """What the window has done to an object, and what the requests after the recovery have done.

    Attributes:
        last: the last lost change.
        actions: ``delete``, ``rotate``, ``revoke``, ``destroy``, or the digests of a request whose object is unknown.
        key_version: the version that a rotation has made, or 0.
        destroyed: the digests of the numbers of a secret's destroyed versions.
        later: for an action or a field, whether the last request for it has repeated the lost one.
    """

    last: Change
    is_readable: bool
    actions: set[str] = field(default_factory=set)
    values: Values = field(default_factory=dict)
    key_version: int = 0
    destroyed: set[str] = field(default_factory=set)
    later: dict[str, bool] = field(default_factory=dict)


class Revivals:
    """Compares the lost deletions and writes with the restored cluster. Raises VaultError and sqlite3.Error.

    Args:
        checked: the paths of the objects for which a later write with another value counts as the repair.
    """

    def __init__(self, scan: Scan, timeline: Timeline, trust: Trust, checked: Sequence[str]) -> None:
        self._checked = checked
        self._scan, self._cluster, self._timeline, self._trust = scan, scan.cluster, timeline, trust
        self._objects: dict[str, _Object] = {}
        self._names: dict[str, dict[str, str]] = {}
        self._moves = Moves(self._cluster)

    def find(self) -> list[Withdrawal]:
        """Return an open withdrawal for each object that is not shown to be repaired."""
        changes = list(islice(self._list_changes(), MAX_CHANGES))
        if len(changes) == MAX_CHANGES:
            self._cluster.note(OpenPoint(f"Only {MAX_CHANGES} deletions and writes of access were checked."))
        for change in sorted(changes, key=lambda one: one.event.time):
            if change.event.kind == kinds.LATER:
                self._add_later(change)
            elif change.event.kind == kinds.MOUNT_MOVED:
                self._moves.add(change)
            else:
                for one in (change, *self._moves.trace_back(change)):
                    self._add(one)
        reasons = ((path, one, self._inspect(path, one)) for path, one in sorted(self._objects.items()))
        return [self._describe(path, one, reason) for path, one, reason in reasons if reason]

    def _list_changes(self) -> Iterator[Change]:
        names = [*kinds.WITHDRAWING, *kinds.SOMETIMES_WITHDRAWING, kinds.MOUNT_MOVED, kinds.LATER]
        for change in self._scan.spool.list_changes(names):
            event = change.event
            if not (event.values and self._timeline.locate(event)) or self._trust.is_excluded(event):
                continue
            if event.kind == kinds.LATER:
                yield from [change] if is_confirmed(change.witnesses) else []
            elif self._timeline.judge(change):
                yield change

    def _add_later(self, change: Change) -> None:
        path, action, values = self._identify(change.event)
        one = self._objects.get(path)
        # The response to a lost request can be later than the end of the window.
        if one is None or one.last.event.id == change.event.id:
            return
        if action == "delete":
            one.later = dict.fromkeys((*one.actions, *one.values), True)
        elif action:
            one.later[action] = True
        elif "delete" in one.later and not one.values:
            one.later["delete"] = False
        # Each audit device has its own HMACs.
        copies = [self._identify(event)[2] for event, _witnesses in change.copies]
        for name in values.keys() & one.values.keys():
            one.later[name] = any(set(copy.get(name, ())) == set(one.values[name]) for copy in copies)

    def _add(self, change: Change) -> None:
        event = change.event
        path, action, values = self._identify(event)
        if not (action or values):
            return
        is_readable = is_unaltered(path) and not {".", ".."} & set(path.split("/"))
        is_readable = is_readable and event.kind not in _WITHOUT_OBJECT and action != event.values
        one = self._objects.setdefault(path, _Object(change, is_readable))
        one.last, one.key_version = change, event.version or one.key_version
        one.actions.update(filter(None, [action]))
        if action == "destroy":
            one.destroyed.update(values.pop("versions", ()))
        # A role that was deleted and created again has lost its other fields and its secret IDs, so "delete" stays.
        one.values = {} if action == "delete" else {**one.values, **values}

    def _identify(self, event: Event) -> tuple[str, str, Values]:
        """Return the path of a request's object, its action or "", and the values that it sets."""
        mount, path = self._timeline.locate(event), event.path.rstrip("/")
        sent: Values = load_json(event.values)
        values = {_SYNONYMS.get(name, name).removeprefix("token_"): sent[name] for name in sent.keys() - _NOT_COMPARED}
        if mount.endswith(("sys/", "identity/")) and _NAMED_IN_BODY.fullmatch(path):
            found = self._find_named(mount + path, sent) if values and path in ("entity", "group") else ""
            # Only the same request repairs an unknown object.
            return (found, "", values) if found else (mount + path, event.values if values else "", {})
        if mount.endswith("sys/") and re.match("(leases/)?revoke|rotate", path):
            return mount + path, "repeat", {}
        if event.kind == kinds.SECRET_DESTROYED and event.operation != "delete":
            return f"{mount}metadata/{path.removeprefix('destroy/')}", "destroy", values
        if soft := _SOFT_DELETION.fullmatch(path):
            return mount + soft[1], "", {"soft_deleted": [digest("false" if soft[2] else "true")]}
        action = "delete" if event.operation == "delete" else ""
        if below := _BELOW_OBJECT.fullmatch(path):
            path, action = below[1], below[2] if below[2] in ("rotate", "revoke") else ""
        path = re.sub("^policy/", "policies/acl/", path)
        # Vault ignores the case of these names.
        return mount + (path.lower() if path.startswith(("policies/acl/", "users/")) else path), action, values

    def _find_named(self, directory: str, sent: Values) -> str:
        """Return the path of the entity or the group whose ID or name a body has, or ""."""
        selector = "id" if "id" in sent else "name"
        directory += f"/{selector}"
        if directory not in self._names:
            try:
                self._names[directory] = dict(
                    self._cluster.hash_values((x, x) for x in self._cluster.list_keys(directory))
                )
            except REFUSED:
                self._names[directory] = {}
        name = self._names[directory].get("".join(sent.get(selector, ())))
        return f"{directory}/{name}" if name else ""

    def _inspect(self, path: str, one: _Object) -> str:
        """Return why the access may be valid again, or ""."""
        repaired = {name for name, is_repeated in one.later.items() if is_repeated or path in self._checked}
        one.actions -= repaired
        one.values = {name: digests for name, digests in one.values.items() if name not in repaired}
        if not (one.actions or one.values):
            return ""
        if not one.is_readable:
            return f"its state is unknown: no object shows this change, and {_NOT_REPEATED}"
        try:
            return self._judge(path, one, self._read(path, one.last.event))
        except REFUSED as error:
            return f"its state is unknown: {_NOT_REPEATED}, and it cannot be read: {error}"

    def _judge(self, path: str, one: _Object, live: Optional[Mapping[str, Any]]) -> str:
        if live is None:
            return "it is missing, so it restricts nothing" if one.values and _GUARD.fullmatch(path) else ""
        if one.last.event.kind == kinds.SECRET_DESTROYED:
            return self._find_revived_versions(one, get_object(live, "versions"))
        if "delete" in one.actions and one.last.event.operation != "delete":
            return "it was deleted and created again in the window. A write is not enough: delete it, then create it"
        if "delete" in one.actions:
            return "it was deleted in the window, and exists again. Delete it again"
        if "rotate" in one.actions and not 0 < one.key_version <= (live.get("latest_version") or 0):
            return "the key from before its rotation is in use again. For a transit key, see DATA LOSS first"
        if "revoke" in one.actions and not live.get("revoked"):
            return "it is no longer revoked"
        return self._compare(one.values, {name.removeprefix("token_"): live[name] for name in sorted(live)})

    def _find_revived_versions(self, secret: _Object, versions: Mapping[str, Any]) -> str:
        """A version from after the recovery can have the number of one that was lost."""
        old = [name for name, one in versions.items() if parse_time(one.get("created_time")) < self._scan.window.end]
        hashes = self._cluster.hash_values((name, name) for name in old if not versions[name].get("destroyed"))
        revived = sorted({name for one, name in hashes if "delete" in secret.actions or one in secret.destroyed})
        text = f"version {', '.join(revived)} was destroyed in the window, and exists again. Use kv destroy"
        return text if revived else ""

    def _read(self, path: str, event: Event) -> Optional[Mapping[str, Any]]:
        if event.kind not in (kinds.MOUNT_DISABLED, kinds.NAMESPACE_DELETED):
            return self._cluster.read(path)
        name = event.namespace + re.sub("^(mounts|namespaces)/", "", event.path.rstrip("/")) + "/"
        return {} if name in self._cluster.mounts or name in self._cluster.namespaces else None

    def _compare(self, values: Values, live: Mapping[str, Any]) -> str:
        hidden = sorted(values.keys() - live.keys())
        differing = [name for name in sorted(values) if name in live and not self._is_same(values[name], live[name])]
        reasons = [f"the live object lacks the lost value of {', '.join(differing)}"] if differing else []
        if hidden:
            reasons.append(f"the old {', '.join(hidden)} may be valid again: no read shows it, and {_NOT_REPEATED}")
        return "; ".join(reasons)

    def _is_same(self, digests: list[str], value: object) -> bool:
        """The command line sends a list as one text with commas, and seconds with a unit."""
        items = list_texts(value)
        spellings = [",".join(items)]
        if isinstance(value, int) and not isinstance(value, bool):
            spellings += [f"{value // size}{unit}" for unit, size in _UNITS.items() if not value % size]
        # Vault refuses to hash an empty text, so such a field needs a later write.
        texts = dict(self._cluster.hash_values((text, text) for text in {*items, *spellings} if text))
        sent = [texts.get(one) for one in digests]
        return set(sent) == set(items) or (len(sent) == 1 and sent[0] in spellings)

    def _describe(self, path: str, one: _Object, reason: str) -> Withdrawal:
        change, event = one.last, one.last.event
        if not all(one.later.values()):
            reason += _REWRITTEN
        objection = self._trust.find_objection(event)
        may_repeat = not objection and self._timeline.judge(change) == LOST and is_confirmed(change.witnesses)
        may_repeat = may_repeat and self._timeline.locate(event) == event.mount
        # A deletion of the metadata would also destroy the versions from after the recovery.
        may_repeat = may_repeat and event.kind != kinds.SECRET_DESTROYED
        return {
            "type": event.kind,
            "scope": event.namespace,
            "name": path,
            "labels": [],
            "path": event.mount + event.path,
            "time": format_exact_time(event.time),
            "actor": name_actor(event),
            "sources": self._scan.name_witnesses(change.witnesses),
            "status": OPEN,
            "reason": f"{reason}. Check the change before you repeat it: {objection}" if objection else reason,
            "command": build_command(self._cluster.product, event) if may_repeat else "",
            "request_id": event.id,
        }
