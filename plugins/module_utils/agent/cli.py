# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent's command-line interface, ``custodes COMMAND``. Each command is a class with an entry in COMMANDS.

The exit code is 0 on success, 1 if the command ran and failed, and 2 if the usage or the configuration is invalid.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NoReturn, Optional, TextIO

from ..base.errors import ConfigError
from .canary import Canary
from .dead_letters import DeadLetters
from .detect import Detect
from .kit_record import RecordKit
from .raft_log import RaftLog
from .restore_test import RestoreTest
from .server_files import ServerFiles
from .snapshot import Snapshot
from .standby import Standby
from .start_check import StartCheck
from .watchdog import Watchdog

if TYPE_CHECKING:
    import argparse

EXIT_USAGE = 2


COMMANDS = (
    Canary,
    DeadLetters,
    Detect,
    RaftLog,
    RecordKit,
    RestoreTest,
    ServerFiles,
    Snapshot,
    Standby,
    StartCheck,
    Watchdog,
)


def main(
    argv: Optional[Sequence[str]] = None,
    environ: Optional[Mapping[str, str]] = None,
    out: Optional[TextIO] = None,
    err: Optional[TextIO] = None,
) -> int:
    """Run the command specified in argv. Return the exit code."""
    argv = sys.argv[1:] if argv is None else argv
    options = Detect.parse_service_args(argv) or _parse_args(argv)
    try:
        return int(options.start(options, os.environ if environ is None else environ, out or sys.stdout))
    except ConfigError as error:
        from ..base.hiding.redaction import Redactor  # noqa: PLC0415 - a successful run does not need it

        (err or sys.stderr).write(f"custodes {options.command}: {Redactor(None).text(str(error))}\n")
        return EXIT_USAGE


def _parse_args(argv: Sequence[str]) -> argparse.Namespace:
    import argparse  # noqa: PLC0415 - the service does not need it

    parser = argparse.ArgumentParser(prog="custodes", description="Agent of the custodes.security_dr collection.")
    commands = parser.add_subparsers(required=True, metavar="COMMAND", dest="command")
    for command in COMMANDS:
        description = (command.__doc__ or "").strip()
        subparser = commands.add_parser(command.name, help=description, description=description)
        command.add_arguments(subparser)
        subparser.set_defaults(start=command.run)
    return parser.parse_args(argv)


def run() -> NoReturn:
    """Run main() and exit immediately: Python's normal shutdown would take 5% of the scan time."""
    # Without this, the first file that the command opens would take the place of a closed standard stream.
    # Not through base/: this opens the null device.
    while (handle := os.open(os.devnull, os.O_RDWR)) <= 2:
        setattr(sys, ("stdin", "stdout", "stderr")[handle], os.fdopen(handle, "w" if handle else "r"))
    os.close(handle)
    try:
        code = main()
    except BrokenPipeError:
        code = EXIT_USAGE
    try:
        sys.stdout.flush()
    except OSError:
        code = code or EXIT_USAGE
    os._exit(code)
