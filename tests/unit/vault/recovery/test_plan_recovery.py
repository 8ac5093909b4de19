# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the plan of a restore with simulated nodes."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    plan_recovery,
)
from unit.vault_api.fake import OTHER, URL, node

SNAPSHOT = {"path": "/b/x.snap", "taken_at": "2026-11-24T02:00:00+00:00", "state_size": 2**20}


@pytest.fixture
def plan(vault, tmp_path):
    for url in (URL, OTHER):
        node(vault, url, 501)

    def run(confirm="", free_bytes=None, writes=True):
        clients = [vault.client(url) for url in (URL, OTHER)]
        return plan_recovery(clients, tmp_path, None, SNAPSHOT, confirm, free_bytes or {}, 0, writes)

    return run


def judge_space(result):
    return next(check["result"] for check in result["checks"] if "free space" in check["name"])


@pytest.mark.parametrize("writes", [True, False])
def test_plans_the_recovery(plan, writes):
    result = plan(writes=writes)
    assert (result["action"], result["seal_type"], judge_space(result)) == ("initialize", "shamir", "not checked")


def test_checks_the_free_space_that_is_known(plan):
    assert judge_space(plan(free_bytes={"vault-1": 2**30})) == "passed"
    with pytest.raises(RecoveryError, match="vault-2 has 0 MiB free"):
        plan(free_bytes={"vault-1": 2**30, "vault-2": 0})


def test_fails_for_a_cluster_in_use_without_confirmation(plan, vault):
    node(vault, URL, 200)
    with pytest.raises(RecoveryError, match="name in vault_recovery_confirm"):
        plan()
    assert plan(confirm="prod")["action"] == "replace"


@pytest.mark.parametrize("writes", [True, False])
def test_check_mode_keeps_old_keys(plan, tmp_path, writes):
    (tmp_path / "init.json").write_text(json.dumps({"root_token": "hvs.t"}))
    plan(writes=writes)
    assert (tmp_path / "init.json").exists() is not writes
