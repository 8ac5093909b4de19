# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the derivation the variables of all hosts, and tell it which ones an operator has set."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from functools import cache, partial
from pathlib import Path
from typing import Any

from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import explain, read_regular
from ...module_utils.base.errors import ConfigError
from ...module_utils.base.untrusted import MAX_BYTES
from ...module_utils.estate.inventory import Inventory
from ...module_utils.formats.pem import decode_certificates, select_certificates
from ...module_utils.vault_api.environment import read_option
from ..ansible_core import match_hosts, to_plain
from .paths import operator_path
from .variables import get_variable, list_role_variables

_DERIVED = "_derived.settings."
"""The default of a derived variable reads the result of the task, as in ``__watchdog_derived.settings.NAME``."""


def read_certificates(path: str, variable: str) -> str:
    """Return the certificates of a file, or "" without a path. Raises ConfigError."""
    if not path:
        return ""
    try:
        certificates = select_certificates(decode_certificates(read_regular(path, MAX_BYTES)))
    except OSError as error:
        raise ConfigError(f"Cannot read {variable} {path} on the controller: {explain(error)}.") from error
    if not certificates:
        raise ConfigError(f"{variable} {path} has no certificate.")
    return certificates


class _Groups(Mapping[str, list[str]]):
    """Convert only the groups that are read. Otherwise, the task of each host would convert the names of all hosts."""

    def __init__(self, groups: Mapping[str, Any]) -> None:
        self._groups = groups
        self._read: Callable[[str], list[str]] = cache(lambda name: to_plain(groups[name]))

    def __getitem__(self, name: str) -> list[str]:
        return self._read(name)

    def __iter__(self) -> Iterator[str]:
        return map(to_plain, self._groups)

    def __len__(self) -> int:
        return len(self._groups)


def open_inventory(templar: Templar, task_vars: Mapping[str, Any]) -> Inventory:
    """Return the inventory of a task. Reading a variable raises AnsibleError."""
    # Each access to ``hostvars`` collects all variables of that host.
    get_variables = cache(task_vars["hostvars"].__getitem__)

    def read(host: str, name: str) -> Any:
        return get_variable(get_variables(host), name)

    shell_ca = read_option(os.environ, "ca_cert")
    return Inventory(
        groups=_Groups(task_vars["groups"]),
        read=read,
        match=partial(match_hosts, templar),
        resolve=cache(lambda path: operator_path(str(Path(path).expanduser()), "files", variables=task_vars)),
        read_ca=read_certificates,
        shell_ca=controller_path(shell_ca) if shell_ca else "",
    )


def list_unset(role: str, task_vars: Mapping[str, Any]) -> set[str]:
    """Return the derivable variables of a role that still have the template of their default."""
    names = list_role_variables(role)
    return {name for name in names if isinstance(task_vars.get(name), str) and _DERIVED + name in task_vars[name]}
