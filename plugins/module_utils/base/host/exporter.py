# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the directories that the textfile collector of a running node_exporter reads."""

from __future__ import annotations

import glob
import os
import pwd
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

DEFAULT_DIRECTORY = "/var/lib/prometheus/node-exporter"
"""The default of the roles, and of Debian's build of the exporter."""
UNIT_OPTION = "X-MetricsDirectorySetting"
"""Keeps the setting in the unit of a service that writes to the exporter's directory instead. systemd ignores it."""

_FLAG = "--collector.textfile.directory"
_PROGRAM = r"(?:prometheus-)?node[-_]exporter[\w.-]*"
_PLAIN_PATH = r"(?a)(?:/[\w.+@-]+)+"
"""The path becomes a word in a systemd unit."""


def list_exporters(proc: str = "/proc") -> list[str]:
    """Return the directory in `proc` of each exporter that runs as a service."""
    found = []
    pids = filter(str.isdigit, os.listdir(proc)) if os.path.isdir(proc) else ()
    for pid in sorted(pids, key=int):
        process = f"{proc}/{pid}"
        with suppress(OSError):
            # Reading the command line can block, if the process waits for a dead file system.
            if "node" in _read(f"{process}/comm") and _is_service(process):
                program = os.path.basename(_read_command(process)[0])
                if re.fullmatch(_PROGRAM, program):
                    found.append(process)
    return found


def find_directories(proc: str = "/proc") -> list[str]:
    """Return the directories by their paths on this host."""
    found: list[str] = []
    for process in list_exporters(proc):
        with suppress(OSError):
            for pattern in _list_patterns(_read_command(process)):
                found += _locate(process, pattern)
    return [path for path in found if re.fullmatch(_PLAIN_PATH, path)]


def choose_directory(directories: Sequence[str], earlier: str) -> str:
    """Return the directory to use if the user has set none. An exporter that is down does not undo the choice."""
    if not directories or earlier in directories:
        return earlier
    return DEFAULT_DIRECTORY if os.path.realpath(DEFAULT_DIRECTORY) in directories else directories[0]


def _read_command(process: str) -> list[str]:
    return _read(f"{process}/cmdline").split("\0")


def _read(path: str) -> str:
    with open(path, "rb") as file:
        return os.fsdecode(file.read(2**20))


def _is_service(process: str) -> bool:
    """Any user can start an exporter, and must not choose where root writes."""
    uid = int(_read(f"{process}/status").partition("\nUid:")[2].split()[0])
    with suppress(KeyError):
        if uid == 0 or re.search(r"prometheus|exporter|node.?exp|^nobody$", pwd.getpwuid(uid).pw_name):
            return True
    group = _read(f"{process}/cgroup")
    return "/user.slice/" not in group and bool(re.search(r"exporter|docker|libpod|kubepods", group))


def _list_patterns(words: Sequence[str]) -> list[str]:
    program = os.path.basename(words[0])
    is_left_out = "--collector.disable-defaults" in words and "--collector.textfile" not in words
    if is_left_out or "--no-collector.textfile" in words:
        return []
    patterns = []
    for previous, word in zip(words, words[1:]):
        if previous == _FLAG or word.startswith(f"{_FLAG}="):
            patterns.append(word.removeprefix(f"{_FLAG}="))
    if not patterns and program == "prometheus-node-exporter":
        return [DEFAULT_DIRECTORY]
    return list(filter(None, patterns))


def _locate(process: str, pattern: str) -> list[str]:
    root = f"{process}/root"
    pattern = os.path.normpath(os.path.join(os.readlink(f"{process}/cwd"), pattern))
    if os.path.samefile(root, "/"):
        # The role creates a missing directory.
        return [os.path.realpath(path) for path in sorted(glob.glob(f"{pattern}/")) or [pattern]]
    found = []
    for inside in sorted(glob.glob(root + pattern)):
        candidates = _list_host_paths(process, inside.removeprefix(root))
        found += [path for path in candidates if os.path.isdir(path) and os.path.samefile(path, inside)][:1]
    return found


def _list_host_paths(process: str, path: str) -> Iterator[str]:
    """Yield the possible names of a container's directory on the host. Format reference: proc_pid_mountinfo(5)."""
    own_mounts = [line.split()[2:5] for line in _read("/proc/self/mountinfo").splitlines()]
    for line in _read(f"{process}/mountinfo").splitlines():
        device, source, target = line.split()[2:5]
        on_device = os.path.join(source, os.path.relpath(path, target))
        for own_device, own_source, own_target in own_mounts:
            if own_device == device:
                yield os.path.normpath(os.path.join(own_target, os.path.relpath(on_device, own_source)))
