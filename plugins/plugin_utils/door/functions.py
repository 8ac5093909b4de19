# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Import the marked functions on the controller, once in a run.

Ansible starts a worker for each task and host, and keeps no byte code of a collection. The processes of a run
therefore share their byte code, and a worker tells ansible-playbook which file it has needed. That process imports the
file before it starts the next worker, and each later worker inherits it.
"""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from multiprocessing import parent_process
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from ansible import constants

from ...module_utils.base.code_bundle import PACKAGE, Cache
from ...module_utils.base.door.marks import Place, get_marked
from ...module_utils.base.errors import ConfigError

PLUGINS = Path(__file__).parents[2]
_PIPE_BYTES = 65536
_requests: list[int] = []
"""The descriptor to which a worker writes, if ansible-playbook listens."""


def locate(name: str, place: Place) -> str:
    """Return the Python module of a function, below plugins/. Raises ConfigError.

    A filter may be a function of a core itself.
    """
    roots = {Place.HOST: ["module_utils"], Place.FILTER: ["plugin_utils", "module_utils"]}.get(place, ["plugin_utils"])
    for root in roots:
        parts = [root, *name.split(".")[:-1]]
        if all(map(str.isidentifier, parts)) and PLUGINS.joinpath(*parts).with_suffix(".py").is_file():
            return ".".join(parts)
    raise ConfigError(f"Cannot call {name}: {roots[0]} has no such file.")


def load(name: str, place: Place) -> Callable[..., Any]:
    """Return a function by its dotted name. Raises ConfigError."""
    path = f"{PACKAGE}.{locate(name, place)}"
    is_inherited = path in sys.modules
    module = _import(path)
    if not is_inherited:
        announce(name, place)
    return get_marked(module, name, place)


def announce(name: str, place: Place) -> None:
    """Let ansible-playbook import the file of a function for later workers. Raises ConfigError."""
    line = f"{PACKAGE}.{locate(name, place)}\n"
    for descriptor in _requests:
        with suppress(OSError):
            os.write(descriptor, line.encode())


def _import(name: str) -> ModuleType:
    """The first call installs the finder, because the import of a plugin may not change ``sys.meta_path``."""
    # Outside of Ansible, Python's own loader keeps the byte code.
    has_own_cache = isinstance(__spec__.loader, SourceFileLoader)
    if _requests and not has_own_cache and not any(isinstance(finder, _SharingFinder) for finder in sys.meta_path):
        sys.meta_path.insert(0, _SharingFinder())
    return importlib.import_module(name)


class _SharingLoader(SourceFileLoader):
    """Keep the byte code in the directory of the run. The collection may be read-only, or part of a kit."""

    def get_code(self, fullname: str) -> CodeType:
        return _get_cache().compile(fullname, self.path, self.get_data)


class _SharingFinder:
    """Find the files of the collection. Ansible's finder stays responsible for the packages."""

    def find_spec(self, name: str, *_search: object) -> ModuleSpec | None:
        """Return how to load a module, or None if it is none of our files."""
        if not name.startswith((f"{PACKAGE}.module_utils.", f"{PACKAGE}.plugin_utils.")):
            return None
        file = PLUGINS.joinpath(*name.removeprefix(f"{PACKAGE}.").split(".")).with_suffix(".py")
        return spec_from_file_location(name, file, loader=_SharingLoader(name, str(file))) if file.is_file() else None


@cache
def _get_cache() -> Cache:
    return Cache(f"{constants.DEFAULT_LOCAL_TMP}/custodes-compiled")


def serve_imports() -> None:
    """Let this process import what its workers need, unless it is a worker itself."""
    if parent_process() is not None:
        return
    reader, writer = os.pipe()
    for descriptor in (reader, writer):
        os.set_blocking(descriptor, False)
    _requests.append(writer)
    # This file registers fork handlers. Imported during a fork, it would get only the second call.
    importlib.import_module("concurrent.futures.thread")
    owner = os.getpid()

    def import_requested() -> None:
        """A thread of its own could wait for a lock that Ansible holds while it forks, and so block the run."""
        with suppress(BlockingIOError):
            for name in os.read(reader, _PIPE_BYTES).decode().split() if os.getpid() == owner else ():
                # The worker reports the error of an import.
                with suppress(Exception):
                    _import(name)

    os.register_at_fork(before=import_requested)
