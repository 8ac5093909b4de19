# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of the objects that protect_vault creates in Vault, and that assess_vault looks for."""

from __future__ import annotations

from ..vault import own_objects

MARK = "Managed by custodes.security_dr.protect_vault"
"""The description of each mount, and the first comment line of each policy."""

KV_MOUNT, CANARY, AUTH_MOUNT = own_objects.KV_MOUNT, own_objects.CANARY, own_objects.AUTH_MOUNT

SNAPSHOT, RECOVERY, RESTORE_TEST = "snapshot", "recovery", "restore-test"
ROLES = (SNAPSHOT, RECOVERY, RESTORE_TEST)


def get_policy_name(role: str) -> str:
    """Return the name of the only policy of a role."""
    return f"custodes-{role}"


def get_role_path(role: str) -> str:
    """Return the API path of a role."""
    return f"auth/{AUTH_MOUNT}/role/{role}"
