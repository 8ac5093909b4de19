# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes detect``: scan this host for signs of an intruder."""

from __future__ import annotations

import gc
import json
import os
import sys
import time
from collections.abc import Mapping, Sequence
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Optional, TextIO

from ..errors import ConfigError, CustodesError
from .config import read_config
from .version import VERSION

if TYPE_CHECKING:
    import argparse

    from ..detection.settings import Settings

CONFIG = "/etc/custodes/detect.json"

OK, FAILED = 0, 1
FAILING_SEVERITIES = frozenset({"medium", "high", "critical"})
"""Severities for which a manual scan exits with FAILED."""


class Detect:
    """Scan this host for signs of an intruder. By default, print the findings without recording them."""

    name = "detect"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument("--run", action="store_true", help="record the findings and send alerts, as the service does")
        mode.add_argument("--last", action="store_true", help="print the report of the last run without a new scan")
        mode.add_argument("--rebaseline", action="store_true", help="accept the current state as the new baseline")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        parser.add_argument("--yes", action="store_true", help="skip the confirmation prompt of --rebaseline")
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")

    @staticmethod
    def parse_service_args(argv: Sequence[str]) -> Optional[SimpleNamespace]:
        """Return the options if argv matches the systemd unit's arguments. Skipping argparse saves 10% of a scan."""
        if len(argv) != 4 or list(argv[:3]) != ["detect", "--run", "--config"]:
            return None
        defaults = {"last": False, "rebaseline": False, "check_config": False, "yes": False, "json": False}
        return SimpleNamespace(command="detect", start=Detect.run, run=True, config=argv[3], **defaults)

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        # The process is short-lived and creates little garbage, so garbage collection costs more than it saves.
        gc.disable()
        # Sending alerts and validating the configuration both need the credentials, which only root can read.
        config = read_config(options.config, environ)
        try:
            if options.check_config:
                _load_settings(config)
                out.write(f"{options.config} is valid.\n")
                return OK
            if os.geteuid() != 0:
                raise ConfigError("Run this command as root. Other users see only their own processes and files.")
            if options.rebaseline:
                return _rebaseline(_load_settings(config), options, out)
            report, code = _load_last_report(config) if options.last else _scan(config, record=options.run)
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}" if options.check_config else str(error)) from error
        out.write(_format(report, as_json=options.json))
        return code


def _load_settings(config: Mapping[str, Any]) -> Settings:
    from ..detection.settings import Settings  # noqa: PLC0415 - each command imports only its own dependencies

    return Settings.from_config(config, time.time(), VERSION)


def _load_last_report(config: Mapping[str, Any]) -> tuple[dict[str, Any], int]:
    from ..detection import job  # noqa: PLC0415 - as above

    return job.load_last_report(_load_settings(config)), OK


def _scan(config: Mapping[str, Any], *, record: bool) -> tuple[dict[str, Any], int]:
    now = time.time()
    # The imports are spread out so that each child process runs while this process imports the next module.
    from ..detection.scanners import infrastructure  # noqa: PLC0415 - as above

    with infrastructure.start(infrastructure.Options.from_config(config.get("infrastructure")), now) as probes:
        settings = _load_settings(config)
        from ..detection import programs  # noqa: PLC0415

        with programs.start(settings) as program_scans:
            from ..detection import job  # noqa: PLC0415

            background = job.Background(probes, program_scans)
            if record:
                report = job.run(settings, VERSION, background=background)
                return report, FAILED if report["problem"] else OK
            report = job.preview(settings, VERSION, background=background)
            return report, FAILED if _needs_attention(report) else OK


def _needs_attention(report: Mapping[str, Any]) -> bool:
    severities = {finding["severity"] for finding in report.get("findings", ())}
    return bool(severities & FAILING_SEVERITIES or report.get("blind_spots") or report.get("problem"))


def _format(report: Mapping[str, Any], *, as_json: bool) -> str:
    from ..detection.report import format_report  # noqa: PLC0415 - as above

    if as_json:
        return json.dumps(report, sort_keys=True) + "\n"
    if not report:
        return "There is no recorded run yet. Start one: systemctl start custodes-detection.service\n"
    return format_report(report)


def _rebaseline(settings: Settings, options: Any, out: TextIO) -> int:
    from ..detection import job  # noqa: PLC0415 - as above

    def confirm(lines: Sequence[str]) -> bool:
        out.write("".join(f"{line}\n" for line in lines) or "There are no changes since the last baseline.\n")
        if options.yes:
            return True
        out.write("The new baseline treats the current state as legitimate. To continue, type yes: ")
        out.flush()
        return sys.stdin.readline().strip() == "yes"

    baseline = job.rebaseline(settings, time.time(), confirm)
    if baseline is None:
        out.write("Canceled. The baseline was not changed.\n")
        return FAILED
    out.write(f"Baseline written: {len(baseline.items)} items, {baseline.written}.\n")
    return OK
