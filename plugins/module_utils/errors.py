# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Base classes of the errors that an operator can resolve. Any other exception is a bug and keeps its traceback."""

from __future__ import annotations

from collections.abc import Mapping

from .text import escape_message


class CustodesError(Exception):
    """An error whose message states the operation, its target, the response, any changes made, and the next step."""

    fields: Mapping[str, bool] = {}
    """Added to the result of the failed module. A role must decide by these, because a message quotes outside text."""

    def __str__(self) -> str:
        """Return the message without control characters, because it often quotes a server or a file."""
        return escape_message(super().__str__())


class ConfigError(CustodesError):
    """A configuration file or one of its options is invalid. The message includes the option and the valid values."""
