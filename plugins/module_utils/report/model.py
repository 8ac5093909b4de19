# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a job, for people. terminal.py and page.py render it, and escape all of its text."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

NEVER = "never"
"""The value of ``fail_on`` with which no verdict fails a run."""
_MAX_FAILED_ROWS = 12


class Level(Enum):
    """The meaning of a verdict, which gives it its color."""

    GOOD = auto()
    NEUTRAL = auto()
    DOUBTFUL = auto()
    BAD = auto()


class Verdict(NamedTuple):
    """A job's own word or sentence, such as "survives"."""

    text: str
    level: Level


class Evidence(NamedTuple):
    """The observation behind a verdict, and the part of the estate that it covers."""

    seen: str
    covers: str = ""


@dataclass(frozen=True)
class Fix:
    """A next step. `command` can be pasted into a shell."""

    advice: str = ""
    command: str = ""

    def __bool__(self) -> bool:
        """Return whether there is anything to do."""
        return bool(self.advice or self.command)


class Notice(NamedTuple):
    """A fact that is not a row."""

    text: str
    fix: Fix = Fix()


class Fact(NamedTuple):
    """A line of a plan or of a result. `label` is one short word."""

    label: str
    text: str


class Outcome(NamedTuple):
    """The result of a job that has changed something. `attention` comes before the headline."""

    headline: Verdict
    facts: Sequence[Fact]
    next_steps: Sequence[Fix]
    attention: Sequence[Fix] = ()


@dataclass(frozen=True)
class Row:
    """A verdict on one subject. Raises ValueError for a good verdict without its evidence.

    Attributes:
        aside: a few words beside the verdict.
        excerpt: lines of a file.
        members: all subjects that share the row. Only the page has room for them.
    """

    title: str
    verdict: Verdict
    evidence: Evidence
    fix: Fix = field(default_factory=Fix)
    aside: str = ""
    details: Sequence[str] = ()
    excerpt: Sequence[str] = ()
    members: Sequence[str] = ()

    def __post_init__(self) -> None:
        """Check the evidence."""
        has_evidence = self.evidence.seen.strip() and self.evidence.covers.strip()
        if self.verdict.level is Level.GOOD and not has_evidence:
            raise ValueError(f"The verdict '{self.verdict.text}' on '{self.title}' lacks its evidence.")


class Section(NamedTuple):
    """Rows and notices under one heading. An empty section is not shown."""

    title: str
    rows: Sequence[Row] = ()
    notices: Sequence[Notice] = ()


@dataclass(frozen=True)
class Scale:
    """The verdicts of a job, from the best to the worst."""

    levels: Mapping[str, Level]

    @property
    def fail_on_choices(self) -> list[str]:
        """The values of the job's ``fail_on``."""
        _best, *others = self.levels
        return [NEVER, *reversed(others)]

    def get(self, word: str) -> Verdict:
        """Return the verdict for one of the words."""
        return Verdict(word, self.levels[word])

    def rank(self, word: str) -> int:
        """Return a number that is higher for a worse verdict."""
        return list(self.levels).index(word)

    def summarize(self, words: Sequence[str]) -> str:
        """Return the number of each verdict."""
        return ", ".join(f"{word}: {words.count(word)}" for word in self.levels)

    def sort(self, rows: Iterable[Row]) -> list[Row]:
        """Return the rows, the worst first."""
        return sorted(rows, key=lambda row: -self.rank(row.verdict.text))


@dataclass(frozen=True)
class Report:
    """The parts of a result, in the order in which they are shown. Raises ValueError for an unfounded good headline.

    Attributes:
        title: the question that the page answers.
        summary: the counts behind the headline.
        scope: sentences that say what was examined, and when.
        outcome: the word of the `scale` that ``fail_on`` judges.
        obstacle: the reason why the job could not examine its subject, for the error of a run in CI.
    """

    title: str
    headline: Verdict
    summary: str
    scope: Sequence[str]
    attention: Sequence[Notice]
    sections: Sequence[Section]
    next_steps: Sequence[Fix]
    scale: Scale
    outcome: str
    obstacle: str = ""

    def __post_init__(self) -> None:
        """Check the evidence."""
        has_evidence = any(row.verdict.level is Level.GOOD for row in self.rows)
        if self.headline.level is Level.GOOD and not has_evidence:
            raise ValueError(f"No row supports the headline '{self.headline.text}'.")

    @property
    def rows(self) -> list[Row]:
        """The rows of all sections."""
        return [row for section in self.sections for row in section.rows]

    def find_failure(self, fail_on: str) -> str:
        """Return the reason to fail a run in CI, or "". `fail_on` is NEVER, or the best verdict that fails it."""
        if fail_on == NEVER:
            return ""
        refused = list(self.scale.levels)[self.scale.rank(fail_on) :]
        if self.outcome not in refused:
            return ""
        rows = [f"{row.title}: {row.verdict.text}." for row in self.rows if row.verdict.text in refused]
        reason = f"The assessment did not pass. {self.headline.text} ({self.summary})."
        return " ".join(filter(None, [reason, self.obstacle, *rows[:_MAX_FAILED_ROWS]]))
