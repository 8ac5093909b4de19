# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's assessments keep the fields that releases wrote, and a saved proof gives its report.

The samples are from protect_vault with a real OpenBao, and from assess_monitoring with a real Prometheus and
Alertmanager. The path of the inventory was replaced. a6cb43ae ran assess_vault and prove_vault in the kit, and its
paths were replaced. So were those of 7d3df535, which ran only assess_vault. Today's facts are simulated.
"""

import json
from unittest.mock import MagicMock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import job
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.outcomes import (
    UNKNOWN,
    Outcome,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.forms import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import report as proof_report
from lab.reports import as_words
from tools.checkout import ROOT
from unit.vault.assessment.test_assessment import DAY, assess, issuer_until

RELEASED = ROOT / "tests/released"
each_commit = pytest.mark.parametrize("commit", ["32a75d5d", "a6cb43ae"])
each_commit_of_vault = pytest.mark.parametrize("commit", ["32a75d5d", "a6cb43ae", "7d3df535"])


def load(commit, name):
    return json.loads((RELEASED / commit / name).read_text())


def list_fields(value, prefix=""):
    """Return the path of each key, such as rows.cases.verdict."""
    fields = set()
    if isinstance(value, list):
        for item in value:
            fields |= list_fields(item, prefix)
    elif isinstance(value, dict):
        for key, item in value.items():
            fields |= {prefix + key, *list_fields(item, f"{prefix}{key}.")}
    return fields


@each_commit_of_vault
def test_the_assessment_of_vault_keeps_its_fields_and_disasters(commit):
    old, new = load(commit, "vault-assessment.json"), assess(pki=issuer_until(DAY))
    assert list_fields(old) <= list_fields(new)
    assert {one["id"] for one in old["disasters"]} <= {one["id"] for one in new["disasters"]}


@each_commit_of_vault
def test_a_saved_assessment_of_vault_gives_a_whole_report(commit):
    old = load(commit, "vault-assessment.json")
    shown = as_words(report.build_report(old))
    texts = [one[field] for one in old["disasters"] for field in ("title", "why")]
    texts += [one["message"] for one in old["findings"]]
    assert [text for text in texts if text not in shown] == []


@each_commit
def test_the_assessment_of_the_monitoring_keeps_its_fields_and_rows(monkeypatch, commit):
    judge = MagicMock(decide=lambda _failure: Outcome(UNKNOWN, "simulated"))
    monkeypatch.setattr(job, "read_clock", lambda _api: 0)
    monkeypatch.setattr(job, "_list_failures", lambda *_arguments: [Failure("target")])
    monkeypatch.setattr(job, "Judge", lambda *_arguments: judge)
    old, new = load(commit, "monitoring-assessment.json.txt"), job.assess(MagicMock(), "promtool")
    assert list_fields(old) <= list_fields(new)
    assert {row["id"] for row in old["rows"]} <= {row["id"] for row in new["rows"]}


def test_a_saved_proof_gives_a_whole_report():
    old = load("a6cb43ae", "vault-proof.json")
    shown = as_words(proof_report.build_report(old))
    texts = [check[field] for check in old["checks"] for field in ("title", "detail")]
    assert len(texts) == 10
    assert [text for text in (*texts, *old["notes"], old["snapshot"], old["proven_at"]) if text not in shown] == []
