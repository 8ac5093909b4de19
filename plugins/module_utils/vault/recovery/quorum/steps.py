# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a quorum recovery, and the functions that do their work. decide.py says when each is needed."""

from __future__ import annotations

from ..common import backup_steps, canary_steps, end_steps, prompts
from ..engine.step import BaseStep, OnHosts, Work
from . import preflight_steps, rebuild_steps, vote_steps
from .rebuild_steps import require

TITLES = {
    1: "Read the Raft data of every node",
    2: "Check that the quorum is lost and plan the recovery",
    3: "Move the data of the lost nodes aside",
    4: "Create a cluster of the survivors",
    5: "Wait for the survivors, and rejoin the lost nodes",
    6: "Read the canaries and wait until the cluster is fault-tolerant",
    7: "Write the recovery record",
}
"""The seven steps that the playbook shows."""


class Step(BaseStep):
    """A step of a quorum recovery. No run goes back in this list."""

    READ_DATA = Work(1, preflight_steps.note_data, OnHosts("Read the Raft data", preflight_steps.request_data))

    PLAN_QUORUM = Work(2, preflight_steps.plan, title="Check that the quorum is lost")
    ASK_KEY_SHARES = Work(2, need=prompts.OWN_SHARES)
    COUNT_KEY_SHARES = Work(2, preflight_steps.count_key_shares)
    LOCK_HOSTS = Work(2, preflight_steps.note_locks, OnHosts("Lock the nodes", preflight_steps.request_locks))
    LOCK = Work(2, preflight_steps.lock)
    DISCARD = Work(2, end_steps.discard)
    CONFIRM_PLAN = Work(2, preflight_steps.confirm_plan)

    STOP_LOST = Work(3, require("stop the lost nodes"), OnHosts("Stop the lost nodes", rebuild_steps.stop_lost))
    MOVE_LOST = Work(
        3,
        require("move the data of the lost nodes aside"),
        OnHosts("Move the data of the lost nodes aside", rebuild_steps.move_lost),
    )

    STOP_SURVIVORS = Work(4, require("stop the survivors"), OnHosts("Stop the survivors", rebuild_steps.stop_survivors))
    COPY_SURVIVORS = Work(
        4, rebuild_steps.note_copy, OnHosts("Copy the data of the survivors aside", rebuild_steps.copy_survivors)
    )
    WRITE_PEERS = Work(
        4,
        require("write peers.json on every survivor, so they stay stopped"),
        OnHosts("Write peers.json", rebuild_steps.write_peers),
    )
    START_SURVIVORS = Work(
        4, rebuild_steps.note_survivors, OnHosts("Start the survivors", rebuild_steps.start_survivors)
    )
    RECOVER_PODS = Work(4, rebuild_steps.recover_pods, title="Create a cluster of the survivors")

    WAIT_LEADER = Work(5, rebuild_steps.wait_leader, title="Wait for a leader")
    START_LOST = Work(
        5,
        rebuild_steps.note_lost,
        OnHosts("Start a lost node, and check that it uses the empty directory", rebuild_steps.start_lost),
    )
    STOP_STRAY = Work(
        5,
        rebuild_steps.refuse_stray,
        OnHosts("Stop the node that does not use the empty directory", rebuild_steps.stop_stray),
    )
    JOIN = Work(5, rebuild_steps.join, title="Unseal and join the nodes")

    JOIN_AGAIN = Work(6, rebuild_steps.join_again)
    READ_AGAIN = Work(6, canary_steps.read_canaries, title="Read the canaries")
    ISSUE_CREDENTIALS = Work(6, canary_steps.issue_credentials)
    PROMOTE = Work(6, vote_steps.promote)
    ASK_TOKEN = Work(6, need=prompts.PROMOTER)
    PROMOTE_WITH_TOKEN = Work(6, vote_steps.promote_with_token)
    POSTCHECK = Work(6, canary_steps.postcheck)
    CHECK_BACKUPS = Work(6, backup_steps.note_backups, OnHosts("Check the backup agents", backup_steps.request_check))
    WAIT_REDUNDANT = Work(6, vote_steps.wait_redundant, title="Wait until the cluster is fault-tolerant")
    NOTE_ABSENT = Work(6, vote_steps.note_absent)

    FINISH = Work(7, end_steps.finish, title="Write the recovery record")
