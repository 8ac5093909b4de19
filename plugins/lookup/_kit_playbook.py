# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop a playbook of a recovery kit that cannot work, because Ansible has ignored the kit's ansible.cfg.

Each playbook of a stored kit names this lookup, and Ansible resolves it before any task, so it keeps its name.
"""

from __future__ import annotations

DOCUMENTATION = r"""
name: _kit_playbook
short_description: (Internal) Return the full name of a playbook, unless Ansible has not loaded the recovery kit
description:
  - Only the playbooks of a recovery kit use this lookup.
  - It runs while Ansible reads the playbook, because no task starts if the variables cannot be decrypted.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Name of a playbook of the collection.
    required: true
"""

EXAMPLES = r"""
- name: Show the full name
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._kit_playbook', 'recover_vault') }}"
"""

RETURN = r"""
_raw:
  description: The full name.
  type: list
  elements: str
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError, AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.open_project import (
    advise_private_copy,
    is_open_project,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import VARIABLES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import evaluate

_STORES = ("vault_store", "vault_recovery_store")


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[str]:  # noqa: ARG002
        """Return the name. Raises AnsibleLookupError."""
        kit, config = find_kit(), variables.get("ansible_config_file")
        if kit and is_open_project(kit) and not _is_in(kit, config):
            self._check(kit, terms[0], variables)
        return [f"custodes.security_dr.{terms[0]}"]

    def _check(self, kit: Path, playbook: str, variables: Mapping[str, Any]) -> None:
        """A run that may work with the user's own arguments only gets a note."""
        inventories = list(variables["ansible_inventory_sources"])
        if any(_is_in(kit, inventory) for inventory in inventories):
            may_work = self._can_decrypt(kit)
        else:
            has_own_inventory = inventories != list(constants.DEFAULT_HOST_LIST)
            has_own_store = any(name in variables for name in _STORES)
            may_work = has_own_inventory or has_own_store or playbook == "verify_drill_records"
        problem = (
            f"Every user can write to {kit}, so Ansible ignores the kit's ansible.cfg, which names the inventory and "
            "asks for the password."
        )
        if not may_work:
            raise AnsibleLookupError(f"{problem} Nothing was changed. {advise_private_copy(kit)}")
        advice, _blank, command = advise_private_copy(kit).partition("\n\n")
        run_state.report(Note(f"{problem} This run may fail for that reason.", Fix(advice, command.strip())))

    def _can_decrypt(self, kit: Path) -> bool:
        try:
            evaluate(self._templar, "lookup('ansible.builtin.file', path) | length", path=str(kit / VARIABLES))
        except AnsibleError:
            return False
        return True


def _is_in(kit: Path, file: str | None) -> bool:
    return file is not None and Path(file).is_absolute() and Path(file).parent.resolve() == kit.resolve()
