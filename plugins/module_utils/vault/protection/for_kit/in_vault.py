# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the kit key in Vault, under the kit's password, so that protect_vault works from any directory.

The kit's small files are beside it. They name the stores and their keys, and they suffice if only the nodes can read
those stores. No policy of ours can read this secret.
"""

from __future__ import annotations

from typing import NamedTuple

from ....base.errors import ProtectionError
from ....base.formats import check_format
from ....base.untrusted import DataError, check_types
from ....vault_api.client import VaultClient
from ....vault_api.login import approle
from ....vault_api.mounts.new_kv import write_when_ready
from ....vault_api.nodes.operator import find_missing_permissions
from ....vault_api.own_objects import AUTH_MOUNT, KIT, KV_MOUNT, RECOVERY, get_role_path
from .. import access

FORMAT = 1
(_PATH,) = access.KEEP_KIT
_FIELDS = {"generation": int, "wrapped_key": str, "revision": str, "token": str}


class Entry(NamedTuple):
    """The secret.

    Attributes:
        generation: that of the kit key.
        wrapped_key: the kit key, encrypted with Ansible Vault.
        revision, token: the name of the content, and its small files, sealed with the kit key.
        version: that of the secret in KV version 2.
    """

    generation: int
    wrapped_key: str
    revision: str
    token: str
    version: int = 0


def read(admin: VaultClient, *, may_log_in: bool = True) -> Entry | None:
    """Return the secret, or None if it is missing or needs a login that this run may not make. Raises CustodesError."""
    if f"{KV_MOUNT}/" not in (approle.read_data(admin, "sys/mounts") or {}):
        return None
    if find_missing_permissions(admin, access.KEEP_KIT):
        has_auth_method = f"{AUTH_MOUNT}/" in (approle.read_data(admin, "sys/auth") or {})
        if not (may_log_in and has_auth_method):
            return None
    with access.reaching(admin, access.KEEP_KIT) as client:
        secret = approle.read_data(client, _PATH) or {}
    if not (data := secret.get("data")):
        return None
    check_format(data, f"the secret {KIT}", FORMAT)
    try:
        check_types(data, _FIELDS)
        return Entry(*(data[name] for name in _FIELDS), secret["metadata"]["version"])  # type: ignore[call-arg]
    except (DataError, KeyError):
        raise ProtectionError(f"The secret {KIT} is not from protect_vault. Roll it back, or delete it.") from None


def write(admin: VaultClient, entry: Entry) -> int:
    """Replace the secret, if it still has `entry.version`. Return the new version. Raises VaultError."""
    data = {"format": FORMAT, **{name: getattr(entry, name) for name in _FIELDS}}
    # A deleted secret keeps its version, which a read does not show.
    options = {"cas": entry.version} if entry.version else {}
    with access.reaching(admin, access.KEEP_KIT) as client:
        return int(write_when_ready(client, _PATH, {"data": data, "options": options})["data"]["version"])


def has_kit_login(admin: VaultClient) -> bool:
    """Return whether an earlier run may have issued a login for a kit. Raises VaultError."""
    role = get_role_path(RECOVERY)
    return bool(approle.read_data(admin, role)) and access.list_if_allowed(admin, f"{role}/secret-id") != set()
