# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a quorum recovery that give the nodes their votes, and report the votes that are missing."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ....base.errors import CustodesError
from ....vault_api.login import auth
from ....vault_api.nodes import operator
from ..common.redundancy_steps import await_voters, record_redundancy
from ..engine.context import Context
from ..engine.settings import PROMOTER
from .progress import QuorumRun


def _list_planned_voters(context: Context) -> list[str]:
    return [peer["id"] for peer in context.journal.get(QuorumRun).plan.peers if not peer["non_voter"]]


def promote(context: Context, login: Mapping[str, Any] | None = None) -> None:
    """Make the planned voters permanent. OpenBao keeps its non-voters in storage, which peers.json does not change."""
    progress = context.journal.get(QuorumRun)
    try:
        with context.session(login) as client:
            operator.promote(client, _list_planned_voters(context), 30.0)
        progress.voter_problem = ""
    except CustodesError as error:
        # The cluster serves requests, so the run goes on.
        progress.voter_problem = context.hide(error)
        if context.settings.ask_token and not login:
            context.say([progress.voter_problem])


def promote_with_token(context: Context) -> None:
    """Repeat the promotion with the operator's token. Without one, the record has the commands."""
    if token := context.settings.typed.get(PROMOTER):
        promote(context, auth.with_token(context.settings.auth, token))


def wait_redundant(context: Context) -> None:
    """Wait until the cluster tolerates the loss of a node, unless a promotion has failed. Waiting promotes no node."""
    progress = context.journal.get(QuorumRun)
    timeout = 0 if progress.voter_problem else context.settings.redundancy_timeout
    progress.voters, problem = await_voters(context, timeout)
    record_redundancy(context, progress.voters, progress.voter_problem or problem)


def note_absent(context: Context) -> None:
    """Record the lost nodes that have not joined. The summary shows only the last problem, so repeat the other."""
    progress = context.journal.get(QuorumRun)
    # Without an answer from autopilot, only the voters in peers.json are certain.
    voters = progress.voters or f"at least {len(_list_planned_voters(context))}"
    absent = ", ".join(progress.absent)
    problem = f"Voters left: {voters}. Replace these nodes, and never start them with their old data: {absent}."
    context.record(
        "Lost nodes have not joined", {"redundant": False}, problem=f"{problem} {progress.voter_problem}".strip()
    )
