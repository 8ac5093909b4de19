# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create a new credential from key shares, for recover_vault_login."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from typing import Any

from ...base.disk.files import new_file
from ...base.door.marks import FilePath, Secret, on_host
from ...base.door.tasks import NodeTask
from ...base.errors import FileError, VaultConfigError
from ...vault_api.client import VaultClient
from ...vault_api.login.generate_root import is_allowed
from ...vault_api.login.key_shares import parse_key_shares
from .restore.new_login import create_login


@on_host
def write_login(
    task: NodeTask,
    *,
    key_shares: Secret[list[str]],
    dest: FilePath,
    role: str | None = None,
    policies: Sequence[str] = (),
    cancel_existing: bool = False,
) -> dict[str, Any]:
    """Create a credential with a temporary root token, and write it to a file. The result has no secret.

    Args:
        dest: a new JSON file that sets vault_recovery_auth.
        role: the path of an AppRole, which gets a new secret ID and is unlocked.
        policies: those of a token that expires after one hour, in place of `role`.
        cancel_existing: cancel a root token generation that is in progress.
    """
    if bool(role) == bool(policies):
        raise VaultConfigError("Cannot create a login: set either a role or policies. Nothing was changed.")
    client = VaultClient(task.connection())
    if os.path.lexists(dest):
        raise FileError(f"Cannot create a login: {dest} exists. Nothing was changed. Move the file.")
    if is_allowed(client) is False:
        raise VaultConfigError(
            f"Cannot create a login: {client.connection.url} refuses to generate a root token from key shares. "
            "Nothing was changed. Temporarily allow root token generation, as described in "
            "docs/runbooks/disasters/vault-login-lost.md."
        )
    if not task.check_mode:
        with new_file(dest) as file:
            login = create_login(client, parse_key_shares(key_shares), role, policies, cancel_existing)
            file.write(json.dumps({"vault_recovery_auth": login}).encode())
    return {"changed": True, "path": dest}
