# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Key shares give the same result in each form in which people have them."""

import base64
import hashlib
import json
from dataclasses import replace
from unittest.mock import Mock

import pytest
import yaml
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.filter.file_text import file_text
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import (
    collect_shares,
    parse_key_shares,
)
from ansible_collections.custodes.security_dr.plugins.modules import vault_unseal
from unit.vault.recovery.test_settings import read

RAW = [hashlib.sha256(bytes([number])).digest() + bytes([number]) for number in (1, 2, 3)]
SHARES = [base64.b64encode(raw).decode() for raw in RAW]
A, B, C = SHARES
TOKEN = "hvs." + "x1" * 12
INIT = {
    "unseal_keys_b64": SHARES,
    "unseal_keys_hex": [raw.hex() for raw in RAW],
    "unseal_shares": 3,
    "recovery_keys_b64": [],
    "recovery_keys_threshold": 0,
    "root_token": TOKEN,
}
TEXT = f"""Unseal Key 1: {A}
Unseal Key 2: {B}
Unseal Key 3: {C}

Initial Root Token: {TOKEN}

Vault initialized with 3 key shares and a key threshold of 2. When it is re-sealed,
restarted, or stopped, you need 2 of these keys. See "vault operator rekey".
"""
FORMS = {
    "list": SHARES,
    "spaces": f" {A}  {B}\t{C}\n",
    "commas": f"{A},{B}, {C},",
    "quotes": f"'{A}' \"{B}\" \u201c{C}\u201d",
    "list as a string": json.dumps(SHARES),
    "list with comments": f"# first holder\n- {A}\n- {B}\n- {C}\n",
    "repeated": [A, A, B, RAW[1].hex(), C],
    "one label": [f"Unseal Key 4: {A}", B, f"Key 1:{C}"],
    "text": TEXT,
    "recovery keys": TEXT.replace("Unseal", "Recovery"),
    "text on one line": " ".join(TEXT.split()),
    "text as words": TEXT.split(),
    "colors": "".join(f"\x1b[0m{line}\x1b[0m\r\n" for line in TEXT.splitlines()),
    "bom": f"\ufeff{A} {B} {C}",
    "utf-16 through the file lookup": file_text(TEXT.encode("utf-16").decode(errors="surrogateescape")),
    "json": json.dumps(INIT, indent=2),
    "json split by Ansible": json.dumps(INIT, separators=(",", ":")).split(","),
    "json of the api": json.dumps({"root_token": TOKEN, "keys_base64": SHARES, "keys": INIT["unseal_keys_hex"]}),
    "yaml": yaml.safe_dump(INIT),
    "dictionary": INIT,
}


@pytest.mark.parametrize("form", FORMS)
def test_each_form_gives_the_same_shares(form):
    assert parse_key_shares(FORMS[form]) == SHARES
    settings = read(key_shares=FORMS[form], target_key_shares=FORMS[form])
    settings.check()
    assert settings.shares == settings.target_shares == SHARES


def test_the_prompt_takes_the_same_forms():
    assert replace(read(), typed={"key_shares": FORMS["text on one line"]}).shares == SHARES


@pytest.mark.parametrize("bad", [B[:-1], B[:-4], B[:20], f"{B[:9]}!{B[10:]}", RAW[1].hex()[:-1], TOKEN, B * 8])
@pytest.mark.parametrize("form", ["{} {} {}", "Key 1: {}\nKey 2: {}\nKey 3: {}"])
def test_an_invalid_share_is_named_by_position_and_not_shown(form, bad):
    text = form.format(A, bad, C)
    with pytest.raises(VaultConfigError, match=r"my_variable.* position 2 ") as module:
        parse_key_shares(text, "my_variable")
    with pytest.raises(RecoveryError, match=r"vault_key_shares.* position 2 ") as variable:
        read(key_shares=text).check_shares()
    with pytest.raises(RecoveryError, match="position 2 ") as prompt:
        replace(read(), typed={"key_shares": text}).check_shares()
    assert not any(share[:8] in str(caught.value) for caught in (module, variable, prompt) for share in (A, bad, C))


def test_placeholders_do_not_stop_the_start_of_a_recovery():
    read(key_shares=["CHANGEME"], target_key_shares=["CHANGEME"]).check()
    read(key_shares=["CHANGEME"], target_key_shares=SHARES).check_shares(of_target=True)
    with pytest.raises(RecoveryError, match="vault_recovery_target_key_shares"):
        read(key_shares=SHARES, target_key_shares=["CHANGEME"]).check_shares(of_target=True)


@pytest.mark.parametrize("sealed", [False, True])
def test_module_refuses_a_placeholder_only_if_the_node_is_sealed(sealed, monkeypatch, capsys):
    monkeypatch.setattr(vault_unseal, "seal_status", lambda _client: {"sealed": sealed})
    options = {"url": "https://127.0.0.1:1", "key_shares": [A, A, "CHANGEME"]}
    with patch_module_args(options), pytest.raises(SystemExit):
        vault_unseal.main()
    result = json.loads(capsys.readouterr().out)
    assert (result.get("failed", False), "position 3" in result.get("msg", "")) == (sealed, sealed)


def test_output_without_a_share_is_not_taken_as_unset():
    assert parse_key_shares("") == parse_key_shares(None) == []
    with pytest.raises(VaultConfigError, match="position 1"):
        parse_key_shares(f"Initial Root Token: {TOKEN}")


def test_holders_take_turns_until_there_are_enough_distinct_shares():
    answers = [SHARES[0], SHARES[0], f"Unseal Key 2: {SHARES[1]}", SHARES[2]]
    ask = Mock(side_effect=[*answers[:2], SHARES[1][:30], *answers[2:]])
    assert collect_shares(ask, "Shares", 3) == list(SHARES[:3])
    questions = [call.args[0] for call in ask.call_args_list]
    for question, words in zip(questions, ["1 of 3", "2 of 3", "2 of 3", "2 of 3", "3 of 3"], strict=True):
        assert words in question


@pytest.mark.parametrize("last", ["", " ", None])
def test_without_a_threshold_only_an_empty_answer_ends_the_questions(last):
    ask = Mock(side_effect=[*SHARES[:3], last])
    assert collect_shares(ask, "Shares") == list(SHARES[:3])
    assert ask.call_args.args[0].startswith("Enter key share 4.")


@pytest.mark.parametrize("position", [0, 1, 2])
def test_only_a_wrong_share_is_asked_for_again(position):
    wrong = "ab" * 33
    typed = [*SHARES[:position], wrong, *SHARES[position:3]]
    ask = Mock(side_effect=typed)
    assert collect_shares(ask, "Shares", 3, lambda shares: wrong not in shares) == list(SHARES[:3])
    assert ask.call_count == 4
