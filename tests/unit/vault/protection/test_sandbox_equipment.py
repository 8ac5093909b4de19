# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host without cryptography stops a proof before its questions. The host and pip are simulated."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.action.internal import _vault_proof, _vault_sandbox
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError

PYTHON = {"version": "3.11.2", "machine": "x86_64", "glibc": "2.36", "packages": {}}


@pytest.mark.parametrize(("check_mode", "advice"), [(False, " cryptography=="), (True, "without --check")])
def test_a_proof_stops_before_it_asks_for_shares(monkeypatch, check_mode, advice):
    monkeypatch.setattr(_vault_sandbox.wheels, "download", Mock(side_effect=FileError("No index.")))
    monkeypatch.setattr(_vault_proof, "ask_all_key_shares", lambda _expected: pytest.fail("asked"))
    task = Mock(check_mode=check_mode, async_val=0, args={})
    sandbox = Mock(_task=task, _variables={"__vault_sandbox_survey": {"python": PYTHON}})
    sandbox._open_channel().run.return_value = {}
    node = {"__vault_sandbox_equipment": _vault_sandbox.ActionModule._equip(sandbox)}
    assert sandbox._open_channel().run.called != check_mode

    hosts = {"localhost": {"vault_store": "s3://bucket"}, "node": node}
    proof = _vault_proof.ActionModule(task, Mock(), Mock(), Mock(), Mock(), Mock())
    result = proof.run(task_vars={"hostvars": hosts, "groups": {}, "__vault_sandbox": {"host": "node"}})
    assert advice in result["msg"]
    assert ("--check" in result["msg"]) == check_mode
