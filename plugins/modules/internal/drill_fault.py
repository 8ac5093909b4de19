#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inject a fault that is rolled back automatically after a time limit."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_fault
short_description: (Internal) Stop a service for a drill, and start it again automatically
version_added: 1.0.0
description:
  - Before the module injects the fault, it starts a rollback timer on the host. The timer rolls the fault back
    after O(rollback_after) seconds, even if the drill is killed or the controller fails.
  - The timer is a transient systemd timer, or a background process on hosts without systemd. If its rollback
    fails or hangs, the timer retries until the rollback succeeds.
  - If the fault has no effect, the module rolls it back immediately and fails.
  - The module refuses a fault that can stop or restart a Vault or OpenBao server, unless the server confirms that it
    has auto-unseal.
  - A rollback is done when the stopped services answer as they did before the fault. A Vault or OpenBao server must
    be unsealed.
  - In check mode, the module only checks that the fault can be injected.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.stop_condition
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  name:
    description:
      - Name of the fault, unique on the host. Use lower-case letters, digits and C(-).
    type: str
    required: true
  state:
    description:
      - V(injected) injects the fault. V(rolled_back) rolls it back. V(undone) is a deprecated name of V(rolled_back).
    type: str
    choices: [injected, rolled_back, undone]
    default: injected
  unreachable:
    description:
      - TCP addresses that the host cannot reach during the fault, each as C(HOST:PORT). Open connections end too.
      - The module adds a table of its own to nftables, so the host needs C(nft). It blocks the IP addresses that
        the names have on this host when the fault begins. Containers are not affected.
    type: list
    elements: str
    version_added: 1.5.0
  systemd_unit:
    description:
      - Systemd unit to stop. The rollback starts the unit again, and the units that systemd has stopped with it.
    type: str
  kubernetes:
    description:
      - Workload to scale to 0 replicas. The rollback restores the number of replicas. The host needs C(kubectl),
        and the permissions in the collection's C(manifests/rbac/drill-fault.yml).
      - The fault is active when no pod of the workload's selector is left, including terminating pods. Evicted and
        completed pods do not count. The service is healthy when every replica is a ready pod.
      - The module refuses a StatefulSet that deletes its volumes when it is scaled down.
      - If a pod runs a Vault or OpenBao server, the module needs C(pods/exec) to read its seal.
      - Pause any controller that would scale the workload up again. A HorizontalPodAutoscaler pauses at 0 replicas.
    type: dict
    suboptions:
      workload:
        description:
          - Kind and name of a Deployment or StatefulSet, such as C(statefulset/loki).
        type: str
        required: true
      namespace:
        description:
          - Namespace of the workload.
        type: str
        required: true
      kubeconfig:
        description:
          - Path to the kubeconfig file.
        type: path
      context:
        description:
          - Context in the kubeconfig file. The default is the context that is current when the fault is injected.
        type: str
  commands:
    description:
      - Custom commands. Each command is a list of arguments and runs without a shell. Do not put secrets in the
        arguments, because they are visible in the process list.
    type: dict
    suboptions:
      inject:
        description:
          - Command that injects the fault.
        type: list
        elements: str
        required: true
      rollback:
        description:
          - Command that rolls the fault back. It must be safe to run twice.
        aliases: [undo]
        type: list
        elements: str
        required: true
      check:
        description:
          - Command that succeeds while the service is healthy, and fails while the fault is active.
        type: list
        elements: str
        required: true
  rollback_after:
    description:
      - Seconds until the rollback timer rolls the fault back.
      - Also accepts a duration, such as V(15m).
    aliases: [seconds]
    type: raw
    default: 600.0
  wait:
    description:
      - Maximum number of seconds to wait until the fault is active, or until the service is healthy again.
      - The module also retries a failed rollback for this long.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 60.0
  directory:
    description:
      - Directory for the state of the injected faults. The module refuses a directory that another user can write to or
        replace, because that user could change the rollback command that is saved there.
    aliases: [folder]
    type: path
    default: /run/custodes-drill
"""

EXAMPLES = r"""
- name: Stop the primary log store for at most ten minutes
  custodes.security_dr.drill_fault:
    name: logs
    systemd_unit: loki.service

- name: Start the primary log store again
  custodes.security_dr.drill_fault:
    name: logs
    systemd_unit: loki.service
    state: rolled_back
"""

RETURN = r"""
fault:
  description:
    - Details of the fault. Times are in UTC.
    - C(rolled_back_by) is C(drill) if this module rolled the fault back, C(timer) if the rollback timer ran first, or
      C(other) if the service recovered before either rollback ran.
      It is C(stop_condition) if O(stop_condition) was met.
    - For O(commands), C(description) shows the inject command only up to its first option or script.
    - Null in check mode, and if there was no fault to roll back.
  returned: always
  type: dict
  sample:
    description: systemctl stop loki.service
    injected_at: "2026-11-27T09:00:01.000Z"
    confirmed_at: "2026-11-27T09:00:01.200Z"
    rolled_back_at: null
    rolled_back_by: null
stop_reason:
  description: Reason why the fault ended early, or why its alerts were not checked. Do not inject further faults.
  returned: if O(stop_condition) was met
  type: str
  sample: "an unexpected alert is firing: VaultDown (instance=vault-1:8200)"
stopped:
  description: Whether O(stop_condition) was met. The message has the reason.
  returned: if the module fails and O(stop_condition) was met
  type: bool
  sample: true
rollback_failed:
  description: Whether the rollback failed, so that the service may still be down.
  returned: if the rollback fails
  type: bool
  version_added: 1.5.0
  sample: true
would_stop:
  description: Reason why O(stop_condition) would prevent the injection now, or an empty string.
  returned: in check mode, for an injection with O(stop_condition)
  type: str
  version_added: 1.3.0
  sample: "an unexpected alert is firing: VaultDown (instance=vault-1:8200)"
"""

from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import (
    Redactor,
    describe_command,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import deprecated_aliases
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import earlier, stop_condition
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import fault as faults
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.fault_commands import (
    FAULT_TYPES,
    Fault,
    systemd_fault,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.kubernetes_fault import kubernetes_fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.unreachable_fault import unreachable_fault
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_COMMAND = {"type": "list", "elements": "str", "required": True}


def main() -> None:
    """Run the module."""
    module = SecurityDrModule(
        {
            "name": {"type": "str", "required": True},
            "state": {"type": "str", "choices": ["injected", "rolled_back", "undone"], "default": "injected"},
            "unreachable": {"type": "list", "elements": "str"},
            "systemd_unit": {"type": "str"},
            "kubernetes": {
                "type": "dict",
                "options": {
                    "workload": {"type": "str", "required": True},
                    "namespace": {"type": "str", "required": True},
                    "kubeconfig": {"type": "path"},
                    "context": {"type": "str"},
                },
            },
            "commands": {
                "type": "dict",
                "options": {
                    "inject": _COMMAND,
                    "rollback": {**_COMMAND, **deprecated_aliases("undo")},
                    "check": _COMMAND,
                },
            },
            "stop_condition": {"type": "dict", "options": stop_condition.SPEC},
            "rollback_after": {"type": SECONDS, "default": 600.0, **deprecated_aliases("seconds")},
            "wait": {"type": SECONDS, "default": 60.0},
            "directory": {"type": "path", "default": str(faults.DIRECTORY), **deprecated_aliases("folder")},
        },
        vault=False,
        mutually_exclusive=[FAULT_TYPES],
        required_one_of=[FAULT_TYPES],
    )
    if module.params["state"] == "undone":
        module.warn_of_earlier_name("The state undone is deprecated. Use rolled_back.")
        module.params["state"] = "rolled_back"
    module.run(lambda: _with_earlier_keys(_apply_state(module)))


def _with_earlier_keys(result: dict[str, Any]) -> dict[str, Any]:
    fault = result["fault"]
    return {**result, "fault": fault and {**earlier.downgrade(fault, "fault"), **fault}}


def _apply_state(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    injector = faults.FaultInjector(Path(options["directory"]))
    fault = _from_options(options)
    if options["state"] == "rolled_back" and module.check_mode:
        return {"changed": injector.state(injector.stored_name(fault.name)) is not None, "fault": None}
    if options["state"] == "rolled_back":
        return injector.roll_back(fault, options["wait"])
    settings = options["stop_condition"]
    condition = stop_condition.StopCondition(settings, options["kubernetes"]) if settings else None
    if not module.check_mode:
        return injector.inject(fault, options["rollback_after"], options["wait"], condition)
    prediction = {"would_stop": condition.describe_standing()} if condition else {}
    return {"changed": injector.would_inject(fault), "fault": None, **prediction}


def _from_options(options: dict[str, Any]) -> Fault:
    name = options["name"]
    if options["unreachable"] is not None:
        return unreachable_fault(name, options["unreachable"])
    if options["systemd_unit"]:
        return systemd_fault(name, options["systemd_unit"])
    if options["commands"]:
        commands = options["commands"]
        if not all(commands.values()):
            raise DrillError(
                "Cannot use the commands option: its inject, rollback and check commands must not be empty. "
                "Nothing was changed."
            )
        # The description is saved, and appears in the drill record.
        description = Redactor(options).text(describe_command(commands["inject"]))
        return Fault(name, description, commands["inject"], commands["rollback"], commands["check"])
    return kubernetes_fault(name, options["kubernetes"])


if __name__ == "__main__":
    main()
