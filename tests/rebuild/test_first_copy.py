# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The copy of the first day recovers a server that a pipeline has saved since. Another copy follows the takeover."""

import shutil

import pytest
from lab.sites import check
from lab.total_loss import RECOVER, start_world
from rebuild import checks

LATER = 'default_max_request_duration = "91s"'


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


@pytest.fixture(scope="module")
def from_pipeline(world, protected):
    shutil.copytree(world.kit, world.lab.directory / "colleague")
    world.run(world.hosts[0], f"echo '{LATER}' >> {world.layout.CONFIG}")
    return world.protect(vault_kit_directory=str(world.lab.directory / "workspace"))


def test_the_pipeline_publishes_a_second_content_and_outdates_no_copy(world, from_pipeline):
    assert "Replace your copies of the kit" not in from_pipeline.flat_output
    assert len([key for key in world.read_objects() if key.startswith("prod/kit/")]) >= 2


def test_the_first_copy_installs_the_later_server(world, from_pipeline):
    world.lose()
    world.blank(1)
    finished = check(world.start(*RECOVER, **world.takeover).finish())
    checks.assert_serves(world, "first", verify=True)
    assert LATER in world.run(world.hosts[0], f"cat {world.layout.CONFIG}")
    assert "copies of the kit" not in finished.flat_output
    assert checks.find_leaks(world, finished.output) == []


def test_another_copy_follows_the_takeover(world, from_pipeline):
    copy = world.lab.directory / "colleague"
    check(world.start("list-vault-snapshots.yml", cwd=copy).finish())
    assert world.hosts[0].name in (copy / "inventory.yml").read_text()
