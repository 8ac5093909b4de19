# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hide the secrets that a command prints but that are not in its arguments, such as a key that it read from a file."""

from __future__ import annotations

import re

from . import secret_patterns as patterns
from .redaction import HIDDEN, Redactor, hide_in_file


def hide_in_output(output: str, options: object = None) -> str:
    """Return the output of a command without recognized secrets, and without the secrets that are inside `options`."""
    output = hide_arguments(Redactor(options).text(re.sub(patterns.COLOR, "", output)))
    output = re.sub(patterns.TABLE_ROW, _hide_table_value, output)
    return hide_in_file(re.sub(patterns.REQUEST_PATH, rf"\1{HIDDEN}", output), is_message=True)


def hide_arguments(output: str) -> str:
    """Return the output without the arguments in the trace of ``set -x``, keys, and password options."""
    # Keys come first, because they are not recognized after a part of them is hidden.
    output = re.sub(patterns.KEY_SHARE, HIDDEN, re.sub(patterns.PRIVATE_KEY, HIDDEN, output))
    if re.search(patterns.TRACE_START, output):
        # Any argument of a traced command can be a secret, so only the name of the program stays.
        output = re.sub(patterns.SHELL_TRACE, rf"\1{HIDDEN}", output)
    return re.sub(patterns.PASSWORD_OPTION, _hide_password, output)


def _hide_table_value(row: re.Match[str]) -> str:
    return row[1] + HIDDEN if re.fullmatch(patterns.CONFIDENTIAL_NAME, row[2]) else row[0]


def _hide_password(match: re.Match[str]) -> str:
    start, end = match.span(match.lastindex or 0)
    return match.string[match.start() : start] + HIDDEN + match.string[end : match.end()]
