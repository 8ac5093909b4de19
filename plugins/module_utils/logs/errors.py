# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log pipeline errors, with messages for the operator."""

from __future__ import annotations

from ..errors import CustodesError


class LogsError(CustodesError):
    """A log pipeline operation failed. The message gives the invalid option, its consequence and the next step."""


class HttpError(LogsError):
    """A backend returned an error. `status` is the HTTP status, and `reason` is a search server's explanation or ""."""

    status = 0
    reason = ""


class ResponseTooLargeError(LogsError):
    """A backend's response exceeds the size limit. A request for fewer lines may succeed."""
