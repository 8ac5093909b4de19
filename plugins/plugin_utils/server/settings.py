# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings that the role vault_server needs from a server's configuration."""

from __future__ import annotations

from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.errors import VaultConfigError
from ...module_utils.vault_api.configuration import Configuration, is_true


@as_filter
def read_settings(text: str | None, name: str) -> dict[str, Any]:
    """Parse HCL or JSON as Vault does. The result has no secrets. Its ``problem`` calls the text `name`."""
    try:
        config, problem = Configuration.parse(str(text or ""), name), ""
    except VaultConfigError as error:
        config, problem = Configuration([]), str(error)
    return {
        "problem": problem,
        "seal_types": [seal.type for seal in config.list_seals({})],
        "joins_as_non_voter": is_true(config.raft_options.get("retry_join_as_non_voter")),
        "has_kms_plugin": bool(config.kms_plugins),
    }
