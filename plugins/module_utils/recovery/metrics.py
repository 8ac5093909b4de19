# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The metric of the last recovery, for the annotation in Grafana."""

from __future__ import annotations

from ..base import textfile
from .record import RecoveryRecord


def render_metrics(record: RecoveryRecord, finished_at: float) -> str:
    """Return the metrics of a recovery record in the Prometheus text format. `finished_at` is a Unix time."""
    # The node distinguishes the files of several clusters on one controller.
    labels = {"result": record["status"], "node": min(record["nodes"], default="")}
    family = ("last_run_timestamp_seconds", "End of the last recovery.", [(labels, finished_at)])
    return textfile.render_gauges("custodes_recovery_", [family])
