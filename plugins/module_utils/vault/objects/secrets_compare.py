# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the objects of a snapshot with those of a live cluster, or of a later snapshot."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from enum import Enum
from functools import partial
from itertools import islice
from typing import Any, NamedTuple, Optional, Protocol

from ...base.errors import SecretsError, VaultApiError, VaultConfigError, VaultPermissionError
from ...base.text import escape_line
from ...base.times import format_time, parse_time
from . import secrets_objects
from .description import Description
from .secrets_objects import (
    CUSTOM,
    ISSUER,
    KV1,
    KV2,
    MOUNT,
    SETTINGS,
    UNFINISHED,
    Collection,
    State,
    list_collections,
    list_described,
    list_mounts,
)

MISSING, CHANGED, OLDER, NEWER, SAME, UNREADABLE = "missing", "changed", "older", "newer", "same", "unreadable"
UNKNOWN = "unknown"
"""The reads are equal, but the object can hold a secret that was not compared."""
STATUSES = (MISSING, CHANGED, OLDER, NEWER, SAME, UNKNOWN, UNREADABLE)
WRITE, UNDELETE = "write", "undelete"

THREADS = 4
MAX_DIFFERENCES = 10_000
"""Further differences are only counted, so that the memory does not grow with the cluster."""
MAX_LINES = 100
"""The differences on a terminal."""
ITEM_ERRORS = (VaultApiError, VaultPermissionError, VaultConfigError)
"""Errors that may affect only one object."""
_BATCH = 512
_MAX_DEPTH = 64


class Choice(str, Enum):
    """What happens if a secret that no read returns differs. In the last two cases, the live one is not known."""

    NONE = ""
    UNDECIDED = "undecided"
    LIVE = "live"
    OLD = "old"
    UNKNOWN = "unknown"
    UNKNOWN_OLD = "unknown, old"


class Side(Protocol):
    """One side of a comparison. See `objects.Cluster`."""

    def read_mounts(self) -> dict[str, State]: ...

    def read_description(self, collection: Collection) -> Description: ...

    def list_names(self, collection: Collection, directory: str) -> list[str]: ...

    def describe(self, collection: Collection, name: str) -> Optional[State]: ...


class Difference(NamedTuple):
    """The result for one object.

    Attributes:
        path: the path in the live cluster.
        status: how the live cluster differs from the snapshot, one of STATUSES.
        action: WRITE, UNDELETE, or "" if the object cannot be restored or needs no restore.
        grants_access: whether the restore may grant access that was withdrawn on purpose.
        seen: `objects.fingerprint` of the live object.
        changed: Unix time of the change in the live cluster, or 0 if Vault does not record it.
        source, target: the collection in the snapshot and in the live cluster.
        is_added: only a comparison with keys and missing mounts has this result. See `is_unrestorable`.
        is_described: only a comparison by the descriptions of the mounts has this result.
        choice: the decision on its hidden secrets.
        is_deleted: the current version of this KV secret has a value on neither side, but may in an earlier state.
        hides_versions: the live KV secret has deleted versions, which an earlier state may show as readable.
        is_recreated: the KV secret was deleted with all its versions, and has new ones.
        settings: the names of the settings of a KV secret that the restore replaces.
        undelete: the versions of a KV secret that the restore undeletes.
        destroyed: the earlier versions of a KV secret that cannot return.
        expiries: the versions that may expire earlier after the restore, each with its old Unix time or 0 for never.
        origin: the position of its state among those of a comparison.
    """

    path: str
    kind: str
    status: str
    detail: str = ""
    action: str = ""
    grants_access: bool = False
    snapshot_version: Optional[int] = None
    live_version: Optional[int] = None
    seen: str = ""
    changed: int = 0
    source: Optional[Collection] = None
    target: Optional[Collection] = None
    is_added: bool = False
    is_described: bool = False
    choice: Choice = Choice.NONE
    is_deleted: bool = False
    hides_versions: bool = False
    is_recreated: bool = False
    settings: Sequence[str] = ()
    undelete: Sequence[int] = ()
    destroyed: Sequence[int] = ()
    expiries: Sequence[tuple[int, int]] = ()
    origin: int = 0


Pair = tuple[Optional[Collection], Optional[Collection]]
"""A collection in the snapshot and in the live cluster."""


class Selection:
    """The objects to compare. In a pattern, ``*`` matches any text, also slashes. A final slash means a directory.

    Args:
        since: leave out the differences that are known to be older than this RFC 3339 time.
        only_missing: leave out all differences but deletions.
        old_secrets, live_secrets: patterns for the objects that get the snapshot's secrets, or that keep their own.

    Raises:
        SecretsError: the time is invalid.
    """

    def __init__(
        self,
        patterns: Sequence[str],
        since: Optional[str] = None,
        *,
        only_missing: bool = False,
        old_secrets: Sequence[str] = (),
        live_secrets: Sequence[str] = (),
    ) -> None:
        self._choices = {Choice.OLD: old_secrets, Choice.LIVE: live_secrets}
        self._patterns = [f"{one}*".lstrip("/") if one.endswith("/") else one.lstrip("/") for one in patterns]
        self._regex = re.compile("|".join(re.escape(one).replace(r"\*", ".*") for one in self._patterns), re.DOTALL)
        self.since, self._only_missing = parse_time(since), only_missing
        if since and not self.since:
            raise SecretsError(f"'{since}' in since is not a time with a time zone, such as 2026-11-24T14:00:00Z.")

    def extend(self, patterns: Sequence[str]) -> Selection:
        """Return a selection that also has these patterns, and no filter."""
        return Selection([*self._patterns, *patterns])

    def matches(self, path: str) -> bool:
        """Return whether a pattern matches the path."""
        return bool(self._regex.fullmatch(path))

    def choose_secret(self, path: str) -> Choice:
        """Return the operator's decision on the hidden secrets of an object."""
        chosen = (choice for choice, patterns in self._choices.items() if Selection(patterns).matches(path))
        return next(chosen, Choice.UNDECIDED)

    def needs_listing(self, directory: str) -> bool:
        """Return whether a wildcard may match an entry of the directory."""
        prefixes = (one.partition("*")[0] for one in self._patterns if "*" in one)
        return any(directory.startswith(text[: text.rfind("/") + 1]) for text in prefixes)

    def list_below(self, directory: str) -> list[str]:
        """Return the rest of each pattern that begins with the directory."""
        return [one.removeprefix(directory) for one in self._patterns if one.startswith(directory)]

    def list_named(self, directory: str) -> set[str]:
        """Return the entries of the directory that the patterns name. They need no permission to list."""
        rests = self.list_below(directory)
        return {name for rest in rests if "*" not in (name := "".join(rest.partition("/")[:2])) and name}

    def may_contain(self, directory: str) -> bool:
        """Return whether a pattern may match a path below the directory."""
        prefixes = ((one.partition("*")[0], "*" in one) for one in self._patterns)
        return any(text.startswith(directory) or (is_open and directory.startswith(text)) for text, is_open in prefixes)

    def keeps(self, difference: Difference) -> bool:
        """Return whether a difference passes the filters."""
        is_old = 0 < difference.changed < self.since
        return difference.status == UNREADABLE or not (is_old or (self._only_missing and difference.status != MISSING))


def compare(old: Side, new: Side, selection: Selection) -> Iterator[Difference]:
    """Yield a result for each selected object that exists on either side. Raises VaultError."""
    yield from compare_mounts(old.read_mounts(), new.read_mounts(), selection)
    pairs, failures = pair_collections(old, new, selection)
    yield from failures
    for one in pairs:
        yield from compare_pair(old, new, selection, one)


def compare_mounts(old: Mapping[str, State], new: Mapping[str, State], selection: Selection) -> Iterator[Difference]:
    """Yield a result for each selected entry of two results of `read_mounts`."""
    for path in filter(selection.matches, sorted(old.keys() | new.keys())):
        yield _compare_plain(path, MOUNT, old.get(path), new.get(path))


def compare_pair(old: Side, new: Side, selection: Selection, collections: Pair) -> Iterator[Difference]:
    """Yield a result for each selected object of a collection. Raises VaultError."""
    source, target = collections
    sides = [(side, one) for side, one in ((old, source), (new, target)) if one]
    # A mount that was moved has two paths.
    prefix = next((one.path for _side, one in sides if selection.may_contain(one.path)), "")
    names = _iter_names(sides, selection, prefix)
    with ThreadPoolExecutor(THREADS) as pool:
        while batch := list(islice(names, _BATCH)):
            yield from filter(None, pool.map(partial(compare_object, old, new, source, target), batch))


def _iter_names(
    sides: Sequence[tuple[Side, Collection]], selection: Selection, prefix: str
) -> Iterator[str | Difference]:
    if prefix and sides[0][1].kind not in SETTINGS:
        yield from walk(sides, selection, prefix)
    elif prefix and selection.matches(prefix):
        yield ""


def pair_collections(old: Side, new: Side, selection: Selection) -> tuple[list[Pair], list[Difference]]:
    """Return the pairs, and a result for each selected mount that does not describe itself. Raises VaultError."""
    tables = [old.read_mounts(), new.read_mounts()]
    # A mount that was moved is selected by either path.
    selected = {mount.uuid for table in tables for mount in list_mounts(table) if selection.may_contain(mount.path)}
    old_collections, new_collections = map(list_collections, tables)
    failures = {}
    for side, table, collections in ((old, tables[0], old_collections), (new, tables[1], new_collections)):
        for mount in list_mounts(table):
            if mount.uuid not in selected or mount.kind == KV1:
                continue
            try:
                collections.extend(list_described(mount, side.read_description(mount)))
            except ITEM_ERRORS as error:
                failures[mount.path] = Difference(mount.path, MOUNT, UNREADABLE, f"its settings and roles: {error}")
    return list(pair(old_collections, new_collections, selection)), list(failures.values())


def pair(old: list[Collection], new: list[Collection], selection: Selection) -> Iterator[Pair]:
    """Pair by UUID. A mount that was disabled and enabled again has only its path in common with the old one."""
    # If a mount was moved and another one has taken its path, the selection decides which one is meant.
    taken = {one.path for one in new} & {one.path for one in old}
    moved = {one.uuid for one in old if one.path in taken}
    candidates = [one for one in new if one.uuid not in moved or selection.may_contain(one.path)]
    by_uuid = {(one.kind, one.directory, one.uuid): one for one in candidates}
    pairs = {source: by_uuid.get((source.kind, source.directory, source.uuid)) for source in old}
    by_path = {(one.kind, one.path, one.type): one for one in new if one not in pairs.values()}
    for source, target in pairs.items():
        yield source, target or by_path.pop((source.kind, source.path, source.type), None)
    yield from ((None, target) for target in by_path.values())


def walk(
    sides: Sequence[tuple[Side, Collection]], selection: Selection, prefix: str, directory: str = ""
) -> Iterator[str | Difference]:
    """Yield the selected names below a directory, and a result for each directory that cannot be listed."""
    names = selection.list_named(prefix + directory)
    for side, collection in sides if selection.needs_listing(prefix + directory) else ():
        try:
            if directory.count("/") > _MAX_DEPTH:
                raise VaultConfigError(f"The path has more than {_MAX_DEPTH} levels.")
            names.update(side.list_names(collection, directory))
        except ITEM_ERRORS as error:
            yield Difference(prefix + directory, collection.kind, UNREADABLE, str(error))
    for name in sorted(names):
        if name.endswith("/") and selection.may_contain(prefix + directory + name):
            yield from walk(sides, selection, prefix, directory + name)
        elif not name.endswith("/") and selection.matches(prefix + directory + name):
            yield directory + name


def compare_object(
    old: Side, new: Side, source: Optional[Collection], target: Optional[Collection], name: str | Difference
) -> Optional[Difference]:
    """Return the result for a name from `walk`, or None if neither side has that object."""
    if isinstance(name, Difference):
        return name
    kind, prefix = (target or source or secrets_objects.POLICIES)[:2]
    place = "in the snapshot, with the login of the restored node: "
    try:
        before, place = source and old.describe(source, name), ""
        after = target and new.describe(target, name)
    except ITEM_ERRORS as error:
        return Difference(prefix + name, kind, UNREADABLE, f"{place}{error}")
    if before is None and after is None:
        return None
    result = (
        _compare_versions(prefix + name, before, after)
        if kind == KV2
        else _compare_plain(prefix + name, kind, before, after)
    )
    if result.action and target is None:
        detail = "no mount of this type and KV version has its path; move any other mount away, and run this again"
        return result._replace(action="", detail=detail)
    if source and target and source.path != target.path and result.status != SAME and source.type != "ssh":
        result = result._replace(detail=f"{result.detail}; its mount was moved from {source.path}")
    return (
        result._replace(seen=secrets_objects.fingerprint(kind, after), source=source, target=target)
        if result.action
        else result
    )


def _compare_plain(path: str, kind: str, before: Optional[State], after: Optional[State]) -> Difference:
    if before == after:
        return Difference(path, kind, SAME)
    if before is None:
        return Difference(path, kind, NEWER, "created after the snapshot")
    fields = sorted(name for name in {*before, *(after or ())} if before.get(name) != (after or {}).get(name))
    status, detail = (MISSING, "deleted") if after is None else (CHANGED, f"differs in {', '.join(fields)}")
    if kind in (MOUNT, ISSUER):
        return Difference(path, kind, status, detail)
    return Difference(path, kind, status, detail, WRITE, grants_access=kind != KV1)


def _compare_versions(path: str, before: Optional[State], after: Optional[State]) -> Difference:
    old, new = (state["version"] if state else None for state in (before, after))
    result = Difference(path, KV2, SAME, "", "", False, old, new, changed=after["changed"] if after else 0)
    is_live = after is not None and after["state"] == "live"
    has_value = before is not None and before["state"] == "live"
    result = result._replace(is_deleted=not (has_value or is_live), hides_versions=bool(after and after["deleted"]))
    if before and after and after["state"] == UNFINISHED and has_history_to_return(before, after):
        return result._replace(status=MISSING, detail="its restore was interrupted", action=WRITE, changed=0)
    if before and has_history_to_return(before, after):
        result = result._replace(status=MISSING, detail="deleted with all its versions", action=WRITE)
        return _add_history(result, before, after) if after else result
    if before and after and has_value:
        return _add_history(_compare_current(result, before, after), before, after)
    return result._replace(status=NEWER, detail="created or undeleted after the snapshot") if is_live else result


def has_history_to_return(before: State, after: Optional[State]) -> bool:
    """Return whether a KV secret has lost all its versions, so that each one can get its old number."""
    if before["state"] == UNFINISHED:
        return False
    if after is None or after["state"] == UNFINISHED:
        return bool(before["live"]) or not before["version"]
    return bool(before["live"]) and not after["version"]


def _add_history(result: Difference, before: State, after: State) -> Difference:
    """Return the result for the current version, with the earlier versions and the settings."""
    old, new = before["settings"], after["settings"]
    settings = [name for name in old if old[name] != new[name]]
    deleted, destroyed = (
        sorted(number for number, created in before["live"].items() if after[state].get(number) == created)
        for state in ("deleted", "destroyed")
    )
    details = [result.detail] if result.detail else []
    details += [f"version {one} was deleted" for one in deleted if one != before["version"]]
    earlier = [one for one in destroyed if one != before["version"]]
    details += [f"version {one} was destroyed, and cannot return" for one in earlier]
    details += [f"{one} differs" if one == CUSTOM else f"{one} is {new[one]}, and was {old[one]}" for one in settings]
    if result.status == SAME and details:
        # The time of the current version says nothing about these changes.
        result = result._replace(status=MISSING if deleted or destroyed else CHANGED, changed=0)
    action = WRITE if settings else result.action or (UNDELETE if deleted else "")
    result = result._replace(settings=settings, undelete=deleted, destroyed=earlier)
    return result._replace(detail="; ".join(details), action=action)


def _compare_current(result: Difference, before: State, after: State) -> Difference:
    old, new = before["version"], after["version"]
    is_same_version = (old, before["created"]) == (new, after["created"])
    # Destroying a version is the way to withdraw a leaked value.
    is_withdrawn = old in after["destroyed"]
    result = result._replace(grants_access=is_withdrawn or after["state"] == "destroyed")
    if after["state"] == "deleted":
        detail = f"version {new} was deleted at {format_time(after['changed'])}"
        if is_same_version:
            return result._replace(status=MISSING, detail=detail, action=UNDELETE)
        # An intruder may have written that version, so only the operator can decide to undelete it.
        detail += f"; this restores the snapshot's version {old}, and 'vault kv undelete' would restore version {new}"
        return result._replace(status=MISSING, detail=detail, action=WRITE)
    if after["state"] == "destroyed":
        return result._replace(status=MISSING, detail=f"version {new} was destroyed", action=WRITE)
    if is_same_version:
        return result
    is_later = after["changed"] >= before["changed"]
    status = NEWER if after["version"] > before["version"] and is_later else CHANGED if is_later else OLDER
    detail = f"version {new} was written at {format_time(after['changed'])}; the snapshot has version {old}"
    detail += ", which was destroyed" * is_withdrawn + f" from {format_time(before['changed'])}" * (old == new)
    times = {**after["live"], **after["deleted"], **after["destroyed"]}
    is_recreated = new < old or times.get(old, before["created"]) != before["created"]
    return result._replace(status=status, detail=detail, action=WRITE, is_recreated=is_recreated)


class Recording:
    """Remembers the answers of one side, so that its node can be destroyed before the next one starts."""

    def __init__(self, side: Side, selection: Selection) -> None:
        self._side: Optional[Side] = side
        self._mounts = side.read_mounts()
        self._answers: dict[tuple[Any, ...], Any] = {}
        for _result in compare(self, self, selection):
            pass
        self._side = None

    def read_mounts(self) -> dict[str, State]:
        """See `objects.Cluster`."""
        return self._mounts

    def read_description(self, collection: Collection) -> Description:
        """See `objects.Cluster`."""
        return self._ask("read_description", collection) or Description({}, {})

    def list_names(self, collection: Collection, directory: str) -> list[str]:
        """See `objects.Cluster`."""
        return list(self._ask("list_names", collection, directory) or ())

    def describe(self, collection: Collection, name: str) -> Optional[State]:
        """See `objects.Cluster`."""
        state: Optional[State] = self._ask("describe", collection, name)
        return state

    def _ask(self, method: str, *arguments: Any) -> Any:
        key = (method, *arguments)
        if self._side and key not in self._answers:
            try:
                self._answers[key] = getattr(self._side, method)(*arguments)
            except ITEM_ERRORS as error:
                self._answers[key] = str(error)
        if isinstance(answer := self._answers.get(key), str):
            raise VaultConfigError(answer)
        return answer


def summarize(
    results: Iterable[Difference], selection: Selection, on_progress: Callable[[int], None] = lambda _count: None
) -> tuple[dict[str, int], list[Difference]]:
    """Return the number of objects by status, and the first MAX_DIFFERENCES differences that pass the filters."""
    counts: Counter[str] = Counter(dict.fromkeys((*STATUSES, "filtered", "omitted"), 0))
    differences: list[Difference] = []
    for number, result in enumerate(results, 1):
        counts[result.status] += 1
        if result.status != SAME and not selection.keeps(result):
            counts["filtered"] += 1
        elif result.status != SAME and len(differences) >= MAX_DIFFERENCES:
            counts["omitted"] += 1
        elif result.status != SAME:
            differences.append(result)
        if not number % 1000:
            on_progress(number)
    return dict(counts), sort_differences(differences)


def sort_differences(differences: Iterable[Difference]) -> list[Difference]:
    """Return the differences by their status, and the restorable ones first."""
    return sorted(differences, key=lambda one: (STATUSES.index(one.status), not one.action))


def format_table(differences: Sequence[Difference], counts: dict[str, int], limit: int = MAX_LINES) -> list[str]:
    """Return the first `limit` differences and the totals as lines for a terminal."""
    width = min(max((len(one.path) for one in differences[:limit]), default=0), 60)
    lines = [
        escape_line(f"{one.status:<10} {one.path:<{width}}  {one.detail}{'; MAY GRANT ACCESS' * one.grants_access}")
        for one in differences[:limit]
    ]
    return [*lines, format_totals(counts), *list_omissions(counts, len(differences[limit:]))]


def format_totals(counts: dict[str, int]) -> str:
    """Return the sentence with the number of objects by status."""
    totals = ", ".join(f"{counts[status]} {status}" for status in STATUSES if counts[status])
    return f"Compared: {totals or 'nothing'}."


def list_omissions(counts: dict[str, int], unlisted: int = 0) -> list[str]:
    """Return a sentence for each kind of difference that is only counted."""
    notes = {
        "are left out by the filters": counts["filtered"],
        "more are only in the files": unlisted,
        f"are beyond the limit of {MAX_DIFFERENCES}: use narrower paths": counts["omitted"],
    }
    return [f"{count} {text}." for text, count in notes.items() if count]
