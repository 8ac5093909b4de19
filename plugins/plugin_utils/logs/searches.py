# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search log backends from the controller, with one search for the lines of several hosts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.errors import CustodesError, LogsError
from ...module_utils.logs.backends import marker_search
from ...module_utils.logs.backends.access import Access
from ..door.in_process import mask_result, validate_options
from ..inputs.paths import operator_path
from ..inputs.variables import get_variable

Json = Mapping[str, Any]


def find_shared_search(alias: str, hosts: Sequence[str], plan: object, variables: Json) -> dict[str, Any]:
    """Return the search for the backend `alias`. Raises LogsError.

    Args:
        plan: dr_drill_plan. Its backends are those that are installed, so they replace the inventory's outputs.
    """
    hostvars = variables["hostvars"]
    # The drill itself reports an invalid plan.
    logs = plan.get("logs") if isinstance(plan, Mapping) else None
    planned = logs if isinstance(logs, Mapping) else {}
    backends = planned["backends"] if isinstance(planned.get("backends"), Mapping) else {}
    installed = {f"fluent_bit_{name}": backend for name, backend in backends.items()}

    def read(host: str, name: str) -> Any:
        if name in installed:
            return installed[name]
        return get_variable(hostvars[host], name) if host in hostvars else None

    resolve = partial(operator_path, variables=variables)
    shippers = hosts or planned.get("hosts") or ()
    searches = [Access(partial(read, host), resolve).find_search(alias) for host in shippers]
    targets = {(search.get("url"), search.get("tenant"), search.get("query")) for search in searches}
    if len(targets) != 1:
        raise LogsError(f"The hosts have no common {alias} backend.")
    return searches[0]


def explain_missing_search(aliases: Sequence[str], hosts: Sequence[str], plan: Json, variables: Json) -> str:
    """Return why `find_shared_search` fails for one of the backends, or ""."""
    try:
        for alias in aliases:
            find_shared_search(alias, hosts, plan, variables)
    except (LogsError, AnsibleError) as error:
        return str(error)
    return ""


def search_marker_here(options: dict[str, Any]) -> dict[str, Any]:
    """Return the result that `logs.tasks.find_marker` would have on the controller, even if it fails."""
    secrets = marker_search.list_secrets(options["backends"])
    try:
        result = marker_search.search_marker(validate_options("the search", marker_search.SPEC, options))
    except CustodesError as error:
        result = {"failed": True, "msg": str(error), **error.fields}
    return mask_result(result, {"backends": options["backends"]}, secrets)
