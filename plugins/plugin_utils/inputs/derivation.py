# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the unset variables of a role, and show them. The decisions are in module_utils/estate/.

Each role registers the result as ``__ROLE_derived``, and its defaults read ``settings`` there.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import ConfigError, CustodesError
from ...module_utils.base.text import escape_line
from ...module_utils.estate import derived, node_exporter, scraping
from ...module_utils.estate.derived import Derived, Unset
from ...module_utils.estate.inventory import Inventory
from ...module_utils.monitoring.prometheus import rule_paths
from ...module_utils.report.model import Fix, Note, OpenPoint
from .. import run_state
from ..ansible_core import Result, name_host
from ..door.task import Task
from .inventory import list_unset, open_inventory
from .variables import render_optional, render_variable


@on_controller
def list_exporter_hosts(task: Task) -> Result:
    """Return the ``hosts`` that become targets of Prometheus."""
    inventory = open_inventory(task.templar, task.variables)
    return {"hosts": inventory.machines if inventory.derives_targets else []}


@on_controller
def find_exporter(task: Task) -> Result:
    """Return whether node_exporter runs on the host, and its other servers. Fail if it cannot get node_exporter."""
    result = _require(task.call("estate.exporter_tasks.observe", {}))
    host = node_exporter.Observation(**result["observation"])
    node_exporter.check_installation(host)
    run_state.report(*node_exporter.list_open_points(host), host=name_host(task.variables))
    return {"has_exporter": host.is_running, **result["servers"]}


@on_controller
def derive_peers(task: Task) -> Result:
    """Derive the peers of an Alertmanager."""
    return _derive(task, "alertmanager_routes", derived.derive_peers)


@on_controller
def derive_watchdog(task: Task) -> Result:
    """Derive the servers that the watchdog checks."""
    return _derive(task, "watchdog", derived.derive_watchdog)


@on_controller
def derive_metrics_address(task: Task) -> Result:
    """Derive the address at which Fluent Bit serves its metrics."""

    def decide(inventory: Inventory, unset: Unset) -> Derived:
        return derived.derive_metrics_address(inventory, unset, _get_host(task))

    return _derive(task, "fluent_bit", decide)


@on_controller
def derive_scraping(task: Task) -> Result:
    """Derive the targets and the Alertmanagers of a Prometheus that the role installs."""

    def decide(inventory: Inventory, unset: Unset) -> Derived:
        if render_variable(task.templar, "monitoring_rules_state") != "present":
            # The role still writes prometheus.yml, and the operator's own rules need the Alertmanagers.
            return scraping.derive_alertmanagers(inventory, unset)
        rule_file = f"{render_variable(task.templar, 'monitoring_rules_directory')}/{rule_paths.MAIN_FILE}"
        host = _require(task.call("estate.host.inspect", {"rule_file": rule_file}))
        installed = scraping.Installed(host["ca_files"], host["rules"])
        targets = render_variable(task.templar, "monitoring_rules_targets")
        return scraping.derive_scraping(inventory, unset, targets, installed, time.time())

    return _derive(task, "monitoring_rules", decide)


@on_controller
def derive_canary(task: Task) -> Result:
    """Derive the Vault that the canary uses."""

    def decide(inventory: Inventory, unset: Unset) -> Derived:
        if "vault_canary_vault" not in unset:
            return Derived()
        host = _require(task.call("estate.host.inspect", {}))
        return derived.derive_canary(inventory, unset, host["ca_files"])

    return _derive(task, "vault_canary", decide)


@on_controller
def derive_checks(task: Task) -> Result:
    """Derive the checks of Vault and of the log backend for host detection."""

    def decide(inventory: Inventory, _unset: Unset) -> Derived:
        if render_variable(task.templar, "host_detection_state") != "present":
            return Derived()
        try:
            proposal = derived.propose_checks(inventory, _get_host(task))
        except (CustodesError, AnsibleError) as error:
            # The scanner must not depend on the variables of other jobs.
            text = f"Host detection gets no checks of Vault and of the log backend: {error}"
            fix = Fix("Correct that, or set host_detection_infrastructure.")
            run_state.report(OpenPoint(text, fix), host=name_host(task.variables))
            return Derived()
        return _set_up_checks(task, proposal) if proposal.settings else proposal

    return _derive(task, "host_detection", decide)


def _set_up_checks(task: Task, proposal: Derived) -> Derived:
    directory = render_variable(task.templar, "host_detection_log_directory")
    inputs = render_optional(task.templar, "fluent_bit_inputs")
    arguments = {
        "checks": proposal.settings["host_detection_infrastructure"],
        "certificates": proposal.certificates,
        "pipeline_directory": render_optional(task.templar, "fluent_bit_config_directory") or "/etc/fluent-bit",
        "log_directory": directory,
        "will_ship_findings": inputs is None or directory in str(inputs),
    }
    host = _require(task.call("estate.host.set_up_checks", arguments))
    settings = {"host_detection_infrastructure": host["checks"]}
    notes = [*proposal.notes, *host["notes"]]
    return Derived(settings, notes=notes, has_written=host["changed"], missing_files=host["missing"])


def _derive(task: Task, role: str, decide: Callable[[Inventory, Unset], Derived]) -> Result:
    """Return the result of the task, after the host has got the CA files. Raises ConfigError."""
    inventory = open_inventory(task.templar, task.variables)
    unset = list_unset(role, task.variables)
    try:
        result = decide(inventory, unset) if unset else Derived()
        if result.certificates:
            host = _require(task.call("estate.host.write_certificates", {"certificates": result.certificates}))
            result.has_written, result.missing_files = host["changed"], host["missing"]
    except CustodesError as error:
        raise ConfigError(f"Cannot derive the settings from the inventory: {error}") from error
    _show(task, role, result.settings)
    run_state.report(*map(Note, result.notes), host=name_host(task.variables))
    # An agent refuses a configuration with a missing file.
    settings = derived.omit_ca_files(result.settings, result.missing_files)
    return {"changed": result.has_written, "settings": settings, **result.private}


def _show(task: Task, role: str, settings: Mapping[str, Any]) -> None:
    """A fleet would repeat the same values for each host, and a rollout derives them for its plan too."""
    host = _get_host(task)
    earlier = task.variables.get(f"__{role}_derived") or task.variables.get(f"__{role}_result", {})
    was_shown = earlier.get("settings") == settings
    if was_shown or not settings or host != task.variables["ansible_play_hosts_all"][0]:
        return
    lines = [f"  {name}: {json.dumps(value, ensure_ascii=False)}" for name, value in settings.items()]
    for line in (f"Derived from the inventory, for {host}:", *lines):
        Display().display(escape_line(line))


def _require(result: Result) -> Result:
    if result.get("failed"):
        raise ConfigError(result.get("msg"))
    return result


def _get_host(task: Task) -> str:
    return str(task.variables["inventory_hostname"])
