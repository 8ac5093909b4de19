# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the pod to which a playbook connects."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from ...base.errors import VaultConfigError
from ..client import VaultClient
from ..connection import Connection
from ..nodes.health import read_health
from .statefulset import open_statefulset


def find_route(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``kubernetes`` with its context, and the ``url`` of a pod that serves requests, or else of the first pod.

    `options` are those of a connection. Raises CustodesError.
    """
    statefulset = open_statefulset(options["kubernetes"])
    routes = [{"kubernetes": statefulset.options, "url": url} for url in statefulset.urls.values()]
    for route in routes:
        connection = Connection.from_options({"timeout": 5, **options, **route, "retries": 0})
        # The caller's own request reports a certificate that is not valid.
        with suppress(VaultConfigError):
            if read_health(VaultClient(connection), use_token=False).serving:
                return route
    return routes[0]
