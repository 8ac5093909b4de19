# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the installation of the rules on a Prometheus, and reload it."""

from __future__ import annotations

import base64
import json
import os
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal

from ...base.door.marks import EMPTY, FilePath, Flat, on_host
from ...base.door.tasks import HostTask
from ...base.errors import AlertingError
from ...base.host.systemd import Systemd
from ...report.model import Note
from ..endpoint import Endpoint
from .api import Prometheus, format_lifecycle_error
from .coverage import describe_gaps
from .plan import Request, make_plan
from .process import send_reload_signal
from .reload import Reload, get_latest_mtime
from .rule_files import read_rules

SLOW_SECONDS = 10.0


@on_host
def plan(
    task: HostTask, endpoint: Flat[Endpoint], request: Flat[Request], service: str = "prometheus"
) -> dict[str, str]:
    """Return the plan as JSON in Base64, because a result would escape the text of the routes."""
    http = endpoint.open_locally()
    unit = Systemd(task.run_program).find(service)
    pid = unit.main_pid if unit.can_reload and unit.is_active else None
    found = make_plan(Prometheus(http, http.url), request, pid, task.report, check_mode=task.check_mode)
    return {"plan": base64.b64encode(json.dumps(found).encode()).decode()}


@on_host
def reload(
    task: HostTask,
    endpoint: Flat[Endpoint],
    rules: Sequence[FilePath] = (),
    contents: Mapping[str, Any] = EMPTY,
    files: Sequence[FilePath] = (),
    force: bool = False,
    method: Literal["service", "http", "signal"] = "service",
    service: str = "prometheus",
    jobs: Sequence[str] = (),
    components: Sequence[str] = (),
    job_names: Mapping[str, Any] = EMPTY,
) -> dict[str, Any]:
    """Reload Prometheus if a file is newer than its configuration, and verify that it has loaded exactly the rules.

    Args:
        rules: paths of the rule files. The rules of a missing file must not be loaded.
        contents: the groups of each rule file, by its name without the suffix, so that the host needs no PyYAML.
        files: further files whose change needs a reload.
        jobs: the jobs that get a note if they are scraped too rarely.
        components: those whose metrics must exist, in the jobs `job_names`.
    """
    if bool(endpoint.url_username) != bool(endpoint.url_password):
        raise AlertingError("Set both monitoring_rules_username and monitoring_rules_password. Nothing was changed.")
    http = endpoint.open_locally()
    server = Prometheus(http, http.url)
    expected = {
        os.path.normpath(Path(path).absolute()): read_rules(path, contents.get(Path(path).stem)) for path in rules
    }
    attempt = Reload(server, expected, get_latest_mtime([*rules, *files]))
    if method == "http" and not server.is_lifecycle_enabled():
        raise AlertingError(format_lifecycle_error(http.url))
    if method == "signal":
        send_reload_signal(server.get_flags(), check_mode=True)
    needed = force or attempt.is_needed()
    if force and task.check_mode and method == "service":
        _check_service(task, service)
    if needed and not task.check_mode:
        triggers: dict[str, Callable[[], None]] = {
            "http": server.reload,
            "service": lambda: _reload_service(task, service),
            "signal": lambda: send_reload_signal(server.get_flags()),
        }
        attempt.trigger_and_wait(triggers[method], time.time, time.sleep, endpoint.timeout)
        task.report(*attempt.list_notes())
    if components and not (needed and task.check_mode):
        task.report(*describe_gaps(server, components, job_names))
    slow = {job: seconds for job, seconds in server.find_slow_scrapes(SLOW_SECONDS).items() if job in jobs}
    if intervals := ", ".join(f"{job} (every {seconds:g} s)" for job, seconds in slow.items()):
        task.report(Note(f"These jobs are scraped so rarely that their alerts may take over 2 minutes: {intervals}."))
    return {"changed": needed}


def _reload_service(task: HostTask, service: str) -> None:
    result = Systemd(task.run_program).attempt("reload", service)
    if result.status:
        raise AlertingError(f"systemctl reload {service} failed: {result.reason}. Prometheus was not reloaded.")


def _check_service(task: HostTask, service: str) -> None:
    """Raise AlertingError if systemd could not reload the service."""
    unit = Systemd(task.run_program).find(service)
    if not (unit.can_reload and unit.is_active):
        state = "it has no ExecReload" if unit.is_active else f"it is {unit.active_state or 'unknown to systemd'}"
        raise AlertingError(
            f"Cannot reload the service {service}: {state}. Nothing was changed. Set "
            "monitoring_rules_service to a running unit with ExecReload, or monitoring_rules_reload to http."
        )
