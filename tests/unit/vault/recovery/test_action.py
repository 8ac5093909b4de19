# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the choice of a recovery's action as a table of facts."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.action import (
    CONTINUE,
    INITIALIZE,
    NOTHING,
    REPLACE,
    VERIFY,
    Action,
    Cluster,
    Confirmation,
    PreviousRun,
    Refusal,
    TemporaryKeys,
    choose_action,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.refusals import (
    MESSAGES,
)

EMPTY = Cluster()
SEALED = Cluster(initialized_nodes=3, sealed_nodes=3)
LIVING = Cluster(initialized_nodes=3, active_nodes=1, distinct_ids=1, follows_leader=True)
PARTLY_SEALED = replace(LIVING, sealed_nodes=1)
ONLY_STANDBYS = replace(LIVING, active_nodes=0)
LEADERLESS = replace(ONLY_STANDBYS, follows_leader=False)
TWO_CLUSTERS = replace(LIVING, distinct_ids=2)

FIRST_RUN = PreviousRun()
RECOVERED = PreviousRun(has_recovered_cluster=True)
BEGUN = PreviousRun(restore="begun")
DONE = PreviousRun(restore="done")
SPLIT = replace(BEGUN, keys=TemporaryKeys.ACCEPTED, has_split_cluster=True)
KEYLESS = PreviousRun(has_lost_keys=True)
UNPROVEN = PreviousRun(has_unproven_restore=True)

UNCONFIRMED, MISTYPED, CONFIRMED = Confirmation.ABSENT, Confirmation.OTHER_NAME, Confirmation.MATCHES
ASKED = Confirmation.FOLLOWS

TABLE = {
    "empty nodes": (EMPTY, FIRST_RUN, UNCONFIRMED, INITIALIZE),
    "nodes emptied after a restore": (EMPTY, DONE, UNCONFIRMED, INITIALIZE),
    "a silent node may hold data": (Cluster(unreachable_nodes=1), FIRST_RUN, CONFIRMED, Refusal.UNREACHABLE_NODE),
    # A previous run explains the data.
    "rerun of a completed recovery": (LIVING, RECOVERED, UNCONFIRMED, NOTHING),
    "a rerun offers no replacement": (LIVING, RECOVERED, ASKED, NOTHING),
    "confirmed rerun": (LIVING, RECOVERED, CONFIRMED, REPLACE),
    "mistyped rerun": (LIVING, RECOVERED, MISTYPED, Refusal.LIVING_CLUSTER),
    "split cluster": (TWO_CLUSTERS, SPLIT, CONFIRMED, Refusal.SPLIT_BY_RESTORE),
    "movable split cluster": (TWO_CLUSTERS, replace(SPLIT, can_be_set_aside=True), UNCONFIRMED, INITIALIZE),
    "lost keys": (LIVING, KEYLESS, CONFIRMED, Refusal.LOST_TEMPORARY_KEYS),
    "lost keys, movable data": (SEALED, replace(KEYLESS, can_be_set_aside=True), UNCONFIRMED, INITIALIZE),
    "lost keys after the restore": (LIVING, replace(KEYLESS, restore="done"), UNCONFIRMED, VERIFY),
    "temporary cluster": (LIVING, PreviousRun(keys=TemporaryKeys.ACCEPTED), UNCONFIRMED, CONTINUE),
    "sealed temporary cluster": (SEALED, PreviousRun(keys=TemporaryKeys.UNTESTED), UNCONFIRMED, CONTINUE),
    "second temporary cluster": (LIVING, replace(DONE, keys=TemporaryKeys.ACCEPTED), UNCONFIRMED, CONTINUE),
    "upload that did not arrive": (LIVING, replace(BEGUN, keys=TemporaryKeys.ACCEPTED), UNCONFIRMED, CONTINUE),
    "upload that revoked the token": (LIVING, replace(BEGUN, keys=TemporaryKeys.REJECTED), UNCONFIRMED, VERIFY),
    "upload that sealed the new cluster": (SEALED, replace(BEGUN, keys=TemporaryKeys.UNTESTED), UNCONFIRMED, VERIFY),
    "upload that sealed an old node": (PARTLY_SEALED, BEGUN, CONFIRMED, VERIFY),
    "upload that cannot seal": (SEALED, replace(BEGUN, restore_keeps_keys=True), CONFIRMED, Refusal.SEALED_CLUSTER),
    "upload that left no trace": (LIVING, BEGUN, CONFIRMED, REPLACE),
    "finished restore": (LIVING, DONE, CONFIRMED, VERIFY),
    # The data is not the recovery's own.
    "sealed cluster": (SEALED, FIRST_RUN, CONFIRMED, Refusal.SEALED_CLUSTER),
    "two clusters": (TWO_CLUSTERS, FIRST_RUN, CONFIRMED, Refusal.DIFFERENT_CLUSTERS),
    "living cluster": (LIVING, FIRST_RUN, UNCONFIRMED, Refusal.LIVING_CLUSTER),
    "keys of another cluster": (LIVING, PreviousRun(keys=TemporaryKeys.REJECTED), UNCONFIRMED, Refusal.LIVING_CLUSTER),
    "living standbys": (ONLY_STANDBYS, FIRST_RUN, UNCONFIRMED, Refusal.LIVING_CLUSTER),
    "leader without address": (replace(LIVING, follows_leader=False), FIRST_RUN, UNCONFIRMED, Refusal.LIVING_CLUSTER),
    "offered replacement": (LIVING, FIRST_RUN, ASKED, REPLACE),
    "no offer in place of a resumption": (LIVING, UNPROVEN, ASKED, Refusal.UNPROVEN_RESTORE),
    "no offer in place of a quorum recovery": (LEADERLESS, FIRST_RUN, ASKED, Refusal.QUORUM_LOST),
    "no offer for two leaders": (replace(LIVING, active_nodes=2), FIRST_RUN, ASKED, Refusal.SEVERAL_LEADERS),
    "unproven restore": (LIVING, UNPROVEN, UNCONFIRMED, Refusal.UNPROVEN_RESTORE),
    "unproven restore, mistyped": (LIVING, UNPROVEN, MISTYPED, Refusal.LIVING_CLUSTER),
    "lost quorum": (LEADERLESS, FIRST_RUN, MISTYPED, Refusal.QUORUM_LOST),
    "confirmed cluster": (LIVING, FIRST_RUN, CONFIRMED, REPLACE),
    "confirmed, one node sealed": (PARTLY_SEALED, FIRST_RUN, CONFIRMED, REPLACE),
    "confirmed, no ID": (replace(LIVING, distinct_ids=0), FIRST_RUN, CONFIRMED, Refusal.NO_CLUSTER_ID),
    "confirmed, only standbys": (ONLY_STANDBYS, FIRST_RUN, CONFIRMED, Refusal.LEADER_NOT_LISTED),
    "confirmed, two leaders": (replace(LIVING, active_nodes=2), FIRST_RUN, CONFIRMED, Refusal.SEVERAL_LEADERS),
}


@pytest.mark.parametrize(("cluster", "previous", "confirmation", "expected"), TABLE.values(), ids=list(TABLE))
def test_action(
    cluster: Cluster, previous: PreviousRun, confirmation: Confirmation, expected: Action | Refusal
) -> None:
    assert choose_action(cluster, previous, confirmation) == expected


def test_a_first_run_refuses_every_unconfirmed_cluster_with_data() -> None:
    clusters = [SEALED, LIVING, PARTLY_SEALED, ONLY_STANDBYS, LEADERLESS, TWO_CLUSTERS]
    for cluster, confirmation in product(clusters, [UNCONFIRMED, MISTYPED]):
        assert isinstance(choose_action(cluster, FIRST_RUN, confirmation), Refusal), (cluster, confirmation)


def test_every_refusal_has_a_row_and_a_message() -> None:
    outcomes = {row[-1] for row in TABLE.values()}
    assert outcomes >= set(Refusal)
    assert set(Refusal) - set(MESSAGES) == {Refusal.UNREACHABLE_NODE}
