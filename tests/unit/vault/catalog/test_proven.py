# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the evidence proves, as a table."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    COUNTS,
    LOGIN,
    PROOF,
    RESTORE,
    judge,
    make_trial,
)

NOW = 1000


def snapshot(taken=1, cluster="id", name="prod", **passport):
    passport = {"key_generation": "a", "root_key_mark": "a", "nodes": ["n1"], **passport}
    return {"cluster_id": cluster, "cluster_name": name, "taken_at": format_utc(taken), "passport": passport}


def passed(at, *checks, **tried):
    return make_trial(PROOF, at, snapshot(**tried), passed=checks or [RESTORE])


def failed(at, *checks, **tried):
    return make_trial(PROOF, at, snapshot(**tried), failed=checks or [RESTORE])


STAGING = {"name": "staging", "nodes": ["s1"]}
# The trials, the snapshot in question, the time of its proof, and whether a failure stands.
TABLE = {
    "no evidence": ([], {}, 0, False),
    "the newest pass": ([passed(10), passed(20)], {}, 20, False),
    "a later failure": ([passed(10), failed(20)], {}, 0, True),
    "a later pass": ([failed(10), passed(20)], {}, 20, False),
    "the same moment": ([failed(10), passed(10)], {}, 0, True),
    "a failure without a snapshot": ([passed(10), make_trial(PROOF, 20, {}, failed=[RESTORE])], {}, 0, True),
    "a later failure of an older snapshot": ([passed(10, taken=5), failed(20)], {}, 0, True),
    "a later pass of an older snapshot": ([failed(10, taken=5), passed(20)], {}, 0, True),
    "that older snapshot itself": ([failed(10, taken=5), passed(20)], {"taken": 1}, 20, False),
    "another check fails": ([passed(10), failed(20, LOGIN)], {}, 10, False),
    "another check passes": ([failed(10), passed(20, LOGIN)], {}, 0, True),
    "lost secrets, and a pass that counts none": ([failed(10, RESTORE, COUNTS), passed(20)], {}, 0, True),
    "an accepted loss": ([failed(10, RESTORE, COUNTS), passed(20, RESTORE, COUNTS)], {}, 20, False),
    "a pass in the future": ([failed(10), passed(NOW + 3600)], {}, 0, True),
    "a rekey": ([passed(10), failed(20)], {"key_generation": "b"}, 0, False),
    "a new root key": ([passed(10)], {"root_key_mark": "b"}, 0, False),
    "unknown keys": ([passed(10, key_generation="")], {}, 0, False),
    "a rotated seal key": ([passed(10)], {"newer_key_id": "v2"}, 0, False),
    "a pass after the rotation": ([passed(10, newer_key_id="v2")], {"newer_key_id": "v2"}, 10, False),
    "another rotation": ([passed(10, newer_key_id="v2")], {"newer_key_id": "v3"}, 0, False),
    "another cluster": ([passed(10, cluster="other")], {}, 0, False),
    "a copy passes": ([failed(10), passed(20, **STAGING)], {}, 0, True),
    "a copy fails": ([passed(10), failed(20, **STAGING)], {}, 10, False),
    "new nodes": ([passed(10)], {"nodes": ["n2"]}, 0, False),
}


@pytest.mark.parametrize(("trials", "subject", "proven_at", "has_failed"), TABLE.values(), ids=TABLE)
def test_the_newest_evidence_wins(trials, subject, proven_at, has_failed):
    for order in (trials, trials[::-1]):
        standing = judge(order, snapshot(**{"taken": 100, **subject}), NOW)
        assert (standing.proven_at, bool(standing.failures)) == (proven_at, has_failed)


def test_a_snapshot_from_before_the_logins_proves_nothing():
    assert [judge([passed(10, taken=5)], snapshot(), NOW, logins_since=since).proven_at for since in (5, 6)] == [10, 0]
