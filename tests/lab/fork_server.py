# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start ansible-playbook as a fork of a process that has already loaded Ansible, which saves 0.7 s of CPU time.

Ansible reads its settings when it is imported. Therefore each set of ANSIBLE_* variables has its own server.
"""

from __future__ import annotations

import atexit
import gc
import importlib
import json
import os
import pkgutil
import socket
import subprocess
import sys
import tempfile
import threading
import traceback
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from multiprocessing.connection import Connection
from pathlib import Path
from types import ModuleType
from typing import NoReturn

from .processes import LabError, die_with_parent, spawn, tail

_SHARED_VARIABLES = ("ANSIBLE_", "LAB_LOCAL_MODULES", "LANG", "PYTHONPATH")
_COLLECTION = "custodes.security_dr"
_lock = threading.Lock()


class ForkedProcess:
    """A run of ansible-playbook in its own session, with the part of the interface of Popen that the lab uses."""

    def __init__(self, command: Sequence[str], log_file: Path, env: Mapping[str, str], cwd: Path) -> None:
        shared = {name: value for name, value in env.items() if name.startswith(_SHARED_VARIABLES)}
        shared.pop("ANSIBLE_HOME", None)
        ours, theirs = socket.socketpair()
        with _lock, theirs, log_file.open("ab") as log:
            server, directory = _start_server(tuple(sorted(shared.items())), cwd)
            socket.send_fds(server, [b"."], [theirs.fileno(), log.fileno()])
        self._connection = Connection(ours.detach())
        self._exit_code: int | None = None
        try:
            self._connection.send_bytes(json.dumps([command, dict(env)]).encode())
            self.pid = int(self._connection.recv_bytes())
        except (OSError, EOFError) as error:
            raise LabError(f"The fork server did not start ansible-playbook:\n{tail(directory / 'log')}") from error

    def poll(self, timeout: float | None = 0) -> int | None:
        """Return the exit code, or None if the process still runs after `timeout` seconds."""
        if self._exit_code is None and self._connection.poll(timeout):
            self._exit_code = int(self._connection.recv_bytes())
        return self._exit_code

    def wait(self, timeout: float | None = None) -> int:
        """Return the exit code. Raises subprocess.TimeoutExpired after `timeout` seconds."""
        exit_code = self.poll(timeout)
        if exit_code is None:
            raise subprocess.TimeoutExpired("ansible-playbook", timeout or 0)
        return exit_code


@cache
def _start_server(shared: tuple[tuple[str, str], ...], cwd: Path) -> tuple[socket.socket, Path]:
    """Start a server that ends with this process. Return its socket and its directory."""
    directory = tempfile.TemporaryDirectory(prefix="fork-server-")
    atexit.register(directory.cleanup)
    ours, theirs = socket.socketpair()
    env = {**dict(shared), "HOME": directory.name, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    with theirs, Path(directory.name, "log").open("wb") as log:
        process = spawn([sys.executable, "-m", __name__], log, env=env, cwd=cwd, stdin=theirs.fileno())
    # The server ends when the socket is closed. Waiting for it includes its CPU time in that of the tests.
    atexit.register(process.wait)
    atexit.register(ours.close)
    return ours, Path(directory.name)


def _load_ansible() -> None:
    """Do the work that is the same in every run."""
    from ansible import cli
    from ansible.plugins import loader

    from . import ansible_caches

    importlib.import_module("ansible.cli.playbook")
    ansible_caches.install()
    loader.init_plugin_loader()
    cli.init_plugin_loader = lambda _paths: None
    for plugins, names in (
        (loader.callback_loader, "default"),
        (loader.connection_loader, "local"),
        (loader.inventory_loader, "auto host_list ini script toml yaml"),
        (loader.lookup_loader, "env file template vars"),
        (loader.shell_loader, "sh"),
        (loader.strategy_loader, "linear"),
        (loader.action_loader, "assert command copy debug fail gather_facts normal set_fact validate_argument_spec"),
    ):
        for name in names.split():
            plugins.get(name, class_only=True)
            plugins.get(f"ansible.builtin.{name}", class_only=True)
    for name in ("bool", "from_json", "difference", "urlsplit"):
        loader.filter_loader.get(name)
    for module in _import_package("filter"):
        for name in module.FilterModule().filters():
            loader.filter_loader.get(f"{_COLLECTION}.{name}")
    _import_package("action")
    loader.test_loader.get("failed")
    for kind in ("become", "callback", "connection", "shell"):
        list(getattr(loader, f"{kind}_loader").all(class_only=True))
    if os.environ.get("LAB_LOCAL_MODULES"):
        # The modules run in forks too.
        _import_package("module_utils")


def _import_package(name: str) -> list[ModuleType]:
    """Import and return all Python modules in a directory of plugins/."""
    package = importlib.import_module(f"ansible_collections.{_COLLECTION}.plugins.{name}")
    modules = pkgutil.walk_packages(package.__path__, f"{package.__name__}.")
    return [importlib.import_module(module.name) for module in modules]


def _run_playbook(connection: Connection, log: int) -> NoReturn:
    """Make this fork look like a new process, and run the command that the client sends."""
    from ansible import constants
    from ansible.cli.playbook import main

    os.setsid()
    sys.argv, env = json.loads(connection.recv_bytes())
    connection.send_bytes(str(os.getpid()).encode())
    connection.close()
    for source, target in ((os.open(os.devnull, os.O_RDONLY), 0), (log, 1), (log, 2)):
        os.dup2(source, target)
    os.environ.clear()
    os.environ.update(env)
    atexit._clear()
    for name in ("ANSIBLE_HOME", "DEFAULT_LOCAL_TMP"):
        constants.set_constant(name, constants.config.get_config_value(name, variables=vars(constants)))
    exit_code = 1
    try:
        main(sys.argv)
    except SystemExit as end:
        exit_code = int(end.code or 0)
    except BaseException:  # noqa: BLE001 - like Python itself
        traceback.print_exc()
    atexit._run_exitfuncs()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(exit_code)


def _fork() -> int:
    """Fork a child that ends with this process."""
    parent = os.getpid()
    pid = os.fork()
    if pid == 0:
        die_with_parent(parent)
    return pid


def _serve() -> None:
    """Start a run for each pair of descriptors on stdin. A parent process of the run reports its exit code."""
    _load_ansible()
    gc.freeze()
    requests = socket.socket(fileno=0)
    while descriptors := socket.recv_fds(requests, 1, 2)[1]:
        with Connection(descriptors[0]) as connection:
            if _fork() == 0:
                if (pid := _fork()) == 0:
                    _run_playbook(connection, descriptors[1])
                try:
                    connection.send_bytes(str(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])).encode())
                finally:
                    os._exit(0)
        os.close(descriptors[1])
    # Reaping the runs adds their CPU time to that of this process.
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


if __name__ == "__main__":
    _serve()
