# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and hide the secrets in variables and messages, for a template."""

from __future__ import annotations

from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.hiding.command_output import hide_in_output
from ...module_utils.base.hiding.redaction import find_inline_secrets
from ...module_utils.base.text import escape_message


@as_filter
def hide_secrets(message: str, options: Any = None) -> str:
    """Return the message without recognized secrets, and without the secrets that are inside `options`."""
    return escape_message(hide_in_output(str(message), options))


@as_filter
def inline_secrets(value: Any) -> list[str]:
    """Return the locations of recognized secrets inside an ordinary variable, and never the secrets."""
    return find_inline_secrets(value)
