# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with a real Fluent Bit and its backends. Run them with `make test-all JOB=logs`."""

from __future__ import annotations

from pathlib import Path

import pytest
from integration.conftest import ansible, lab
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.log_backends import TYPES, simulated_types

__all__ = ["ansible", "lab"]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    real = [kind for kind in TYPES if kind not in simulated_types()]
    terminalreporter.write_line(f"Real log backends: {', '.join(real)}. Simulated: {', '.join(simulated_types())}.")


@pytest.fixture
def fluent_bit_path() -> Path:
    """The Fluent Bit program. Without it, the test is skipped."""
    return fluent_bit_binary() or pytest.skip(f"Fluent Bit is not installed. {WHERE_FROM}")
