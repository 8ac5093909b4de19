#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the snapshot agent and the restore test on a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: _vault_agent_host
short_description: (Internal) Install the snapshot agent and the restore test on a host
description:
  - This module is private to M(custodes.security_dr._vault_agent_step) and C(protect_vault), and can change in any
    release.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
options:
  step:
    description: Step to run.
    type: str
    required: true
    choices: [check, prepare, install, verify, roll_back, remove]
  job:
    description: Work of this host. For V(roll_back), the files of an earlier inspection.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Run the restore test
  custodes.security_dr._vault_agent_host:
    step: verify
    job: {host: vault-2, proves: true}
"""

RETURN = r"""
changes:
  description: What was changed.
  returned: except for V(verify)
  type: list
  elements: str
  sample: [agent, configuration]
"""

from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import inline_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import read_history
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment import first_runs
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.job import Deployment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import FirstRuns
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import STAGE_DIRECTORY


def _list_secrets(job: Mapping[str, Any]) -> set[str]:
    secrets: set[str] = set()
    for service in (job[name] for name in ("snapshot", "restore_test") if name in job):
        secrets |= {*service["credentials"].values(), *inline_secrets(service["config"])}
    return secrets


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "step": {
                "type": "str",
                "required": True,
                "choices": ["check", "prepare", "install", "verify", "roll_back", "remove"],
            },
            "job": {"type": "dict", "required": True, **PRIVATE},
        },
        vault=False,
    )
    step, job = module.params["step"], module.params["job"]
    # Mask only the secrets. Otherwise Ansible would mask every path and name in the messages.
    module.no_log_values = _list_secrets(job)

    def run(command: Sequence[str], environment: Mapping[str, str]) -> tuple[int, str, str]:
        try:
            status, out, error = module.run_command(
                list(command),
                environ_update=environment,
                handle_exceptions=False,
                expand_user_and_vars=False,
            )
        except OSError as failure:
            return 127, "", f"{command[0]}: {failure.strerror}"
        return status, out, error

    def verify(runs: FirstRuns) -> dict[str, object]:
        result: dict[str, object] = {"changed": bool(runs.get("proves"))}
        if "standby_service" in runs:
            first_runs.stage(run, runs["standby_service"])
        if runs.get("inspects_standby"):
            result["host"] = {"directories": {STAGE_DIRECTORY: read_history(open_store(STAGE_DIRECTORY))}}
        if "log_config" in runs:
            result["log_proof"] = first_runs.prove_log(run, runs["host"], runs["log_config"])._asdict()
        if runs.get("proves"):
            prove = first_runs.prove_again if runs.get("is_forced") else first_runs.prove
            result["proof"] = prove(run, runs["host"])._asdict()
        return result

    def deploy() -> dict[str, object]:
        deployment = Deployment(run, zipapp.build, module.check_mode)
        try:
            getattr(deployment, step)(job)
        except CustodesError as error:
            module.fail_json(
                msg=str(error), changed=bool(deployment.changes), is_installed=deployment.has_secret_id(job)
            )
        names = ("changes", "diff", "has_changed_test", "sandbox_obstacle", "snapshot")
        result = {name: getattr(deployment, name) for name in names}
        module.report(*deployment.remarks)
        return {**result, "changed": bool(deployment.changes), "is_installed": True}

    module.run(lambda: verify(job) if step == "verify" else deploy())


if __name__ == "__main__":
    main()
