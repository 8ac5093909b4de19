# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a cluster in Ansible's own process, because a module cannot use the SSH connections of the nodes."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError
from ...module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ...module_utils.net.addresses import normalize_address
from ...module_utils.vault.assessment import report
from ...module_utils.vault.assessment.job import ASSESSMENT_SPEC, assess_options
from ...module_utils.vault.assessment.settings import AssessmentSettings
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ..ansible_core import Result
from ..door.in_process import mask_result, validate_options
from ..door.task import Task
from ..inputs.paths import controller_connection
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import Reader
from ..terminal.reports import conclude, list_inventories
from ..values import hide, list_login_secrets
from .agent_results import collect_free_bytes, collect_hosts
from .assessment_input import Finder, describe_sites, list_unread

_INSPECTION = "__assess_agent"


@on_controller
def assess(task: Task) -> Result:
    """Do the work of vault_assessment_info with the variables of assess_vault, and show the report."""
    result = read_assessment(task, writes=not task.check_mode)
    if result.get("failed"):
        return result
    settings = Reader("assess_vault", task.templar, task.variables).read(AssessmentSettings)
    built, stem = report.build_report(result["assessment"]), Path(settings.directory, report.NAME)
    return conclude(built, result["assessment"], stem, settings.fail_on, check_mode=task.check_mode)


def read_assessment(task: Task, *, writes: bool, connection: Mapping[str, Any] | None = None) -> Result:
    """Return the masked ``assessment``, or a failure. `connection` replaces the search for the cluster."""
    if HVAC_IMPORT_ERROR is not None:
        return {"failed": True, "msg": missing_required_lib("hvac")}
    allow_ssh(task.variables, to_any_address=True)
    reader = Reader("assess_vault", task.templar, task.variables)
    given: dict[str, Any] = dict(connection or {})
    try:
        return _mask(_assess(task, reader, given, writes=writes), given)
    except (AnsibleError, CustodesError, OSError, ValueError) as error:
        problem = hide(str(error), reader.seen, [])
        return _mask({"failed": True, "msg": f"Cannot assess the cluster. {problem}"}, given)


def _mask(result: Result, given: dict[str, Any]) -> Result:
    return mask_result(result, given, list_login_secrets(given))


def _assess(task: Task, reader: Reader, given: dict[str, Any], *, writes: bool) -> Result:
    """Add the options to `given` as they are found, so that a failure hides their secrets."""
    variables, settings = task.variables, reader.read(AssessmentSettings)
    finder = Finder(reader, task.templar, variables)
    vault = dict(given) or finder.find_cluster()
    given.update(controller_connection(vault))
    directory = Path(controller_path(settings.directory)) if writes else None
    backup = finder.find_backup(vault, directory)
    rpo = reader.get("vault_rpo")
    others = {
        "stores": [dict(store) for store in (*backup.stores, *finder.read_stores("vault_escrow_stores"))],
        "rpo": backup.rpo if rpo in (None, "") else str(rpo),
        "cluster_region": settings.region,
        "seal_region": settings.seal_region,
        "inventory": list_inventories(variables),
        "sites": describe_sites(variables, "__assess_inspection"),
    }
    given.update({name: value for name, value in others.items() if value})
    options = validate_options("the assessment", {**CONNECTION_SPEC, **AUTH_SPEC, **ASSESSMENT_SPEC}, given)
    if options["url"]:
        options["url"] = normalize_address(options["url"])
    hosts, free_bytes = collect_hosts(variables, _INSPECTION), collect_free_bytes(variables, _INSPECTION)
    unread = list_unread(backup.stores, variables, backup.untested)
    result = assess_options(options, os.environ, hosts, free_bytes, settings.rto, unread)
    result["assessment"]["manual_steps"] = finder.list_manual_steps(vault)
    return result
