# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The engine's requests and questions, with a procedure of this test."""

import json
from contextlib import nullcontext
from dataclasses import replace
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import first_steps, procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import prompts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import loop, opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.operations import on_hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.step import (
    BaseStep,
    OnHosts,
    Procedure,
    Work,
    skip_passed,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import key_shares
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import key_check
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import own_token
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery import terminal as recovery_terminal
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.typed_answers import (
    add_answers,
    read_answers,
)
from cryptography.hazmat.primitives.ciphers.aead import AESGCM


def request_restart(context):
    return on_hosts(context, "ab", "stop") + on_hosts(context, "ab", "start")


def note_restart(context):
    context.outcome["seen"] = [f"{one['item']['name']} {one['item']['host']}" for one in context.answers]


class Step(BaseStep):
    ASK = Work(2, need=prompts.LOGIN)
    ASK_AGAIN = Work(2, need=prompts.LOGIN)
    RESTART = Work(3, note_restart, OnHosts("Restart", request_restart))


PROCEDURE = Procedure(tuple(Step), lambda context: next(skip_passed(Step, context.run.done), None), None)


def test_a_step_asks_once_when_it_is_due_and_no_file_or_result_shows_the_answer(start, tmp_path):
    context, replies = start(), ["hvs.typed-secret"]
    context.terminal = replace(context.terminal, ask=lambda _question: replies.pop())
    loop.advance(PROCEDURE, context, 1)
    assert replies
    result = add_answers(loop.advance(PROCEDURE, context, 2), context.settings.typed)
    assert replace(context.settings, typed=read_answers(result)).login["token"] == "hvs.typed-secret"
    for text in (json.dumps(result), (tmp_path / "journal.json").read_text(), context.hide("hvs.typed-secret")):
        assert "typed-secret" not in text
    assert read_answers(add_answers({"ended": True}, context.settings.typed)) == {}


def test_no_node_starts_before_all_hosts_have_answered_the_stop(start):
    context = start()

    def answer(operations):
        nonlocal context
        journal = json.loads(json.dumps(context.journal.dump()))
        context = opening.resume(context.settings, context.terminal, {"journal": journal})
        return loop.advance(PROCEDURE, context, 3, [{"item": one} for one in reversed(operations)])

    stops = answer([])["request"]["operations"]
    assert [one["name"] for one in stops] == ["stop", "stop"]
    assert answer(stops[:1])["request"]["operations"] == stops
    starts = answer(stops)["request"]["operations"]
    assert answer(stops)["request"]["operations"] == starts
    assert answer(starts)["seen"] == ["stop a", "stop b", "start a", "start b"]


def test_a_run_that_cannot_find_its_nodes_writes_no_file(tmp_path):
    settings, terminal = Settings(str(tmp_path / "run"), "/backups", hosts=[Host("a", "")]), Terminal(print, print)
    context = opening.prepare(settings, terminal)
    context.inventory = replace(context.inventory, hostvars={"a": {}})
    result = json.loads(json.dumps(procedures.advance(context, 1)))
    (operation,) = result["request"]["operations"]
    with pytest.raises(RecoveryError, match="no route"):
        procedures.advance(opening.resume(settings, terminal, result), 2, [{"item": operation, "error": "no route"}])
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("address", "is_in_kit", "is_refused"),
    [
        ("", True, False),
        ("https://new", True, False),
        ("https://lost", True, False),
        ("https://front", True, False),
        ("https://staging", True, True),
        ("https://staging", False, False),
    ],
)
def test_a_kit_refuses_the_token_for_an_unknown_address_that_is_down(
    tmp_path, monkeypatch, address, is_in_kit, is_refused
):
    monkeypatch.setenv("VAULT_TOKEN", "of-shell")
    monkeypatch.setenv("VAULT_ADDR", address)
    monkeypatch.setattr(own_token, "read_cluster_id", lambda _options: None)
    settings = Settings(str(tmp_path / "run"), "/backups", nodes=["https://new"], auth={"auth_method": "token"})
    context = opening.prepare(replace(settings, clients={"url": "https://front"}), Terminal(print, print), True)
    context.inventory = replace(
        context.inventory,
        kit=tmp_path if is_in_kit else None,
        read_kit_hosts=lambda _kit, _group: {"a": {"vault_api_addr": "https://lost"}},
    )
    with pytest.raises(VaultConfigError, match="unset VAULT_ADDR") if is_refused else nullcontext():
        first_steps._open(context)
    assert context.nodes == ([] if is_refused else ["https://new"])


@pytest.mark.parametrize("mistake", ["cut", "mistyped"])
def test_a_wrong_key_share_is_asked_for_again(start, monkeypatch, mistake):
    shares = ["a1" * 33, "b2" * 33]
    wrong = shares[1][:30] if mistake == "cut" else f"c3{shares[1][2:]}"
    monkeypatch.setattr(recovery_terminal, "ask", mock.Mock(side_effect=[shares[0], wrong, shares[1]]))
    nonce, key = bytes(12), key_check._combine(list(map(bytes.fromhex, shares)))
    check = key_check.key_check_value(nonce + AESGCM(key).encrypt(nonce, key_check._TEMPLATE, None))
    context = start()
    context.state["chosen"] = {"passport": {"seal_type": "shamir", "key_check": check}}
    context.terminal, context.run.key_threshold = recovery_terminal.open_terminal(mock.Mock(), Consent()), 2
    context.ask(key_shares.KEY_SHARES.ask(context))
    assert context.settings.shares == shares
