# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a cluster in Ansible's own process, because a module cannot use the SSH connections of the nodes."""

from __future__ import annotations

import os
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.assessment.hosts import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.assessment.job import ASSESSMENT_SPEC, assess_options
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.in_process import mask_result, validate_options
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import list_login_secrets, to_plain

SPEC: dict[str, dict[str, Any]] = {
    "vault": {"type": "dict", "required": True},
    "options": {"type": "dict", "required": True},
    "hosts": {"type": "list", "elements": "dict", "default": []},
    "free_bytes": {"type": "dict", "default": {}},
    "rto": {"type": SECONDS},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        if HVAC_IMPORT_ERROR is not None:
            return {"failed": True, "msg": missing_required_lib("hvac")}
        allow_ssh(task_vars, to_any_address=True)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        given = {**args["vault"], **args["options"]}
        hosts = [Host(**host) for host in args["hosts"]]
        try:
            options = validate_options("the assessment", {**CONNECTION_SPEC, **AUTH_SPEC, **ASSESSMENT_SPEC}, given)
            if options["url"]:
                options["url"] = normalize_address(options["url"])
            result = assess_options(options, os.environ, hosts, args["free_bytes"], args["rto"])
        except CustodesError as error:
            result = {"failed": True, "msg": str(error)}
        return mask_result(result, given, list_login_secrets(given))
