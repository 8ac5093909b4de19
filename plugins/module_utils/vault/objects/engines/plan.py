# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add missing mounts, keys, identities and the stored entries to the comparison of the reads."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, cached_property
from typing import Optional

from ....base.errors import SecretsError
from ...snapshot.reader.storage import parse_fields
from .. import expiry, secrets_compare
from ..description import Description
from ..secrets_compare import CHANGED, ITEM_ERRORS, MISSING, SAME, UNREADABLE, WRITE, Difference, Selection
from ..secrets_objects import (
    ISSUER,
    KV1,
    KV2,
    MOUNT,
    PLANNED,
    ROLE,
    ROLE_SETTING,
    SETTING,
    SETTINGS,
    SSH_ROLE,
    Cluster,
    Collection,
    State,
    describe_mount,
    list_mounts,
)
from ..versioned_secrets import Secret
from . import aliases, default_issuer, described, entries, identities, leftovers, mounts, pki, ssh, transit
from .entries import Stored
from .sides import Mounts, OpenStorage, iter_names

KEY_KINDS = (transit.KEY, ISSUER, pki.KEY, ssh.CA)
ENGINES = {"transit": transit, "pki": pki, "ssh": ssh}
_COMMON_AUTH_ROLES = re.compile(r"(approle|kubernetes|jwt|oidc) role/|(ns_)?token roles/|userpass users/")
"""The types and directories of the roles that a comparison must be able to read. See `is_unrestorable`."""


class Plan:
    """The comparison of a snapshot with the live cluster. Raises VaultError.

    Args:
        snapshot: an OpenStorage, unless `no_keys` says why keys cannot return.
        read_stored: compares a new snapshot of the live cluster. Without it, only the reads are compared. KV secrets
            and policies never make the plan call it.

    Attributes:
        notes: what cannot return. They are complete after `compare`.
    """

    def __init__(
        self,
        snapshot: Cluster,
        live: Cluster,
        selection: Selection,
        no_keys: str,
        read_stored: Optional[Callable[[], Stored]] = None,
    ) -> None:
        self._read_stored = read_stored
        self._without_secrets: set[Collection] = set()
        self._snapshot, self._live, self._selection, self._no_keys = snapshot, live, selection, no_keys
        self._live_mounts = live.read_mounts()
        self._old_mounts = snapshot.read_mounts()
        self.notes: list[str] = []
        self._pairs = dict(self._pair_mounts())
        self._named = selection
        self._selection = selection.extend(list(self._iter_needed_paths()))

    def compare(self) -> Iterator[Difference]:
        """Yield a result for each selected object, and for what it needs."""
        yield from leftovers.find_named(self._snapshot, self._named)
        planned = {target: source for source, target in self._pairs.items() if target.uuid == PLANNED}
        replaced = set(map(mounts.get_key, planned))
        for source, target in self._pairs.items():
            if target.uuid == source.uuid and target.path != source.path and self._named.list_below(source.path):
                yield _report_move(source, target)
            is_wanted = self._is_whole(source) or self._named.list_below(f"{source.path}config")
            if is_wanted and target in planned:
                yield _offer_mount(planned.pop(target), target)
            elif self._is_whole(source) and self._has_settings_in_mount_row(source, target):
                yield from self._compare_settings(source, target)
        for result in self._compare_objects():
            if result.action and result.target and result.target.uuid == PLANNED:
                # The first object that needs a mount brings it into the plan.
                for target in [one for one in planned if result.target.path.startswith(one.path)]:
                    yield _offer_mount(planned.pop(target), target)
                yield result._replace(is_added=True)
            elif result.kind == SSH_ROLE:
                yield result._replace(is_added=True)
            elif result.kind != MOUNT or result.path not in replaced:
                yield result
        yield from self._compare_identities()
        yield from self._compare_default_issuers()
        yield from self._compare_leftovers()

    @cached_property
    def _stored(self) -> Stored:
        stored = self._read_stored() if self._read_stored else Stored()
        if stored.problem:
            self.notes.append(
                f"Secrets that no read returns, and objects of other kinds, were not compared. {stored.problem}"
            )
        elif stored.others:
            self.notes.append(
                f"Differing entries of bookkeeping, such as tokens, or that reads compare: {stored.others}."
            )
        return stored

    def _compare_identities(self) -> Iterator[Difference]:
        """The logins of an auth method need its entities and groups."""
        needed = []
        for source, target in self._pairs.items():
            if source.is_auth and (target.uuid != source.uuid or self._is_whole(source)):
                with suppress(*ITEM_ERRORS):  # The comparison of its aliases reports the error.
                    needed += aliases.list_deleted_owners(self._snapshot, source, self._live)
        results = identities.Identities(aliases.Pairing(self._snapshot, self._live)).compare(self._named.extend(needed))
        # A deleted member can be needed by several objects.
        yield from {result.path: result for result in results}.values()

    def _compare_default_issuers(self) -> Iterator[Difference]:
        old, live = list_mounts(self._old_mounts), list_mounts(self._live_mounts)
        for source, target in secrets_compare.pair(old, live, self._named):
            if source is None or target is None or source.kind not in ("pki", "ssh"):
                continue
            if self._named.matches(target.path + default_issuer.SETTING):
                yield from default_issuer.compare(self._snapshot, source, self._live, target)

    def _compare_leftovers(self) -> Iterator[Difference]:
        """Yield a result for each selected entry that differs, and that no other result stands for."""
        sources = {(target.path, target.type): source for source, target in self._pairs.items()}
        covers_mount = any(self._is_whole(source) and source.kind not in (KV1, KV2) for source in sources.values())
        covers_system = any(map(self._named.needs_listing, ("sys/", "identity/")))
        lost = {source.path for source, target in self._pairs.items() if target.uuid != source.uuid}
        if not (covers_mount or covers_system or lost or "_stored" in vars(self)):
            return
        for values in self._stored.differing.values():
            mount = values.place.mount
            source = sources.get((mount.path, mount.type)) if mount else None
            if mount and mount.type != "identity" and (source is None or self._is_covered(source, values.place.name)):
                continue
            # The server deletes a quota together with its mount.
            is_quota_of_lost = mount is None and parse_fields(values.old or b"").get("mount_path") in lost
            is_known = not self._stored.problem or (source is not None and self._pairs[source].uuid == PLANNED)
            if is_quota_of_lost or (is_known and self._selection.matches(values.place.path)):
                yield leftovers.describe_entry(values)

    def _is_covered(self, source: Collection, entry: str) -> bool:
        try:
            return entries.is_described(entry, self._snapshot.read_description(source))
        except ITEM_ERRORS:
            return False

    def _is_whole(self, source: Collection) -> bool:
        return self._named.matches(source.path) or self._named.matches(mounts.get_key(source))

    def _iter_needed_paths(self) -> Iterator[str]:
        """A deleted mount returns with its content. In a new mount, a role does not work without the configuration."""
        for source, target in self._pairs.items():
            if target.uuid == PLANNED and self._is_whole(source):
                yield source.path
            elif target.uuid != source.uuid and not mounts.has_own_code(source):
                yield f"{source.path}config*"
        for mount in list_mounts(self._old_mounts):
            if mount.kind == "ssh" and self._named.list_below(f"{mount.path}roles/"):
                # The server removes a deleted role from this list.
                yield f"{mount.path}config/zeroaddress"

    def _has_settings_in_mount_row(self, source: Collection, target: Collection) -> bool:
        """Return whether `mounts.restore` writes the settings, instead of a result for each of them."""
        if target.uuid == source.uuid or not mounts.has_own_code(source):
            return False
        try:
            return target.uuid == PLANNED or (self._is_whole(source) and mounts.is_empty(self._live, target))
        except ITEM_ERRORS:
            # The comparison of its content reports the error.
            return False

    def _compare_objects(self) -> Iterator[Difference]:
        for source, target in self._pairs.items():
            if source.kind in ENGINES and isinstance(self._snapshot, OpenStorage):
                results = self._compare_keys(Mounts(self._snapshot, source, self._live, target, target.uuid != PLANNED))
                is_named = self._named.may_contain(source.path)
                yield from (one._replace(is_described=one.is_described or not is_named) for one in results)
            elif source.is_auth and self._needs_aliases(source, target):
                results = aliases.compare(self._snapshot, source, self._live, target)
                yield from (one._replace(is_described=True) for one in results)
        # A mount that was enabled again has another UUID, and its content has its own results.
        old, new = (
            {key: {**one, "uuid": ""} for key, one in table.items()} for table in (self._old_mounts, self._live_mounts)
        )
        yield from secrets_compare.compare_mounts(old, new, self._named)
        live = _WithPlanned(self._live, self._live_mounts)
        pairs, failures = secrets_compare.pair_collections(self._snapshot, live, self._selection)
        yield from (failure._replace(is_described=True) for failure in failures)
        for pair in self._redirect(pairs):
            yield from self._compare_pair(live, pair)

    def _needs_aliases(self, source: Collection, target: Collection) -> bool:
        """The name of an alias of the AWS method changes with its role."""
        is_named = self._is_whole(source) or self._named.matches(target.path + aliases.ALIASES)
        return is_named or target.uuid != source.uuid or source.type == "aws"

    def _compare_pair(self, live: _WithPlanned, pair: secrets_compare.Pair) -> Iterator[Difference]:
        source, target = pair
        read_limit = cache(self._read_limit)
        for result in secrets_compare.compare_pair(self._snapshot, live, self._selection, pair):
            if not self._counts(result, pair):
                continue
            if source is None or target is None:
                yield self._mark(result, [one for one in pair if one])
                continue
            name = result.path.removeprefix(target.path)
            if result.kind == KV2 and result.action:
                secrets = Secret(self._snapshot, source, name), Secret(self._live, target, name)
                yield self._mark(expiry.predict(result, *secrets, read_limit(source, target)), [source, target])
                continue
            yield self._mark(self._add_hidden(result, source, target, name), [source, target])
            if result.status in (SAME, CHANGED):
                yield from self._compare_logins(source, target, name)

    def _read_limit(self, source: Collection, target: Collection) -> float:
        """The same run may restore the configuration of the KV mount."""
        sides = [] if target.uuid == PLANNED else [(self._live, target)]
        if not sides or self._selection.matches(f"{target.path}config"):
            sides.append((self._snapshot, source))
        return min(expiry.read_limit(*side) for side in sides)

    def _add_hidden(self, result: Difference, source: Collection, target: Collection, name: str) -> Difference:
        """Return the result of the reads with what the stored entries show."""
        is_judged = self._read_stored and described.has_entry_to_judge(source) and source.kind != ISSUER
        if not is_judged or result.status not in (SAME, CHANGED, MISSING):
            return result
        is_settled = source in self._without_secrets if self._stored.problem else not self._stored.find(target, name)
        if result.status == SAME and is_settled:
            return result
        live = None if result.status == MISSING else self._live
        choice = self._named.choose_secret(result.path)
        try:
            one = described.Described(self._snapshot, live, self._stored, (source, target, name), choice)
        except ITEM_ERRORS as error:
            return Difference(result.path, result.kind, UNREADABLE, str(error))
        if result.status == SAME and not one.unknown:
            # The objects of a directory have the same fields.
            self._without_secrets.add(source)
        return one.refine(result)

    def _compare_logins(self, source: Collection, target: Collection, name: str) -> Iterator[Difference]:
        """A read of an AppRole returns neither its role ID nor its secret IDs."""
        if source.type != "approle" or source.kind != ROLE or "/" in name:
            return
        if f"{name}/role-id" not in self._selection.list_below(target.path):
            yield from described.compare_role_id(self._snapshot, self._live, source, target, name)
        with suppress(*ITEM_ERRORS):
            path = target.path + name
            if loss := described.describe_lost_secret_ids(self._snapshot, source.path + name, self._live, path):
                self.notes.append(f"{path}: {loss} If a client still has one, issue a new one at {path}/secret-id.")

    def _counts(self, result: Difference, pair: secrets_compare.Pair) -> bool:
        """An intact setting must not hide that the paths match no secret or role."""
        if result.kind not in SETTINGS or result.status != SAME:
            return True
        is_of_kv = pair[0] is not None and pair[0].type in ("kv", "generic")
        return "" in self._named.list_below(result.path) if is_of_kv else self._named.matches(result.path)

    def _mark(self, result: Difference, sides: list[Collection]) -> Difference:
        """Return the result with its place in a confirmation, and with the effect of its write."""
        name = result.path.removeprefix(sides[-1].path)
        is_named = not result.action or any(self._named.matches(side.path + name) for side in sides)
        marked = result._replace(is_described=not is_named or self._needs_description(sides[-1]))
        effect = described.describe_effect(result) if result.action else ""
        return marked._replace(detail=f"{result.detail}; {effect}") if effect else marked

    def _needs_description(self, collection: Collection) -> bool:
        if collection.is_auth:
            is_common = _COMMON_AUTH_ROLES.fullmatch(f"{collection.type} {collection.directory}")
            return collection.uuid == PLANNED or not is_common
        if collection.kind == SSH_ROLE:
            return bool(self._no_keys)
        return collection.kind in (ROLE, *SETTINGS)

    def _compare_keys(self, pair: Mounts) -> Iterator[Difference]:
        engine = ENGINES[pair.source.kind]
        try:
            results = list(engine.compare(pair, self._selection))
            pair_issuers(pair)
        except (SecretsError, *ITEM_ERRORS) as error:
            failure = Difference(pair.target.path, pair.source.kind, UNREADABLE, f"its keys: {error}")
            yield failure._replace(is_added=not self._names_keys(pair.target))
            return
        if any(result.action for result in results):
            self.notes.append(f"{pair.target.path}: {engine.LIMITS}")
        for result in results:
            # Without keys, an issuer is compared too.
            yield result._replace(is_added=bool(result.action) or result.kind != ISSUER)

    def _names_keys(self, mount: Collection) -> bool:
        """Return whether the operator has asked for this mount's keys, and not only for its roles or for all mounts."""
        return any(not rest.startswith("roles/") for rest in self._selection.list_below(mount.path))

    def _redirect(self, pairs: list[secrets_compare.Pair]) -> Iterator[secrets_compare.Pair]:
        """Yield the pairs with the mounts of this plan, and without what returns with a mount or with its keys."""
        sources = {source.uuid: source for source in self._pairs}
        for old, new in pairs:
            if old is None or old.uuid not in sources:
                # Such a setting returns with its mount, and the note about the keys says why that mount does not.
                needs_keys = old is not None and old.kind in SETTINGS and old.type in ENGINES and bool(self._no_keys)
                if new or not needs_keys:
                    yield old, new
                continue
            source = sources[old.uuid]
            target = self._pairs[source]
            is_in_mount_row = old.kind == SETTING and self._has_settings_in_mount_row(source, target)
            is_default = old.kind == ROLE_SETTING and target.uuid == PLANNED and not self._is_stored(old)
            if old.kind != ISSUER and not is_in_mount_row and not is_default:
                yield old, target.locate(old.kind, old.directory)

    def _is_stored(self, setting: Collection) -> bool:
        """A read returns the defaults of a setting that nobody has written."""
        return not isinstance(self._snapshot, OpenStorage) or bool(entries.read_object(self._snapshot, setting, ""))

    def _pair_mounts(self) -> Iterator[tuple[Collection, Collection]]:
        """Yield each selected mount of the snapshot whose content can return, with its live or planned mount."""
        old, live = list_mounts(self._old_mounts), list_mounts(self._live_mounts)
        for source, target in secrets_compare.pair(old, live, self._selection):
            if source is None or source.path == "auth/token/" or not self._is_selected(source, target):
                continue
            if source.kind in ENGINES and self._no_keys:
                self.notes.append(f"{source.path}: Its keys were not compared. {self._no_keys}")
                continue
            chosen = self._avoid_other_ca(source, target) if target and source.kind == "ssh" else target
            if chosen or self._is_free(source.path):
                yield source, chosen or source._replace(uuid=PLANNED)

    def _is_selected(self, source: Collection, target: Optional[Collection]) -> bool:
        paths = [mount.path for mount in (source, target) if mount]
        return any(map(self._selection.may_contain, paths)) or self._selection.matches(mounts.get_key(source))

    def _is_free(self, path: str) -> bool:
        taken = [describe_mount(key, state).path for key, state in self._live_mounts.items()]
        return not any(path.startswith(other) or other.startswith(path) for other in taken)

    def _avoid_other_ca(self, source: Collection, target: Collection) -> Collection:
        """Return a mount without a foreign CA. A mount of Vault has only one, and its roles sign with that one."""
        try:
            wanted = {ca.public_key for ca in ssh.list_cas(self._snapshot, source.path)}
            for name in iter_names(target.path.rstrip("/")):
                if self._is_free(f"{name}/"):
                    return source._replace(path=f"{name}/", uuid=PLANNED)
                state = self._live_mounts.get(f"sys/mounts/{name}")
                if state is None:
                    break
                if state["type"] == "ssh":
                    present = {ca.public_key for ca in ssh.list_cas(self._live, f"{name}/")}
                    if not (wanted and present) or wanted & present:
                        return target._replace(path=f"{name}/", uuid=state["uuid"])
        except ITEM_ERRORS:
            # The comparison of its keys reports the error.
            return target
        return target

    def _compare_settings(self, source: Collection, target: Collection) -> Iterator[Difference]:
        """Compare an empty mount that was enabled again, for example by Terraform, or by a restore that was killed."""
        try:
            differing = ", ".join(mounts.find_differing(self._snapshot, source, self._live, target))
        except ITEM_ERRORS as error:
            self.notes.append(f"{target.path}: Its settings were not compared. {error}")
            return
        if differing:
            detail = f"is empty, and differs in {differing}"
            yield _offer_mount(source, target)._replace(status=CHANGED, detail=detail, grants_access=True)


def _report_move(source: Collection, target: Collection) -> Difference:
    detail = f"was moved to {target.path}, where its objects are compared; if clients use the old path, move it back"
    return Difference(source.path, MOUNT, CHANGED, detail, is_described=True)


def _offer_mount(source: Collection, target: Collection) -> Difference:
    is_elsewhere = target.path != source.path
    reason = f"{source.path} has another CA, which stays" if is_elsewhere else "deleted"
    detail = f"{reason}; this enables the mount with its old settings"
    result = Difference(mounts.get_key(target), MOUNT, MISSING, detail, WRITE, is_elsewhere or source.is_auth)
    is_described = not mounts.has_own_code(source)
    return result._replace(seen="absent", source=source, target=target, is_added=True, is_described=is_described)


class _WithPlanned:
    """The live cluster, in which the planned mounts are empty."""

    def __init__(self, live: Cluster, live_mounts: dict[str, State]) -> None:
        self._live, self._mounts = live, live_mounts

    def read_mounts(self) -> dict[str, State]:
        return self._mounts

    def read_description(self, collection: Collection) -> Description:
        return self._live.read_description(collection)

    def list_names(self, collection: Collection, directory: str) -> list[str]:
        return [] if collection.uuid == PLANNED else self._live.list_names(collection, directory)

    def describe(self, collection: Collection, name: str) -> Optional[State]:
        return None if collection.uuid == PLANNED else self._live.describe(collection, name)


def pair_issuers(pair: Mounts) -> None:
    """Let the roles of the snapshot name their issuers by the live IDs. Raises VaultError."""
    if pair.source.type == "pki":
        pki.Issuers(pair)
    elif pair.source.type == "ssh":
        ssh.pair_issuers(pair)
