# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the options of the module alertmanager_config: build the configuration, check it, and install it."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.install import build_diff
from ...base.disk.owned_files import Change
from ...base.errors import AlertingError
from ...report.model import Fix, Note, Remark
from ...report.risks import Consent, Risk, Setting
from .config import (
    Secrets,
    build_alertmanager_config,
    describe_exposed_urls,
    describe_opsgenie_use,
    read_minor_version,
)
from .files import AlertmanagerServer, ConfigFiles, format_for_diff, serialize_config
from .own import check_own_values, check_receiver_types, describe_exposed_secrets, describe_narrowed_rules

Run = Callable[[Sequence[str]], tuple[int, str]]
"""Runs a command, and returns its exit code and output. Raises AlertingError if the program does not exist."""


class _Plan(NamedTuple):
    """The changes to the files, and the harm that they can do."""

    changes: list[Change]
    risks: Sequence[Risk] = ()


def configure(
    options: Mapping[str, Any], run: Run, report: Callable[[Remark], None], consent: Consent, check_mode: bool
) -> dict[str, Any]:
    """Return the module's result. Raises AlertingError, FileError and RiskError."""
    if options["state"] == "absent" and not Path(options["dest"]).parent.is_dir():
        return {"changed": False, "changed_files": [], "reloaded": False, "diff": []}
    server = AlertmanagerServer(options["url"], options["ca_cert"]) if options["reload"] else None
    files = ConfigFiles(
        options["dest"], options["group"], lambda path: run([options["amtool"], "check-config", path]), server
    )
    is_present = options["state"] == "present"
    changes, risks = _plan_install(options, files, run, report) if is_present else _Plan(files.plan_removal())
    if note := files.check(changes):
        report(note)
    if changes:
        consent.require(*risks)
    else:
        for risk in risks:
            report(Note(risk.text, risk.fix))
    # An interrupted run may have written the files without reloading Alertmanager.
    stale = (bool(changes) or is_present) and files.needs_reload(changes)
    changed = bool(changes) or stale
    if changed and not check_mode:
        files.apply(changes)
    return {
        "changed": changed,
        "changed_files": [change.path for change in changes],
        "reloaded": changed and server is not None,
        "diff": [_diff(change, change.path == options["dest"]) for change in changes],
    }


def _plan_install(options: Mapping[str, Any], files: ConfigFiles, run: Run, report: Callable[[Remark], None]) -> _Plan:
    secrets = Secrets(options["secrets"], files.secrets_directory)
    config = build_alertmanager_config(options, secrets)
    check_own_values(options["config"])
    read_version = cache(lambda: run([options["amtool"], "--version"])[1])
    own_receivers = options["config"].get("receivers") or []
    minor = read_minor_version(read_version) if own_receivers else None
    if minor:
        check_receiver_types(own_receivers, minor)
    risks = list(describe_exposed_secrets(options["config"], minor))
    if risk := describe_exposed_urls(options["receivers"], read_version, own_receivers):
        risks.append(risk)
    for note in filter(None, [*describe_narrowed_rules(options["config"]), describe_opsgenie_use(config)]):
        report(note)
    for name, text in options["templates"].items():
        if not isinstance(text, str):
            raise AlertingError(f"The template {name} is not a string. Mark a template in a variable with !unsafe.")
    dest, foreign = options["dest"], files.find_foreign_config()
    if foreign and not _is_packaged(dest, foreign, run):
        if not options["replace"] and not options["config"].get("route"):
            risks.append(_describe_replacement(dest))
        backup = files.find_backup_path(foreign)
        report(
            Note(
                f"The module replaces {dest}, and keeps a copy as {backup}. Only the settings in 'config' stay active."
            )
        )
    contents = {name: secrets.value(name, "This") for name in sorted(secrets.used)}
    return _Plan(files.plan_install(serialize_config(config), {**contents, **options["templates"]}), risks)


def _describe_replacement(dest: str) -> Risk:
    return Risk(
        "replace_alertmanager_config",
        f"This module did not write the existing file {dest}, and its routes and receivers would stop working.",
        Fix("To keep them, put the content of the file into 'config' (alertmanager_routes_config)."),
        Setting("alertmanager_routes_replace", "true"),
    )


def _is_packaged(path: str, data: bytes, run: Run) -> bool:
    """Return whether the file is the unchanged example of the Debian or Ubuntu package."""
    try:
        _code, output = run(["dpkg-query", "--show", "--showformat=${Conffiles}", "prometheus-alertmanager"])
    except AlertingError:
        return False
    return f" {path} {hashlib.md5(data, usedforsecurity=False).hexdigest()}" in output


def _diff(change: Change, config: bool) -> dict[str, str]:
    if config:
        return build_diff(change.path, format_for_diff(change.before), format_for_diff(change.after))
    return build_diff(change.path, "(not shown)\n" if change.before else "", "(not shown)\n" if change.after else "")
