# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log in to restored data, which knows only the login that was current when its snapshot was taken."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from ...base.errors import Code, VaultAuthError
from ..client import VaultClient
from ..connection import Connection
from ..own_objects import AUTH_MOUNT
from . import auth

MAX_REFUSALS = 4
"""By default, the fifth refusal in a row locks a role ID for 15 minutes. An accepted login resets the count.

protect_vault turns that lockout off for its own logins, of which a kit collects more.
"""


class LoginHistory:
    """A login and its predecessors, which are oldest first, as in vault_protect_previous_auth.

    Attributes:
        accepted: the login that Vault has accepted last, or else the current one.
    """

    def __init__(self, current: auth.Options, previous: Sequence[auth.Options] = ()) -> None:
        self.accepted = current
        self._logins = [current, *reversed(previous)]
        self._refusals: Counter[object] = Counter()
        self._reason = ""

    def authenticate(self, client: VaultClient, environment: Mapping[str, str]) -> None:
        """Authenticate the client with the newest login that Vault accepts. Raises VaultError."""
        others = [login for login in self._logins if login != self.accepted]
        if not others:
            auth.authenticate(client, self.accepted, environment)
            return
        for login in (self.accepted, *others):
            if self._try(client, login, environment):
                self.accepted = login
                return
        raise VaultAuthError(
            f"{self._reason} The earlier logins in vault_protect_previous_auth were tried too, newest first. To avoid "
            f"that lockout, a run stops after {MAX_REFUSALS} refusals of a role ID that is not from protect_vault."
        )

    def _try(self, client: VaultClient, login: auth.Options, environment: Mapping[str, str]) -> bool:
        role = login.get("role_id")
        if self._refusals[role] >= MAX_REFUSALS and login.get("mount_point") != AUTH_MOUNT:
            return False
        try:
            auth.authenticate(client, login, environment)
        except VaultAuthError as error:
            if error.cause is not Code.LOGIN_REFUSED:
                raise
            self._refusals[role] += 1
            self._reason = self._reason or str(error)
            return False
        self._refusals[role] = 0
        return True

    @contextmanager
    def session(self, connection: Connection) -> Iterator[VaultClient]:
        """Do the same as `auth.session`, with the login that Vault accepts."""
        client = VaultClient(connection)
        self.authenticate(client, os.environ)
        with auth.logging_out(client):
            yield client
