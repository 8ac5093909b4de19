# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Quorum recovery errors."""

from __future__ import annotations

from ..errors import CustodesError


class QuorumError(CustodesError):
    """The quorum recovery was refused or failed. The message includes the reason and the next step."""
