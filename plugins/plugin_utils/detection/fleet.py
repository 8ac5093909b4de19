# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a fleet and accept its findings, on the controller, which holds the replies of all hosts."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.playbooks.patterns import protect_names
from ...module_utils.detection.fleet import acceptance, answers, report, selection, view
from ...module_utils.detection.fleet.settings import AssessmentSettings
from ...module_utils.detection.state.accepted import parse_ids
from ...module_utils.report.commands import format_playbooks
from ...module_utils.report.model import Report
from ...module_utils.report.outcome import Outcome
from ...module_utils.report.terminal import Line, render_lines
from ..ansible_core import Result, match_hosts, to_plain
from ..door.task import Task
from ..inputs.variables import Reader
from ..terminal.reports import conclude, to_result
from .changes import name_operator
from .period import read_start


def _iter_replies(task: Task) -> Iterator[tuple[str, Mapping[str, Any]]]:
    for host in task.variables["ansible_play_hosts_all"]:
        yield to_plain(host), task.variables["hostvars"][host].get("__host_detection_reply") or {}


def _are_sound_files(sources: Sequence[str]) -> bool:
    """Static files have the same hosts at each reading, so they need no second process, which takes a second."""
    inventory = InventoryManager(DataLoader(), parse=False)
    return all(selection.is_static(source) and inventory.parse_source(source) for source in sources)


@on_controller
def show_assessment(task: Task) -> Result:
    """Show and save the report of assess_hosts."""
    settings = Reader("assess_hosts", task.templar, task.variables).read(AssessmentSettings)
    start = read_start(task.templar, task.variables)
    pattern = settings.hosts if isinstance(settings.hosts, str) else ",".join(settings.hosts)
    limit = task.variables.get("ansible_limit") or ""
    inventory = to_plain(task.variables["ansible_inventory_sources"])
    known = to_plain(task.variables["groups"]["all"])
    patterns = protect_names([settings.hosts] if isinstance(settings.hosts, str) else settings.hosts, known)
    incomplete = [
        *(() if _are_sound_files(inventory) else selection.find_unread_sources(inventory, known)),
        *selection.find_empty_patterns([*patterns, limit], partial(match_hosts, task.templar)),
    ]
    scope = f"{pattern}, limited to {limit}" if limit else pattern
    parsed = ((host, answers.parse(reply)) for host, reply in _iter_replies(task))
    assessment = view.assess(parsed, time.time(), start, scope, incomplete)
    # The command selects only the hosts that the operator has seen.
    hosts = {} if pattern == "all" else {"host_detection_hosts": pattern.replace(", ", ",")}
    deploy = format_playbooks("deploy_host_detection", inventory=inventory, limit=limit, **hosts)
    screen = report.build_report(assessment, deploy, report.MAX_TABLE_ROWS, inventory)
    page = report.build_report(assessment, deploy, report.MAX_PAGE_ROWS, inventory)

    def render(concluded: Report) -> Iterator[Line]:
        return render_lines(replace(screen, remarks=concluded.remarks))

    stem = Path(settings.assess_directory, report.NAME)
    return conclude(page, assessment, stem, settings.fail_on, check_mode=task.check_mode, render=render)


@on_controller
def plan_acceptance(task: Task, ids: Any) -> Result:
    """Return the arguments of `replies.accept` as ``settings``. `ids` is a list, or a text with commas."""
    return {"settings": {"ids": parse_ids(ids), "operator": name_operator(task.variables)}}


@on_controller
def show_acceptance(task: Task, ids: Sequence[str]) -> Result:
    """Show the hosts that have accepted each finding, and fail if no host has."""
    lines, failure = acceptance.summarize(ids, _iter_replies(task), check_mode=task.check_mode)
    Display().display("\n".join(lines))
    return to_result(Outcome(failure=failure))
