# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe a failure, with each form in which Prometheus may see it. "Paged" needs a page in all forms.

What Prometheus sees of a failure depends on settings that it does not show, so each form that cannot be ruled out is
simulated. If only some forms page, the verdict is "unknown".
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple, Optional

from ...alerts.budget import OBJECTIVE
from ...prometheus.matchers import format_selector, require
from ..discovery import KINDS_WITHOUT_RULES
from ..nodes import Estate, Node, View
from ..outcomes import UNKNOWN, Outcome
from ..stack import Server
from .effects import change, end, stop
from .series import Effect

_REGISTRIES = ("consul", "docker", "dockerswarm", "eureka", "marathon", "nerve", "nomad", "serverset")
"""These service discoveries can drop a process that has ended. The others list hosts or pods, which stay."""
_OPAQUE = ("dns", "file", "http")
"""Another program chooses the targets of these, such as consul-template, and may list only the healthy ones."""
_SELECTS_BY_HEALTH = re.compile(r"__meta_\w+_(ready|health|active|sealed)\b|__meta_consul_tags|(tags|filter):")


class Condition(NamedTuple):
    """One answer to a `question` that the observed setup leaves open. `fix` closes a gap that has this condition."""

    question: str
    text: str
    fix: str = ""


@dataclass(frozen=True)
class Form:
    """The effects of a failure if all `conditions` hold, and the seconds before them by their reason."""

    effects: Sequence[Effect] = ()
    conditions: Sequence[Condition] = ()
    delays: dict[str, float] = field(default_factory=dict)

    def assume(self, condition: Condition) -> Form:
        """Return the form with one more condition."""
        return replace(self, conditions=[*self.conditions, condition])

    def list_differences(self, other: Form) -> list[Condition]:
        """Return the conditions that the other form contradicts."""
        questions = {one.question for one in other.conditions}
        return [one for one in self.conditions if one.question in questions and one not in other.conditions]


@dataclass
class Failure:
    """One thing that fails. Times are in seconds.

    Attributes:
        effects: the changes that all `forms` have. For each series, the first matching effect counts.
        targets: the names of all things that this one stands for.
        perhaps: further changes, which happen only under the `condition`. They can turn "nobody" into "unknown".
        dead: the server that evaluates or sends nothing afterwards.
        delays: the time before the first effect, by its reason.
        deadline: the time within which a page is in time.
        horizon: the time for which to look for an alert.
        outcome: the result, if there is nothing to play.
        unseen: the result, if no rule fires.
        rule: an expression that notices the failure.
        has_our_rule: whether deploy_monitoring has a rule for it.
    """

    subject: str
    effects: list[Effect] = field(default_factory=list)
    forms: Sequence[Form] = (Form(),)
    targets: Sequence[str] = ()
    perhaps: list[Effect] = field(default_factory=list)
    condition: str = ""
    dead: Optional[Server] = None
    delays: dict[str, float] = field(default_factory=dict)
    deadline: float = OBJECTIVE
    horizon: float = 86400
    outcome: Optional[Outcome] = None
    unseen: Optional[Outcome] = None
    rule: str = ""
    has_our_rule: bool = True

    def take(self, form: Form) -> Failure:
        """Return the failure in one of its forms."""
        return replace(self, effects=[*form.effects, *self.effects], delays={**self.delays, **form.delays})

    def add_hope(self, effects: Sequence[Effect], condition: str) -> None:
        """Add changes that may happen too."""
        if effects and condition not in self.condition:
            self.condition = f"{self.condition}, or if {condition}" if self.condition else condition
        self.perhaps += effects


def choose(
    estate: Estate,
    nodes: Sequence[Node],
    describe: Callable[[Node], Failure],
    traits: Optional[Mapping[Node, object]] = None,
) -> Iterator[Failure]:
    """Yield the failure of the first process of each class. Processes with different `traits` share no class."""
    living = [node for node in nodes if not node.is_down]
    if nodes and not living:
        reason = f"it cannot be scraped now: {nodes[0].views[0].target.error:.200}"
        yield Failure(nodes[0].name, outcome=Outcome(UNKNOWN, reason, "Repair the target, and assess again."))
    for members in estate.classify_nodes(living, traits or {}):
        yield replace(describe(members[0]), targets=[node.name for node in members])


def select_job(view: View) -> str:
    """Return the selector for the job of a target."""
    return format_selector(require({"job": view.target.job}))


def describe_stop(node: Node) -> Failure:
    """Return the end of a process whose host stays up."""
    leaving = [view for view in node.views if view.target.discovery in _REGISTRIES or needs_health(view)]
    first = node.views[0]
    return Failure(
        node.name,
        forms=add_removal([Form(stop(node.views))], leaving),
        rule=f"{'probe_success' if first.is_probe else 'up'}{select_job(first)} == 0",
        has_our_rule=not node.kinds <= KINDS_WITHOUT_RULES,
    )


def needs_health(view: View) -> bool:
    """Return whether the service discovery may list a target only while it is healthy, or while it leads."""
    target = view.target
    if target.discovery not in ("consul", "kubernetes"):
        return target.discovery in _OPAQUE
    job = view.monitor.pools.get(target.pool)
    follows_role = target.labels.get("service", target.job).endswith(("-active", "-standby"))
    return job is None or follows_role or bool(_SELECTS_BY_HEALTH.search(job))


def remove(views: Sequence[View]) -> Form:
    """Return the removal of targets from the service discovery."""
    # Prometheus applies a discovery every 5 s, and ends the series 2.1 intervals after the last scrape.
    seconds = 5 + 1.1 * max(view.target.interval for view in views)
    effects = [effect for view in views for effect in change(view, {".+": end})]
    return Form(effects, delays={"the service discovery": seconds})


def add_removal(forms: Sequence[Form], leaving: Sequence[View]) -> Sequence[Form]:
    """Return the forms, and each of them again with the `leaving` targets gone."""
    if not leaving:
        return forms
    source = f"the service discovery ({leaving[0].target.discovery})"
    up = f"up{select_job(leaving[0])}"
    stays = Condition("discovery", f"{source} keeps the target")
    leaves = Condition("discovery", f"{source} drops the target", f"Add an alert for: {up} offset 10m unless {up}")
    removal = remove(leaving)
    gone = [Form([*removal.effects, *form.effects], form.conditions, removal.delays) for form in forms]
    return [form.assume(stays) for form in forms] + [form.assume(leaves) for form in gone]
