#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install an agent command as a service with a timer, in one task."""

from __future__ import annotations

DOCUMENTATION = r"""
module: agent_service
short_description: (Internal) Run a C(custodes) agent command from a systemd timer
version_added: 1.0.0
description:
  - Installs the agent with its directories, credentials, configuration and systemd units. Then enables and starts the
    timer, and runs the service once to verify the installation.
  - Before any file is replaced, the new agent validates the new configuration and systemd validates the new units.
  - If the task is interrupted, run it again to complete the installation.
  - An upgrade keeps the data of earlier runs (baseline, recorded findings, logs).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Validates the configuration and the units in check mode as well, but does not start the service.
  diff_mode:
    support: full
    details:
      - Shows the hashes of the files in the agent, the complete units, and the configuration with secrets masked.
  idempotent:
    support: full
notes:
  - Requires systemd, root, and Python 3.9 or newer on the host.
options:
  command:
    description:
      - Agent command to run. Its configuration file is C(/etc/custodes/COMMAND.json), with mode 0600.
    type: str
    required: true
  config:
    description:
      - Configuration of the command. To keep the value of an option secret, store the value in O(credentials) and add
        C(_credential) to the option name. For example, replace C(url) with C(url_credential), and set it to the name
        of the credential.
      - The directories in C(state_directory), C(log_directory) and C(metrics_file) are created if they are missing.
      - A C(metrics_file) in C(/var/lib/prometheus/node-exporter) moves to the directory of the running node_exporter.
    type: dict
    default: {}
  credentials:
    description:
      - Secrets, keyed by name. They are stored in C(/etc/custodes/credentials) with mode 0600. Credentials that the
        configuration no longer uses are deleted.
    type: dict
    default: {}
  units:
    description:
      - Contents of service units and timer units, at least one of each, keyed by unit name. The units are installed in
        C(/etc/systemd/system). The module verifies the first service.
    type: dict
    required: true
  path:
    description:
      - Path to the agent.
    type: path
    default: /usr/local/bin/custodes
  interpreter:
    description:
      - Python interpreter that runs the agent. Defaults to the installed agent's interpreter, because another agent
        command may need the Python packages of that interpreter. On a first installation, the default is
        C(/usr/bin/python3).
    type: path
  verify:
    description:
      - Whether to run the service once as a test. The test runs only if the task changed something or if the last run
        of the service failed. If the test run fails, the task fails.
    type: bool
    default: true
  state:
    description:
      - V(absent) stops the timer and removes the units, the configuration, the credentials and the metrics file. It
        also removes the agent if no other configuration is left in C(/etc/custodes).
    type: str
    choices: [present, absent]
    default: present
  purge:
    description:
      - Whether O(state=absent) also removes the baseline, the recorded findings and the logs.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Run host detection every five minutes
  custodes.security_dr.agent_service:
    command: detect
    config:
      state_directory: /var/lib/custodes/detection
      log_directory: /var/log/security
      delivery:
        destinations:
          - name: on-call
            type: slack
            url_credential: on-call-url
    credentials:
      on-call-url: "{{ vaulted_on_call_url }}"
    units:
      custodes-detection.service: "{{ lookup('ansible.builtin.template', 'custodes-detection.service') }}"
      custodes-detection.timer: "{{ lookup('ansible.builtin.template', 'custodes-detection.timer') }}"

- name: Remove host detection and keep its findings
  custodes.security_dr.agent_service:
    command: detect
    state: absent
    units:
      custodes-detection.service: ""
      custodes-detection.timer: ""
"""

RETURN = r"""
changes:
  description: Changes that were made, or would be made in check mode.
  returned: success
  type: list
  elements: str
  sample: [agent, configuration, unit custodes-detection.timer, timer enabled, timer started]
ran:
  description: Whether the service was started, to verify a change or to repeat a failed run.
  returned: success
  type: bool
  sample: true
version:
  description: Agent version used for the last run. If the service has not run, this value and the other results of the
    run are null or empty.
  returned: success
  type: str
  sample: 0.2.0
baseline:
  description: Baseline that the last run compared the host with.
  returned: success
  type: dict
  sample: {state: compared, written: "2026-03-01T10:00:00Z", items: 412}
counts:
  description: Number of findings by severity.
  returned: success
  type: dict
  sample: {critical: 0, high: 1, medium: 0, low: 2, info: 0}
findings:
  description: The ten most severe findings.
  returned: success
  type: list
  elements: dict
  sample:
    - rule: schedule.cron
      severity: high
      subject: /etc/cron.d/backup
      summary: A scheduled task was added.
      state: new
      first_seen: "2026-03-01T10:05:00Z"
blind_spots:
  description: Up to ten locations that the last run could not scan, each described in one sentence.
  returned: success
  type: list
  elements: str
  sample: []
log_store:
  description: State of the log store during the last run.
  returned: success
  type: str
  sample: ready
"""

from collections.abc import Mapping, Sequence

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import RESULTS
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.rollout import summarize_report
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import records
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.notify.receivers import list_notes
from ansible_collections.custodes.security_dr.plugins.module_utils.services import service
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import (
    DesiredState,
    inline_secrets,
)

# Tests replace the root directory.
ROOT = "/"


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "command": {"type": "str", "required": True},
            "config": {"type": "dict", "default": {}, **PRIVATE},
            "credentials": {"type": "dict", "default": {}, "no_log": True},
            "units": {"type": "dict", "required": True},
            "path": {"type": "path", "default": "/usr/local/bin/custodes"},
            "interpreter": {"type": "path"},
            "verify": {"type": "bool", "default": True},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "purge": {"type": "bool", "default": False},
        },
        vault=False,
        earlier_keys=RESULTS["agent_service"],
    )
    options = module.params
    # Mask only the secrets. Otherwise Ansible would mask every configuration value in the findings.
    module.no_log_values = {*map(str, options["credentials"].values()), *inline_secrets(options["config"])}

    def run(command: Sequence[str], environment: Mapping[str, str]) -> tuple[int, str, str]:
        try:
            code, out, err = module.run_command(list(command), environ_update=environment, handle_exceptions=False)
        except OSError as error:
            return 127, "", f"{command[0]}: {error.strerror}"
        return code, out, err

    def action() -> dict[str, object]:
        names = ("command", "path", "interpreter", "config", "credentials", "units")
        desired = DesiredState(*(options[name] for name in names))
        installer = service.Service(desired, run, ROOT, check_mode=module.check_mode)
        absent = options["state"] == "absent"
        if absent:
            result = installer.uninstall(purge=options["purge"], job_files=records.BY_DIRECTORY)
        else:
            result = installer.install(zipapp.build, verify=options["verify"])
        module.report(*result.remarks)
        if not absent:
            module.report(*list_notes(options["config"]))
        changed = {"changed": bool(result.changes), "changes": result.changes, "diff": result.diff, "ran": result.ran}
        return {**changed, **summarize_report(result.report)}

    module.run(action)


if __name__ == "__main__":
    main()
