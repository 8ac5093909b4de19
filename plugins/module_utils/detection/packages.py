# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether a changed file matches an installed package (Debian family only), to recognize package updates.

The check reads dpkg's own files and starts no program: /var/lib/dpkg/info/*.md5sums, the Conffiles section of
/var/lib/dpkg/status, /var/lib/ucf/hashfile, and the links that deb-systemd-helper records. RPM is not supported,
because its database cannot be read this way. On RPM hosts, operators must write a new baseline after updates.

The check reduces noise after updates, but it proves nothing, because root can forge these lists. To disable the check,
set accept_package_changes to false.

Changes of owner or mode and new setuid files are never accepted, because the checksums do not cover owner and mode.
Deletions are never accepted, because no list names the package of a deleted file. A link is accepted if a package
contains it, or if a package script created it to enable a unit. A link that a script created is accepted even if an
administrator has since disabled the unit.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, Optional

from .inventory import MAX_FILE_BYTES, Item, Reader

if TYPE_CHECKING:
    from .changes import Change

INFO, STATUS = "/var/lib/dpkg/info", "/var/lib/dpkg/status"
UCF = "/var/lib/ucf/hashfile"
ENABLED = {
    "/etc/systemd/system/": "/var/lib/systemd/deb-systemd-helper-enabled/",
    "/etc/systemd/user/": "/var/lib/systemd/deb-systemd-user-helper-enabled/",
}
"""Directories in which deb-systemd-helper(1p) records the links that package scripts created."""
MAX_DPKG_FILE_BYTES = 64 * 2**20
"""Maximum bytes to read from a dpkg file."""

_NEVER_ACCEPTED_RULES = ("persistence.ld_preload", "persistence.uid0")
_PACKAGE_PREFIXES = ("/etc/", "/usr/", "/lib", "/bin/", "/sbin/")
_MERGED_USR_PREFIXES = ("/usr/bin/", "/usr/sbin/", "/usr/lib")


class _Candidate(NamedTuple):
    """A file to look up in the package lists. `link` is the symbolic link that points to the file, or ""."""

    path: str
    md5: bytes
    link: str


_Lookups = dict[str, list[tuple[str, _Candidate]]]
"""Each key is a path in dpkg's lists. Each value is a list of (changed path, candidate file) pairs."""


def find_owning_packages(reader: Reader, changes: Sequence[Change]) -> dict[str, str]:
    """Return the changes that packages made, as a mapping from path to package name.

    This takes 50 ms on a host with 700 packages, and 5 ms if only files in /etc have changed.
    """
    lookups: _Lookups = {}
    for change in changes:
        candidate = _find_candidate(reader, change)
        if candidate is not None:
            for name in _list_dpkg_names(candidate.path):
                lookups.setdefault(name, []).append((change.path, candidate))
    package_by_path: dict[str, str] = {}
    if lookups:
        _search_conffiles(reader, lookups, package_by_path)
        _search_checksums(reader, lookups, package_by_path)
    return package_by_path


def _find_candidate(reader: Reader, change: Change) -> Optional[_Candidate]:
    """Return the file to look up in the packages, or None if this kind of change is never accepted."""
    after = change.after
    if after is None or after.rule in _NEVER_ACCEPTED_RULES or not change.path.startswith(_PACKAGE_PREFIXES):
        return None
    added = change.before is None
    if after.kind == "link" and added:
        return _hash_candidate(reader, change.path, None)
    if after.kind != "file" or after.note:
        return None
    if added and (after.uid or after.gid or after.mode & 0o7022):
        return None
    if not added and change.differences != ("content",):
        return None
    return _hash_candidate(reader, change.path, after)


def _hash_candidate(reader: Reader, path: str, item: Optional[Item]) -> Optional[_Candidate]:
    """Return the file with its MD5, for a lookup in dpkg's lists. Return None if it no longer matches `item`."""
    try:
        real_path = reader.resolve_path(path)
        content = reader.read_bytes(real_path, MAX_FILE_BYTES)
    except OSError:
        return None
    if item is not None and hashlib.sha256(content).hexdigest() != item.sha256:
        return None
    md5 = hashlib.md5(content, usedforsecurity=False).hexdigest().encode()
    return _Candidate(real_path, md5, "" if item is not None else path)


def _list_dpkg_names(path: str) -> list[str]:
    """Return the file's names in dpkg's lists, including the name from before the merge of /lib into /usr/lib."""
    return [path, path[len("/usr") :]] if path.startswith(_MERGED_USR_PREFIXES) else [path]


def _search_conffiles(reader: Reader, lookups: _Lookups, package_by_path: dict[str, str]) -> None:
    """Search Conffiles in the status file: " PATH MD5 [obsolete]". Format reference: deb-conffiles(5)."""
    names = [name for name in lookups if name.startswith("/etc/")]
    if not names:
        return
    status, ucf = _read(reader, STATUS), _read(reader, UCF)
    for name in names:
        for path, candidate in lookups[name]:
            if candidate.link:
                continue
            offset = status.find(b"\n %s %s" % (os.fsencode(name), candidate.md5))
            if offset >= 0:
                start = status.rfind(b"\nPackage: ", 0, offset)
                package = status[start + len(b"\nPackage: ") :].partition(b"\n")[0] if start >= 0 else b"dpkg"
                package_by_path[path] = os.fsdecode(package)
            elif b"\n%s  %s\n" % (candidate.md5, os.fsencode(name)) in b"\n" + ucf:
                package_by_path[path] = "ucf"


def _search_checksums(reader: Reader, lookups: _Lookups, package_by_path: dict[str, str]) -> None:
    """Search the checksum lists: "MD5  PATH", without the leading slash. Format reference: deb-md5sums(5)."""
    lines: dict[bytes, list[tuple[str, _Candidate]]] = {}
    for name, candidates in lookups.items():
        if not name.startswith("/etc/"):
            for path, candidate in candidates:
                lines.setdefault(b"%s  %s" % (candidate.md5, os.fsencode(name[1:])), []).append((path, candidate))
    unmatched_paths = {path for candidates in lines.values() for path, _candidate in candidates}
    for package in _list_packages_newest_first(reader) if unmatched_paths else ():
        for line in lines.keys() & _read(reader, f"{INFO}/{package}.md5sums").split(b"\n"):
            for path, candidate in lines[line]:
                if not candidate.link or _is_package_link(reader, candidate.link, package):
                    package_by_path[path] = package.partition(":")[0]
                    unmatched_paths.discard(path)
        if not unmatched_paths:
            return


def _list_packages_newest_first(reader: Reader) -> list[str]:
    """Return the package names, most recently updated first, because a recent update probably caused the change."""
    packages: list[tuple[int, str]] = []
    with suppress(OSError), os.scandir(f"{reader.root}{INFO}") as entries:
        checksum_files = [entry for entry in entries if entry.name.endswith(".md5sums")]
        packages = [(entry.stat().st_mtime_ns, entry.name[: -len(".md5sums")]) for entry in checksum_files]
    return [package for _time, package in sorted(packages, reverse=True)]


def _is_package_link(reader: Reader, link: str, package: str) -> bool:
    """Return whether the package contains the link, or one of its scripts created the link to enable a unit."""
    for directory, record_directory in ENABLED.items():
        if link.startswith(directory) and os.path.lexists(f"{reader.root}{record_directory}{link[len(directory) :]}"):
            return True
    package_files = _read(reader, f"{INFO}/{package}.list").split(b"\n")
    return any(os.fsencode(name) in package_files for name in _list_dpkg_names(link))


def _read(reader: Reader, path: str) -> bytes:
    try:
        return reader.read_bytes(path, MAX_DPKG_FILE_BYTES)
    except OSError:
        return b""
