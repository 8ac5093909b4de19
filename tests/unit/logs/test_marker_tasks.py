# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks that log and find a marker: their own log messages, and the options that they refuse."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from unit.closed_port import CLOSED
from unit.modules.runner import Runner

MARKER = "marker-0f6a5dd0c6bb4a5d8a2a07cbe1cf7d4e"


@pytest.fixture
def logged(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the messages that Ansible logs on the host."""
    lines: list[str] = []
    monkeypatch.setattr(AnsibleModule, "log", lambda _self, msg, log_args=None: lines.append(f"{msg} {log_args}"))
    return lines


def test_the_search_logs_no_line_with_the_marker(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, logged: list[str]
) -> None:
    """Otherwise Fluent Bit would ship this line, and the search would find it."""
    search = Runner(capsys, "logs.tasks.find_marker", marker=MARKER, wait=0)
    result = search.fails(backends=[{"name": "f", "type": "file", "url": str(tmp_path / "x")}])
    assert logged
    assert not any(MARKER in line for line in logged)
    # The error message still shows the marker, because the operator needs it to search manually.
    expected = f"f did not return the line {MARKER} within 0 seconds. f responded but did not return the line."
    assert result["msg"].startswith(expected)


def test_no_secret_is_logged_or_printed(capsys: pytest.CaptureFixture[str], logged: list[str]) -> None:
    search = Runner(capsys, "logs.tasks.find_marker", marker=MARKER, wait=0)
    backend = {"name": "x", "type": "loki", "url": f"http://{CLOSED}"}
    search.fails(backends=[{**backend, "token": "s3cret-token"}, {**backend, "name": "y", "password": "s3cret-pass"}])
    assert "s3cret" not in search.output + "".join(logged)


def test_the_task_logs_only_the_marker_line(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, logged: list[str]
) -> None:
    send = Runner(capsys, "logs.tasks.write_marker", file=str(tmp_path / "app.log"))
    assert send(check=True)["changed"]
    assert not (tmp_path / "app.log").exists()
    result = send()
    assert (tmp_path / "app.log").read_text().endswith(f" {result['marker']}\n")
    assert not any(result["marker"] in line for line in logged)


def test_the_default_is_the_journal(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    markers: list[str] = []

    def write_to_journal(text: str) -> float:
        markers.append(text)
        return 1.5

    monkeypatch.setattr(marker, "write_to_journal", write_to_journal)
    result = Runner(capsys, "logs.tasks.write_marker")()
    assert (result["marker"], result["time"]) == (markers[0], 1.5)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"marker": "x` or `"}, "is not a valid marker"),
        ({"backends": []}, "backends option is empty"),
        ({"backends": [{"name": "x", "type": "loki", "url": "loki"}]}, "url option must have the form"),
    ],
)
def test_invalid_options_are_refused_before_the_first_request(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, given: dict[str, Any], message: str
) -> None:
    monkeypatch.setattr(backends, "wait", None)
    defaults = {"marker": MARKER, "backends": [{"name": "f", "type": "file", "url": "/x"}]}
    result = Runner(capsys, "logs.tasks.find_marker")(**{**defaults, **given})
    assert message in result["msg"]
    assert result["error_type"] == "LogsError"
