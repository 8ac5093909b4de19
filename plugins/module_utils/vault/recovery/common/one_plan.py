# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one plan of a run. Several steps add to it, and the operator sees each fact once."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from ....report.model import Fact
from ....report.terminal import render_facts
from ..engine.context import Context
from ..engine.stored import Stored

DETAIL = "Detail"
"""The label of a fact that only the record, -v and --check show."""
NOTE, RISK = "Note", "Risk"
"""The labels of a fact that stops no run, and of a harm that a later question covers."""
_DURATION = re.compile(r"(?: [\d.]+ (?:s|min|h|d)\b)+")


@dataclass
class OnePlan(Stored):
    """`title` is empty until the plan is on the screen. `facts` has each label with its text."""

    title: str = ""
    facts: list[list[str]] = field(default_factory=list)

    def list_lines(self) -> list[str]:
        """Return the plan for the record."""
        return [text if label == DETAIL else f"{label}: {text}" for label, text in self.facts]


def show(context: Context, title: str, facts: Iterable[Fact]) -> None:
    """Show the plan. If the run has shown one, only add the new facts."""
    plan = context.journal.get(OnePlan)
    if not plan.title:
        facts = [*facts, *(Fact(*earlier) for earlier in plan.facts)]
        context.journal.put(OnePlan(title))
        mode = " (--check: this run changes nothing)" if context.run.check_mode else ""
        context.say(["", context.clean(title) + mode])
    add(context, facts)


def add(context: Context, facts: Iterable[Fact]) -> None:
    """Show the facts that the plan lacks, or keep them until it is shown. A grown age makes no new fact."""
    plan = context.journal.get(OnePlan)
    shows_details = context.terminal.is_verbose or context.run.check_mode
    known = {_DURATION.sub("", text) for _label, text in plan.facts}
    for fact in facts:
        text = context.clean(fact.text)
        ageless = _DURATION.sub("", text)
        if ageless in known:
            continue
        known.add(ageless)
        plan.facts.append([fact.label, text])
        if plan.title and (shows_details or fact.label != DETAIL):
            context.show(render_facts([Fact(fact.label, text)]))


def add_key_shares(context: Context) -> None:
    """Say how many key shares the run needs."""
    if count := context.run.key_threshold:
        add(context, [Fact("Needs", f"{count} key share{'s' * (count != 1)}.")])


def label(name: str, texts: Iterable[str]) -> list[Fact]:
    """Return a fact with this label for each text."""
    return [Fact(name, text) for text in texts]
