# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare programs and libraries with the package database."""

from __future__ import annotations

import os
import stat
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Any

from ...base.host import receipts
from .. import keyed, shown
from ..changes.inventory import Reader
from ..changes.packages import Database
from ..findings import UNCHECKED, Finding, Scan, create_finding

_LIBRARY_DIRECTORIES = (
    "/lib64",
    "/usr/lib64",
    "/usr/lib",
    f"/usr/lib/{os.uname().machine}-linux-gnu",
    f"/lib/{os.uname().machine}-linux-gnu",
)
_SYSTEM_DIRECTORIES = ("/bin/", "/sbin/", "/lib", "/usr/bin/", "/usr/sbin/", "/usr/lib")
_LOCAL_DIRECTORIES = ("/usr/local/bin", "/usr/local/sbin")
_LINK = "link to "
_COMMANDS = "cat crontab find id last ls lsof netstat passwd ps ss ssh sshd su sudo systemctl top w who"
"""Commands that see passwords or would reveal an intruder. A file in /usr/local takes their place in PATH."""


def scan(
    reader: Reader, since: float, modified: Collection[str], accepted: Collection[str], notes: dict[str, Any]
) -> Scan:
    """Check the programs, PAM modules and NSS libraries that changed after `since`, in seconds since the epoch.

    Call this after the scan for setuid files, which has read the change times of the programs. Unlike the modification
    time, touch cannot set the change time.

    Args:
        modified: further paths to check, from the sweep.
        accepted: fingerprints of the findings that an operator has accepted.
        notes: ScanState.notes, which keep the checksums, because a program can be large.
    """
    database = reader.run_once(Database)
    if not database.kind:
        return Scan([], [])
    times = {**reader.change_times, **dict(_list_libraries(reader))}
    for path in (f"{directory}/{name}" for directory in _LOCAL_DIRECTORIES for name in _COMMANDS.split()):
        with suppress(OSError):
            times[path] = os.lstat(reader.root + path).st_ctime  # It may be a link.
    recent = [path for path, time in times.items() if time > since and _needs_package(path)]
    findings = []
    previous, notes["programs"] = notes.get("programs", {}), {}
    for path, verdict in database.look_up({*recent, *modified}).items():
        if not verdict.is_intact and (verdict.package or path in times) and os.path.lexists(reader.root + path):
            signature = database.answers.get(path, [""])[0]
            is_unchanged = signature and previous.get(path, [""])[0] == signature
            content = previous[path][1] if is_unchanged else _describe_content(reader, path) or signature
            notes["programs"][path] = [signature, content]
            if content != reader.run_once(_load_receipts).get(path):
                findings.append(_make_finding(path, content, verdict.package, reader))
    return Scan([finding for finding in findings if finding.fingerprint not in accepted], [])


def _load_receipts(reader: Reader) -> dict[str, str]:
    return receipts.load(reader.root)


def _describe_content(reader: Reader, path: str) -> str:
    """Return a text that is equal for equal files on all hosts, or "" if the file is unreadable."""
    with suppress(OSError):
        status = os.lstat(reader.root + path)
        if stat.S_ISLNK(status.st_mode):
            return _LINK + os.readlink(reader.root + path)
        return receipts.describe(reader.hash_whole_file(path, "sha256"), status.st_uid, status.st_mode)
    return ""


def _needs_package(path: str) -> bool:
    directory, _slash, name = path.rpartition("/")
    return path.startswith(_SYSTEM_DIRECTORIES) or (directory in _LOCAL_DIRECTORIES and name in _COMMANDS.split())


def _list_libraries(reader: Reader) -> Iterator[tuple[str, float]]:
    directories = set()
    for path in _LIBRARY_DIRECTORIES:
        with suppress(OSError):
            directories.add(reader.resolve_path(path))
    for directory in directories:
        for parent, prefix in ((directory, "libnss_"), (f"{directory}/security", "")):
            with suppress(OSError), os.scandir(reader.root + parent) as entries:
                for entry in entries:
                    if entry.name.startswith(prefix) and entry.is_file(follow_symlinks=False):
                        yield f"{parent}/{entry.name}", entry.stat(follow_symlinks=False).st_ctime


def _may_show(path: str, content: str, reader: Reader) -> bool:
    """The checksum of a script would let a reader guess a password in it."""
    with suppress(OSError):
        return content.startswith(_LINK) or reader.read_bytes(path, len(keyed.PROGRAM_START)) == keyed.PROGRAM_START
    return False


def _find_package_of_target(link: str, reader: Reader) -> str:
    """Return the package that has the link's target unchanged, or "". No user must be able to redirect the link."""
    with suppress(OSError):
        target = reader.resolve_path(link)
        verdict = reader.run_once(Database).look_up({target}).get(target)
        if verdict and verdict.is_intact and not reader.find_users(link):
            return verdict.package
    return ""


def _make_finding(path: str, content: str, package: str, reader: Reader) -> Finding:
    database = reader.run_once(Database)
    rule, summary = "file.unpackaged", f"No package owns the new or changed file {path}."
    if package:
        rule, summary = "file.modified", f"{path} differs from the file in the package {package}."
    key = [path, content]
    caveat = "Not shown, but part of this ID: the content, the owner and the mode."
    if _may_show(path, content, reader):
        caveat = f"Not shown, but part of this ID: the content. Its SHA-256, owner and mode, or its target: {content}"
    evidence: dict[str, Any] = {shown.KEY: shown.describe(key, caveat=caveat)}
    if database.is_busy() or database.problems:
        return create_finding(rule, path, f"{summary} {UNCHECKED}", evidence, key, "low")
    if package:
        evidence["package"] = package
    elif content.startswith(_LINK) and (owner := _find_package_of_target(path, reader)):
        summary = f"The link {path} leads to a file of the package {owner}."
        return create_finding(rule, path, summary, evidence, key, "low")
    return create_finding(rule, path, summary, evidence, key)
