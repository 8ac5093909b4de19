# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the unset variables of a role, and show them. The decisions are in module_utils/estate/."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Mapping
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    CustodesError,
    ServiceError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line
from ansible_collections.custodes.security_dr.plugins.module_utils.estate import derived, node_exporter, scraping
from ansible_collections.custodes.security_dr.plugins.module_utils.estate.derived import Derived
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import SIGNATURE
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import rule_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate, name_host
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.inventory import list_unset, open_inventory

_ROLES = ("alertmanager_routes", "fluent_bit", "host_detection", "monitoring_rules", "vault_canary", "watchdog")
SPEC = {"step": {"type": "str", "required": True, "choices": [*_ROLES, "exporter_hosts", "node_exporter"]}}
_MODULE = "custodes.security_dr._derive"


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        step = self.validate_argument_spec(argument_spec=SPEC)[1]["step"]
        self._variables = task_vars or {}
        self._inventory = open_inventory(self._templar, self._variables)
        self._unset = list_unset(step, self._variables) if step in _ROLES else set()
        self._has_changed = False
        self._missing_files: list[str] = []
        steps: dict[str, Callable[[], Derived]] = {
            "alertmanager_routes": self._derive_peers,
            "exporter_hosts": self._list_exporter_hosts,
            "fluent_bit": lambda: derived.derive_metrics_address(self._inventory, self._unset, self._host),
            "host_detection": self._derive_checks,
            "monitoring_rules": self._derive_scraping,
            "node_exporter": self._find_exporter,
            "vault_canary": self._derive_canary,
            "watchdog": lambda: derived.derive_watchdog(self._inventory, self._unset),
        }
        try:
            result = steps[step]()
            if result.certificates:
                self._call("certificates", result.certificates)
        except ServiceError as error:
            return {"failed": True, "msg": str(error)}
        except CustodesError as error:
            return {"failed": True, "msg": f"Cannot derive the settings from the inventory: {error}"}
        self._show(step, result)
        run_state.report(*map(Note, result.notes), host=name_host(self._variables))
        # Check mode has not written a new CA file, and an agent refuses a configuration with a missing file.
        settings = derived.omit_ca_files(result.settings, self._missing_files)
        return {"changed": self._has_changed, "settings": settings, **result.private}

    @property
    def _host(self) -> str:
        return str(self._variables["inventory_hostname"])

    def _read(self, name: str) -> Any:
        return evaluate(self._templar, name)

    def _call(self, step: str, request: Mapping[str, Any]) -> dict[str, Any]:
        result = self._execute_module(_MODULE, {"step": step, "request": request}, task_vars=self._variables)
        if result.get("failed"):
            raise ConfigError(result.get("msg"))
        self._has_changed |= bool(result.get("changed"))
        self._missing_files += result.get("missing", [])
        return dict(result)

    def _show(self, step: str, result: Derived) -> None:
        """A fleet would repeat the same values for each host, and a rollout derives them for its plan too."""
        was_shown = self._variables.get(f"__{step}_derived", {}).get("settings") == result.settings
        if was_shown or self._host != self._variables["ansible_play_hosts_all"][0]:
            return
        lines = [f"  {name}: {json.dumps(value, ensure_ascii=False)}" for name, value in result.settings.items()]
        heading = [f"Derived from the inventory, for {self._host}:"] if lines else []
        for line in (*heading, *lines):
            Display().display(escape_line(line))

    def _derive_peers(self) -> Derived:
        if "alertmanager_routes_peers" not in self._unset:
            return Derived()
        signature = {"path": self._read("alertmanager_routes_config_file"), "text": SIGNATURE.decode()}
        paths = {"has_peers": self._read("__alertmanager_routes_drop_in")}
        host = self._call("inspect", {"signature": signature, "paths": paths})
        return derived.derive_peers(
            self._inventory, self._unset, keeps_no_peers=host["is_signed"] and not host["has_peers"]
        )

    def _list_exporter_hosts(self) -> Derived:
        return Derived(private={"hosts": self._inventory.machines if self._inventory.derives_targets else []})

    def _find_exporter(self) -> Derived:
        result = self._call("node_exporter", {})
        host = node_exporter.Observation(**result["observation"])
        node_exporter.check_installation(host)
        run_state.report(*node_exporter.list_open_points(host), host=name_host(self._variables))
        return Derived(private={"has_exporter": host.is_running, **result["servers"]})

    def _derive_scraping(self) -> Derived:
        if not self._unset:
            return Derived()
        if self._read("monitoring_rules_state") != "present":
            # The role still writes prometheus.yml, and the operator's own rules need the Alertmanagers.
            return scraping.derive_alertmanagers(self._inventory, self._unset)
        rules = f"{self._read('monitoring_rules_directory')}/{rule_paths.MAIN_FILE}"
        host = self._call("inspect", {"texts": {"rules": rules}})
        installed = scraping.Installed(host["ca_files"], host["rules"])
        targets = self._read("monitoring_rules_targets")
        return scraping.derive_scraping(self._inventory, self._unset, targets, installed, time.time())

    def _derive_canary(self) -> Derived:
        if "vault_canary_vault" not in self._unset:
            return Derived()
        return derived.derive_canary(self._inventory, self._unset, self._call("inspect", {})["ca_files"])

    def _derive_checks(self) -> Derived:
        if not self._unset or self._read("host_detection_state") != "present":
            return Derived()
        try:
            proposal = derived.propose_checks(self._inventory, self._host)
        except (CustodesError, AnsibleError) as error:
            # The scanner must not depend on the variables of other jobs.
            text = f"Host detection gets no checks of Vault and of the log backend: {error}"
            fix = Fix("Correct that, or set host_detection_infrastructure.")
            run_state.report(OpenPoint(text, fix), host=name_host(self._variables))
            return Derived()
        if not proposal.settings:
            return proposal
        directory, inputs = self._read("host_detection_log_directory"), self._read("fluent_bit_inputs | default(none)")
        request = {
            "checks": proposal.settings["host_detection_infrastructure"],
            "certificates": proposal.certificates,
            "pipeline_directory": self._read("fluent_bit_config_directory | default('/etc/fluent-bit')"),
            "log_directory": directory,
            "will_ship_findings": inputs is None or directory in str(inputs),
        }
        host = self._call("checks", request)
        settings = {"host_detection_infrastructure": host["checks"]} if host["checks"] else {}
        return Derived(settings, notes=[*proposal.notes, *host["notes"]])
