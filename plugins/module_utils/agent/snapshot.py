# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes snapshot``: take a verified snapshot of Vault."""

from __future__ import annotations

import json
import os
import signal
import sys
import time
from collections.abc import Mapping
from types import FrameType
from typing import TYPE_CHECKING, Any, Optional, TextIO

from ..base.errors import BusyError, ConfigError, CustodesError
from ..base.text import escape_line
from ..base.waiting import attempts
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner

if TYPE_CHECKING:
    import argparse

    from ..report.model import Remark
    from ..vault.backup.job import Report
    from ..vault.backup.settings import Settings
    from ..vault.snapshot.manifest import Manifest

CONFIG = "/etc/custodes/snapshot.json"
_ARCHIVE_START_SECONDS = 300


class Snapshot:
    """Take a verified snapshot of Vault and store it in every destination, or use the stored snapshots."""

    name = "snapshot"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument("action", nargs="?", choices=("list", "verify", "fetch", "diff"), help="use stored snapshots")
        parser.add_argument("names", nargs="*", metavar="SNAPSHOT", help="latest, previous, a name, a time or a URL")
        parser.add_argument(
            "--store",
            action="append",
            default=[],
            help="directory or URL (s3://, gs://, az://) instead of the configured stores",
        )
        parser.add_argument("--identity", metavar="FILE", help="private age key")
        parser.add_argument("--dest", metavar="PATH", help="target of fetch, or temporary directory of verify and diff")
        parser.add_argument("--limit", type=int, default=20, help="rows of list (default: %(default)s)")
        parser.add_argument("--events", metavar="START[/END]", help="add the log's notable changes to list")
        mode.add_argument("--once", action="store_true", help="take one snapshot now")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        mode.add_argument("--check-login", action="store_true", help="validate the configuration, and log in to Vault")
        mode.add_argument("--check-access", action="store_true", help="test the login and the stores; store nothing")
        mode.add_argument("--check-lock", action="store_true", help="test that this host cannot destroy the backups")
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")
        parser.add_argument(
            "--accept-flagged",
            action="store_true",
            help="accept an intended change: fewer keys, a lower Raft index, or a disabled audit device",
        )

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        enable_site_packages()
        # Each command imports its own dependencies: detection must run without hvac.
        if options.action:
            from . import snapshot_tools  # noqa: PLC0415

            return snapshot_tools.run(options, environ, out)
        if options.store:
            raise ConfigError("--store is only for list, verify, fetch and diff. A backup uses the configured stores.")
        from ..notify import heartbeat  # noqa: PLC0415
        from ..report.journal import format_remarks  # noqa: PLC0415
        from ..report.outcome import Outcome  # noqa: PLC0415
        from ..vault.backup.settings import Settings  # noqa: PLC0415
        from ..vault_api.client import HVAC_IMPORT_ERROR  # noqa: PLC0415

        if HVAC_IMPORT_ERROR is not None:
            raise ConfigError(
                f"{sys.executable} cannot import the packages that snapshots require: {HVAC_IMPORT_ERROR}. Install "
                "hvac, boto3 and requests for this interpreter, or run the vault_snapshot role again."
            )
        config = read_config(options.config, environ)
        heartbeat_options = config.pop("heartbeat", None)
        if not options.once:
            try:
                heartbeat.validate(heartbeat_options)
                settings = Settings.from_config(config, environ)
            except CustodesError as error:
                raise ConfigError(f"{options.config}: {error}") from error
            if options.check_access:
                return _check_access(settings, config, out)
            if options.check_lock:
                return _check_lock(settings, config, out)
            if options.check_login:
                _check_login(settings)
            out.write(f"{options.config} is valid.\n")
            return Outcome().exit_code
        if options.accept_flagged:
            config["accept_flagged"] = True
        switch_to_directory_owner(config.get("state_directory"))
        # systemd sends SIGTERM when a run takes too long. Record such a run as failed, with metrics.
        signal.signal(signal.SIGTERM, _handle_sigterm)
        try:
            report = _back_up(config, environ)
        except BaseException as error:
            for line in format_remarks(heartbeat.send(heartbeat_options, Outcome(failure=type(error).__name__))):
                sys.stderr.write(f"{line}\n")
            raise
        if heartbeat_options and report.result == "success" and report.snapshot:
            settings = Settings.from_config(config, environ)
            report.remarks += _check_other_jobs(settings, report.snapshot, _check_archive(config, options.config))
        # A standby skips the run. Its ping would hide a leader that takes no snapshot.
        if not report.skipped:
            report.remarks += heartbeat.send(heartbeat_options, report.outcome)
        result = report.to_dict()
        out.write(json.dumps(result, sort_keys=True) + "\n" if options.json else format_report(result))
        return report.outcome.exit_code


def _back_up(config: Mapping[str, Any], environ: Mapping[str, str]) -> Report:
    """Run the backup job for this host's site. Wait for a snapshot with which the log archive begins a chain."""
    from ..vault.backup import job  # noqa: PLC0415 - detection must run without hvac
    from ..vault.backup.sites.own_site import OwnSite  # noqa: PLC0415

    for _attempt in attempts(_ARCHIVE_START_SECONDS if config.get("raft_log") else 0, 2):
        report = job.run_job(config, environ, site=OwnSite(config))
        if report.error_type != BusyError.__name__:
            break
    return report


def _check_archive(config: Mapping[str, Any], path: str) -> Optional[str]:
    """Return the problem of the log archive, if the configuration at `path` has one."""
    from ..vault.raft_log.status import Mailbox  # noqa: PLC0415

    if not config.get("raft_log"):
        return None
    mailbox, now = Mailbox(config["state_directory"]), time.time()
    # An installation takes its first snapshot before it starts the service.
    is_new = not mailbox.read("status") and now - os.path.getmtime(path) < _ARCHIVE_START_SECONDS
    return None if is_new else mailbox.find_problem(now)


def _check_other_jobs(settings: Settings, newest: Manifest, archive_problem: Optional[str]) -> list[Remark]:
    """The restore test and the log archive have no heartbeat of their own."""
    from ..report.model import OpenPoint  # noqa: PLC0415
    from ..vault.backup.restore_schedule import check_schedule  # noqa: PLC0415
    from ..vault.node.agent.messages import OTHER_JOB  # noqa: PLC0415

    stores = [destination.store for destination in settings.destinations]
    problems = [check_schedule(stores, newest, time.time()), archive_problem]
    return [OpenPoint(f"{OTHER_JOB} {problem}") for problem in problems if problem]


def _check_login(settings: Settings) -> None:
    """Unlike a backup, this also logs in on a standby. Raises ConfigError."""
    from ..vault.backup.readiness import check_login  # noqa: PLC0415
    from ..vault.node.agent.messages import LOGIN_FAILED  # noqa: PLC0415

    try:
        check_login(settings)
    except CustodesError as error:
        raise ConfigError(f"{LOGIN_FAILED}: {error}") from error


def _check_access(settings: Settings, config: Mapping[str, Any], out: TextIO) -> int:
    """Test as the agent's user, and print the problems. Return the exit code. Raises ConfigError."""
    from ..base.hiding.redaction import Redactor  # noqa: PLC0415
    from ..report.outcome import Outcome  # noqa: PLC0415
    from ..vault.backup.readiness import iter_problems  # noqa: PLC0415
    from ..vault.backup.sites.own_site import OwnSite  # noqa: PLC0415

    try:
        logs_in = not OwnSite(config).get_skip_reason()
    except CustodesError as error:
        raise ConfigError(str(error)) from error
    switch_to_directory_owner(config.get("state_directory"))
    problems = " ".join(iter_problems(settings, logs_in=logs_in))
    out.write(f"{escape_line(Redactor(config).text(problems)) or 'The agent can take a snapshot.'}\n")
    return Outcome(failure=problems).exit_code


def _check_lock(settings: Settings, config: Mapping[str, Any], out: TextIO) -> int:
    """Print the weaknesses, unless one store has none. Return the exit code. Raises ConfigError."""
    from ..base.hiding.redaction import Redactor  # noqa: PLC0415
    from ..report.outcome import Outcome  # noqa: PLC0415
    from ..vault.backup.weakness import find_own_exposure  # noqa: PLC0415

    switch_to_directory_owner(config.get("state_directory"))
    exposure = find_own_exposure(settings.destinations)
    out.write(f"{escape_line(Redactor(config).text(exposure)) or 'This host cannot destroy the backups.'}\n")
    return Outcome(failure=exposure).exit_code


def _handle_sigterm(_number: int, _frame: Optional[FrameType]) -> None:
    raise SystemExit("stopped by SIGTERM, either manually or because the run exceeded the service's TimeoutStartSec")


def format_report(report: Mapping[str, Any]) -> str:
    """Format a run's report for a terminal or the journal."""
    from ..report.journal import format_remarks  # noqa: PLC0415
    from ..report.model import load_remark  # noqa: PLC0415

    snapshot = report["snapshot"] or {}
    name = f" {snapshot['name']}" if snapshot else ""
    lines = [f"Snapshot{name}: {report['result']}, {report['duration']:.1f} s"]
    if snapshot:
        keys = sum(snapshot["key_counts"].values())
        lines.append(f"  {snapshot['size']} bytes, Raft index {snapshot['index']}, {keys} keys")
    for destination in report["destinations"]:
        status = "verified" if destination["verified"] else "no new snapshot"
        kept = "number of kept snapshots unknown" if destination["kept"] is None else f"{destination['kept']} kept"
        lines.append(f"  {destination['label']}: {status}, {kept}, {len(destination['pruned'])} pruned")
    lines += [f"  {report['skipped']}"] if report["skipped"] else []
    lines += [f"  {line}" for line in format_remarks(map(load_remark, report["remarks"]))]
    lines += [f"  {report['problem']}"] if report["problem"] else []
    return "\n".join(map(escape_line, lines)) + "\n"
