# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The single questions of the procedures."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Optional

from ..engine import settings as names
from ..engine.context import Context
from ..engine.run import Question, Run
from ..engine.settings import Settings
from ..engine.step import Interview

ShareTest = Callable[[Context, Sequence[str]], Optional[bool]]
"""Returns whether the key shares are right, or None if that cannot be tested."""


def _ask(name: str, text: str) -> Interview:
    return Interview(lambda _context: [Question(name=name, text=text, is_secret=True, choices=[])])


def ask_for_shares(subject: str, test: ShareTest = lambda _context, _shares: None) -> Interview:
    """Return the question for key shares. It is repeated while `test` returns False."""

    def list_questions(context: Context) -> list[Question]:
        question = Question(name=names.KEY_SHARES, text=f"The recovery needs {subject}.", is_secret=True, choices=[])
        return [{**question, "key_threshold": context.run.key_threshold, "are_right": partial(test, context)}]

    return Interview(list_questions)


AGE_KEY = _ask(names.AGE_KEY, "Enter the private age key that decrypts the snapshots, or paste its file")
LOGIN = _ask(
    names.LOGIN,
    "These nodes cannot generate a root token from key shares. To verify the restored cluster, enter a token that "
    "existed when the snapshot was taken, has not expired, and may read the canary. Enter nothing to see the other "
    "ways",
)
PROMOTER = _ask(
    names.PROMOTER,
    "Enter a token with 'update' on sys/storage/raft/promote, or nothing to promote the nodes yourself later",
)
OWN_SHARES = ask_for_shares("the key shares of this cluster")


def lacks_key_shares(run: Run, settings: Settings) -> bool:
    """Return whether the plan needs key shares that no variable has."""
    return bool(run.key_threshold) and not settings.key_shares and not run.check_mode
