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
  - Keeps the rules of the given components, replaces the job names, adds labels, and applies overrides.
  - Reports a note if an override makes an alert miss the objective of two minutes.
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
    description:
      - Additional labels for every alert.
      - A value can be a dictionary with one value for each severity. In this form, the label can be C(severity) itself.
    type: dict
    default: {}
  overrides:
    description:
      - Changes by alert name. The keys are C(enabled), C(threshold), C(for), C(keep_firing_for), C(severity), C(labels)
        and C(annotations).
      - If an alert has a warning rule and a critical rule, the keys C(warning) and C(critical) contain the changes for
        one of them.
    type: dict
    default: {}
  runbook_url:
    description:
      - URL of the directory with the runbooks of the alerts. By default, the links lead to the repository of the
        collection.
    type: str
    default: ""
  expected_targets:
    description: Minimum number of scrape targets, by the job names in the rule file.
    type: dict
    default: {}
  scrape_configs:
    description:
      - Scrape jobs in the syntax of Prometheus. The number of static targets of each job is the default for
        O(expected_targets).
      - Each static Vault target must have the label C(cluster).
    type: list
    elements: dict
    default: []
  other_jobs:
    description:
      - Whether Prometheus may have jobs besides O(scrape_configs). If V(false), no target is expected for any other
        job.
    type: bool
    default: true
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

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError


def monitoring_rules(
    source: Mapping[str, Any],
    components: Collection[str],
    prometheus: str,
    jobs: Mapping[str, str] | None = None,
    labels: Mapping[str, Any] | None = None,
    *,
    overrides: Mapping[str, Any] | None = None,
    runbook_url: str = "",
    expected_targets: Mapping[str, Any] | None = None,
    scrape_configs: Sequence[Mapping[str, Any]] = (),
    other_jobs: bool = True,
    _plan: Mapping[str, Any] | None = None,
    _for_trial: bool = False,
) -> dict[str, Any]:
    """Return the rules for one Prometheus server; see DOCUMENTATION.

    The last two arguments are private to the role. `_for_trial` returns the declarations for making the `_plan`.
    """
    from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import (
        awaited,
        budget,
        fitting,
        rendering,
        targets,
        trial,
    )
    from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import overrides as changes
    from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.declarations import map_rules
    from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rules import select
    from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state

    overrides, labels, plan = overrides or {}, labels or {}, _plan or {}
    by_severity = {name: value for name, value in labels.items() if isinstance(value, Mapping)}
    fixed_labels = {name: value for name, value in labels.items() if name not in by_severity}
    discovered = plan.get("jobs", {})
    try:
        source = rendering.declare(source)
        changes.check_overrides(overrides, source)
        standard = map_rules(source, lambda rule: changes.override_declaration(rule, overrides))
        if not _for_trial:
            standard = map_rules(standard, lambda rule: rendering.render(rule, plan))
            standard = select(standard, components, jobs or {}, prometheus, fixed_labels, discovered)
        rules = changes.apply_overrides(standard, overrides, runbook_url)
        rules = changes.label_by_severity(rules, by_severity)
        if _for_trial:
            return map_rules(rules, trial.reduce_rule)
        targets.check_cluster_labels(scrape_configs, jobs or {})
        all_jobs = {**discovered, **(jobs or {})}
        expected = targets.count_expected(source, all_jobs, scrape_configs, other_jobs, expected_targets or {})
    except AlertingError as error:
        raise AnsibleFilterError(str(error)) from error
    if _plan:
        rules = fitting.omit_unfit_alerts(rules, _plan, overrides, run_state.report)
    run_state.report(*budget.describe_late_alerts(standard, rules))
    if plan.get("awaited"):
        rules = awaited.hold_alerts(rules, plan["awaited"], all_jobs)
    return targets.add_expected(rules, expected)


class FilterModule:
    """The filter plugin."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filters by name."""
        return {"monitoring_rules": monitoring_rules}
