# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The marker line: its destinations, and the files that are refused."""

from __future__ import annotations

import os
import re
import socket
import time
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends


def test_a_marker_is_valid_and_unique() -> None:
    markers = {marker.new_marker() for _number in range(100)}
    assert len(markers) == 100
    assert all(backends.MARKER.fullmatch(value) for value in markers)


def test_the_line_goes_to_the_journal(tmp_path: Path) -> None:
    path = str(tmp_path / "journal")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind(path)
        journal.settimeout(5)
        start_time = time.time()
        sent_at = marker.write_to_journal("marker-1", path)
        end_time = time.time()
        fields = dict(line.split("=", 1) for line in journal.recv(4096).decode().splitlines())
    assert fields["MESSAGE"].endswith(" marker-1")
    assert (fields["PRIORITY"], fields["SYSLOG_IDENTIFIER"]) == ("6", "custodes")
    assert start_time <= sent_at <= end_time


def test_missing_journal_is_reported(tmp_path: Path) -> None:
    with pytest.raises(LogsError, match="Is systemd-journald running"):
        marker.write_to_journal("marker-1", str(tmp_path / "journal"))


def test_the_line_is_appended_to_a_file(tmp_path: Path) -> None:
    file = tmp_path / "app.log"
    file.write_text("before\n")
    marker.append_to_file("marker-1", str(file))
    before, line = file.read_text().splitlines()
    assert before == "before"
    assert line.endswith("Z custodes: log delivery check marker-1")


def test_the_line_matches_the_parser_of_container_logs(tmp_path: Path) -> None:
    file = tmp_path / "x.log"
    sent_at = marker.append_to_file("marker-1", str(file), "cri")
    # From Fluent Bit's manual, "Container Runtime Interface parser".
    regex = r"^(?P<time>[^ ]+) (?P<stream>stdout|stderr) (?P<logtag>[^ ]*) (?P<log>.*)$"
    parsed = re.match(regex, file.read_text().rstrip("\n"))
    assert parsed
    assert parsed["log"].endswith("marker-1")
    assert (parsed["stream"], parsed["logtag"]) == ("stdout", "F")
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z", parsed["time"])
    assert sent_at > 0


def test_links_and_pipes_and_missing_directories_are_refused(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "shadow")
    os.mkfifo(tmp_path / "pipe")
    reader = os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK)
    for name in ("link", "pipe", "none/app.log"):
        with pytest.raises(LogsError, match="Cannot append a line to"):
            marker.append_to_file("marker-1", str(tmp_path / name))
    os.close(reader)
    assert not (tmp_path / "shadow").exists()
