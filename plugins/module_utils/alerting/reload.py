# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload Prometheus if its files have changed, without a restart, and verify that it uses them."""

from __future__ import annotations

import math
import os
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from ..host import service_paths
from ..host.files import FileError
from ..host.untrusted import MAX_BYTES
from .errors import AlertingError
from .prometheus import ConfigStatus

_ALERT = re.compile(r"^[ \t]*(?:-[ \t]+)?[\"']?alert[\"']?:\s*[\"']?(\w+)", re.MULTILINE)
_POLL_SECONDS = 0.5


class Server(Protocol):
    """The part of the Prometheus client that Reload needs."""

    def get_config_status(self) -> ConfigStatus:
        """Return the loaded configuration's state and alerts."""


def read_alert_names(path: str) -> list[str]:
    """Return the alert names in a rule file, in order, or [] if the file does not exist. Raises AlertingError."""
    try:
        file = service_paths.read(path, MAX_BYTES)
        return _ALERT.findall(file.data.decode()) if file else []
    except FileError as error:
        raise AlertingError(str(error)) from error
    except ValueError as error:
        raise AlertingError(f"Cannot read {path}: {error}.") from error


def get_latest_mtime(paths: Sequence[str]) -> float:
    """Return the newest modification time of these files, in seconds since the epoch, or 0 if none exists."""
    return max((os.stat(path).st_mtime for path in paths if os.path.exists(path)), default=0.0)


class Reload:
    """A single Prometheus reload.

    Args:
        server: the Prometheus client.
        expected: the expected alert names by rule file. The list is empty for a removed file.
        changed_at: when the files were last changed, in seconds since the epoch.
    """

    def __init__(self, server: Server, expected: Mapping[str, Sequence[str]], changed_at: float) -> None:
        self._server = server
        self._expected = expected
        self._changed_at = changed_at

    def is_needed(self) -> bool:
        """Return whether Prometheus is running with outdated or different files. Raises AlertingError."""
        # Prometheus reports its last reload time in whole seconds.
        return self._is_outdated(self._server.get_config_status(), math.floor(self._changed_at))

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
        loaded = self._server.get_config_status()
        while self._is_outdated(loaded, math.floor(start_time)) and clock() < start_time + wait:
            if before.reload_succeeded and not loaded.reload_succeeded:
                break
            sleep(_POLL_SECONDS)
            loaded = self._server.get_config_status()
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
        for path, names in self._expected.items():
            if loaded.alerts.get(path, []) != list(names):
                raise AlertingError(self._describe_rule_mismatch(path, names))

    def _is_outdated(self, loaded: ConfigStatus, since: float) -> bool:
        return (
            not loaded.reload_succeeded
            or (loaded.loaded_at is not None and loaded.loaded_at < since)
            or any(loaded.alerts.get(path, []) != list(names) for path, names in self._expected.items())
        )

    @staticmethod
    def _describe_rule_mismatch(path: str, names: Sequence[str]) -> str:
        if not names:
            return f"Prometheus has loaded its configuration, but still has the rules from {path}, which was removed."
        return (
            f"Prometheus has loaded its configuration, but not the rules from {path}. Add this to its rule_files: "
            f"{os.path.dirname(path)}/*.yml."
        )
