# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lose a site, fail over and fail back, on OpenBao with one host in each site. `make ci` runs this file."""

import time

import pytest
from lab.failover import (
    TIMEOUT,
    assert_reports_returned,
    assert_switched,
    bring_up_to_date,
    deployed_sites,
    list_lost,
    read_loss,
    switch,
)


@pytest.fixture
def sites():
    with deployed_sites("openbao", auto_unseal=True, size=1) as sites:
        yield sites


def test_a_lost_site_is_fenced_and_the_failback_reports_its_return(sites, tmp_path):
    (a,), (b,) = sites.names.values()
    with sites.writer() as writer:
        writer.wait_accepted([a])
        copied_at = time.monotonic()
        bring_up_to_date(sites)
        sites.network.power_off("a")
        failover = switch(sites, "b", tmp_path / "failover", vault_failover_lost=[a]).run(timeout=TIMEOUT)
        assert_switched(failover, "b", planned=False)
        assert failover.record["failover"]["missing_entries"] is None
        assert read_loss(failover).startswith("unknown")
        writer.wait_accepted([b])

        # Site A returns with its data, and leads a cluster of its own.
        booted_at = time.monotonic()
        sites.network.boot("a")
        sites.wait_leader("a")
        writer.wait_accepted([a])
        writer.wait_accepted([b])
        stray = writer.list_accepted([a], booted_at)
        assert sites.read_peers(sites.wait_leader("b")) == {b: True}
        assert not sites.network.can_connect(a, b)

        failback = switch(sites, "a", tmp_path / "failover").run(timeout=TIMEOUT)
        assert_switched(failback, "a", planned=True)
        writer.wait_accepted([a])

    lost = list_lost(sites, writer, "a")
    assert [write for write in lost if write.acknowledged < copied_at or write.host == b] == []
    assert set(stray) <= set(lost)
    assert_reports_returned(sites, failback, [a])
    assert sites.read_peers(sites.wait_leader("a")) == {a: True, b: False}
    assert sites.network.can_connect(a, b)
