# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show a report in the ansible-playbook process. The debug module would quote and escape its commands."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.text import escape_line
from ...module_utils.report.model import NEVER, Report
from ...module_utils.report.outcome import REMARKS, Outcome, judge
from ...module_utils.report.page import write_files
from ...module_utils.report.terminal import Line, render_lines, render_remarks
from .. import run_state
from ..run_state import show_lines


def show(report: Report) -> None:
    """Print a report that does not end the job, such as a plan."""
    show_lines(render_lines(report))
    run_state.mark_shown(report.remarks)


def conclude(
    report: Report,
    record: Mapping[str, Any] | None = None,
    stem: Path | None = None,
    fail_on: str = NEVER,
    *,
    check_mode: bool = False,
    render: Callable[[Report], Iterable[Line]] = render_lines,
) -> dict[str, Any]:
    """End the job: print its report with the remarks of all tasks, and return the result of the task.

    With a `stem`, also write STEM.html and STEM.json. Raises FileError.
    """
    report = replace(report, remarks=[*report.remarks, *run_state.end_job()])
    show_lines(render(replace(report, remarks=run_state.omit_shown(report.remarks))))
    files = []
    if stem and not check_mode:
        fields = {**(record or {}), REMARKS: [remark.to_dict() for remark in dict.fromkeys(report.remarks)]}
        page_file, record_file = files = write_files(report, fields, Path(controller_path(str(stem))))
        Display().display(f"\nPage: {escape_line(page_file)}\nJSON: {escape_line(record_file)}")
    return {**to_result(judge(report, fail_on)), "files": list(map(str, files))}


def conclude_without_report() -> dict[str, Any]:
    """End a job whose tasks have shown its work: print the remarks, and return the result of the task."""
    remarks = run_state.end_job()
    show_lines(render_remarks(run_state.omit_shown(remarks)))
    return to_result(Outcome(remarks))


def to_result(outcome: Outcome) -> dict[str, Any]:
    """Return the result of a task that has shown the outcome. It gives ansible-playbook its exit code."""
    if outcome.is_success:
        return {"changed": False}
    return {"changed": False, "failed": True, "msg": outcome.summarize()}


def list_inventories(task_vars: Mapping[str, Any]) -> list[str]:
    """Return the inventory files of this run, for a command in a report."""
    return [str(source) for source in task_vars["ansible_inventory_sources"] if Path(source).exists()]
