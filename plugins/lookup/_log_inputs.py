# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the role fluent_bit the default inputs of a host."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _log_inputs
short_description: (Internal) Derive the default inputs of the current host
description:
  - This lookup is private to the collection, and can change in any release.
  - It reports a note if the inputs of a Vault node lack the audit log.
author: the custodes.security_dr authors (@custodes)
options:
  _terms:
    description: Name of the variable in which each host has its result of the module C(_log_sources_info).
    type: list
    elements: str
    required: true
  is_set:
    description: Whether the inventory sets C(fluent_bit_inputs).
    type: bool
  other_nodes:
    description: Results of that module for the Vault nodes outside of this batch.
    type: list
    elements: dict
"""

EXAMPLES = r"""
- name: Show the derived inputs
  ansible.builtin.debug:
    msg: "{{ lookup('custodes.security_dr._log_inputs', 'sources', is_set=false).derived }}"
"""

RETURN = r"""
_raw:
  description: The default C(inputs), and a line for each of them in C(derived).
  type: list
  elements: dict
"""

from collections.abc import Mapping, Sequence
from typing import Any

from ansible.plugins.lookup import LookupBase
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import default_inputs
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.default_inputs import Observation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import evaluate, to_plain


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **kwargs: Any) -> list[dict[str, Any]]:
        """Return the choice for the current host."""
        host = Observation(**to_plain(variables[terms[0]]["observation"]))
        cluster = _list_cluster(variables, terms[0], host, kwargs.get("other_nodes") or [])
        settings = {name: evaluate(self._templar, name) for name in default_inputs.VARIABLES if name in variables}
        decide = default_inputs.check_given if kwargs.get("is_set") else default_inputs.choose
        choice = decide(settings, host, cluster)
        run_state.report(*choice.notes)
        return [{"inputs": choice.inputs, "derived": choice.derived}]


def _list_cluster(
    variables: Mapping[str, Any], result: str, host: Observation, other_nodes: Sequence[Mapping[str, Any]]
) -> list[Observation]:
    """Return the host and its peers, or nothing if it is no Vault node. The servers outside of the groups are peers."""
    nodes = [name for group in GROUPS.values() for name in variables["groups"].get(group, ())]
    if variables["inventory_hostname"] in nodes:
        results = [*(variables["hostvars"][name].get(result, {}) for name in nodes), *other_nodes]
    elif host.product or host.shipped_audit_files:
        others = [name for name in variables["ansible_play_hosts"] if name not in nodes]
        results = [variables["hostvars"][name].get(result, {}) for name in others]
    else:
        return []
    return [host, *(Observation(**to_plain(one["observation"])) for one in results if "observation" in one)]
