# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send each file of the collection to a host once in a run. Ansible would pack, send and compile it for each task.

removal.py cleans the hosts at the end of the run. The controller keeps its copy in the directory of the run.
Each task has its own process, so the tasks share their knowledge in that directory too.
"""

from __future__ import annotations

import base64
import fcntl
import hashlib
import io
import json
import zipfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ansible import constants

from ...module_utils.agent.sources import collect_files
from ...module_utils.base.code_bundle import PREFIX, Cache, digest_files
from ...module_utils.base.untrusted import load_json
from .functions import PLUGINS

_RUN = Path(constants.DEFAULT_LOCAL_TMP)
_IN_AGENT = ("detection.fleet.", "estate.host.set_up_checks")
"""The beginnings of the functions that run on each host of a fleet. agent/zipapp.py puts their code into the agent."""

Parts = dict[str, list[str]]
"""The paths below module_utils that each ZIP file has, by its SHA-256."""


@dataclass(frozen=True)
class Keeper:
    """An account that keeps the code, on a host or on the controller."""

    host: str
    user: str

    @property
    def directory(self) -> str:
        """The place of the code. Other users cannot guess its name, and so cannot take it beforehand."""
        return PREFIX + _digest(f"{_RUN} {self.user}".encode())[:24] if self.host else str(_RUN / "custodes-kept")


CONTROLLER = Keeper("", user="")


class Shipment:
    """The code for one call.

    Args:
        function: the dotted name below module_utils.
        keeper: None if the host must keep nothing.
    """

    def __init__(self, function: str, keeper: Keeper | None) -> None:
        self._keeper = keeper
        self._needed = set(_list_files(function.rpartition(".")[0]))
        self._function = function
        self._sent: Parts = {}

    def refer_to_agent(self) -> dict[str, Any] | None:
        """Return the option `code` for a host whose agent has this version, or None if that is not worth a try."""
        is_first_call = self._keeper is None or (self._keeper.host and not _read_parts(self._keeper))
        if not is_first_call or not self._function.startswith(_IN_AGENT):
            return None
        paths = sorted(self._needed)
        sha256 = remember(f"digest of {paths}", lambda: digest_files(map(_read_or_empty, paths)).encode())
        return {"installed": paths, "sha256": sha256.decode()}

    def pack(self) -> dict[str, Any]:
        """Return the option `code` of the module `_call`."""
        kept = _read_parts(self._keeper) if self._keeper else {}
        parts = {sha256: "" for sha256, paths in kept.items() if self._needed.intersection(paths)}
        if missing := sorted(self._needed.difference(*kept.values())):
            archive = remember(" ".join(missing), lambda: pack_files(missing))
            parts[_digest(archive)] = base64.b64encode(archive).decode()
            self._sent = {_digest(archive): missing}
        return {"parts": parts, "directory": self._keeper.directory if self._keeper else ""}

    def confirm(self) -> None:
        """Record that the host has got the code."""
        if self._keeper and self._sent:
            with _locked():
                parts = {**_read_parts(self._keeper), **self._sent}
                _open_records().write(_name_record(self._keeper), json.dumps(parts).encode())


def forget(keeper: Keeper | None) -> None:
    """Send all code again with the next call."""
    if keeper:
        # Not through base/: the directory is private to this run.
        Path(_RUN, "custodes-keepers", _name_record(keeper)).unlink(missing_ok=True)


def _open_records() -> Cache:
    return Cache(str(_RUN / "custodes-keepers"))


def _name_record(keeper: Keeper) -> str:
    return f"{_digest(ascii(keeper).encode())}.json"


def _read_parts(keeper: Keeper) -> Parts:
    content = _open_records().read(_name_record(keeper))
    return dict(load_json(content, surrogates=True)) if content else {}


def _list_files(module: str) -> list[str]:
    return remember(module, lambda: " ".join(find_files(module)).encode()).decode().split()


def find_files(module: str) -> list[str]:
    """Return the paths below module_utils that a host needs to call the functions of a Python module."""
    roots = {tuple(module.split(".")), ("loader",)}
    return sorted(collect_files(_read_file, roots))


def _read_file(path: str) -> bytes:
    return (PLUGINS / "module_utils" / path).read_bytes()


def _read_or_empty(path: str) -> bytes:
    """Most packages have no __init__.py in the repository, and get an empty one."""
    return _read_file(path) if (PLUGINS / "module_utils" / path).exists() else b""


def pack_files(paths: list[str]) -> bytes:
    """Return a ZIP file."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for path in paths:
            archive.writestr(zipfile.ZipInfo(f"module_utils/{path}"), _read_or_empty(path), zipfile.ZIP_DEFLATED)
    return buffer.getvalue()


def remember(key: str, build: Callable[[], bytes]) -> bytes:
    """Return the result of `build`, which the tasks of all hosts share."""
    cache, name = Cache(str(_RUN / "custodes-packed")), _digest(key.encode())
    with _locked():
        content = cache.read(name)
        if not content:
            content = build()
            cache.write(name, content)
    return content


@contextmanager
def _locked() -> Iterator[None]:
    # Not through base/: the directory is private to this run.
    with (_RUN / "custodes-code.lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
