# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands that read the site record of a host."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import BusyError, ConfigError, CustodesError
from ..base.text import escape_line
from ..base.waiting import attempts
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner
from .snapshot import CONFIG, Snapshot

if TYPE_CHECKING:
    import argparse

    from ..vault.backup.job import Report

_ARCHIVE_START_SECONDS = 300


class HostSnapshot(Snapshot):
    __doc__ = Snapshot.__doc__

    @staticmethod
    def back_up(config: Mapping[str, Any], environ: Mapping[str, str]) -> Report:
        """Run the backup job for this host's site. Wait for a snapshot with which the log archive begins a chain."""
        from ..vault.backup import job  # noqa: PLC0415 - detection must run without hvac
        from ..vault.backup.sites.own_site import OwnSite  # noqa: PLC0415

        for _attempt in attempts(_ARCHIVE_START_SECONDS if config.get("raft_log") else 0, 2):
            report = job.run_job(config, environ, site=OwnSite(config))
            if report.error_type != BusyError.__name__:
                break
        return report

    @staticmethod
    def expects_server(config: Mapping[str, Any]) -> bool:
        """Return False on a host whose site must stay stopped."""
        from ..vault.backup.sites.own_site import OwnSite  # noqa: PLC0415

        return not OwnSite(config).get_skip_reason()

    @staticmethod
    def check_archive(config: Mapping[str, Any], path: str) -> str | None:
        """Return the problem of the log archive, if the configuration at `path` has one."""
        from ..vault.raft_log.status import Mailbox  # noqa: PLC0415

        if not config.get("raft_log"):
            return None
        mailbox, now = Mailbox(config["state_directory"]), time.time()
        # An installation takes its first snapshot before it starts the service.
        is_new = not mailbox.read("status") and now - os.path.getmtime(path) < _ARCHIVE_START_SECONDS
        return None if is_new else mailbox.find_problem(now)


class Standby:
    """On the standby site, stage the newest snapshot (Vault) or compare this node with the leader (OpenBao)."""

    name = "standby"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        enable_site_packages()
        from ..report.journal import format_remarks  # noqa: PLC0415
        from ..vault.backup.sites.standby import run_standby  # noqa: PLC0415 - detection must run without hvac

        config = read_config(options.config, environ)
        switch_to_directory_owner(config.get("state_directory"))
        try:
            report = run_standby(config)
        except CustodesError as error:
            raise ConfigError(str(error)) from error
        lines = [report.summary, *format_remarks(report.remarks), *report.problems]
        out.write("\n".join(map(escape_line, lines)) + "\n")
        return report.outcome.exit_code
