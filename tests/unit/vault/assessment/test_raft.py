# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what the assessment concludes from a series of autopilot states."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultUnreachableError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Elector,
    Unknown,
    Voters,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.raft import read_voters

LOST = VaultUnreachableError("No leader.")


def watch(indexes: list[int | Exception | None], known_index: int = 0, **follower: object) -> tuple[Voters, float]:
    """Return the facts and the seconds waited. The leader begins at index 100, and writes 50 entries a second."""
    sleeps: list[float] = []

    def read(_path: str) -> dict[str, object]:
        second = int(sum(sleeps))
        index = indexes[min(second, len(indexes) - 1)]
        if isinstance(index, Exception):
            raise index
        leader = {"address": "a:8201", "healthy": True, "node_type": "voter", "last_index": 100 + 50 * second}
        other = {"address": "b:8201", "healthy": True, "node_type": "non-voter", "last_contact": "1s", **follower}
        if index is not None:
            other["last_index"] = index
        return {"voters": ["a1"], "servers": {"a1": leader, "b1": other}}

    return read_voters(read, known_index, sleeps.append, lambda: sum(sleeps)), sum(sleeps)


@pytest.mark.parametrize(
    ("indexes", "known_index", "caught_up_after", "waited"),
    [
        pytest.param([100], 0, 0, 0, id="current"),
        pytest.param([80, 80, 130], 0, 2, 2, id="always behind a busy leader"),
        pytest.param([80], 0, None, 10, id="only heartbeats"),
        pytest.param([100], 120, None, 10, id="autopilot has not seen the last writes"),
        pytest.param([80, LOST], 0, Unknown("No leader."), 1, id="the second reading fails"),
        pytest.param([None], 0, Unknown("Autopilot reports no Raft index."), 0, id="no index"),
    ],
)
def test_a_follower_must_reach_the_index_of_the_leader(indexes, known_index, caught_up_after, waited) -> None:
    voters, seconds = watch(indexes, known_index)
    assert (voters.followers[0].caught_up_after, seconds) == (caught_up_after, waited)


def test_an_unhealthy_follower_causes_no_wait() -> None:
    voters, seconds = watch([80], healthy=False)
    assert (voters.followers[0].caught_up_after, seconds) == (None, 0)


def test_a_node_that_will_be_promoted_is_no_follower() -> None:
    voters, _seconds = watch([100], node_type="voter")
    assert voters.followers == []
    assert voters.electors == [Elector("a1", "a", is_voter=True), Elector("b1", "b", is_voter=False)]
