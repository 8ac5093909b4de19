# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give review_lost_window its default sources, and say if a recovery kit lacks them."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _audit_sources
short_description: (Internal) Derive the sources of the audit log from the inventory and from a recovery kit
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description:
      - V(sources) for the option of the review, which has secrets, or V(summary) for lines without them.
      - V(kit_advice) for the backends of the inventory that the kit on the controller lacks. The run also gets a note.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Show the derived sources
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._audit_sources', 'summary') }}"
"""

RETURN = r"""
_raw:
  description: The sources, or the lines.
  type: list
  elements: list
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import audit_sources
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.audit_sources import KIT_VARIABLE
from ansible_collections.custodes.security_dr.plugins.module_utils.report.commands import format_playbooks
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import evaluate
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import (
    read_public_variables,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import choose_directory
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.audit_shipping import read_shipping
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import list_inventories


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[list[Any]]:  # noqa: ARG002
        """Return one list."""
        of_inventory, problems = read_shipping(variables)
        if terms[0] == "kit_advice":
            return [_advise_on_kit(variables, of_inventory)]
        of_kit = evaluate(self._templar, KIT_VARIABLE) if KIT_VARIABLE in variables else None
        shipping = audit_sources.merge(of_inventory, of_kit)
        backends = audit_sources.list_sources(shipping)
        copies = _list_copies(has_backends=bool(backends)) if "vault_kit_url" in variables else []
        if terms[0] == "sources":
            return [[*copies, *backends]]
        lines = [f"The source {one['name']} is {one['url']} ({one['type']})." for one in (*copies, *backends)]
        if backends:
            files, hosts = ", ".join(audit_sources.list_files(shipping)), ", ".join(shipping["hosts"])
            lines.append(f"In the backends, only the lines of {files} from these host names count: {hosts}.")
        return [[*lines, *problems]]


def _advise_on_kit(variables: Mapping[str, Any], shipping: audit_sources.Shipping) -> list[str]:
    """Only protect_vault has the kit's password, so it must add the backends that the inventory has gained since."""
    path = Path(controller_path(choose_directory(variables)))
    try:
        saved = read_public_variables(path).get(KIT_VARIABLE, {})
    except FileError:
        return []
    known = {backend["url"] for backend in saved.get("backends", ())}
    missing = [backend["name"] for backend in shipping["backends"] if backend["url"] not in known]
    if missing:
        text = f"The recovery kit {path} lacks a log backend, which review_lost_window needs: {', '.join(missing)}."
        advice = (
            "The kit's protect-vault.yml cannot add it, because only your inventory has it. "
            "With an administrator's token, and with the secrets that you have passed to this run, run:"
        )
        command = format_playbooks(
            "protect_vault", inventory=list_inventories(variables), vault_kit_directory=str(path)
        )
        run_state.report(Note(text, Fix(advice, command)))
    return missing


def _list_copies(*, has_backends: bool) -> list[dict[str, str]]:
    """Return the kit's directory for the nodes' own files. As the only source, it is also reported if it is missing."""
    directory = controller_path("audit-logs")
    if has_backends and not Path(directory).exists():
        return []
    return [{"name": "nodes", "type": "audit_file", "url": directory}]
