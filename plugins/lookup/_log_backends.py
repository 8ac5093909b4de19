# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give roles and playbooks everything that follows from Fluent Bit's outputs."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _log_backends
short_description: (Internal) Derive the access to the log backends from Fluent Bit's outputs
description:
  - This lookup is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description:
      - One of V(searches), V(indices), V(addresses) and V(certificates), for the current host.
      - V(tasks) names the task file of C(prove_log_pipeline).
      - V(primary) or V(secondary) selects the one search that finds the lines of all O(hosts).
    type: list
    elements: str
    required: true
  hosts:
    description: Hosts that ship the lines.
    type: list
    elements: str
  plan:
    description: The variable C(dr_drill_plan). Its hosts are the default, and its backends replace the outputs.
    type: dict
  query_host:
    description: Host that searches.
    type: str
    default: localhost
"""

EXAMPLES = r"""
- name: Show why the backends cannot be searched
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._log_backends', 'searches').problem }}"
"""

RETURN = r"""
_raw:
  description: A C(value), which can contain secrets, and a C(problem). If there is a problem, the value is empty.
  type: list
  elements: dict
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.access import ALIASES, Access
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import ca_files
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import (
    evaluate,
    is_controller,
    to_plain,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.searches import find_shared_search

_LISTS: dict[str, Callable[[Access], Any]] = {
    "searches": lambda access: access.find_searches()[0],
    "indices": Access.list_indices,
    "addresses": Access.list_addresses,
}


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return a problem instead of raising it, so that a task can report it without Ansible's template errors."""
        try:
            return [{"value": self._derive(terms[0], variables, **kwargs), "problem": ""}]
        except LogsError as error:
            return [{"value": {}, "problem": str(error)}]

    def _derive(
        self, term: str, variables: Any, hosts: Sequence[str] = (), plan: Any = None, query_host: str = "localhost"
    ) -> Any:
        def read(name: str) -> Any:
            return evaluate(self._templar, name) if name in variables else None

        if term in ALIASES:
            return find_shared_search(term, hosts or (), to_plain(plan or {}), variables)
        if term == "tasks":
            return _choose_tasks(read, is_controller(variables, query_host))
        resolve = partial(operator_path, variables)
        if term == "certificates":
            outputs = {alias: read(f"fluent_bit_{alias}") for alias in ca_files.COPY_NAMES}
            return ca_files.read_certificates(outputs, resolve)
        return _LISTS[term](Access(read, resolve, from_controller=is_controller(variables, query_host)))


def _choose_tasks(read: Callable[[str], Any], searches_here: bool) -> str:
    if read("fluent_bit_kubernetes"):
        return "prove_logs_in_pods"
    if read("log_pipeline_collect"):
        return "collect_logs"
    return "prove_logs_directly" if searches_here else "prove_logs_through_host"
