# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how the variables of the roles become the work of a host."""

from __future__ import annotations

import json
from datetime import UTC, datetime

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.agent import specify_for_role
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.jobs import (
    AgentRenderer,
    describe_test_units,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.merge import drop_role_defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import (
    HostSettings,
    RestoreTestSettings,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.summary import summarize
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import HostProof

SERVER = {"data_path": "/data", "api_addr": "https://own:8200", "source_networks": ["192.0.2.0/24"]}
FACTS = {"configs": {}, "server": SERVER, "credentials": {}, "addresses": ["192.0.2.7"]}
VARIABLES = {"vault_api_addr": "https://192.0.2.7:8200", "vault_snapshot_admin": {"token": "admin-token"}}


def specify(variables, facts=FACTS, now=None):
    return specify_for_role(Host("a", variables, facts), [], now or datetime.now(UTC))


def render(**variables):
    return AgentRenderer(specify({**VARIABLES, **variables}), "a", FACTS)


def build_job(**variables):
    return render(**variables).build_job("role", "agent-secret", checks_login=True, is_requested=False)


@pytest.mark.parametrize("installed", [[], ["/srv/backups"], [{"type": "filesystem", "path": "/var/backups/vault"}]])
def test_vault_store_is_the_default(installed):
    chosen = {**VARIABLES, "vault_store": "s3://b/prod"}
    agent = specify(chosen, {**FACTS, "configs": {"snapshot": {"destinations": installed}}})
    assert [store["type"] for store in agent.settings.destinations] == ["s3"]


def test_a_default_that_arrives_as_text_is_not_a_choice():
    given = {"vault_snapshot_read_back_every": "7", "vault_snapshot_first_byte_timeout": "601"}
    assert drop_role_defaults(HostSettings, given, []) == {"vault_snapshot_first_byte_timeout": "601"}


def test_the_units_follow_the_objective_and_have_no_secret():
    job = build_job(vault_rpo="30m")
    timer, service = (job["units"][f"custodes-snapshot.{kind}"].splitlines() for kind in ("timer", "service"))
    assert {"OnCalendar=*-*-* *:00/15:00 UTC", "RandomizedDelaySec=0"} <= set(timer)
    assert "ReadWritePaths=-/var/lib/prometheus" in service
    assert "agent-secret" not in json.dumps([job["units"], job["config"]])
    assert "admin-token" not in json.dumps(job)


def test_hosts_that_are_planned_together_get_the_same_retention():
    agent = specify({**VARIABLES, "vault_rpo": "30m"}, now=datetime.fromtimestamp(86400, UTC))
    assert agent.settings.destinations[0]["retention"]["keep_before"] == "1970-01-02T00:00:00Z"


@pytest.mark.parametrize(
    ("variables", "networks"),
    [
        ({}, ["192.0.2.7"]),
        ({"vault_api_addr": "https://own:8200"}, ["192.0.2.0/24"]),
        ({"vault_api_addr": "https://a:8200"}, []),
        ({"vault_snapshot_only_on_leader": "no"}, []),
    ],
)
def test_a_secret_id_is_bound_only_to_an_address_that_vault_certainly_sees(variables, networks):
    assert render(**variables).access.secret_id_cidrs == networks


@pytest.mark.parametrize(
    ("variables", "named"),
    [
        ({"vault_api_addr": "https://me:sesame@a"}, "credentials"),
        ({"vault_snapshot_admin": {}}, "vault_snapshot_admin"),
        ({"vault_snapshot_name": "../x"}, "vault_snapshot_name"),
        ({"vault_snapshot_destinations": [{"type": "filesystem", "path": "nas/sesame"}]}, "begin with a slash"),
        ({"vault_snapshot_timeout": "soon"}, "vault_snapshot_timeout"),
        ({"vault_snapshot_heartbeat": "https://sesame"}, "vault_snapshot_heartbeat"),
    ],
)
def test_an_invalid_variable_is_named_without_its_value(variables, named):
    with pytest.raises(ConfigError, match=named) as raised:
        build_job(**variables)
    assert "sesame" not in str(raised.value)


def test_only_a_node_gets_the_limits_that_protect_its_server():
    settings = RestoreTestSettings.read(Basis({}))
    on_tester, on_node = (
        describe_test_units(settings, is_on_node=is_on_node).format_all()["custodes-restore-test.service"]
        for is_on_node in (False, True)
    )
    assert [word in on_node and word not in on_tester for word in ("CPUQuota=", "--if-due")] == [True, True]
    assert "MemoryMax=50%" in on_node


def test_another_node_proves_the_snapshot_if_one_has_no_sandbox_and_the_summary_says_why():
    assert HostProof(["b", "c", "d"]).choose_provers({"b": "no bubblewrap"}) == ["c"]
    unproven, proven = {"text": "Not proven.", "has_failed": False}, {"text": "Proven.", "has_failed": False}
    escrow = {"text": "Wrong shares.", "has_failed": True}
    summary = summarize(
        unproven,
        {"b": {"sandbox_obstacle": "no bubblewrap"}},
        {"c": {"proof": proven, "escrow": escrow}},
        expects_proof=True,
    )
    assert (summary.achievements, summary.remarks[1:]) == (["Proven."], [OpenPoint("Wrong shares.")])
    assert "on b: no bubblewrap" in summary.remarks[0].text


@pytest.mark.parametrize(
    ("is_on_node", "server", "expected"),
    [(True, {"data_path": "/data"}, "/data"), (True, {}, "/installed"), (False, {"data_path": "/data"}, None)],
)
def test_only_an_agent_on_a_node_measures_the_data_directory(is_on_node, server, expected):
    facts = {**FACTS, "server": server, "configs": {"snapshot": {"data_directory": "/installed"}}}
    renderer = AgentRenderer(render(vault_snapshot_only_on_leader=is_on_node).agent, "a", facts)
    job = renderer.build_job("id", "secret", checks_login=False, is_requested=False)
    assert job["config"].get("data_directory") == expected
