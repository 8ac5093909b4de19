# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the operations of a failover, and check their answers. Each host gets one, and all work simultaneously.

vault/node/site_tasks.py performs the actions of an operation on the host.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from ....base.errors import RecoveryError
from ..engine.context import Context
from ..engine.operations import find_backups, format_backups, get_host, list_problems
from ..engine.run import Operation
from ..engine.step import OnHosts
from .progress import get_progress


def on_sites(
    title: str, ask: Callable[[Context], list[Operation]], intend: Callable[[Context], None] | None = None
) -> OnHosts:
    """Return the need of a step whose operations come from `on_host`."""
    return OnHosts(title, ask, intend, task="on_sites")


def on_host(context: Context, name: str, actions: Sequence[str], **options: Any) -> Operation:
    """Return the operation of a host. Its action ``record`` writes `FailoverRun.record`."""
    progress = get_progress(context)
    host = next(one for one in context.settings.production if one.name == name)
    report = progress.reports.get(name, {})
    # The unit and the directory that the inspection has found replace those of an outdated record.
    record = {key: report[key] for key in ("service", "data_path") if report.get(key)}
    if record:
        record |= {**progress.record, "site": host.site}
    options |= {"actions": list(actions), "url": host.url, "record": record}
    return Operation(host=name, name="site", options=options, settings={}, request="")


def require(goal: str) -> Callable[[Context], None]:
    """Return a step that fails unless its operations have succeeded on every host, and records them."""

    def check(context: Context) -> None:
        # A node that was started empty may have created a new ID.
        for answer in context.answers:
            for name in filter(answer.get, ("node_id", "cluster_address")):
                get_progress(context).reports[get_host(answer)][name] = answer[name]
        if problems := list_problems(context.answers):
            raise RecoveryError(f"Cannot {goal}. {problems} No data was deleted.")
        moved = format_backups(find_backups(context.answers))
        context.say([f"The old data is in {path}." for path in moved])
        if context.answers:
            context.record(goal[0].upper() + goal[1:], set_aside=moved)

    return check
