# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a run of protect_vault. The decisions are in module_utils/vault/protection/preparation.py."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict
from functools import partial
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib

from ...module_utils.base.door.marks import Flat, on_controller
from ...module_utils.base.errors import CustodesError
from ...module_utils.report.risks import Consent
from ...module_utils.vault.kit.stores import STORES, list_stores
from ...module_utils.vault.protection.preparation import Preparation
from ...module_utils.vault.protection.questions import ask_for_token
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from .. import run_state
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import read_set
from ..kit.current_kit import CurrentKit
from ..kit.locked_kit import check_kit
from ..kit.recalling import recall_kit
from ..values import hide, list_login_secrets, to_plain
from .run_reader import Hosts, RunReader, add_packages


@on_controller
def prepare(task: Task, hosts: Flat[Hosts]) -> dict[str, Any]:
    """Examine everything, ask the questions, and create the canary, the policies and the logins.

    Return the `Work`, or ``problem``. The task needs no_log, which would hide the message of a failure.
    """
    if HVAC_IMPORT_ERROR is not None:
        return {"problem": missing_required_lib("hvac")}
    allow_ssh(task.variables)
    preparation, given, token = None, {}, None
    reader = RunReader(task.templar, task.variables)
    try:
        given = reader.read_variables(hosts.nodes)
        consent = task.consent.with_hosts([task.variables["hostvars"][name] for name in hosts.nodes])
        if CurrentKit(task.templar, task.variables).is_inside:
            _require_current_kit(task.variables, consent)
        run = ask_for_token(reader.read_run(hosts, given, consent))
        token = run.admin.get("token")
        with auth.session(Connection.from_options(run.admin), run.admin) as client:
            preparation = Preparation(run, client, partial(recall_kit, reader.kit))
            work = preparation.run()
        add_packages(work.hosts, run)
        work.controller.kit_before.update(reader.kit.before)
        return {**to_plain(asdict(work)), "problem": ""}
    except (CustodesError, AnsibleError, ValueError) as error:
        done = preparation.done if preparation else []
        answers = preparation.interview.secrets if preparation else []
        message = hide(str(error), given, [token, answers, list_login_secrets(given.get("vault_protect_vault", {}))])
        state = f"These steps are done: {'; '.join(done)}." if done else "Nothing was changed."
        return {"changed": bool(done), "problem": f"{message.replace(' Nothing was changed.', '')} {state}"}


def _require_current_kit(variables: Mapping[str, Any], consent: Consent) -> None:
    """An old kit would give the agents its old stores and settings."""
    of_kit = read_set(variables["hostvars"]["localhost"], [STORES])
    found = check_kit(variables, list_stores(of_kit))
    if found.risks:
        consent.require(*found.risks)
    else:
        run_state.report(*found.notes)
