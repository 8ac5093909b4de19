# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the inventory where the Vault nodes ship their audit log."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.errors import LogsError
from ...module_utils.logs.backends.access import Access
from ...module_utils.logs.backends.audit_sources import Node, Shipping, describe_shipping
from ...module_utils.vault_api.sites.record import GROUPS
from ..ansible_core import to_plain
from ..inputs.paths import operator_path
from ..inputs.variables import get_variable
from ..protection.agent_results import Registered

_OBSERVATION = "__vault_lost_window_node"
"""The variable in which review_lost_window has a node's result of `vault.node.log_sources.list_sources`."""


def read_shipping(task_vars: Mapping[str, Any], audit_files: Sequence[str] = ()) -> tuple[Shipping, list[str]]:
    """Return the result of `describe_shipping`. `audit_files` are those of the cluster's audit devices."""
    names = [name for group in GROUPS.values() for name in task_vars["groups"].get(group, ())]
    return describe_shipping([_read_node(task_vars, name, audit_files) for name in names])


def _read_node(task_vars: Mapping[str, Any], name: str, audit_files: Sequence[str]) -> Node:
    variables = task_vars["hostvars"][name]
    observed = variables.get(_OBSERVATION, {}).get("observation", {})
    inspected = Registered.INSPECTION.read(task_vars, name).get("host", {})
    files = [
        *audit_files,
        *observed.get("audit_files", ()),
        *observed.get("shipped_audit_files", ()),
        *inspected.get("server", {}).get("audit_files", ()),
    ]
    # The value may refer to a default of the role vault_server, which only that role has.
    with suppress(LogsError):
        files.append(_read(variables, "vault_server_audit_file") or "")
    access = Access(partial(_read, variables), partial(operator_path, variables=task_vars))
    hostname = observed.get("hostname") or inspected.get("hostname") or ""
    return Node(name, access, to_plain(hostname), to_plain(files))


def _read(variables: Mapping[str, Any], name: str) -> Any:
    """Raises LogsError."""
    try:
        return get_variable(variables, name)
    except AnsibleError:
        # Ansible's message can quote the value.
        raise LogsError(f"Ansible cannot render {name}. Pass the file with the secrets that it refers to.") from None
