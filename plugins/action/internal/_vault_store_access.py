# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the stores and the keys for a playbook of a kit. The decision is in module_utils/vault/kit/store_access.py."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.store_access import VARIABLE, StoreAccess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import is_url, parse_stores
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import check_kit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.options import is_outside_store
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import read_set

SPEC: dict[str, dict[str, Any]] = {
    "required": {"type": "bool", "default": True},
    "snapshot": {"type": "str", "default": ""},
    "old_kit": {"type": "str", "choices": ["risk", "note", "unchecked"], "default": "risk"},
}
_STORE, _OTHERS = "vault_recovery_store", "vault_recovery_other_stores"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        variables = (task_vars or {})["hostvars"]["localhost"]
        try:
            chosen = _choose(variables, args["snapshot"], args["required"])
            if args["old_kit"] != "unchecked":
                found = check_kit(task_vars or {}, chosen.get(_STORE) or _read_stores(variables, _STORE))
                if args["old_kit"] == "risk" and found.risks:
                    self.open_consent(variables).require(*found.risks)
                else:
                    run_state.report(*found.notes)
            return {"changed": False, "variables": chosen}
        except (AnsibleError, CustodesError, ValueError) as error:
            return {"changed": False, "variables": {}, "problem": str(error)}


def _choose(variables: Mapping[str, Any], snapshot: str, is_required: bool) -> dict[str, Any]:
    is_file = snapshot.startswith("file:") if is_url(snapshot) else is_outside_store(snapshot)
    has_other_source = is_file or bool(variables.get(_OTHERS))
    access = StoreAccess(
        credentials=read_set(variables, [VARIABLE]).get(VARIABLE),
        is_required=is_required and not has_other_source,
        environ=os.environ,
        ask=partial(ask, is_secret=True),
        report=run_state.report,
    )
    chosen = {_STORE: access.choose(_read_stores(variables, _STORE), _read_stores(variables, "vault_store"))}
    for name in (_OTHERS, "vault_escrow_stores"):
        # The playbook that needs such a variable reports a mistake in it.
        with suppress(AnsibleError, StoreError):
            chosen[name] = access.renew(_read_stores(variables, name))
    return {name: stores for name, stores in chosen.items() if stores != _read_stores(variables, name)}


def _read_stores(variables: Mapping[str, Any], name: str) -> list[dict[str, Any]]:
    return parse_stores(read_set(variables, [name]).get(name), name, controller_path)
