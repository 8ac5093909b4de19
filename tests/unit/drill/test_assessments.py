# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A part fails for what an assessment knows about it, and for nothing else."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import conclusion, steps, subjects
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan import monitoring
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.hosts import Survey
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Step
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.outcomes import (
    NO_RULE,
    UNWATCHED,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Lock,
    NoSnapshot,
    Unknown,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.forecast import Forecast
from unit.drill.samples import running, settings
from unit.vault.assessment.test_agents import KIT, hosts, raft
from unit.vault.assessment.test_assessment import CLUSTER, NOW, STORE

WITH_PROGRAM = replace(STORE, kit=KIT._replace(nodes=[], files=["f" * 64]))


def judge_vault(**outcome):
    part = running("vault", parts=["vault"])
    steps.run(part, Step(Code.ASSESS), outcome)
    subjects.record_verdicts(part)
    return part


@pytest.mark.parametrize(
    ("facts", "failures"),
    [
        ({}, []),
        ({"stores": [replace(STORE, lock=Lock())]}, []),
        ({"stores": [replace(WITH_PROGRAM, files=["f" * 64])]}, []),
        ({"stores": [WITH_PROGRAM]}, ["server_file_lost"]),
        (
            {"stores": [replace(WITH_PROGRAM, files=["f" * 64]), replace(WITH_PROGRAM, label="s3://second")]},
            ["server_file_lost"],
        ),
        ({"stores": [replace(STORE, forecast=Forecast(["It grows without limit."], 0))]}, ["bucket_at_risk"]),
        ({"stores": [replace(STORE, forecast=Forecast([], 0, "The rules are unreadable."))]}, []),
        ({"stores": [STORE, replace(STORE, label="s3://second", snapshot=Unknown("It is down."))]}, []),
        (
            {"stores": [STORE, replace(STORE, label="s3://second", snapshot=Unknown("403", is_key_refused=True))]},
            ["key_refused"],
        ),
        ({"stores": [replace(STORE, lock=Lock(versions=Unknown("Denied.", "s3:GetObjectVersion")))]}, ["key_refused"]),
        ({"stores": [replace(STORE, lock=Lock(versions=Unknown("It is down.")))]}, []),
        ({"stores": [replace(STORE, snapshot=NoSnapshot("It is empty."))]}, ["cluster_lost"]),
        ({"hosts": hosts(b={"timer_problem": "stopped"})}, ["timer_disabled"]),
        ({"hosts": hosts(b={"access_problem": "It cannot use the bucket."})}, ["agent_failing"]),
    ],
)
def test_the_part_vault(facts, failures):
    estate = Estate(replace(CLUSTER, voters=raft()), [STORE], NOW, hosts=hosts())
    part = judge_vault(assessment=conclude(replace(estate, **facts)))
    assert list(part.progress.failures) == failures
    assert ("failure_reason" in part.result) == bool(failures)


def test_an_incomplete_kit_fails_also_without_an_assessment():
    part = judge_vault(assessment=None, problem="No cluster.", kit={"result": "failed", "detail": "It lacks a file."})
    assert part.progress.failures == {"kit": "It lacks a file."}
    assert "No cluster." in part.result["deviations"][0]


@pytest.mark.parametrize(
    ("row", "verdict", "alertmanagers", "failed_part"),
    [
        ("vault_sealed", "nobody", 1, "alerting"),
        ("vault_sealed", "late", 1, ""),
        ("vault_sealed", "muted at night", 1, "alerting"),
        ("vault_sealed", "unknown", 1, ""),
        ("prometheus_down", "nobody", 1, "monitoring"),
        ("alertmanager_down", "nobody", 2, "alerting"),
        ("alertmanager_down", "nobody", 1, ""),
    ],
)
@pytest.mark.parametrize("name", ["alerting", "monitoring"])
def test_the_parts_of_the_monitoring(name, row, verdict, alertmanagers, failed_part):
    cases = [{"verdict": verdict, "reason": "a silence covers it", "fix": "", "objective_seconds": 120}]
    cases[0]["seconds"] = {"late": 400, "muted at night": 8 * 3600}.get(verdict)
    rows = [{"id": row, "title": "It fails", "is_found": True, "cases": cases}]
    survey = Survey(forecast={"rows": rows, "alertmanagers": ["am"] * alertmanagers})
    part = running(name, estate={"monitoring_rows": monitoring.list_rows(survey)})
    subjects.judge_from_search(part)
    assert list(part.progress.failures) == [row] * (name == failed_part)


DROPPED = "PrometheusDown fires, but Prometheus drops it"


@pytest.mark.parametrize(
    ("reasons", "is_lost"),
    [([DROPPED], True), ([UNWATCHED, DROPPED], True), ([UNWATCHED, UNWATCHED], False), ([NO_RULE], False)],
)
def test_the_loss_of_a_peer_fails_alerting_only_if_its_alert_fires_and_pages_nobody(reasons, is_lost):
    cases = [{"verdict": "nobody", "reason": reason, "fix": ""} for reason in reasons]
    rows = [{"id": "prometheus_down", "title": "It fails", "is_found": True, "cases": cases}]
    estate = {"monitoring_rows": monitoring.list_rows(Survey(forecast={"rows": rows, "monitors": [{}, {}]}))}
    alerting, watching = running("alerting", estate=estate), running("monitoring", estate=estate)
    subjects.judge_from_search(alerting)
    subjects.judge_from_search(watching)
    assert [DROPPED in reason for reason in alerting.progress.failures.values()] == [True] * is_lost
    assert reasons[0] in watching.progress.failures["prometheus_down"]


@pytest.mark.parametrize(
    ("mode", "verdict", "delivery", "start"),
    [
        ("drill", "passed", "accepted", "accepted, "),
        ("drill", "passed", "delivered", "passed"),
        ("rehearsal", "passed", None, "prerequisites checked: "),
        ("rehearsal", "failed", None, "failed: "),
    ],
)
def test_the_screen_says_no_more_than_the_page(mode, verdict, delivery, start):
    part = {"verdict": verdict, "title": "Alerts reach the receiver", "measurements": {"delivery": delivery}}
    record = {"mode": mode, "verdict": "passed", "sha256": "", "parts": [{"name": "alerting", **part}]}
    results = {"record": {"record": record, "record_file": "r"}, "signatures": {}, "report": {}}
    summary = conclusion.conclude(settings(mode=mode), results, [], check_mode=False).summary
    assert next(line for line in summary if part["title"] in line).startswith(start)
