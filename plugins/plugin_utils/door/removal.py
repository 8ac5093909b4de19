# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the code from the hosts when ansible-playbook exits, because no task can run after every failure.

A worker tells that process how it has reached a host. The login can have passwords, so it takes a pipe.
"""

from __future__ import annotations

import atexit
import multiprocessing
import shlex
import threading
from dataclasses import dataclass
from queue import Empty, SimpleQueue
from typing import Any

from ansible import constants
from ansible.playbook.play_context import PlayContext
from ansible.plugins.loader import become_loader, connection_loader, get_shell_plugin

from ...module_utils.base.code_bundle import PREFIX
from ...module_utils.report.model import Note
from .. import run_state
from ..ansible_core import to_plain
from ..hosts import background
from .code import Keeper

_REMOVE = f'for one in {PREFIX}*; do if [ -O "$one" ] && [ ! -L "$one" ]; then rm -rf "$one" || exit; fi; done'
"""This includes the code of killed runs. A run that still needs its code sends it again."""
_MAX_THREADS = 16
_PATIENCE_SECONDS = 20
"""The removal ends if no host has answered for this long."""


@dataclass(frozen=True)
class _Plugin:
    name: str
    options: dict[str, Any]

    @classmethod
    def describe(cls, plugin: Any) -> _Plugin:
        return cls(to_plain(plugin.ansible_name), to_plain(plugin.get_options()))

    def load(self, loader: Any, *arguments: Any) -> Any:
        plugin = loader.get(self.name, *arguments)
        plugin.set_options(direct=self.options)
        return plugin


def _uses_become(connection: Any) -> bool:
    """Ansible runs no become method for the user who has logged in, so such a host may have no sudo."""
    if not connection.become:
        return False
    # The local connection has no such option.
    remote_user = connection.get_options().get("remote_user", getattr(connection, "default_user", None))
    is_same_user = bool(remote_user) and remote_user == connection.become.get_option("become_user")
    return constants.BECOME_ALLOW_SAME_USER or not is_same_user


@dataclass(frozen=True)
class Login:
    """The settings with which a task has reached its host."""

    connection: _Plugin
    become: _Plugin | None

    @classmethod
    def describe(cls, connection: Any) -> Login:
        """Return the login of a connection plugin."""
        become = _Plugin.describe(connection.become) if _uses_become(connection) else None
        return cls(_Plugin.describe(connection), become)

    @property
    def user(self) -> str:
        """The account that runs the task, or "" for the default of the connection."""
        name = self.become.options.get("become_user") if self.become else self.connection.options.get("remote_user")
        return name or ""

    def connect(self) -> Any:
        """Return a new connection plugin."""
        connection = self.connection.load(connection_loader, PlayContext(), None)
        if self.become:
            connection.set_become_plugin(self.become.load(become_loader))
        return connection


class _Remover:
    """Collect the logins during the run, and use them at its end."""

    def __init__(self) -> None:
        self.messages: Any = multiprocessing.get_context("fork").SimpleQueue()
        self._logins: dict[Keeper, Login | None] = {}
        self._jobs: SimpleQueue[tuple[Keeper, Login]] = SimpleQueue()
        self._answers: SimpleQueue[tuple[Keeper, str]] = SimpleQueue()
        self._loading = threading.Lock()
        self._collector = threading.Thread(target=self._collect, name="custodes-logins", daemon=True)
        self._collector.start()
        atexit.register(self._remove_all)

    def _collect(self) -> None:
        for keeper, login in iter(self.messages.get, None):
            # Python 3.12 starts no thread in an exit handler.
            if keeper not in self._logins and len(self._logins) < _MAX_THREADS:
                threading.Thread(target=self._work, name="custodes-removal", daemon=True).start()
            self._logins[keeper] = login

    def _remove_all(self) -> None:
        """A failure is only a note."""
        for permit in background.list_permits():
            background.settle(permit)
        self.messages.put(None)
        self._collector.join(_PATIENCE_SECONDS)
        problems = {}
        for keeper, login in self._logins.items():
            if login:
                problems[keeper] = "the host does not answer"
                self._jobs.put((keeper, login))
        for _answer in range(len(problems)):
            try:
                keeper, problem = self._answers.get(timeout=_PATIENCE_SECONDS)
            except Empty:
                break
            problems[keeper] = problem
        for keeper, problem in problems.items():
            if problem:
                text = f"Cannot remove {PREFIX}*: {problem}. That code has no secrets, and the next run removes it."
                run_state.report(Note(text), host=keeper.host)

    def _work(self) -> None:
        while True:
            keeper, login = self._jobs.get()
            try:
                problem = self._remove(login)
            except Exception as error:  # noqa: BLE001 - each connection plugin has its own errors
                problem = str(error)
            self._answers.put((keeper, problem.strip().rstrip(".")))

    def _remove(self, login: Login) -> str:
        """Return the reason of a failure, or ""."""
        command = shlex.join(["sh", "-c", _REMOVE])
        # Ansible's loaders are not made for threads.
        with self._loading:
            connection = login.connect()
            if connection.become:
                command = connection.become.build_become_command(command, get_shell_plugin("sh", "/bin/sh"))
        try:
            status, stdout, stderr = connection.exec_command(shlex.join(["sh", "-c", command]), sudoable=True)
        finally:
            connection.close()
        return f"status {status}, {(stdout + stderr).decode(errors='replace')}" if status else ""


_removers: list[_Remover] = []


def serve_removals() -> None:
    """Let this process remove the code at its exit, unless it is a worker."""
    if multiprocessing.parent_process() is None:
        _removers.append(_Remover())


def is_served() -> bool:
    """Return whether ansible-playbook will remove the code. Otherwise, a host must keep none."""
    return bool(_removers)


def schedule(keeper: Keeper, login: Login | None) -> None:
    """Remove the code with this login. None leaves the host out, until a later task reaches it."""
    for remover in _removers:
        remover.messages.put((keeper, login))
