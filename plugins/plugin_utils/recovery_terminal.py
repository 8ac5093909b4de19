# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect a recovery to the operator's terminal."""

from __future__ import annotations

from functools import cache, partial

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Question
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import collect_shares
from ansible_collections.custodes.security_dr.plugins.plugin_utils.progress import TaskProgress
from ansible_collections.custodes.security_dr.plugins.plugin_utils.prompts import ask


def open_terminal(progress: TaskProgress) -> Terminal:
    """Return the terminal for one task."""

    @cache
    def warn(message: str) -> None:
        # Since 2.19, Ansible would show a warning only at the end of the task, after the question that it concerns.
        Display().display(f"[WARNING]: {message}", color="bright purple", stderr=True)

    return Terminal(
        say=Display().display,
        warn=warn,
        highlight=Display().display,
        is_verbose=bool(Display().verbosity),
        ask=_ask,
        begin_step=progress.begin_step,
        begin_request=progress.begin_next_task,
    )


def _ask(question: Question) -> str | None:
    text, choices = question["text"], question["choices"]
    if "key_threshold" in question:
        return "\n".join(collect_shares(partial(ask, is_secret=True), text, question["key_threshold"]))
    while (answer := ask(text, question["is_secret"])) is not None:
        if not choices:
            return answer.strip()
        if (choice := answer.strip().lower()) in choices:
            # Ansible erases the typed line.
            Display().display(f"  {choice}")
            return choice
        text = f"That is none of the choices. {question['text']}"
    return None
