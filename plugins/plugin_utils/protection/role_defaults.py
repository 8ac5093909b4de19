# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the defaults of the role vault_snapshot from the recovery point objective."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.vault.backup.objective import derive_plan


@as_filter
def derive(rpo: object) -> dict[str, Any]:
    """Return the defaults without the prefix ``vault_snapshot_``. Without an objective, the snapshots are nightly."""
    plan = derive_plan(rpo, datetime.now(timezone.utc))
    return {name: value for name, value in vars(plan).items() if name not in ("remarks", "destinations")}
