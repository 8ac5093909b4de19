# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes standby``: keep a host of the standby site ready for a failover."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, TextIO

from ..base.errors import ConfigError, CustodesError
from ..base.text import escape_line
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner
from .snapshot import CONFIG

if TYPE_CHECKING:
    import argparse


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
