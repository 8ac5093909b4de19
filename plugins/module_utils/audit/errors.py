# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors of the review of a lost window."""

from __future__ import annotations

from ..errors import CustodesError


class AuditError(CustodesError):
    """The review or the repair cannot run. The message says what was changed, and what to do next."""
