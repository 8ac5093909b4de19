# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role's task that gives the canary a login, with a simulated host and a simulated Vault."""

import base64
import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import login
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring import canary
from unit.door.controller import build_task, run_task

TOKEN = "the-token-of-the-admin"
INSTALLED = {
    f"/etc/custodes/credentials/{login.CREDENTIAL}": "kept",
    "/etc/custodes/canary.json": json.dumps({"vault": {"role_id": "r", "secret_id_credential": login.CREDENTIAL}}),
}


def ensure_login(files, state="present", no_log=True):
    variables = {f"vault_canary_{step}_path": "" for step in login.Paths._fields}
    variables |= {"vault_canary_state": state, "vault_canary_vault": {"url": "https://vault.example"}}
    task = build_task({**variables, "inventory_hostname": "app", "vault_canary_admin": {"token": TOKEN}}, no_log=no_log)
    task.run_module = lambda _name, options: {"content": base64.b64encode(files.get(options["src"], "").encode())}
    return run_task(task, "monitoring.canary.ensure_login")


@pytest.fixture
def refusing_vault(monkeypatch):
    def refuse(*_arguments):
        raise VaultConfigError(f"Vault refuses {TOKEN}.")

    monkeypatch.setattr(canary, "_log_in", refuse)


def test_a_new_login_becomes_a_credential(monkeypatch):
    granted = SimpleNamespace(changed=True, role_id="r", secret_id="made")
    monkeypatch.setattr(canary, "_log_in", lambda *_arguments: nullcontext())
    monkeypatch.setattr(login, "grant", lambda *_arguments, **_options: granted)
    result = ensure_login({})
    assert (result["changed"], result["credentials"]) == (True, {login.CREDENTIAL: "made"})


@pytest.mark.usefixtures("refusing_vault")
def test_the_problem_of_a_first_login_hides_the_token():
    problem = ensure_login({})["problem"]
    assert "Vault refuses" in problem
    assert TOKEN not in problem


@pytest.mark.usefixtures("refusing_vault")
def test_an_installed_login_stays_while_vault_is_unavailable():
    assert ensure_login(INSTALLED)["credentials"] == {login.CREDENTIAL: "kept"}


def test_a_task_without_no_log_is_refused():
    assert "no_log" in ensure_login(INSTALLED, no_log=False)["msg"]
