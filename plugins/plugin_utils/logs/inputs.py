# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the role fluent_bit the default inputs of a host."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from ansible.template import Templar

from ...module_utils.base.door.marks import as_lookup
from ...module_utils.logs.host import default_inputs
from ...module_utils.logs.host.default_inputs import Observation
from ...module_utils.report.risks import Consent
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import to_plain
from ..inputs.variables import render_variable


@as_lookup
def choose(
    result: str, is_set: bool, other_nodes: Sequence[Mapping[str, Any]], variables: Mapping[str, Any], templar: Templar
) -> dict[str, Any]:
    """Return the ``inputs`` of the current host, and a line for each ``derived`` one.

    Args:
        result: the variable in which each host has registered `vault.node.log_sources.list_sources`.
        is_set: whether the operator has set fluent_bit_inputs. Then only a missing audit log is reported.
        other_nodes: that result of the Vault nodes outside of the batch.
    """
    host = Observation(**to_plain(variables[result]["observation"]))
    cluster = _list_cluster(variables, result, host, other_nodes)
    settings = {name: render_variable(templar, name) for name in default_inputs.VARIABLES if name in variables}
    choice = default_inputs.check_given(settings, host, cluster) if is_set else default_inputs.choose(settings, cluster)
    Consent(read=partial(render_variable, templar), report=run_state.report).disclose(*choice.risks)
    return {"inputs": choice.inputs, "derived": choice.derived}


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
