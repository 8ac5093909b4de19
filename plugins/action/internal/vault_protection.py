# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a step of protect_vault on the controller. The decisions are in module_utils/vault/protection/preparation.py."""

from __future__ import annotations

import base64
import os
from collections.abc import Mapping
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import new_file
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import History
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.preparation import Preparation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving import pod_proof, proof
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.questions import ask_for_token
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import transfers
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.current_kit import CurrentKit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import check_kit, read_agent_settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.run_reader import RunReader, add_packages
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.channel import Channel
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import (
    hide,
    list_login_secrets,
    read_set,
    to_plain,
)

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["prepare", "prove"]},
    "options": {"type": "dict", "required": True},
}
_PREFIX = "custodes.security_dr."


class ActionModule(Action):
    """See the module of the same name for documentation."""

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args, self._variables = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        if not self._task.no_log:
            return {"failed": True, "msg": "Cannot run this step: its result has secrets. Set no_log: true."}
        if HVAC_IMPORT_ERROR is not None:
            return {"problem": missing_required_lib("hvac")}
        options = to_plain(args["options"])
        try:
            if args["step"] == "prepare":
                return self._prepare(options)
            verdict = self._prove({**options, "key_shares": []} if self._task.check_mode else options)
            shares = options["key_shares"] or options.get("escrow", {}).get("key_shares")
            redact = partial(_hide, options=options["store"], secrets=[shares, options["login"].get("secret_id")])
            return {
                **verdict._asdict(),
                "text": redact(verdict.text),
                "remarks": [{**remark, "text": redact(remark["text"])} for remark in verdict.remarks],
                "changed": verdict.is_proven and bool(shares or options.get("pods")),
            }
        finally:
            self.cleanup(force=True)

    def _prove(self, request: Mapping[str, Any]) -> proof.Verdict:
        if request.get("pods"):
            return pod_proof.prove(request, self, os.environ, ask)
        if not request.get("runs_on_host"):
            return proof.prove(request, self, os.environ)
        try:
            kit = read_agent_settings(CurrentKit(self._templar, self._variables).path)
            channel = Channel.open(self._low_level_execute_command, self._variables, request["host"], kit)
            if request["key_shares"]:
                channel.run("equip", {})
            return proof.Verdict(**channel.run("prove_snapshot", request))
        except (CustodesError, AnsibleError) as error:
            return proof.Verdict(f"Not proven: {error}")

    def _prepare(self, options: Mapping[str, Any]) -> dict[str, Any]:
        """Return the plan, or ``problem``. A failed task would hide its message."""
        preparation, given, token = None, {}, None
        reader = RunReader(self._templar, self._variables)
        try:
            given = reader.read_variables(options["nodes"])
            consent = self.open_consent(self._variables)
            if CurrentKit(self._templar, self._variables).is_inside:
                self._require_current_kit(consent)
            run = ask_for_token(reader.read_run(options, given, consent))
            token = run.admin.get("token")
            reader.kit.require_lasting_place()
            with auth.session(Connection.from_options(run.admin), run.admin) as client:
                preparation = Preparation(run, client)
                work = preparation.run()
            add_packages(work.hosts, run)
            work.controller.kit_before.update(reader.kit.fingerprint)
            return {**to_plain(asdict(work)), "problem": ""}
        except (CustodesError, AnsibleError, ValueError) as error:
            done = preparation.done if preparation else []
            message = _hide(str(error), given, [token, preparation.interview.secrets if preparation else []])
            state = f"These steps are done: {'; '.join(done)}." if done else "Nothing was changed."
            return {"changed": bool(done), "problem": f"{message.replace(' Nothing was changed.', '')} {state}"}

    def _require_current_kit(self, consent: Consent) -> None:
        """An old kit would give the agents its old stores and settings."""
        of_kit = read_set(self._variables["hostvars"]["localhost"], ["vault_recovery_store"])
        found = check_kit(self._variables, list(map(dict, read_stores(of_kit.get("vault_recovery_store")))))
        if found.risks:
            consent.require(*found.risks)
        else:
            run_state.report(*found.notes)

    def read_history(self, directory: str) -> History | None:
        """See `proof.Node`."""
        facts = self._call(f"{_PREFIX}vault_protection_host_info", directories=[directory])["host"]
        history: History | None = facts["directories"].get(directory)
        return history

    def fetch(self, path: str, dest: Path, *, as_root: bool) -> None:
        """See `proof.Node`."""
        if as_root:
            with new_file(dest) as file:
                file.write(base64.b64decode(self._call("ansible.builtin.slurp", src=path)["content"]))
            return
        try:
            transfers.fetch(self._connection, self._task.delegate_to, path, str(dest))
        except AnsibleError as error:
            raise ProtectionError(f"Cannot copy {path} from the node: {error}") from error

    def put(self, source: Path, path: str) -> None:
        """See `proof.Node`."""
        owner = self._call("ansible.builtin.stat", path=str(Path(path).parent), follow=True)["stat"]
        content = base64.b64encode(source.read_bytes()).decode()
        self._call(f"{_PREFIX}safe_file", path=path, content=content, mode="0600", uid=owner["uid"], gid=owner["gid"])

    def _call(self, module: str, **options: Any) -> dict[str, Any]:
        try:
            result: dict[str, Any] = self._execute_module(module, options, task_vars=self._variables)
        except AnsibleError as error:
            result = {"failed": True, "msg": str(error)}
        if result.get("failed"):
            raise ProtectionError(f"The module {module} failed on {self._task.delegate_to}: {result.get('msg')}")
        return result


def _hide(message: str, options: Mapping[str, Any], secrets: list[Any]) -> str:
    return hide(message, options, [secrets, list_login_secrets(options.get("vault_protect_vault", {}))])
