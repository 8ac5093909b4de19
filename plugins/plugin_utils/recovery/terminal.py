# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect a recovery to the operator's terminal."""

from __future__ import annotations

from functools import partial

from ansible.utils.display import Display

from ...module_utils.report.risks import Consent
from ...module_utils.vault.recovery.engine.context import Terminal
from ...module_utils.vault.recovery.engine.run import Question
from ...module_utils.vault_api.login.key_shares import collect_shares
from .. import run_state
from ..terminal.progress import TaskProgress
from ..terminal.prompts import ask, pause


def open_terminal(progress: TaskProgress, consent: Consent) -> Terminal:
    """Return the terminal for one task."""
    return Terminal(
        say=Display().display,
        report=run_state.report,
        end_job=run_state.end_job,
        consent=consent,
        highlight=Display().display,
        is_verbose=bool(Display().verbosity),
        ask=_ask,
        pause=pause,
        begin_step=progress.begin_step,
        begin_request=progress.begin_next_task,
    )


def _ask(question: Question) -> str | None:
    text, choices = question["text"], question["choices"]
    if "key_threshold" in question:
        shares = collect_shares(partial(ask, is_secret=True), text, question["key_threshold"], question["are_right"])
        return "\n".join(shares)
    while (answer := ask(text, question["is_secret"])) is not None:
        if not choices:
            return answer.strip()
        if (choice := answer.strip().lower()) in choices:
            # Ansible erases the typed line.
            Display().display(f"  {choice}")
            return choice
        text = f"That is none of the choices. {question['text']}"
    return None
