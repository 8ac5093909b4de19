# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The strategies that a rolling change refuses."""

from types import SimpleNamespace

import pytest
from unit.door.controller import build_task, run_task


def require(strategy, hosts, remaining):
    """`remaining` are the hosts that have not failed."""
    task = build_task(
        {"ansible_play_hosts_all": hosts, "ansible_play_batch": remaining},
        templar=SimpleNamespace(template=lambda values: [{"{{ strategy }}": strategy}[values[0]]]),
        get_play=lambda: SimpleNamespace(strategy="{{ strategy }}"),
    )
    return run_task(task, "hosts.play.require_linear_strategy")


@pytest.mark.parametrize("strategy", ["linear", "ansible.builtin.linear", "debug", "mitogen_linear"])
def test_accepts_linear_strategies(strategy):
    assert require(strategy, ["vault-1", "vault-2"], ["vault-1", "vault-2"]) == {"changed": False}


@pytest.mark.parametrize("strategy", ["free", "ansible.builtin.free", "host_pinned", "mitogen_free"])
def test_refuses_other_strategies_even_for_the_last_remaining_host(strategy):
    for remaining in (["vault-1", "vault-2"], ["vault-2"]):
        result = require(strategy, ["vault-1", "vault-2"], remaining)
        assert result["failed"]
        assert f"Cannot run on 2 hosts with the strategy '{strategy}'" in result["msg"]
    assert require(strategy, ["vault-2"], ["vault-2"]) == {"changed": False}
