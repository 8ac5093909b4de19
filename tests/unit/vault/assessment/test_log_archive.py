# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The seconds at risk with a log archive in a directory. The entries and the clock are simulated."""

from dataclasses import replace
from datetime import datetime, timezone
from hashlib import sha256

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Log, Unknown
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.log_status import (
    MAX_SILENCE,
    observe_log,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member, Proof
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import Entry
from lab.stores import open_store
from unit.vault.assessment.test_assessment import DAY, ESCROW, ESCROWED, NOW, SNAPSHOT, assess, row, store
from unit.vault.assessment.test_stores import own

HEALTHY = Log(10, 3, NOW)


class Shipped:
    """An archive that ends with the index 101."""

    def __init__(self, directory, age):
        self.now, self.options = NOW, {"type": "filesystem", "path": str(directory), "log_key": "12" * 32}
        file = own(directory, 9900)
        base = Member(file.name, sha256(file.read_bytes()).hexdigest(), 100, NOW - 9900)
        self.chain = open_archive(open_store(self.options)).begin(base, 1, 10)
        self.chain.record_proof(Proof(NOW - 600, 100, "2.7.0"))
        self.ship(NOW - age)

    def ship(self, time):
        self.chain.append([Entry(self.chain.index + 1, 1, 0, b"data", b"", time)], time)

    def observe(self, index=101, ships_at=None):
        def sleep(seconds):
            self.now += seconds
            if self.now == ships_at:
                self.ship(self.now - 1)

        opened = open_store(self.options)
        # No replay would accept these entries, so the snapshot counts as too large for one.
        found = preview([opened], candidates=3, now=datetime.fromtimestamp(NOW, timezone.utc), max_bytes=0)
        return observe_log(opened, found, index, lambda: self.now, sleep)


def judge(log, rpo=None):
    facts = {"stores": store(log=log), "rpo": rpo}
    lost = row("cluster_lost", **facts)
    findings = [one["id"] for one in assess(**facts)["findings"] if one["id"].startswith("log_") and one["checked"]]
    return lost["verdict"], lost["seconds_at_risk"], *findings


@pytest.mark.parametrize(
    ("age", "cluster", "expected"),
    [
        pytest.param(4, {"index": 900}, ("survives", 4), id="busy"),
        pytest.param(50, {}, ("survives", 0), id="idle"),
        pytest.param(50, {"index": 102, "ships_at": NOW + 5}, ("survives", 1), id="first write after an idle time"),
        pytest.param(50, {"index": 102}, ("fails", 60, "log_lagging"), id="lagging"),
        pytest.param(MAX_SILENCE + 1, {}, ("survives", 0, "log_lagging"), id="idle with a dead service"),
        pytest.param(50, {"index": 90}, ("fails", 60, "log_lagging"), id="restored to a lower index"),
        pytest.param(50, {"index": 0}, ("unknown", None), id="no index"),
    ],
)
def test_the_archive_is_compared_with_the_cluster(tmp_path, age, cluster, expected):
    assert judge(Shipped(tmp_path, age).observe(**cluster)) == expected


def test_an_archive_that_was_turned_off_is_no_finding(tmp_path):
    shipped = Shipped(tmp_path, 5000)
    own(tmp_path, 600)
    assert judge(shipped.observe()) == ("survives", 600)


def test_a_damaged_segment_counts_although_the_newest_one_is_recent(tmp_path):
    shipped = Shipped(tmp_path, 80)
    shipped.ship(NOW - 40)
    shipped.ship(NOW - 1)
    next(tmp_path.rglob("*-entries-101.*")).write_bytes(b"damaged")
    assert judge(shipped.observe()) == ("fails", 80, "log_untrusted")


def test_an_untrusted_archive_leaves_the_snapshot(tmp_path):
    shipped = Shipped(tmp_path, 1)
    shipped.chain.end_trust("A key differs.", NOW)
    assert judge(shipped.observe()) == ("fails", 600, "log_untrusted")
    assert judge(shipped.observe(), rpo=1800) == ("survives", 600, "log_untrusted")


def test_only_new_entries_need_a_new_proof(tmp_path):
    shipped = Shipped(tmp_path, 1)
    shipped.chain.record_proof(Proof(NOW - 500, 101, "2.7.0"))
    assert shipped.observe().proven_at == NOW
    shipped.ship(NOW)
    assert shipped.observe().proven_at == NOW - 500


def test_without_the_key_the_archive_is_only_a_claim(tmp_path):
    shipped = Shipped(tmp_path, 1)
    del shipped.options["log_key"]
    assert judge(shipped.observe()) == ("unknown", None)


@pytest.mark.parametrize(
    ("log", "rpo", "expected"),
    [
        (None, 10, ("fails", 600, "log_lagging")),
        (Unknown("Denied."), 10, ("unknown", None)),
        (Unknown("Denied."), None, ("survives", 600)),
        (replace(HEALTHY, proven_at=NOW - 2 * DAY), 10, ("unknown", None, "log_unproven")),
        (HEALTHY, 5, ("fails", 3)),
    ],
)
def test_only_a_proven_archive_meets_an_objective_of_seconds(log, rpo, expected):
    assert judge(log, rpo) == expected


def test_a_fix_keeps_the_archive_on():
    assert "vault_rpo=10s" in row("cluster_lost", stores=store(log=HEALTHY))["fix"]


def test_an_escrow_snapshot_opens_the_archive_too():
    escrow = replace(ESCROW, snapshot=replace(ESCROWED, opened=(SNAPSHOT.name, SNAPSHOT.taken_at)))
    assert row("seal_key_lost", stores=[*store(log=HEALTHY), escrow])["seconds_at_risk"] == 3
