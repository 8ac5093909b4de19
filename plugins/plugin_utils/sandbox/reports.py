# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the reports of a lost window and of single secrets. Then end the job, or ask about the planned change."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from ansible.utils.display import Display

from ...module_utils.base.door.marks import as_filter, on_controller
from ...module_utils.report.model import Report
from ...module_utils.report.page import render_page
from ...module_utils.vault.lost_window import summary
from ...module_utils.vault.objects import report
from ...module_utils.vault.objects.confirmation import obtain_confirmation
from ..ansible_core import Result, to_plain
from ..door.task import Task
from ..terminal.reports import conclude, show


@on_controller
def show_review(task: Task, result: dict[str, Any], footer: str = "", is_plan: bool = False) -> Result:
    """Show a lost window. If a repair follows, return the option ``confirm`` for it."""
    built = summary.build_report(result)
    if not is_plan:
        return _conclude(built, footer)
    _show(built, footer)
    task.consent.require(*summary.list_risks(result["record"]))
    return {"confirm": summary.format_confirmation(result["record"])}


@on_controller
def show_comparison(task: Task, result: dict[str, Any], footer: str, is_plan: bool) -> Result:
    """Show a comparison. If a restore follows, return the options ``confirm`` and ``confirm_grants`` for it."""
    built = report.build_comparison(result)
    if not is_plan:
        # The task of the comparison has already given its remarks to the run.
        return _conclude(replace(built, remarks=[]), footer)
    _show(built, footer)
    return obtain_confirmation(result, task.consent)._asdict()


@on_controller
def show_restore(result: dict[str, Any], footer: str) -> Result:
    """Show the restored objects, and end the job."""
    return _conclude(report.build_restore(result), footer)


@as_filter
def render_diff(results: Sequence[Mapping[str, Any]], as_json: bool) -> str | list[str]:
    """Return the differences between two snapshots, from the one task that has compared them."""
    [result] = [one for one in to_plain(results) if "table" in one]
    if as_json:
        return json.dumps(result["differences"], indent=4, sort_keys=True)
    return [f"From {' to '.join(result['snapshots'])}:", *result["table"]]


@as_filter
def render_review(result: Mapping[str, Any]) -> str:
    """Return the HTML page for a review or a repair of a lost window."""
    return render_page(summary.build_report(result))


@as_filter
def render_comparison(result: Mapping[str, Any]) -> str:
    """Return the HTML page for a comparison. If its key ``restore`` has the result of a restore, that comes first."""
    return render_page(report.build_page(result))


def _show(built: Report, footer: str) -> None:
    show(built)
    Display().display(f"\n{footer}")


def _conclude(built: Report, footer: str) -> Result:
    result = conclude(built)
    Display().display(f"\n{footer}")
    return result
