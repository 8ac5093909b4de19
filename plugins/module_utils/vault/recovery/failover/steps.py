# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover, and the functions that do their work. decide.py has their order in each case."""

from __future__ import annotations

from functools import partial

from ..common import canary_steps, end_steps, prompts
from ..engine.step import BaseStep, Work
from ..restore import newer_state, verify_steps
from . import closing_steps, fence_steps, preflight_steps, snapshot_steps, vote_steps
from .site_requests import on_sites, require


class Step(BaseStep):
    """A step of a failover. The order of this list has no meaning."""

    # The plan.
    INSPECT_SITES = Work(
        1, preflight_steps.note_inspection, on_sites("Lock and inspect both sites", preflight_steps.request_inspection)
    )
    UNBLOCK_CLIENTS = Work(
        1, require("let the clients back in"), on_sites("Let the clients back in", preflight_steps.request_unblock)
    )
    PLAN_SITES = Work(2, preflight_steps.plan)
    ASK_CONFIRMATION = Work(2, preflight_steps.ask_consent)
    ASK_KEY_SHARES = Work(2, need=prompts.OWN_SHARES)
    INSPECT_SITES_AGAIN = Work(
        2, preflight_steps.note_inspection, on_sites("Inspect both sites again", preflight_steps.request_inspection)
    )
    CONFIRM_SITES = Work(2, preflight_steps.confirm)

    # The hosts that run.
    CLEAR_TARGET = Work(
        3,
        fence_steps.note_clear,
        on_sites("Stop the outdated nodes, and set their data aside", fence_steps.request_clear),
    )
    OPEN_TARGET = Work(
        3, fence_steps.note_open, on_sites("Start the new site", fence_steps.request_open, fence_steps.intend_open)
    )
    FENCE = Work(
        3, fence_steps.note_fence, on_sites("Fence the old site", fence_steps.request_fence, fence_steps.intend_fence)
    )

    # The votes of OpenBao.
    PROMOTE_COPY = Work(
        4,
        vote_steps.note_promotion,
        on_sites(
            "Restart the most advanced node as the leader", vote_steps.request_promotion, vote_steps.intend_promotion
        ),
    )
    EMPTY_FOLLOWERS = Work(
        4,
        require("empty the other nodes, so that they can join"),
        on_sites("Set the copies of the other nodes aside", vote_steps.request_empty_followers),
    )
    JOIN_TARGET = Work(4, vote_steps.join_target, title="Unseal and join the nodes")
    MOVE_VOTES = Work(4, vote_steps.move_votes, title="Move the votes")

    # The snapshot of Vault. The restore's own steps follow CHOOSE.
    ASK_AGE_KEY = Work(1, need=prompts.AGE_KEY)
    CHOOSE = Work(1, snapshot_steps.choose, title="Choose the snapshot")
    ASK_STATE = Work(1, partial(newer_state.apply_answer, snapshot_steps.choose), newer_state.QUESTION)
    BLOCK_CLIENTS = Work(
        3,
        require("block the clients on the standby nodes"),
        on_sites(
            "Block the clients on the standby nodes",
            snapshot_steps.request_block_clients,
            snapshot_steps.find_old_leader,
        ),
    )
    LAST_SNAPSHOT = Work(
        3,
        snapshot_steps.note_last_snapshot,
        on_sites("Block the clients on the leader, and take the last snapshot", snapshot_steps.request_last_snapshot),
    )
    ROLL_BACK = Work(
        0, snapshot_steps.note_roll_back, on_sites("Return to the old site", snapshot_steps.request_roll_back)
    )

    # The proof.
    READ_AGAIN = Work(6, verify_steps.read_again, title="Read the canaries")
    ISSUE_CREDENTIALS = Work(6, canary_steps.issue_credentials)
    POSTCHECK = Work(6, canary_steps.postcheck)
    WAIT_REDUNDANT = Work(6, verify_steps.wait_redundant, title="Wait until the cluster is fault-tolerant")

    # The end.
    RUN_COMMAND = Work(7, closing_steps.run_command, title="Run vault_failover_command, if it is set")
    MARK_SITES = Work(
        7,
        closing_steps.note_mark,
        on_sites("Record the active site", closing_steps.request_mark, closing_steps.intend_mark),
    )
    CONCLUDE = Work(7, closing_steps.conclude)
    UNLOCK_SITES = Work(7, closing_steps.note_unlock, on_sites("Unlock the hosts", closing_steps.request_unlock))
    FINISH = Work(7, end_steps.finish, title="Write the recovery record")
    DISCARD = Work(2, end_steps.discard)
