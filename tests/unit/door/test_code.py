# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host gets only the code that its function can reach."""

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.code import find_files


@pytest.mark.parametrize("module", ["detection.fleet.finding_tasks", "detection.fleet.rollout_tasks"])
def test_a_host_of_a_fleet_does_not_get_the_agent(module):
    assert "agent/cli.py" not in find_files(module)


def test_a_task_that_connects_to_vault_gets_the_client_and_the_login():
    assert {"vault_api/client.py", "vault_api/login/auth.py"} <= set(find_files("vault.node.api_tasks"))
