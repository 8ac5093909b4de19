# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the state of the snapshot stores to the record of the running drill."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import parse_duration
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.backups import observe_backups
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.settings import read_drill_settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.stores import stores as read_stores
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.options import read_settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, to_plain

SPEC: dict[str, dict[str, Any]] = {
    "settings": {"type": "dict", "required": True},
    "variables": {"type": "dict", "required": True},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options, task_vars = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        settings = read_drill_settings(options["settings"], task_vars["hostvars"])
        given = to_plain(options["variables"])
        try:
            recovery = {name: given[name] or None for name in ("store", "other_stores", "age_identity")}
            recovery["store"] = given["store"] or read_stores(given["vault_store"], "vault_store", controller=True)
            stores = read_settings(recovery, {"groups": {}}).stores
            rpo = parse_duration(given["rpo"]) if given["rpo"] else None
            backups = observe_backups(stores, rpo, partial(self._read_index, settings, task_vars))
            Drill(Path(settings.records), check_mode=self._task.check_mode).add_backups(backups)
        except (CustodesError, AnsibleError, ValueError) as error:
            # The Vault part reports invalid settings too, and then the drill still writes its record.
            reason = hide(str(error), given, [])
            run_state.report(OpenPoint(f"Cannot read the snapshot stores and vault_rpo for the report: {reason}"))
            return {"changed": False}
        return {"changed": False, "backups": backups}

    def _read_index(self, settings: Settings, task_vars: dict[str, Any]) -> int:
        connection = {name: value for name, value in settings.vault_connection.items() if value is not None}
        index = 0
        for url in filter(None, settings.addresses(settings.production_hosts)):
            # The index needs no login, so a placeholder keeps the operator's token at home.
            arguments = {**connection, "url": url, "token": "no-token"}
            health = self._execute_module("custodes.security_dr.vault_health_info", arguments, task_vars=task_vars)
            index = max(index, health.get("raft_applied_index") or 0)
        return index
