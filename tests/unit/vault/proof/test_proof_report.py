# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The screen and the page of a proof say the same."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.checks import TITLES, Check
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.content import Tally
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.report import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.upgrade import Server, Upgrade
from lab.reports import check_both

NOTE = "A newer snapshot was <rejected>."


def make_record(upgrade=None, **checks):
    checks = dict.fromkeys(TITLES, Check("proven", "It has worked.")) | checks
    return {
        "proven_at": "2026-11-24T14:00:00Z",
        "cluster": "prod",
        "snapshot": "s3://backups/prod.snap",
        "checks": [{"id": name, "title": TITLES[name], **check._asdict()} for name, check in checks.items()],
        "upgrade": upgrade and upgrade.to_dict(),
        "notes": [NOTE],
    }


@pytest.mark.parametrize(("result", "color"), [("proven", "green"), ("not tested", "yellow"), ("failed", "red")])
def test_the_worst_check_decides_in_a_record_without_playbooks(result, color):
    record = make_record(key_shares=Check(result, "The reason."))
    for check in record["checks"]:
        del check["fixed_by"]
    report = build_report(record)
    check_both(report, render_page(report), color, [NOTE, "The reason."])
    assert judge(report).is_success is (result == "proven")


def test_a_tampered_store_is_an_open_point():
    outcome = judge(build_report({**make_record(), "tampering": "It was deleted."}))
    assert [point.text for point in outcome.open_points] == ["It was deleted."]


@pytest.mark.parametrize(("field", "color"), [("limits", "green"), ("gaps", "yellow"), ("breaks", "red")])
def test_the_upgrade_counts_for_the_headline(field, color):
    upgrade = Upgrade(Server("OpenBao", "2.6"), Server("OpenBao", "2.7"), tallies=[Tally("policies", 3, ["app"])])
    getattr(upgrade, field).append("A finding.")
    report = build_report(make_record(upgrade))
    sentences = ["From OpenBao 2.6 to OpenBao 2.7", "A finding.", "1 broken", upgrade.way_back]
    check_both(report, render_page(report), color, sentences)


def test_the_playbook_that_fixes_two_checks_stands_once():
    failed = Check("failed", "It is outdated.", "protect_vault")
    report = build_report(make_record(login=failed, escrow=failed))
    check_both(report, render_page(report), "red", commands=["ansible-playbook custodes.security_dr.protect_vault"])


def test_no_title_assumes_a_kit():
    assert [row.title for row in build_report(make_record()).rows if "kit" in row.title] == []


def test_the_escrow_can_prove_the_restore_for_an_operator_without_the_kms():
    untested = Check("not tested", "It needs the seal.")
    assert judge(build_report(make_record(restore=untested))).is_success
    assert judge(build_report(make_record(restore=untested, escrow=untested))).failure


def test_a_rejected_newer_snapshot_is_an_open_point():
    [point] = judge(build_report(make_record() | {"rejected": ["newest.snap"]})).open_points
    assert "newest.snap" in point.text
