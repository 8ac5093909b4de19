# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find programs, scripts and libraries that run from places where no program is installed."""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Iterator
from contextlib import suppress
from typing import Optional

from ...proc.procfs import Proc
from .signs import DELETED, Process, Sign, get_kind, get_program, is_loader

# fmt: off
TEMPORARY_DIRECTORIES = (
    "/tmp", "/var/tmp", "/dev", "/run", "/var/cache", "/var/crash", "/var/log", "/var/mail", "/var/spool",  # noqa: S108
    "/var/www", "/srv/www", "/srv/http", "/usr/share/nginx/html", "/usr/share/fonts",
)
"""Directories in which no program is installed. Any user or a service can write to most of them."""
TOOL_DIRECTORIES = (
    r"/\.(?:ape-[\d.]+|asdf|bun|cabal|cargo|conda|cursor-server|deno|docker/cli-plugins|dotnet|dropbox-dist|ghcup|"
    r"gradle|krew|linuxbrew|magefile|npm|nvm|pnpm|pulumi|(?:go|py|rb|tf|v)env|rustup|rvm|sdkman|steam|terraform(?:\.d)?|"
    r"tool|tox|volta|vs-kubernetes|vscode(?:-server)?|zig-cache|config/(?:Code|nvm)|local/(?:bin|lib|pipx)|"
    r"cache/(?:JetBrains|bazel|cloud-code|gitstatus|go-build|ms-playwright|pre-commit|rod|selenium|uv|yay)|"
    r"local/share/(?:JetBrains|Steam|firefoxpwa|flatpak|mise|nvim|pnpm|spotify-launcher|uv))(?:/|\Z)|^/nix/store/"
)
"""Hidden directories in which the tools of developers install programs."""
RUNTIMES = (
    "/usr/bin/runc", "/usr/sbin/runc", "/usr/local/bin/runc", "/usr/local/sbin/runc", "/usr/bin/crun",
    "/usr/local/bin/crun", "/usr/bin/lxc-attach", "/usr/bin/youki",
)
"""Container runtimes that run from a copy of themselves in memory, as a defense against CVE-2019-5736."""
# fmt: on
SYSTEM_DIRECTORIES = ("/usr/", "/bin/", "/sbin/", "/lib", "/snap/", "/nix/store/")
MAX_RUNTIME_SECONDS = 60
"""A container runtime needs its copy in memory only while it starts a container."""
MAX_SCRIPT_SECONDS = 3600
"""Installers and configuration management run scripts from /tmp, but not for longer than this."""
MAX_PRELOADS, MAX_LIBRARY_PATHS = 8, 256
"""More entries than these are a finding by themselves. An environment can have a million."""
MAX_BUNDLES, MAX_BUNDLE_DEPTH = 2, 8
"""Limits for the PyInstaller directories of one process, and for the ancestors among which to find their program."""

_BUNDLE_DIRECTORY = r"(.*/_MEI)[0-9A-Za-z]{6,16}/"
_BUNDLE_MAGIC = b"MEI\x0c\x0b\x0a\x0b\x0e"
"""Marks the archive in a PyInstaller program. Only the ELF section headers and a few small sections follow it."""

_TEMPORARY, _HIJACK = "process.temporary_executable", "process.library_hijack"
_VARIABLE = rb"(?:^|\0)(LD_PRELOAD|LD_AUDIT|LD_LIBRARY_PATH)=([^\0]+)"


class LocationChecker:
    """Checks the processes of one scan. Each of the `temporary_directories` has a trailing slash."""

    def __init__(self, proc: Proc, temporary_directories: tuple[str, ...]) -> None:
        self._proc, self._temporary = proc, temporary_directories
        self._signs: dict[str, Optional[Sign]] = {}

    def check(self, process: Process) -> list[Sign]:
        """Return the signs in the path of the executable or of the script. Raises OSError."""
        exe = process.exe
        if exe.startswith("/memfd:") and exe.endswith(DELETED):
            severity = "low" if self._is_runtime(process) else None
            return [Sign("process.memfd_executable", "The executable exists only in memory.", severity=severity)]
        signs = []
        if exe.endswith(DELETED):
            if self._proc.is_kernel_program(process.pid):
                return []
            # Do not check whether the suffix is part of the real name: a user's file system can block forever.
            package = (process.program, "*")
            signs.append(Sign("process.deleted_executable", "The executable was deleted.", unless_packaged=package))
        if exe not in self._signs:
            if len(self._signs) > 1024:
                self._signs.clear()
            self._signs[exe] = self._check_path(process.pid, exe)
        if sign := self._signs[exe]:
            signs.append(sign._replace(severity="low") if self._is_built_or_mounted(process) else sign)
        with suppress(OSError):
            if process.kind in ("shell", "interpreter"):
                signs += self._check_script(process)
            elif is_loader(exe):
                signs += self._check_loader(process)
        return signs

    def is_temporary(self, path: str) -> bool:
        """Return whether the path is in a directory in which no program is installed."""
        return path.startswith(self._temporary) or "/lost+found/" in path

    def _check_path(self, pid: str, exe: str) -> Optional[Sign]:
        if self.is_temporary(exe):
            return Sign(_TEMPORARY, "The executable is in a directory for temporary files or data.")
        directory = self._proc.stat(pid, f"1/root{exe.rpartition('/')[0]}/") if exe else None
        if directory and directory.st_mode & stat.S_IWOTH:
            return Sign(_TEMPORARY, "The executable is in a directory that every user can write to.")
        if directory and exe.startswith(("/var/", "/srv/")) and 0 < directory.st_uid < 1000:
            return Sign("process.unusual_executable", "The executable is in a directory of a service account.")
        if "/." in exe:
            summary = "The executable is hidden, or is in a hidden directory."
            return Sign("process.unusual_executable", summary, "", "low" if re.search(TOOL_DIRECTORIES, exe) else None)
        return None

    def _has_parent(self, process: Process, kind: str) -> bool:
        """Return whether the parent is a program of this kind that only root can have installed."""
        parent, exe = self._proc.find_parent(process.pid)
        is_installed = exe.startswith(SYSTEM_DIRECTORIES) and self._proc.get_path_scope(parent) != "user namespace"
        return is_installed and get_kind(exe) == kind

    def _is_runtime(self, process: Process) -> bool:
        proc, pid = self._proc, process.pid
        with suppress(OSError, LookupError):
            is_starting = not proc.read_uid(pid) and proc.read_age(pid) < MAX_RUNTIME_SECONDS
            return (is_starting and self._has_parent(process, "runtime")) or any(
                proc.runs_copy_of(pid, path) for path in RUNTIMES
            )
        return False

    def _is_built_or_mounted(self, process: Process) -> bool:
        """Return whether a build tool runs the program, or the program is in a mounted AppImage."""
        if process.exe.startswith("/tmp/.mount_"):  # noqa: S108 - only compared
            return self._proc.is_read_only_fuse_mount("/".join(process.exe.split("/")[:3]))
        return self._has_parent(process, "build tool")

    def _make_absolute(self, process: Process, path: str) -> str:
        directory = "" if path.startswith("/") else self._proc.read_link(f"{process.pid}/cwd")
        return os.path.normpath("/" + f"{directory}/{path}".lstrip("/"))

    def _check_loader(self, process: Process) -> Iterator[Sign]:
        arguments = process.arguments[:8]
        for option, path in zip(("", *arguments), arguments):
            if option in ("--preload", "--audit"):
                yield Sign(_HIJACK, f"{option} loads a library.", path)
            elif "/" in path and self.is_temporary(path := self._make_absolute(process, path)):
                yield Sign(_TEMPORARY, "The dynamic loader runs a program from a temporary directory.", path)

    def _check_script(self, process: Process) -> list[Sign]:
        arguments = process.arguments
        words = (one for option, one in zip(("", *arguments), arguments) if option not in ("-o", "-W", "-X"))
        script = next((one for one in words if one in ("-c", "-m") or not one.startswith("-")), "-")
        # A text with spaces is code, unless it starts like a path.
        if script.startswith("-") or (len(script.split()) != 1 and not script.startswith(("/", "./"))):
            return []
        script = self._make_absolute(process, script)
        # Web applications consist of scripts, and /dev/fd/N is the result of process substitution.
        if not self.is_temporary(script) or script.startswith(
            ("/var/www/", "/srv/", "/usr/", "/dev/fd/", "/dev/stdin")
        ):
            return []
        is_visible = script.startswith(("/tmp/", "/var/tmp/", "/var/cache/", "/run/")) and "/." not in script  # noqa: S108
        severity = "low" if is_visible and self._proc.read_age(process.pid) < MAX_SCRIPT_SECONDS else None
        return [Sign("process.temporary_script", "The script is in a directory for temporary files.", script, severity)]

    def check_environment(self, process: Process, environment: bytes) -> Iterator[Sign]:
        """Yield a sign for each library that a variable of the dynamic loader adds. Source: ld.so(8)."""
        libraries: dict[str, str] = {}
        directories: set[str] = set()
        for variable, value in set(re.findall(_VARIABLE, environment)):
            paths = set(re.findall(r"[^:; ]+", os.fsdecode(value)))
            if variable == b"LD_LIBRARY_PATH":
                directories |= paths
            else:
                libraries.update(dict.fromkeys(paths, variable.decode()))
        if len(libraries) > MAX_PRELOADS or len(directories) > MAX_LIBRARY_PATHS:
            yield Sign(_HIJACK, "The variables of the dynamic loader are too long to check.", process.exe)
            return
        directories = {f"{self._make_absolute(process, path)}/" for path in directories}
        # The loader searches LD_LIBRARY_PATH first for a library without a path.
        has_system_path = all(path.startswith(SYSTEM_DIRECTORIES) for path in directories)
        for path, name in libraries.items():
            file = self._find_library(path) if has_system_path and "/" not in path else path
            yield Sign(_HIJACK, f"{name} loads a library.", path, None, (file, "*"))
        temporary = set(filter(self.is_temporary, directories))
        bundles = [match for path in sorted(temporary) if (match := re.fullmatch(_BUNDLE_DIRECTORY, path))]
        for bundle in bundles[:MAX_BUNDLES]:
            if program := self._find_bundle(process, bundle[0][:-1]):
                temporary.remove(bundle[0])
                # The name is random, so the program identifies the finding.
                summary = "A PyInstaller program loads the libraries that it has unpacked."
                yield Sign(_HIJACK, summary, f"{bundle[1]}* of {program}", "low")
        for path in temporary:
            severity = "low" if self._proc.is_read_only_fuse_mount("/".join(path.split("/")[:3])) else None
            yield Sign(_HIJACK, "LD_LIBRARY_PATH has a temporary directory.", path[:-1], severity)

    def _find_bundle(self, process: Process, directory: str) -> str:
        """Return the one-file PyInstaller program that has put the directory into this process's environment, or "".

        Such a program unpacks itself, sets the variable, and starts itself again as its own child. The name of the
        directory proves nothing, because any user can choose it. Source: PyInstaller, "Advanced Topics".
        """
        proc, pid, exe = self._proc, process.pid, process.exe
        with suppress(OSError):
            for _step in range(MAX_BUNDLE_DEPTH):
                parent, parent_exe = proc.find_parent(pid)
                if not parent:
                    break
                if os.fsencode(directory) not in proc.read_command(parent, "environ"):
                    is_bundle = exe == parent_exe and _BUNDLE_MAGIC in proc.read_end_of_executable(pid, 64 * 1024)
                    return get_program(exe) if is_bundle else ""
                pid, exe = parent, parent_exe
        return ""

    def _find_library(self, name: str) -> str:
        multiarch = f"/usr/lib/{os.uname().machine}-linux-gnu"
        for directory in ("/usr/local/lib", multiarch, f"{multiarch}/libfakeroot", "/usr/lib64", "/usr/lib"):
            with suppress(OSError):
                os.lstat(f"{self._proc.root}/1/root{directory}/{name}")
                return f"{directory}/{name}"
        return name
