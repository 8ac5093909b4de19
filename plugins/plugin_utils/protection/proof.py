# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove a snapshot at the end of protect_vault. The decisions are in module_utils/vault/protection/proving/."""

from __future__ import annotations

import base64
import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.disk.files import new_file
from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import CustodesError, ProtectionError
from ...module_utils.base.hiding.redaction import mask_values
from ...module_utils.vault.catalog.history import History
from ...module_utils.vault.protection.proving import proof
from ...module_utils.vault.sandbox.pod_loan import Loan
from ...module_utils.vault.state.expected_shares import ExpectedShares
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.pods.server import read_pod_server
from ...module_utils.vault_api.pods.statefulset import open_statefulset
from ..ansible_core import Result
from ..door.task import Task
from ..hosts import transfers
from ..inputs.ssh_hosts import allow_ssh
from ..kit.current_kit import CurrentKit
from ..kit.locked_kit import read_agent_settings
from ..sandbox.caller import Caller
from ..terminal.share_questions import run_with_key_shares
from ..values import hide


@on_controller
def prove(task: Task, request: Private[proof.Request]) -> dict[str, Any]:
    """Restore the newest snapshot in a sandbox. The task needs no_log.

    Delegate it to the host that took the snapshot. `request` is the field ``proof`` of the plan.
    """
    allow_ssh(task.variables)
    verdict = _restore(task, {**request, "key_shares": []} if task.check_mode else request)
    shares = request["key_shares"] or request.get("escrow", {}).get("key_shares")
    redact = partial(hide, options=request["store"], secrets=[shares, request["login"].get("secret_id")])
    return {
        **verdict._asdict(),
        "text": redact(verdict.text),
        "remarks": [{**remark, "text": redact(remark["text"])} for remark in verdict.remarks],
        "changed": verdict.is_proven and bool(shares or request.get("pods")),
    }


def _restore(task: Task, request: proof.Request) -> proof.Verdict:
    if request.get("pods"):
        return _restore_like_pod(task, request)
    if not request.get("runs_on_host"):
        return proof.prove(request, _Node(task), os.environ)
    try:
        caller = Caller.to_host(
            task, request["host"], read_agent_settings(CurrentKit(task.templar, task.variables).path)
        )
        if request["key_shares"]:
            caller.require("vault.protection.proving.tasks.equip", {})
        return proof.Verdict(**caller.require("vault.protection.proving.tasks.prove", {"request": request})["verdict"])
    except (CustodesError, AnsibleError) as error:
        return proof.Verdict(f"Not proven: {error}")


def _restore_like_pod(task: Task, request: proof.Request) -> proof.Verdict:
    """Return the verdict with a pod's program and seal in the controller's sandbox, followed by that of the escrow."""
    with ExitStack() as stack:
        try:
            server = read_pod_server(open_statefulset(request["pods"]))
            place = Caller(task).borrow(stack, server, Loan.read(server)).place
        except (CustodesError, OSError) as error:
            return proof.Verdict(f"Not proven: {error}", has_failed=True)
        verdict = proof.prove(request, _Node(task), os.environ, place)
        if request["escrow"]:
            make = partial(proof.make_first_escrow, store=StoreSpec(request["store"]), environ=os.environ, place=place)
            escrow = make_escrow(proof.FirstEscrow(**request["escrow"]), make)
            has_failed = verdict.has_failed or escrow.has_failed
            verdict = verdict._replace(text=f"{verdict.text} {escrow.text}", has_failed=has_failed)
    return proof.Verdict(**mask_values(verdict._asdict(), place.secrets))


def make_escrow(job: proof.FirstEscrow, make: Callable[[proof.FirstEscrow], Result]) -> proof.Verdict:
    """Return the verdict on an escrow snapshot, without any share. Only a sandbox can test recovery key shares."""
    tried: list[str] = []

    def attempt(shares: Sequence[str]) -> Result:
        tried.extend(shares)
        return make(replace(job, key_shares=list(shares)))

    try:
        result = run_with_key_shares(ExpectedShares(job.threshold), attempt, job.key_shares)
    except (CustodesError, AnsibleError, OSError) as error:
        result = {"failed": True, "msg": str(error)}
    if result.get("failed"):
        return proof.Verdict(f"No escrow snapshot was made: {mask_values(result['msg'], tried)}", has_failed=True)
    return proof.Verdict(
        f"Escrow snapshot: {result['name']}. With the recovery key shares, it opens every later snapshot."
    )


class _Node:
    """The host of the task as a `proof.Node`."""

    def __init__(self, task: Task) -> None:
        self._task = task

    def read_history(self, directory: str) -> History | None:
        result = self._run(self._task.call, "vault.protection.tasks.inspect_host", {"directories": [directory]})
        history: History | None = result["host"]["directories"].get(directory)
        return history

    def fetch(self, path: str, dest: Path, *, as_root: bool) -> None:
        if as_root:
            result = self._run(self._task.run_module, "ansible.builtin.slurp", {"src": path})
            with new_file(dest) as file:
                file.write(base64.b64decode(result["content"]))
            return
        try:
            transfers.fetch(self._task.connection, self._task.host, path, str(dest))
        except AnsibleError as error:
            raise ProtectionError(f"Cannot copy {path} from the node: {error}") from error

    def put(self, source: Path, path: str) -> None:
        directory = {"path": str(Path(path).parent), "follow": True}
        owner = self._run(self._task.run_module, "ansible.builtin.stat", directory)["stat"]
        content = base64.b64encode(source.read_bytes()).decode()
        file = {"path": path, "content": content, "mode": "0600", "uid": owner["uid"], "gid": owner["gid"]}
        self._run(self._task.call, "services.safe_files.ensure_file", file)

    def _run(self, run: Callable[[str, Mapping[str, Any]], Result], name: str, options: Mapping[str, Any]) -> Result:
        try:
            result = run(name, options)
        except AnsibleError as error:
            result = {"failed": True, "msg": str(error)}
        if result.get("failed"):
            raise ProtectionError(f"{name} failed on {self._task.host}: {result.get('msg')}")
        return result
