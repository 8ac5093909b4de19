# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the checks before a drill, and the options of its faults."""

from __future__ import annotations

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_options import fault_options
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from unit.drill.samples import CONFIRMED, NOW, PRODUCTION, settings

TIME = datetime.fromtimestamp(NOW, timezone.utc)
UNAPPROVED = {"window": {}}


def dr_address(address):
    hostvars = {"production": {"vault_api_addr": PRODUCTION}, "dr": {"vault_api_addr": address}}
    return {"vault_hosts": ["dr"], "hostvars": hostvars}


@pytest.mark.parametrize(
    ("changes", "scope", "has_window"),
    [
        ({}, settings().parts, True),
        ({"tags": ["logs", "alerting"], "skip_tags": ["logs"], "logs_hosts": [], **UNAPPROVED}, ["alerting"], False),
        ({"mode": "rehearsal", **UNAPPROVED}, settings().parts, False),
        ({"tags": ["vault"], "alertmanagers": [], **UNAPPROVED}, ["vault"], False),
        ({"tags": ["failover", "logs"], "has_second_site": True}, ["logs", "failover"], True),
        ({"parts": ["vault", "failover"], "has_second_site": True}, ["vault", "failover"], True),
        ({"parts": ["vault", "failover"], "skip_tags": ["failover"], **UNAPPROVED}, ["vault"], False),
        ({"tags": ["logs"], "vault_hosts": ["production", "unknown"]}, ["logs"], True),
    ],
)
def test_valid_settings(changes, scope, has_window):
    checked = check(settings(**changes), TIME, CONFIRMED if has_window else Consent())
    assert (checked["scope"], bool(checked["window"])) == (scope, has_window)


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ({"mode": "real"}, "dr_drill_mode"),
        ({"environment": ""}, "dr_drill_environment"),
        ({"tags": ["failover"]}, "vault_site_b"),
        ({"tags": ["nothing"]}, "dr_drill_parts"),
        ({"skip_tags": ["watchers"]}, "tag watchers does not exist. Use monitoring"),
        ({"tags": ["logs", "watchers"]}, "tag watchers does not exist. Use monitoring"),
        ({"parts": ["logs", "nothing"]}, "dr_drill_parts"),
        ({"window": {}}, "outside"),
        ({"window": {"end": "2027-01-15T09:00Z"}}, "outside"),
        ({"window": {"begin": "2027-01-15T08:01Z", "end": "2027-01-15T09:00Z"}}, "outside"),
        ({"window": {"begin": "2027-01-15T07:00Z", "end": "2027-01-15T08:00Z"}}, "outside"),
        ({"window": {"begin": "2027-01-15T07:00", "end": "2027-01-15T09:00Z"}}, "invalid time"),
        ({"window": {"begin": "2027-01-15 07:00:00 UTC", "end": "2027-01-15T09:00+01:00"}}, "outside"),
        ({"alertmanagers": [], "tags": ["logs"]}, "dr_drill_alertmanagers"),
        ({"logs_hosts": []}, "dr_drill_logs_hosts"),
        ({"vault_recovery_snapshot": ""}, " vault_recovery_snapshot"),
        ({"logs_fault": {"systemd_unit": "loki"}}, "dr_drill_logs_fault"),
        ({"logs_fault": {"host": "a", "systemd_unit": "loki", "commands": {}}}, "dr_drill_logs_fault"),
        ({"certificates_renew": {"host": "a"}}, "dr_drill_certificates_renew"),
        ({"monitoring_labels": {"job": "a"}}, "dr_drill_monitoring_labels"),
        ({"logs_primary": {"url": "https://a:b#1@loki"}}, "password"),
        (dr_address("https://a:b@dr"), "password"),
        ({"vault_hosts": ["dr-1", "production"]}, "hosts from production"),
        ({"vault_hosts": ["unknown"]}, "vault_api_addr.*unknown"),
        *((dr_address(address), "share addresses") for address in (f"{PRODUCTION}//", "HTTPS://Vault-1.example.com.")),
    ],
)
def test_invalid_settings(changes, named):
    with pytest.raises(DrillError, match=named):
        check(settings(**changes), TIME, CONFIRMED)
    if named not in ("outside", "dr_drill_mode"):
        with pytest.raises(DrillError, match=named):
            check(settings(**changes, mode="rehearsal"), TIME, CONFIRMED)


@pytest.mark.parametrize(
    ("changes", "named"),
    [({}, "stops services"), ({"tags": ["failover"], "has_second_site": True}, "moves the production Vault")],
)
def test_a_drill_needs_the_name_of_its_environment_or_a_yes(changes, named):
    drill = settings(**changes)
    with pytest.raises(RiskError, match=f"(?ms){named}.*-e dr_drill_confirm={drill.environment}$"):
        check(drill, TIME, Consent({"dr_drill_confirm": "another"}.get))
    assert check(drill, TIME, Consent(ask=lambda _question: "yes"))["window"]


@pytest.mark.parametrize(
    ("part", "fault", "instances"),
    [
        ("logs", {"systemd_unit": "loki"}, ["loki", "logs", "10.0.0.7"]),
        ("logs", {"kubernetes": {}}, ["loki"]),
        ("logs", {"systemd_unit": "loki", "instances": ["a:1"]}, ["a:1"]),
        ("host_detection", {"kubernetes": {}}, ["app-2"]),
    ],
)
def test_instances_of_a_fault(part, fault, instances):
    options = fault_options(part, settings(**{f"{part}_fault": {"host": "logs", **fault}}))
    assert options["stop_condition"]["instances"] == instances


@pytest.mark.parametrize(
    ("fault", "expected"),
    [({"systemd_unit": "openbao"}, True), ({"kubernetes": {"workload": "sts/vault"}}, True), ({"commands": {}}, False)],
)
def test_failing_requests_are_expected_only_if_the_ca_is_vault(fault, expected):
    options = fault_options("certificates", settings(certificates_fault={"host": "ca", **fault}))
    assert ({"alertname": "VaultRequestsFailing"} in options["stop_condition"]["expected_alerts"]) is expected


def test_fault_passes_its_own_settings_on(tmp_path):
    (tmp_path / "ca.pem").write_text("PEM")
    fault = {"host": "a", "commands": {}, "directory": "/f", "cluster": "c", "expected_alerts": [{"team": "shop"}]}
    login = {"alertmanager_options": {"url_password": "p"}, "alertmanager_ca_cert": str(tmp_path / "ca.pem")}
    options = fault_options("host_detection", settings(host_detection_fault=fault, **login))
    assert (options["name"], options["directory"]) == ("host-detection", "/f")
    wanted = {"cluster": "c", "expected_alerts": [{"team": "shop"}], "url_password": "p", "ca_cert_content": "PEM"}
    assert wanted.items() <= options["stop_condition"].items()
    assert "stop_condition" not in fault_options("logs", settings(logs_fault={**fault, "alertmanagers": []}))


@pytest.mark.parametrize(("injects", "password"), [(True, "lent"), (False, None)])
def test_the_hosts_of_a_fault_never_get_the_generated_password(injects, password):
    login = {"alertmanager_options": {"url_username": "custodes", "url_password": "lasting"}}
    given = settings(login_lenders=["mon-1"], lent_password="lent", **login)
    options = fault_options("logs", given, injects=injects)
    assert options["stop_condition"].get("url_password") == password
    assert "lasting" not in str(options)
