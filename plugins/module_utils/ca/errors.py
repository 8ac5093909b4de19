# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificate authority errors."""

from __future__ import annotations

from ..errors import CustodesError


class CaError(CustodesError):
    """A request to a certificate authority failed. The message includes the request, response and the next step."""
