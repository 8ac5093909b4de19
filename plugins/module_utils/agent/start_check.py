# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes start-check``: find out whether the server of this node would start again."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, TextIO

from ..base.errors import ConfigError, FileError
from ..base.text import escape_line
from ..services.config import read_config
from .snapshot import CONFIG

if TYPE_CHECKING:
    import argparse


class StartCheck:
    """Check with a second server that this node would start after a reboot. The running server is not affected."""

    name = "start-check"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--if-due", action="store_true", help="only after a day, a failure or a changed file")

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Print the outcome. Return 1 if the server would not start. Raises ConfigError."""
        from ..base.host.commands import run_program  # noqa: PLC0415 - detection must start quickly
        from ..vault.node.check_results import FAILED  # noqa: PLC0415
        from ..vault.node.start.daily import run_check  # noqa: PLC0415

        config = read_config(options.config, environ, [])
        if not config.get("service"):
            raise ConfigError(f"{options.config} names no systemd unit. Run protect_vault while the server runs.")
        metrics_file = (config.get("metrics_file") or "").replace(".prom", "_start.prom")
        labels = {"vault": config["name"]} if config.get("name") else {}
        try:
            outcome = run_check(run_program, config["service"], metrics_file, labels, if_due=options.if_due)
        except FileError as error:
            raise ConfigError(str(error)) from error
        if outcome is None:
            return 0
        out.write(escape_line(f"{outcome.result}: {outcome.detail}") + "\n")
        return int(outcome.result == FAILED)
