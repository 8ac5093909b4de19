# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test `ensure_fault` with a fault that deletes a file. The file exists while the service is healthy."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from unit.modules.runner import Runner


@pytest.fixture
def healthy(tmp_path: Path) -> Path:
    file = tmp_path / "healthy"
    file.touch()
    return file


@pytest.fixture
def fault(capsys: pytest.CaptureFixture[str], tmp_path: Path, healthy: Path) -> Runner:
    commands = {
        "inject": ["rm", str(healthy)],
        "rollback": ["touch", str(healthy)],
        "check": ["test", "-e", str(healthy)],
    }
    runner = Runner(
        capsys, "drill.faults.fault_tasks.ensure_fault", commands=commands, directory=str(tmp_path / "state"), wait=5
    )
    runner.options["name"] = "healthy"
    return runner


def test_inject_and_roll_back_with_check_mode(fault: Runner, healthy: Path) -> None:
    assert fault(check=True)["changed"] is True
    assert healthy.exists()
    injected = fault()
    assert (injected["changed"], healthy.exists()) == (True, False)
    assert injected["fault"]["confirmed_at"] is not None
    assert fault(check=True)["changed"] is False
    assert fault()["changed"] is False
    assert fault(check=True, state="rolled_back")["changed"] is True
    assert not healthy.exists()
    rolled_back = fault(state="rolled_back")
    assert (rolled_back["changed"], rolled_back["fault"]["rolled_back_by"], healthy.exists()) == (True, "drill", True)
    assert fault(check=True, state="rolled_back")["changed"] is False
    assert fault(state="rolled_back")["changed"] is False


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"name": "../x"}, "is not a valid fault name"),
        ({"systemd_unit": "loki.service"}, "exactly one of"),
        ({"commands": {"inject": [], "rollback": ["true"], "check": ["true"]}}, "must not be empty"),
        (
            {"commands": {"inject": ["true"], "rollback": ["true"], "check": ["false"]}},
            "Nothing was injected: 'false' failed",
        ),
        ({"commands": {"inject": ["true"], "rollback": ["true"], "check": ["/no/such"]}}, "No such file"),
    ],
)
def test_invalid_options(fault: Runner, options: dict[str, Any], expected: str) -> None:
    result = fault(**options)
    assert result["failed"] is True
    assert expected in result["msg"]


def test_check_mode_detects_an_unhealthy_service(fault: Runner, healthy: Path) -> None:
    healthy.unlink()
    assert "Nothing was injected" in fault(check=True)["msg"]
