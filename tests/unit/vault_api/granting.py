# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Grant a snapshot agent its access, with the results and the checks of a `Runner`."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.snapshot_access import Access, grant
from unit.modules.runner import Result, Runner

DEFAULTS: dict[str, Any] = {
    "policy": "vault-snapshot",
    "recovery_role": None,
    "role": None,
    "approle_mount": "approle",
    "bound_cidrs": [],
    "secret_id_cidrs": [],
    "secret_id_ttl": 0,
    "new_secret_id": False,
    "current_secret_id": None,
}


class Granter(Runner):
    """The options are the fields of `Access`."""

    def __init__(self, connection: dict[str, Any], token: str, **options: Any) -> None:
        self._client = VaultClient(Connection.from_options({"retries": 0, **connection}), token)
        self.options = options

    def __call__(self, *, check: bool = False, no_log: bool = False, **options: Any) -> Result:
        access = Access(**{**DEFAULTS, **self.options, **options})
        try:
            return grant(self._client, access, write=not check)._asdict()
        except CustodesError as error:
            return {"failed": True, "msg": str(error)}
