# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the order of a drill's steps, their verdicts with simulated modules, and the conclusion."""

from __future__ import annotations

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.conclusion import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.record import Drill
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code, Progress, Step, decide
from unit.drill.samples import NOW, ROLE, running, settings

DRY, ENDED = {"dry_run": True}, {"ended": True}
INJECT = "ROLL_BACK_EARLIER INJECT"
WITHOUT_CA = "CHECK_ENDPOINTS RENEW_WITHOUT_CA CHECK_ENDPOINTS"
CERT_MANAGER = {"certificates_renew": {"certificate": {"namespace": "app", "name": "web"}}}
ABSENT = {"arrived": False, "problem": ""}


@pytest.mark.parametrize(
    ("part", "progress", "changes", "codes"),
    [
        ("logs", {}, {"logs_hosts": ["a"]}, f"{INJECT} LOG_LINE HOLD_FAULT CHECK_OUTAGE ROLL_BACK AWAIT_BACKLOG"),
        ("vault", {}, {}, "CHECK_ISOLATION LOCK PLAN INITIALIZE RESTORE VERIFY ASSESS"),
        (
            "vault",
            {"has_leftovers": True},
            {},
            "CHECK_ISOLATION LOCK WIPE_EARLIER PLAN INITIALIZE RESTORE VERIFY ASSESS",
        ),
        ("vault", DRY | {"has_leftovers": True}, {}, "CHECK_ISOLATION PLAN ASSESS"),
        ("vault", ENDED, {}, ""),
        ("vault", ENDED | {"done": {"CHECK_ISOLATION": 1}}, {}, "DELETE_SNAPSHOTS UNLOCK"),
        ("vault", ENDED | {"done": {"CHECK_ISOLATION": 1, "PLAN": 2}}, {}, "DELETE_SNAPSHOTS WIPE UNLOCK"),
        ("logs", DRY, {}, "CHECK_FAULT LOG_LINE LOG_LINE HOLD_FAULT"),
        ("logs", ENDED, {}, "ENSURE_ROLLED_BACK"),
        ("logs", DRY | ENDED, {}, ""),
        ("logs", {"skipped": True}, {}, ""),
        ("logs", {"skipped": True} | ENDED, {}, ""),
        (
            "certificates",
            {},
            {},
            f"CHECK_RENEWAL {INJECT} {WITHOUT_CA} ROLL_BACK RENEW AWAIT_FILES AWAIT_CERTIFICATE CHECK_RELOADS",
        ),
        ("certificates", DRY, {}, "CHECK_RENEWAL CHECK_FAULT CHECK_ENDPOINTS"),
        ("certificates", DRY, CERT_MANAGER, "CHECK_CERT_MANAGER CHECK_FAULT CHECK_ENDPOINTS"),
        ("alerting", {}, {}, "CHECK_RECEIVER SEND_ALERT AWAIT_TEST_ALERT"),
        (
            "alerting",
            {},
            {"alerting_acknowledged": True},
            "CHECK_RECEIVER SEND_ALERT AWAIT_TEST_ALERT AWAIT_ACKNOWLEDGEMENT",
        ),
        ("alerting", ENDED, {}, "RESOLVE_ALERT"),
        (
            "host_detection",
            {},
            {},
            f"CHECK_RECEIVER CHECK_SCANNER {INJECT} START_MINER SCAN AWAIT_SCAN AWAIT_MINER_ALERT",
        ),
        ("host_detection", DRY, {}, "CHECK_RECEIVER CHECK_SCANNER CHECK_FAULT"),
        ("host_detection", ENDED, {}, "ENSURE_ROLLED_BACK"),
        ("host_detection", ENDED | {"miners": {"app-2": {}}}, {}, "ENSURE_ROLLED_BACK REMOVE_MINER SCAN_AGAIN"),
        ("failover", {}, {}, "CHECK_SITES FAIL_OVER"),
        ("failover", DRY, {}, "CHECK_SITES PLAN_FAILOVER"),
        ("failover", ENDED, {}, ""),
        ("failover", ENDED | {"done": {"CHECK_SITES": 1}}, {}, "FINISH_FAILOVER FAIL_BACK"),
        ("failover", DRY | ENDED | {"done": {"CHECK_SITES": 1}}, {}, ""),
        ("monitoring", {}, {}, f"CHECK_RECEIVER CHECK_NO_EARLIER_ALERT {INJECT} AWAIT_PROMETHEUS_ALERT"),
    ],
)
def test_order_of_the_steps(part, progress, changes, codes):
    decided = decide(part, settings(**changes), Progress(**{"drill_id": "1", "dry_run": False, **progress}))
    assert [step.code.name for step in decided] == codes.split()
    assert all((ROLE / f"tasks/{step.tasks}.yml").exists() for step in decided)


@pytest.mark.parametrize(("name", "wait"), [("logs", 0), ("alerting", 180)])
def test_only_a_part_after_a_fault_waits_for_alerts_to_resolve(name, wait):
    part = running(name, lambda *_call: {"alerts": [{"labels": {"alertname": "Down"}}]})
    steps.observe(part)
    assert (part.calls[0][1]["wait"], part.progress.skipped) == (wait, True)


@pytest.mark.parametrize(
    "answer", [{"alerts": [{"labels": {"alertname": "Down"}}]}, {"msg": "refused"}, {"alerts": []}]
)
@pytest.mark.parametrize("parts", [["vault"], ["alerting"], ["vault", "logs"]])
def test_a_rehearsal_continues_and_fails_if_the_drill_aborts(parts, answer, tmp_path):
    drill = running(parts[0], lambda *_call: answer, parts=parts)
    rehearsal = running(parts[0], lambda *_call: answer, DRY, parts=parts, mode="rehearsal", window={})
    steps.observe(drill)
    steps.observe(rehearsal)
    assert (rehearsal.calls, rehearsal.progress.skipped) == (drill.calls, False)
    outcome = judge_rehearsal(rehearsal, tmp_path)
    assert outcome.is_success is not drill.progress.skipped
    assert [drill.result["skip_reason"] in point.text for point in outcome.open_points] == [
        True
    ] * drill.progress.skipped


def test_a_rehearsal_names_an_alert_that_only_the_host_of_the_fault_sees(tmp_path):
    part = running("logs", progress=DRY, mode="rehearsal", alertmanagers=[])
    steps.observe(part)
    steps.run(part, Step(Code.CHECK_FAULT, state="injected"), {"fault": None, "would_stop": "Down fires"})
    assert "Down fires" in judge_rehearsal(part, tmp_path).explain()


def judge_rehearsal(part, directory):
    drill, now = Drill(directory / "records"), datetime.fromtimestamp(NOW, timezone.utc)
    drill.start({"mode": "rehearsal", "scope": [part.name], "operator": "ada"}, [], now)
    drill.start_part(part.name, "Title", {"description": "", "maximum": 1, "unit": "s"}, now)
    drill.finish_part(part.name, part.result, now)
    written = drill.finish(None, now)
    outcome = conclude(
        part.settings, {"record": written, "report": {}, "signatures": {}, "summaries": {}}, [], False
    ).outcome
    assert (written["record"]["verdict"] == "passed") == outcome.is_success
    return outcome


@pytest.mark.parametrize(
    ("name", "step", "outcome", "answer", "named"),
    [
        ("logs", Step(Code.INJECT, state="injected"), {"msg": "No effect."}, {}, "No effect"),
        ("logs", Step(Code.ROLL_BACK), {"fault": None, "stop_reason": "X fires"}, {}, "X fires"),
        ("logs", Step(Code.LOG_LINE, host="app-1"), {}, {"failed": True, "msg": "No route."}, "No route"),
        ("certificates", Step(Code.RENEW_WITHOUT_CA, host="web"), {"rc": 0}, {}, "renewal succeeded"),
        ("certificates", Step(Code.RENEW_WITHOUT_CA, host="web"), {"unreachable": True}, {}, "unreachable"),
        (
            "certificates",
            Step(Code.CHECK_RENEWAL, host="web"),
            {},
            {"answer": {"has_program": False}},
            "not executable on web",
        ),
        ("certificates", Step(Code.RENEW, host="web"), {"rc": 3, "stderr": "denied"}, {}, "3: denied"),
        ("alerting", Step(Code.CHECK_RECEIVER), {}, {**ABSENT, "problem": "HTTP 401"}, "HTTP 401"),
        ("alerting", Step(Code.AWAIT_TEST_ALERT), {}, ABSENT, "did not arrive"),
        ("alerting", Step(Code.AWAIT_ACKNOWLEDGEMENT), {}, ABSENT, "acknowledged"),
        ("host_detection", Step(Code.START_MINER), {}, {"failed": True, "msg": "noexec"}, "noexec"),
        ("host_detection", Step(Code.SCAN), {"msg": "No such file"}, {}, "No such file"),
        ("monitoring", Step(Code.CHECK_NO_EARLIER_ALERT), {}, {"alerts": [{}]}, "already firing"),
        ("monitoring", Step(Code.CHECK_NO_EARLIER_ALERT), {}, {**ABSENT, "alerts": [], "problem": "429"}, "429"),
        ("monitoring", Step(Code.AWAIT_PROMETHEUS_ALERT), {}, {"alerts": []}, "no Alertmanager has"),
    ],
)
def test_step_fails(name, step, outcome, answer, named):
    part = running(name, lambda *_call: answer, alerting_labels={})
    with pytest.raises(DrillError, match=named):
        steps.run(part, step, outcome)
    assert part.progress.done == {}


def test_cleanup_records_a_stop_and_continues():
    part = running("logs")
    steps.run(part, Step(Code.ENSURE_ROLLED_BACK), {"fault": None, "stop_reason": "X fires"})
    assert part.result["stop_reason"] == "X fires"


INJECTED = {"description": "stop ca", "rolled_back_at": None, "rolled_back_by": None}
FAILED_PART = {"name": "certificates", "title": "", "verdict": "failed", "measured": None}


def inject_certificates_fault():
    part = running("certificates")
    steps.run(part, Step(Code.INJECT, state="injected"), {"fault": INJECTED})
    return part


@pytest.mark.parametrize(
    "task", [{"msg": "Sealed.", "rollback_failed": True}, {"msg": "No route", "unreachable": True}]
)
def test_no_renewal_follows_a_failed_rollback(task):
    with pytest.raises(DrillError, match=task["msg"]):
        steps.run(inject_certificates_fault(), Step(Code.ROLL_BACK, state="rolled_back"), task)


@pytest.mark.parametrize("report", [{}, {"msg": "Disk full."}])
def test_a_failed_rollback_aborts_the_drill_and_is_reported_first(report):
    part = inject_certificates_fault()
    part.record({"failure_reason": "No renewal."})
    steps.run(part, Step(Code.ENSURE_ROLLED_BACK, state="rolled_back"), {"msg": "Sealed.", "rollback_failed": True})
    assert part.result["failure_reason"] == "Sealed. No renewal."
    judged = judge(FAILED_PART, part.result, stop_on_failure=False)
    record = {"mode": "drill", "verdict": "failed", "sha256": "", "abort_reason": judged["abort_reason"]}
    record["parts"] = [{**FAILED_PART, "name": "logs"}, FAILED_PART]
    outcome = {"record": {"record": record, "record_file": ""}, "signatures": {}, "report": report}
    outcome["summaries"] = {"logs": "Too slow.", "certificates": judged["summary"]}
    assert conclude(part.settings, outcome, [], False).outcome.failure.split(".")[0].endswith("Sealed")


def test_the_drill_continues_if_the_cleanup_completes_the_rollback():
    part = inject_certificates_fault()
    with pytest.raises(DrillError):
        steps.run(part, Step(Code.ROLL_BACK, state="rolled_back"), {"msg": "Slow.", "rollback_failed": True})
    done = {"fault": {**INJECTED, "rolled_back_at": "now", "rolled_back_by": "drill"}}
    steps.run(part, Step(Code.ENSURE_ROLLED_BACK, state="rolled_back"), done)
    assert part.result["failure_reason"] == "Slow."
    assert judge(FAILED_PART, part.result, stop_on_failure=False)["abort_reason"] == ""


def test_failed_command_does_not_show_its_secret():
    part = running("certificates", certificates_renew={"host": "web", "command": ["renew", "--password=hunter2222"]})
    with pytest.raises(DrillError) as error:
        steps.run(part, Step(Code.RENEW, host="web"), {"rc": 1, "stderr": "hunter2222 is wrong"})
    assert "hunter2222" not in str(error.value)


@pytest.mark.parametrize(
    ("answer", "named"),
    [
        ({"failed": True, "certificates": [{"issuance_failed": True, "problem": "timeout"}]}, None),
        ({"failed": True, "msg": "Forbidden"}, "Forbidden"),
        ({"certificates": [{"issuance_failed": False}]}, "app/web"),
    ],
)
def test_only_a_failed_issuance_shows_that_the_ca_is_down(answer, named):
    part = running("certificates", lambda *_call: answer, **CERT_MANAGER)
    step = Step(Code.RENEW_WITHOUT_CA, subject="app/web")
    if named:
        with pytest.raises(DrillError, match=named):
            steps.run(part, step, {})
    else:
        steps.run(part, step, {})
        assert part.progress.failed_renewals == {"app/web": {"problem": "timeout"}}


@pytest.mark.parametrize(
    ("fingerprint", "not_before", "is_valid", "renewed"),
    [
        ("b", "2027-01-15T07:59:30+00:00", True, True),
        ("a", "2027-01-15T07:59:30+00:00", True, False),
        ("b", "2027-01-14T08:00:00+00:00", True, False),
        ("b", "2027-01-15T07:59:30+00:00", False, False),
    ],
)
def test_only_a_certificate_issued_now_counts(fingerprint, not_before, is_valid, renewed):
    served = {"fingerprint_sha256": fingerprint, "not_before": not_before, "serial": "1", "issuer": "CA"}
    served.update(name="web:443", valid=is_valid, reason="", anchor={"fingerprint_sha256": "r"})
    state = {"done": {"ROLL_BACK": NOW - 9}, "renewal_started_at": NOW - 3}
    state.update(certificates={"web:443": "a"}, failed_renewals={"web": {"rc": 1}})
    part = running("certificates", lambda *_call: {"certificates": [served], "problems": []}, state)
    step = Step(Code.AWAIT_CERTIFICATE, host="web", subject="web")
    if renewed:
        steps.run(part, step, {})
        assert part.result["measured"] == 3
    else:
        with pytest.raises(DrillError):
            steps.run(part, step, {})
        assert part.clock() == NOW + 120


def test_neither_a_hook_nor_the_test_alert_counts_as_the_alert_of_a_miner():
    alerting = running("alerting", lambda *_call: {"sent": NOW}, alerting_labels={})
    steps.run(alerting, Step(Code.SEND_ALERT), {})
    detection = running("host_detection", lambda *_call: {"answer": {}})
    steps.run(detection, Step(Code.START_MINER, host="app-2"), {})
    alert, miner = alerting.calls[-1][1]["labels"]["drill"], detection.calls[-1][1]["marker"]
    hook = f"drill-{alerting.progress.drill_id}"
    assert (miner in alert, alert in miner, miner in hook, alert in hook) == (False,) * 4


def test_lost_miner_alert_quotes_the_summary_of_the_scan():
    part = running("host_detection", lambda *_call: ABSENT, {"miners": {"app-2": {"since": NOW}}})
    steps.run(part, Step(Code.SCAN), {"rc": 0, "stdout": "/.drill-1-miner-1-x/xmrig\nLog store: down.\nprivate"})
    with pytest.raises(DrillError, match=r"reported the program\. Log store: down\. On the host"):
        steps.run(part, Step(Code.AWAIT_MINER_ALERT, host="app-2"), {})


@pytest.mark.parametrize(
    ("verdict", "tags", "tasks", "ping", "named"),
    [
        ("passed", ["all"], {}, True, ""),
        ("passed", ["logs"], {}, False, ""),
        ("failed", ["logs"], {}, True, "Too slow? The record"),
        ("passed", ["all"], {"signatures": {"results": [{"msg": "No key."}, {}]}}, True, "No key."),
        ("passed", ["all"], {"report": {"msg": "Disk full."}}, True, "Disk full."),
    ],
)
def test_conclusion(verdict, tags, tasks, ping, named):
    findings = [{"status": "open", "part": part, "text": text} for part, text in (("x", "Old."), ("logs", "Old."))]
    parts = [{"name": "logs", "title": "Logs", "verdict": verdict}]
    record = {"mode": "drill", "verdict": verdict, "parts": parts, "findings": findings, "abort_reason": None}
    outcome = {"record": {"record": record, "record_file": "r.json"}, "signatures": {}, "report": {}, **tasks}
    record["sha256"], outcome["summaries"] = "hash", {"logs": "logs: failed. Too slow?"}
    result = conclude(settings(tags=tags, heartbeats={"drill": {}}), outcome, [], check_mode=False)
    assert (result.is_ping_due, result.outcome.is_success) == (ping, not named)
    assert named in result.outcome.explain()
    assert "Old." not in result.outcome.explain()
