# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete the kit of protect_vault once the agents have their keys. Two tasks write it, and must agree."""

from __future__ import annotations

import time

from ...module_utils.report.model import Remark
from ...module_utils.settings.declaration import Options
from ...module_utils.vault.protection.retirement import try_exposed_keys
from ...module_utils.vault.protection.work import ControllerPlan
from . import this_run


def complete_kit(plan: ControllerPlan, *, check_mode: bool) -> tuple[Options, list[Remark]]:
    """Return the options of `write_kit`, and the open points of a change of the keys. Raises CustodesError."""
    if check_mode:
        return plan.kit, []
    variables = plan.kit["variables"]
    if this_run.get("retirement") is None:
        stores = [*plan.kit_stores, *plan.escrow_stores, *plan.former_stores]
        this_run.keep("retirement", [try_exposed_keys(variables, stores), time.time()])
    variables, remarks = plan.retirement.update_kit(variables, *this_run.get("retirement"))
    return {**plan.kit, "variables": variables}, remarks
