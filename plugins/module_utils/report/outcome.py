# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the level of a verdict, the exit code and the success of a heartbeat. No job decides them itself."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from ..base.text import count
from .model import NEVER, Level, Note, OpenPoint, Remark, Report, Verdict

REMARKS = "remarks"
"""The field of a module's result, and of a job's JSON, that lists the open points and the notes."""
OPEN_POINTS = "OpenPoints"
"""The ``error_type`` of a module that has finished with an open point."""
_MAX_FAILED_ROWS = 12


@dataclass(frozen=True)
class Outcome:
    """The end of a job.

    Attributes:
        failure: the reason why the job has not done its main work, or "".
    """

    remarks: Sequence[Remark] = ()
    failure: str = ""

    @property
    def open_points(self) -> list[Remark]:
        """Each open point once."""
        return [remark for remark in dict.fromkeys(self.remarks) if isinstance(remark, OpenPoint)]

    @property
    def level(self) -> Level:
        """The best level that the verdict can have."""
        if self.failure:
            return Level.BAD
        return Level.DOUBTFUL if self.open_points else Level.GOOD

    @property
    def is_success(self) -> bool:
        """Whether nothing is open. A heartbeat reports this."""
        return self.level is Level.GOOD

    @property
    def exit_code(self) -> int:
        """The exit code of a command."""
        return 0 if self.is_success else 1

    def summarize(self) -> str:
        """Return the reason to fail, for a run that has shown its open points."""
        if not self.open_points:
            return self.failure
        failure = f"{self.failure.removesuffix('.')}. " if self.failure else ""
        return f"{failure}The run has {count(len(self.open_points), 'open point')}: see above."

    def explain(self) -> str:
        """Return the reason to fail, with each open point in full."""
        return " ".join([self.failure, *map(str, self.open_points)]).strip()


def judge(report: Report, fail_on: str = NEVER) -> Outcome:
    """Return the outcome of a report. The verdict of an assessment, which has a scale, counts only by `fail_on`."""
    if report.scale is not None:
        return Outcome(report.remarks, _explain_refused_verdict(report, fail_on))
    is_done = report.headline.level in (Level.GOOD, Level.NEUTRAL)
    return Outcome(report.remarks, "" if is_done else f"{report.headline.text} {report.obstacle}".strip())


def _explain_refused_verdict(report: Report, fail_on: str) -> str:
    """Return the reason to fail a run in CI, or "". `fail_on` is NEVER, or the best verdict that fails it."""
    if fail_on == NEVER or report.scale is None:
        return ""
    refused = list(report.scale.levels)[report.scale.rank(fail_on) :]
    if report.outcome not in refused:
        return ""
    rows = [f"{row.title}: {row.verdict.text}." for row in report.rows if row.verdict.text in refused]
    reason = f"The assessment did not pass. {report.headline.text} ({report.summary})."
    return " ".join(filter(None, [reason, report.obstacle, *rows[:_MAX_FAILED_ROWS]]))


def settle(report: Report) -> Report:
    """Return the report as it is shown: a headline names the open points, and is not good with one."""
    outcome = Outcome(report.remarks)
    if outcome.is_success:
        return report
    level = Level.BAD if report.headline.level is Level.BAD else outcome.level
    text = f"{report.headline.text.removesuffix('.')}. {count(len(outcome.open_points), 'open point')}."
    return replace(report, headline=Verdict(text, level))


def group_remarks(remarks: Iterable[Remark]) -> dict[str, list[Remark]]:
    """Return each remark once, by the heading of its kind. The open points come first."""
    distinct = list(dict.fromkeys(remarks))
    groups: dict[str, list[Remark]] = {
        "Open points": Outcome(distinct).open_points,
        "Notes": [remark for remark in distinct if isinstance(remark, Note)],
    }
    return {heading: group for heading, group in groups.items() if group}
