# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Get a login that a restored cluster accepts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import CustodesError
from ...module_utils.vault.state.expected_shares import ExpectedShares
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login.history import LoginHistory
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..terminal.share_questions import run_with_key_shares
from ..values import hide, list_login_secrets

Options = dict[str, Any]


@on_controller
def create_login(task: Task, connection: Private[Options], options: Private[Options], key_threshold: int = 0) -> Result:
    """Create a credential from key shares. With a `key_threshold`, ask for them until the server accepts them."""

    def run(shares: Sequence[str]) -> Result:
        return task.call(
            "vault.recovery.login_tasks.write_login", {**connection, **options, "key_shares": list(shares)}
        )

    if not key_threshold:
        return run(options["key_shares"])
    return run_with_key_shares(ExpectedShares(key_threshold), run)


@on_controller
def find_kit_login(task: Task, vault: Private[Options], previous: Private[list[Mapping[str, Any]]]) -> Result:
    """Return the ``position`` of the earlier login that a restored cluster accepts, if it refuses that of `vault`.

    The result has no secret.
    """
    allow_ssh(task.variables)
    if vault.get("auth_method") != "approle":
        return {}
    logins = LoginHistory(vault, previous)
    try:
        with logins.session(Connection.from_options(vault)):
            return {} if logins.accepted is vault else {"position": previous.index(logins.accepted)}
    except CustodesError as error:
        secrets = [list_login_secrets(login) for login in (vault, *previous)]
        return {"failed": True, "msg": hide(f"{error} Nothing was changed.", vault, secrets)}
