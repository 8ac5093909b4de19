# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the list of the steps that a takeover would leave to a person."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.manual_steps import (
    iter_manual_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers

CLIENTS = {"vault_recovery_clients": {"url": "https://vault.test"}}
# Without the kit's password, a command with arguments is None.
COMMANDS = {"vault_certificate_command": None, "vault_failover_command": None}


@pytest.mark.parametrize(
    ("kit", "server", "own_pki", "expected"),
    [
        ({}, {"tls": [{}]}, None, ["Get", "Point", "Name", "Put"]),
        (CLIENTS, {"tls": [{}]}, {"mount": "pki"}, ["Enter", "Point", "Put"]),
        (CLIENTS, {"tls": []}, None, ["Point", "Put"]),
        (CLIENTS | COMMANDS, {"tls": [{}]}, None, ["Put"]),
    ],
)
def test_each_command_of_the_team_removes_its_step(kit, server, own_pki, expected):
    steps = iter_manual_steps(kit, SavedServers({"old": server}, own_pki=own_pki))
    assert [step.split()[0] for step in steps] == expected
