# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read Ansible's variables on the controller, and their declarations. No other file renders a variable."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any

from ansible.module_utils.common.validation import check_type_dict
from ansible.module_utils.common.yaml import yaml_load
from ansible.template import Templar

from ...module_utils.settings.declaration import Basis, Group, Settings
from ...module_utils.settings.registry import Playbook, Registry
from ...module_utils.settings.synonyms import list_orders
from ..ansible_core import evaluate, read_variable, to_plain

START = "__custodes_start"
"""The result of a playbook's first task."""
_ROOT = Path(__file__).parents[3]
_DEFAULT_IF_EMPTY = ("vault_rpo", "vault_store", "vault_protect_vault", "vault_protect_test_on_nodes")
"""An INI inventory and -e have only "" for no value. For other variables, that text can turn a setting off."""


def load_registry() -> Registry:
    """Return all declarations."""
    declared = yaml_load((_ROOT / "meta" / "variables.yml").read_bytes())
    playbooks = {name: Playbook(**entry) for name, entry in declared["playbooks"].items()}
    roles = {file.parts[-3]: _list_options(file) for file in _ROOT.glob("roles/*/meta/argument_specs.yml")}
    return Registry(playbooks, roles, declared["shared"], declared["written"], declared["removed"])


@cache
def list_role_variables(role: str) -> Sequence[str]:
    """Return the variables in a role's argument spec."""
    return _list_options(_ROOT / "roles" / role / "meta" / "argument_specs.yml")


def _list_options(file: Path) -> list[str]:
    entry_points = yaml_load(file.read_bytes())["argument_specs"].values()
    return list(dict.fromkeys(name for entry_point in entry_points for name in entry_point["options"]))


def get_variable(variables: Mapping[str, Any], name: str) -> Any:
    """Return a variable of a host in ``hostvars``, or None. Raises AnsibleError."""
    return read_variable(variables, name) if name in variables else None


def render(templar: Templar, value: Any) -> Any:
    """Return the value of a variable or of a keyword with its templates rendered. Raises AnsibleError."""
    # Before 2.19, a template keeps its type only inside a list.
    return to_plain(templar.template([value]))[0]


def render_variable(templar: Templar, name: str) -> Any:
    """Return a variable of the task, which may be one of the play or of the role, or None. Raises AnsibleError."""
    return evaluate(templar, name) if name in templar.available_variables else None


def render_optional(templar: Templar, name: str) -> Any:
    """Return a variable of the task, or None if it is undefined or only a reference to an undefined one.

    A lookup cannot use this, because Ansible then ignores the filter ``default``. Raises AnsibleError.
    """
    return evaluate(templar, f"{name} | default(none)")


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


def read_environment(templar: Templar, keyword: object) -> dict[str, str]:
    """Return the keyword ``environment`` of a task, as a module would get it. Raises AnsibleError."""
    return {name: str(value) for level in render(templar, keyword or []) for name, value in level.items()}


class Reader:
    """The variables of a task in a playbook. A variable is rendered only when it is read.

    Args:
        optional: the variables to read with `render_optional`.

    Attributes:
        seen: the values that were read, whose secrets a message must hide.
    """

    def __init__(
        self, playbook: str, templar: Templar, task_vars: Mapping[str, Any], optional: Collection[str] = ()
    ) -> None:
        self._synonyms = {names[0]: names for names in list_orders(playbook).values()}
        self._templar = templar
        self._task_vars = task_vars
        self._optional = optional
        self.seen: dict[str, Any] = {}

    def get(self, name: str) -> Any:
        """Return the variable with exactly this name, or None. Raises AnsibleError."""
        if name in self._optional:
            self.seen[name] = render_optional(self._templar, name)
        else:
            self.seen[name] = render(self._templar, self._task_vars.get(name))
        return self.seen[name]

    def is_set(self, name: str) -> bool:
        """Return whether a variable is not empty. Since ansible-core 2.19, this renders none of its secrets."""
        return bool(evaluate(self._templar, f"true if {name} | default(none) else false"))

    def find(self, name: str) -> Any:
        """Return the variable, or else a synonym, or None. Raises AnsibleError."""
        for synonym in self._synonyms.get(name, [name]):
            if synonym in self._task_vars:
                return self.get(synonym)
        return None

    def collect(self, group: type[Settings], only: Collection[str] | None = None) -> dict[str, Any]:
        """Return those variables of a group that have a value, which may be 0, false or []. Raises AnsibleError.

        Args:
            only: the names of the fields to read. The other variables may refer to secrets that this run lacks.
        """
        values = {}
        for setting in group.list_settings():
            value = self.find(setting.variable) if only is None or setting.name in only else None
            if isinstance(value, str) and isinstance(setting.default, dict):
                # -e NAME=VALUE sets JSON as text. The setting's parser reports any other text.
                with suppress(TypeError):
                    value = check_type_dict(value)
            if value is not None:
                values[setting.variable] = value
        return values

    def read(self, group: type[Group]) -> Group:
        """Return the settings. An empty variable gets its default. Raises AnsibleError and ConfigError."""
        return group.read(Basis({name: value for name, value in self.collect(group).items() if value}))
