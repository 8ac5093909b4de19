#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan a host for signs of an intruder without installing anything."""

from __future__ import annotations

DOCUMENTATION = r"""
module: host_detection_info
short_description: Scan a host for signs of an intruder
version_added: 1.0.0
description:
  - Runs the C(custodes detect) scan once, from the code that Ansible sends to the host. The module does not
    install anything, record findings or send alerts. It leaves no files on the host.
  - If the P(custodes.security_dr.host_detection#role) role has written a baseline, the scan compares the host with it.
    Otherwise the scan reports only indicators that need no baseline, such as cryptocurrency miners, running
    programs that were deleted from disk, and unexpected listening ports.
  - Requires root, and Python 3.9 or newer on the host, but no other packages.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  config:
    description:
      - Configuration of the scan, as in C(/etc/custodes/detect.json). The role C(host_detection) describes the
        options.
      - Defaults to the content of O(path), if that file exists.
    type: dict
  path:
    description:
      - Configuration file on the host, used if O(config) is not set.
    type: path
    default: /etc/custodes/detect.json
"""

EXAMPLES = r"""
- name: Scan the hosts involved in an incident
  custodes.security_dr.host_detection_info:
    config:
      listeners:
        allowed:
          - port: 5432
            program: /usr/lib/postgresql/*
            reason: The database
  become: true
  register: scan

- name: Fail if the scan reported critical or high findings
  ansible.builtin.fail:
    msg: "{{ scan.findings | map(attribute='summary') }}"
  when: scan.counts.critical + scan.counts.high > 0
"""

RETURN = r"""
findings:
  description: Findings, most severe first.
  returned: success
  type: list
  elements: dict
  sample:
    - rule: process.miner_name
      severity: critical
      technique: T1496
      state: new
      subject: /usr/bin/xmrig
      summary: A process has the name of a miner
      evidence: {pids: [4711], user: www-data}
      first_seen: "2026-11-24T03:00:00Z"
      last_seen: "2026-11-24T03:00:00Z"
      fingerprint: c31eaab30f4f0e01
      advice: Before you kill the process, find out who started it and how.
counts:
  description: Number of findings by severity.
  returned: success
  type: dict
  sample: {critical: 1, high: 0, medium: 0, low: 0, info: 0}
blind_spots:
  description: >-
    Locations that the scan could not read, each described in one sentence. These locations may be compromised even if
    there are no findings.
  returned: success
  type: list
  elements: str
  sample: []
baseline:
  description: Baseline used for the comparison. Its O(ignore:state) is C(none) if no baseline was ever written.
  returned: success
  type: dict
  sample: {state: compared, written: "2026-11-01T00:00:00Z", items: 384}
log_store:
  description: State of the log store as seen from this host. One of ready, unready, unreachable, unconfigured, unknown.
  returned: success
  type: str
  sample: ready
host:
  description: Name of the host.
  returned: success
  type: str
  sample: web-1
started:
  description: Start time of the scan.
  returned: success
  type: str
  sample: "2026-11-24T03:00:00Z"
duration:
  description: Duration of the scan in seconds.
  returned: success
  type: float
  sample: 0.05
version:
  description: Version of the collection.
  returned: success
  type: str
  sample: 1.0.0
"""

import os
import time
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.agent.version import VERSION
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import read_config
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import inline_secrets


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            # This option may contain secrets, and Ansible logs options on the host. See also no_log_values below.
            "config": {"type": "dict", **PRIVATE},
            "path": {"type": "path", "default": "/etc/custodes/detect.json"},
        },
        vault=False,
    )
    # Mask only the secrets. Otherwise Ansible would mask every configuration value in the findings.
    module.no_log_values = set(inline_secrets(module.params["config"] or {}))

    def action() -> dict[str, object]:
        if os.geteuid() != 0:
            raise DetectionError("The scan needs root. Set become: true on the task.")
        config = module.params["config"]
        if config is None and Path(module.params["path"]).exists():
            config = read_config(module.params["path"], os.environ)
        report = job.preview(Settings.from_config(config or {}, time.time(), VERSION), VERSION)
        del report["delivery"], report["problem"]
        return {"changed": False, **report}

    module.run(action)


if __name__ == "__main__":
    main()
