# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a restore, and the functions that do their work. decide.py says when each is needed."""

from __future__ import annotations

from functools import partial

from ..common import backup_steps, canary_steps, end_steps, prompts
from ..engine.step import BaseStep, Interview, OnHosts, Work
from . import (
    audit_steps,
    data_steps,
    escrow_steps,
    host_steps,
    key_shares,
    lease_steps,
    newer_state,
    pod_steps,
    preflight_steps,
    recheck_steps,
    succession,
    verify_steps,
    write_steps,
)

TITLES = {
    1: "Choose the snapshot",
    2: "Check the cluster and plan the recovery",
    3: "Prepare the nodes",
    4: "Restore the snapshot",
    5: "Unseal every node and wait until it serves requests",
    6: "Read the canaries and wait until the cluster is fault-tolerant",
    7: "Write the recovery record",
}
"""The seven steps that the playbook shows."""

_HALT = OnHosts("Check whether a server has used the written data", write_steps.request_halt)


class Step(BaseStep):
    """A step of a restore. No run goes back in this list."""

    ASK_AGE_KEY = Work(1, need=prompts.AGE_KEY)
    CHOOSE = Work(1, preflight_steps.choose, title="Choose the snapshot")
    ASK_STATE = Work(1, partial(newer_state.apply_answer, preflight_steps.choose), newer_state.QUESTION)

    INSPECT = Work(
        2,
        host_steps.note_inspection,
        OnHosts("Lock and inspect the nodes", host_steps.request_inspection, host_steps.note_empty_nodes),
    )
    LOCK = Work(2, preflight_steps.lock)
    HALT = Work(2, write_steps.note_halt_before_plan, _HALT)
    WITHDRAW = Work(
        2,
        write_steps.note_withdrawal,
        OnHosts("Remove the unused data of the last run", write_steps.request_withdrawal),
    )
    START_DOWN = Work(
        2,
        host_steps.note_start,
        OnHosts("Start the nodes that are down", host_steps.request_start, preflight_steps.guard_start),
    )
    INSPECT_AGAIN = Work(
        2,
        preflight_steps.note_started_nodes,
        OnHosts("Inspect the started nodes", host_steps.request_inspection, host_steps.note_empty_nodes),
    )
    SET_ASIDE_FIRST = Work(
        2,
        host_steps.note_set_aside,
        OnHosts("Set the data of the interrupted initialization aside", host_steps.request_set_aside_first),
    )
    FIND_ESCROW = Work(2, escrow_steps.find_escrow)
    PREVIEW = Work(2, preflight_steps.preview)
    ASK_RECOVERY_SHARES = Work(2, need=key_shares.RECOVERY_SHARES)
    COMBINE = Work(2, escrow_steps.combine, title="Combine the snapshot with the escrow")
    DROP_LEASES = Work(2, lease_steps.drop, title="Leave out the leases")
    ASK_LOGIN = Work(2, need=prompts.LOGIN)
    ASK_TARGET_TOKEN = Work(2, need=Interview(preflight_steps.ask_target_token))
    PLAN = Work(2, preflight_steps.plan)
    CHECK_RISKS_WITHOUT_SHARES = Work(2, preflight_steps.check_risks_without_shares)
    ASK_KEY_SHARES = Work(2, need=key_shares.KEY_SHARES)
    QUERY_ORIGIN = Work(
        2, preflight_steps.note_origin, OnHosts("Query the source cluster again", preflight_steps.request_origin)
    )
    CHECK_RISKS = Work(2, preflight_steps.check_risks)
    QUERY_ORIGIN_AGAIN = Work(
        2, preflight_steps.note_origin, OnHosts("Query the source cluster again", preflight_steps.request_origin)
    )
    SET_ASIDE = Work(
        2,
        host_steps.note_set_aside,
        OnHosts("Set the data of the interrupted run aside", host_steps.request_set_aside, host_steps.intend_set_aside),
    )
    RECHECK = Work(2, recheck_steps.check_data, title="Read the canaries")
    DISCARD = Work(2, end_steps.discard)

    STOP_EMPTY = Work(
        3, write_steps.note_stop, OnHosts("Stop the empty nodes", write_steps.request_stop, write_steps.intend_stop)
    )
    INITIALIZE = Work(3, data_steps.initialize, title="Initialize a temporary cluster")
    GATHER_PODS = Work(3, pod_steps.join_in_order, title="Join the pods")
    SAFETY_SNAPSHOT = Work(3, data_steps.take_safety_snapshot, title="Take a safety snapshot")

    WRITE = Work(
        4,
        write_steps.note_write,
        OnHosts("Write the data directories", write_steps.request_write, write_steps.intend_write),
    )
    RESTORE = Work(4, data_steps.restore, title="Restore the snapshot")

    START_WRITTEN = Work(5, write_steps.note_start, OnHosts("Start the servers", write_steps.request_start))
    AWAIT_LEADER = Work(5, write_steps.await_leader, title="Wait for a leader")
    STOP_ALL = Work(
        5, host_steps.note_stop_all, OnHosts("Stop the nodes for their restart", host_steps.request_stop_all)
    )
    RESTART = Work(5, host_steps.note_restart, OnHosts("Restart the nodes", host_steps.request_restart))
    JOIN_PODS = Work(5, pod_steps.join_in_order, title="Join the pods")
    JOIN = Work(5, verify_steps.join, title="Unseal and join the nodes")

    READ_JOIN_LOGS = Work(
        6,
        host_steps.note_join_logs,
        OnHosts("Read the logs of the nodes that do not join", host_steps.request_join_logs),
    )
    READ_CANARIES = Work(6, verify_steps.read_canaries, title="Read the canaries")
    REPAIR = Work(
        6, host_steps.note_restart, OnHosts("Restart the nodes to repair one of them", host_steps.request_restart)
    )
    JOIN_AGAIN = Work(6, verify_steps.join_again)
    REJOIN = Work(6, host_steps.note_rejoin, OnHosts("Empty the nodes that cannot join", host_steps.request_rejoin))
    JOIN_EMPTIED = Work(6, verify_steps.join_emptied)
    READ_AGAIN = Work(6, verify_steps.read_again)
    ISSUE_CREDENTIALS = Work(6, canary_steps.issue_credentials)
    POSTCHECK = Work(6, canary_steps.postcheck)
    CHECK_AUDIT = Work(6, audit_steps.note_check, OnHosts("Check the audit devices", audit_steps.request_check))
    CHECK_BACKUPS = Work(6, backup_steps.note_backups, OnHosts("Check the backup agents", succession.request_backups))
    WAIT_REDUNDANT = Work(6, verify_steps.wait_redundant, title="Wait until the cluster is fault-tolerant")

    FINISH = Work(7, end_steps.finish, title="Write the recovery record")


class RollbackStep(BaseStep):
    """The steps after a failure that take back written data, in their order."""

    HALT_AFTER_FAILURE = Work(0, write_steps.note_halt, _HALT)
    EMPTY_AFTER_FAILURE = Work(
        0, write_steps.note_roll_back, OnHosts("Move the unused data aside", write_steps.request_roll_back)
    )
    START_AFTER_FAILURE = Work(
        0, write_steps.note_start_halted, OnHosts("Start the stopped nodes again", write_steps.request_start_halted)
    )
