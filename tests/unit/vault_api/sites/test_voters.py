# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which the votes move from the nodes a1 and a2 to b1, b2 and b3."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.voters import find_next_change

A, B = ["a1", "a2"], ["b1", "b2", "b3"]


@pytest.mark.parametrize(
    ("listed", "voters", "leader", "unhealthy", "expected"),
    [
        (B, A, "a1", ["b2"], ("wait", ["b2"])),
        (B, A, "a1", [], ("promote", B)),
        ([], [*A, "b1", "b2"], "a1", [], ("wait", ["b3"])),
        ([], [*A, *B], "a1", ["a2"], ("demote", A)),
        (A, [*A, *B], "a1", [], ("wait", ["a2"])),
        (A, ["a1", *B], "a1", [], ("step-down", ["a1"])),
        (A, ["a1", *B], "b1", [], ("wait", ["a1"])),
        (A, B, "b1", A, None),
    ],
)
def test_no_node_loses_its_vote_before_the_new_site_has_all_of_its_own(listed, voters, leader, unhealthy, expected):
    servers = [
        {"id": name, "node_type": "non-voter" if name in listed else "voter", "healthy": name not in unhealthy}
        for name in [*A, *B]
    ]
    state = {"servers": servers, "voters": voters, "leader": leader, "failure_tolerance": 1}

    assert find_next_change(state, B) == expected
