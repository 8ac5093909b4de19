# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the package database of dpkg or rpm whether a file belongs to a package, and whether it is unchanged.

The answers reduce noise after updates, but they prove nothing, because root can forge the database. Format references:
deb-md5sums(5), deb-conffiles(5), dpkg-divert(1), ucf(1), and the query format of rpm(8).
"""

from __future__ import annotations

import fcntl
import fnmatch
import os
import struct
import time
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.errors import DetectionError
from .inventory import Reader

INFO, STATUS = "/var/lib/dpkg/info", "/var/lib/dpkg/status"
RPM = "/usr/bin/rpm"
MAX_DPKG_FILE_BYTES = 64 * 2**20
"""Maximum bytes to read from a dpkg file."""
MAX_RPM_SECONDS = 20
MAX_TRANSACTION_SECONDS = 3600
"""A package manager that holds its lock for longer than this no longer explains any change."""

_RPM_DATABASES = (
    "/var/lib/rpm/rpmdb.sqlite",
    "/usr/lib/sysimage/rpm/rpmdb.sqlite",
    "/var/lib/rpm/Packages",
    "/usr/lib/sysimage/rpm/Packages.db",
)
_LOCKS = ("/var/lib/dpkg/lock", "/var/lib/rpm/.rpm.lock", "/usr/lib/sysimage/rpm/.rpm.lock")
_FLOCK = "hhqqi0q"
_RPM_FORMAT = r"[%{FILEDIGESTS}\t%{FILEMODES}\t%{FILECAPS}\t%{=NAME}\t%{FILENAMES}\n]"
_ALGORITHMS = {32: "md5", 40: "sha1", 64: "sha256", 128: "sha512"}


class Verdict(NamedTuple):
    """The database's answer about a path.

    Attributes:
        package: the package that lists the path, or "".
        is_intact: whether the file has the content that the package lists.
        grants_privileges: whether any setuid bit or capability of the file comes from the package.
    """

    package: str = ""
    is_intact: bool = False
    grants_privileges: bool = False


_Record = tuple[str, str, str, bool]
"""The name of a file in the database, its digest, its package, and Verdict.grants_privileges."""


class Database:
    """The package database for one scan. Call this through `reader.run_once`.

    Attributes:
        kind: "dpkg", "rpm", or "" if the host has neither.
        previous, answers: the answers of the previous scan, which the caller sets, and those of this scan, as JSON.
        problems: a message for each query that failed.
    """

    def __init__(self, reader: Reader) -> None:
        self._reader = reader
        self.kind = "dpkg" if self._sign(STATUS) else "rpm" if self._sign(RPM) else ""
        self._version = "".join(map(self._sign, [STATUS] if self.kind == "dpkg" else _RPM_DATABASES))
        self.previous: dict[str, list[Any]] = {}
        self.answers: dict[str, list[Any]] = {}
        self.problems: list[str] = []

    def look_up(self, paths: Iterable[str]) -> dict[str, Verdict]:
        """Return the verdict for each resolved path. A query takes about 50 ms, so each file is queried only once."""
        verdicts, signatures = {}, {}
        for path in paths:
            signature = self._sign(path)
            answer = self.answers.get(path) or self.previous.get(path) or [None]
            if answer[0] == signature and answer[1] and (answer[1] == self._version or answer[3]):
                self.answers[path], verdicts[path] = answer, Verdict(*answer[2:])
            else:
                signatures[path] = signature
        try:
            found = self._query(signatures) if signatures and self.kind else {}
        except DetectionError as error:
            self.problems.append(str(error))
            return {**verdicts, **dict.fromkeys(signatures, Verdict())}
        for path, signature in signatures.items():
            verdicts[path] = found.get(path, Verdict())
            # The answer can change without a new version of the database while the package manager runs.
            self.answers[path] = [signature, "" if self.is_busy() else self._version, *verdicts[path]]
        return verdicts

    def confirm(self, exceptions: Iterable[Sequence[str]]) -> dict[tuple[str, ...], str]:
        """Return the package for each value of Finding.unless_packaged that holds."""
        paths = {}
        for exception in exceptions:
            with suppress(OSError, ValueError):
                # A path such as /usr/../proc/self/cwd means another file for each process.
                if (
                    exception[0].startswith(("/usr/", "/lib", "/bin/", "/sbin/", "/opt/"))
                    and "/../" not in exception[0]
                ):
                    path = self._reader.resolve_path(exception[0])
                    if not self._reader.find_users(exception[0]) and not self._stat(path).st_mode & 0o022:
                        paths[tuple(exception)] = path
        verdicts = self.look_up(set(paths.values()))
        return {
            exception: verdicts[path].package
            for exception, path in paths.items()
            if (verdicts[path].is_intact or (verdicts[path].package and self.is_busy()))
            and any(fnmatch.fnmatchcase(verdicts[path].package, pattern) for pattern in exception[1:])
        }

    def is_busy(self) -> bool:
        """Return whether the package manager is running. It changes the files before it updates its database."""
        return self._reader.run_once(_is_busy)

    def read(self, path: str) -> bytes:
        """Return the content of one of dpkg's files, or b"" if it cannot be read."""
        try:
            return self._reader.read_bytes(path, MAX_DPKG_FILE_BYTES)
        except OSError:
            return b""

    def _read_lines(self, path: str) -> Iterator[bytes]:
        """Yield the lines of one of dpkg's files. A list of the checksums of a large package would take 10 MiB."""
        rest = b""
        with suppress(OSError):
            for chunk in self._reader.read_chunks(path, MAX_DPKG_FILE_BYTES):
                *lines, rest = (rest + chunk).split(b"\n")
                yield from lines
        yield rest

    def _stat(self, path: str) -> os.stat_result:
        return os.lstat(self._reader.root + path)

    def _sign(self, path: str) -> str:
        """Return a text that changes with every change of the file, or "" if the file is missing or empty."""
        with suppress(OSError):
            if (status := self._stat(path)).st_size:
                return f"{status.st_ino}:{status.st_size}:{status.st_ctime_ns}"
        return ""

    def _query(self, paths: Collection[str]) -> dict[str, Verdict]:
        path_by_name = {name: path for path in paths for name in list_names(path)}
        verdicts: dict[str, Verdict] = {}
        remaining = set(paths)
        records = self._list_dpkg_records(path_by_name) if self.kind == "dpkg" else self._list_rpm_records(path_by_name)
        # With a diversion or several architectures, more than one package lists a path.
        for name, digest, package, grants_privileges in records:
            path = path_by_name[name]
            if path in remaining:
                is_intact = False
                with suppress(OSError, KeyError):
                    is_intact = self._reader.hash_whole_file(path, _ALGORITHMS[len(digest)]) == digest
                verdicts[path] = Verdict(package, is_intact, is_intact and grants_privileges)
                remaining -= {path} if is_intact else set()
            if not remaining:
                break
        return verdicts

    def _list_dpkg_records(self, names: dict[str, str]) -> Iterator[_Record]:
        diversions = os.fsdecode(self.read("/var/lib/dpkg/diversions")).split("\n")
        moved = {old: new for old, new in zip(diversions[::3], diversions[1::3]) if new in names}
        if any(name.startswith("/etc/") for name in names):
            package = ""
            for line in map(os.fsdecode, self._read_lines(STATUS)):
                if line.startswith("Package: "):
                    package = line[len("Package: ") :]
                elif line.startswith(" /etc/") and line.split()[0] in names:
                    name, digest, *flags = (*line.split(), "")
                    # The entry of an obsolete file explains that file, but the package does not miss it.
                    if not any(flags) or self._sign(name):
                        yield name, digest, package, False
            for line in os.fsdecode(self.read("/var/lib/ucf/hashfile")).split("\n"):
                if line[34:] in names:
                    yield line[34:], line[:32], "ucf", False
        wanted = {os.fsencode(name[1:]) for name in (*names, *moved)}
        for unpacked, package in self._list_dpkg_packages():
            for row in self._read_lines(f"{INFO}/{package}.md5sums"):
                # The packages of some vendors have only one space, or a path that starts with "/" or "./".
                if (relative := row[33:].lstrip(b" *./")) in wanted:
                    listed = os.fsdecode(b"/" + relative)
                    for name in {listed, moved.get(listed, "")} & names.keys():
                        is_granted = self._is_granted_by_dpkg(names[name], package, unpacked)
                        yield name, row[:32].decode("ascii", "replace"), package.partition(":")[0], is_granted

    def _list_dpkg_packages(self) -> list[tuple[float, str]]:
        """Return when each package was unpacked, newest first, because a recent update probably caused the change."""
        with suppress(OSError), os.scandir(self._reader.root + INFO) as entries:
            files = (entry for entry in entries if entry.name.endswith(".md5sums"))
            return sorted(((file.stat().st_ctime, file.name[: -len(".md5sums")]) for file in files), reverse=True)
        return []

    def _is_granted_by_dpkg(self, path: str, package: str, unpacked: float) -> bool:
        """Return whether the file has the mode with which it was unpacked, or the package's script sets privileges."""
        with suppress(OSError):
            if self._stat(path).st_ctime <= unpacked:
                return True
        script = self.read(f"{INFO}/{package}.postinst")
        sets_privileges = any(
            command in script for command in (b"setcap ", b"dpkg-statoverride ", b"chmod 2", b"chmod 4")
        )
        return sets_privileges and any(os.fsencode(name) in script for name in list_names(path))

    def _list_rpm_records(self, names: dict[str, str]) -> Iterator[_Record]:
        paths, packages = sorted(names), set()
        for start in range(0, len(paths), 500):
            lines = self._run_rpm("--queryformat", r"\t%{NAME}\n", "--file", *paths[start : start + 500])
            packages |= {line[1:] for line in lines if line.startswith("\t")}
        for line in self._run_rpm("--queryformat", _RPM_FORMAT, "--", *sorted(packages)) if packages else ():
            if len(fields := line.split("\t", 4)) == 5 and fields[4] in names:
                digest, mode, capabilities, package, name = fields
                yield name, digest, package, bool(int(mode) & 0o6000) or capabilities not in ("", "(none)")

    def _run_rpm(self, *arguments: str) -> list[str]:
        """Return the lines of a query. The exit code is the number of files that no package owns."""
        import subprocess  # noqa: PLC0415 - most runs find no change

        command = [RPM, "--root", self._reader.root or "/", "--query", *arguments]
        try:
            # pylint: disable-next=ansible-bad-function
            result = subprocess.run(
                command, capture_output=True, timeout=MAX_RPM_SECONDS, env={"LC_ALL": "C"}, check=False
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise DetectionError(f"Cannot query the package database with {RPM}: {type(error).__name__}.") from error
        if b"cannot open Packages" in result.stderr:
            raise DetectionError(f"Cannot query the package database: {os.fsdecode(result.stderr):.200}")
        return os.fsdecode(result.stdout).split("\n")


def list_names(path: str) -> list[str]:
    """Return the names of a file in a database, including its name from before the merge of /lib into /usr/lib."""
    return [path, path[len("/usr") :]] if path.startswith(("/usr/bin/", "/usr/sbin/", "/usr/lib")) else [path]


def _is_busy(reader: Reader) -> bool:
    """Return whether a process holds a write lock, which only root can take. Format reference: fcntl(2), F_GETLK."""
    for lock in _LOCKS:
        with suppress(OSError), open(os.open(reader.root + lock, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
            answer = fcntl.fcntl(file, fcntl.F_GETLK, struct.pack(_FLOCK, fcntl.F_RDLCK, os.SEEK_SET, 0, 0, 0))
            kind, *_range, pid = struct.unpack(_FLOCK, answer)
            if kind == fcntl.F_WRLCK and time.time() - os.stat(f"/proc/{pid}").st_ctime < MAX_TRANSACTION_SECONDS:
                return True
    return False
