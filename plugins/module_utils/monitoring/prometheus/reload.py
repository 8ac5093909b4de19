# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload Prometheus if its files have changed, without a restart, and verify that it uses them."""

from __future__ import annotations

import math
import os
from collections.abc import Callable, Sequence

from ...base.errors import AlertingError
from ...base.waiting import attempts
from ...report.model import Note
from .api import ConfigStatus, Prometheus
from .rule_files import Comparison, RulesByPath

_POLL_SECONDS = 0.5


def get_latest_mtime(paths: Sequence[str]) -> float:
    """Return the newest modification time of these files, in seconds since the epoch, or 0 if none exists."""
    return max((os.stat(path).st_mtime for path in paths if os.path.exists(path)), default=0.0)


class Reload:
    """A single Prometheus reload.

    Args:
        server: the Prometheus client.
        expected: the expected rules by file. The list is empty for a removed file.
        changed_at: when the files were last changed, in seconds since the epoch.
    """

    def __init__(self, server: Prometheus, expected: RulesByPath, changed_at: float) -> None:
        self._server = server
        self._expected = expected
        self._changed_at = changed_at

    def is_needed(self) -> bool:
        """Return whether Prometheus is running with outdated or different files. Raises AlertingError."""
        loaded = self._server.get_config_status()
        # Only a reload shows whether a namesake is the removed file. The removal has modified the directory.
        directories = [os.path.dirname(path) for path in self._compare(loaded).find_namesakes().values()]
        removed_at = get_latest_mtime(directories) + 1 if directories else 0
        # Prometheus reports its last reload time in whole seconds.
        return self._is_outdated(loaded, math.floor(max(self._changed_at, removed_at)))

    def list_notes(self) -> list[Note]:
        """Return a note for each loaded file that may be a copy of a removed file. Raises AlertingError."""
        return [
            Note(
                f"Prometheus has rules from {file}, which has the same name as the removed file {path}. If a container "
                "mounts the removed file, remove that mount."
            )
            for file, path in self._compare(self._server.get_config_status()).find_namesakes().items()
        ]

    def trigger_and_wait(
        self, trigger: Callable[[], None], clock: Callable[[], float], sleep: Callable[[float], None], wait: float
    ) -> None:
        """Trigger the reload, and wait until Prometheus uses the current files.

        Args:
            trigger: makes Prometheus reload.
            clock: returns seconds since the epoch.
            sleep: waits for the given number of seconds.
            wait: maximum time, in seconds.

        Raises:
            AlertingError: Prometheus rejected the files or did not load a rule file. It keeps its previous state.
        """
        start_time = clock()
        before = self._server.get_config_status()
        trigger()
        for _attempt in attempts(start_time + wait - clock(), _POLL_SECONDS, sleep, clock):
            loaded = self._server.get_config_status()
            has_failed = before.reload_succeeded and not loaded.reload_succeeded
            if has_failed or not self._is_outdated(loaded, math.floor(start_time)):
                break
        if not loaded.reload_succeeded:
            raise AlertingError(
                "Prometheus rejected its configuration. It keeps running with the previous one, but its next restart "
                "will fail. See its log (journalctl -u prometheus -n 20), or run: promtool check config CONFIG_FILE"
            )
        if loaded.loaded_at is not None and loaded.loaded_at < math.floor(start_time):
            raise AlertingError(
                f"Prometheus did not reload within {wait:g} s. Check that the service's reload sends SIGHUP to this "
                "Prometheus, and that the address belongs to the same server."
            )
        problem = self._compare(loaded).find_problem()
        if problem:
            raise AlertingError(problem)

    def _is_outdated(self, loaded: ConfigStatus, since: float) -> bool:
        return (
            not loaded.reload_succeeded
            or (loaded.loaded_at is not None and loaded.loaded_at < since)
            or bool(self._compare(loaded).find_problem())
        )

    def _compare(self, loaded: ConfigStatus) -> Comparison:
        return Comparison(self._expected, loaded.rules, self._server.format_query)
