# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors raised by the TLS and trust store modules."""

from __future__ import annotations

from ..errors import CustodesError


class TlsError(CustodesError):
    """An option is invalid, or a trust store update failed. Not raised when a scanned certificate is invalid."""
