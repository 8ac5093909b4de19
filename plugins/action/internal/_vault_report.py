# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the report for the result of a module."""

from __future__ import annotations

from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.summary import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import report
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.reports import show

_BUILDERS = {"lost_window": build_report, "comparison": report.build_comparison, "restore": report.build_restore}
SPEC: dict[str, dict[str, Any]] = {
    "job": {"type": "str", "required": True, "choices": list(_BUILDERS)},
    "result": {"type": "dict", "required": True},
    "footer": {"type": "str", "default": ""},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        built = _BUILDERS[args["job"]](args["result"])
        show(built)
        Display().display(f"\n{args['footer']}")
        return {"changed": False, "headline": built.headline.text}
