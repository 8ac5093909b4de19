# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the access that was withdrawn in the window and is valid again, and decide what a repair may withdraw."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from itertools import islice
from typing import NamedTuple, Optional

from ...base.times import format_exact_time
from ...report.model import OpenPoint
from . import access, kinds
from .access import CERTIFICATE, ENTITY, SECRET_ID, TOKEN, Target
from .changes import Timeline, Trust, name_actor
from .cluster import REFUSED
from .events import BY_NAME, BY_VALUE, ORPHANING, RENAMED, Event
from .record import Withdrawal, Withdrawn
from .scan import Scan
from .spool import Change, is_confirmed

PLANNED, OPEN = "planned", "open"
MAX_WANTED = 100_000
"""With more digests than this, every object is hashed, because the digests would not fit into memory."""
MAX_UNRESOLVED = 1000

_TYPES = {
    **dict.fromkeys((kinds.TOKEN_REVOKED, kinds.TOKEN_UNWRAPPED), TOKEN),
    kinds.SECRET_ID_DESTROYED: SECRET_ID,
    kinds.CERTIFICATE_REVOKED: CERTIFICATE,
    **dict.fromkeys((kinds.ENTITY_DISABLED, kinds.ENTITY_SWITCHED), ENTITY),
}
_CREATIONS = (kinds.LOGIN, kinds.TOKEN_CREATED, kinds.SECRET_ID_CREATED, kinds.CERTIFICATE_ISSUED)
_ENTITY_CHANGES = (kinds.ENTITY_ENABLED, kinds.ENTITY_WRITTEN, kinds.ENTITY_DELETED)

Scope = tuple[str, str]
"""The type of the objects, and their path. The tokens of all namespaces are one scope."""


class _Claim(NamedTuple):
    """A logged withdrawal of a target. `objection` is the reason not to repeat it, or ""."""

    event: Event
    witnesses: int
    objection: str


def _rank(claim: _Claim) -> tuple[bool, bool, float]:
    return claim.event.kind != kinds.TOKEN_UNWRAPPED, not claim.objection, claim.event.time


def _get_scope(event: Event) -> Scope:
    kind = SECRET_ID if event.kind == kinds.SECRET_ID_CREATED else _TYPES.get(event.kind, ENTITY)
    role = f"{event.mount}{'/'.join(event.path.lower().split('/')[:2])}/"
    return kind, {TOKEN: "", SECRET_ID: role, ENTITY: event.namespace, CERTIFICATE: event.mount}[kind]


class Withdrawals:
    """Compares the logged withdrawals with the restored cluster. Every method raises VaultError and sqlite3.Error.

    Args:
        protected: glob patterns for the names, roles and policies of credentials that a repair must not touch.
    """

    def __init__(self, scan: Scan, timeline: Timeline, trust: Trust, protected: Sequence[str]) -> None:
        self._scan, self._cluster, self._timeline, self._trust = scan, scan.cluster, timeline, trust
        roles = [one.event.role for one in timeline.backups if is_confirmed(one.witnesses) and one.event.role]
        self._protected = [*protected, *roles]
        self._targets: dict[Scope, dict[str, Target]] = defaultdict(dict)
        self._unreadable: set[Scope] = set()

    def find(self, look_back_days: float) -> Withdrawn:
        """Return the fields ``withdrawals`` and ``withdrawal_counts`` of the record."""
        self._scan.look_back(list(islice(self._list_unjoined(), MAX_UNRESOLVED)), look_back_days)
        self._hash_objects()
        counts: Counter[str] = Counter()
        listed: Counter[bool] = Counter()
        rows: list[Withdrawal] = []
        claims: dict[Target, _Claim] = {}
        for change in self._list_changes(list(_TYPES)):
            found = self._collect_claims(change)
            for target, claim in found.items():
                claims[target] = max(claims.get(target, claim), claim, key=_rank)
            if found or change.event.time < self._timeline.before:
                continue
            reason = self._explain_absence(change)
            counts["unresolved" if reason else "not_in_cluster"] += 1
            listed[is_confirmed(change.witnesses)] += bool(reason)
            if reason and listed[is_confirmed(change.witnesses)] <= MAX_UNRESOLVED:
                claim = _Claim(change.event, change.witnesses, reason)
                rows.append(self._describe(Target(*_get_scope(change.event), ""), claim, []))
        self._object_to_reversed(claims)
        for target, claim in claims.items():
            if row := self._inspect(target, claim):
                rows.append(row)
            elif claim.event.time >= self._timeline.before:
                counts["already_withdrawn"] += 1
        rows.sort(key=lambda row: (row["status"] != PLANNED, not row["name"], row["time"]))
        names = ("unresolved", "not_in_cluster", "already_withdrawn")
        return {"withdrawals": rows, "withdrawal_counts": {name: counts[name] for name in names}}

    def _list_changes(self, names: Sequence[str]) -> Iterator[Change]:
        for change in self._scan.spool.list_changes(names):
            if (mount := self._timeline.locate(change.event)) and not self._timeline.routine.includes(change):
                yield change._replace(copies=[(event._replace(mount=mount), mask) for event, mask in change.copies])

    def _list_unjoined(self) -> Iterator[str]:
        # Forged entries must not use up the limit.
        for confirmed in (True, False):
            for change in self._list_changes([kinds.TOKEN_REVOKED, kinds.SECRET_ID_DESTROYED]):
                for event, _witnesses in change.copies if is_confirmed(change.witnesses) == confirmed else ():
                    accessors = self._scan.spool.find_accessors(event.subject)
                    if event.mode and not any(map(is_confirmed, accessors.values())):
                        yield event.subject

    def _resolve(self, event: Event, witnesses: int) -> dict[str, int]:
        """Return the digests that the event's object can have, each with the witnesses of the whole evidence."""
        if event.mode not in (BY_VALUE, ORPHANING):
            return {event.subject: witnesses} if event.subject else {}
        accessors = self._scan.spool.find_accessors(event.subject)
        return {name: witnesses if is_confirmed(mask) else witnesses & mask for name, mask in accessors.items()}

    def _hash_objects(self) -> None:
        wanted: dict[Scope, set[str]] = defaultdict(set)
        total, after = 0, self._timeline.after
        for change in self._list_changes(list(_TYPES)):
            for event, witnesses in change.copies:
                for name in self._resolve(event, witnesses):
                    if not self._scan.spool.was_created(name, _CREATIONS, after):
                        total += 1
                        wanted[_get_scope(event)].add(name if total <= MAX_WANTED else "all")
        for change in self._list_changes(_ENTITY_CHANGES):
            if (scope := _get_scope(change.event)) in wanted and len(wanted[scope]) <= MAX_WANTED:
                wanted[scope].update(event.subject for event, _witnesses in change.copies)
        for scope, missing in wanted.items():
            for path in self._cluster.namespaces if scope[0] == TOKEN else [scope[1]]:
                try:
                    self._hash_scope(scope, path, missing)
                except REFUSED as error:
                    self._unreadable.add(scope)
                    place = path or "the root namespace"
                    self._cluster.note(OpenPoint(f"Cannot compare each {scope[0]} in {place}: {error}"))

    def _hash_scope(self, scope: Scope, path: str, missing: set[str]) -> None:
        targets, kind = self._targets[scope], scope[0]
        if kind == ENTITY:
            for key, name in access.list_entities(self._cluster, path).items():
                targets.update(dict.fromkeys((f"id/{key}", f"name/{name.lower()}"), Target(kind, path, key)))
            missing -= {name for name in missing if "/" in name}
        if not missing or {".", ".."} & set(path.split("/")):
            return
        hashes = self._cluster.hash_values(access.list_spellings(self._cluster, kind, path))
        for count, (digest, name) in enumerate(hashes):
            if count % 10_000 == 0:
                self._scan.report(f"Comparing each {kind} in {path or 'the root namespace'}: {count} hashes.")
            if digest in missing or "all" in missing:
                targets[digest] = Target(kind, path, name)
                missing.discard(digest)
                if not missing:
                    return

    def _collect_claims(self, change: Change) -> dict[Target, _Claim]:
        found: dict[Target, int] = {}
        for event, witnesses in change.copies:
            for digest, mask in self._resolve(event, witnesses).items():
                if target := self._targets[_get_scope(event)].get(digest):
                    found[target] = found.get(target, 0) | mask
        objection = self._trust.find_objection(change.copies[-1][0])
        if sum(map(is_confirmed, found.values())) > 1:
            objection = objection or "the log names several objects for one request"
        unconfirmed = "neither two sources nor a node's own file confirm it"
        return {
            target: _Claim(change.event, mask, objection or ("" if is_confirmed(mask) else unconfirmed))
            for target, mask in found.items()
        }

    def _explain_absence(self, change: Change) -> str:
        """Return why it is unknown whether a withdrawal without a target is lost. Empty if nothing is to do."""
        event, kind = change.event, _get_scope(change.event)[0]
        if event.kind == kinds.TOKEN_UNWRAPPED:
            return ""
        digests = [name for copy in change.copies for name in self._resolve(*copy)]
        if not digests:
            return (
                f"no entry shows the accessor of this {kind}" if event.subject else "the log does not show the object"
            )
        if kind != CERTIFICATE and any(
            self._scan.spool.was_created(name, _CREATIONS, self._timeline.after) for name in digests
        ):
            return ""
        # A repair has logged the same HMAC, so it needs no known salt.
        repairs = (self._scan.spool.was_created(name, [kinds.REVOKED_LATER], event.time) for name in digests)
        if event.is_response and all(repairs):
            return ""
        if _get_scope(event) in self._unreadable:
            return "the objects of the restored cluster cannot be listed"
        if "/" not in event.subject and not self._scan.is_comparable(change.witnesses):
            return "not comparable: no known value shows that the restored cluster has the salt of this entry"
        if kind == CERTIFICATE:
            return "no certificate in the restored CA matches it. If it is newer, revoke it with its PEM file"
        return "no entity has this name in a usual spelling" if event.mode == BY_NAME else ""

    def _object_to_reversed(self, claims: dict[Target, _Claim]) -> None:
        """Add an objection to each withdrawal that is not certainly the last event of its object."""
        by_scope = defaultdict(list)
        for target in claims:
            by_scope[target.type, target.scope].append(target)
        for change in self._list_changes([*_ENTITY_CHANGES, kinds.ENTITY_SWITCHED, kinds.SECRET_ID_CREATED]):
            for event, _witnesses in change.copies:
                scope = _get_scope(event)
                if event.kind == kinds.SECRET_ID_CREATED:
                    targets = by_scope[scope] if "custom-" in event.path else []
                elif found := self._targets[scope].get(event.subject):
                    targets = [found] if found in claims else []
                else:
                    # An HMAC that cannot be compared can stand for any entity.
                    is_known = "/" in event.subject or self._scan.is_comparable(change.witnesses)
                    targets = [] if is_known and event.mode != BY_NAME else by_scope[scope]
                for target in targets:
                    if not claims[target].objection:
                        claims[target] = claims[target]._replace(objection=_find_reversal(claims[target].event, event))

    def _inspect(self, target: Target, claim: _Claim) -> Optional[Withdrawal]:
        try:
            labels = access.read_labels(self._cluster, target)
        except REFUSED as error:
            return self._describe(target, claim._replace(objection=f"it cannot be read: {error}"), [])
        if labels is None or (claim.event.kind == kinds.TOKEN_UNWRAPPED and "response-wrapping" not in labels):
            return None
        if claim.event.kind == kinds.ENTITY_SWITCHED:
            claim = claim._replace(objection="the log does not show whether the entity was disabled or enabled")
        objection = claim.objection or self._find_danger(target, claim.event, labels)
        return self._describe(target, claim._replace(objection=objection), labels)

    def _find_danger(self, target: Target, event: Event, labels: Sequence[str]) -> str:
        own = self._cluster.own_token
        is_own_role = target.type == SECRET_ID and (own.get("meta") or {}).get("role_name") in labels
        if is_own_role or target.name in (own.get("accessor"), own.get("entity_id")):
            return "this run may be using it"
        if any(fnmatchcase(label, text) for label in (target.name, *labels) for text in self._protected):
            return "it is protected, because the backup or the log pipeline may be using it"
        if event.mode == ORPHANING:
            return "its child tokens stayed valid, but the command revokes them too"
        if event.kind == kinds.TOKEN_REVOKED and not own.get("orphan"):
            return "it may be a parent of this run's token: log in with an auth method, or use an orphan token"
        return ""

    def _describe(self, target: Target, claim: _Claim, labels: Sequence[str]) -> Withdrawal:
        return {
            "type": target.type,
            "scope": target.scope,
            "name": target.name,
            "labels": list(labels),
            "path": claim.event.mount + claim.event.path,
            "time": format_exact_time(claim.event.time),
            "actor": name_actor(claim.event),
            "sources": self._scan.name_witnesses(claim.witnesses),
            "status": OPEN if claim.objection else PLANNED,
            "reason": claim.objection,
            "command": target.format_command(self._cluster.product) if target.name else "",
            "request_id": claim.event.id,
        }


def _find_reversal(withdrawal: Event, other: Event) -> str:
    """Return how another event of the same object may have undone a withdrawal, or ""."""
    is_by_name = not withdrawal.subject.startswith("id/") and withdrawal.mode != RENAMED
    if is_by_name and other.mode == RENAMED and other.time < withdrawal.time:
        return "the entity may have been renamed, so its name may have meant another entity"
    if other.time <= withdrawal.time or other.kind in (kinds.ENTITY_WRITTEN, kinds.ENTITY_DELETED):
        return ""
    action = "set again as a custom secret ID" if other.kind == kinds.SECRET_ID_CREATED else "enabled again"
    return f"it may have been {action} at {format_exact_time(other.time)} by {name_actor(other)}"
