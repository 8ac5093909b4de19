# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every command in the runbooks and guides is valid."""

from __future__ import annotations

import pytest
from lab.documented import (
    ROOT,
    UNCHECKED,
    Command,
    MissingProgramError,
    commands,
    pages,
    problems,
    programs,
)

COMMANDS = [command for page in pages() for command in commands(page.read_text(), str(page.relative_to(ROOT)))]


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: f"{command.page}:{command.line}")
def test_documented_command_is_valid(command: Command) -> None:
    try:
        errors = problems(command.text)
    except MissingProgramError as missing:
        pytest.skip(f"{command}: {missing}")
    assert errors == [], str(command)


def test_every_unchecked_program_appears_in_the_docs() -> None:
    used = {name for command in COMMANDS for name in programs(command.text)}
    assert set(UNCHECKED) - used == set()
