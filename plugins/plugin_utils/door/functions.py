# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Import the marked functions on the controller, once in a run.

Ansible starts a worker for each task and host, and keeps no byte code of a collection. A worker therefore tells
ansible-playbook which file it needs. That process imports the file meanwhile, and each later worker inherits it.
"""

from __future__ import annotations

import importlib
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from multiprocessing import parent_process
from pathlib import Path
from typing import Any

from ...module_utils.base.code_bundle import PACKAGE
from ...module_utils.base.errors import ConfigError
from ...module_utils.door.marks import Place, get_marked

PLUGINS = Path(__file__).parents[2]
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
    return get_marked(importlib.import_module(announce(name, place)), name, place)


def announce(name: str, place: Place) -> str:
    """Let ansible-playbook import the file of a function for later workers. Return its module. Raises ConfigError."""
    module = f"{PACKAGE}.{locate(name, place)}"
    if module not in sys.modules and _requests:
        with suppress(OSError):
            os.write(_requests[0], f"{module}\n".encode())
    return module


def serve_imports() -> None:
    """Let this process import what its workers need, unless it is a worker itself."""
    if parent_process() is not None:
        return
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    _requests.append(writer)
    # This file registers fork handlers. Imported while a fork waits for the lock, it would get only the second call.
    importlib.import_module("concurrent.futures.thread")
    # A worker must not inherit a file that is half imported.
    lock = threading.Lock()
    os.register_at_fork(before=lock.acquire, after_in_parent=lock.release, after_in_child=lock.release)

    def serve() -> None:
        for line in os.fdopen(reader, "rb", buffering=0):
            # The worker reports the error of an import.
            with lock, suppress(Exception):
                importlib.import_module(line.decode().strip())

    threading.Thread(target=serve, name="custodes-imports", daemon=True).start()
