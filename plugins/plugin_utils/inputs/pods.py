# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the pods of a Vault cluster, and find the connection to them."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ...module_utils.base.door.marks import as_filter, on_controller
from ...module_utils.vault_api.environment import read_options
from ...module_utils.vault_api.pods.selection import VARIABLES, select_pods
from .paths import controller_connection, controller_kubeconfig


@as_filter
def pods(long: object, short: object) -> dict[str, Any]:
    """Return the option ``kubernetes`` with an absolute kubeconfig, or {}. Raises ConfigError and ValueError.

    Args:
        long: the value of vault_recovery_kubernetes.
        short: the value of vault_kubernetes.
    """
    return controller_kubeconfig(select_pods(long, short))


def read_pods(variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return `pods` for the evaluated variables of a host."""
    return pods(*map(variables.get, VARIABLES))


@as_filter
def pod_route(options: Mapping[str, Any], long: object, short: object) -> dict[str, Any]:
    """Return the connection options to add. Only `short` replaces an address without pods. Raises CustodesError."""
    from ...module_utils.vault_api.pods.route import find_route  # noqa: PLC0415 - it imports hvac

    own = options.get("kubernetes")
    selected = pods(own or long, short)
    has_direct_address = options.get("url") and not own and not short
    if not selected or has_direct_address:
        return {}
    given = {name: value for name, value in options.items() if value not in ("", None)}
    return find_route(controller_connection({**read_options(os.environ), **given, "kubernetes": selected}))


@on_controller
def list_urls(kubernetes: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the ``urls`` of the pods that `pods` has selected."""
    from ...module_utils.vault_api.pods.statefulset import open_statefulset  # noqa: PLC0415 - `pods` must start fast

    return {"urls": list(open_statefulset(kubernetes).urls.values())}
