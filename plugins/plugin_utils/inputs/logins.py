# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the connection, the login and the key shares that the operator has given, for a template."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ...module_utils.base.door.marks import as_filter, as_lookup
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.login.key_shares import parse_key_shares

key_shares = as_filter(parse_key_shares)


@as_lookup
def vault_default(option: str) -> str:
    """Return a connection option as the command `vault` would take it from the environment, or ""."""
    return read_option(os.environ, option) or ""


@as_filter
def with_token(options: Mapping[str, Any], answer: str | None) -> dict[str, Any]:
    """Return the options with the token that the operator has typed as their login."""
    from ...module_utils.vault_api.login import auth  # noqa: PLC0415 - it imports hvac

    return auth.with_token(options, answer)
