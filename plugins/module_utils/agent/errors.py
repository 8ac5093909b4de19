# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Agent service errors that an operator can fix."""

from __future__ import annotations

from ..errors import CustodesError


class ServiceError(CustodesError):
    """The agent cannot be installed, or its service is not running. The message gives the cause and the next step."""
