# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes dead-letters``: limit and replay the log lines that a backend did not accept."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError
from ..report.outcome import Outcome
from ..services.config import read_config

if TYPE_CHECKING:
    import argparse

CONFIG = "/etc/custodes/dead-letters.json"


class DeadLetters:
    """Limit and replay the log lines that a backend did not accept."""

    name = "dead-letters"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        mode = parser.add_mutually_exclusive_group(required=True)
        mode.add_argument("--list", "--last", action="store_true", help="print the size of each output's dead letters")
        mode.add_argument("--replay", metavar="OUTPUT", help="send this output's dead letters to it again")
        mode.add_argument("--run", action="store_true", help="enforce the size limits, as the service does")
        mode.add_argument("--check-config", action="store_true", help="only validate the configuration")
        parser.add_argument(
            "--batch-bytes", type=int, default=250_000, metavar="N", help="size of a request; default: %(default)s"
        )
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--json", action="store_true", help="with --list: print one JSON object")

    @staticmethod
    def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        import signal  # noqa: PLC0415 - the other commands do not need it

        from ..logs.dead_letters import job as dead_letter_job  # noqa: PLC0415 - the other commands do not need it

        try:
            job = dead_letter_job.Job.from_config(read_config(options.config, environ), out)
            if options.check_config:
                out.write(f"{options.config} is valid.\n")
                return 0
            with job.open_queue() as queue:
                if options.replay is not None:
                    # Stop the temporary Fluent Bit too, for example when the SSH session ends.
                    for number in (signal.SIGHUP, signal.SIGTERM):
                        signal.signal(number, signal.default_int_handler)
                    is_complete = job.replay(queue, options.replay, options.batch_bytes)
                    return Outcome(failure="" if is_complete else "The replay is incomplete.").exit_code
                if options.run:
                    job.enforce_limit(queue)
                    job.limit_local_copy()
                else:
                    job.list_sizes(queue, as_json=options.json)
        except CustodesError as error:
            raise ConfigError(str(error)) from error
        except KeyboardInterrupt:
            raise ConfigError("Interrupted. The remaining dead letters were kept. Run this command again.") from None
        return 0
