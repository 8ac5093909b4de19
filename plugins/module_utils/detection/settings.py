# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and validate the configuration of a scan."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from typing import Any, NamedTuple, Optional

from ..base.disk.job_state import JobState
from ..base.durations import HOURS
from ..base.errors import ConfigError
from ..base.settings import read
from ..notify import delivery
from . import allowlist
from .findings import Finding
from .scanners import infrastructure, listeners, persistence, processes
from .scanners.idle import IdleProcesses

_OPTIONS: dict[str, Any] = {
    "state_directory": (str, "/var/lib/custodes/detection"),
    "log_directory": (str, "/var/log/security"),
    "metrics_file": (str, None),
    "reminder_hours": (HOURS, 24.0),
    "log_max_bytes": (int, 10 * 1024 * 1024),
    "log_keep": (int, 5),
    "accept_package_changes": (bool, True),
    "allow": (list, []),
    "processes": (dict, {}),
    "listeners": (dict, {}),
    "persistence": (dict, {}),
    "infrastructure": (dict, {}),
    "delivery": (dict, {}),
    "digest_key": (str, ""),
}


class Settings(NamedTuple):
    """The configuration of one run.

    Attributes:
        state_directory: directory for the baseline, the state between runs, and the lock.
        log_directory: directory for alerts.log and degraded-mode.log.
        metrics_file: output file for node_exporter's textfile collector; None disables it.
        reminder_seconds: seconds after which an open finding is reported again.
        log_max_bytes, log_keep: size at which a log is rotated, and number of rotated files to keep.
        accept_package_changes: whether to accept changes that match an installed package.
        allow: entries of the general allowlist that apply today.
        expired: a finding for each expired allowlist entry.
        digest_key: the fleet's key, see keyed.py. If it is empty, the scanner makes one for this host.
        idle: the memory of a resident process, which starts no child processes. Not part of the configuration.
    """

    state_directory: str
    log_directory: str
    metrics_file: Optional[str]
    reminder_seconds: float
    log_max_bytes: int
    log_keep: int
    accept_package_changes: bool
    allow: list[dict[str, Any]]
    expired: list[Finding]
    processes: processes.Options
    listeners: listeners.Options
    persistence: persistence.Options
    infrastructure: infrastructure.Options
    delivery: delivery.Options
    digest_key: str
    idle: Optional[IdleProcesses] = None

    @property
    def baseline_file(self) -> str:
        """Path of the baseline."""
        return os.path.join(self.state_directory, "baseline.json")

    @property
    def state_file(self) -> str:
        """Path of the state that is kept between runs."""
        return JobState(self.state_directory).path

    @property
    def sweep_file(self) -> str:
        """Path of the result of the daily sweep."""
        return os.path.join(self.state_directory, "sweep.json")

    @classmethod
    def from_config(cls, config: Mapping[str, Any], now: float, version: str = "") -> Settings:
        """Validate a configuration. `now` determines which allowlist entries have expired. Raises ConfigError."""
        values = read(config, "", _OPTIONS)
        # Templates may set an empty string to disable the metrics.
        values["metrics_file"] = values["metrics_file"] or None
        for name in ("state_directory", "log_directory", "metrics_file"):
            if values[name] is not None and not values[name].startswith("/"):
                raise ConfigError(f"Configuration option '{name}' must be an absolute path, not {values[name]!r:.80}.")
        today = time.strftime("%Y-%m-%d", time.gmtime(now))
        allow, expired = allowlist.read_general(values["allow"], today)
        listener_options = listeners.Options.from_config(values["listeners"], today)
        return cls(
            values["state_directory"],
            values["log_directory"],
            values["metrics_file"],
            values["reminder_hours"] * 3600.0,
            values["log_max_bytes"],
            values["log_keep"],
            values["accept_package_changes"],
            allow,
            [*expired, *listener_options.expired],
            processes.Options.from_config(values["processes"])._replace(allow=allow),
            listener_options._replace(allow=allow),
            persistence.Options.from_config(values["persistence"]),
            infrastructure.Options.from_config(values["infrastructure"]),
            delivery.Options.from_config(values["delivery"], version),
            values["digest_key"],
        )
