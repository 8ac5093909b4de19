# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Drill errors."""

from __future__ import annotations

from ..errors import CustodesError


class DrillError(CustodesError):
    """A drill operation failed. The message includes the operation, the record or host, and the next step."""


class StoppedError(DrillError):
    """A drill operation failed, and the stop condition of the fault is met. The drill must not continue."""

    fields = {"stopped": True}  # noqa: RUF012 - the base class declares a read-only mapping
