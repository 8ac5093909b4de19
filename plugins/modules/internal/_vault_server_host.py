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
      - V(check) fails if a deployment would harm a node with data.
      - V(apply) creates an account, directories and files on any host.
      - V(rotate) lets logrotate rotate the audit file.
    type: str
    required: true
    choices: [capture, upload, survey, install, start, check, apply, rotate]
  job:
    description: Inputs of the step.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Describe the server
  custodes.security_dr._vault_server_host:
    step: capture
    job: {service: vault, port: 8200, audit_logs: [], agent_name: ""}
"""

RETURN = r"""
changes:
  description: Changed accounts and paths.
  returned: for V(install), V(apply) and V(rotate)
  type: list
  elements: str
  sample: [user vault, /etc/vault.d]
"""

from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.environment import (
    SYSTEM_PYTHON,
    describe_python,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import lock_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host import blank_host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_nodes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.install import Installer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.tls import files as tls_files

Result = dict[str, Any]

_ORIGIN_SECONDS = 2.0


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "step": {
                "type": "str",
                "required": True,
                "choices": ["capture", "upload", "survey", "install", "start", "check", "apply", "rotate"],
            },
            "job": {"type": "dict", "required": True, **PRIVATE},
        },
        vault=False,
    )
    job, run, check_mode = module.params["job"], module.run_program, module.check_mode
    # Mask only the secrets. Masking each path, or a very short value, would garble the result.
    module.no_log_values = {secret.strip() for secret in job.get("secrets", ()) if len(secret.strip()) >= 4}
    installer = Installer(run, check_mode=check_mode)

    # A recovery must not wait for the code of the steps that it does not need before Vault serves.
    def capture() -> Result:
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (  # noqa: PLC0415
            capture as server_capture,
        )
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (  # noqa: PLC0415
            upload as server_upload,
        )

        server = server_capture.capture(run, job["service"], int(job["port"]), job["audit_logs"], check_mode=check_mode)
        return {"server": server, "buckets": server_upload.identify_buckets(job["agent_name"])}

    def upload() -> Result:
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (  # noqa: PLC0415
            upload as server_upload,
        )

        result = server_upload.upload(
            run, job["agent_name"], job["files"], reads_back=job["reads_back"], check_mode=check_mode
        )
        module.report(*result.pop("remarks"))
        return result

    def survey() -> Result:
        found = blank_host.survey(job["footprint"], job["recovery_id"], job["address"], job["names"])
        return {"survey": found, "origin_responses": query_nodes(job["origin_urls"], None, _ORIGIN_SECONDS)}

    def install() -> Result:
        data_path = Path(job["server"]["data_path"])
        lock = lock_node(job["lock_path"], job["holder"], job["force_unlock"], data_path, writes=True)
        try:
            return {"lock": lock} if lock["other_holder"] else {"lock": lock, **build()}
        except CustodesError as error:
            # The playbook must know the lock to release it.
            error.fields = {"lock": lock}
            raise

    def build() -> Result:
        blank_host.claim(run, job, job["server"], job["holder"]["id"])
        blank_host.install(installer, job, job["uploads"])
        blank_host.keep_checksums(job)
        requests = []
        if key := job["key"]:
            files = blank_host.locate_tls(job["server"], job["join_ca_file"])
            tls_files.ensure_key(files, key["type"])
            requests = tls_files.create_requests(files, key["names"], key["optional_names"])
        return {"changed": bool(installer.changes), "changes": installer.changes, "requests": requests}

    def start() -> Result:
        server = job["server"]
        if server["tls"]:
            files = blank_host.locate_tls(server, job["join_ca_file"])
            tls_files.write_certificate(files, job["chain"], job["ca"], job["private_key"])
        blank_host.start(run, server["service"], server["port"])
        return {"changed": True, "python": describe_python(SYSTEM_PYTHON, run)}

    def check() -> Result:
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import (  # noqa: PLC0415
            living_node,
        )

        living_node.check(run, job)
        return {"changed": False}

    def apply() -> Result:
        if "account" in job:
            installer.add_account(job["account"], corrects=True)
        installer.add_entries(job.get("entries", ()), job.get("uploads", {}))
        return {"changed": bool(installer.changes), "changes": installer.changes}

    def rotate() -> Result:
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (  # noqa: PLC0415
            audit_rotation,
        )

        result = audit_rotation.set_up(audit_rotation.AuditFile(**job), check_mode=check_mode)
        module.report(*result.pop("remarks"))
        return result

    if check_mode and module.params["step"] in ("install", "start"):
        module.exit_json(changed=True)
    steps = {step.__name__: step for step in (capture, upload, survey, install, start, check, apply, rotate)}
    module.run(steps[module.params["step"]])


if __name__ == "__main__":
    main()
