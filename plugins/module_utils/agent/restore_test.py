# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes restore-test``: prove the newest snapshot by restoring it."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError
from ..base.text import escape_line
from ..report.model import Note, Remark, load_remark
from ..report.outcome import Outcome
from ..report.terminal import render_remarks
from ..services.config import enable_site_packages, read_config

if TYPE_CHECKING:
    import argparse

    from ..vault.proof.restore_test import Report

CONFIG = "/etc/custodes/restore-test.json"

OK = 0


class RestoreTest:
    """Restore the newest snapshot on an isolated, ephemeral node, and read the canaries."""

    name = "restore-test"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument("--run", action="store_true", help="test the newest snapshot, as the service does")
        mode.add_argument("--last", action="store_true", help="print the report of the last run")
        mode.add_argument("--clean", action="store_true", help="remove the data of a node whose run was killed")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        mode.add_argument("--list-escrows", action="store_true", help="report escrow snapshots to protect_vault")
        mode.add_argument("--retire", action="store_true", help="let the heartbeat expect no further test")
        parser.add_argument("--if-due", action="store_true", help="on a Vault node, skip a test that is not its turn")
        parser.add_argument("--accept-loss", action="store_true", help="accept a snapshot with far fewer secrets")
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        enable_site_packages()
        from ..vault.node.agent.messages import SKIPPED  # noqa: PLC0415
        from ..vault.proof import restore_test  # noqa: PLC0415
        from ..vault.stores.installed import read_tested_stores  # noqa: PLC0415

        config = read_config(options.config, environ)
        try:
            settings = restore_test.Settings.from_config(config)
            if options.check_config:
                out.write(f"{options.config} is valid.\n")
                return OK
            if options.clean:
                restore_test.clean(settings)
                return OK
            if options.retire:
                restore_test.retire(settings)
                return OK
            if options.list_escrows:
                from ..vault.catalog.escrow_report import report_escrows  # noqa: PLC0415

                store = read_tested_stores(config)[0]
                out.write(json.dumps(report_escrows(store)) + "\n")
                return OK
            if options.if_due and (reason := restore_test.skip_unless_due(settings)):
                out.write(f"{SKIPPED}: {escape_line(reason)}\n")
                return OK
            report = (
                restore_test.run(settings, environ, accept_loss=options.accept_loss)
                if options.run
                else restore_test.read_last_report(settings)
            )
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}" if options.check_config else str(error)) from error
        out.write(json.dumps(report, sort_keys=True) + "\n" if options.json else format_report(report))
        if options.last and not options.json and report and restore_test.has_server_changed(settings):
            out.write("  The server's program or seal has changed since then, so a restore is no longer proven.\n")
        return Outcome(_read_remarks(report), report["problem"] or "").exit_code if options.run else OK


def _read_remarks(report: Report) -> list[Remark]:
    if "remarks" in report:
        return list(map(load_remark, report["remarks"]))
    return list(map(Note, report["warnings"]))


def format_report(report: Report) -> str:
    """Format a run's report for a terminal or the journal."""
    if not report:
        return "There is no recorded run yet. Start one: systemctl start custodes-restore-test.service\n"
    lines = [
        f"Restore test {report['result']}: {report['snapshot'] or '-'}, {report['started']}, {report['seconds']} s",
        f"  {report['problem']}" if report["problem"] else f"  {sum(report['secrets'].values())} secrets",
        *(line.text for line in render_remarks(_read_remarks(report))),
    ]
    return "\n".join(map(escape_line, lines)) + "\n"
