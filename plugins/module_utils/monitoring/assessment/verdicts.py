# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide who is paged for one failure."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence

from ...base.errors import AlertingError
from ..prometheus.matchers import Labels
from .delivery import HEARTBEAT_FIX, Delivery
from .outcomes import DEPLOY, LATE, NO_RULE, NOBODY, NOTIFIED, PAGED, UNKNOWN, UNWATCHED, Outcome, choose_best
from .prediction.forms import Failure
from .prediction.promtool import Promtool
from .prediction.series import Copier, Effect
from .prediction.simulation import Simulation, list_horizons
from .relabeling import get_external_labels
from .stack import Monitor, Stack

MAX_SECONDS = 300
"""Time after which the remaining failures are unknown."""

_NO_FURTHER_RULE = "no further rule fires"
_LONG_HISTORY = 7200
"""An alert that compares with the last two hours appears only at this horizon, although it may fire immediately."""


class Judge:
    """Plays the `failures` of a stack at the Unix time `now`, with the program `promtool`."""

    def __init__(
        self, stack: Stack, delivery: Delivery, failures: Sequence[Failure], promtool: str, now: float
    ) -> None:
        self._stack = stack
        self._delivery = delivery
        self._ends_at = time.monotonic() + MAX_SECONDS
        rule_sets = {frozenset(rule.expression for rule in monitor.rulebook.rules) for monitor in stack.monitors}
        self._are_replicas = len(rule_sets) == 1
        self._setups = {monitor: _describe_setup(monitor) for monitor in stack.monitors}
        self._has_our_rules = any(rule.is_ours for monitor in stack.monitors for rule in monitor.rulebook.rules)
        played = [failure.take(form) for failure in failures for form in failure.forms]
        failing = {effect.target for failure in played for effect in failure.effects + failure.perhaps}
        self._copiers = {monitor: Copier(monitor, failing, now) for monitor in stack.monitors}
        self._promtools = {one: Promtool(promtool, now, get_external_labels(one.config)) for one in stack.monitors}

    def decide(self, failure: Failure) -> Outcome:
        """Return the best way in which anyone learns of the failure, in whatever form it happens."""
        if failure.outcome:
            return failure.outcome
        try:
            played = [failure.take(form) for form in failure.forms]
            outcome = _combine(failure, [self._play(one, one.effects) for one in played])
            return next(self._iter_hopes(played[-1], outcome), outcome) if outcome.verdict == NOBODY else outcome
        except AlertingError as error:
            return Outcome(UNKNOWN, str(error))

    def simulate(self, failure: Failure, seconds: float) -> list[Simulation]:
        """Play a failure of one form to the end of `seconds`, with and without its possible effects.

        Unlike `decide`, this does not stop at the first page. Raises AlertingError.
        """
        simulations = list(self._iter_simulations(failure, failure.effects))
        if failure.perhaps:
            simulations += self._iter_simulations(failure, failure.effects + failure.perhaps)
        for simulation in simulations:
            for horizon in list_horizons(seconds):
                simulation.advance(horizon)
        return simulations

    def _iter_simulations(self, failure: Failure, effects: Sequence[Effect]) -> Iterator[Simulation]:
        """Yield the failure on each server that sees it. Of equal servers, the first stands for all."""
        played = []
        for monitor in self._stack.monitors:
            own = [effect for effect in effects if effect.monitor is monitor]
            key = (self._setups[monitor], [effect.selector for effect in own])
            if own and monitor is not failure.dead and key not in played:
                played.append(key)
                yield Simulation(monitor, self._copiers[monitor], self._promtools[monitor], own)

    def _play(self, failure: Failure, effects: Sequence[Effect]) -> Outcome:
        simulations = list(self._iter_simulations(failure, effects))
        silence = _explain_silence(failure, is_watched=bool(simulations), has_our_rules=self._has_our_rules)
        best = silence
        for horizon in list_horizons(failure.horizon):
            if time.monotonic() > self._ends_at:
                return choose_best(
                    [best, Outcome(UNKNOWN, f"the assessment reached its time limit of {MAX_SECONDS} s")]
                )
            for simulation in simulations:
                simulation.advance(horizon)
                outcomes = list(self._delivery.follow(failure, [one for run in simulations for one in run.firings]))
                fix = choose_best(outcomes).fix if outcomes else ""
                outcomes += [Outcome(UNKNOWN, doubt, fix) for run in simulations for doubt in run.doubts]
                best = choose_best(outcomes or [silence])
                # Only a server with other rules could add an alert that inhibits this page.
                if best.verdict == PAGED and self._are_replicas:
                    break
            # After a warning to a chat, a critical alert may still page in time.
            is_settled = best.verdict == LATE or (best.verdict == NOTIFIED and horizon >= failure.deadline)
            if best.verdict == PAGED or (is_settled and horizon >= _LONG_HISTORY):
                break
        standing = sorted(rule.name for simulation in simulations for rule in simulation.standing)
        if best is silence and standing:
            reason = f"{_NO_FURTHER_RULE}, but {standing[0]} is active for this target already"
            return Outcome(UNKNOWN, reason, f"Resolve {standing[0]}, and assess again.")
        return best

    def _iter_hopes(self, failure: Failure, outcome: Outcome) -> Iterator[Outcome]:
        """Yield the reasons why somebody may be paged although the certain effects page nobody."""
        heartbeats = self._delivery.list_heartbeat_receivers
        if stopped := heartbeats() - heartbeats(failure.dead):
            reason = f"the heartbeat to {', '.join(sorted(stopped))} stops, and the page depends on that service"
            yield Outcome(UNKNOWN, reason, "Check the service's timeout. A page within 2 min needs a second server.")
        if failure.perhaps:
            possible = self._play(failure, failure.effects + failure.perhaps)
            if possible.verdict != NOBODY and not possible.reason.startswith(_NO_FURTHER_RULE):
                yield Outcome(UNKNOWN, f"only if {failure.condition}: {possible.reason}", outcome.fix)
        yield from iter_unread(self._stack, outcome)


def _describe_setup(monitor: Monitor) -> object:
    """Return all that decides the pages of a server, except the labels that name it."""

    def omit_name(labels: Labels) -> Labels:
        return {name: value for name, value in labels.items() if name != "prometheus" and "replica" not in name}

    rules = [
        (rule.name, rule.expression, rule.duration, rule.interval, rule.error, omit_name(rule.labels))
        for rule in monitor.rulebook.rules
    ]
    targets = {key: (target.interval, target.labels) for key, target in monitor.targets.items()}
    external_labels = omit_name(get_external_labels(monitor.config))
    return rules, targets, external_labels, monitor.config.get("alerting"), monitor.link_problems


def _combine(failure: Failure, outcomes: Sequence[Outcome]) -> Outcome:
    """Return the outcome of the worst form. If the forms disagree, it names the condition."""
    best, worst = choose_best(outcomes), max(outcomes, key=lambda outcome: outcome.rank)
    if best.verdict == worst.verdict:
        return worst
    bad_form = failure.forms[outcomes.index(worst)]
    good_forms = [form for form, one in zip(failure.forms, outcomes) if one.verdict == best.verdict]
    conditions = min(map(bad_form.list_differences, good_forms), key=len)
    text = " and ".join(condition.text for condition in conditions)
    if worst.verdict in (LATE, NOTIFIED):
        return worst._replace(reason=f"{worst.reason}, if {text}")
    fix = conditions[0].fix or f"Add an alert for: {failure.rule}"
    if worst.reason == NO_RULE or worst is failure.unseen:
        return Outcome(UNKNOWN, f"no rule fires if {text}", fix)
    return Outcome(UNKNOWN, f"if {text}: {worst.reason}", worst.fix if worst.verdict == NOBODY else fix)


def iter_unread(stack: Stack, outcome: Outcome) -> Iterator[Outcome]:
    """Yield an outcome in place of "nobody" for each Prometheus whose rules are not known."""
    for error in stack.unread_monitors:
        reason = f"{outcome.reason}, but another Prometheus cannot be read. {error}"
        yield Outcome(UNKNOWN, reason, "Add an address of that server that works from here to monitoring_prometheus.")


def _explain_silence(failure: Failure, *, is_watched: bool, has_our_rules: bool) -> Outcome:
    if isinstance(failure.dead, Monitor) and not is_watched:
        fix = f"Let a second Prometheus scrape this one, and {HEARTBEAT_FIX}."
        return Outcome(NOBODY, UNWATCHED, fix)
    if failure.has_our_rule and not has_our_rules:
        fix = DEPLOY
    elif failure.rule:
        return failure.unseen or Outcome(NOBODY, NO_RULE, f"Add an alert for: {failure.rule}")
    else:
        fix = "Run deploy_monitoring again. If a note says that it does not install an alert, follow that note."
    interval = max((effect.target.interval for effect in failure.effects), default=0)
    if interval > 30:
        fix += f" Scrape every 10 s: at {interval:g} s, a rate over one minute has no result."
    return failure.unseen or Outcome(NOBODY, NO_RULE, fix)
