# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the report for the result of a module. Then end the job, or ask about the change that the report plans."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import summary
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.confirmation import obtain_confirmation
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude, show

_BUILDERS = {
    "lost_window": summary.build_report,
    "comparison": report.build_comparison,
    "restore": report.build_restore,
}
SPEC: dict[str, dict[str, Any]] = {
    "job": {"type": "str", "required": True, "choices": list(_BUILDERS)},
    "result": {"type": "dict", "required": True},
    "footer": {"type": "str", "default": ""},
    "is_plan": {"type": "bool", "default": False},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        built = _BUILDERS[args["job"]](args["result"])
        if not args["is_plan"]:
            # The task of the comparison has already given its remarks to the run.
            result = conclude(replace(built, remarks=[]) if args["job"] == "comparison" else built)
            Display().display(f"\n{args['footer']}")
            return result
        show(built)
        Display().display(f"\n{args['footer']}")
        try:
            return {"changed": False, **_confirm(args["job"], args["result"], self.open_consent(task_vars or {}))}
        except CustodesError as error:
            return {"failed": True, "msg": str(error)}


def _confirm(job: str, result: Mapping[str, Any], consent: Consent) -> dict[str, Any]:
    """Return the options with which the next module carries out the plan. Raises RiskError."""
    if job == "comparison":
        return obtain_confirmation(result, consent)._asdict()
    consent.require(*summary.list_risks(result["record"]))
    return {"confirm": summary.format_confirmation(result["record"])}
