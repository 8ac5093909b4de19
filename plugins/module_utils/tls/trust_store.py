# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add roots to the trust stores of a host and remove them. All changes are verified, or rolled back.

A certificate is removed only if it is listed: a file with an unlisted certificate is an error.
Sources: update-ca-certificates(8) of Debian and of SUSE, update-ca-trust(8) of Fedora, openssl-rehash(1).
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple, Optional

from ..host.files import FileError
from ..host.owned_files import Change, Content, put, read
from .errors import TlsError
from .keystore import Keystore, Run
from .roots import Root, certificates
from .store_files import MAX_STORE_BYTES, BundleFile, owned

_HASH_LINK = re.compile(r"[0-9a-f]{8}\.[0-9]+")
"""Name of a link that OpenSSL uses to find a root: the hash of its subject, and a number."""

HEADER = b"# Written by custodes.security_dr.trust_store, which replaces it whole.\n"


class System(NamedTuple):
    """The trust store of a distribution.

    Attributes:
        anchors: directory for custom roots, with one file per root.
        bundle: file with all trusted roots, which the update generates.
        update: command that generates the bundle.
        links: directory of the links by which OpenSSL finds a root. The update does not always remove stale links.
    """

    anchors: str
    bundle: str
    update: tuple[str, ...]
    links: str = ""


SYSTEMS = (
    System(
        "/etc/pki/ca-trust/source/anchors",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
        ("update-ca-trust", "extract"),
    ),
    System("/etc/pki/trust/anchors", "/var/lib/ca-certificates/ca-bundle.pem", ("update-ca-certificates",)),
    System(
        "/usr/local/share/ca-certificates",
        "/etc/ssl/certs/ca-certificates.crt",
        ("update-ca-certificates",),
        "/etc/ssl/certs",
    ),
)
"""Trust stores of RHEL, SUSE and Debian, in the order of detection."""


class Plan(NamedTuple):
    """The pending changes.

    Attributes:
        anchors: changes to files in the system trust store.
        update: whether the update of the system trust store must run.
        bundles: changes to bundle files.
        keystores: keystores with their current and their new roots by alias.
        leaving: roots that are trusted now and will be removed.
    """

    anchors: list[Change]
    update: bool
    bundles: list[Change]
    keystores: list[tuple[Keystore, dict[str, str], dict[str, str]]]
    leaving: list[Root]

    @property
    def changed(self) -> bool:
        return bool(self.anchors or self.update or self.bundles or self.keystores)

    @property
    def paths(self) -> list[str]:
        """Return the paths that are written or removed."""
        return [change.path for change in (*self.anchors, *self.bundles)] + [
            keystore.path for keystore, _current, _desired in self.keystores
        ]

    def diff(self) -> list[dict[str, str]]:
        """Return the diff for the operator: the content of PEM files, the aliases of keystores."""
        files = [
            (change.path, _decode_content(change.before), _decode_content(change.after))
            for change in (*self.anchors, *self.bundles)
        ]
        stores = [
            (keystore.path, _format_aliases(current), _format_aliases(desired))
            for keystore, current, desired in self.keystores
        ]
        return [
            {"before_header": path, "after_header": path, "before": before, "after": after}
            for path, before, after in (*files, *stores)
        ]


def find_system(root: str = "/") -> Optional[System]:
    """Return the trust store whose directory exists on this host. `root` replaces "/" in tests."""
    for system in SYSTEMS:
        anchors, bundle, links = (
            os.path.join(root, path.lstrip("/")) if path else ""
            for path in (system.anchors, system.bundle, system.links)
        )
        if os.path.isdir(anchors):
            return System(anchors, bundle, system.update, links)
    return None


class TrustStore:
    """The trust stores of one host.

    Args:
        roots: the roots that must be present or absent.
        system: the system trust store; None if there is none.
        run: function that runs a command.
        anchors: whether to manage the roots in the system trust store.
        external_bundle: PEM certificates of a bundle outside of this host, such as a ConfigMap. The same rules apply to
            them.

    The constructor and all methods raise TlsError, and FileError if a file cannot be read or written.
    """

    def __init__(
        self, roots: Sequence[Root], system: Optional[System], run: Run, anchors: bool = True, external_bundle: str = ""
    ) -> None:
        self._roots = roots
        self._run = run
        self._system = system
        self._anchors = system if anchors else None
        self._external_bundle = certificates(external_bundle.encode(), "external_bundle")
        if anchors and system is None:
            folders = ", ".join(candidate.anchors for candidate in SYSTEMS)
            raise TlsError(
                f"This host has no system trust store: none of {folders} exists. Install ca-certificates, or set "
                "'system' to false."
            )
        self._listed = {root.fingerprint for root in roots}

    def plan(self, bundles: Sequence[BundleFile] = (), keystores: Sequence[Keystore] = ()) -> Plan:
        """Return the pending changes without applying them."""
        _reject_unlisted("external_bundle", self._external_bundle, self._listed)
        if self._external_bundle:
            _reject_expired(self._roots, self._external_bundle, "external_bundle")
        trusted = set(self._external_bundle)
        anchors, update = self._plan_system(trusted)
        files = [self._plan_bundle(bundle, trusted) for bundle in bundles]
        stores = [(keystore, *self._plan_keystore(keystore, trusted)) for keystore in keystores]
        return Plan(
            anchors=anchors,
            update=update,
            bundles=[change for change in files if change.before != change.after],
            keystores=[entry for entry in stores if entry[1] != entry[2]],
            leaving=[root for root in self._roots if not root.present and root.fingerprint in trusted],
        )

    def apply(self, plan: Plan, marker: str = "") -> None:
        """Apply the changes and verify the system trust store. Roll back all changes if one fails.

        Args:
            plan: the pending changes.
            marker: path of an empty file that is created before the first change; none if empty. If this run is
                interrupted before the services are reloaded, the next run finds the marker and reloads them.
        """
        # Keystores first: keytool works on copies, so it fails before the first change.
        changes = [*plan.bundles, *(self._keystore_change(keystore) for keystore, _current, _desired in plan.keystores)]
        if marker:
            put(marker, Content(b"", 0o600, os.geteuid(), os.getegid()))
        old_bundle = self._anchors and read(self._anchors.bundle, MAX_STORE_BYTES)
        try:
            for change in plan.anchors:
                put(change.path, change.after)
            if plan.update and self._anchors:
                self._call(self._anchors.update)
                self._verify_bundle()
                self._remove_links(root.name for root in self._roots if not root.present)
            for change in changes:
                put(change.path, change.after)
        except (TlsError, FileError) as error:
            raise TlsError(f"{error} {self._roll_back(plan, changes, old_bundle)}") from error

    def bundle(self) -> bytes:
        """Return the present roots in PEM."""
        return b"".join(b"# " + root.name.encode() + b"\n" + root.pem for root in self._roots if root.present)

    def _plan_system(self, trusted: set[str]) -> tuple[list[Change], bool]:
        if self._anchors is None:
            return [], False
        system_roots, changes = self._system_roots(), []
        for root in self._roots:
            path = os.path.join(self._anchors.anchors, f"{root.name}.crt")
            before = read(path, MAX_STORE_BYTES)
            existing = certificates(before.data, path) if before else {}
            _reject_unlisted(path, existing, {root.fingerprint})
            _reject_expired([root], {*existing, *system_roots}, self._anchors.anchors)
            after = owned(root.pem, before) if root.present else None
            changes.append(Change(path, before, after))
        trusted.update(system_roots)
        changes = [change for change in changes if change.before != change.after]
        # An interrupted run may have written the files without running the update.
        stale = any(
            root.present != (root.fingerprint in system_roots)
            or (not root.present and os.path.islink(self._link(root.name)))
            for root in self._roots
        )
        return changes, bool(changes) or stale

    def _plan_bundle(self, file: BundleFile, trusted: set[str]) -> Change:
        path = os.path.realpath(file.path)
        before = read(path, MAX_STORE_BYTES)
        existing = certificates(before.data, path) if before else {}
        system: Mapping[str, bytes] = {}
        if file.system:
            if self._system is None:
                raise TlsError(
                    f"{file.path} needs the system roots, but this host has no system trust store. Set 'system' of "
                    "this bundle to false."
                )
            system = {key: pem for key, pem in self._system_roots().items() if key not in self._listed}
        if not (before and file.system and before.data.startswith(HEADER)):
            # A bundle written by this module may contain roots that the distribution has removed since then.
            _reject_unlisted(path, existing, self._listed | set(system))
        _reject_expired(self._roots, existing, path)
        trusted.update(existing)
        data = self.bundle() + b"".join(system.values())
        if not data:
            return Change(path, before, None)
        content = owned(HEADER + data, before)
        uid, gid = (
            default if configured is None else configured
            for configured, default in ((file.uid, content.uid), (file.gid, content.gid))
        )
        return Change(path, before, Content(content.data, file.mode, uid, gid))

    def _plan_keystore(self, keystore: Keystore, trusted: set[str]) -> tuple[dict[str, str], dict[str, str]]:
        entries = keystore.entries()
        current = {root.name: entries[root.name.lower()] for root in self._roots if root.name.lower() in entries}
        for root in self._roots:
            _reject_unlisted(
                f"Alias {root.name} of {keystore.path}",
                [current[root.name]] if root.name in current else [],
                {root.fingerprint},
            )
        _reject_expired(self._roots, current.values(), keystore.path)
        trusted.update(entries.values())
        # An absent root under another alias would stay trusted. Keystore.changed reports such an alias.
        absent = {root.fingerprint for root in self._roots if not root.present}
        listed_aliases = {root.name.lower() for root in self._roots}
        current.update(
            {
                alias: fingerprint
                for alias, fingerprint in entries.items()
                if fingerprint in absent and alias not in listed_aliases
            }
        )
        return current, {root.name: root.fingerprint for root in self._roots if root.present}

    def _keystore_change(self, keystore: Keystore) -> Change:
        before = read(keystore.path, MAX_STORE_BYTES)
        return Change(keystore.path, before, owned(keystore.changed(self._roots), before))

    def _system_roots(self) -> dict[str, bytes]:
        """Return the roots that the system trusts, by fingerprint."""
        current = self._system and read(self._system.bundle, MAX_STORE_BYTES)
        return certificates(current.data, self._system.bundle) if current and self._system else {}

    def _remove_links(self, names: Iterable[str]) -> None:
        # Debian's update keeps the links of removed roots if it adds no root. OpenSSL numbers the links of roots with
        # the same subject, and most releases stop at the first dangling link (crypto/x509/by_dir.c). They would not
        # find the new root of a rebuilt CA after the old root's link. `openssl rehash` keeps a dangling link if
        # its number is lower than the number of remaining roots, so it is removed here (apps/rehash.c; tested with
        # 3.0.19).
        stale = [self._link(name) for name in names if os.path.islink(self._link(name))]
        if stale and self._anchors:
            folder = self._anchors.links
            hash_links = [os.path.join(folder, name) for name in os.listdir(folder) if _HASH_LINK.fullmatch(name)]
            targets = {os.path.basename(link) for link in stale}
            for link in [
                *(path for path in hash_links if os.path.islink(path) and os.readlink(path) in targets),
                *stale,
            ]:
                put(link, None)
            self._call(("openssl", "rehash", folder))

    def _link(self, name: str) -> str:
        return os.path.join(self._anchors.links, f"{name}.pem") if self._anchors and self._anchors.links else ""

    def _call(self, command: Sequence[str]) -> None:
        code, output = self._run(command)
        if code == 127:
            raise TlsError(f"Cannot find {command[0]} on this host: install it.")
        if code != 0:
            raise TlsError(f"{' '.join(command)} exited with {code}: {output.strip()[-1000:]}")

    def _verify_bundle(self) -> None:
        system_roots = self._system_roots()
        for root in self._roots:
            if root.present == (root.fingerprint in system_roots) or self._anchors is None:
                continue
            if root.present:
                raise TlsError(
                    f"{self._anchors.update[0]} succeeded, but {self._anchors.bundle} does not contain {root.name}."
                )
            others = [
                path for path in _list_files(self._anchors.anchors) if root.fingerprint in _read_fingerprints(path)
            ]
            raise TlsError(
                f"{self._anchors.bundle} still has {root.name}: "
                + (
                    f"{', '.join(others)} also contains it. Remove that file."
                    if others
                    else "the distribution ships it. Disable it with the distribution's tools."
                )
            )

    def _roll_back(self, plan: Plan, changes: Sequence[Change], old_bundle: Optional[Content]) -> str:
        """Roll back all changes. Return the result as a sentence."""
        try:
            for change in [*plan.anchors, *changes]:
                put(change.path, change.before)
            if self._anchors is None or not plan.update:
                return "All changes were rolled back."
            created = [
                os.path.basename(change.path)[: -len(".crt")] for change in plan.anchors if change.before is None
            ]
            update_problem = ""
            try:
                self._call(self._anchors.update)
            except (TlsError, FileError) as error:
                update_problem = f" The update failed again during the rollback: {error} Fix it."
            self._remove_links(created)
            if old_bundle != read(self._anchors.bundle, MAX_STORE_BYTES):
                put(self._anchors.bundle, old_bundle)
        except (TlsError, FileError) as error:
            return f"The rollback failed as well: {error} Check the trust stores of this host by hand."
        return f"All changes were rolled back.{update_problem}"


def _reject_unlisted(title: str, existing: Iterable[str], listed: set[str]) -> None:
    unknown = [fingerprint for fingerprint in existing if fingerprint not in listed]
    if unknown:
        raise TlsError(
            f"{title} has a certificate that would be removed but is not listed in roots, with the fingerprint "
            f"{unknown[0]}. Nothing was changed. Add it to roots under its own name, with state present or absent."
        )


def _reject_expired(roots: Iterable[Root], existing: Iterable[str], location: str) -> None:
    """Raise TlsError if an expired root would be added. One that is already trusted stays until it is set to absent."""
    for root in roots:
        if root.present and root.expired and root.fingerprint not in existing:
            raise TlsError(
                f"The root {root.name} expired on {root.not_after:%Y-%m-%d %H:%M} UTC, so it is not added to "
                f"{location}. Nothing was changed. Provide the new root."
            )


def _decode_content(content: Optional[Content]) -> str:
    return content.data.decode("utf-8", "replace") if content else ""


def _format_aliases(entries: Mapping[str, str]) -> str:
    return "".join(f"{name} {fingerprint}\n" for name, fingerprint in sorted(entries.items()))


def _list_files(folder: str) -> list[str]:
    return [os.path.join(parent, name) for parent, _folders, names in os.walk(folder) for name in sorted(names)]


def _read_fingerprints(path: str) -> Iterable[str]:
    with suppress(TlsError, FileError):
        content = read(path, MAX_STORE_BYTES)
        return certificates(content.data, path) if content else ()
    return ()
