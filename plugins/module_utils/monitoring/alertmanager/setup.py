# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the configuration of Alertmanager, check it, and install it."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any, Literal, NamedTuple

from ...base.disk.install import build_diff
from ...base.disk.owned_files import Change
from ...base.door.marks import FilePath, Flat, Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import AlertingError
from ...base.host.commands import NOT_STARTED, Completed, Runner
from ...report.model import Note, Remark
from ...report.risks import Risk
from .config import (
    Secrets,
    build_alertmanager_config,
    describe_exposed_urls,
    describe_opsgenie_use,
    read_minor_version,
)
from .files import AlertmanagerServer, ConfigFiles, format_for_diff, serialize_config
from .own import check_own_values, check_receiver_types, describe_exposed_secrets, describe_narrowed_rules


class _Plan(NamedTuple):
    """The changes to the files, and the harm that they can do."""

    changes: list[Change]
    risks: Sequence[Risk] = ()


@dataclass(frozen=True)
class MutedTimes:
    """The time intervals during which the routes send nothing."""

    default: Sequence[str] = ()
    critical: Sequence[str] = ()


@dataclass(frozen=True)
class Settings:
    """The variables of the role alertmanager_routes, whose argument spec describes them."""

    receivers: dict[str, Any] = field(default_factory=dict)
    default: Sequence[str] = ()
    critical: Sequence[str] = ()
    watchdog: Sequence[str] = ()
    smtp: dict[str, Any] = field(default_factory=dict)
    config: dict[str, Any] = field(default_factory=dict)
    templates: dict[str, Any] = field(default_factory=dict)
    mute_time_intervals: MutedTimes | None = None
    secrets: Secret[dict[str, str]] = field(default_factory=dict)
    dest: FilePath = "/etc/prometheus/alertmanager.yml"
    group: str = "prometheus"
    state: Literal["present", "absent"] = "present"
    amtool: FilePath = "amtool"
    reload: bool = True
    url: str = "http://127.0.0.1:9093"
    ca_cert: FilePath | None = None


@on_host
def configure(task: HostTask, settings: Flat[Settings]) -> dict[str, Any]:
    """Write the configuration with its secrets, and reload Alertmanager. Restore all files if it rejects them."""
    if settings.state == "absent" and not Path(settings.dest).parent.is_dir():
        return {"changed_files": [], "reloaded": False, "diff": []}
    run = task.run_program
    server = AlertmanagerServer(settings.url, settings.ca_cert) if settings.reload else None
    files = ConfigFiles(
        settings.dest, settings.group, partial(_run_amtool, run, settings.amtool, "check-config"), server
    )
    is_present = settings.state == "present"
    changes, risks = _plan_install(settings, files, run, task.report) if is_present else _Plan(files.plan_removal())
    if note := files.check(changes):
        task.report(note)
    task.consent.require(*risks)
    # An interrupted run may have written the files without reloading Alertmanager.
    stale = (bool(changes) or is_present) and files.needs_reload(changes)
    changed = bool(changes) or stale
    if changed and not task.check_mode:
        files.apply(changes)
    return {
        "changed": changed,
        "changed_files": [change.path for change in changes],
        "reloaded": changed and server is not None,
        "diff": [_diff(change, change.path == settings.dest) for change in changes],
    }


def _run_amtool(run: Runner, *command: str) -> Completed:
    result = run(command)
    if result.status == NOT_STARTED:
        raise AlertingError(
            f"Cannot run {result.reason}. Install amtool, or set alertmanager_routes_amtool to its path."
        )
    return result


def _plan_install(settings: Settings, files: ConfigFiles, run: Runner, report: Callable[[Remark], None]) -> _Plan:
    secrets = Secrets(settings.secrets, files.secrets_directory)
    config = build_alertmanager_config(asdict(settings), secrets)
    check_own_values(settings.config)
    read_version = cache(lambda: _run_amtool(run, settings.amtool, "--version").output)
    own_receivers = settings.config.get("receivers") or []
    minor = read_minor_version(read_version) if own_receivers else None
    if minor:
        check_receiver_types(own_receivers, minor)
    risks = list(describe_exposed_secrets(settings.config, minor))
    if risk := describe_exposed_urls(settings.receivers, read_version, own_receivers):
        risks.append(risk)
    for note in filter(None, [*describe_narrowed_rules(settings.config), describe_opsgenie_use(config)]):
        report(note)
    for name, text in settings.templates.items():
        if not isinstance(text, str):
            raise AlertingError(f"The template {name} is not a string. Mark a template in a variable with !unsafe.")
    dest, foreign = settings.dest, files.find_foreign_config()
    if foreign and not _is_packaged(dest, foreign, run):
        if not settings.config.get("route"):
            risks.append(_describe_replacement(dest))
        backup = files.find_backup_path(foreign)
        report(
            Note(
                f"The module replaces {dest}, and keeps a copy as {backup}. Only the settings in 'config' stay active."
            )
        )
    contents = {name: secrets.value(name, "This") for name in sorted(secrets.used)}
    return _Plan(files.plan_install(serialize_config(config), {**contents, **settings.templates}), risks)


def _describe_replacement(dest: str) -> Risk:
    return Risk(
        "replace_alertmanager_config",
        f"This module did not write the existing file {dest}, and its routes and receivers would stop working.",
    )


def _is_packaged(path: str, data: bytes, run: Runner) -> bool:
    """Return whether the file is the unchanged example of the Debian or Ubuntu package."""
    output = run(["dpkg-query", "--show", "--showformat=${Conffiles}", "prometheus-alertmanager"]).stdout
    return f" {path} {hashlib.md5(data, usedforsecurity=False).hexdigest()}" in output


def _diff(change: Change, config: bool) -> dict[str, str]:
    if config:
        return build_diff(change.path, format_for_diff(change.before), format_for_diff(change.after))
    return build_diff(change.path, "(not shown)\n" if change.before else "", "(not shown)\n" if change.after else "")
