#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Save, install or start the server of a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_server_host
short_description: (Internal) Save, install or start the server of a host
description:
  - This module is private to the roles and playbooks of this collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: partial
    details:
      - V(install) and V(start) only report a change. V(survey) is their check.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  step:
    description:
      - V(capture) describes the running server, and V(upload) stores its large files.
      - V(survey), V(install) and V(start) build a server on a blank host.
      - V(apply) creates an account, directories and files on any host.
    type: str
    required: true
    choices: [capture, upload, survey, install, start, apply]
  job:
    description: Inputs of the step.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Start the new server
  custodes.security_dr._vault_server_host:
    step: start
    job: {service: vault, port: 8200}
"""

RETURN = r"""
changes:
  description: Changed accounts and paths.
  returned: for V(install) and V(apply)
  type: list
  elements: str
  sample: [user vault, /etc/vault.d]
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.node import blank_host, server_capture, server_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.node.server_install import Installer

Result = dict[str, Any]


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "step": {
                "type": "str",
                "required": True,
                "choices": ["capture", "upload", "survey", "install", "start", "apply"],
            },
            "job": {"type": "dict", "required": True},
        },
        vault=False,
        private=["job"],
    )
    job, run, check_mode = module.params["job"], module.run_program, module.check_mode
    # Mask only the secrets. Masking each path, or a very short value, would garble the result.
    module.no_log_values = {secret.strip() for secret in job.get("secrets", ()) if len(secret.strip()) >= 4}
    installer = Installer(run, check_mode=check_mode)

    def capture() -> Result:
        server = server_capture.capture(run, job["service"], int(job["port"]), job["audit_logs"], check_mode=check_mode)
        return {"server": server, "buckets": server_upload.identify_buckets(job["agent_name"])}

    def upload() -> Result:
        return server_upload.upload(
            run, job["agent_name"], job["files"], reads_back=job["reads_back"], check_mode=check_mode
        )

    def survey() -> Result:
        return {"survey": blank_host.survey(job["footprint"], job["recovery_id"], job["address"])}

    def install() -> Result:
        if not check_mode:
            try:
                blank_host.install(installer, job, job["recovery_id"], job["uploads"])
            except CustodesError as error:
                module.fail_json(msg=str(error), changed=bool(installer.changes), changes=installer.changes)
        return {"changed": check_mode or bool(installer.changes), "changes": installer.changes}

    def start() -> Result:
        return {"changed": check_mode or blank_host.start(run, job["service"], job["port"])}

    def apply() -> Result:
        if "account" in job:
            installer.add_account(job["account"], corrects=True)
        installer.add_entries(job.get("entries", ()), job.get("uploads", {}))
        return {"changed": bool(installer.changes), "changes": installer.changes}

    steps = {step.__name__: step for step in (capture, upload, survey, install, start, apply)}
    module.run(steps[module.params["step"]])


if __name__ == "__main__":
    main()
