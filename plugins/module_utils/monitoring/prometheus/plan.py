# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read an existing Prometheus on its host, and plan the installation of the rules. `fitting` applies the plan."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Literal

from ...base.disk.service_paths import resolve
from ...base.door.marks import FilePath, Secret
from ...base.errors import AlertingError
from ...base.untrusted import load_json
from ...base.waiting import poll
from ...net.tls import create_tls_context
from ...report.model import Note, Remark
from ..alertmanager.routing import select_routing
from ..alerts.rules import DEFAULT_COMPONENT, check_job_names, get_names
from ..alerts.trial import Trial
from ..login.files import USERNAME
from . import coverage, rule_paths
from .api import Http, Prometheus, Target
from .logins import get_alerting, has_generated_login
from .process import find_process, find_promtool
from .rule_files import read_text
from .selection import Installed, Selection, parse_installed

AUTO = "auto"
"""The value of a variable that the operator has not set."""

AddRemark = Callable[[Remark], None]


@dataclass(frozen=True)
class Request:
    """What the role monitoring_rules is to install.

    Attributes:
        rules: the alerts to try on the server's data.
        planned_components: those that a later play installs.
        written_jobs: the scrape jobs that the role writes.
        install: whether the role installs Prometheus itself, which then sends to the `alertmanagers`.
        own_routes: whether the role alertmanager_routes configures the Alertmanagers.
        notifier_ca_cert: the CA file for the Alertmanagers.
        notifier_password: the password of the generated login, if the Alertmanagers have it.
        notifier_ca_pem: the generated CA, if they have TLS from it.
    """

    rules: dict[str, Any]
    directory: FilePath = AUTO
    components: Sequence[str] = (AUTO,)
    planned_components: Sequence[str] = ()
    job_names: dict[str, Any] = field(default_factory=dict)
    written_jobs: Sequence[str] = ()
    expected_targets: dict[str, Any] = field(default_factory=dict)
    install: bool = False
    alertmanagers: Sequence[str] = ()
    own_routes: bool = False
    state: Literal["present", "absent"] = "present"
    notifier_ca_cert: FilePath = ""
    notifier_password: Secret[str] = ""
    notifier_ca_pem: str = ""


def make_plan(
    server: Prometheus, request: Request, service_pid: int | None, report: AddRemark, *, check_mode: bool = False
) -> dict[str, Any]:
    """Return the keys of ``__monitoring_rules_plan`` that differ from their defaults.

    Args:
        service_pid: the main process of the systemd service, if systemd can reload the service.

    Raises:
        AlertingError, FileError: the role cannot install the rules.
    """
    directory = request.directory
    if request.install:
        installed = _read_installed(rule_paths.DEFAULT_DIRECTORY if directory == AUTO else directory)
        addresses = [
            f"{'https' if request.notifier_ca_pem else 'http'}://{address}" for address in request.alertmanagers
        ]
        # On a new site, Alertmanager may not run yet.
        return {"routes": _read_routes(addresses, installed, request, check_mode)[0]}

    try:
        flags = server.get_flags()
    except AlertingError as error:
        raise AlertingError(
            f"{error} Nothing was changed. The host connects with monitoring_rules_url, monitoring_rules_ca_cert (a "
            "file on the host), monitoring_rules_username and monitoring_rules_password."
        ) from error
    config = server.get_config_text()
    pid = find_process(flags)
    working_directory = str(server.get_runtime().get("CWD") or "/")
    config_file = os.path.normpath(os.path.join(working_directory, str(flags.get("config.file"))))
    patterns = rule_paths.read_patterns(config, working_directory)
    if directory == AUTO:
        directory = rule_paths.choose_directory(patterns, config_file if pid else "")
    plan: dict[str, Any] = {
        "directory": directory,
        "has_directory": os.path.isdir(directory),
        "reload": choose_reload(pid, service_pid, server.is_lifecycle_enabled()),
    }
    if pid and not shutil.which("promtool"):
        plan["promtool"] = find_promtool(pid) or "promtool"
    if request.state == "absent":
        return plan

    plan.update(_plan_rules(server, config, _read_installed(directory), request, report, check_mode))
    components = [DEFAULT_COMPONENT, *plan["components"]]
    paths = [Path(directory, name) for component, name in rule_paths.FILES.items() if component in components]
    entries = rule_paths.list_missing_entries(paths, patterns, server.get_config_status().rules, bool(pid))
    if not pid and entries:
        step = rule_paths.describe_manual_step(
            config_file, entries, "the role found no process that reads it on this host"
        )
        raise AlertingError(f"{step} In a container, mount {directory} at the same path. Nothing was changed.")
    # A real run finds out at the reload.
    if check_mode and not pid and not os.path.exists(paths[0]):
        condition = f"rule_files ({', '.join(patterns)}) covers {directory}, or its mount in a container"
        report(Note(f"The real run fails unless {condition}."))
    if entries:
        plan.update(entries=entries, config_file=resolve(config_file))
    return plan


def choose_reload(pid: int | None, service_pid: int | None, has_lifecycle: bool) -> str:
    """Return the method of `tasks.reload`. Without a working one, that function explains what the service needs."""
    if service_pid is not None and pid in (None, service_pid):
        return "service"
    if has_lifecycle:
        return "http"
    return "signal" if pid else "service"


def _read_installed(directory: str) -> Installed:
    texts = {name: read_text(os.path.join(directory, name)) for name in rule_paths.FILES.values()}
    return parse_installed({name: text for name, text in texts.items() if text})


def _plan_rules(
    server: Prometheus, config: str, installed: Installed, request: Request, report: AddRemark, check_mode: bool
) -> dict[str, Any]:
    check_job_names(request.job_names)
    targets, pending = coverage.wait_for_scrapes(server, config, coverage.WAIT_SECONDS)
    if pending:
        report(coverage.describe_pending(pending))
    given = {kind: get_names(kind, request.job_names) for kind in request.job_names}
    trial = Trial(server, request.rules, installed.alerts, request.expected_targets)
    selection = Selection(server, installed, trial, report)
    selection.choose_jobs(given, request.written_jobs, request.expected_targets)
    plan = describe_selection(selection, targets, request.components, request.planned_components, report)
    # The variables announce these jobs and components, so their absence is no finding.
    named_jobs = set(request.written_jobs).union(*given.values())
    plan["awaited_jobs"] = sorted(named_jobs - {target.job for target in targets})
    awaited = set(request.planned_components) - selection.list_components()
    plan["unfit"] = trial.find_unfit_alerts(plan, set(plan["components"]) - awaited, report)
    if not has_generated_login(get_alerting(config)):
        request = replace(request, notifier_password="")
    routes, errors = _read_routes(_list_alertmanagers(server), installed, request, check_mode)
    if errors and not request.own_routes:
        plan["unfit"]["Watchdog"] = f"it always fires, and its routes are unknown ({errors[0]})"
    return {**plan, "routes": routes, "external_labels": coverage.read_external_labels(config)}


def describe_selection(
    selection: Selection,
    targets: Sequence[Target],
    wanted: Collection[str],
    planned: Collection[str],
    report: AddRemark,
) -> dict[str, Any]:
    """Return the plan without routes and trial. A later play installs the `planned` components."""

    if AUTO in wanted:
        demanded = {*wanted, *planned} - {AUTO}
        components = demanded | selection.list_components()
    else:
        demanded = set(wanted)
        components = demanded
    for note in coverage.describe_missing(components - set(planned), selection.systems):
        report(note)

    intervals = {
        kind: max((target.interval for target in targets if target.job in names), default=0)
        for kind, names in selection.jobs.items()
    }
    return {
        "components": sorted(components - {DEFAULT_COMPONENT}),
        "jobs": selection.get_job_names(),
        "instances": selection.instances,
        "record": selection.format_record(),
        "intervals": intervals,
        "shortest_interval": min((target.interval for target in targets), default=0),
        "demanded": sorted(demanded),
    }


def _list_alertmanagers(server: Prometheus) -> list[str]:
    """Return the Alertmanagers. For some seconds after a reload, Prometheus lists none."""
    loaded_at = min(server.get_config_status().loaded_at or 0, time.time())
    return poll(server.list_alertmanagers, loaded_at + coverage.DISCOVERY_SECONDS - time.time(), 1)


def _read_routes(
    addresses: Sequence[str], installed: Installed, request: Request, check_mode: bool
) -> tuple[list[str], list[str]]:
    """Return the routes that a new Watchdog alert would take, and an error for each unreadable Alertmanager."""
    routes: list[str] = []
    errors: list[str] = []
    will_change = request.own_routes and check_mode
    if "Watchdog" in dict(installed.alerts) or will_change:
        return routes, errors
    for address in addresses:
        try:
            routes.append(_read_routing(address, request))
        except AlertingError as error:
            errors.append(str(error))
    return routes, errors


def _read_routing(address: str, request: Request) -> str:
    # The login of Prometheus is not meant for another server.
    login = (USERNAME if request.notifier_password else "", request.notifier_password)
    context = create_tls_context(pem=request.notifier_ca_pem) if request.notifier_ca_pem else None
    http = Http(address, request.notifier_ca_cert, *login, server_name="Alertmanager", context=context)
    status, body = http("GET", "/api/v2/status")
    try:
        return select_routing(load_json(body, {"config": {"original": str}})["config"]["original"])
    except (ValueError, KeyError, TypeError):
        raise AlertingError(f"{address}/api/v2/status returned HTTP {status} without a configuration") from None
