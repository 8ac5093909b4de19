# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give review_lost_window its default sources, and report if a recovery kit lacks them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import as_lookup
from ...module_utils.base.errors import FileError
from ...module_utils.logs.backends import audit_sources
from ...module_utils.logs.backends.audit_sources import KIT_VARIABLE
from ...module_utils.report.commands import format_playbooks
from ...module_utils.report.model import Fix, Note
from .. import run_state
from ..inputs.variables import render_variable
from ..kit.files import read_public_variables
from ..kit.locked_kit import choose_directory
from ..terminal.reports import list_inventories
from .audit_shipping import read_shipping

_SOURCES = "vault_lost_window_sources"


@as_lookup
def list_sources(variables: Mapping[str, Any], templar: Templar) -> list[Any]:
    """Return vault_lost_window_sources, or else the sources that the inventory and the kit imply."""
    if _SOURCES in variables:
        given: list[Any] = render_variable(templar, _SOURCES)
        return given
    shipping = _add_kit(read_shipping(variables)[0], templar)
    backends = audit_sources.list_sources(shipping)
    return [*_list_copies(variables, has_backends=bool(backends)), *backends]


@as_lookup
def summarize(variables: Mapping[str, Any], templar: Templar) -> list[str]:
    """Return a line for each of the default sources, and for each backend that cannot be one."""
    of_inventory, problems = read_shipping(variables)
    shipping = _add_kit(of_inventory, templar)
    backends = audit_sources.list_sources(shipping)
    copies = _list_copies(variables, has_backends=bool(backends))
    lines = [f"The source {one['name']} is {one['url']} ({one['type']})." for one in (*copies, *backends)]
    if backends:
        files, hosts = ", ".join(audit_sources.list_files(shipping)), ", ".join(shipping["hosts"])
        lines.append(f"In the backends, only the lines of {files} from these host names count: {hosts}.")
    return [*lines, *problems]


@as_lookup
def advise_on_kit(variables: Mapping[str, Any]) -> list[str]:
    """Return and report the backends that the kit lacks. Only protect_vault has the kit's password to add them."""
    shipping = read_shipping(variables)[0]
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


def _list_copies(variables: Mapping[str, Any], *, has_backends: bool) -> list[dict[str, str]]:
    """Return the kit's directory for the nodes' own files. As the only source, it is also reported if it is missing."""
    if "vault_kit_url" not in variables:
        return []
    directory = controller_path("audit-logs")
    if has_backends and not Path(directory).exists():
        return []
    return [{"name": "nodes", "type": "audit_file", "url": directory}]


def _add_kit(shipping: audit_sources.Shipping, templar: Templar) -> audit_sources.Shipping:
    of_kit = render_variable(templar, KIT_VARIABLE)
    return audit_sources.merge(shipping, of_kit)
