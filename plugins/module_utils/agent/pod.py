# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command-line interface of the agent in a pod. It has only two commands, to fit into a ConfigMap."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence

from ..base.errors import ConfigError
from .kit_record import RecordKit
from .snapshot import Snapshot


def main(argv: Sequence[str]) -> int:
    """Run a command. Return the same exit codes as cli.main()."""
    import argparse  # noqa: PLC0415 - zipapp.py imports this file, and does not need argparse

    # The agent for pods is built without docstrings.
    parser = argparse.ArgumentParser(
        prog="custodes",
        description="Take a verified snapshot of Vault and store it in every destination, or use the stored snapshots.",
    )
    command: type[RecordKit | Snapshot] = RecordKit if RecordKit.name in argv[:1] else Snapshot
    parser.add_argument("command", choices=[command.name])
    command.add_arguments(parser)
    try:
        return command.run(parser.parse_args(argv), os.environ, sys.stdout)
    except ConfigError as error:
        sys.stderr.write(f"custodes {command.name}: {error}\n")
        return 2
