#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin of the same name."""

from __future__ import annotations

DOCUMENTATION = r"""
module: host_detection_summary
short_description: (Internal) Summarize one batch of a host detection rollout
version_added: 1.0.0
description:
  - Reads the registered result of M(custodes.security_dr.agent_service) for each host in the batch. Adds the results
    to a summary on the controller, and returns a table that shows the progress of the rollout.
  - Prints the table after the last batch, and after each batch once a host has failed. Otherwise, it prints the totals.
  - Used by C(playbooks/deploy_host_detection.yml) with C(run_once=true). It runs in the ansible-playbook process and
    does not connect to any host.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Returns the table and writes nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
    details:
      - The module never reports a change, because it changes no host.
options:
  directory:
    description:
      - Directory on the controller for the files C(summary.json) and C(unfinished). If the directory is not writable,
        the run has an open point.
      - The summary keeps the inventory's other hosts from earlier runs, each with its time in C(updated).
      - The file C(unfinished) lists the hosts that failed or were not tried yet, one per line. To continue the rollout,
        run the playbook again with C(--limit @FILE), where C(FILE) is the path to this file.
    type: path
    required: true
  register:
    description:
      - Variable in which the hosts registered their result.
    type: str
    default: __host_detection_result
"""

EXAMPLES = r"""
- name: Add the batch to the summary
  custodes.security_dr.host_detection_summary:
    directory: host-detection-rollout
  run_once: true
  register: summary
"""

RETURN = r"""
table:
  description: Lines of the rollout progress table, with failed hosts first.
  returned: always
  type: list
  elements: str
  sample: ["HOST   STATE    VERSION  BASELINE  CRITICAL  HIGH  MEDIUM  LOW  INFO  BLIND SPOTS"]
reasons:
  description: First line of the error message for each failed or unreachable host in the batch.
  returned: always
  type: dict
  sample: {app-7: "Failed to connect to the host via ssh: Connection timed out"}
"""
