# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop early if a run in the kit addresses the kit's own machines, and all of them are lost.

Each later step would wait for each machine in turn, and then blame the connection.
"""

from __future__ import annotations

import socket
import time
from collections.abc import Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from dataclasses import replace
from functools import partial
from pathlib import Path

from ....base.errors import RecoveryError, VaultConfigError, VaultError
from ....net.deadline import start_in_thread
from ....report.commands import format_playbook
from ....vault_api.client import VaultClient
from ....vault_api.route import Route
from ...kit.content import INVENTORY
from ..engine.context import make_connection
from ..engine.settings import Settings
from .survey import may_build

ANSWER_SECONDS = 3.0
"""The time for a node or its host to give any answer."""
_HEAD_START_SECONDS = 0.3
"""A running node answers within this time, which spares the logins."""


def check(settings: Settings, kit: Path | None) -> None:
    """Raise RecoveryError if the inventory is that of the kit, and neither a node nor a host answers."""
    if not (kit and may_build(settings) and _uses_own_inventory(settings, kit)):
        return
    if _finds_life(settings):
        return
    names = ", ".join(host.name for host in settings.hosts)
    command = format_playbook("recover_vault", ["new-hosts"], is_in_kit=True)
    raise RecoveryError(
        f"Cannot recover onto the kit's own machines: no node answers, neither at its API nor by SSH ({names}). "
        f"Nothing was changed. If they are lost, list new machines in a file new-hosts, as README.md shows, and run: "
        f"{command}\nIf they still exist, check your network. If their SSH login is only slow, add -T 30."
    )


def _uses_own_inventory(settings: Settings, kit: Path) -> bool:
    return [Path(source).resolve() for source in settings.inventories] == [(kit / INVENTORY).resolve()]


def _finds_life(settings: Settings) -> bool:
    deadline = time.monotonic() + ANSWER_SECONDS
    nodes = [start_in_thread(_node_answers, settings, host.url) for host in settings.hosts if host.url]
    if _wait_for_yes(nodes, time.monotonic() + _HEAD_START_SECONDS):
        return True
    hosts = [start_in_thread(Route.detour.may_be_up, host.name, ANSWER_SECONDS) for host in settings.hosts]
    # Each question to a host ends by itself. That to a node can hang in the name resolution.
    return _wait_for_yes([*nodes, *hosts], deadline) or any(host.result() for host in hosts)


def _wait_for_yes(questions: Sequence[Future[bool]], deadline: float) -> bool:
    pending = set(questions)
    while pending:
        answered, pending = wait(pending, max(0, deadline - time.monotonic()), FIRST_COMPLETED)
        if any(question.result() for question in answered):
            return True
        if not answered:
            break
    return False


def _node_answers(settings: Settings, url: str) -> bool:
    """The request has no token, and does not fall back to SSH."""
    try:
        connection = make_connection(settings, url, "")
        connection = replace(connection, retries=0, timeout=ANSWER_SECONDS, connect_timeout=ANSWER_SECONDS)
        destination = Route(connection).destination
        if destination and not VaultClient(connection).uses_proxy:
            connection = replace(connection, connect=partial(socket.create_connection, destination))
        VaultClient(connection).status("sys/health")
    except VaultConfigError:
        # A later step explains a wrong certificate or option.
        return True
    except VaultError:
        return False
    return True
