# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the login of one snapshot agent, and leave no secret ID that its host does not hold."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ....base.errors import ProtectionError, VaultError
from ....report.model import Note
from ....vault_api.connection import Connection
from ....vault_api.login import approle, auth
from ....vault_api.login.snapshot_access import Access, Grant, grant, retire_others


class AgentLogin:
    """The objects of one agent in Vault. `admin` has the options with which the controller logs in."""

    def __init__(self, access: Access, admin: Mapping[str, Any]) -> None:
        self._access, self._admin = access, admin

    def grant(self, *, write: bool) -> Grant:
        """Create or update the objects. The previous secret ID stays valid. Raises VaultError."""
        with auth.session(Connection.from_options(self._admin), self._admin) as client:
            return grant(client.for_leader(), self._access, write=write)

    def settle(self, secret_id: str, *, is_installed: bool) -> None:
        """Destroy the host's earlier secret IDs if it has got the new one, or else that one. Raises ProtectionError."""
        access = self._access
        try:
            with auth.session(Connection.from_options(self._admin), self._admin) as client:
                if is_installed:
                    retire_others(client.for_leader(), access, secret_id)
                else:
                    approle.destroy_secret_id(client.for_leader(), access.approle_mount, str(access.role), secret_id)
        except VaultError as error:
            which, state = ("replaced", "has") if is_installed else ("new", "has not got")
            raise ProtectionError(
                f"Cannot destroy the {which} secret ID: {error} The host {state} the new secret ID. Fix the cause, "
                "and run this again."
            ) from error

    def iter_notes(self, granted: Grant) -> Iterator[Note]:
        """Yield the weaknesses of the secret ID."""
        access = self._access
        if not access.role:
            return
        if not (access.bound_cidrs or access.secret_id_cidrs):
            yield Note(
                "The agent's secret ID works from any address, because the address that Vault sees is not known. Set "
                "vault_snapshot_bound_cidrs to the networks of the hosts, or of their NAT gateways or load balancers."
            )
        if not (access.secret_id_ttl or access.not_before):
            yield Note(
                "The secret IDs of the agents never expire, because only a run of Ansible can replace them. If you run "
                "it on a schedule, set vault_snapshot_secret_id_ttl to at least three times the interval."
            )
        if granted.secret_id_expires_at:
            yield Note(
                f"The secret ID of {access.holder.partition(' ')[0]} expires at {granted.secret_id_expires_at}, and "
                "backups fail after that time. To replace it, run this again in the second half of its lifetime."
            )
