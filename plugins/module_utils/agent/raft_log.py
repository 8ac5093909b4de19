# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes raft-log``: archive the Raft log between the snapshots."""

from __future__ import annotations

import json
import os
import signal
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TextIO

from ..base.errors import ConfigError, CustodesError, FileError
from ..base.text import escape_line
from ..base.waiting import poll
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner
from .snapshot import CONFIG

if TYPE_CHECKING:
    import argparse

    from ..vault.raft_log.status import Mailbox

START_SECONDS = 20


class RaftLog:
    """Archive the Raft log of this node while it is the leader."""

    name = "raft-log"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument(
            "--prove", action="store_true", help="let the running service prove the archive, and trust it if it passes"
        )

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Run this command. Return the exit code. Raises ConfigError."""
        enable_site_packages()
        # Each command imports its own dependencies: detection must run without hvac.
        from ..base.disk.job_state import JobState  # noqa: PLC0415
        from ..report.outcome import Outcome  # noqa: PLC0415
        from ..vault.backup.log_node import OwnNode  # noqa: PLC0415
        from ..vault.raft_log.service import Service  # noqa: PLC0415
        from ..vault.raft_log.status import Mailbox  # noqa: PLC0415

        def report(message: str) -> None:
            out.write(escape_line(message) + "\n")
            out.flush()

        config = read_config(options.config, environ)
        config.pop("heartbeat", None)
        try:
            node = OwnNode(config, environ)
            switch_to_directory_owner(config["state_directory"])
            mailbox = Mailbox(config["state_directory"])
            if options.prove:
                return _prove(mailbox, out)
            signals: list[int] = []
            for number in (signal.SIGTERM, signal.SIGINT):
                signal.signal(number, lambda received, _frame: signals.append(received))
            is_outdated = watch_mounts(config)
            with JobState(mailbox.directory).lock("run of the log archive"):
                Service(node.options, node, mailbox, report).run(lambda: bool(signals) or is_outdated())
            if not signals:
                report("The host has replaced a file that this service reads. systemd restarts the service.")
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}") from error
        return Outcome().exit_code


def watch_mounts(config: Mapping[str, Any]) -> Callable[[], bool]:
    """Return a test of whether the service needs a restart to see the host's present files.

    With SELinux, the unit mounts single files of /etc. If the host replaces one, the mount keeps the deleted file.
    """
    from ..services.service_files import find_paths  # noqa: PLC0415

    paths = ["/etc/hosts", "/etc/resolv.conf"]
    paths += [path for option, path in find_paths(config) if option != "path"]
    watched = [path for path in paths if not _is_deleted(path)]
    return lambda: any(map(_is_deleted, watched))


def _is_deleted(path: str) -> bool:
    with suppress(OSError):
        return os.stat(path).st_nlink == 0
    return False


def _prove(mailbox: Mailbox, out: TextIO) -> int:
    from ..report.outcome import Outcome  # noqa: PLC0415
    from ..vault.raft_log import proof  # noqa: PLC0415

    poll(lambda: not mailbox.find_silence(time.time()), START_SECONDS, 0.05)
    try:
        answer = mailbox.request_proof()
    except FileError as error:
        answer = proof.Outcome("failed", str(error))._asdict()
    outcome = Outcome(failure="The proof has failed." if answer["result"] == "failed" else "")
    out.write(json.dumps({"ok": outcome.is_success, **answer}, sort_keys=True) + "\n")
    return outcome.exit_code
