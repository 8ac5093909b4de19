# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each file tells one story. A fixture is a stage of it, and the tests of a stage come before those of the next."""

import time
from types import SimpleNamespace

import pytest

pytest.register_assert_rewrite("rebuild.checks")


@pytest.fixture(scope="module")
def protected(world):
    return world.protect()


@pytest.fixture(scope="module")
def lost(world, protected):
    """Lose the cluster, and start three blank hosts. Return the facts from before the loss."""
    from rebuild.checks import describe_servers

    before = SimpleNamespace(output=protected.output, hosts=list(world.hosts), servers=describe_servers(world))
    world.lose()
    before.at = time.time()
    before.snapshots = world.list_snapshots()
    world.blank(3)
    return before
