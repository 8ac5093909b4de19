# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop before a change that can do harm, unless the operator accepts that risk. No answer is never consent."""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from ..base.errors import CustodesError
from ..base.text import escape_line
from .commands import format_variable
from .model import Fix, Note, OpenPoint, Remark

ACCEPT = "custodes_accept_risks"
"""The variable that lists the names of the accepted risks."""
_LISTS_OF_NAMES = (ACCEPT, "vault_recovery_accept_risks")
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
    """A harm that a job has seen before a change, or cannot exclude.

    Attributes:
        name: the word that accepts it. If it must accept only one object, it ends with that: ``replace_cluster:prod``.
        text: the harm, in full sentences.
        fix: the way to remove the risk.
        setting: the variable that the manual shows for this risk. A refusal prints it in place of the name.
        is_purpose: the harm is what the operator has asked for, such as a wipe. A plan and a result do not repeat it.
    """

    name: str
    text: str
    fix: Fix = Fix()  # noqa: RUF009 - it is frozen
    setting: Setting | None = None
    is_purpose: bool = False

    def to_dict(self) -> dict[str, Any]:
        """Return the form for JSON, which `load_risk` reads."""
        return {**vars(self), "fix": [self.fix.advice, self.fix.command], "setting": list(self.setting or ())}


def load_risk(fields: Mapping[str, Any]) -> Risk:
    """Return the risk that `Risk.to_dict` has written."""
    setting = Setting(*fields["setting"]) if fields["setting"] else None
    return Risk(fields["name"], fields["text"], Fix(*fields["fix"]), setting, fields["is_purpose"])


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

    def is_accepted(self, risk: Risk) -> bool:
        """Return whether a variable accepts the risk."""
        if risk.setting and risk.setting.value in _list_words(self.read(risk.setting.variable)):
            return True
        return any(risk.name in _list_words(self.read(variable)) for variable in _LISTS_OF_NAMES)

    def require(self, *risks: Risk) -> None:
        """Return if the job may make its change. One question covers all risks. Raises RiskError."""
        unaccepted = [risk for risk in risks if not self.is_accepted(risk)]
        if unaccepted and not self.is_plan:
            self._obtain(unaccepted)
        for risk in risks:
            if risk.is_purpose:
                continue
            if self.is_plan and risk in unaccepted:
                text = f"Risk: {risk.text} {risk.fix}".strip()
                self.report(
                    OpenPoint(text, Fix("The real run asks about it. To accept it, add:", self._format([risk])))
                )
            else:
                self.report(Note(f"Accepted risk: {risk.text}"))

    def _obtain(self, risks: Sequence[Risk]) -> None:
        described = "\n".join(line for risk in dict.fromkeys(risks) for line in _describe(risk))
        answer = confirm(self.ask, described)
        # The message ends with a sentence, so that a caller's next sentence does not join a line that is to be pasted.
        stopped = "The run has stopped before its change, because"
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


def _describe(risk: Risk) -> list[str]:
    lines = [f"Risk: {risk.text} {risk.fix.advice}".rstrip(), *(f"  {command}" for command in risk.fix.commands)]
    return list(map(escape_line, lines))


def _list_items(value: object) -> list[str]:
    if isinstance(value, bool):
        return [str(value).lower()]
    items = value if isinstance(value, (list, tuple)) else str("" if value is None else value).split(",")
    return [text for item in items if (text := str(item).strip())]


def _list_words(value: object) -> list[str]:
    """Return what a variable accepts. Its whole text counts too, because a name can contain a comma."""
    return [*_list_items(value), *([value.strip()] if isinstance(value, str) and value.strip() else [])]
