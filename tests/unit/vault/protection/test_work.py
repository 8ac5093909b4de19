# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a host gets the work of its plan. The host is simulated."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.restore_test import (
    specify_for_role,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.summary import summarize_takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import (
    HostPlan,
    HostProof,
    Packages,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import Registered
from unit.door.controller import build_task, run_task
from unit.vault.protection.estate import carry

TEST = specify_for_role({"vault_restore_test_stores": ["/srv/backups"]})
SHARE = "5e" * 32
ESCROW = {"key_shares": [SHARE], "threshold": 1}


def run_step(step, plan, host="a", **installed):
    """Return the result of the task, with the job that the host has got."""
    results = {name: {"has_changed_test": False, **installed.get(name, {})} for name in "ab"}
    variables = {
        "inventory_hostname": host,
        "hostvars": {name: {Registered.INSTALL.value: result} for name, result in results.items()},
        "__vault_protect_host_plan": carry(plan),
    }
    task = build_task(variables, templar=SimpleNamespace(template=lambda value: value))
    sent = {}

    def call(name, arguments, **_options):
        if not name.endswith(".make_escrow"):
            return arguments
        sent["escrow_job"] = json.dumps(arguments)
        return {"failed": True, "msg": "The simulated host has no sandbox."}

    task.call = call
    return {**run_task(task, f"protection.agent_steps.{step}"), **sent}


def test_a_host_installs_only_the_parts_of_its_plan():
    result = run_step("install", HostPlan(restore_test=TEST, files={"/a": "b"}, packages=Packages(are_missing=True)))
    assert result["job"].keys() == {"python", "files", "restore_test"}
    assert (result["job"]["files"], result["changed"]) == ({"/a": "b"}, True)


@pytest.mark.parametrize(
    ("proof", "installed", "provers", "escrow_host"),
    [
        ({}, {}, [], "a"),
        ({}, {"a": {"has_changed_test": True}}, ["a"], "a"),
        ({"is_needed": True}, {}, ["a"], "a"),
        ({"is_needed": True}, {"a": {"sandbox_obstacle": "no bubblewrap"}}, ["b"], "b"),
        ({"is_needed": True, "needs_all": True}, {}, ["a", "b"], "a"),
    ],
)
def test_the_provers_run_the_test_and_only_one_gets_the_key_shares(proof, installed, provers, escrow_host):
    plan = HostPlan(restore_test=TEST, proof=HostProof(["a", "b"], escrow=ESCROW, **proof))
    results = {host: run_step("verify", plan, host, **installed) for host in "ab"}
    inputs = {host: result.pop("escrow_job", "") for host, result in results.items()}
    assert [host for host, result in results.items() if result.get("job", {}).get("proves")] == provers
    assert [host for host, text in inputs.items() if SHARE in text] == [escrow_host]
    assert SHARE not in json.dumps(results)


@pytest.mark.parametrize(
    ("prepared", "installed", "snapshot", "has_problem"),
    [
        ({}, {"a": {"snapshot": ""}, "b": {"snapshot": "new"}}, "new", False),
        ({}, {"a": {"snapshot": ""}}, "", True),
        ({}, {"a": {"unreachable": True, "msg": "No route"}, "b": {"snapshot": "new"}}, "new", True),
        ({"failed": True, "msg": "Unexpected"}, {}, "", True),
    ],
)
def test_a_takeover_needs_every_agent_and_a_snapshot(prepared, installed, snapshot, has_problem):
    summary = summarize_takeover(prepared, installed, {})
    assert (summary.snapshot, bool(summary.problem)) == (snapshot, has_problem)


@pytest.mark.parametrize("servers", [{"problem": "No space"}, {"failed": True, "msg": "No space"}])
def test_a_takeover_is_incomplete_if_the_kit_lacks_the_new_servers(servers):
    assert "No space" in summarize_takeover({}, {"a": {"snapshot": "new"}}, servers).problem
