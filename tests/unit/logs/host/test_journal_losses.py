# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The messages about lost lines become times. journalctl is simulated."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import journal_losses

JOURNAL = [{"name": "systemd", "db": "/storage/journal.db"}]


@pytest.fixture
def find(tmp_path, monkeypatch):
    (tmp_path / "run/systemd/journal").mkdir(parents=True)
    monkeypatch.setenv("PATH", str(tmp_path))

    def search(sections, own, suppressed):
        program = tmp_path / "journalctl"
        program.write_text(f'#!/bin/sh\ncase "$*" in *--grep*) {own} ;; *) {suppressed} ;; esac\n')
        program.chmod(0o755)
        return sorted(journal_losses.find(sections, 0, 1000, str(tmp_path)))

    return search


def show(*entries):
    lines = [json.dumps({"__REALTIME_TIMESTAMP": f"{time}000000", "MESSAGE": text}) for time, text in entries]
    return "; ".join(f"echo '{line}'" for line in lines)


def test_each_cause_has_its_first_and_last_time(find):
    own = show(*((time, "[error] [input chunk] no available chunk") for time in (100, 110, 160)))
    suppressed = show(*((500, f"Suppressed 9 messages from {unit}.service") for unit in ("app", "fluent-bit")))
    disk, limit = find(JOURNAL, own, suppressed)
    assert (disk[:2], limit[:2]) == ((100, 160), (470, 500))
    assert "app.service" in limit.cause
    assert find([{"name": "tail"}], own, suppressed) == [disk]


def test_only_a_failed_search_is_an_error(find):
    assert find(JOURNAL, "exit 1", "exit 0") == []
    with pytest.raises(LogsError, match="Bad message"):
        find(JOURNAL, "echo Bad message >&2; exit 1", "exit 0")
