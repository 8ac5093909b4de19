# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess Vault and its recovery kit for the part vault. drill/parts/assessments.py judges the result."""

from __future__ import annotations

from ...module_utils.base.door.marks import on_controller
from ...module_utils.drill.settings import Json
from ...module_utils.vault.kit.location import MARKER, find_kit
from ...module_utils.vault.proof.checks import FAILED
from ...module_utils.vault.proof.whole_kit import check_kit
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.variables import read_set
from ..kit.fetching import prove_edition
from ..protection.assessment import read_assessment
from ..sandbox.restore_input import VARIABLES, read_recovery
from ..values import hide
from .settings import reading_settings


@on_controller
def assess(task: Task) -> Result:
    """Return the ``assessment``, or the ``problem`` that has prevented it. A run in a kit also returns its ``kit``."""
    variables = read_set(task.variables["hostvars"]["localhost"], VARIABLES)
    result: Result = {}
    if kit := find_kit(task.variables.get("ansible_inventory_sources", ())):
        stores = read_recovery(variables).stores
        check = check_kit(kit, prove_edition(task.variables, stores), stores)
        result["kit"] = {"result": check.result, "detail": hide(check.detail, variables, [])}
    elif "__kit_entry_point" in task.variables:
        detail = f"The kit lacks {MARKER}, so a recovery would not find its servers. Use another copy of the kit."
        result["kit"] = {"result": FAILED, "detail": detail}
    if "vault_kit_url" in task.variables or "vault_assess_vault" in task.variables:
        assessed = read_assessment(task, writes=False)
    elif connection := _connect_to_production(task):
        assessed = read_assessment(task, writes=False, connection=connection)
    else:
        assessed = {"msg": "The drill runs outside of a recovery kit, and the inventory has no group vault."}
    return {**result, "assessment": assessed.get("assessment"), "problem": assessed.get("msg", "")}


def _connect_to_production(task: Task) -> Json:
    """A placeholder keeps the operator's token at home. The stores and the agents need none."""
    with reading_settings(task) as settings:
        urls = list(filter(None, settings.addresses(settings.production_hosts)))
    options = {name: value for name, value in settings.vault_connection.items() if value is not None}
    return {**options, "url": urls[0], "token": "no-token"} if urls else {}
