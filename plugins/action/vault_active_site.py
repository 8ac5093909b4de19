# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the active site. The decisions are in module_utils/vault/active_site.py."""

from __future__ import annotations

from typing import Any

from ansible.plugins.action import ActionBase
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.active_site import find_active_site
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sites import GROUPS

SPEC: dict[str, dict[str, Any]] = {
    "answers": {"type": "list", "elements": "dict", "required": True},
    "site": {"type": "str"},
    "strict": {"type": "bool", "default": False},
    "alone": {"type": "bool", "default": False},
}


class ActionModule(ActionBase):  # type: ignore[misc]
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        if (chosen := (args["site"] or "").lower()) not in ("", *GROUPS):
            return {"failed": True, "msg": f"Cannot use vault_active_site={chosen}: set a or b. Nothing was changed."}
        hosts = {site: list((task_vars or {})["groups"].get(group, ())) for site, group in GROUPS.items()}
        outputs = {answer["item"]: str(answer.get("stdout") or "") for answer in args["answers"]}
        try:
            sites, warnings = find_active_site(hosts, outputs, chosen, strict=args["strict"], alone=args["alone"])
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        for warning in warnings:
            Display().warning(warning)
        Display().display(f"Site {sites['active'].upper()} is active: {', '.join(sites['hosts'])}")
        return {"changed": False, "sites": sites}
