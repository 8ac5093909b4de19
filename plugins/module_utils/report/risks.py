# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop before a change that can do harm, unless the operator accepts that risk. No answer is never consent."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from ..base.errors import CustodesError
from ..base.text import escape_line
from .commands import format_variable
from .model import Fix, Note, OpenPoint, Remark
from .risk_kinds import KINDS, Kind, Rule

ACCEPT = "custodes_accept_risks"
"""The variable that lists the names of the accepted risks."""
LISTS_OF_NAMES = (ACCEPT, "vault_recovery_accept_risks")
RISKS = "unaccepted_risks"
"""The field of a failed module's result that lists the risks at which it has stopped."""
ACCEPTED_OPTION = "_custodes_accepted_risks"
"""The option with which an action runs that module again."""


class Setting(NamedTuple):
    """A documented variable, and its value that accepts one risk."""

    variable: str
    value: str


@dataclass(frozen=True)
class Risk:
    """A harm that a job has seen before a change, or cannot exclude. Raises ValueError for an undeclared kind.

    Attributes:
        name: a kind of risk_kinds.py. If that has a subject, a colon and the object follow: ``replace_cluster:prod``.
        text: the harm to this object, in full sentences.
        fix: the way to remove the risk, if the job knows more than the kind's remedy.
    """

    name: str
    text: str
    fix: Fix = Fix()  # noqa: RUF009 - it is frozen

    def __post_init__(self) -> None:
        """Check the kind, and take its remedy."""
        if self.name.partition(":")[0] not in KINDS:
            raise ValueError(f"The risk {self.name!r} is not declared in risk_kinds.py.")
        object.__setattr__(self, "fix", self.fix or Fix(self.kind.remedy))

    @property
    def kind(self) -> Kind:
        """The entry of the catalog."""
        return KINDS[self.name.partition(":")[0]]

    @property
    def setting(self) -> Setting | None:
        """The variable that the manual shows for this risk. A refusal prints it in place of the name."""
        if not self.kind.variable:
            return None
        return Setting(self.kind.variable, self.name.partition(":")[2] if self.kind.subject else "true")

    def to_dict(self) -> dict[str, Any]:
        """Return the form for JSON, which `load_risk` reads."""
        return {
            **vars(self),
            "fix": [self.fix.advice, self.fix.command],
            "setting": list(self.setting or ()),
            "is_purpose": self.kind.rule is Rule.PURPOSE,
        }


def load_risk(fields: Mapping[str, Any]) -> Risk:
    """Return the risk that `Risk.to_dict` has written."""
    return Risk(fields["name"], fields["text"], Fix(*fields["fix"]))


class RiskError(CustodesError):
    """The job has stopped before a change, because the operator has not accepted its risks."""

    def __init__(self, message: str, risks: Sequence[Risk]) -> None:
        super().__init__(message)
        self.risks = risks
        self.fields = {RISKS: [risk.to_dict() for risk in risks]}


@dataclass(frozen=True)
class Consent:
    """The operator's word on risks. By default, there is none.

    Attributes:
        read: returns the value of a variable, or None.
        ask: returns the typed answer, or None if no operator can answer.
        report: adds a remark to the result of the job.
        is_plan: the run changes nothing. It asks nothing, and goes on with an open point for each risk.
    """

    read: Callable[[str], object] = lambda _variable: None
    ask: Callable[[str], str | None] = lambda _question: None
    report: Callable[[Remark], None] = lambda _remark: None
    is_plan: bool = False

    def with_hosts(self, hosts: Sequence[Mapping[str, object]]) -> Consent:
        """Return the consent for a job on the controller, in which the variables of its hosts also accept risks."""

        def read(variable: str) -> object:
            own = self.read(variable)
            if variable not in LISTS_OF_NAMES:
                return own
            values = [own, *(variables.get(variable) for variables in hosts)]
            return own if values.count(own) == len(values) else [word for one in values for word in _list_words(one)]

        return replace(self, read=read)

    def is_accepted(self, risk: Risk) -> bool:
        """Return whether a variable accepts the risk."""
        if risk.kind.rule is Rule.REFUSED:
            return False
        if risk.setting and risk.setting.value in _list_words(self.read(risk.setting.variable)):
            return True
        if risk.kind.switch and "true" in _list_words(self.read(risk.kind.switch)):
            return True
        names = {risk.name, risk.kind.name} if risk.kind.rule is Rule.STANDING else {risk.name}
        return any(names.intersection(_list_words(self.read(variable))) for variable in LISTS_OF_NAMES)

    def require(self, *risks: Risk) -> None:
        """Return if the job may make its change. One question covers all risks. Raises RiskError."""
        unaccepted = [risk for risk in risks if not self.is_accepted(risk)]
        if unaccepted and not self.is_plan:
            self._obtain(unaccepted)
            unaccepted = []
        self._report(risks, unaccepted, "The real run asks about it. To accept it, add:")

    def disclose(self, *risks: Risk) -> None:
        """Report harms that a stop would not prevent. Each is an open point, unless a variable accepts it."""
        self._report(risks, [risk for risk in risks if not self.is_accepted(risk)], "To accept it, add:")

    def _report(self, risks: Sequence[Risk], unaccepted: Sequence[Risk], advice: str) -> None:
        # A harm to several objects has one text, which stands once.
        by_text: dict[tuple[str, Fix], list[Risk]] = {}
        for risk in risks:
            if risk.kind.rule is not Rule.PURPOSE:
                by_text.setdefault((risk.text, risk.fix), []).append(risk)
        for (harm, fix), group in by_text.items():
            text = f"Risk: {harm} {fix}"
            if group[0].kind.rule is Rule.REFUSED:
                self.report(OpenPoint(text, Fix("The real run refuses this, because it is known to fail.")))
            elif pending := [risk for risk in group if risk in unaccepted]:
                self.report(OpenPoint(text, Fix(advice, self._format(pending))))
            else:
                self.report(Note(f"Accepted risk: {harm}"))

    def _obtain(self, risks: Sequence[Risk]) -> None:
        described = "\n".join(dict.fromkeys(map(_describe, risks)))
        # The message ends with a sentence, so that a caller's next sentence does not join a line that is to be pasted.
        stopped = "The run has stopped before its change, because"
        if any(risk.kind.rule is Rule.REFUSED for risk in risks):
            raise RiskError(f"{described}\n{stopped} it is known to fail. Nothing accepts that.", risks)
        answer = confirm(self.ask, described)
        if answer is None:
            advice = f"To accept exactly this, add: {escape_line(self._format(risks))}"
            raise RiskError(f"{described}\n{advice}\n{stopped} no operator can answer.", risks)
        if not answer:
            raise RiskError(f"{described}\n{stopped} the answer was no.", risks)

    def _format(self, risks: Sequence[Risk]) -> str:
        """Return the options of ansible-playbook. -e replaces a list, so they repeat the names that are accepted."""
        values: dict[str, list[str]] = {}
        for risk in risks:
            variable, value = risk.setting or (ACCEPT, risk.name)
            earlier = _list_items(self.read(ACCEPT)) if variable == ACCEPT else []
            values.setdefault(variable, earlier).append(value)
        words = []
        for variable, items in values.items():
            distinct = list(dict.fromkeys(items))
            needs_list = len(distinct) > 1 and any("," in item for item in distinct)
            text = json.dumps({variable: distinct}) if needs_list else format_variable(variable, ",".join(distinct))
            words += ["-e", text]
        return shlex.join(words)


def confirm(ask: Callable[[str], str | None], subject: str) -> bool | None:
    """Ask the only question that has yes or no as its answer. Return None if no operator can answer."""
    question = f"{subject}\nType yes to continue, or no"
    while (answer := ask(question)) is not None:
        word = answer.strip().lower()
        if word in ("yes", "no", "n", ""):
            return word == "yes"
        question = f"That is neither yes nor no.\n{subject}\nType yes to continue, or no"
    return None


def _describe(risk: Risk) -> str:
    lines = [f"Risk: {risk.text} {risk.fix.advice}".rstrip(), *(f"  {command}" for command in risk.fix.commands)]
    return "\n".join(map(escape_line, lines))


def _list_items(value: object) -> list[str]:
    if isinstance(value, bool):
        return [str(value).lower()]
    items = value if isinstance(value, (list, tuple)) else str("" if value is None else value).split(",")
    return [text for item in items if (text := str(item).strip())]


def _list_words(value: object) -> list[str]:
    """Return what a variable accepts. Its whole text counts too, because a name can contain a comma."""
    return [*_list_items(value), *([value.strip()] if isinstance(value, str) and value.strip() else [])]
