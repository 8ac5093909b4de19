# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes watchdog``: notify when Prometheus or Alertmanager no longer sends alerts."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError
from ..base.text import escape_line
from ..services.config import read_config
from .version import VERSION

if TYPE_CHECKING:
    import argparse

CONFIG = "/etc/custodes/watchdog.json"

OK = 0


class Watchdog:
    """Check Prometheus and Alertmanager. Notify the emergency webhooks if one of them fails."""

    name = "watchdog"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument("--run", action="store_true", help="check the servers and notify, as the service does")
        mode.add_argument("--last", action="store_true", help="print the report of the last run without a new check")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        from ..detection.state.scan_state import ScanState  # noqa: PLC0415
        from ..monitoring import watchdog  # noqa: PLC0415 - the other commands do not need it

        config = read_config(options.config, environ)
        try:
            settings = watchdog.Settings.from_config(config, VERSION)
            if options.check_config:
                out.write(f"{options.config} is valid.\n")
                return OK
            if options.last:
                memory = ScanState.load(settings.state_file)
                report = {**memory.last_run, "findings": memory.list_open_findings()} if memory.last_run else {}
            else:
                report = watchdog.run(settings, VERSION)
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}" if options.check_config else str(error)) from error
        out.write(json.dumps(report, sort_keys=True) + "\n" if options.json else format_report(report))
        return watchdog.read_outcome(report).exit_code if options.run else OK


def format_report(report: Mapping[str, Any]) -> str:
    """Format a run's report for a terminal or the journal."""
    from ..monitoring.watchdog import read_outcome  # noqa: PLC0415 - the other commands do not need it
    from ..report.terminal import render_remarks  # noqa: PLC0415

    if not report:
        return "There is no recorded run yet. Start one: systemctl start custodes-watchdog.service\n"
    lines = [f"{finding['severity']}: {finding['summary']}" for finding in report["findings"]]
    lines += [f"FAILED: {report['problem']}"] if report["problem"] else []
    lines = [*map(escape_line, lines), *(line.text for line in render_remarks(read_outcome(report).remarks))]
    return "\n".join(lines or ["Alerting works: all checked servers are healthy."]) + "\n"
