# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run recover_vault_secrets without a cluster. The cores run in this process, so no value passes through Ansible."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import ConfigError, CustodesError, RestoredNodeError
from ...module_utils.base.text import escape_result
from ...module_utils.report.model import Note
from ...module_utils.settings.parsers import to_bool
from ...module_utils.vault.catalog.request import LATEST
from ...module_utils.vault.catalog.sources import find_source
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.servers import SavedServers, recall_servers
from ...module_utils.vault.objects.path_lists import split_paths
from ...module_utils.vault.objects.rescue import check_destination, rescue
from ...module_utils.vault.objects.rescue_program import provide_program
from ...module_utils.vault.objects.rescue_state import Opener
from ...module_utils.vault.objects.single_secrets import RECORD
from ...module_utils.vault.recovery.engine.procedure_options import RestoreOptions
from ...module_utils.vault.recovery.engine.settings import Settings
from ...module_utils.vault.recovery.restore.snapshot_choice import describe_downloads
from ...module_utils.vault.sandbox.bubblewrap import find_obstacle
from ...module_utils.vault.sandbox.node import find_program
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ...module_utils.vault.sandbox.workspace import workspace
from ...module_utils.vault.state.download import refuse_forged
from ...module_utils.vault.state.expected_shares import ExpectedShares
from ...module_utils.vault.stores import open_store
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.login import auth
from ...module_utils.vault_api.login.key_shares import parse_key_shares
from .. import run_state
from ..ansible_core import Result, is_controller
from ..door.task import Task
from ..inputs.paths import operator_path
from ..inputs.variables import read_task_variables
from ..terminal.prompts import ask
from ..terminal.share_questions import run_with_key_shares
from ..values import (
    hide,
    list_login_secrets,
)
from . import restore_input

Options = dict[str, Any]
_VARIABLES = (
    *restore_input.VARIABLES,
    *(f"vault_secrets_{name}" for name in ("to", "paths", "snapshot", "since", "vault", "directory")),
    *("vault_recovery_snapshot", "vault_recovery_seal_lost", "vault_recovery_accept_unauthenticated_log"),
)


@on_controller
def write_secrets(task: Task) -> Result:
    """Write secrets from a snapshot to a new file. The ``summary`` has the moment and the paths, but no value."""
    variables: Options = {}
    secrets: list[Any] = []
    try:
        variables = read_task_variables(task.templar, task.variables, _VARIABLES)
        with ExitStack() as stack:
            result = _rescue(task, stack, variables, secrets)
    except (CustodesError, AnsibleError, OSError, ValueError) as error:
        result = {"failed": True, "msg": hide(str(error), variables, secrets)}
    return dict(escape_result(result))


def _rescue(task: Task, stack: ExitStack, variables: Options, secrets: list[Any]) -> Options:
    paths, dest = _read_wish(variables)
    node, settings = _read_node(task.variables, variables), _read_settings(variables)
    work = stack.enter_context(workspace(node.directory))

    def equip(options: NodeOptions) -> NodeOptions:
        _require_sandbox()
        if options.vault_binary:
            return replace(options, vault_binary=find_program(options.vault_binary))
        kit = find_kit(task.variables.get("ansible_inventory_sources", ()))
        saved = recall_servers(kit) if kit else SavedServers()
        program = provide_program(saved, opener.wanted.manifest or {}, settings.stores, work, _note)
        return replace(options, vault_binary=program)

    def add_seal_secret(options: NodeOptions) -> NodeOptions:
        # A further attempt does not ask again.
        nonlocal node
        node = restore_input.ask_seal_secret(node)
        secrets.append(node.seal_credentials)
        return replace(options, seal_credentials=node.seal_credentials)

    # Only the open state shows whether a comma separates two paths or belongs to a name.
    readings = [*paths, *split_paths(paths)]
    downloads = describe_downloads(settings, [*map(open_store, settings.stores)], work / "state")
    opener = Opener(
        stack,
        replace(downloads, note=_note),
        stores=settings.stores,
        escrow_stores=settings.list_escrow_stores(settings.stores),
        request=settings.request,
        patterns=readings,
        is_seal_lost=bool(settings.restore.seal_lost),
        equip=equip,
        add_seal_secret=add_seal_secret,
        say=Display().display,
        report=run_state.report,
    )
    refuse_forged(opener.wanted)
    directory = controller_path(variables.get("vault_secrets_directory") or "~/vault-secrets-recovery")

    def attempt(shares: Sequence[str]) -> Result:
        options = replace(node, key_shares=shares)
        login = _ask_login(options, variables)
        secrets.extend([shares, node.seal_credentials, node.restored_secret_id, *list_login_secrets(login)])
        source = opener.open(options, login, os.environ)
        return rescue(source, paths, dest, Path(directory, RECORD), check_mode=task.check_mode)

    if node.key_shares:
        return attempt(node.key_shares)
    return run_with_key_shares(ExpectedShares.find(opener.wanted.to_dict(), opener.escrow_stores), attempt)


def _note(text: str) -> None:
    run_state.report(Note(text))


def _read_wish(variables: Options) -> tuple[list[str], Path]:
    paths, file = variables.get("vault_secrets_paths"), variables.get("vault_secrets_to")
    if not paths or not file:
        raise ConfigError(
            "Cannot read a secret: set vault_secrets_paths, such as secret/app/db, and vault_secrets_to, such as "
            "rescued.json. Nothing was started."
        )
    dest = Path(controller_path(str(file)))
    check_destination(dest)
    return [str(path).lstrip("/") for path in (paths if isinstance(paths, list) else [paths])], dest


def _read_node(task_vars: Options, variables: Options) -> NodeOptions:
    if not is_controller(task_vars):
        raise ConfigError("vault_secrets_to works only on the controller. Add -e vault_secrets_host=localhost.")
    options = dict(variables.get("vault_secrets_node", {}))
    options["vault_binary"] = variables.get("vault_binary") or options.get("vault_binary")
    options["key_shares"] = parse_key_shares(options.get("key_shares") or variables.get("vault_key_shares"))
    namespace = variables.get("vault_secrets_vault", {}).get("namespace") or read_option(os.environ, "namespace")
    return restore_input.read_node({"namespace": namespace, **operator_path(options, variables=task_vars)})


def _require_sandbox() -> None:
    if obstacle := find_obstacle():
        raise RestoredNodeError(
            f"This machine cannot isolate a node, because {obstacle}. Nothing was started. Run this as root on any "
            "Linux machine with the package bubblewrap."
        )


def _read_settings(variables: Options) -> Settings:
    settings = restore_input.read_recovery(variables)
    requests = map(variables.get, ("vault_secrets_snapshot", "vault_secrets_since", "vault_recovery_snapshot"))
    known = settings.stores if settings.store else []
    # A file becomes a store, and is therefore copied. The node deletes the file that it has restored.
    text = str(next(filter(None, requests), LATEST))
    stores, snapshot = find_source(text, "vault_secrets_snapshot", known, controller_path, run_state.report)
    if not stores:
        raise ConfigError("Cannot read a secret: run this in a recovery kit, or set vault_store. Nothing was started.")
    return replace(
        settings,
        store=stores[0],
        other_stores=stores[1:],
        snapshot=snapshot,
        procedure=RestoreOptions(seal_lost=to_bool(variables.get("vault_recovery_seal_lost", False))),
        accept_unauthenticated_log=to_bool(variables.get("vault_recovery_accept_unauthenticated_log", False)),
    )


def _ask_login(node: NodeOptions, variables: Options) -> Options:
    """Return the login that replaces the key shares."""
    login: Options = variables.get("vault_secrets_vault", {})
    if node.key_shares or node.restored_role_id or any(list_login_secrets(login)):
        return login
    login = auth.with_token(login, ask("Without key shares, enter a token from before the snapshot", True))
    if not auth.find_token(login, os.environ):
        raise ConfigError("Cannot read a secret without key shares or a login. Enter them, or set vault_key_shares.")
    return login
