# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a job, for people. terminal.py, page.py and markdown.py render it, and escape all of its text."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import ClassVar, NamedTuple, Union

NEVER = "never"
"""The value of ``fail_on`` with which no verdict fails a run."""
MAX_ROWS = 200
"""The rows of a table or a timeline in a file for people."""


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

    def __str__(self) -> str:
        """Return the step as one text, for a record."""
        return f"{self.advice} {self.command}".strip()

    @property
    def commands(self) -> Sequence[str]:
        """The lines to show below the advice."""
        return [self.command] if self.command else []


@dataclass(frozen=True)
class RepeatedFix(Fix):
    """One next step for several objects, each with its own command."""

    object_commands: tuple[str, ...] = ()

    @property
    def commands(self) -> Sequence[str]:
        """The lines to show below the advice."""
        return self.object_commands


@dataclass(frozen=True)
class Remark:
    """A statement of a job about its work: an `OpenPoint` or a `Note`. Before a change, a harm is a `risks.Risk`."""

    kind: ClassVar[str]
    text: str
    fix: Fix = Fix()

    def __str__(self) -> str:
        """Return the statement and its fix as one text."""
        return f"{self.text} {self.fix}".strip()

    def to_dict(self) -> dict[str, str]:
        """Return the form for JSON, which `load_remark` reads."""
        return {"kind": self.kind, "text": self.text, "advice": self.fix.advice, "command": self.fix.command}


@dataclass(frozen=True)
class OpenPoint(Remark):
    """A part of the job is not done, or was not shown to work. The job finishes what it can, and then fails."""

    kind = "open_point"


@dataclass(frozen=True)
class Note(Remark):
    """Nothing is wrong, or only the operator can do it. It stands once, below the verdict."""

    kind = "note"

    @classmethod
    def from_step(cls, step: Fix) -> Note:
        """Return the note for a step that only the operator can take."""
        return cls(step.advice, Fix(command=step.command))


def load_remark(fields: Mapping[str, str]) -> Remark:
    """Return the remark that `Remark.to_dict` has written."""
    remark_type = Note if fields["kind"] == Note.kind else OpenPoint
    return remark_type(fields["text"], Fix(fields["advice"], fields["command"]))


class Notice(NamedTuple):
    """An item of an assessment that is not a row."""

    text: str
    fix: Fix = Fix()


class Fact(NamedTuple):
    """A line of a plan or of a result. `label` is one short word."""

    label: str
    text: str


Cell = Union[str, Verdict, Fix]


class Table(NamedTuple):
    """Many things of one kind. With empty `columns`, there is no head.

    The screen shows the first `screen_rows`, and a file the first `file_rows`.
    """

    columns: Sequence[str]
    rows: Sequence[Sequence[Cell]]
    screen_rows: int = 10
    file_rows: int = MAX_ROWS

    def limit(self, count: int) -> tuple[Sequence[Sequence[Cell]], str]:
        """Return the first rows, and a sentence on the others or ""."""
        omitted = len(self.rows) - count
        return self.rows[:count], f"And {omitted} more. The JSON record has all." if omitted > 0 else ""


class Span(NamedTuple):
    """A period, in seconds from the start of its timeline."""

    name: str
    begin: float
    end: float
    level: Level


class Timeline(NamedTuple):
    """Periods that the page draws to scale. `mark` is a moment with its name."""

    spans: Sequence[Span]
    seconds: float
    mark: tuple[float, str] | None = None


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
    """The parts under one heading. An empty section is not shown."""

    title: str
    rows: Sequence[Row] = ()
    notices: Sequence[Notice] = ()
    table: Table = Table((), ())
    timeline: Timeline | None = None

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to show."""
        return not (self.rows or self.notices or self.table.rows or self.timeline)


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
    """The parts of a result. Raises ValueError for an unfounded good headline.

    Attributes:
        title: the question that the page answers, or the work that it reports.
        summary: the counts or the sentences behind the headline.
        scope: sentences that say what was examined, and when.
        findings: what an assessment has found besides its rows. Any other job has only `remarks`.
        outcome: the word of the `scale` that ``fail_on`` judges. Only a job with ``fail_on`` has the two.
        obstacle: the reason why the job could not examine its subject, for the error of a run in CI.
        facts: what a job has done or measured. They stand directly below the headline.
        headline: the verdict on the finished work. `outcome.settle` lowers it if a point is open.
        remarks: the open points and the notes.
    """

    title: str
    headline: Verdict
    summary: str = ""
    scope: Sequence[str] = ()
    findings: Sequence[Notice] = ()
    sections: Sequence[Section] = ()
    next_steps: Sequence[Fix] = ()
    scale: Scale | None = None
    outcome: str = ""
    obstacle: str = ""
    facts: Sequence[Fact] = ()
    remarks: Sequence[Remark] = ()

    def __post_init__(self) -> None:
        """Check the evidence."""
        has_evidence = self.facts or any(row.verdict.level is Level.GOOD for row in self.rows)
        if self.headline.level is Level.GOOD and not has_evidence:
            raise ValueError(f"No row and no fact supports the headline '{self.headline.text}'.")

    @property
    def rows(self) -> list[Row]:
        """The rows of all sections."""
        return [row for section in self.sections for row in section.rows]
