# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a replacement. decide.py says when each is needed."""

from __future__ import annotations

from functools import partial

from ..common import prompts
from ..common.end_steps import discard
from ..engine.step import BaseStep, Interview, OnHosts, Work
from ..quorum.preflight_steps import request_locks
from ..rebuild import takeover_steps
from ..rebuild.host_steps import await_start, request_install, request_start
from ..rebuild.questions import list_for_program
from . import end_steps, host_steps, key_shares, membership, plan_steps, questions


class Step(BaseStep):
    """No run goes back in this list. All questions come before the first change."""

    OBSERVE = Work(1, membership.observe)
    CHOOSE_SERVER = Work(
        2, plan_steps.choose_server, OnHosts("Compare the kit with the leader", plan_steps.request_checks)
    )
    ASK_AGE_KEY = Work(2, need=prompts.AGE_KEY)
    GET_PROGRAMS = Work(2, plan_steps.get_programs, title="Download the saved programs")
    PREVIEW = Work(2, plan_steps.show)
    PLAN = Work(2, plan_steps.plan, Interview(list_for_program))
    CONFIRM = Work(2, questions.check_consent)
    ASK_SECRETS = Work(2, plan_steps.check_answers, Interview(questions.list_for_secrets))
    ASK_KEY_SHARES = Work(2, need=key_shares.QUESTION)
    CHECK_KEY_SHARES = Work(2, key_shares.check)
    END_WITH_PLAN = Work(2, discard)
    ASK_TAKEOVER_KEYS = Work(2, partial(takeover_steps.ask_keys, has_agents=True))
    LOCK = Work(2, host_steps.lock, OnHosts("Lock the nodes", request_locks))
    INSTALL = Work(3, host_steps.note_install, OnHosts("Install the server", request_install))
    REMOVE_BLOCKING = Work(3, membership.remove_blocking)
    START = Work(3, await_start, OnHosts("Start the new server", request_start))
    JOIN = Work(4, membership.join, title="Join the new node")
    REMOVE_LOST = Work(5, membership.remove_lost, title="Remove the lost peer")
    TAKE_OVER = Work(6, host_steps.note_takeover, takeover_steps.AFTER_REPLACEMENT)
    FINISH = Work(7, end_steps.finish, title="Check the voters")
    FAIL = Work(0, end_steps.fail)
