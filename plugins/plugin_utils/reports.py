# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show a report in the ansible-playbook process. The debug module would quote and escape its commands."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import NEVER, Report
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import write_files
from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_lines


def show(report: Report) -> None:
    """Print a report."""
    for line in render_lines(report):
        Display().display(line.text, color=line.color)


def conclude(
    report: Report, record: Mapping[str, Any], stem: Path, fail_on: str = NEVER, *, check_mode: bool
) -> dict[str, Any]:
    """Write STEM.html and STEM.json, and return the result of the task. Raises FileError."""
    result: dict[str, Any] = {"changed": False, "files": []}
    if not check_mode:
        page_file, record_file = write_files(report, record, Path(controller_path(str(stem))))
        Display().display(f"\nPage: {page_file}\nJSON: {record_file}")
        result["files"] = [str(page_file), str(record_file)]
    if failure := report.find_failure(fail_on):
        result.update(failed=True, msg=failure)
    return result


def list_inventories(task_vars: Mapping[str, Any]) -> list[str]:
    """Return the inventory files of this run, for a command in a report."""
    return [str(source) for source in task_vars["ansible_inventory_sources"] if Path(source).exists()]
