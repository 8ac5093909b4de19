# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The timeline as tables. A snapshot's name has its chain and its Raft index."""

from __future__ import annotations

from math import inf

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import timeline
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.timeline import (
    Base,
    Chain,
    KeyChange,
    Reach,
    Role,
    Snapshot,
    Span,
    Start,
    Timeline,
)

DAY = 86400


def snapshot(name, time, **facts):
    return Snapshot(name, f"{name}.", int(name[1:]), time, **facts)


def chain(*snapshots, owner="prod"):
    began_at = snapshots[0].taken_at
    return Chain(
        began_at, f"{began_at:09}", owner, [Base(one.raft_index, one.taken_at, one.sha256) for one in snapshots]
    )


A10, A20, B15 = snapshot("a10", 1000), snapshot("a20", 2000), snapshot("b15", 3000, is_flagged=True)
A = chain(A10, A20)


@pytest.mark.parametrize(
    ("chains", "until", "expected"),
    [
        pytest.param([A], inf, ["a20"], id="latest"),
        pytest.param([A], 2030, ["a10", "a20"], id="the backup may have been delayed"),
        pytest.param([chain(A10)], inf, ["a10"], id="no chain names the chosen snapshot"),
        pytest.param([A, chain(B15)], 2900, ["a20"], id="before a restore"),
        pytest.param([A, chain(B15)], 3100, ["a20", "b15"], id="after a restore"),
    ],
)
def test_starts(chains, until, expected):
    assert [start.snapshot.name for start in Timeline(chains, 9000).list_starts(A20, [B15, A10], until)] == expected


@pytest.mark.parametrize(
    ("earlier", "expected"),
    [
        pytest.param(Reach(18, 2030), [0], id="the chosen snapshot has later entries"),
        pytest.param(Reach(20, 2030), [1, 0], id="both give the same"),
        pytest.param(Reach(18, 2010), [1, 0], id="the earlier log ends too soon to tell"),
    ],
)
def test_the_index_decides_between_replays(earlier, expected):
    replays = [(Start(A10, A, Role.EARLIER), earlier), (Start(A20, A, Role.CHOSEN), Reach(20, 2030))]
    assert timeline.rank_replays(replays, 2030) == expected


@pytest.mark.parametrize(
    ("last", "later", "lost", "expected"),
    [
        pytest.param(Span(15, 30, 4000), [], 0, [(1000, 4000)], id="whole"),
        pytest.param(Span(17, 30, 4000), [], 0, [(1000, 1500), (2000, 4000)], id="gap"),
        pytest.param(Span(15, 30, 4000), [], 10, [(2000, 4000)], id="deleted base"),
        pytest.param(Span(15, 30, DAY), [], 0, [(1000, 1500)], id="dated tomorrow"),
        pytest.param(Span(15, 30, 4000), [chain(B15)], 0, [(1000, 1500)], id="dated after the next chain"),
        pytest.param(Span(15, 30, 4000), [chain(B15, owner="staging")], 0, [(1000, 4000)], id="beside a copy"),
    ],
)
def test_periods(last, later, lost, expected):
    spans = [Span(10, 15, 1500), last]
    periods = Timeline([A, *later], 9000).list_periods(A, spans, lambda base: base.raft_index != lost)
    assert [(period.start, period.end) for period in periods] == expected


@pytest.mark.parametrize(
    ("since", "lost", "needed", "cut"),
    [(500, 0, [10, 30], None), (2500, 0, [20, 30], 20), (2500, 20, [10, 30], 10), (DAY + 50, 0, [40], 40)],
)
def test_both_retentions_keep_the_oldest_base(since, lost, needed, cut):
    long = chain(A10, A20, snapshot("a30", DAY + 1), snapshot("a40", DAY + 2))
    line, arguments = Timeline([long], 2 * DAY), (long, since, lambda base: base.raft_index != lost)
    assert [base.raft_index for base in line.list_needed(*arguments)] == needed
    assert getattr(line.find_cut(*arguments), "raft_index", None) == cut


@pytest.mark.parametrize(
    ("reach", "has_log", "expected"),
    [
        pytest.param(Reach(20, 2000), False, B15, id="lower index"),
        pytest.param(Reach(10, 1000), False, None, id="only a loss of keys"),
        pytest.param(Reach(12, 2500), True, B15, id="the log ends before it"),
        pytest.param(Reach(18, 3100), True, None, id="the log passes it"),
    ],
)
def test_branches(reach, has_log, expected):
    assert timeline.find_unreached([B15], reach, 3100, has_log=has_log) == expected


@pytest.mark.parametrize(("opened", "index"), [(0, 11), (1, 14), (2, 20)])
def test_keys(opened, index):
    changes = [KeyChange(Reach(11, 1), b"a", b""), KeyChange(Reach(14, 2), b"b", b"")]
    assert timeline.limit_by_keys(Reach(20, 3), changes, lambda made: len(made) <= opened).raft_index == index


@pytest.mark.parametrize(("added", "expected"), [([], None), (["1.9.0", "1.10.0"], "1.10.0")])
def test_versions(added, expected):
    before = ["1.8.0", "2.0.0"]
    assert timeline.find_upgrade(before, before + added) == expected
