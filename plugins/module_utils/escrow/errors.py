# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Escrow snapshot errors."""

from __future__ import annotations

from ..errors import CustodesError


class EscrowError(CustodesError):
    """The escrow snapshot was refused or failed. The message includes the reason and the next step."""
