# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a cause or a fix that several rows share stand once, with a number to which the rows refer."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from dataclasses import replace

from .model import Fix, Level, Notice, Report, Row

REFERENCE = re.compile(r"See \[\d+\]\.")


def share_causes(report: Report) -> Report:
    """Return the report with each shared cause at the top.

    A cause is a finding, or all that a row says besides its references. Single sentences do not
    move, because they can depend on the sentence before them.
    """
    causes: list[Notice] = []
    while cause := _find_shared_cause(report):
        causes.append(cause)
        others = [notice for notice in report.findings if notice.text != cause.text]
        report = _refer(replace(report, findings=others), cause.text, len(causes))
    return replace(report, findings=[*causes, *report.findings])


def _find_shared_cause(report: Report) -> Notice | None:
    rows = [row for row in report.rows if row.verdict.level is not Level.GOOD]
    statements = [*report.findings, *(Notice(row.evidence.seen, row.fix) for row in rows)]
    texts = [statement.text for statement in statements]
    texts += [notice.text for section in report.sections for notice in section.notices]
    candidates = []
    for statement in statements:
        passages = filter(None, map(str.strip, REFERENCE.split(statement.text)))
        candidates += [Notice(passage, statement.fix) for passage in passages]
    uses = {one: sum(bool(_match(one.text).search(text)) for text in texts) for one in candidates}
    shared = [one for one in candidates if uses[one] > 1]
    return max(shared, key=uses.__getitem__, default=None)


def _match(passage: str) -> re.Pattern[str]:
    """Return the pattern that finds a passage only as whole sentences."""
    end = "(?= |$)" if passage.endswith(".") else "$"
    return re.compile(f"(?:^|(?<=[.:] )){re.escape(passage)}{end}")


def _refer(report: Report, cause: str, number: int) -> Report:
    def shorten(text: str) -> str:
        return _match(cause).sub(f"See [{number}].", text)

    def change_row(row: Row) -> Row:
        if row.verdict.level is Level.GOOD:
            return row
        return replace(row, evidence=row.evidence._replace(seen=shorten(row.evidence.seen)))

    return _change(report, change_row, lambda notice: notice._replace(text=shorten(notice.text)))


def share_fixes(report: Report) -> Report:
    """Return the report with each fix once: at its first finding, at its only row, or at the end.

    The numbers of the next steps continue those of the findings.
    """
    numbers: dict[Fix, int] = {}
    for number, notice in enumerate(report.findings, 1):
        numbers.setdefault(notice.fix, number)
        numbers.setdefault(Fix(command=notice.fix.command), number)
    uses = Counter(row.fix for row in report.rows)
    uses.update(notice.fix for section in report.sections for notice in section.notices)
    shared = [fix for fix, count in uses.items() if count > 1]
    next_steps = [fix for fix in dict.fromkeys([*shared, *report.next_steps]) if fix and fix not in numbers]
    numbers.update((fix, number) for number, fix in enumerate(next_steps, len(report.findings) + 1))

    def shorten(fix: Fix, text: str) -> Fix:
        if not fix or fix not in numbers:
            return fix
        has_reference = f"See [{numbers[fix]}]." in text
        return Fix() if has_reference else Fix(f"The fix is at [{numbers[fix]}].")

    def change_notice(notice: Notice) -> Notice:
        is_first = notice in report.findings and report.findings.index(notice) + 1 == numbers[notice.fix]
        return notice if is_first else notice._replace(fix=shorten(notice.fix, notice.text))

    changed = _change(report, lambda row: replace(row, fix=shorten(row.fix, row.evidence.seen)), change_notice)
    return replace(changed, next_steps=next_steps)


def _change(report: Report, change_row: Callable[[Row], Row], change_notice: Callable[[Notice], Notice]) -> Report:
    sections = [
        section._replace(rows=list(map(change_row, section.rows)), notices=list(map(change_notice, section.notices)))
        for section in report.sections
    ]
    return replace(report, findings=list(map(change_notice, report.findings)), sections=sections)
