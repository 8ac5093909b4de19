# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a host tells a drill about its files."""

from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.hosts import survey


def test_the_search_lists_the_faults_that_no_timer_has_rolled_back(tmp_path, monkeypatch):
    monkeypatch.setattr(fault, "DIRECTORY", tmp_path)
    for name in ("logs.json", "logs.rolled-back", "certificates.json"):
        (tmp_path / name).touch()
    answer = survey.survey(lambda _command: (1, "", ""), False, [], [])
    assert answer["faults"] == [str(tmp_path / "certificates.json")]


def test_only_a_missing_file_of_an_agent_is_named(tmp_path):
    written, removed = tmp_path / "written.pem", tmp_path / "removed.pem"
    written.touch()
    assert survey.await_files([str(written), str(removed)], 0) == {"missing": [str(removed)]}
