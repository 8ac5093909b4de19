# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove what a file or a YAML block adds to a secret: a byte order mark (BOM) and a final line break."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..errors import ConfigError
from ..text_files import UTF_16_ADVICE
from .secret_patterns import STORE_SECRETS

_PASSWORDS = frozenset({"password", "url_password"})
_OPTIONS = _PASSWORDS.union(
    {"token", "role_id", "secret_id", "jwt", "restored_role_id", "restored_secret_id", "target_token", "api_key"},
    {"aws_access_key", "aws_secret_key", "aws_security_token", "access_key"},
    STORE_SECRETS,
)


def clean_secret(value: str, option: str = "") -> str:
    """Return the secret without the blanks around it. If `option` is a password, its spaces and tabs stay.

    Raises ConfigError for a value that was read in the wrong encoding.
    """
    if "\0" in value:
        raise ConfigError(f"Cannot use the {option or 'secret'}: it has a NUL character. {UTF_16_ADVICE}")
    text = value.lstrip("\ufeff")
    return text.rstrip("\r\n") if option in _PASSWORDS else text.strip()


def clean_secrets(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of the options of a module, a login or a store, with clean secrets."""
    return {
        name: clean_secret(value, name) if name in _OPTIONS and isinstance(value, str) else value
        for name, value in options.items()
    }
