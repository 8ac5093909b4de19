# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run prove_vault. The checks are in module_utils/vault/proof."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import EMPTY, on_controller
from ...module_utils.base.errors import ConfigError, CustodesError
from ...module_utils.base.hiding.redaction import list_values, mask_values
from ...module_utils.vault.catalog.request import NEWEST
from ...module_utils.vault.catalog.trials.proven import SHARES
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.servers import SavedServers, recall_servers
from ...module_utils.vault.proof import whole_kit
from ...module_utils.vault.proof.bench import Request
from ...module_utils.vault.proof.checks import FAILED
from ...module_utils.vault.proof.controller import check_controller
from ...module_utils.vault.proof.report import build_report
from ...module_utils.vault.proof.run import Record, prove
from ...module_utils.vault.recovery.engine.settings import (
    Settings,
)
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ...module_utils.vault.state.expected_shares import find_expected_shares
from ...module_utils.vault_api.login.key_shares import find_key_shares
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.variables import read_set
from ..kit.fetching import prove_edition
from ..terminal.prompts import ask
from ..terminal.reports import conclude
from ..terminal.share_questions import ask_all_key_shares, correct_key_shares
from ..values import (
    hide,
    list_login_secrets,
)
from .caller import Caller, open_caller, require_equipment
from .restore_input import VARIABLES, ask_seal_secret, read_node, read_recovery

_VARIABLES = (
    *VARIABLES,
    *("vault_proof_token", "vault_proof_directory", "vault_protect_previous_auth"),
)


@on_controller
def prove_kit(task: Task, servers: Mapping[str, Any] = EMPTY) -> Result:
    """Prove the newest snapshot, the recovery kit, the key shares and a new server program.

    Args:
        servers: the result of `vault.proof.tasks.read_server_configuration`, by the name of each node.
    """
    return _prove_kit(task, servers, lambda: None, for_drill=False)


def prove_for_drill(task: Task, on_restore: Callable[[], object]) -> Result:
    """Return the checks for a drill to judge, without a page and a second program. `on_restore` follows the prompts."""
    return _prove_kit(task, EMPTY, on_restore, for_drill=True)


def _prove_kit(task: Task, servers: Mapping[str, Any], on_restore: Callable[[], object], *, for_drill: bool) -> Result:
    variables: dict[str, Any] = {}
    secrets: list[Any] = []
    stack = ExitStack()
    try:
        variables = read_set(task.variables["hostvars"]["localhost"], _VARIABLES)
        if for_drill:
            variables.pop("vault_binary", None)
        recovery, node = read_recovery(variables), _read_node(variables.get("vault_secrets_node", {}))
        if not recovery.store:
            raise ConfigError("Cannot prove a snapshot: run this in a recovery kit, or set vault_store.")
        caller = stack.enter_context(open_caller(task))
        kit, loan = find_kit(task.variables.get("ansible_inventory_sources", ())), caller.place.loan
        saved = recall_servers(kit) if kit and not node.vault_binary else SavedServers()
        require_equipment(caller)
        if not caller.place.host and not (loan and loan.runs_here):
            _require_program(node, saved)
        if not caller.place.host and (not loan or loan.find_obstacle(node, os.environ)):
            node = ask_seal_secret(node)
        shares, may_correct = _get_shares(variables, recovery)
        request = replace(_build_request(variables, servers, recovery, node, shares), servers=saved)
        secrets = [
            caller.place.secrets,
            request.key_shares,
            request.token,
            request.node.seal_credentials,
            list_login_secrets(request.recovery.login),
            *map(list_login_secrets, request.recovery.previous_auth),
        ]
        caller = caller.send(stack, [request.new_program] if "/" in request.new_program else [])
        record: Record = {}

        def find_wrong(entered: Sequence[str]) -> Sequence[int] | None:
            nonlocal request, record
            secrets.append(entered)
            request = replace(request, key_shares=entered)
            record = _prove(caller, request)
            return record["wrong_shares"] if may_correct and _has_refused_shares(record) else None

        on_restore()
        correct_key_shares(shares, find_wrong)
        del record["wrong_shares"]
        if not for_drill:
            record["checks"].append(check_controller(request, record))
        if kit and not for_drill:
            check = whole_kit.check_kit(kit, prove_edition(task.variables, recovery.stores), recovery.stores)
            record["checks"].append({"id": whole_kit.ID, "title": whole_kit.TITLE, **check._asdict()})
        record = mask_values(record, [value for value in list_values(secrets) if len(value) >= 8])
        source = record.pop("source")
        if for_drill:
            return {"proof": record, "source": source}
        report, stem = build_report(record), Path(variables.get("vault_proof_directory") or ".", "vault-proof")
        return conclude(report, record, stem, check_mode=task.check_mode)
    except (CustodesError, AnsibleError, OSError, ValueError) as error:
        return {"failed": True, "msg": hide(str(error), variables, secrets)}
    finally:
        stack.close()


def _prove(caller: Caller, request: Request) -> Record:
    Display().display("Restoring the newest snapshot on isolated nodes.")
    if not caller.place.host:
        return prove(request, os.environ, caller.place, stores_result=not caller.task.check_mode)
    return dict(caller.require("vault.sandbox_operations.prove_recovery", {"request": asdict(request)})["record"])


def _has_refused_shares(record: Record) -> bool:
    return any(check["id"] == SHARES and check["result"] == FAILED for check in record["checks"])


def _get_shares(variables: Mapping[str, Any], recovery: Settings) -> tuple[list[str], bool]:
    """Return the key shares, and whether they are typed ones that only a node can test."""
    if "vault_key_shares" in variables:
        return find_key_shares(variables["vault_key_shares"]), False
    expected = find_expected_shares(recovery.stores, NEWEST, recovery.list_escrow_stores(recovery.stores))
    return ask_all_key_shares(expected), not expected.is_conclusive


def _build_request(
    variables: Mapping[str, Any],
    servers: Mapping[str, Mapping[str, Any]],
    recovery: Settings,
    node: NodeOptions,
    shares: list[str],
) -> Request:
    program, token = str(variables.get("vault_binary", "")), variables.get("vault_proof_token", "")
    if program and not shares and not token:
        token = ask("Without key shares, the comparison needs an administrator's token from before the snapshot", True)
    return Request(
        recovery=recovery,
        node=node,
        key_shares=shares,
        new_program=controller_path(program) if "/" in program else program,
        token=(token or "").strip(),
        configs={name: _get_configuration(result) for name, result in servers.items()},
    )


def _get_configuration(result: Mapping[str, Any]) -> Any:
    return result.get("configuration") or str(result.get("msg", "the run does not include that host."))


def _require_program(node: NodeOptions, saved: SavedServers) -> None:
    """Fail before the key holders type their shares."""
    if node.vault_binary or saved.stored or shutil.which("vault") or shutil.which("bao"):
        return
    raise ConfigError(
        "Cannot prove a snapshot: neither vault nor bao is on PATH. Nothing was started. Copy the program from a node "
        "to a directory on PATH. vault_binary does not replace that program: it names a second one to compare with."
    )


def _read_node(options: Mapping[str, Any]) -> NodeOptions:
    """The proof logs in as a recovery does, so it ignores the node's own login."""
    return replace(read_node(options), key_shares=(), namespace="", restored_role_id="", restored_secret_id="")
