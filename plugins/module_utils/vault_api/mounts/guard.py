# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a deployment from breaking mounts unnoticed."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import DeadMountError
from ..client import VaultClient
from ..nodes.health import NodeHealth
from ..products import parse_version
from ..survey import Survey
from .dead import format_mounts, is_dead, list_lacking, predict_dead

_ACCEPT = "To accept this, set vault_server_accept_dead_mounts=true."


def removes_plugins(nodes: Sequence[NodeHealth], product: str, version: str) -> bool:
    """Return whether the new version lacks a plugin that a running node has."""
    return any(list_lacking(product, version) - list_lacking(node.product, node.version) for node in nodes)


def check_before(client: VaultClient, product: str, version: str) -> None:
    """Raise DeadMountError if the new version lacks the plugin of a working mount. Raises VaultError."""
    survey = Survey(client)
    dying = [mount for mount in predict_dead(survey.mounts(), product, version) if not is_dead(survey, mount)]
    if dying:
        raise DeadMountError(
            f"Cannot change to {product} {'.'.join(map(str, parse_version(version)))}: it lacks the plugins of "
            f"{format_mounts(dying)}. These mounts would stop working, and the present version may not run on the "
            "data afterward. No node was stopped. To see all that would break, run prove-vault.yml with "
            f"-e vault_binary=PATH in your recovery kit (the playbook prove_vault). {_ACCEPT}"
        )


def check_after(client: VaultClient) -> None:
    """Raise DeadMountError if a mount is dead. Raises VaultError."""
    survey = Survey(client)
    if dead := [mount for mount in survey.mounts() if is_dead(survey, mount)]:
        raise DeadMountError(
            f"The nodes were restarted and serve requests, but the plugins of {format_mounts(dead)} do not run. "
            f"Install these plugins. Do not disable a mount: that deletes its data. {_ACCEPT}"
        )
