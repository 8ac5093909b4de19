# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The answers and the variables that confirm a restore of single objects."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.confirmation import obtain_confirmation

COMPARISON = {
    "cluster": {"name": "prod"},
    "restorable": 3,
    "confirmation": "3 prod",
    "questions": {"role/a": "role/a may grant access.", "role/b,c": "role/b,c may grant access."},
}


def confirm(*answers, **variables):
    typed = iter(answers)
    consent = Consent(read=variables.get, ask=lambda _question: next(typed, None))
    return tuple(obtain_confirmation(COMPARISON, consent))


def test_the_question_names_the_objects_without_check_and_set():
    questions = []
    consent = Consent(ask=lambda question: questions.append(question) or "yes")
    obtain_confirmation({**COMPARISON, "unguarded": ["kv1/db"]}, consent)
    assert "Stop the clients that write kv1/db" in questions[0]


def test_the_operator_answers_for_the_restore_and_for_each_grant():
    assert confirm("yes", "no", "yes") == ("3 prod", ["role/b,c"])
    with pytest.raises(RiskError):
        confirm("no", "yes", "yes")


@pytest.mark.parametrize("grants", [[], ["role/b,c"]])
def test_the_variables_answer_all_questions(grants):
    assert confirm("yes", vault_secrets_confirm="3 prod", vault_secrets_confirm_grants=grants) == ("3 prod", grants)


@pytest.mark.parametrize(
    ("variables", "setting"),
    [
        ({}, "3 prod"),
        ({"vault_secrets_confirm": "2 prod"}, "3 prod"),
        ({"vault_secrets_confirm": "3 prod"}, '{"vault_secrets_confirm_grants": ["role/a", "role/b,c"]}'),
    ],
)
def test_without_an_answer_the_run_stops_and_names_the_setting(variables, setting):
    with pytest.raises(RiskError) as raised:
        confirm(**variables)
    assert setting in str(raised.value)


def test_a_confirmed_write_to_an_unknown_secret_is_a_risk():
    comparison = {**COMPARISON, "unknown_secrets": ["role/a"]}
    answers = {"vault_secrets_confirm": "3 prod", "vault_secrets_confirm_grants": ["role/b,c"]}
    assert obtain_confirmation(comparison, Consent(read=answers.get)).confirm_grants == ["role/b,c"]
    answers["vault_secrets_confirm_grants"] = ["role/a"]
    with pytest.raises(RiskError, match="unknown_secret:role/a"):
        obtain_confirmation(comparison, Consent(read=answers.get))
