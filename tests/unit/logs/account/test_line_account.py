# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the lines that have arrived, wait or are missing. The host is a directory, and the backend is simulated."""

from __future__ import annotations

import gzip
import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.backlog import Backlog
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.ledger import MAX_GAPS
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND, Period, join_gaps
from unit.logs.account.simulated import (
    DAY,
    END,
    HOUR,
    MINUTE,
    START,
    Host,
    MemoryBackend,
    format_copy,
    make_lines,
)

ARCHIVE = "all.log.20260101_000000"
TEN_DAYS = Period(END - 10 * DAY, END)
HOURLY = make_lines(240, TEN_DAYS.start + HOUR // 2, HOUR)


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


def get_counts(account):
    return account["lines"], account["arrived"], account["waiting"], account["missing"]


def test_a_repeated_line_counts_once_and_equal_texts_count_twice(host):
    first = (START + 1, {"log": "same"})
    second = (START + 2, {"log": "same"})
    host.write([first, second, first])
    assert get_counts(host.account(MemoryBackend([first]))) == (2, 1, 0, 1)


def test_different_texts_with_one_time_count_twice(host):
    lines = [(START, {"log": "one"}), (START, {"log": "two"})]
    host.write(lines)
    assert get_counts(host.account(MemoryBackend(lines[:1]))) == (2, 1, 0, 1)


def test_each_line_has_arrived_waits_or_is_missing(host):
    lines = make_lines(600)
    host.write(lines)
    host.enqueue(lines[540:])
    backend = MemoryBackend([*lines[:100], *lines[130:400], *lines[401:550]])
    account = host.account(backend)
    assert get_counts(account) == (600, 519, 50, 31)
    assert account["gaps"] == [[lines[100][0], lines[129][0], 30], [lines[400][0], lines[400][0], 1]]


def test_a_waiting_line_is_recognized_although_json_has_changed_its_invalid_byte(host):
    host.write([(START, {"log": "caf\ue0e9"})])
    host.enqueue([(START, {"log": "caf\ufffd"})])
    assert get_counts(host.account(MemoryBackend())) == (1, 0, 1, 0)


def test_a_line_that_waits_only_for_the_other_backend_is_missing(host):
    lines = make_lines(10)
    host.write(lines)
    host.enqueue(lines)
    assert get_counts(host.account(MemoryBackend(), may_wait=False)) == (10, 0, 0, 10)


def test_all_gaps_are_counted_but_only_the_first_are_listed(host):
    lines = make_lines(360, step=10 * SECOND)
    host.write(lines)
    account = host.account(MemoryBackend(lines[::2]))
    assert (account["gap_count"], len(account["gaps"])) == (180, MAX_GAPS)


def test_as_many_duplicates_as_losses_hide_nothing(host):
    lines = make_lines(200, step=SECOND // 10)
    host.write(lines)
    assert get_counts(host.account(MemoryBackend(lines[:100] * 2))) == (200, 100, 0, 100)


def test_lines_that_differ_only_in_a_field_are_different_lines(host):
    lines = [(START + number // 10 * 10**6, {"log": "login failed", "user": number}) for number in range(100)]
    host.write(lines)
    assert get_counts(host.account(MemoryBackend(lines[::10]))) == (100, 10, 0, 90)


def test_a_young_backlog_waits_although_the_output_seems_idle(host):
    lines = make_lines(10)
    host.write(lines)
    host.enqueue(lines, created_at=END // SECOND - 2)
    assert get_counts(host.account(MemoryBackend(), may_wait=False)) == (10, 0, 10, 0)


@pytest.mark.parametrize("stamp", ["2020-09-13T12:26:40Z", "2020-09-13T14:26:40.000+02:00", 1_600_000_000_000])
def test_an_index_keeps_the_own_timestamp_of_a_record(host, stamp):
    lines = [(time, {**record, "@timestamp": stamp}) for time, record in make_lines(3)]
    host.write(lines)
    account = host.account(
        MemoryBackend((1_600_000_000 * SECOND, record) for _time, record in lines[:2]), is_index=True
    )
    assert get_counts(account) == (3, 2, 0, 1)
    assert account["senders"]["stamps"][0][0] <= 1_600_000_000 * SECOND


@pytest.mark.parametrize(
    "change",
    [
        lambda time, record: (time - time % 10**6, record),
        lambda time, record: (time, {**record, "log": "masked"}),
        lambda time, record: (time + SECOND // 2, record),
    ],
    ids=["milliseconds", "field", "time"],
)
def test_a_line_that_the_backend_has_changed_is_not_checked(host, change):
    lines = make_lines(10, START + 123)
    host.write(lines)
    account = host.account(MemoryBackend(change(*line) for line in lines[:8]), is_index=True)
    assert (account["arrived"], account["changed"], account["missing"]) == (0, 8, 2)


def test_fewer_changed_lines_than_local_ones_show_a_loss(host):
    lines = make_lines(7, step=0)
    host.write(lines)
    renamed = [(time, {"message": record["log"], "hostname": "web"}) for time, record in lines]
    assert [host.account(MemoryBackend(renamed[:count]))["missing"] for count in (5, 7)] == [7, 0]


def test_large_numbers_that_differ_in_their_last_digit_are_different_lines(host):
    lines = [(START, {"user_id": 1541815603606036480 + number}) for number in range(10)]
    host.write(lines)
    assert get_counts(host.account(MemoryBackend(lines[:1]))) == (10, 1, 0, 9)


def test_a_line_without_a_host_is_no_changed_line_of_this_host(host):
    host.write([*make_lines(1, START + 5), (START, {"log": "mine"})])
    assert host.account(MemoryBackend([(START, {"log": "of another host"})]), is_index=True)["missing"] == 2


def test_old_lines_of_a_refill_may_not_be_visible_yet(host):
    lines = make_lines(10)
    host.write(lines)
    account = host.account(MemoryBackend(), hidden_before=lines[7][0])
    assert (account["hidden"], account["missing"]) == (7, 3)


@pytest.mark.parametrize("step", [2, 90])
def test_the_gaps_of_both_backends_have_every_missing_line_also_beyond_the_listed_ones(host, step):
    lines = make_lines(360, START + 7, step=10 * SECOND)
    host.write(lines)
    backends = [MemoryBackend(line for number, line in enumerate(lines) if number % step != rest) for rest in (0, 1)]
    accounts = list(map(host.account, backends))
    narrow = [host.account(backend, Period(START, END, join_gaps(accounts, END))) for backend in backends]
    assert [one["missing"] for one in narrow] == [one["missing"] for one in accounts]


def test_more_lines_in_the_backend_do_not_hide_a_missing_line(host):
    lines = make_lines(10)
    host.write(lines)
    assert get_counts(host.account(MemoryBackend(lines[1:] * 2))) == (10, 9, 0, 1)


@pytest.mark.parametrize("stamp", [START, START + MINUTE - 1, START + MINUTE, END - 1])
def test_a_line_at_a_border_belongs_to_one_period(host, stamp):
    stamps = [START - 1, START, START + MINUTE - 1, START + MINUTE, END - 1, END]
    lines = [(one, {"log": "text"}) for one in stamps]
    host.write(lines)
    account = host.account(MemoryBackend(line for line in lines if line[0] != stamp))
    assert get_counts(account) == (4, 3, 0, 1)
    assert account["gaps"] == [[stamp, stamp, 1]]


def test_plain_and_compressed_archives_are_read_and_other_files_are_not(host):
    lines = make_lines(40)
    host.copy.with_name(f"{ARCHIVE}_0123abcd.gz").write_bytes(gzip.compress(format_copy(lines[:10])))
    host.copy.with_name(ARCHIVE).write_bytes(format_copy(lines[10:20]))
    host.copy.with_name("all.log.backup").write_bytes(format_copy(lines[30:]))
    host.write(lines[20:30])
    account = host.account(MemoryBackend(lines))
    assert (account["lines"], account["damaged"]) == (30, [])


def test_a_plain_archive_replaces_its_half_written_twin(host):
    content = format_copy(make_lines(500))
    host.copy.with_name(ARCHIVE).write_bytes(content)
    host.copy.with_name(f"{ARCHIVE}.gz").write_bytes(gzip.compress(content)[:200])
    account = host.account(MemoryBackend())
    assert (account["lines"], account["damaged"]) == (500, [])


def test_a_truncated_archive_is_named_and_its_first_lines_count(host):
    compressed = gzip.compress(format_copy(make_lines(3000)))
    host.copy.with_name(f"{ARCHIVE}.gz").write_bytes(compressed[: len(compressed) // 2])
    account = host.account(MemoryBackend())
    assert 1000 < account["lines"] < 3000
    assert ARCHIVE in account["damaged"][0]


@pytest.mark.parametrize(
    ("content", "is_damaged"),
    [
        (b"\0\0\0\n", True),
        (b"files: [%d.000000000, {no json}]\n" % (START // SECOND), True),
        (b"files: [%d.000000000, {} {}]\n" % (START // SECOND), True),
        (b'files: [%d.000000000, {"log": "still being writ' % (START // SECOND), False),
    ],
    ids=["zeros", "no JSON", "two records", "last line"],
)
def test_an_unreadable_line_does_not_count(host, content, is_damaged):
    host.copy.write_bytes(format_copy(make_lines(3)) + content)
    account = host.account(MemoryBackend())
    assert (account["lines"], bool(account["damaged"])) == (3, is_damaged)


def test_a_damaged_chunk_is_named_and_its_lines_are_missing(host):
    lines = make_lines(20)
    host.write(lines)
    host.enqueue(lines[:10])
    chunk = host.enqueue(lines[10:])
    chunk.write_bytes(chunk.read_bytes()[:-5])
    account = host.account(MemoryBackend())
    assert get_counts(account) == (20, 0, 10, 10)
    assert chunk.name in account["damaged"][0]


def test_the_backlog_omits_the_lines_that_are_on_their_way(host):
    now = END // SECOND
    host.enqueue(make_lines(7), created_at=now - 60)
    host.enqueue(make_lines(3), created_at=now - 1)
    assert Backlog(host.installed).describe(now)["waiting"] == 7


def test_the_copy_begins_with_the_first_line_of_its_oldest_file(host):
    assert host.account(MemoryBackend())["begins_at"] is None
    host.write(make_lines(3, START + 10 * MINUTE))
    assert host.account(MemoryBackend())["begins_at"] == START + 10 * MINUTE
    archive = host.copy.with_name(ARCHIVE)
    archive.write_bytes(format_copy(make_lines(3, START - DAY)))
    os.utime(archive, ns=(START - DAY, START - DAY))
    assert host.account(MemoryBackend())["begins_at"] == START - DAY


@pytest.mark.parametrize(
    ("kept_hours", "retention_days", "expired", "missing"),
    [(168, 7, 72, 0), (168, 0, 72, 0), (168, 30, 0, 72), (2, 7, 72, 166), (2, 0, 0, 238), (0, 0, 0, 240)],
    ids=["known", "unknown", "longer", "wiped, known", "wiped, unknown", "empty"],
)
def test_a_retention_is_no_loss_but_a_wiped_backend_is(host, kept_hours, retention_days, expired, missing):
    host.write(HOURLY)
    backend = MemoryBackend(HOURLY[len(HOURLY) - kept_hours :])
    account = host.account(backend, TEN_DAYS, retention=retention_days * 86_400)
    assert (account["arrived"], account["expired"], account["missing"]) == (kept_hours, expired, missing)


@pytest.mark.parametrize("retention_days", [7, 0])
def test_the_retention_counts_from_now_for_a_period_that_has_ended_earlier(host, retention_days):
    host.write(HOURLY)
    period = Period(END - 10 * DAY, END - 8 * DAY)
    account = host.account(MemoryBackend(HOURLY[72:]), period, retention=retention_days * 86_400)
    assert (account["expired"], account["missing"]) == (48, 0)


def test_an_old_gap_after_older_lines_is_a_loss(host):
    host.write(HOURLY)
    account = host.account(MemoryBackend([*HOURLY[:5], *HOURLY[10:]]), TEN_DAYS)
    assert (account["expired"], account["missing"]) == (0, 5)


def test_an_account_leaves_no_notes_and_deletes_those_of_a_killed_run(host):
    host.account(MemoryBackend())
    stale = host.queue.parent / ".account" / "killed.db"
    stale.touch()
    os.utime(stale, (0, 0))
    host.account(MemoryBackend())
    assert not list(stale.parent.iterdir())
