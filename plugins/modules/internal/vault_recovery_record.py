#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that writes the journal and the record of a recovery."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_record
short_description: (Internal) Write the journal and the record of a Vault recovery
version_added: 1.0.0
description:
  - Holds the lock that prevents a second recovery. Records each step with its time, so that a later run can resume an
    interrupted run. Writes the recovery record as JSON, as Markdown and as a self-contained HTML page.
  - Each of these files has mode 0600. If the page cannot be written, the task adds a note but does not fail.
  - The action always runs on the controller, in the ansible-playbook process.
  - The lock belongs to the ansible-playbook process. It is released when that process exits, even if the process is
    killed.
  - No role or playbook uses this module any more, but it keeps working. Its successor is
    M(custodes.security_dr.vault_recovery_step) in the roles C(vault_recovery) and C(vault_quorum).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name does all work on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run records a step.
options:
  directory:
    description:
      - Recovery working directory. Each cluster needs its own directory. It is created with mode 0700.
    type: path
    required: true
  state:
    description:
      - V(started) locks the directory and starts a recovery, or resumes the previous one.
      - V(locked) locks O(store). It fails if another recovery holds any lock in O(locks).
      - V(step) records the end of a step.
      - V(finished) writes the record and deletes the journal and the temporary cluster's keys.
      - V(failed) writes the record and keeps the journal and the keys for the next run.
      - V(discarded) deletes the journal of a run that had nothing to do. It writes no record.
      - V(unlocked) removes the lock from O(store).
    type: str
    choices: [started, locked, step, finished, failed, discarded, unlocked]
    required: true
  nodes:
    description:
      - Addresses of the nodes. Required if O(state=started) or O(state=locked).
    type: list
    elements: str
  lock_id:
    description:
      - ID of the locks on the nodes. Used if O(state=started). By default, a new recovery gets a new ID, and a resumed
        recovery keeps its existing ID.
      - Set a fixed ID if each run has a new O(directory), as in a drill. Otherwise, the locks of a killed run block the
        next run.
    type: str
  holder:
    description:
      - Identity of this recovery, as returned by a task with O(state=started). Required if O(state=locked) or
        O(state=unlocked).
    type: dict
  locks:
    description:
      - Results of M(custodes.security_dr.vault_recovery_lock) for each host. Used if O(state=locked).
    type: list
    elements: dict
    default: []
  store:
    description:
      - Snapshot store options, in the same format as a store entry for M(custodes.security_dr.vault_snapshot_fetch).
    type: dict
    default: {}
  force_unlock:
    description:
      - ID of another recovery whose lock is ignored. Used if O(state=locked). Set it only if you know that the other
        recovery is no longer running.
    type: str
    default: ""
  step:
    description:
      - Name of the step. Required if O(state=step).
    type: str
  detail:
    description:
      - Details of the step for the record.
    type: dict
    default: {}
  facts:
    description:
      - Facts for a later run and for the record. The keys are C(snapshot), C(safety_snapshot), C(restore), C(checks),
        C(secrets), C(dynamic_canaries), C(product), C(server_versions), C(redundant), C(keeps_safety_snapshot),
        C(restore_keeps_keys).
      - If all C(secrets) are readable, the measured recovery time ends at this step.
    type: dict
    default: {}
  objective:
    description:
      - Recovery time objective in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 900.0
  rpo_objective:
    description:
      - Recovery point objective in seconds (the maximum snapshot age). If not set, the record does not assess the
        snapshot age.
      - Also accepts a duration, such as V(90s).
    type: raw
  problem:
    description:
      - Reason why the recovery failed.
    type: str
    default: ""
  logs:
    description:
      - Results of M(custodes.security_dr.vault_server_log_info) that explain O(problem). Each result has the host name
        in C(item).
    type: list
    elements: dict
    default: []
  failed_task:
    description:
      - Name of the task that failed.
    type: str
    default: ""
  require_canaries:
    description:
      - Whether O(state=finished) fails unless this run holds the lock and has recorded the step
        C(Read the canaries on every node). This detects a run that skipped steps, for example with C(--tags).
    type: bool
    default: false
    version_added: 1.1.0
  metrics_file:
    description:
      - File for the node_exporter textfile collector, with the end time and the result of the recovery. Used if
        O(state=finished) or O(state=failed). If the file cannot be written, the module only adds a note.
    type: path
  versions:
    description:
      - Software versions to include in the record.
    type: dict
    default: {}
"""

EXAMPLES = r"""
- name: Start or resume the recovery
  custodes.security_dr.vault_recovery_record:
    directory: /var/lib/vault-recovery
    state: started
    nodes: [https://vault-1:8200]
  register: recovery
"""

RETURN = r"""
journal:
  description: Content of the journal.
  returned: always
  type: dict
  sample: {runs: 1, steps: [], started_at: "2026-11-24T03:00:00.000+00:00"}
holder:
  description:
    - Identity of this recovery in its locks on the nodes.
  returned: when O(state=started)
  type: dict
  sample: {id: 5d0c1f7a, user: ops, host: ops-1, since: "2026-11-24T03:00:00+00:00", directory: /var/lib/vault-recovery}
keeps_lock:
  description: Whether the nodes stay locked. They stay locked if an unfinished recovery has changed a node, because
    only a run with the same O(directory) can resume that recovery.
  returned: when O(state=started), O(state=finished) or O(state=failed)
  type: bool
  sample: false
lock:
  description:
    - Lock held by this ansible-playbook run, with C(path) and C(holder).
    - Value for O(custodes.security_dr.vault_raft_restore#module:lock).
  returned: when O(state=started), not in check mode
  type: dict
  sample: {path: /var/lib/vault-recovery/recovery.lock, holder: {pid: 4211, host: ops-1, user: ops}}
resumed:
  description: Whether this run resumes a previous one.
  returned: when O(state=started)
  type: bool
  sample: false
store:
  description: Whether this recovery holds a lock in O(store).
  returned: when O(state=locked)
  type: bool
  sample: false
record:
  description: The recovery record.
  returned: when O(state=finished) or O(state=failed)
  type: dict
  sample: {status: recovered, rto_seconds: 14.2}
record_files:
  description:
    - Paths of the record as JSON, as Markdown and as an HTML page, in this order.
    - If the HTML page cannot be written, its path is omitted.
  returned: when O(state=finished) or O(state=failed), not in check mode
  type: list
  elements: str
  sample:
    - /var/lib/vault-recovery/recovery-20261124T030014Z.json
    - /var/lib/vault-recovery/recovery-20261124T030014Z.md
    - /var/lib/vault-recovery/recovery-20261124T030014Z.html
summary:
  description: Summary of the record, as lines for the terminal.
  returned: when O(state=finished) or O(state=failed)
  type: list
  elements: str
  sample: ["Status: recovered"]
"""
