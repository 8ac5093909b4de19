# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a host tells a drill about its files."""

from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.hosts import miner, survey, tasks
from unit.fake_systemd import FakeSystemd


def test_the_search_lists_the_faults_that_no_timer_has_rolled_back(tmp_path, monkeypatch):
    monkeypatch.setattr(fault, "DIRECTORY", tmp_path)
    for name in ("logs.json", "logs.rolled-back", "certificates.json"):
        (tmp_path / name).touch()
    answer = survey.survey(FakeSystemd(), False, [], [])
    assert answer["faults"] == [str(tmp_path / "certificates.json")]


def test_only_a_missing_file_of_an_agent_is_named(tmp_path):
    written, removed = tmp_path / "written.pem", tmp_path / "removed.pem"
    written.touch()
    assert tasks.await_files([str(written), str(removed)], 0)["answer"] == {"missing": [str(removed)]}


def test_a_miner_that_cannot_start_names_noexec_and_leaves_nothing(tmp_path, monkeypatch):
    """The refusal of a file system with noexec is simulated."""
    monkeypatch.setattr(miner.subprocess, "Popen", mock.Mock(side_effect=PermissionError(13, "Permission denied")))
    with pytest.raises(DrillError, match=r"dr_drill_host_detection_directory .* noexec"):
        miner.start_miner(str(tmp_path), "drill-1", 1)
    assert list(tmp_path.iterdir()) == []
