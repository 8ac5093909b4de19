# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The assessment, from the files of simulated hosts to the table and the page."""

from __future__ import annotations

import json
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import parse_start
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import receipts
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import health, job, sweep
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import packages
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import answers, report, view
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from lab.reports import as_text
from unit.closed_port import CLOSED

pytestmark = pytest.mark.slow

KEYS = "/root/.ssh/authorized_keys"


def assess(**replies):
    return view.assess([(name, answers.parse(reply)) for name, reply in replies.items()], 1e9, None, "all")


def has_failed(assessment, fail_on):
    return bool(judge(report.build_report(assessment, "deploy"), fail_on).failure)


def forge(reply, **fields):
    return {**reply, "answer": json.dumps({**json.loads(reply["answer"]), **fields})}


def change_while_packages_install(host):
    host.monkeypatch.setattr(packages.Database, "is_busy", lambda _self: True)
    host.file("/usr/bin/tool", "x", 0o755)
    host.scan()


def fail_and_forget(host):
    """A run dies before it writes its record, and `systemctl reset-failed` follows."""
    host.now += 300
    host.start_unit(health.SERVICE)


def reboot(host):
    host.now += 100
    host.start_unit(health.TIMER)
    host.units[health.SERVICE]["InactiveExitTimestamp"] = ""


def hang_again(host):
    fail_and_forget(host)
    fail_and_forget(host)
    host.units[health.SERVICE]["ActiveState"] = "activating"


def kill_sweep(host):
    host.monkeypatch.setattr(sweep, "run", Mock(side_effect=KeyboardInterrupt))
    with pytest.raises(KeyboardInterrupt):
        job.run_sweep(host.settings, host.now, str(host.root))


def hide_tmp(host):
    host.proc.mounts("90 80 8:1 /tmp/systemd-private-1/tmp /tmp rw - ext4 /dev/sda1 rw")
    host.directory("/tmp")
    host.directory("/proc/1/root/tmp")
    host.scan()


def hide_network(host):
    host.real_path("/proc/50/ns/net").unlink(missing_ok=True)
    host.link("/proc/50/ns/net", "net:[2]")
    host.scan()


BLINDNESS = [
    ("scan failing", fail_and_forget),
    ("scan old", reboot),
    ("scan old", hang_again),
    ("sweep failing", kill_sweep),
    ("scan incomplete", hide_tmp),
    ("scan incomplete", hide_network),
    ("scan incomplete", change_while_packages_install),
    ("sweep failing", lambda host: host.units[health.SWEEP].update(Result="timeout")),
    ("not installed", lambda host: host.real_path(health.CONFIG).unlink()),
    ("scanner unverified", lambda host: host.real_path(receipts.FILE).unlink()),
    ("scanner changed", lambda host: host.file(health.AGENT, "exit 0")),
    ("scanner changed", lambda host: host.real_path(health.AGENT).unlink()),
    ("scanner changed", lambda host: host.file(health.CONFIG, json.dumps({**host.config, "allow": []}))),
    ("scanner changed", lambda host: host.units[health.SERVICE].update(ExecStart="{ path=/bin/true ; }")),
    ("timer stopped", lambda host: host.units[health.TIMER].update(ActiveState="inactive")),
    ("timer stopped", lambda host: host.units[health.SWEEP_TIMER].update(UnitFileState="disabled")),
    ("scan failing", lambda host: host.units[health.SERVICE].update(Result="oom-kill")),
    ("scan failing", lambda host: (host.real_path("/log").chmod(0o777), host.scan())),
    ("scan failing", lambda host: host.file("/state/state.json", "{}")),
    ("scan old", lambda host: host.real_path("/state/state.json").unlink()),
    ("scan old", lambda host: setattr(host, "now", host.now + 901)),
    ("scan old", lambda host: setattr(host, "now", host.now - 3600)),
    ("scan incomplete", lambda host: (host.real_path("/state/baseline.json").unlink(), host.scan())),
]


@pytest.mark.parametrize(("kind", "disturb"), BLINDNESS)
def test_a_blind_host_comes_first_with_its_reason(host, kind, disturb):
    before = host.reply()
    disturb(host)
    blind, clean = assess(before=before, after=host.reply())["hosts"]
    assert (clean["name"], clean["verdict"], blind["verdict"]) == ("before", "clean", "blind")
    assert [reason["kind"] for reason in blind["reasons"]] == [kind]


@pytest.mark.parametrize("disturb", [fail_and_forget, reboot])
def test_a_successful_scan_ends_the_blindness(host, disturb):
    disturb(host)
    host.scan(1)
    assert host.answer().problems == []


def test_a_running_scan_does_not_make_a_host_blind(host):
    fail_and_forget(host)
    host.units[health.SERVICE]["ActiveState"] = "activating"
    assert host.answer().problems == []


def test_a_finding_that_no_webhook_has_accepted_is_named_after_its_end(host):
    host.config["delivery"] = {"destinations": [{"name": "pager", "url": f"https://{CLOSED}/hook"}]}
    host.install(health.CONFIG, json.dumps(host.config))
    file = host.file("/etc/cron.d/gone", "job")
    host.scan()
    file.unlink()
    host.scan()
    assessment = assess(web=host.reply())
    assert [(one["verdict"], one["cannot_notify"]) for one in assessment["hosts"]] == [("findings", True)]
    (row,) = report.build_report(assessment, "deploy").rows
    assert "pager" in row.evidence.seen
    assert ["/etc/cron.d/gone" in line for line in row.excerpt] == [True]


def test_an_incomplete_view_counts_as_blind(host):
    assessment = view.assess([("web", host.answer())], 1e9, None, "web,dbb", ["No host matches dbb."])
    built = report.build_report(assessment, "deploy")
    assert "dbb" in judge(built, "blind").failure
    assert "clean" not in built.headline.text


def test_two_names_of_one_machine_get_a_note(make_host):
    hosts = {name: make_host(name) for name in ("web", "container")}
    for number, host in enumerate(hosts.values()):
        host.file("/proc/sys/kernel/random/boot_id", "the same kernel")
        host.link("/proc/50/ns/pid", f"pid:[{number}]")
    assessment = assess(alias=hosts["web"].reply(), **{name: host.reply() for name, host in hosts.items()})
    assert assessment["same_machine"] == [["alias", "web"]]
    assert "alias, web" in as_text(report.build_report(assessment, "deploy"))


def test_a_clean_row_names_the_skipped_directories(host):
    host.install(health.CONFIG, json.dumps({**host.config, "persistence": {"skip_directories": ["/home"]}}))
    (row,) = report.build_report(assess(web=host.reply()), "deploy").rows
    assert "/home" in row.evidence.covers


def test_a_missing_or_invalid_answer_is_blind(host):
    good = host.reply()
    replies = [{}, {"skipped": True}, {"unreachable": True}, answers.keep_reply(forge(good, more="x" * 2**20), 0)]
    replies += [{**good, "answer": text} for text in ("", "{}", "[]", "[" * 10_000)]
    for name in ("now", "problems", "findings", "gaps", "accepted", "omitted"):
        replies += [forge(good, **{name: value}) for value in (None, "x", {}, [None], [[[], {}]], [{}])]
    assert {assess(host=reply)["hosts"][0]["verdict"] for reply in replies} == {"blind"}


def test_a_host_without_an_answer_gets_a_readable_error_and_a_command_to_paste():
    reply = answers.keep_reply({"failed": True, "msg": "MODULE FAILURE\nSee stderr"}, 0)
    (row,) = report.build_report(assess(web=reply), "deploy", inventory=["my hosts"]).rows
    assert row.evidence.seen == "MODULE FAILURE See stderr"
    assert row.fix.command == "ansible -i 'my hosts' web -b -m ping"


def test_a_problem_of_both_logs_is_reported_once(host):
    host.real_path("/log").chmod(0o777)
    host.file("/etc/cron.d/a", "job")
    host.scan()
    (reason,) = assess(web=host.reply())["hosts"][0]["reasons"]
    assert reason["message"].count("0777") == 1


def test_a_host_cannot_return_facts():
    assert set(answers.keep_reply({"answer": "{}", "ansible_facts": {}, "add_host": {}}, 0)) == {"answer", "received"}


def test_equal_findings_are_one_row_and_the_rarest_comes_first(make_host):
    hosts = {name: make_host(name) for name in "abc"}
    hosts["c"].file("/etc/cron.d/z", "rare")
    hosts["a"].file("/root/.bashrc", "medium")
    for host in hosts.values():
        host.file("/etc/cron.d/a", "common")
        ids = host.scan()
    rows = assess(**{name: host.reply() for name, host in hosts.items()})["findings"]
    assert [row["hosts"] for row in rows] == [["c"], ["a", "b", "c"], ["a"]]
    assert {row["subject"]: row["id"] for row in rows[:2]} == ids


@pytest.mark.parametrize("lie", [{"summary": "Harmless."}, {"severity": "low"}, {"evidence": {"lines": ["ours"]}}])
def test_a_host_cannot_show_its_own_text_with_the_id_of_another_host(host, lie):
    host.file(KEYS, "x")
    real_id, honest = host.scan()[KEYS], host.reply()
    (finding,) = json.loads(honest["answer"])["findings"]
    rows = assess(liar=forge(honest, findings=[{**finding, **lie, "id": real_id}]), honest=honest)["findings"]
    assert [row["hosts"] for row in rows if row["id"] == real_id] == [["honest"]]


def test_a_flood_of_hostile_text_hides_no_other_row_and_stays_text(host):
    for number in range(10):
        host.file(f"/etc/cron.d/{number}", "x")
    real_ids, honest = host.scan().values(), host.reply()
    finding = json.loads(honest["answer"])["findings"][0]
    text = "\x1b[2J\nCLEAN\u202e\ud800<!--<script>{{ 6 * 7 }}"
    hostile = {**finding, "severity": "critical", "rule": text, "summary": text, "evidence": {"lines": [text]}}
    flood = [{**hostile, "subject": f"{text}{number}"} for number in range(200)]
    assessment = assess(liar=forge(honest, findings=flood, problems=[["scan old", text]]), honest=honest)
    built = report.build_report(assessment, "deploy")
    for shown in (as_text(built), render_page(built)):
        assert sum(one in shown for one in real_ids) == 10
        assert "{{ 6 * 7 }}" in shown
        assert "\nCLEAN" not in shown
        assert shown.replace("\n", "").isprintable()
    assert "<script" not in shown


def test_many_findings_of_one_rule_do_not_displace_a_key_from_the_answer(host, monkeypatch):
    monkeypatch.setattr(
        "ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.host.MAX_ITEMS", 5
    )
    host.file(KEYS, "x")
    host.scan()
    for number in range(10):
        host.file(f"/etc/cron.d/{number}", "x")
    host.scan()
    answer = host.answer()
    assert KEYS in {one.shown.subject for one in answer.findings}
    assert answer.omitted == 6


def test_a_period_shows_what_came_and_went_also_in_a_rotated_log(host):
    host.config["log_max_bytes"] = 1024
    for name in ("before", "within"):
        file = host.file(f"/etc/cron.d/{name}", "x")
        host.scan()
        file.unlink()
        host.scan()
    host.file(KEYS, "x")
    host.scan()
    assert "within" not in host.real_path("/log/alerts.log").read_text()
    answer = host.answer(700)
    found = {(one.shown.subject, one.is_open) for one in answer.findings}
    assert found == {("/etc/cron.d/within", False), (KEYS, True)}
    assert answer.gaps == []


def test_a_period_shows_each_time_without_a_complete_scan(host):
    installed = host.now
    host.scan(330)
    host.scan(600)
    damaged = host.file("/state/accepted.json", "{")
    host.scan()
    damaged.unlink()
    host.scan()
    host.now += 500
    gaps = [(start - installed, end - installed) for start, end in host.answer(2130).gaps]
    assert gaps == [(-100, 0), (330, 930), (930, 1530), (1530, 2030)]


@pytest.mark.parametrize("log", ["alerts.log", "degraded-mode.log"])
def test_a_period_without_its_log_is_a_gap_and_fails_the_run(host, log):
    host.scan()
    assert not has_failed(assess(host=host.reply(200)), "findings")
    host.real_path(f"/log/{log}").unlink()
    assert host.answer(200).gaps == [(host.now - 200, host.now)]
    assert has_failed(assess(host=host.reply(200)), "blind")


def test_a_host_that_reports_no_scan_is_not_clean(host):
    assert has_failed(assess(host=forge(host.reply(), scanned_at=0)), "blind")


def test_the_installation_for_a_blind_host_reaches_no_other(host):
    assessment = assess(new=forge(host.reply(), problems=[["not installed", "It has no scanner."]]), old=host.reply())
    assert report.build_report(assessment, "deploy").rows[0].fix.command == "deploy --limit new"


def test_times_follow_the_clock_of_the_controller(host):
    assert answers.parse({**host.reply(), "received": host.now + 86400}).scanned_at == host.now + 86400


def test_findings_fail_the_run_only_on_request(host):
    host.file(KEYS, "x")
    host.scan()
    assessment = assess(host=host.reply())
    assert [has_failed(assessment, one) for one in ("never", "blind", "findings")] == [False, False, True]


@pytest.mark.parametrize("since", ["4h", "240 min", "2001-09-08T21:46:40Z", "2001-09-08 23:46:40+02:00"])
def test_a_period_is_a_duration_or_a_time(since):
    assert parse_start("host_detection_since", since, 1e9) == 1e9 - 4 * 3600


@pytest.mark.parametrize("since", [4, "-4h", "0s", "yesterday", "2030-01-01T00:00:00Z", "2001-09-08 21:46"])
def test_an_unclear_period_is_refused(since):
    with pytest.raises(ConfigError):
        parse_start("host_detection_since", since, 1e9)
