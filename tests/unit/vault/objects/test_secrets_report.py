# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The screen and the page of a comparison or a restore of secrets say the same."""

from contextlib import nullcontext
from dataclasses import asdict
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.markdown import render_markdown
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import secrets_compare, single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.report import (
    build_comparison,
    build_restore,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_write_back import Outcome
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.reports import render_comparison
from lab.reports import as_words, check_both

POLICY = secrets_compare.Difference("sys/policies/acl/<app>", "policy", "missing", "deleted", "write", True)


def make_comparison(*differences, **fields):
    same = secrets_compare.Difference("secret/db", "kv2", "same")
    counts, listed = secrets_compare.summarize([same, *differences], secrets_compare.Selection(["*"]))
    return {
        "cluster": {"name": "prod"},
        "compared_at": "2026-11-24T14:10:00Z",
        "snapshot": {"name": "prod.snap", "taken_at": None, "warnings": []},
        "counts": counts,
        "differences": [one._asdict() for one in listed],
        "unrestorable": 0,
        **fields,
    }


def make_row(path, fix, result="restored", problem=""):
    return {"path": path, "result": result, "todo": str(fix), "fix": asdict(fix), "problem": problem, "copy": ""}


def test_a_comparison_without_differences_is_good():
    result = make_comparison()
    check_both(build_comparison(result), render_comparison(result), "green", ["Compared: 1 same.", "an unknown time"])


def test_a_comparison_has_its_remarks():
    remarks = [Note("transit/: Its keys were not compared."), OpenPoint("NOT FOUND: secret/gone.")]
    result = make_comparison(POLICY, remarks=[remark.to_dict() for remark in remarks])
    result["snapshot"] |= {"replay": {"recovered_to": "13:59"}}
    sentences = [POLICY.path, "MAY GRANT ACCESS", "not compared", "NOT FOUND", "until 13:59"]
    check_both(build_comparison(result), render_comparison(result), "yellow", sentences)


def test_what_no_restore_covers_is_open_unless_a_filter_has_left_it_out():
    remarks = single_secrets._list_left_out({"omitted": 3, "filtered": 2}, [POLICY])
    assert [type(remark) for remark in remarks] == [OpenPoint, OpenPoint, Note]


def test_the_page_has_the_differences_that_the_screen_only_counts():
    result = make_comparison(*(POLICY._replace(path=f"secret/n{number}") for number in range(300)))
    assert "And 200 more" in as_words(build_comparison(result))
    assert "secret/n299" in render_comparison(result)


def test_the_advice_for_30_objects_stands_once_with_each_command():
    commands = [f"vault write -f role/{number}/secret-id" for number in range(30)]
    rows = [make_row(f"role/{number}", Fix("Issue new ones:", one)) for number, one in enumerate(commands)]
    rows += [make_row(f"secret/{number}", Fix("Update pinned versions.")) for number in range(30)]
    rows += [make_row("secret/full", Fix(), "failed", "It was not written.")]
    report = build_restore({"objects": rows, "unconfirmed": ["pki/roles/web"], "untried": 2, "record_file": "r.jsonl"})
    sentences = ["60 restored, 1 failed, 1 not confirmed, 2 not tried", "Issue new ones:", "Update pinned versions."]
    check_both(report, render_page(report), "red", [*sentences, "It was not written.", "pki/roles/web"], commands)
    assert len(report.next_steps) == 2
    assert "\n".join(commands) in render_page(report)
    assert "\n    ".join(commands) in render_markdown(report)


def test_the_page_after_a_restore_has_its_result_and_the_comparison():
    command = "vault write -f role/a/secret-id"
    rows = [make_row("role/a", Fix("Issue new ones:", command))]
    restore = {"objects": rows, "unconfirmed": ["role/b"], "untried": 0, "record_file": "r.jsonl"}
    page = render_comparison(
        make_comparison(POLICY, remarks=[Note("Keys were not compared.").to_dict()], restore=restore)
    )
    sentences = ["1 restored, 1 not confirmed", "Issue new ones:", "vault_secrets_confirm_grants"]
    check_both(build_restore(restore), page, "green", sentences, [command])
    assert [text for text in ("sys/policies/acl/", "prod.snap", "Keys were not compared.") if text not in page] == []


@pytest.mark.parametrize(("product", "program"), [("Vault", "vault"), ("OpenBao", "bao")])
def test_a_command_has_the_program_of_the_live_cluster(monkeypatch, tmp_path, product, program):
    """The clusters and the write are simulated."""
    comparison = make_comparison(comparison_id="id", left=[], states=[{"name": "prod.snap"}])
    monkeypatch.setattr(single_secrets, "_load", lambda _path: (comparison, [POLICY._replace(seen="absent")]))
    outcome = Outcome("restored", todo=Fix("Issue new ones:", "vault write -f 'my vault write /secret-id'"))
    monkeypatch.setattr(single_secrets, "Writer", lambda *_sides: Mock(write=lambda _one: outcome, judge=dict))
    job = Mock(directory=tmp_path, open_sides=lambda *_arguments: nullcontext(Mock()))
    job.identify.return_value = {"cluster": comparison["cluster"], "product": product}
    (row,) = single_secrets.run_restore(job, "id", "1 prod", [POLICY.path], "", check_mode=False)["objects"]
    assert row["fix"]["command"] == f"{program} write -f 'my vault write /secret-id'"
    assert row["todo"].endswith(row["fix"]["command"])
