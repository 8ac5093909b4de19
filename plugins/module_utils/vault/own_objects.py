# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The paths of the objects that protect_vault creates in Vault, and that a recovery uses."""

from __future__ import annotations

KV_MOUNT = "custodes"
CANARY = f"{KV_MOUNT}/canary"
"""The path for ``vault kv get``. The mount is KV version 2."""
AUTH_MOUNT = "custodes"
