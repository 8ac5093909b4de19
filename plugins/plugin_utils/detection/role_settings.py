# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables of the role host_detection for one host, and render its units.

Rendering the units takes twice the CPU time of a call to a host. A host therefore compares itself to a digest of the
variables and of the collection's files, and the units are rendered only if that digest has changed.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...module_utils.base.untrusted import load_json
from ..ansible_core import evaluate
from ..door import code
from ..door.functions import PLUGINS
from ..door.task import Task
from ..inputs.variables import list_role_variables, render

_ROLE = "host_detection"
_NAMES = (*list_role_variables(_ROLE), "custodes_docs_url")
"""The variables on which an installation depends."""
_OF_ALL_HOSTS = ("groups", "play_hosts", "ansible_play_", "__host_detection_plan", "__host_detection_summary")
"""The beginnings of the names of variables that grow with the fleet. Ansible copies all variables for each template."""


@dataclass(frozen=True)
class RoleSettings:
    """The rendered variables of the role by their names. They include secrets, and may not be validated yet."""

    variables: Mapping[str, Any]

    @classmethod
    def read(cls, task: Task, derived: Mapping[str, Any]) -> RoleSettings:
        """Return the settings of the task's host, given the result of `derive_checks`. Raises AnsibleError."""
        templar = task.templar.copy_with_new_env(available_variables={**task.variables, f"__{_ROLE}_derived": derived})
        values = render(templar, [task.variables.get(name, "") for name in _NAMES])
        return cls(dict(zip(_NAMES, values, strict=True)))

    def get(self, name: str) -> Any:
        """Return a variable by its name without the role's prefix."""
        return self.variables[f"{_ROLE}_{name}"]

    def identify(self) -> dict[str, str]:
        """Return the arguments with which a host compares itself to these settings."""
        files = code.remember(f"digest of {_ROLE}", _digest_files)
        digest = hashlib.sha256(files + json.dumps(self.variables, sort_keys=True).encode())
        return {"digest": digest.hexdigest(), "directory": str(self.get("metrics_directory")).rstrip("/")}

    def render_units(self, task: Task, names: Sequence[str]) -> dict[str, str]:
        """Return the role's templates of these names. Hosts with equal values share them. Raises AnsibleError."""

        def render_all() -> bytes:
            variables = {name: value for name, value in task.variables.items() if not name.startswith(_OF_ALL_HOSTS)}
            # The operator's own templates may refer to the variables that are left out.
            templar = task.templar.copy_with_new_env(available_variables={**variables, **self.variables})
            return json.dumps(evaluate(templar, f"q('ansible.builtin.template', *{json.dumps(names)})")).encode()

        # The units use no list and no dictionary, but their first line may name the host.
        values = [value for value in self.variables.values() if not isinstance(value, (dict, list))]
        header = str(task.variables.get("ansible_managed"))
        key = json.dumps([names, values, header, task.host if "{" in header else ""])
        return dict(zip(names, load_json(code.remember(key, render_all), surrogates=True), strict=True))


def _digest_files() -> bytes:
    """Return a digest of the code that installs and scans, and of the role."""
    role = PLUGINS.parent / "roles" / _ROLE
    digest = hashlib.sha256()
    for file in sorted([*PLUGINS.glob("*_utils/**/*.py"), *role.glob("templates/*"), *role.glob("vars/*")]):
        digest.update(file.read_bytes())
    return digest.digest()
