# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give roles and playbooks everything that follows from Fluent Bit's outputs.

Most lookups return a ``value`` and a ``problem``, so that a task can report it without Ansible's template errors.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from ansible.template import Templar

from ...module_utils.base.door.marks import as_lookup
from ...module_utils.base.errors import LogsError
from ...module_utils.logs.backends.access import Access
from ...module_utils.logs.host import ca_files
from ..ansible_core import is_controller
from ..inputs.paths import operator_path
from ..inputs.variables import render_variable

Json = dict[str, Any]
Variables = Mapping[str, Any]


def open_access(variables: Variables, templar: Templar, *, from_controller: bool = True) -> Access:
    """Return the access to the backends that the variables of a task describe."""
    read = partial(render_variable, templar)
    return Access(read, partial(operator_path, variables=variables), from_controller=from_controller)


@as_lookup
def list_searches(query_host: str = "localhost", *, variables: Variables, templar: Templar) -> Json:
    """Return the backends as `query_host` searches them."""
    access = open_access(variables, templar, from_controller=is_controller(variables, query_host))
    return _attempt(lambda: access.find_searches()[0])


@as_lookup
def list_indices(variables: Variables, templar: Templar) -> Json:
    """Return the items of fluent_bit_indices, with the address and the login of their outputs."""
    return _attempt(open_access(variables, templar).list_indices)


@as_lookup
def list_addresses(variables: Variables, templar: Templar) -> Json:
    """Return the backends without their logins."""
    return _attempt(open_access(variables, templar).list_addresses)


@as_lookup
def read_certificates(variables: Variables, templar: Templar) -> Json:
    """Return the content of each output's CA file that the controller has."""
    outputs = {alias: render_variable(templar, f"fluent_bit_{alias}") for alias in ca_files.COPY_NAMES}
    return _attempt(lambda: ca_files.read_certificates(outputs, partial(operator_path, variables=variables)))


@as_lookup
def choose_proof_tasks(query_host: str, variables: Variables, templar: Templar) -> str:
    """Return the name of the file in playbooks/tasks with which prove_log_pipeline continues."""
    if render_variable(templar, "fluent_bit_kubernetes"):
        return "prove_logs_in_pods"
    if render_variable(templar, "log_pipeline_collect"):
        return "collect_logs"
    return "prove_logs_directly" if is_controller(variables, query_host) else "prove_logs_through_host"


def _attempt(derive: Callable[[], object]) -> Json:
    try:
        return {"value": derive(), "problem": ""}
    except LogsError as error:
        return {"value": {}, "problem": str(error)}
