# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which strategies the action plugin linear_strategy refuses."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.action.internal import linear_strategy


def run_task(strategy: str, hosts: list[str], remaining: list[str]) -> dict[str, Any]:
    """Run the plugin in a play with this strategy. `remaining` are the hosts that have not failed."""
    play = SimpleNamespace(strategy="{{ strategy }}")
    fake_task = SimpleNamespace(args={}, check_mode=False, async_val=0, diff=False, get_play=lambda: play)
    connection = SimpleNamespace(_shell=SimpleNamespace(tmpdir=None))
    templar = SimpleNamespace(template={"{{ strategy }}": strategy}.__getitem__)
    plugin = linear_strategy.ActionModule(fake_task, connection, None, None, templar, None)
    result: dict[str, Any] = plugin.run(task_vars={"ansible_play_hosts_all": hosts, "ansible_play_batch": remaining})
    return result


@pytest.mark.parametrize("strategy", ["linear", "ansible.builtin.linear", "debug", "mitogen_linear"])
def test_accepts_linear_strategies(strategy: str) -> None:
    assert run_task(strategy, ["vault-1", "vault-2"], ["vault-1", "vault-2"]) == {
        "changed": False,
        "strategy": strategy,
    }


@pytest.mark.parametrize("strategy", ["free", "ansible.builtin.free", "host_pinned", "mitogen_free"])
def test_refuses_other_strategies_even_for_the_last_remaining_host(strategy: str) -> None:
    for remaining in (["vault-1", "vault-2"], ["vault-2"]):
        result = run_task(strategy, ["vault-1", "vault-2"], remaining)
        assert result["failed"]
        assert f"Cannot run on 2 hosts with the strategy '{strategy}'" in result["msg"]
    assert run_task(strategy, ["vault-2"], ["vault-2"]) == {"changed": False, "strategy": strategy}
