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
from .store_files import LONGEST, BundleFile, owned

_NUMBERED = re.compile(r"[0-9a-f]{8}\.[0-9]+")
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
        return [one.path for one in (*self.anchors, *self.bundles)] + [
            one.path for one, _current, _desired in self.keystores
        ]

    def diff(self) -> list[dict[str, str]]:
        """Return the diff for the operator: the content of PEM files, the aliases of keystores."""
        files = [(one.path, _shown(one.before), _shown(one.after)) for one in (*self.anchors, *self.bundles)]
        stores = [(one.path, _aliases(current), _aliases(desired)) for one, current, desired in self.keystores]
        return [
            {"before_header": path, "after_header": path, "before": before, "after": after}
            for path, before, after in (*files, *stores)
        ]


def find_system(root: str = "/") -> Optional[System]:
    """Return the trust store whose directory exists on this host. `root` replaces "/" in tests."""
    for one in SYSTEMS:
        anchors, bundle, links = (
            os.path.join(root, path.lstrip("/")) if path else "" for path in (one.anchors, one.bundle, one.links)
        )
        if os.path.isdir(anchors):
            return System(anchors, bundle, one.update, links)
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
            folders = ", ".join(one.anchors for one in SYSTEMS)
            raise TlsError(
                f"This host has no system trust store: none of {folders} exists. Install ca-certificates, or set "
                "'system' to false."
            )
        self._listed = {one.fingerprint for one in roots}

    def plan(self, bundles: Sequence[BundleFile] = (), keystores: Sequence[Keystore] = ()) -> Plan:
        """Return the pending changes without applying them."""
        _reject_unlisted("external_bundle", self._external_bundle, self._listed)
        if self._external_bundle:
            _reject_expired(self._roots, self._external_bundle, "external_bundle")
        trusted = set(self._external_bundle)
        anchors, update = self._plan_system(trusted)
        files = [self._plan_bundle(one, trusted) for one in bundles]
        stores = [(one, *self._plan_keystore(one, trusted)) for one in keystores]
        return Plan(
            anchors=anchors,
            update=update,
            bundles=[one for one in files if one.before != one.after],
            keystores=[one for one in stores if one[1] != one[2]],
            leaving=[one for one in self._roots if not one.present and one.fingerprint in trusted],
        )

    def apply(self, plan: Plan, marker: str = "") -> None:
        """Apply the changes and verify the system trust store. Roll back all changes if one fails.

        Args:
            plan: the pending changes.
            marker: path of an empty file that is created before the first change; none if empty. If this run is
                interrupted before the services are reloaded, the next run finds the marker and reloads them.
        """
        # Keystores first: keytool works on copies, so it fails before the first change.
        changes = [*plan.bundles, *(self._keystore_change(one) for one, _current, _desired in plan.keystores)]
        if marker:
            put(marker, Content(b"", 0o600, os.geteuid(), os.getegid()))
        old_bundle = self._anchors and read(self._anchors.bundle, LONGEST)
        try:
            for one in plan.anchors:
                put(one.path, one.after)
            if plan.update and self._anchors:
                self._call(self._anchors.update)
                self._verify_bundle()
                self._remove_links(one.name for one in self._roots if not one.present)
            for one in changes:
                put(one.path, one.after)
        except (TlsError, FileError) as error:
            raise TlsError(f"{error} {self._roll_back(plan, changes, old_bundle)}") from error

    def bundle(self) -> bytes:
        """Return the present roots in PEM."""
        return b"".join(b"# " + one.name.encode() + b"\n" + one.pem for one in self._roots if one.present)

    def _plan_system(self, trusted: set[str]) -> tuple[list[Change], bool]:
        if self._anchors is None:
            return [], False
        held, changes = self._system_roots(), []
        for one in self._roots:
            path = os.path.join(self._anchors.anchors, f"{one.name}.crt")
            before = read(path, LONGEST)
            existing = certificates(before.data, path) if before else {}
            _reject_unlisted(path, existing, {one.fingerprint})
            _reject_expired([one], {*existing, *held}, self._anchors.anchors)
            after = owned(one.pem, before) if one.present else None
            changes.append(Change(path, before, after))
        trusted.update(held)
        changes = [one for one in changes if one.before != one.after]
        # An interrupted run may have written the files without running the update.
        stale = any(
            one.present != (one.fingerprint in held) or (not one.present and os.path.islink(self._link(one.name)))
            for one in self._roots
        )
        return changes, bool(changes) or stale

    def _plan_bundle(self, file: BundleFile, trusted: set[str]) -> Change:
        path = os.path.realpath(file.path)
        before = read(path, LONGEST)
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
            mine if given is None else given for given, mine in ((file.uid, content.uid), (file.gid, content.gid))
        )
        return Change(path, before, Content(content.data, file.mode, uid, gid))

    def _plan_keystore(self, keystore: Keystore, trusted: set[str]) -> tuple[dict[str, str], dict[str, str]]:
        entries = keystore.entries()
        current = {one.name: entries[one.name.lower()] for one in self._roots if one.name.lower() in entries}
        for one in self._roots:
            _reject_unlisted(
                f"Alias {one.name} of {keystore.path}",
                [current[one.name]] if one.name in current else [],
                {one.fingerprint},
            )
        _reject_expired(self._roots, current.values(), keystore.path)
        trusted.update(entries.values())
        # An absent root under another alias would stay trusted. Keystore.changed reports such an alias.
        absent = {one.fingerprint for one in self._roots if not one.present}
        known = {one.name.lower() for one in self._roots}
        current.update({alias: held for alias, held in entries.items() if held in absent and alias not in known})
        return current, {one.name: one.fingerprint for one in self._roots if one.present}

    def _keystore_change(self, keystore: Keystore) -> Change:
        before = read(keystore.path, LONGEST)
        return Change(keystore.path, before, owned(keystore.changed(self._roots), before))

    def _system_roots(self) -> dict[str, bytes]:
        """Return the roots that the system trusts, by fingerprint."""
        current = self._system and read(self._system.bundle, LONGEST)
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
            numbered = [os.path.join(folder, name) for name in os.listdir(folder) if _NUMBERED.fullmatch(name)]
            targets = {os.path.basename(link) for link in stale}
            for link in [*(one for one in numbered if os.path.islink(one) and os.readlink(one) in targets), *stale]:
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
        held = self._system_roots()
        for one in self._roots:
            if one.present == (one.fingerprint in held) or self._anchors is None:
                continue
            if one.present:
                raise TlsError(
                    f"{self._anchors.update[0]} succeeded, but {self._anchors.bundle} does not contain {one.name}."
                )
            others = [path for path in _files(self._anchors.anchors) if one.fingerprint in _fingerprints(path)]
            raise TlsError(
                f"{self._anchors.bundle} still has {one.name}: "
                + (
                    f"{', '.join(others)} also contains it. Remove that file."
                    if others
                    else "the distribution ships it. Disable it with the distribution's tools."
                )
            )

    def _roll_back(self, plan: Plan, changes: Sequence[Change], old_bundle: Optional[Content]) -> str:
        """Roll back all changes. Return the result as a sentence."""
        try:
            for one in [*plan.anchors, *changes]:
                put(one.path, one.before)
            if self._anchors is None or not plan.update:
                return "All changes were rolled back."
            created = [os.path.basename(one.path)[: -len(".crt")] for one in plan.anchors if one.before is None]
            broken = ""
            try:
                self._call(self._anchors.update)
            except (TlsError, FileError) as error:
                broken = f" The update failed again during the rollback: {error} Fix it."
            self._remove_links(created)
            if old_bundle != read(self._anchors.bundle, LONGEST):
                put(self._anchors.bundle, old_bundle)
        except (TlsError, FileError) as error:
            return f"The rollback failed as well: {error} Check the trust stores of this host by hand."
        return f"All changes were rolled back.{broken}"


def _reject_unlisted(title: str, existing: Iterable[str], named: set[str]) -> None:
    unknown = [one for one in existing if one not in named]
    if unknown:
        raise TlsError(
            f"{title} has a certificate that would be removed but is not listed in roots, with the fingerprint "
            f"{unknown[0]}. Nothing was changed. Add it to roots under its own name, with state present or absent."
        )


def _reject_expired(roots: Iterable[Root], existing: Iterable[str], where: str) -> None:
    """Raise TlsError if an expired root would be added. One that is already trusted stays until it is set to absent."""
    for one in roots:
        if one.present and one.expired and one.fingerprint not in existing:
            raise TlsError(
                f"The root {one.name} expired on {one.not_after:%Y-%m-%d %H:%M} UTC, so it is not added to {where}. "
                "Nothing was changed. Provide the new root."
            )


def _shown(content: Optional[Content]) -> str:
    return content.data.decode("utf-8", "replace") if content else ""


def _aliases(entries: Mapping[str, str]) -> str:
    return "".join(f"{name} {fingerprint}\n" for name, fingerprint in sorted(entries.items()))


def _files(folder: str) -> list[str]:
    return [os.path.join(at, name) for at, _folders, names in os.walk(folder) for name in sorted(names)]


def _fingerprints(path: str) -> Iterable[str]:
    with suppress(TlsError, FileError):
        found = read(path, LONGEST)
        return certificates(found.data, path) if found else ()
    return ()
