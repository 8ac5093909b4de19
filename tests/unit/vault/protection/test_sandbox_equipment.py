# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host without cryptography stops a proof before its questions. The host and pip are simulated."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox import place, proof
from unit.door.controller import build_task, run_task

PYTHON = {"version": "3.11.2", "machine": "x86_64", "glibc": "2.36", "packages": {}}


@pytest.mark.parametrize(("check_mode", "advice"), [(False, " cryptography=="), (True, "without --check")])
def test_a_proof_stops_before_it_asks_for_shares(monkeypatch, check_mode, advice):
    monkeypatch.setattr(place.wheels, "download", Mock(side_effect=FileError("No index.")))
    monkeypatch.setattr(proof, "ask_all_key_shares", lambda _expected: pytest.fail("asked"))
    call = Mock(return_value={})
    monkeypatch.setattr(place.Caller, "call", call)
    inventory = {"hostvars": {"localhost": {"inventory_hostname": "localhost"}}, "groups": {}}
    equipping = build_task({**inventory, "__vault_sandbox_survey": {"python": PYTHON}}, check_mode=check_mode)
    node = {"__vault_sandbox_equipment": run_task(equipping, "sandbox.place.equip_host")}
    assert call.called != check_mode

    hosts = {"localhost": {"vault_store": "s3://bucket"}, "node": node}
    proving = build_task({"hostvars": hosts, "groups": {}, "__vault_sandbox": {"host": "node"}}, check_mode=check_mode)
    result = run_task(proving, "sandbox.proof.prove_kit")
    assert advice in result["msg"]
    assert ("--check" in result["msg"]) == check_mode
