# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes canary``: check that Vault serves requests."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError
from ..base.text import escape_line
from ..services.config import enable_site_packages, read_config

if TYPE_CHECKING:
    import argparse

CONFIG = "/etc/custodes/canary.json"

OK = 0


class Canary:
    """Log in to Vault and use it as an application does. Report the step that fails."""

    name = "canary"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument("--run", action="store_true", help="send the requests, as the service does")
        mode.add_argument("--last", action="store_true", help="print the report of the last run")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        import signal  # noqa: PLC0415 - the other commands do not need it

        enable_site_packages()
        from ..monitoring.canary import job as canary  # noqa: PLC0415
        from ..monitoring.canary.settings import Settings  # noqa: PLC0415
        from ..vault_api.client import HVAC_IMPORT_ERROR, VaultClient  # noqa: PLC0415

        if options.run and HVAC_IMPORT_ERROR is not None:
            raise ConfigError(
                f"{sys.executable} cannot import the packages that the canary requires: {HVAC_IMPORT_ERROR}. Run the "
                "vault_canary role again."
            )
        config = read_config(options.config, environ)
        try:
            settings = Settings.from_config(config)
            canary.check_single_cluster(settings)
            run = canary.Run(settings, VaultClient(settings.connection)) if options.run else None
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}") from error
        if options.check_config:
            out.write(f"{options.config} is valid.\n")
            return OK
        if run is None:
            report = canary.read_last_report(settings)
        else:
            for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
                signal.signal(number, run.stop)
            report = run.execute()
        out.write(json.dumps(report, sort_keys=True) + "\n" if options.json else format_report(report))
        return canary.read_outcome(report).exit_code if options.run else OK


def format_report(report: Mapping[str, Any]) -> str:
    """Format a run's report for a terminal or the journal."""
    from ..monitoring.canary.job import read_outcome  # noqa: PLC0415 - the other commands do not need it
    from ..report.terminal import render_remarks  # noqa: PLC0415

    if not report:
        return "There is no recorded run yet. Start one: systemctl start custodes-canary.service\n"
    success = "Skipped, because this node is a stopped standby." if report.get("standby") else "Vault serves requests."
    result = f"FAILED: {report['problem']}" if report["problem"] else success
    headline = f"{report['name']}, {report['started']}, {sum(report['steps'].values()):.2f} s: {result}"
    remarks = [line.text for line in render_remarks(read_outcome(report).remarks)]
    return "\n".join([escape_line(headline), *remarks]) + "\n"
