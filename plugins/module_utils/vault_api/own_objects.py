# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of the objects that protect_vault creates in Vault. The assessment and the recovery use them."""

from __future__ import annotations

MARK = "Managed by custodes.security_dr.protect_vault"
"""The description of each mount, and the first comment line of each policy."""

KV_MOUNT = "custodes"
CANARY = f"{KV_MOUNT}/canary"
"""The path for ``vault kv get``. The mount is KV version 2."""
KIT = f"{KV_MOUNT}/kit"
"""The secret with the wrapped key of the recovery kit."""
KV_SECRETS = {"canary", "kit"}
AUTH_MOUNT = "custodes"

SNAPSHOT, RECOVERY, RESTORE_TEST = "snapshot", "recovery", "restore-test"
ROLES = (SNAPSHOT, RECOVERY, RESTORE_TEST)


def get_policy_name(role: str) -> str:
    """Return the name of the only policy of a role."""
    return f"custodes-{role}"


def get_role_path(role: str) -> str:
    """Return the API path of a role."""
    return f"auth/{AUTH_MOUNT}/role/{role}"
