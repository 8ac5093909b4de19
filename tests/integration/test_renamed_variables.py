# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the variables and the playbooks of earlier releases work in an unmodified Ansible."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import VARIABLES
from lab.drill_records import sample_records
from lab.playbook import ROOT, Playbook
from tools.checkout import role_defaults

ROLES = ("dr_drill", "fluent_bit", "trust_store", "vault_recovery", "watchdog")


@pytest.mark.extra
def test_earlier_role_variables_are_used_with_a_warning(tmp_path):
    defaults = {name: value for role in ROLES for name, value in role_defaults(role).items()}
    renamed = {old: new for old, new in VARIABLES.items() if new in defaults}
    assert len(renamed) == 15
    values = {new: f"{{{{ {new} }}}}" for new in renamed.values()}
    earlier = {old: [old, "{{ 1 + 1 }}"] for old in renamed}

    def expect(expected, variables):
        check = {"ansible.builtin.assert": {"that": "found == expected", "fail_msg": "{{ found | to_json }}"}}
        return {**check, "vars": {**variables, "found": values, "expected": expected}}

    # The tasks of the roles are skipped, and their defaults are loaded as in a user's play.
    roles = [{"role": f"custodes.security_dr.{role}", "when": False} for role in ROLES]
    tasks = [
        expect({new: defaults[new] for new in values}, {}),
        expect({new: [old, 2] for old, new in renamed.items()}, earlier),
        expect(dict.fromkeys(values, "today"), {**earlier, **dict.fromkeys(values, "today")}),
    ]
    play = tmp_path / "play.yml"
    play.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "roles": roles, "tasks": tasks}]))
    finished = Playbook({}, tmp_path / "run", None, str(play)).run()
    assert finished.rc == 0, finished.output
    assert [old for old in renamed if f"{old} is deprecated" not in finished.flat_output] == []


@pytest.mark.extra
def test_the_earlier_playbook_and_variable_detect_a_deleted_record(tmp_path):
    records = tmp_path / "records"
    records.mkdir()
    for name, record in sample_records(2):
        (records / name).write_text(json.dumps(record))
    playbook = Playbook(
        {"dr_drill_records": str(records)}, tmp_path / "run", None, str(ROOT / "playbooks/verify-drill-records.yml")
    )
    missing = playbook.run(dr_drill_head="ab" * 32)
    assert missing.rc == 2
    assert "ab" * 32 in missing.flat_output
