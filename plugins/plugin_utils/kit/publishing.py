# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Publish the content of a kit that a run has written: to Vault for protect_vault, and to the stores for the copies."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, FileError, ProtectionError
from ...module_utils.report.model import Fix, OpenPoint
from ...module_utils.vault.backup.kit_upkeep import put_everywhere
from ...module_utils.vault.catalog.kit_content import Revision
from ...module_utils.vault.kit import directory, sealing
from ...module_utils.vault.kit.published import Published
from ...module_utils.vault.kit.stores import list_stores
from ...module_utils.vault.protection.for_kit import in_vault
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.variables import render
from ..values import hide
from . import this_run
from .current_kit import CurrentKit
from .locked_kit import read_edition

Send = Callable[[Mapping[str, Any]], tuple[bool, list[str]]]
"""Has the stores' writer call `put_everywhere` with a request, and returns the result."""


def remember(kit: CurrentKit, password: str, admin: VaultClient) -> None:
    """Write the wrapped key and the small files to Vault, unless it has them. Raises CustodesError."""
    key, name = kit.read_key(password), read_edition(kit.path).revisions[-1]
    entry = in_vault.read(admin)
    if entry and entry.revision == name:
        return
    version = entry.version if entry else 0
    if version != this_run.get("version", version):
        raise ProtectionError("Another run of protect_vault has changed the kit meanwhile. Run this again after it.")
    token = sealing.seal(key, directory.read_content(kit.path, only_small=True))
    wrapped_key = kit.open_cipher(password).encrypt(key)
    entry = in_vault.Entry(sealing.get_generation(key), wrapped_key, name, token, version)
    this_run.keep("version", in_vault.write(admin, entry))


def remember_as(kit: CurrentKit, password: str, login: Mapping[str, Any]) -> None:
    """Call `remember` with the options of a connection and its login. Raises CustodesError."""
    with auth.session(Connection.from_options(login), login) as admin:
        remember(kit, password, admin)


def publish(kit: CurrentKit, password: str, send: Send) -> bool:
    """Return whether the stores have lacked the content. A failure is an open point. Raises CustodesError."""
    key, revision = kit.read_key(password), read_edition(kit.path).revision
    if not (key and revision):
        return False
    stores = list_stores(kit.read(password)["variables"])
    states = [_inspect(store, key, revision) for store in stores]
    request: dict[str, Any] = {"name": revision.name, "replaces": "damaged" in states}
    may_be_stale = not this_run.get("is_read") or this_run.get("problem")
    # Only protect_vault has read Vault, which is the other source of the newest content.
    if may_be_stale and this_run.get("version") is None:
        request["known"] = read_edition(kit.path).revisions
    is_lacking, problems = bool({"missing", "damaged"}.intersection(states)), list[str]()
    if "unknown" in states and not is_lacking:
        is_lacking, problems = send(request)
    if is_lacking:
        problems = send({**request, "token": sealing.seal(key, directory.read_content(kit.path))})[1]
        states = [_inspect(store, key, revision) for store in stores]
    lacking = [store.label for store, state in zip(stores, states) if state in ("missing", "damaged")]
    for problem in problems or [f"{label} does not return it." for label in lacking]:
        text = f"Cannot publish the kit's content, so the copies of the kit stay behind. {problem}"
        fix = Fix("Fix the cause, and run protect_vault again.")
        run_state.report(OpenPoint(hide(text, {"stores": stores}, []), fix))
    # The success of a later host says nothing about the directories of an earlier one.
    this_run.keep("is_accepted", this_run.get("is_accepted", True) and not (problems or lacking))
    this_run.keep("is_published", set(states) == {"intact"})
    return is_lacking


def _inspect(store: StoreSpec, key: str, revision: Revision) -> str:
    """Read the content as a copy would. A directory of this machine need not be that of a node."""
    published = Published([] if store.is_directory else [store], key, with_hidden=False)
    if revision not in published.revisions:
        return "missing" if published.is_read else "unknown"
    try:
        published.read(revision)
    except FileError:
        return "damaged"
    return "intact"


def send_from_controller(stores: Sequence[StoreSpec], otherwise: Send | None = None) -> Send:
    """Return a `Send` that uses the keys of the stores. If one lacks a key or refuses it, `otherwise` is used."""

    def send(request: Mapping[str, Any]) -> tuple[bool, list[str]]:
        if otherwise and not all(store.has_credentials for store in stores):
            return otherwise(request)
        is_lacking, problems = put_everywhere(stores, request)
        return otherwise(request) if otherwise and problems else (is_lacking, problems)

    return send


@on_controller
def publish_from_host(task: Task, agent_name: str) -> Result:
    """Let the host's agent store the content, unless an earlier host has. See playbooks/tasks/save_servers.yml."""

    def send(request: Mapping[str, Any]) -> tuple[bool, list[str]]:
        result = task.call("vault.protection.tasks.put_kit_content", {"name": agent_name, "content": request})
        return bool(result.get("changed")), [result["msg"]] if result.get("failed") else result["problems"]

    if this_run.get("is_published"):
        return {"changed": False}
    plan = render(task.templar, task.variables["__save_servers_plan"])
    try:
        kit = CurrentKit(task.templar, task.variables, plan["kit_directory"])
        return {"changed": publish(kit, plan["kit_password"], send)}
    except (AnsibleError, CustodesError) as error:
        run_state.report(OpenPoint(f"Cannot publish the kit's content. {hide(str(error), plan, [])}"))
        return {"changed": False}
