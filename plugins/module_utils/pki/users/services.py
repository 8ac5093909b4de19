# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the running services, and the files that their command lines, environments and configurations name."""

from __future__ import annotations

import glob
import os
import re
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import islice

from ...formats.pem import BEGIN
from ...proc.procfs import Proc, parse_unit
from .files import read_bytes, walk
from .found import Gaps, Service

MAX_FILES = 500
"""The configuration files of one service that are read."""

_MAX_COMMANDS, _MAX_CONFIG_BYTES = 10, 256 * 1024
_LASTING_SECONDS = 10
_WORD = re.compile(r"[\w@%+~./*-]+")
_COMMENT = re.compile(r"(?m)^\s*(?:#|;|//).*")
_PEM_SUFFIXES = (".pem", ".crt", ".cer", ".crl", ".cert", ".der", ".jks", ".p12", ".pfx")
_CONFIG_SUFFIXES = (".conf", ".cfg", ".cnf", ".ini", ".yml", ".yaml", ".json", ".hcl", ".toml", ".properties", ".env")
_TLS_DIRECTORY = re.compile(r"cert|ssl|tls|pki|crl|\bca\b")
_FLUENT_BIT_CONFIGS = ("custodes.yaml", "custodes.conf")
_SCRIPT_SUFFIXES = (".py", ".sh", ".js", ".mjs", ".rb", ".pl", ".php")
_MAX_PEERS = 500
# The last condition keeps the password of a URL out of the result.
_HOST_AND_PORT = re.compile(r"(?<![\w.-])([\w.-]{1,253}|\[[0-9a-fA-F:]{2,39}\]):(\d{2,5})\b(?![^\s/\0]{0,200}@)")
_HTTPS_HOST = re.compile(r"https://([\w.-]{1,253})(?![\w.:@-])")


@dataclass
class Running:
    """A service with its processes, the paths that it names, and those paths without links."""

    service: Service
    pids: list[str] = field(default_factory=list)
    paths: set[str] = field(default_factory=set)
    files: set[str] = field(default_factory=set)


def find_services(proc: Proc, listening: Iterable[str], gaps: Gaps) -> list[Running]:
    """Return the system services, and the programs of the processes in `listening` that belong to none."""
    init, ours, others = proc.read_cgroup("1"), proc.ancestry(), set(listening)
    by_name: dict[str, Running] = {}
    if not os.path.isdir(proc.root):
        gaps["services"] = f"the host has no {proc.root}"
        return []
    for pid in proc.pids():
        with suppress(OSError):
            if proc.find_container(pid):
                gaps["containers"] = "the search does not enter them"
                continue
            unit = parse_unit(proc.read_cgroup(pid), init)
            if pid in others or (unit and pid not in ours):
                name = unit or proc.read_name(pid)
                by_name.setdefault(name, Running(Service(name))).pids.append(pid)
    for running in by_name.values():
        with suppress(OSError):
            _inspect(proc, running)
    return list(by_name.values())


def _inspect(proc: Proc, running: Running) -> None:
    service, first = running.service, running.pids[0]
    program = proc.read_name(first)
    # The directory of systemd has the settings of all other services.
    if program.startswith("systemd"):
        return
    peers: set[str] = set()
    arguments: set[str] = set()
    environment: set[str] = set()
    # A command that the service runs for a moment reads its files each time.
    lasting = [pid for pid in running.pids[1:_MAX_COMMANDS] if proc.read_age(pid) > _LASTING_SECONDS]
    for pid in (first, *lasting):
        with suppress(OSError):
            directory = proc.read_link(f"{pid}/cwd")
            command, variables = os.fsdecode(proc.read_command(pid)), os.fsdecode(proc.read_command(pid, "environ"))
            arguments.update(_find_paths(command, [directory], _CONFIG_SUFFIXES))
            environment.update(_find_paths(variables, [], ()))
            peers |= _find_peers(f"{command} {variables}")
    service.started_at = max(time.time() - proc.read_age(first), 0.0)
    service.is_ours = any(os.path.basename(path) in _FLUENT_BIT_CONFIGS for path in arguments)
    usual = [] if service.is_ours else _list_usual_paths(program, service.name)
    given = [path for path in sorted(arguments) if path.startswith("/etc/") or path.endswith((".d", *_CONFIG_SUFFIXES))]
    named = arguments | environment | _read_configurations([*given, *usual], peers)
    for path in arguments:
        peers |= _find_peers(_read_script(path))
    service.named_peers = sorted(peers)[:_MAX_PEERS]
    running.paths = {file for path in named for file in _expand(path)}
    running.files = set(map(os.path.realpath, running.paths))


def _list_usual_paths(program: str, unit: str) -> list[str]:
    """Return the places in /etc that a program reads without an argument.

    prometheus-node-exporter shares the directory of prometheus, but reads at most the files with its own name there.
    """
    stem = re.split(r"[@.]", unit)[0]
    names = {program, stem, stem.removesuffix("-server")} - {""}
    paths = [f"/etc/{name}{suffix}" for name in sorted(names) for suffix in ("", ".d", ".conf")]
    package, _dash, part = glob.escape(stem).partition("-")
    return paths + (glob.glob(f"/etc/{package}/{part}*") if part else [])


def _read_script(path: str) -> str:
    """Return the text of a script, which can name its server itself, or ""."""
    with suppress(OSError):
        content = read_bytes(os.path.realpath(path), _MAX_CONFIG_BYTES)
        if content.startswith(b"#!") or path.endswith(_SCRIPT_SUFFIXES):
            return os.fsdecode(content)
    return ""


def _find_peers(text: str) -> set[str]:
    with_port = {f"{host.strip('[]')}:{port}" for host, port in _HOST_AND_PORT.findall(text)}
    return with_port | {f"{host}:443" for host in _HTTPS_HOST.findall(text)}


def _read_configurations(starts: list[str], peers: set[str]) -> set[str]:
    """Return the paths in these files and directories, and in the files that they include. Servers go to `peers`."""
    directories = [path for path in starts if os.path.isdir(path)]
    pending = deque([*filter(os.path.isfile, starts), *islice(walk(directories, {}), MAX_FILES)])
    read: set[str] = set()
    named: set[str] = set()
    while pending and len(read) < MAX_FILES:
        file = os.path.realpath(pending.popleft())
        if file in read:
            continue
        read.add(file)
        with suppress(OSError):
            text = _COMMENT.sub("", os.fsdecode(read_bytes(file, _MAX_CONFIG_BYTES)))
            if "\0" in text or BEGIN in text[:1024]:
                continue
            peers |= _find_peers(text)
            # HAProxy's ca-base makes a name relative to a directory that the file names.
            bases = [os.path.dirname(file), *directories, *filter(_is_tls_directory, _find_paths(text, [], ()))]
            paths = set(_find_paths(text, bases, ()))
            pending += [path for path in paths - named if path.endswith(_CONFIG_SUFFIXES)]
            named |= paths
    return named


def _find_paths(text: str, bases: list[str], more_suffixes: tuple[str, ...]) -> Iterator[str]:
    """Yield the existing paths in a text. A relative one counts only with the suffix of a certificate file."""
    for word in set(_WORD.findall(text)):
        if word.startswith("/") and not word.startswith("//"):
            candidates = [word]
        elif word.endswith((*_PEM_SUFFIXES, *more_suffixes)):
            candidates = [os.path.join(base, word) for base in bases]
        else:
            continue
        for path in candidates:
            is_pattern = "*" in os.path.basename(path) and "*" not in os.path.dirname(path)
            yield from islice(glob.iglob(path), MAX_FILES) if is_pattern else filter(os.path.exists, [path])


def _is_tls_directory(path: str) -> bool:
    return bool(_TLS_DIRECTORY.search(os.path.basename(path.rstrip("/")))) and os.path.isdir(path)


def _expand(path: str) -> list[str]:
    """Return a file, or the files in a directory of certificates."""
    if _is_tls_directory(path):
        with suppress(OSError):
            return [os.path.join(path, name) for name in sorted(os.listdir(path))[:MAX_FILES]]
    return [path] if os.path.isfile(path) else []
