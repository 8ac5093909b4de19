# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A filter that selects the alert rules for one Prometheus server."""

from __future__ import annotations

DOCUMENTATION = r"""
name: monitoring_rules
short_description: Select the alert rules for one Prometheus server from a file with all rules
version_added: 1.0.0
description:
  - Keeps the rules of the given components, replaces the job names, and adds labels.
author: the custodes.security_dr authors (@custodes)
positional: _input
options:
  _input:
    description: Content of a rule file. Rules without the C(component) label are always kept.
    type: dict
    required: true
  components:
    description: Components that this Prometheus monitors. The rules for the V(prometheus) component are always kept.
    type: list
    elements: str
    required: true
  jobs:
    description: Mapping from the job names in the rule file to your actual job names.
    type: dict
    default: {}
  prometheus:
    description: Name of this Prometheus server, which is added as a label to its C(Watchdog) alert.
    type: str
    required: true
  labels:
    description: Additional labels for every alert.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Show the rules of a secondary Prometheus
  ansible.builtin.debug:
    msg: "{{ source | custodes.security_dr.monitoring_rules(components=['alertmanager'], prometheus='secondary') }}"
  vars:
    source: "{{ lookup('ansible.builtin.file', 'monitoring-health.rules.yml') | from_yaml }}"
"""

RETURN = r"""
_value:
  description: Content of the new rule file.
  type: dict
  sample: {groups: [{name: monitoring-health, rules: []}]}
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.alerting.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.alerting.rules import select


def monitoring_rules(
    source: Mapping[str, Any],
    components: Collection[str],
    prometheus: str,
    jobs: Mapping[str, str] | None = None,
    labels: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return the selected rules; see `select`."""
    try:
        return select(source, components, jobs or {}, prometheus, labels or {})
    except AlertingError as error:
        raise AnsibleFilterError(str(error)) from error


class FilterModule:
    """The filter plugin."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {"monitoring_rules": monitoring_rules}
