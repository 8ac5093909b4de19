# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The procedures of this package, and the entry point of the playbooks.

- restore/ recovers a cluster from a snapshot. rebuild/ adds the steps for blank hosts and for a takeover.
- quorum/ recovers a cluster from its surviving nodes.
- replace/ builds a node on a blank host, and joins it to a living cluster.
- failover/ makes the other one of two sites the active one.

All begin with first_steps.py.
In each of them, decide.py has the order, steps.py lists the steps, and the files ``*_steps.py`` do the work.
engine/ runs a procedure and keeps its journal, common/ has the steps that they share, and report/ writes the record.
"""

from __future__ import annotations

from typing import Any

from . import first_steps
from .engine import loop
from .engine.context import Context
from .engine.procedure_options import DrillOptions, FailoverOptions, QuorumOptions, ReplaceOptions, RestoreOptions
from .engine.settings import Settings
from .engine.step import BaseStep, Procedure
from .failover.decide import FAILOVER
from .quorum.decide import QUORUM
from .rebuild.decide import RECOVERY
from .replace.decide import REPLACEMENT

_PROCEDURES = {
    RestoreOptions: RECOVERY,
    DrillOptions: RECOVERY,
    QuorumOptions: QUORUM,
    ReplaceOptions: REPLACEMENT,
    FailoverOptions: FAILOVER,
}


def choose_procedure(settings: Settings) -> Procedure:
    """Return the procedure that the playbook has asked for."""
    return _PROCEDURES[type(settings.procedure)]


def advance(context: Context, through: int, answers: loop.Answers = ()) -> dict[str, Any]:
    """Continue the run that a function of opening.py has returned. See `loop.advance`."""
    chosen = choose_procedure(context.settings)

    def decide(current: Context) -> BaseStep | None:
        return chosen.decide(current) if current.run.is_open else first_steps.decide(current)

    whole = Procedure((*first_steps.FirstStep, *chosen.steps), decide, chosen.explain)
    return loop.advance(whole, context, through, answers)
