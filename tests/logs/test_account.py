# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The account of prove_log_pipeline equals the writer's ledger, and after a refill each backend has each line once.

The hosts, the playbooks, Fluent Bit and OpenSearch are real. Loki is **simulated**. The tests share one estate, and run
in their order. LAB_SEED selects the order of the faults, their hosts, and the lines.
"""

from __future__ import annotations

import json
import os
import random
import stat
from collections import Counter
from contextlib import closing

import pytest
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.processes import wait_for
from lab.terminal import Terminal
from logs.account import faults, judge
from logs.account.estate import BACKENDS, HOSTS, LOCAL_FILE_BYTES, SMALL_QUEUE_BYTES, STORAGE, Estate

SEED = int(os.environ.get("LAB_SEED", "136"))
MAX_OUTPUT_LINES = 40
ARCHIVE_LIMIT = 9 * LOCAL_FILE_BYTES

pytestmark = pytest.mark.skipif(not fluent_bit_binary(), reason=f"Fluent Bit is not installed. {WHERE_FROM}")


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    with Estate(tmp_path_factory.mktemp("account"), random.Random(SEED)) as created:  # noqa: S311
        created.start()
        for writer in created.writers.values():
            writer.write(100)
        deploy(created)
        yield created


def deploy(estate, *arguments, **variables):
    finished = estate.playbook("deploy_log_pipeline").run(*arguments, **variables)
    assert finished.rc == 0, finished.output
    return finished


def check_account(estate, finished, before, after):
    """Compare the printed account with the backends at its time, and after the queues have drained."""
    print(f"LAB_SEED={SEED}\n{finished.output}")  # noqa: T201
    end, printed = judge.parse_accounts(finished.output)
    expected = {}
    for host in HOSTS:
        local = estate.read_local(host)
        assert judge.count_texts(local) == estate.writers[host].ledger
        assert judge.count_texts(line for line in local if line.time >= end) == {}
        for backend in BACKENDS:
            expected[host, backend] = judge.compute_account(local, end, before[host, backend], after[host, backend])
    assert printed == expected
    return printed


def check_complete(estate):
    """Check that each backend has each line once, with the time and the fields of the local copy."""
    for (host, backend), stored in estate.read_backends().items():
        assert judge.count_texts(stored.elements()) == estate.writers[host].ledger, (host, backend)
        assert stored == Counter(estate.read_local(host)), (host, backend)


def count_offered(estate):
    return {backend: estate.gates[backend].offered for backend in BACKENDS}


def list_leftovers(estate):
    """Return the temporary files on the hosts and on the controller."""
    script = f"find {STORAGE}/.account -mindepth 1 ! -name '*.lock'; find /var/tmp /tmp -name '*custodes-[ua]*'"
    leftovers = [str(path) for path in estate.temporary.iterdir()]
    for host in HOSTS:
        leftovers += estate.hosts.run(host, "sh", "-c", script).split()
    return leftovers


def test_the_proof_of_healthy_hosts_is_short(estate):
    finished = estate.prove()
    print(finished.output)  # noqa: T201
    assert finished.rc == 0
    assert "A new line of each host has arrived." in finished.output
    assert len(finished.output.splitlines()) <= MAX_OUTPUT_LINES


def test_the_brief_output_of_a_deployment_is_short(estate):
    finished = estate.playbook("deploy_log_pipeline", ANSIBLE_STDOUT_CALLBACK="custodes.security_dr.brief").run()
    assert "A new line of each host has arrived." in finished.output
    assert len(finished.output.splitlines()) <= MAX_OUTPUT_LINES


def test_the_account_equals_the_ledger_while_a_backlog_waits(estate):
    faults.cause_all(estate)
    with faults.backlog(estate):
        plain = estate.prove()
        finished = estate.account(log_pipeline_refill="false")
        before = estate.read_backends()
    estate.wait_for_empty_queues()
    accounts = check_account(estate, finished, before, estate.read_backends())
    assert finished.rc != 0
    for backend in BACKENDS:
        assert any(accounts[host, backend].missing for host in HOSTS)
    assert any(account.waiting for account in accounts.values())
    assert plain.rc == 0, plain.output
    assert f"{len(HOSTS) * faults.BACKLOG_LINES} lines still wait" in plain.flat_output
    assert any(list((estate.directory / host / "local").glob("*.gz")) for host in HOSTS)


def test_nothing_is_sent_without_a_terminal(estate):
    offered = count_offered(estate)
    finished = estate.account()
    stored = estate.read_backends()
    check_account(estate, finished, stored, stored)
    assert finished.rc != 0
    assert "No line was sent." in finished.flat_output
    assert count_offered(estate) == offered
    assert list_leftovers(estate) == []


def test_check_mode_accounts_and_changes_nothing(estate):
    stored = estate.read_backends()
    finished = estate.account("--check", log_pipeline_refill="true")
    check_account(estate, finished, stored, stored)
    assert estate.read_backends() == stored


def test_after_the_refill_each_backend_has_each_line_once(estate):
    stored = estate.read_backends()
    finished = estate.account(log_pipeline_refill="true")
    check_account(estate, finished, stored, stored)
    assert finished.rc == 0
    check_complete(estate)


def test_a_second_refill_sends_nothing(estate):
    offered = count_offered(estate)
    finished = estate.account(log_pipeline_refill="true")
    assert finished.rc == 0, finished.output
    assert "Every line of the local copies has arrived" in finished.output
    assert count_offered(estate) == offered
    assert list_leftovers(estate) == []


def test_a_query_host_accounts_and_refills_after_the_question(estate):
    estate.wipe("primary")
    stored = estate.read_backends()
    offered = count_offered(estate)
    playbook = estate.playbook("prove_log_pipeline", PYTHONUNBUFFERED="1")
    with closing(Terminal()) as terminal:
        playbook.prefix = terminal.attach([])
        run = playbook.start(log_pipeline_since=estate.since, log_pipeline_query_host=HOSTS[1])

        def is_asking():
            return run.has_ended or ("Type yes" in run.output and terminal.is_read_by(run.pid))

        wait_for("the question", is_asking, 180)
        offered_before_answer = count_offered(estate)
        terminal.type("yes\r")
        finished = run.finish(300)
    check_account(estate, finished, stored, stored)
    assert finished.rc == 0
    assert offered_before_answer == offered
    assert count_offered(estate)["secondary"] == offered["secondary"]
    check_complete(estate)
    assert list_leftovers(estate) == []


def test_of_two_simultaneous_refills_the_second_stops(estate):
    estate.wipe("secondary")
    gate = estate.gates["secondary"]
    offered = gate.offered
    with gate.hold:
        first = estate.playbook("prove_log_pipeline").start(log_pipeline_since=estate.since, log_pipeline_refill="true")
        wait_for("the first refill sends", lambda: first.has_ended or gate.offered > offered, 180)
        second = estate.account("--limit", HOSTS[0], log_pipeline_refill="true")
    finished = first.finish(300)
    assert "Another refill is in progress" in second.flat_output, second.output
    assert second.rc != 0
    assert finished.rc == 0, finished.output
    check_complete(estate)
    assert list_leftovers(estate) == []


def test_a_killed_refill_loses_nothing(estate):
    estate.wipe("secondary")
    offered = count_offered(estate)
    gate = estate.gates["secondary"]
    gate.allowance = 3
    gate.refused = 0
    run = estate.playbook("prove_log_pipeline").start(log_pipeline_since=estate.since, log_pipeline_refill="true")
    wait_for("the refill has sent a part", lambda: run.has_ended or gate.refused > 0, 180)
    assert not run.has_ended, run.output
    run.kill_all()
    for host in HOSTS:
        faults.kill_sessions(estate, host)
    gate.allowance = None
    estate.index.count()
    finished = estate.account(log_pipeline_refill="true")
    assert finished.rc == 0, finished.output
    check_complete(estate)
    assert count_offered(estate)["primary"] == offered["primary"]
    for host in HOSTS:
        assert estate.hosts.run(host, "find", "/var/tmp", "-name", "custodes-*") == ""


def test_a_host_that_is_down_does_not_stop_the_collection(estate):
    up, down = HOSTS
    file = estate.directory / "collected" / "lines.jsonl"
    file.parent.mkdir()
    estate.hosts.run(down, "systemctl", "stop", "ssh.service")
    faults.kill_sessions(estate, down)
    try:
        finished = estate.account(log_pipeline_collect=str(file))
    finally:
        estate.hosts.run(down, "systemctl", "start", "ssh.service")
    assert finished.rc != 0
    assert f"{down}: The file lacks lines." in finished.flat_output, finished.output
    assert list(file.parent.iterdir()) == [file]
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    entries = [json.loads(line) for line in file.read_text().splitlines()]
    assert {entry["host"] for entry in entries} == {up}
    lines = [judge.make_line(judge.parse_time(entry["time"]), entry["record"]) for entry in entries]
    assert lines == sorted(estate.read_local(up))


def test_the_timer_deletes_the_oldest_archives_above_the_limit(estate):
    host = HOSTS[0]
    local = estate.directory / host / "local"
    # The limit grows with the largest queue.
    deploy(estate, "--limit", host, fluent_bit_queue_max_bytes=SMALL_QUEUE_BYTES)
    estate.hosts.run(host, "systemctl", "stop", "custodes-dead-letters.timer")
    faults.fill_local_copy(estate, host, ARCHIVE_LIMIT)
    before = sorted(local.glob("*.gz"), key=lambda file: file.stat().st_mtime_ns)
    sizes = [file.stat().st_size for file in before]
    estate.hosts.run(host, "systemctl", "start", "custodes-dead-letters.service")
    kept = [file for file in before if file.exists()]
    deleted = len(before) - len(kept)
    assert kept == before[deleted:]
    assert sum(sizes[deleted:]) <= ARCHIVE_LIMIT < sum(sizes[deleted - 1 :])


def test_a_secondary_that_only_accepts_lines_is_not_proven(estate):
    secondary = estate.describe_output("sink", "http")
    unproven = estate.playbook("deploy_log_pipeline").run("--limit", HOSTS[1], fluent_bit_secondary=secondary)
    assert (unproven.rc, "1 open point" in unproven.flat_output) == (2, True), unproven.output
    declined = {"secondary": False}
    finished = deploy(estate, "--limit", HOSTS[1], fluent_bit_secondary=secondary, log_pipeline_search=declined)
    assert "secondary is not proven" in finished.flat_output


def test_a_path_that_is_one_directory_too_high_fails(estate):
    inputs = [{"type": "files", "path": "/srv/logs/*.log"}]
    finished = estate.playbook("deploy_log_pipeline").run("--limit", HOSTS[1], fluent_bit_inputs=inputs)
    assert finished.rc != 0
    assert "No file matches /srv/logs/*.log, but files match /srv/logs/*/*.log." in finished.flat_output
