# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of prove_log_pipeline, and its report. The host is a directory. The marker and backends are simulated."""

from __future__ import annotations

import gzip
import sqlite3
from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.search import read_lines
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.access import Access
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import resume
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.input_rows import Row
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof import host as on_host
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof import report, steps
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof.result import HostProof
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof.steps import STEPS, Prover, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Level, Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from lab.reports import as_text, as_words
from unit.logs.account.simulated import END, HOUR, MINUTE, PERIOD, START, Host, MemoryBackend, make_lines

LINES = make_lines(100)
NOW = END // SECOND
LOKI = {"type": "loki", "host": "loki", "port": 3100}
INDEX = {"type": "opensearch", "host": "search", "port": 9200}
LOCAL = {"begins_at": START, "is_full": True, "damaged": []}
PLAIN = report.Run(["inventory"], "", is_check_mode=False, can_refill=False)
ACCOUNT = PLAIN._replace(since="1h")


class SimulatedHosts:
    """See `steps.Hosts`. `errors` has the calls that fail, by the name of the step or of the backend."""

    def __init__(self, directory):
        self.host = Host(directory)
        self.host.write(LINES)
        self.installed = self.host.installed
        self.installed.service["http_listen"] = "0.0.0.0"
        self.backends = {"primary": MemoryBackend(LINES), "secondary": MemoryBackend(LINES)}
        self.variables = {"fluent_bit_primary": LOKI, "fluent_bit_secondary": INDEX}
        self.logged = {"marker": "marker", "time": NOW, "inputs": [Row("app.log", 3, NOW - 5)._asdict()]}
        self.errors, self.calls = set(), []

    def prove(self, run=PLAIN, **stage):
        access = Access(self.variables.get, lambda options: options)
        start = START // SECOND if run.since else None
        request = replace(Request(access.find_searches, 0, start, None, {}, refills=False, run="run"), **stage)
        proof = HostProof()
        for step in STEPS:
            Prover(proof, request, self).run(step)
        return proof

    def show(self, run=PLAIN):
        return report.build_report({"web": self.prove(run)}, run)

    def log_marker(self):
        self._call("mark")
        return self.logged

    def find_marker(self, options):
        results = {backend["name"]: {"found": "find" not in self.errors} for backend in options["backends"]}
        return {"backends": results, "summary": "after 1 s", "failed": "find" in self.errors, "msg": "find has failed"}

    def count(self, request):
        return self._ask(on_host.count, **request)

    def compare(self, request, files):
        return self._ask(on_host.compare, **request, files=files)["accounts"]

    def _ask(self, function, **arguments):
        self._call(function.__name__)
        with mock.patch.object(on_host, "find_installed", return_value=self.installed):
            return function(mock.Mock(), **arguments)

    def search(self, backend, request):
        name = backend["name"]
        self._call(name)
        keys = self.host.directory / f"{name}.keys"
        with keys.open("wb") as file:
            result = read_lines(self.backends[name], PERIOD, request["retention"], file)
        return {**result, "keys": str(keys)}

    def _call(self, name):
        self.calls.append(name)
        if name in self.errors:
            raise LogsError(f"{name} has failed")


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    monkeypatch.setattr(steps, "time", SimpleNamespace(time=lambda: NOW))
    return SimulatedHosts(tmp_path)


def list_kinds(result):
    return [type(remark) for remark in result.remarks]


def list_commands(result):
    return " ".join(remark.fix.command for remark in result.remarks)


@pytest.mark.parametrize("run", [PLAIN, ACCOUNT])
def test_a_healthy_pipeline_has_a_good_headline(hosts, run):
    result = hosts.show(run)
    assert (result.headline.level, result.remarks) == (Level.GOOD, [])


@pytest.mark.parametrize(("age", "is_in_period"), [(600, True), (2 * HOUR // SECOND, False)])
def test_a_truncation_in_the_period_is_an_open_point(hosts, tmp_path, age, is_in_period):
    resume.main(str(tmp_path / "tail"), '{"paths": ["/l/app.log"], "excluded": [], "rules": []}')
    with closing(sqlite3.connect(tmp_path / "tail.db")) as database, database:
        statement = "INSERT INTO custodes_events VALUES (1, '/l/app.log', 7, 500, 0, 0, 1, 'truncated', :time, :time)"
        database.execute(statement, {"time": NOW - age})
    hosts.installed = hosts.installed._replace(inputs=[{"name": "tail", "db": str(tmp_path / "tail.db")}])
    result = hosts.show(ACCOUNT)
    point = OpenPoint(f"web: At {format_utc(NOW - age)}, /l/app.log was truncated. Lines may be lost.")
    assert result.remarks == ([point] if is_in_period else [])
    assert ("Every line" in result.headline.text) is not is_in_period


def test_the_period_ends_at_the_start_of_the_run_and_not_at_the_marker(hosts):
    end = int(NOW) - 30
    request = Request(None, 0, START // SECOND, end, {}, refills=False, run="run")
    proof = HostProof(logged=hosts.logged)
    Prover(proof, request, hosts).run("count")
    assert proof.period[1] == end * SECOND


@pytest.mark.parametrize(("offset", "direction"), [(-480, "behind"), (480, "ahead")])
def test_the_period_of_a_host_with_a_wrong_clock_has_its_lines(hosts, offset, direction):
    hosts.logged["time"] = NOW + offset
    proof = HostProof()
    request = Request(lambda: ([], {}), 0, NOW - 120, NOW, {}, refills=False, run="run")
    for step in ("mark", "count"):
        Prover(proof, request, hosts).run(step)
    assert proof.period[0] <= (NOW + offset - 119) * SECOND
    assert proof.period[1] >= (NOW + offset - 1) * SECOND
    assert direction in report.build_report({"web": proof}, PLAIN).remarks[0].text


@pytest.mark.parametrize("stamp", [START - HOUR, START + 9 * HOUR])
def test_a_line_with_a_time_outside_of_the_period_gets_a_note(hosts, stamp):
    hosts.host.write([*LINES, (stamp, {"log": "parsed"})])
    result = hosts.show(ACCOUNT)
    assert (result.headline.text, list_kinds(result)) == ("No checked line is missing.", [Note])


def test_the_next_step_keeps_the_limit():
    assert PLAIN._replace(limit="web:!db").format_proof().endswith("--limit 'web:!db'")


def test_the_plain_proof_reads_no_lines(hosts):
    assert not hosts.prove().accounts
    assert hosts.calls == ["mark", "count"]


def list_notes(hosts):
    return list((hosts.host.queue.parent / ".account").glob("*.db"))


@pytest.mark.parametrize(("lost", "is_last", "are_kept"), [(0, False, False), (1, False, True), (1, True, False)])
def test_the_notes_stay_on_the_host_only_for_a_refill(hosts, lost, is_last, are_kept):
    del hosts.backends["primary"].lines[:lost]
    hosts.prove(ACCOUNT, is_last=is_last)
    assert bool(list_notes(hosts)) is are_kept


def test_the_check_of_a_refill_does_not_need_the_local_copy(hosts):
    del hosts.backends["primary"].lines[10:20]
    first = hosts.prove(ACCOUNT, is_last=False)
    hosts.host.copy.unlink()
    hosts.backends["primary"].lines += LINES[10:17]
    account = hosts.prove(ACCOUNT, **first.narrow()).accounts["primary"]
    assert (account["lines"], account["arrived"], account["missing"]) == (100, 97, 3)
    assert not list_notes(hosts)


def test_a_check_without_its_notes_fails(hosts):
    del hosts.backends["primary"].lines[10:20]
    first = hosts.prove(ACCOUNT)
    check = hosts.prove(ACCOUNT, **first.narrow())
    assert (check.accounts, "deleted" in check.problem) == ({}, True)


def test_lines_that_an_index_accepts_and_does_not_return_lead_to_its_pipeline(hosts):
    del hosts.backends["secondary"].lines[10:20]
    shown = [
        as_words(report.build_report({"web": hosts.prove(ACCOUNT, refilled=refilled)}, ACCOUNT))
        for refilled in ([], ["secondary"])
    ]
    assert ["ingest pipeline" in text for text in shown] == [False, True]


@pytest.mark.parametrize("retries", [0, 9])
def test_lines_that_wait_for_a_working_backend_lead_to_its_refusal(hosts, retries):
    del hosts.backends["secondary"].lines[10:20]
    hosts.host.enqueue(LINES[10:20])
    proof = hosts.prove(ACCOUNT)
    proof.outputs["secondary"]["retries"] = retries
    assert ("mapping conflict" in as_words(report.build_report({"web": proof}, ACCOUNT))) is bool(retries)


def test_missing_lines_fail_the_account_and_the_report_offers_the_refill(hosts):
    del hosts.backends["secondary"].lines[10:47]
    assert hosts.prove(ACCOUNT).missing == {"secondary": 37}
    result = hosts.show(ACCOUNT)
    assert result.headline.level is Level.BAD
    assert report.format_moment(LINES[46][0]) in as_words(result)
    assert "log_pipeline_refill=true" in list_commands(result)
    after_refill = hosts.show(ACCOUNT._replace(can_refill=True))
    assert (judge(result).exit_code, judge(after_refill).exit_code) == (1, 1)


@pytest.mark.parametrize("run", [PLAIN, ACCOUNT])
@pytest.mark.parametrize("step", ["mark", "find", "count"])
def test_a_failed_step_fails_the_host(hosts, run, step):
    hosts.errors.add(step)
    assert hosts.prove(run).list_failures() == [f"{step} has failed"]
    assert hosts.show(run).headline.level is Level.BAD


def test_an_unreachable_host_is_not_asked_again_and_does_not_hide_the_others(hosts):
    healthy = hosts.prove(ACCOUNT)
    hosts.calls.clear()
    hosts.errors.add("mark")
    result = report.build_report({"web": healthy, "unreachable": hosts.prove(ACCOUNT)}, ACCOUNT)
    assert hosts.calls == ["mark"]
    assert result.headline.level is Level.BAD
    assert "100 arrived" in as_words(result)
    assert "unreachable" in as_words(result)


def test_a_backend_whose_search_fails_is_not_checked_and_lacks_no_line(hosts):
    hosts.errors.add("primary")
    proof = hosts.prove(ACCOUNT)
    assert (list(proof.unchecked), list(proof.accounts), proof.missing) == (["primary"], ["secondary"], {})
    assert list_kinds(hosts.show(ACCOUNT)) == [OpenPoint]


@pytest.mark.parametrize(("run", "term"), [(PLAIN, "not proven"), (ACCOUNT, "not checked")])
@pytest.mark.parametrize(
    ("variables", "kind"),
    [
        ({"fluent_bit_secondary": {**INDEX, "type": "http"}}, OpenPoint),
        ({"log_pipeline_search": {"secondary": False}}, Note),
    ],
)
def test_an_unsearched_backend_is_an_open_point_unless_the_operator_has_chosen_that(hosts, run, term, variables, kind):
    hosts.variables.update(variables)
    result = hosts.show(run)
    assert list_kinds(result) == [kind]
    assert term in as_words(result)
    assert "secondary" not in hosts.calls


@pytest.mark.parametrize(("accepted", "fails"), [(0, True), (5, False)])
def test_an_unsearched_backend_that_has_refused_everything_fails(hosts, accepted, fails):
    hosts.variables["log_pipeline_search"] = {"secondary": False}
    proof = hosts.prove()
    proof.outputs["secondary"].update(accepted=accepted, retries=3)
    assert bool(proof.list_failures()) is fails


def test_an_output_with_an_api_key_is_not_checked(hosts):
    """Version 1.5.0 has installed the es plugin for an API key."""
    hosts.installed.outputs["secondary"]["name"] = "es"
    proof = hosts.prove(ACCOUNT)
    assert (list(proof.unchecked), list(proof.accounts), proof.list_failures()) == (["secondary"], ["primary"], [])


def test_another_shipper_has_no_account(hosts):
    hosts.installed = None
    assert list(hosts.prove(ACCOUNT).unchecked) == ["primary", "secondary"]
    assert list_kinds(hosts.show(ACCOUNT)) == [OpenPoint, OpenPoint]


def test_a_listed_backend_is_matched_with_its_output_by_its_address(hosts):
    hosts.variables["log_pipeline_backends"] = [
        {"name": "central", "type": "loki", "url": "https://loki:3100"},
        {"name": "other", "type": "loki", "url": "https://elsewhere:3100"},
    ]
    hosts.backends["central"] = MemoryBackend(LINES[1:])
    proof = hosts.prove(ACCOUNT)
    assert (proof.missing, list(proof.unchecked)) == ({"primary": 1}, ["other"])


@pytest.mark.parametrize("run", [PLAIN, ACCOUNT])
def test_a_backlog_is_named_even_if_its_lines_are_older_than_the_period(hosts, run):
    hosts.host.enqueue(make_lines(37, START - MINUTE))
    result = hosts.show(run)
    assert (result.headline.level, judge(result).exit_code) == (Level.NEUTRAL, 0)
    assert "37" in result.headline.text


def test_lines_of_the_period_that_still_wait_are_an_open_point(hosts):
    proof = hosts.prove(ACCOUNT)
    proof.accounts["primary"].update(arrived=90, waiting=10)
    assert list_kinds(report.build_report({"web": proof}, ACCOUNT)) == [OpenPoint, Note]


def test_each_input_has_a_row(hosts):
    rows = as_text(hosts.show()).splitlines()
    assert any("app.log" in row and "3 files" in row for row in rows)


@pytest.mark.parametrize(("is_wrong", "kind"), [(True, OpenPoint), (False, Note)])
def test_an_input_without_files_is_reported(hosts, is_wrong, kind):
    hosts.logged["inputs"] = [Row("/srv/*.log", 0, None, "No file matches.", is_wrong)._asdict()]
    assert list_kinds(hosts.show()) == [kind]


def test_an_output_with_few_retries_is_named(hosts):
    hosts.logged["lossy_outputs"] = ["loki.0"]
    result = hosts.show()
    assert list_kinds(result) == [OpenPoint]
    assert "loki.0" in as_words(result)


def test_metrics_that_nothing_can_scrape_lead_to_the_command(hosts):
    assert list_commands(hosts.show()) == ""
    hosts.installed.service["http_listen"] = "127.0.0.1"
    assert "deploy_monitoring" in list_commands(hosts.show())


@pytest.mark.parametrize(
    ("days", "run", "kind"),
    [([0], PLAIN, OpenPoint), ([8], PLAIN, Note), ([8, 6], PLAIN, OpenPoint), ([0], ACCOUNT, Note)],
    ids=["refused", "old journal of the first start", "both", "the account has found each line"],
)
def test_dead_letters_are_an_open_point(hosts, days, run, kind):
    queue = hosts.host.queue.with_name(".rejected")
    queue.mkdir()
    for age in days:
        hosts.host.enqueue(make_lines(2, END - age * 24 * HOUR)).rename(queue / f"primary.{NOW}.{age}.chunk")
    assert list_kinds(hosts.show(run)) == [kind]


def test_a_damaged_dead_letter_is_an_open_point(hosts):
    queue = hosts.host.queue.with_name(".rejected")
    queue.mkdir()
    (queue / f"primary.{NOW}.1.chunk").write_text("no chunk")
    assert list_kinds(hosts.show()) == [OpenPoint]


def test_a_damaged_local_copy_is_an_open_point(hosts):
    hosts.host.copy.with_name("all.log.20260101_000000.gz").write_text("no gzip")
    assert list_kinds(hosts.show(ACCOUNT)) == [OpenPoint]


@pytest.mark.parametrize(("kept", "uncovered_until"), [(LINES[60:], START + MINUTE), ([], END)])
def test_a_part_of_the_period_before_the_first_line_gets_a_note(hosts, kept, uncovered_until):
    hosts.host.copy.unlink()
    hosts.host.write(kept)
    result = hosts.show(ACCOUNT)
    assert list_kinds(result) == [Note]
    assert f"cover {report.format_moment(START)} to {report.format_moment(uncovered_until)}" in as_words(result)


@pytest.mark.parametrize(
    ("limits", "kind"),
    [
        ({}, Note),
        ({"rotate_max_files": "1"}, OpenPoint),
        ({"rotate_gzip": "on", "rotate_max_files": "90"}, Note),
        ({"rotate_gzip": "on", "rotate_max_files": "90", "rotate_max_size": "10"}, OpenPoint),
    ],
)
def test_an_uncovered_part_is_an_open_point_if_a_rotation_may_have_deleted_it(hosts, limits, kind):
    hosts.installed.outputs["local"].update(limits)
    hosts.host.copy.unlink()
    hosts.host.write(LINES[60:])
    hosts.host.copy.with_name("all.log.20260101_000000.gz").write_bytes(gzip.compress(hosts.host.copy.read_bytes()))
    hosts.host.copy.write_text("")
    assert list_kinds(hosts.show(ACCOUNT)) == [kind]


@pytest.mark.parametrize(("knows_retention", "kinds"), [(True, []), (False, [OpenPoint])])
def test_expired_lines_are_open_unless_the_retention_is_known(hosts, knows_retention, kinds):
    proof = hosts.prove(ACCOUNT)
    proof.accounts["primary"].update(arrived=90, expired=10, expired_before=START, knows_retention=knows_retention)
    assert list_kinds(report.build_report({"web": proof}, ACCOUNT)) == kinds


def test_check_mode_is_never_good(hosts):
    assert hosts.show(PLAIN._replace(is_check_mode=True)).headline.level is Level.NEUTRAL


def test_the_report_for_two_hosts_fits_in_40_lines(hosts):
    del hosts.backends["secondary"].lines[10:47]
    proof = hosts.prove(ACCOUNT)
    result = report.build_report({"web": proof, "db": replace(proof)}, ACCOUNT)
    assert len(as_text(result).splitlines()) <= 40


@pytest.mark.parametrize(
    ("result", "exit_code"),
    [
        ({"lines": 5, "problem": "", "local": LOCAL}, 0),
        ({"lines": 5, "problem": "", "local": {**LOCAL, "damaged": ["Cut."]}}, 1),
        ({"lines": 5, "problem": "", "local": {**LOCAL, "begins_at": START + MINUTE}}, 1),
        ({"lines": 5, "problem": "2 lines are not JSON.", "local": LOCAL}, 1),
        ({"problem": "It is unreachable."}, 1),
    ],
    ids=["complete", "damaged", "uncovered", "invalid", "unreachable"],
)
def test_only_a_complete_collection_succeeds(result, exit_code):
    assert judge(report.build_collection_report("lines.jsonl", PERIOD, {"web": result})).exit_code == exit_code
