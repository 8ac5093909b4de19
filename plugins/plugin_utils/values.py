# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the secrets of variables out of the messages of an action."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..module_utils.base.hiding.redaction import Redactor, list_values, mask_values
from ..module_utils.module import AUTH_SPEC
from .ansible_core import to_plain

__all__ = ["hide", "list_login_secrets", "to_plain"]


def list_login_secrets(login: Mapping[str, Any]) -> list[Any]:
    """Return the secrets among the options of a login."""
    return [login.get(name) for name, spec in AUTH_SPEC.items() if spec.get("no_log")]


def hide(message: str, options: Mapping[str, Any], secrets: list[Any]) -> str:
    """Return the message without the `secrets`, and without those that are recognized in `options`."""
    # Masking a very short answer would garble the message, and show where the answer occurs in it.
    values = [value for value in list_values(secrets) if len(value) >= 8]
    return str(mask_values(Redactor(options).text(message), values))
