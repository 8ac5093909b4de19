# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A typed key share that a simulated server refuses is asked for again."""

import base64
from contextlib import nullcontext
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import join_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import context as engine
from lab.recovery_settings import make_terminal
from unit.vault_api.fake import OTHER, URL

FIRST, SECOND, WRONG = (base64.b64encode(letter * 33).decode() for letter in (b"a", b"b", b"w"))


def judge(shares, result):
    if set(shares) != {FIRST, SECOND}:
        raise VaultConfigError("The node refused a key share.").with_code(Code.KEY_SHARE_REFUSED)
    return result


@pytest.fixture
def begin(start, monkeypatch):
    """Return a context with one wrong typed share, and the mock that answers its questions."""
    monkeypatch.setattr(join_steps, "join_and_unseal", lambda _node, _leader, shares, *_a, **_k: judge(shares, {}))

    def begin_run(*answers, **options):
        context = start(typed={"key_shares": f"{WRONG} {SECOND}"}, **options)
        context.run.seal_type, context.run.key_threshold = "shamir", 2
        ask = mock.Mock(side_effect=answers)
        context.terminal = make_terminal(print, ask=ask)
        return context, ask

    return begin_run


def test_one_correction_unseals_every_node(begin):
    context, ask = begin(FIRST)
    join_steps.unseal_members(context, [URL, OTHER])
    assert (ask.call_count, set(context.settings.shares)) == (1, {FIRST, SECOND})
    assert WRONG not in context.hide(WRONG)


def test_a_correction_generates_the_root_token(begin, monkeypatch):
    monkeypatch.setattr(engine.Context, "root_token", lambda _self, shares: nullcontext(judge(shares, "hvs.root")))
    context, ask = begin(FIRST)
    assert context.logins
    assert ask.call_count == 1


@pytest.mark.parametrize("answer", ["", None])
def test_an_operator_who_gives_up_is_not_asked_again(begin, answer):
    context, ask = begin(answer)
    for _attempt in range(2):
        with pytest.raises(VaultConfigError, match="refused"):
            join_steps.unseal_members(context, [URL])
    assert ask.call_count == 1


@pytest.mark.parametrize(("options", "leader"), [({"key_shares": [WRONG, SECOND]}, None), ({}, OTHER)])
def test_a_variable_and_a_joining_node_get_no_correction(begin, options, leader):
    context, ask = begin(FIRST, **options)
    with pytest.raises(VaultConfigError, match="refused"):
        join_steps.unseal_node(context, URL, leader)
    assert not ask.called
