# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of the files in which a scanner records its host. A purge and the preparation of an image delete them."""

from __future__ import annotations

LINES = "lines.txt"
DECLARED = "declared.json"
UNFINISHED_SWEEP = "sweep.started"
"""Exists from the start of a sweep until it has stored its result."""
IMAGE = "image.prepared"
"""Exists from the preparation of an image until a machine that boots from it has its baseline."""

STATE = (
    "baseline.json*",
    "state.json*",
    "memory.json*",
    "sweep.json",
    "accepted.json",
    DECLARED,
    LINES,
    UNFINISHED_SWEEP,
)
LOGS = ("alerts.log*", "degraded-mode.log*")
BY_DIRECTORY = {"state_directory": (*STATE, IMAGE), "log_directory": LOGS}
