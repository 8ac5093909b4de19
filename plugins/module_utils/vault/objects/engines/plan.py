# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add missing mounts and the keys of the engines to a comparison."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Optional

from ....base.errors import SecretsError
from .. import secrets_compare
from ..secrets_compare import CHANGED, ITEM_ERRORS, MISSING, NEWER, UNREADABLE, WRITE, Difference, Selection
from ..secrets_objects import ISSUER, KV1, KV2, MOUNT, SSH_ROLE, Cluster, Collection, State, list_collections
from . import mounts, pki, ssh, transit
from .sides import Mounts, OpenStorage, iter_names

KEY_KINDS = (transit.KEY, ISSUER, pki.KEY, ssh.CA)
ENGINES = {"transit": transit, "pki": pki, "ssh": ssh}
_PLANNED = "planned"
"""Stands for the UUID of a mount that the restore will enable."""


class Plan:
    """The comparison of a snapshot with the live cluster. Raises VaultError.

    Args:
        snapshot: an OpenStorage, unless `no_keys` says why keys cannot return.

    Attributes:
        notes: what cannot return. They are complete after `compare`.
    """

    def __init__(self, snapshot: Cluster, live: Cluster, selection: Selection, no_keys: str) -> None:
        self._snapshot, self._live, self._selection, self._no_keys = snapshot, live, selection, no_keys
        self._live_mounts = live.read_mounts()
        self._old_mounts = snapshot.read_mounts()
        self.notes: list[str] = []
        self._pairs = dict(self._pair_mounts())

    def compare(self) -> Iterator[Difference]:
        """Yield a result for each selected object."""
        planned = {target: source for source, target in self._pairs.items() if target.uuid == _PLANNED}
        replaced = set(map(mounts.get_key, planned))
        for source, target in self._pairs.items():
            is_whole = self._selection.matches(source.path) or self._selection.matches(mounts.get_key(source))
            if is_whole and target in planned:
                yield _offer_mount(planned.pop(target), target)
            elif is_whole and target.uuid != source.uuid:
                yield from self._compare_settings(source, target)
        for result in self._compare_objects():
            if result.action and result.target and result.target.uuid == _PLANNED:
                # The first object that needs a mount brings it into the plan.
                for target in [one for one in planned if result.target.path.startswith(one.path)]:
                    yield _offer_mount(planned.pop(target), target)
                yield result._replace(is_added=True)
            elif result.kind == SSH_ROLE:
                yield result._replace(is_added=True)
            elif result.kind != MOUNT or result.path not in replaced:
                yield result

    def _compare_objects(self) -> Iterator[Difference]:
        for source, target in self._pairs.items():
            if source.kind in ENGINES and isinstance(self._snapshot, OpenStorage):
                yield from self._compare_keys(
                    Mounts(self._snapshot, source, self._live, target, target.uuid != _PLANNED)
                )
        pairs = list(self._pair_collections())
        new = _WithPlanned(self._live, self._live_mounts)
        yield from secrets_compare.compare(self._snapshot, new, self._selection, pairs)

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

    def _pair_collections(self) -> Iterator[secrets_compare.Pair]:
        """Pair as for two snapshots, but with the mounts of this plan, and without the issuers that have keys."""
        targets = {source.uuid: target for source, target in self._pairs.items()}
        old_collections, live_collections = list_collections(self._old_mounts), list_collections(self._live_mounts)
        for old, new in secrets_compare.pair(old_collections, live_collections, self._selection):
            if old is None or old.uuid not in targets:
                yield old, new
            elif old.kind != ISSUER:
                yield old, old._replace(uuid=_PLANNED) if targets[old.uuid].uuid == _PLANNED else new
        for source, target in self._pairs.items():
            if source.kind == "ssh":
                old, new = (one._replace(kind=SSH_ROLE, path=f"{one.path}roles/") for one in (source, target))
                yield old, new

    def _pair_mounts(self) -> Iterator[tuple[Collection, Collection]]:
        """Yield each selected mount of the snapshot whose content can return, with its live or planned mount."""
        old, live = (
            [mount for key, state in table.items() if (mount := mounts.describe_mount(key, state))]
            for table in (self._old_mounts, self._live_mounts)
        )
        for source, target in secrets_compare.pair(old, live, self._selection):
            if source is None or not self._is_selected(source, target):
                continue
            if source.kind not in (KV1, KV2) and self._no_keys:
                self.notes.append(f"{source.path}: Its keys were not compared. {self._no_keys}")
                continue
            chosen = self._avoid_other_ca(source, target) if target and source.kind == "ssh" else target
            if chosen or self._is_free(source.path):
                yield source, chosen or source._replace(uuid=_PLANNED)

    def _is_selected(self, source: Collection, target: Optional[Collection]) -> bool:
        paths = [mount.path for mount in (source, target) if mount]
        return any(map(self._selection.may_contain, paths)) or self._selection.matches(mounts.get_key(source))

    def _is_free(self, path: str) -> bool:
        taken = [f"{key.removeprefix('sys/mounts/')}/" for key in self._live_mounts if key.startswith("sys/mounts/")]
        return not any(path.startswith(other) or other.startswith(path) for other in taken)

    def _avoid_other_ca(self, source: Collection, target: Collection) -> Collection:
        """Return a mount without a foreign CA. A mount of Vault has only one, and its roles sign with that one."""
        try:
            wanted = {ca.public_key for ca in ssh.list_cas(self._snapshot, source.path)}
            for name in iter_names(target.path.rstrip("/")):
                if self._is_free(f"{name}/"):
                    return source._replace(path=f"{name}/", uuid=_PLANNED)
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
        """Compare a mount that was enabled again, for example by Terraform, or by a restore that was killed."""
        key = mounts.get_key(target)
        try:
            differing = ", ".join(mounts.find_differing(self._snapshot, source, self._live, target))
            is_empty = bool(differing) and mounts.is_empty(self._live, target)
        except ITEM_ERRORS as error:
            self.notes.append(f"{target.path}: Its settings were not compared. {error}")
            return
        if is_empty:
            detail = f"is empty, and differs in {differing}"
            yield _offer_mount(source, target)._replace(status=CHANGED, detail=detail, grants_access=True)
        elif differing:
            yield Difference(key, MOUNT, NEWER, f"is in use, and keeps its own {differing}", is_added=True)


def _offer_mount(source: Collection, target: Collection) -> Difference:
    is_elsewhere = target.path != source.path
    reason = f"{source.path} has another CA, which stays" if is_elsewhere else "deleted"
    detail = f"{reason}; this enables the mount with its old settings"
    result = Difference(mounts.get_key(target), MOUNT, MISSING, detail, WRITE, grants_access=is_elsewhere)
    return result._replace(seen="absent", source=source, target=target, is_added=True)


class _WithPlanned:
    """The live cluster, in which the planned mounts are empty."""

    def __init__(self, live: Cluster, live_mounts: dict[str, State]) -> None:
        self._live, self._mounts = live, live_mounts

    def read_mounts(self) -> dict[str, State]:
        return self._mounts

    def list_names(self, collection: Collection, directory: str) -> list[str]:
        return [] if collection.uuid == _PLANNED else self._live.list_names(collection, directory)

    def describe(self, collection: Collection, name: str) -> Optional[State]:
        return None if collection.uuid == _PLANNED else self._live.describe(collection, name)


def pair_issuers(pair: Mounts) -> None:
    """Let the roles of the snapshot name their issuers by the live IDs. Raises VaultError."""
    if pair.source.type == "pki":
        pki.Issuers(pair)
    elif pair.source.type == "ssh":
        ssh.pair_issuers(pair)
