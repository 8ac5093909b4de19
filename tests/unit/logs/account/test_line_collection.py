# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect the local copies of several hosts into one file. Each host is a directory."""

from __future__ import annotations

import gzip
import json
import stat

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.collection import merge
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.host import HostAccount
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND
from unit.logs.account.simulated import DAY, END, PERIOD, START, Host, format_copy, make_lines


def export(directory, lines):
    directory.mkdir(mode=0o700)
    host = Host(directory)
    host.write(lines)
    path = directory / "export"
    with path.open("wb") as file:
        HostAccount(host.installed, PERIOD, "run").export(file)
    return path


def collect(directory, **exports):
    dest = directory / "lines.jsonl"
    results = merge(exports, dest, directory / "sort.db")
    entries = [json.loads(line) for line in dest.read_text().splitlines()]
    return results, entries


def test_the_private_file_has_each_line_of_the_period_once_in_the_order_of_time(tmp_path):
    first, second, third = make_lines(3, START + 1)
    web = export(tmp_path / "web", [third, first, third, (END, {"log": "later"})])
    db = export(tmp_path / "db", [second, first])
    results, entries = collect(tmp_path, web=web, db=db)
    order = [(entry["host"], entry["record"]["log"]) for entry in entries]
    assert order == [("db", "line 0"), ("web", "line 0"), ("db", "line 1"), ("web", "line 2")]
    assert results == {"web": {"lines": 2, "problem": ""}, "db": {"lines": 2, "problem": ""}}
    assert stat.S_IMODE((tmp_path / "lines.jsonl").stat().st_mode) == 0o600


def test_equal_lines_with_a_parsed_time_are_kept_even_if_it_is_outside_of_the_period(tmp_path):
    parsed, earlier = (START + SECOND, {"log": "same"}), (START - DAY, {"log": "late"})
    results, _entries = collect(tmp_path, web=export(tmp_path / "web", [earlier, parsed, parsed, earlier]))
    assert results["web"]["lines"] == 3


def test_an_existing_file_is_kept(tmp_path):
    (tmp_path / "lines.jsonl").write_text("evidence")
    with pytest.raises(CustodesError):
        collect(tmp_path, web=export(tmp_path / "web", make_lines(1)))
    assert (tmp_path / "lines.jsonl").read_text() == "evidence"


def test_a_hostile_line_stays_text(tmp_path):
    record = {"log": '\x1b[2J\x7f\x9b\u202e{{ 6 * 7 }}\n{"host": "db"}', "host": "db", "time": "never"}
    _results, [entry] = collect(tmp_path, web=export(tmp_path / "web", [(START + 5, record)]))
    assert (entry["host"], entry["record"]) == ("web", record)
    assert entry["time"].endswith(".000000005Z")
    assert (tmp_path / "lines.jsonl").read_text().removesuffix("\n").isprintable()


@pytest.mark.parametrize("value", [b"1e999", b"NaN", b"[" * 100_000, b"9" * 400], ids=["inf", "nan", "deep", "long"])
def test_a_line_that_other_programs_cannot_read_is_counted_and_left_out(tmp_path, value):
    invalid = b'files: [%d.000000000, {"value": %s}]\n' % (START // SECOND, value)
    (tmp_path / "export").write_bytes(gzip.compress(invalid + format_copy(make_lines(2))))
    results, entries = collect(tmp_path, web=tmp_path / "export")
    assert len(entries) == 2
    assert results["web"]["problem"]


@pytest.mark.parametrize("size", [1, 5000])
def test_a_damaged_export_is_reported_and_does_not_stop_the_others(tmp_path, size):
    web = export(tmp_path / "web", make_lines(3000))
    web.write_bytes(web.read_bytes()[:size])
    results, entries = collect(tmp_path, web=web, db=export(tmp_path / "db", make_lines(2)))
    assert results["web"]["problem"]
    assert results["db"] == {"lines": 2, "problem": ""}
    assert len(entries) == results["web"]["lines"] + 2
