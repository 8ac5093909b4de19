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
from contextlib import suppress
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Optional, TextIO

from ..base.disk.files import new_file, read_regular
from ..base.errors import ConfigError, CustodesError, FileError
from ..base.untrusted import MAX_BYTES
from ..services.config import read_config
from .client import SOCKET_VARIABLE
from .version import VERSION

if TYPE_CHECKING:
    import argparse

    from ..detection.settings import Settings

CONFIG = "/etc/custodes/detect.json"
DEFAULT_COPY = "/var/lib/custodes/detection/config.json"
FALLBACK_VARIABLE = "CUSTODES_CONFIG_COPY"
"""Environment variable with the path at which the service keeps a copy of its last valid configuration."""

OK = 0
FAILING_SEVERITIES = frozenset({"medium", "high", "critical"})
"""Severities for which a manual scan fails."""


class Detect:
    """Scan this host for signs of an intruder. By default, print the findings without recording them."""

    name = "detect"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument("--run", action="store_true", help="record the findings and send alerts, as the service does")
        mode.add_argument("--last", action="store_true", help="print the report of the last run without a new scan")
        mode.add_argument("--accept", metavar="ID", help="accept only these findings; separate the IDs with commas")
        mode.add_argument(
            "--begin-changes", type=float, metavar="SECONDS", help="declare your next changes, and print a token"
        )
        mode.add_argument("--end-changes", metavar="TOKEN", help="accept the changes since --begin-changes")
        mode.add_argument("--rebaseline", action="store_true", help="accept the current state as the new baseline")
        mode.add_argument(
            "--prepare-image",
            action="store_true",
            help="delete this host's baseline and findings; each machine from its image then takes its own baseline",
        )
        mode.add_argument(
            "--sweep", action="store_true", help="search the whole host; the next scan reports the result"
        )
        mode.add_argument("--serve", action="store_true", help="stay in memory, and run the scans of the service")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        parser.add_argument("--yes", action="store_true", help="do not ask before --rebaseline or --prepare-image")
        parser.add_argument(
            "--by", metavar="NAME", help="operator that an acceptance records; default: your login name"
        )
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="print the whole report as one JSON object")

    @staticmethod
    def parse_service_args(argv: Sequence[str]) -> Optional[SimpleNamespace]:
        """Return the options if argv matches the systemd unit's arguments. Skipping argparse saves 10% of a scan."""
        if len(argv) != 4 or list(argv[:3]) != ["detect", "--run", "--config"]:
            return None
        defaults = {
            "last": False,
            "accept": None,
            "begin_changes": None,
            "end_changes": None,
            "by": None,
            "rebaseline": False,
            "prepare_image": False,
            "check_config": False,
            "sweep": False,
            "serve": False,
            "yes": False,
            "json": False,
        }
        return SimpleNamespace(command="detect", start=Detect.run, run=True, config=argv[3], **defaults)

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        # A scan is short and creates little garbage, so garbage collection costs more than it saves.
        if not options.sweep:
            gc.disable()
        if options.serve:
            return _serve(options.config, environ)
        problems: list[str] = []
        if options.run and environ.get(FALLBACK_VARIABLE):
            config = _read_config_or_copy(options.config, environ, problems)
        else:
            # The other modes send nothing, so they work without credentials.
            config = _read_config(options.config, environ, None if options.run or options.check_config else problems)
        try:
            if options.check_config:
                return _check_config(_load_settings(config), options.config, out)
            if os.geteuid() != 0:
                raise ConfigError("Run this command as root. Other users see only their own processes and files.")
            if options.accept is not None:
                return _accept(_load_settings(config), options, environ, out)
            if options.begin_changes is not None or options.end_changes is not None:
                return _declare(_load_settings(config), options, environ, out)
            if options.rebaseline:
                return _rebaseline(_load_settings(config), options, out)
            if options.prepare_image:
                return _prepare_image(_load_settings(config), options, out)
            if options.sweep:
                return _sweep(_load_settings(config), out)
            report, code = _load_last_report(config) if options.last else _scan(config, problems, record=options.run)
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}" if options.check_config else str(error)) from error
        out.write(_format(report, as_json=options.json))
        return code


def _read_config(path: str, environ: Mapping[str, str], problems: Optional[list[str]]) -> dict[str, Any]:
    try:
        return read_config(path, environ, problems)
    except ConfigError as error:
        if path != CONFIG or not os.path.isfile(DEFAULT_COPY):
            raise
        raise ConfigError(f"{error} To use the last valid configuration, add: --config {DEFAULT_COPY}") from error


def _read_config_or_copy(path: str, environ: Mapping[str, str], problems: list[str]) -> dict[str, Any]:
    """Return the usable part of the configuration, or of its copy. A damaged file must not stop the alerts."""
    copy = environ[FALLBACK_VARIABLE]
    environ = {"CREDENTIALS_DIRECTORY": os.path.join(os.path.dirname(path), "credentials"), **environ}
    try:
        config = read_config(path, environ, problems)
        with suppress(OSError, FileError):
            content = read_regular(path, MAX_BYTES)
            if not os.path.isfile(copy) or read_regular(copy, MAX_BYTES) != content:
                _load_settings(config)
                with new_file(copy) as file:
                    file.write(content)
    except ConfigError as error:
        from ..base.hiding.redaction import Redactor  # noqa: PLC0415 - a successful run does not need it

        if not os.path.isfile(copy):
            raise
        problems[:] = [f"{Redactor(None).text(str(error))} The scan used the last valid configuration, {copy}."]
        return read_config(copy, environ, problems)
    return config


def _load_settings(config: Mapping[str, Any]) -> Settings:
    from ..detection.settings import Settings  # noqa: PLC0415 - each command imports only its own dependencies

    return Settings.from_config(config, time.time(), VERSION)


def _check_config(settings: Settings, path: str, out: TextIO) -> int:
    from ..notify.receivers import END_OF_SERVICE  # noqa: PLC0415 - as above

    out.write(f"{path} is valid.\n")
    for destination in settings.delivery.destinations:
        if destination.type in END_OF_SERVICE:
            out.write(f"Note: {destination.name}: {END_OF_SERVICE[destination.type]}\n")
    return OK


def _load_last_report(config: Mapping[str, Any]) -> tuple[dict[str, Any], int]:
    from ..detection import job  # noqa: PLC0415 - as above

    return job.load_last_report(_load_settings(config)), OK


def _scan(config: Mapping[str, Any], problems: list[str], *, record: bool) -> tuple[dict[str, Any], int]:
    # The child process for the probes runs while this process imports the other modules.
    from ..detection.scanners import infrastructure  # noqa: PLC0415 - as above

    with infrastructure.start(infrastructure.Options.from_config(config.get("infrastructure")), time.time()) as probes:
        from ..detection import job  # noqa: PLC0415

        if record:
            report = job.run(_load_settings(config), VERSION, probes=probes, config_problem=" ".join(problems))
            return report, _conclude(report["problem"])
        report = job.preview(_load_settings(config), VERSION, probes=probes)
        return report, _conclude("The host needs attention." if _needs_attention(report) else "")


def _serve(path: str, environ: Mapping[str, str]) -> int:
    from ..detection import job  # noqa: PLC0415 - as above
    from ..detection.scanners.idle import IdleProcesses  # noqa: PLC0415
    from .resident import serve  # noqa: PLC0415

    if not environ.get(SOCKET_VARIABLE) or not environ.get(FALLBACK_VARIABLE):
        raise ConfigError("Only custodes-resident.service uses --serve. To scan now, run: custodes detect")
    idle = IdleProcesses()

    def scan() -> tuple[int, str]:
        problems: list[str] = []
        config = _read_config_or_copy(path, environ, problems)
        idle.start_scan(config.get("processes"))
        report = job.run(_load_settings(config)._replace(idle=idle), VERSION, config_problem=" ".join(problems))
        return _conclude(report["problem"]), _format(report, as_json=False)

    # After an error, the client repeats the scan and reports the error.
    with suppress(CustodesError):
        serve(environ[SOCKET_VARIABLE], path, scan)
    return OK


def _sweep(settings: Settings, out: TextIO) -> int:
    from ..detection import job  # noqa: PLC0415 - as above

    result = job.run_sweep(settings, time.time())
    count = len(result.privileged) + len(result.modified) + len(result.pids)
    out.write("".join(f"{line}\n" for line in (*result.problems, f"Suspects for the next scan to check: {count}.")))
    return _conclude(" ".join(result.problems))


def _conclude(failure: Optional[str]) -> int:
    """Return the exit code. A scan that succeeds must not pay for the import of the report's types."""
    if not failure:
        return OK
    from ..report.outcome import Outcome  # noqa: PLC0415

    return Outcome(failure=failure).exit_code


def _needs_attention(report: Mapping[str, Any]) -> bool:
    severities = {finding["severity"] for finding in report.get("findings", ())}
    return bool(severities & FAILING_SEVERITIES or report.get("blind_spots") or report.get("problem"))


def _format(report: Mapping[str, Any], *, as_json: bool) -> str:
    from ..detection.report import format_report  # noqa: PLC0415 - as above

    if as_json:
        return json.dumps(report, sort_keys=True) + "\n"
    if not report:
        return "There is no recorded run. To scan now, run: custodes detect\n"
    return format_report(report)


def _accept(settings: Settings, options: Any, environ: Mapping[str, str], out: TextIO) -> int:
    from ..detection.state.accept import accept  # noqa: PLC0415 - as above
    from ..detection.state.accepted import parse_ids  # noqa: PLC0415

    ids = parse_ids(options.accept)
    done = {one.id: one for one in accept(settings, ids, _name_operator(options, environ), time.time())}
    missing = [one for one in ids if one not in done]
    if options.json:
        out.write(json.dumps({"accepted": list(done), "not_found": missing}) + "\n")
    else:
        out.writelines(f"Accepted {one.id} as {one.by}: {one.rule}, {one.subject}\n" for one in done.values())
        out.writelines(f"This host has no finding {one} now. For its IDs, run: custodes detect\n" for one in missing)
    return _conclude("A finding was not found." if missing else "")


def _declare(settings: Settings, options: Any, environ: Mapping[str, str], out: TextIO) -> int:
    from ..detection.state.accept import begin_changes, end_changes  # noqa: PLC0415 - as above

    if options.end_changes is None:
        lines = [begin_changes(settings, _name_operator(options, environ), time.time(), options.begin_changes)]
    else:
        lines = [f"{one.rule}, {one.subject}" for one in end_changes(settings, options.end_changes, time.time())]
    out.write(json.dumps({"lines": lines}) + "\n" if options.json else "".join(f"{line}\n" for line in lines))
    return OK


def _name_operator(options: Any, environ: Mapping[str, str]) -> str:
    from ..base.host.user import user_name  # noqa: PLC0415 - as above

    return str(options.by or environ.get("SUDO_USER") or user_name())


def _rebaseline(settings: Settings, options: Any, out: TextIO) -> int:
    from ..detection import job  # noqa: PLC0415 - as above

    def confirm(lines: Sequence[str]) -> bool:
        out.write("".join(f"{line}\n" for line in lines) or "There are no changes since the last baseline.\n")
        return _confirm("The new baseline treats the current state as legitimate.", options, out)

    baseline = job.rebaseline(settings, time.time(), confirm)
    if baseline is None:
        out.write("Canceled. The baseline was not changed.\n")
        return _conclude("Canceled.")
    out.write(f"Baseline written: {len(baseline.items)} items, {baseline.written}.\n")
    return OK


def _prepare_image(settings: Settings, options: Any, out: TextIO) -> int:
    from ..detection.state import image  # noqa: PLC0415 - as above

    plan = f"This stops the scans, and deletes the baseline, the findings and the logs in {settings.log_directory}."
    if not _confirm(plan, options, out):
        out.write("Canceled. Nothing was changed.\n")
        return _conclude("Canceled.")
    image.prepare(settings)
    out.write("Take the image now, without another boot. The next boot takes a baseline when its setup has ended.\n")
    return OK


def _confirm(consequence: str, options: Any, out: TextIO) -> bool:
    from ..report.risks import confirm  # noqa: PLC0415 - as above

    def ask(question: str) -> Optional[str]:
        out.write(f"{question}: ")
        out.flush()
        return sys.stdin.readline() or None

    return bool(options.yes or confirm(ask, consequence))
