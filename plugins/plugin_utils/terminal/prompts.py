# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the user a question from an action."""

from __future__ import annotations

import os
import select
import sys
from collections.abc import Iterator
from typing import Any

from ansible.errors import AnsiblePromptInterrupt, AnsiblePromptNoninteractive
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.utils.display import Display

from ...module_utils.base.errors import INTERRUPTED, ProtectionError
from ...module_utils.base.playbooks import runner
from ...module_utils.base.text_files import decode_text
from .progress import ASKING

QUIET_SECONDS = 0.5
"""The longest pause within a paste. SSH delivers a paste in parts."""


class FinalLineBreak:
    """The keys that complete the answer: a line break that no further input follows.

    Display tests each key in the ansible-playbook process, which has the terminal, while the echo is off. A second
    prompt cannot read the rest, because it discards pending input. A worker cannot see the buffer of that process.
    """

    def __iter__(self) -> Iterator[bytes]:
        """Return the line breaks."""
        return iter((b"\r", b"\n"))

    def __contains__(self, key: object) -> bool:
        """Return whether the key completes the answer."""
        return key in tuple(self) and not _has_more_input()


def _has_more_input() -> bool:
    stdin: Any = sys.stdin.buffer
    os.set_blocking(stdin.fileno(), False)
    try:
        is_buffered = bool(stdin.peek(1))
    finally:
        os.set_blocking(stdin.fileno(), True)
    return is_buffered or bool(select.select([stdin], [], [], QUIET_SECONDS)[0])


def _may_ask() -> bool:
    """ansible-runner gives Ansible a terminal at which no operator types."""
    if choice := os.environ.get("CUSTODES_PROMPTS"):
        return bool(boolean(choice, strict=False))
    return not runner.is_job()


def read_answer(prompt: str, *, is_secret: bool) -> str:
    """Return a typed line or a whole paste. Raises AnsiblePromptNoninteractive and AnsiblePromptInterrupt."""
    if not _may_ask():
        raise AnsiblePromptNoninteractive("Prompts are turned off.")
    with ASKING:
        answer = Display().prompt_until(prompt, private=is_secret, complete_input=FinalLineBreak())
    return decode_text(answer, "replace")


def ask(question: str, is_secret: bool) -> str | None:
    """Return the answer, or None if no operator can answer. Raises ProtectionError."""
    prompt = f"{question}{' (input is hidden)' if is_secret else ''}:"
    try:
        return read_answer(prompt, is_secret=is_secret)
    except AnsiblePromptNoninteractive:
        return None
    except AnsiblePromptInterrupt:
        raise ProtectionError(INTERRUPTED) from None


def pause(text: str, seconds: int) -> bool:
    """Show a text, and wait. Return False if the operator presses Enter or Ctrl+C, or if no operator can."""
    if not _may_ask():
        return False
    try:
        with ASKING:
            Display().prompt_until(text, private=True, seconds=seconds, interrupt_input=(b"\r", b"\n", b"\x03"))
    except (AnsiblePromptNoninteractive, AnsiblePromptInterrupt):
        return False
    return True
