# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read Ansible's variables in an action, and keep their secrets out of its messages."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ansible.template import Templar

from ..module_utils.base.hiding.redaction import Redactor, list_values, mask_values
from ..module_utils.module import AUTH_SPEC
from .ansible_core import read_variable, to_plain

__all__ = ["hide", "list_login_secrets", "read_set", "read_task_variables", "to_plain"]

_DEFAULT_IF_EMPTY = ("vault_rpo", "vault_store", "vault_protect_vault", "vault_protect_test_on_nodes")
"""An INI inventory and -e have only "" for no value. For other variables, that text can turn a setting off."""


def read_set(variables: Mapping[str, Any], names: Iterable[str]) -> dict[str, Any]:
    """Return those of these variables of a host that have a value."""
    values = {name: read_variable(variables, name) for name in names if name in variables}
    return {name: value for name, value in values.items() if not _is_unset(name, value)}


def read_task_variables(templar: Templar, task_vars: Mapping[str, Any], names: Iterable[str]) -> dict[str, Any]:
    """Like `read_set`. Unlike ``hostvars``, the variables of a task include those of the play and of the role."""
    own = {name: task_vars[name] for name in names if name in task_vars}
    return read_set(templar.template(own), own)


def read_consent(value: bool, variable: str, task_vars: Mapping[str, Any]) -> bool | None:
    """Return None for a variable that is false only by the role's default, which ``hostvars`` lacks."""
    is_set = variable in task_vars["hostvars"][task_vars["inventory_hostname"]]
    return value if value or is_set else None


def _is_unset(name: str, value: object) -> bool:
    return value is None or (value == "" and name in _DEFAULT_IF_EMPTY)


def list_login_secrets(login: Mapping[str, Any]) -> list[Any]:
    """Return the secrets among the options of a login."""
    return [login.get(name) for name, spec in AUTH_SPEC.items() if spec.get("no_log")]


def hide(message: str, options: Mapping[str, Any], secrets: list[Any]) -> str:
    """Return the message without the `secrets`, and without those that are recognized in `options`."""
    # Masking a very short answer would garble the message, and show where the answer occurs in it.
    values = [value for value in list_values(secrets) if len(value) >= 8]
    return str(mask_values(Redactor(options).text(message), values))
