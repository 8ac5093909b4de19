# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The single questions of the procedures."""

from __future__ import annotations

from ..engine import settings as names
from ..engine.context import Context
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Question, Run
from ..engine.settings import Settings
from ..engine.step import Interview


def _ask(name: str, text: str, *, is_secret: bool = True) -> Interview:
    return Interview(lambda _context: [Question(name=name, text=text, is_secret=is_secret, choices=[])])


def _ask_for_shares(subject: str) -> Interview:
    text = f"The recovery needs {subject}."
    question = Question(name=names.KEY_SHARES, text=text, is_secret=True, choices=[])
    return Interview(lambda context: [{**question, "key_threshold": context.run.key_threshold}])


def _ask_for_site(context: Context) -> list[Question]:
    text = f"Type site-{context.settings.get(FailoverOptions).to} to carry out this plan"
    return [Question(name=names.CONFIRMATION, text=text, is_secret=False, choices=[])]


AGE_KEY = _ask(names.AGE_KEY, "Enter the private age key that decrypts the snapshots, or paste its file")
CONFIRMATION = Interview(_ask_for_site)
LEASES = _ask(
    names.LEASES,
    "The restored cluster will revoke these leases, unless you block its access first. To continue, type yes",
    is_secret=False,
)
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
KEY_SHARES = _ask_for_shares(
    "the key shares (unseal keys or recovery keys) of the cluster that the snapshot was taken from"
)
RECOVERY_SHARES = _ask_for_shares("the recovery key shares that were valid when the escrow snapshot was made")
OWN_SHARES = _ask_for_shares("the key shares of this cluster")
UNSEAL_SHARES = _ask_for_shares("the key shares that unseal this cluster today")


def lacks_key_shares(run: Run, settings: Settings) -> bool:
    """Return whether the plan needs key shares that no variable has."""
    return bool(run.key_threshold) and not settings.key_shares and not run.check_mode
