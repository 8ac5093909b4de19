# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Valid settings of a drill, and a running part with simulated modules and a simulated clock."""

from __future__ import annotations

from pathlib import Path

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.module_options import empty_options
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Progress
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.running_part import RunningPart
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent

CONFIRMED = Consent({"dr_drill_confirm": "lab"}.get)
ROLE = Path(__file__).parents[3] / "roles/dr_drill"
NOW = 1800000000.0  # 2027-01-15T08:00:00Z
PRODUCTION = "https://vault-1.example.com:443"
_WITH_FAULT = ("logs", "certificates", "host_detection", "monitoring")
_VALID = {
    **{f"{part}_fault": {"host": part, "systemd_unit": "a.service"} for part in _WITH_FAULT},
    **dict.fromkeys(("operator", "environment"), "lab"),
    **dict.fromkeys(("receiver", "host_detection_receiver"), {"type": "webhook"}),  # noqa: RUF024
    "tags": ["all"],
    "skip_tags": [],
    "mode": "drill",
    "window": {"begin": "2027-01-15T08:00Z", "end": "2027-01-15T09:00Z"},
    "rollback_after": 600,
    "alert_resolve_wait": 180,
    "alertmanagers": ["https://am"],
    "vault_hosts": ["dr-1", "dr-2"],
    "vault_unreachable": [{"host": "127.0.0.1", "port": 1}],
    "vault_connection": {},
    "vault_recovery_canaries": ["secret/canary"],
    "vault_recovery_snapshot": "latest",
    "logs_hosts": ["app-1", "app-2"],
    "logs_primary": {"name": "primary", "url": "https://loki:3100"},
    "logs_secondary": {"name": "secondary"},
    "certificates_endpoints": [{"host": "web"}],
    "certificates_ca_cert": __file__,
    "certificates_renew": {"host": "web", "command": ["renew"]},
    "host_detection_host": "app-2",
    "monitoring_labels": {"alertname": "PrometheusDown"},
    "monitoring_objective": 120,
    "production_hosts": ["production"],
    "hostvars": {
        "production": {"vault_api_addr": PRODUCTION},
        "dr-1": {"vault_api_addr": "https://dr-1:8200"},
        "dr-2": {"vault_api_addr": "https://dr-2:8200"},
        "logs": {"ansible_host": "10.0.0.7"},
    },
}


def settings(**changes):
    return Settings(**{**_VALID, **changes})


class Calls(list):
    """The calls of a part, which return `answer(name, options)`. A function is named without its file."""

    def __init__(self, answer):
        self._answer = answer

    def run_module(self, name, options, check_mode):
        self.append((name, options, check_mode))
        return self._answer(name, options)

    def call(self, function, arguments, check_mode):
        spec = signature.read_spec(loader.load(function))
        given = {name: value for name, value in arguments.items() if value is not None}
        assert ArgumentSpecValidator(spec).validate(given).error_messages == []
        assert empty_options(spec, given) is None
        return self.run_module(function.rpartition(".")[2], arguments, check_mode)

    def search_logs(self, options):
        return self.run_module("search_logs", options, False)


def running(name, answer=None, progress=None, **changes):
    """Return a part whose `calls` return `answer(name, options)`. Its `remarks` are those that it has reported."""
    now = [NOW]

    def sleep(seconds):
        now[0] += seconds

    state = Progress(**{"drill_id": "1", "dry_run": False, **(progress or {})})
    remarks = []
    part = RunningPart(
        name, settings(**changes), state, {}, Calls(answer), lambda: now[0], sleep, report=remarks.append
    )
    part.remarks = remarks
    return part
