# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One estate for all tests: a new one, or the one that `drills.keep` keeps in the directory DRILL_ESTATE."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from drills.estate.build import build
from drills.estate.operator import Operator
from drills.estate.state import attach
from drills.estate.upkeep import settle


@pytest.fixture(scope="session")
def estate(tmp_path_factory):
    if kept := os.environ.get("DRILL_ESTATE"):
        yield attach(Path(kept).resolve())
        return
    with build(tmp_path_factory.mktemp("estate")) as built:
        yield built


@pytest.fixture(scope="session")
def operator(estate):
    """An operator who has accepted the plan that the rehearsal has written for the healthy estate."""
    settle(estate)
    operator = Operator(estate)
    operator.plan()
    return operator
