# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A takeover without a terminal leaves the writes after a removed mount behind. Its command brings them back."""

import re

import pytest
from lab.operator_shell import type_command
from lab.sites import KIT_PASSWORD, check
from lab.total_loss import RECOVER, start_world
from rebuild import checks


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


def test_the_pasted_command_restores_every_stored_write(world):
    world.protect(vault_rpo=f"{checks.RPO}s")
    writer = checks.remove_mount_under_writer(world).writer
    world.lose()
    stored = checks.list_stored_writes(world, writer)
    world.blank(1)
    options = world.takeover
    refused = world.start(*RECOVER, **options).finish()
    assert refused.rc == 2
    [risk] = set(re.findall(r"custodes_accept_risks=(older_state:\S+\.snap)", refused.output))
    finished = check(world.start(*RECOVER, custodes_accept_risks=risk, **options).finish())
    (host,) = world.hosts
    assert world.ask(host, "unused/0")["status"] == 200

    command = finished.record["newer_command"]
    assert command.startswith("ansible-playbook recover-vault.yml")
    assert finished.output.index(command) > finished.output.index("RECOVERED")
    answers = {
        "Vault password": KIT_PASSWORD,
        "token of the cluster to replace": world.token,
        "key shares": " ".join(world.shares),
    }
    typed = check(type_command(command, world.kit, world.environment, answers))
    assert set(world.ask(host, f"{writer.prefix}?list=true")["keys"]) == stored
    assert checks.find_leaks(world, typed.output) == []
    # The backup fails if it takes the restored deletion for a new loss of data.
    checks.back_up(world)
