# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add roots to the trust stores of a host and remove them. Verify each change, and roll back on failure.

A certificate is removed only if it is listed in `roots`. A change that would remove any other content fails.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple, Optional

from ..base.disk.owned_files import Change, Content
from ..base.disk.paths import remove_empty_directory
from ..base.disk.service_paths import Permissions, ensure_directory, put, read, resolve
from ..base.errors import FileError, TlsError
from ..base.host.commands import Runner
from ..formats.pem import find_blocks, remove_blocks
from ..report.model import Remark
from .keystore import Keystore
from .roots import Root, reject_expired, split_bundle
from .service_environment import Service
from .store_files import (
    HEADER,
    MAX_PEM_BYTES,
    MAX_STORE_BYTES,
    BundleFile,
    find_files_with,
    format_for_diff,
    identify,
    inherit_permissions,
    parse_replaceable,
    reject_unlisted,
)
from .system_store import SystemStore, SystemUpdater


class Plan(NamedTuple):
    """The pending changes.

    Attributes:
        anchors: changes to files in the system trust store.
        needs_update: whether the system's update command must run.
        bundles: changes to bundle files and drop-ins.
        keystores: keystores with their current and their new roots by alias.
        roots_to_remove: roots that are trusted now and will be removed.
        files, services, all_keystores: all requested destinations, with or without changes.
    """

    anchors: list[Change]
    needs_update: bool
    bundles: list[Change]
    keystores: list[tuple[Keystore, dict[str, str], dict[str, str]]]
    roots_to_remove: list[Root]
    files: Sequence[BundleFile]
    services: Sequence[Service]
    all_keystores: Sequence[Keystore]

    @property
    def changed(self) -> bool:
        return bool(self.anchors or self.needs_update or self.bundles or self.keystores)

    @property
    def paths(self) -> list[str]:
        """Return the paths that are written or removed."""
        return [change.path for change in (*self.anchors, *self.bundles)] + [
            keystore.path for keystore, _current, _desired in self.keystores
        ]

    def needs_restart(self, service: Service) -> bool:
        """Return whether the bundle or the drop-in of the service changes."""
        return any(resolve(path) in self.paths for path in (service.bundle.path, service.drop_in))

    def diff(self) -> list[dict[str, str]]:
        """Return the diff for the operator: the certificates in each PEM file and the aliases in each keystore."""
        files = [(change.path, *format_for_diff(change)) for change in (*self.anchors, *self.bundles)]
        stores = [
            (keystore.path, _format_aliases(current), _format_aliases(desired))
            for keystore, current, desired in self.keystores
        ]
        return [
            {"before_header": path, "after_header": path, "before": before, "after": after}
            for path, before, after in (*files, *stores)
        ]


class TrustStore:
    """The trust stores of one host.

    Args:
        roots: the roots that must be present or absent.
        system: the system trust store; None if there is none.
        run: function that runs a command.
        manage_system: whether to manage the roots in the system trust store.

    The constructor and all methods can raise TlsError. They raise FileError if a file cannot be read or written.
    """

    def __init__(
        self,
        roots: Sequence[Root],
        system: Optional[SystemStore],
        run: Runner,
        manage_system: bool = True,
    ) -> None:
        if manage_system and system is None:
            raise TlsError(
                "This host has no system trust store: neither update-ca-certificates nor update-ca-trust is installed "
                "with the files of Debian, RHEL or SUSE. Install ca-certificates, or set 'system' to false."
            )
        self._roots = roots
        self._system = SystemUpdater(system, run) if system else None
        self._managed = self._system if manage_system else None
        self._listed_fingerprints = {root.fingerprint for root in roots}

    def plan(
        self,
        bundles: Sequence[BundleFile] = (),
        keystores: Sequence[Keystore] = (),
        services: Sequence[Service] = (),
    ) -> Plan:
        """Return the pending changes without applying them."""
        trusted: set[str] = set()
        files = [*bundles, *(service.bundle for service in services)]
        keystores = list({identify(keystore.path): keystore for keystore in keystores}.values())
        self._check_paths(files, keystores)
        anchors, needs_update = self._plan_system(self._managed, trusted) if self._managed else ([], False)
        changes = self._plan_files(files, services, trusted)
        stores = self._plan_keystores(keystores, trusted)
        return Plan(
            anchors=anchors,
            needs_update=needs_update,
            bundles=changes,
            keystores=stores,
            roots_to_remove=[root for root in self._roots if not root.present and root.fingerprint in trusted],
            files=files,
            services=services,
            all_keystores=keystores,
        )

    def apply(self, plan: Plan, marker: str = "") -> Plan:
        """Apply the changes and verify the system trust store. Roll back all changes if one fails.

        Args:
            plan: the pending changes.
            marker: path of a marker file to create before the first change, or "" for no marker. If this run is
                interrupted before the services are reloaded, the next run finds the marker and reloads them. Each
                service that needs a restart gets its own marker.

        Returns:
            The changes that were applied. The update of the system trust store can cause more than were planned.
        """
        _mark(marker)
        old_bundle = read(self._managed.store.bundle, MAX_STORE_BYTES) if self._managed else None
        written: list[Change] = []
        directories: list[str] = []

        def write(change: Change, create_directory: bool) -> None:
            if create_directory and change.after:
                _make_parents(change.path, directories)
            put(change.path, change.after)
            written.append(change)

        try:
            for change in plan.anchors:
                write(change, True)
            if plan.needs_update and self._managed:
                self._update_system(self._managed)
                plan = plan._replace(keystores=self._plan_keystores(plan.all_keystores, set()))
            # Read the other files only now. The update can change the system roots, and its hooks change keystores.
            plan = plan._replace(bundles=self._plan_files(plan.files, plan.services, set()))
            keystores = [self._keystore_change(keystore) for keystore, _current, _desired in plan.keystores]
            for service in filter(plan.needs_restart, plan.services):
                _mark(service.marker(marker))
            in_existing_directory = {resolve(file.path) for file in plan.files if not file.create_directory}
            for change in plan.bundles:
                write(change, change.path not in in_existing_directory)
            for change in keystores:
                write(change, False)
        except (TlsError, FileError) as error:
            cause = str(error).replace(" Nothing was changed.", "")
            raise TlsError(f"{cause} {self._roll_back(plan, written, directories, old_bundle)}") from error
        return plan

    def bundle(self) -> bytes:
        """Return the roots with state `present`, in PEM format."""
        return b"".join(b"# " + root.name.encode() + b"\n" + root.pem for root in self._roots if root.present)

    def _check_paths(self, files: Sequence[BundleFile], keystores: Sequence[Keystore]) -> None:
        """Refuse a file that has two purposes, and a removed root that a client would still read from another file."""
        owners = {identify(keystore.path): f"the keystore {keystore.path}" for keystore in keystores}
        if self._system:
            store = self._system.store
            for path in (store.bundle, store.anchors):
                owners[identify(path)] = f"{path} of the system trust store"
            for root in self._roots if self._managed and store.links else ():
                owners[f"{identify(store.links)}/{root.name}.pem"] = f"the system's link for {root.name}"
        seen: dict[str, BundleFile] = {}
        for file in files:
            directory, name = os.path.split(resolve(file.path))
            parent = identify(directory)
            owner = owners.get(identify(file.path)) or owners.get(f"{parent}/{name}") or owners.get(parent)
            first = seen.setdefault(identify(file.path), file)
            if (first.system, first.mode, first.uid, first.gid) != (file.system, file.mode, file.uid, file.gid):
                owner = f"the bundle {first.path}, which has other options"
            if owner:
                raise TlsError(
                    f"Cannot write the bundle {file.path}: that would change {owner}. Nothing was changed. Give the "
                    "bundle its own path, or remove it from the list."
                )
        neighbors = [path for file in files for path in file.neighbors]
        for root in (root for root in self._roots if not root.present):
            others = [path for path in find_files_with(root, neighbors, strict=True) if identify(path) not in seen]
            if others:
                raise TlsError(
                    f"Cannot remove {root.name}: {others[0]} also contains it. Nothing was changed. Remove the root "
                    "from that file, or add the file to the bundles."
                )

    def list_open_points(self) -> list[Remark]:
        """Return the defects of the system trust store, if this run has read it."""
        return self._system.list_open_points() if self._system else []

    def _plan_system(self, system: SystemUpdater, trusted: set[str]) -> tuple[list[Change], bool]:
        store, system_roots, changes = system.store, system.roots(), []
        for root in self._roots:
            path = store.anchor(root.name)
            before, existing = _read_replaceable(path)
            reject_unlisted(path, existing, {root.fingerprint})
            reject_expired([root], {*existing, *system_roots}, store.anchors)
            if root.present and store.links and not store.has_link(root.name):
                # Debian's update command overwrites any file or link at this path.
                link = store.link(root.name)
                reject_unlisted(link, _read_replaceable(link)[1], {root.fingerprint})
            changes.append(Change(path, before, inherit_permissions(root.pem, before) if root.present else None))
        trusted.update(system_roots)
        changes = [change for change in changes if change.before != change.after]
        # An interrupted run may have written the files without running the update.
        stale = any(
            root.present != (root.fingerprint in system_roots) or (not root.present and store.has_link(root.name))
            for root in self._roots
        )
        return changes, bool(changes) or stale

    def _update_system(self, system: SystemUpdater) -> None:
        # Notify the hooks while the links exist, so that the next run repeats the notification after an interruption.
        removed = [root.name for root in self._roots if not root.present and system.store.has_link(root.name)]
        system.notify_hooks("-", removed)
        system.update()
        system.verify(self._roots)
        system.remove_links(removed)

    def _plan_files(self, files: Sequence[BundleFile], services: Sequence[Service], trusted: set[str]) -> list[Change]:
        # A drop-in follows its bundle, so that a service never starts with the path of a missing file.
        changes = [*(self._plan_bundle(file, trusted) for file in files), *(one.plan_drop_in() for one in services)]
        return list({identify(change.path): change for change in changes if change.before != change.after}.values())

    def _plan_bundle(self, file: BundleFile, trusted: set[str]) -> Change:
        path = resolve(file.path)
        before, existing = _read_replaceable(path)
        system: dict[str, bytes] = {}
        copied: set[str] = set()
        if file.system:
            if self._system is None:
                raise TlsError(
                    f"{file.path} needs the system roots, but this host has no system trust store. Nothing was "
                    "changed. Install ca-certificates."
                )
            system = {key: pem for key, pem in self._system.roots().items() if key not in self._listed_fingerprints}
            # The distribution may have removed a root since this module copied it.
            copied = _find_system_copies(before.data, existing, path) if before else set()
        reject_unlisted(path, existing, {*self._listed_fingerprints, *system, *copied})
        reject_expired(self._roots, existing, path)
        trusted.update(existing)
        data = self.bundle() + b"".join(_system_label(key) + pem for key, pem in system.items() if pem)
        if not data:
            return Change(path, before, None)
        content = inherit_permissions(HEADER + data, before)
        uid, gid = (
            default if configured is None else configured
            for configured, default in ((file.uid, content.uid), (file.gid, content.gid))
        )
        return Change(path, before, Content(content.data, file.mode, uid, gid))

    def _plan_keystores(
        self, keystores: Sequence[Keystore], trusted: set[str]
    ) -> list[tuple[Keystore, dict[str, str], dict[str, str]]]:
        stores = [(keystore, *keystore.plan(self._roots)) for keystore in keystores]
        for keystore, current, _desired in stores:
            reject_expired(self._roots, current.values(), keystore.path)
            trusted.update(current.values())
        return [entry for entry in stores if entry[1] != entry[2]]

    def _keystore_change(self, keystore: Keystore) -> Change:
        # Read the keystore only once. If it were replaced between two reads, the result could combine the entries of
        # one file with the owner of the other.
        before = read(keystore.path, MAX_STORE_BYTES)
        return Change(keystore.path, before, inherit_permissions(keystore.build_content(self._roots, before), before))

    def _roll_back(
        self, plan: Plan, written: Sequence[Change], directories: Sequence[str], old_bundle: Optional[Content]
    ) -> str:
        """Roll back all changes. Return the result as a sentence."""
        problem = ""
        try:
            for change in reversed(written):
                put(change.path, change.before)
            for directory in reversed(directories):
                with suppress(OSError):
                    remove_empty_directory(directory)
            if self._managed and plan.needs_update:
                problem = self._roll_back_system(self._managed, plan, old_bundle)
        except (TlsError, FileError) as error:
            return f"The rollback failed as well: {error} Check the trust stores of this host by hand."
        return f"All changes were rolled back.{problem}"

    def _roll_back_system(self, system: SystemUpdater, plan: Plan, old_bundle: Optional[Content]) -> str:
        names = {system.store.anchor(root.name): root.name for root in self._roots}
        created = [names[change.path] for change in plan.anchors if change.before is None]
        restored = [names[change.path] for change in plan.anchors if change.after is None]
        linked = [name for name in created if system.store.has_link(name)]
        problem = ""
        steps: list[Callable[[], None]] = [
            system.update,
            lambda: system.notify_hooks("+", restored),
            lambda: system.notify_hooks("-", linked),
        ]
        for step in steps:
            try:
                step()
            except (TlsError, FileError) as error:
                problem = f" The update failed again during the rollback: {error} Fix the cause."
        system.remove_links(created)
        if old_bundle != read(system.store.bundle, MAX_STORE_BYTES):
            put(system.store.bundle, old_bundle)
        return problem


def _read_replaceable(path: str) -> tuple[Optional[Content], dict[str, bytes]]:
    content = read(path, MAX_PEM_BYTES)
    return content, parse_replaceable(content.data, path) if content else {}


def _system_label(fingerprint: str) -> bytes:
    return f"# System root {fingerprint}\n".encode()


def _find_system_copies(data: bytes, existing: Mapping[str, bytes], path: str) -> set[str]:
    """Return the fingerprints of the certificates that this module copied from the system trust store."""
    if data.startswith(HEADER) and b"# System root " not in data:
        # The first layout has no labels on system roots. Only the listed roots follow a comment, which is their name.
        text = data[len(HEADER) :].decode("latin-1")
        name_ends = {comment.end() for comment in re.finditer(r"(?m)^#.*\n", text)}
        listed = [block for block in find_blocks(text) if block.start in name_ends]
        return set(split_bundle(remove_blocks(text, listed).encode("latin-1"), path))
    return {key for key in existing if _system_label(key) in data}


def _mark(marker: str) -> None:
    if marker and read(marker, MAX_STORE_BYTES) is None:
        put(marker, Content(b"", 0o600, os.geteuid(), os.getegid()))


def _make_parents(path: str, created: list[str]) -> None:
    """Create the missing parent directories and append them to `created`. Existing ones keep their permissions."""
    parent = os.path.dirname(path)
    if not os.path.lexists(parent):
        _make_parents(parent, created)
        ensure_directory(parent, Permissions(0o755))
        created.append(parent)


def _format_aliases(entries: Mapping[str, str]) -> str:
    return "".join(f"{name} {fingerprint}\n" for name, fingerprint in sorted(entries.items()))
