# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a Vault or OpenBao server unseals itself after a restart, and word the refusal of a fault.

A drill stops a server only if it reports auto-unseal, and its configuration still has that seal. A seal that cannot be
read counts as unsafe. The configuration of a server in a pod is not read.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...base.errors import DrillError

SEAL_STATUS = {"initialized": bool, "sealed": bool, "recovery_seal": bool, "migration": bool}
"""The fields of ``sys/seal-status`` and of ``vault status -format=json`` that the decision needs."""


def why_stays_sealed(status: Mapping[str, Any]) -> str:
    """Return the reason why a server with this status would not unseal itself, or an empty string."""
    if status.get("sealed") is not False:
        return "it is not unsealed now"
    if status.get("migration"):
        return "a migration of its seal is in progress"
    # Older versions report the type shamir for auto-unseal too, so the type cannot decide.
    if not status.get("recovery_seal"):
        return "it has a Shamir seal"
    return ""


def make_refusal(server: str, reason: str) -> DrillError:
    """Return the error for a fault that can stop `server`, which is not known to unseal itself."""
    return DrillError(
        f"The fault can stop or restart {server}, and {reason.rstrip('.')}. The server could stay sealed after the "
        "rollback. Use a fault of the type unreachable, or commands that apply a NetworkPolicy. Both leave "
        "the server running (docs/guides/drills.md#vault-as-the-ca). A drill stops only a "
        "server whose auto-unseal it can confirm."
    )
