# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for what a job in a sandbox needs, and call it at its place.

Each function takes the `options` of its namesake in module_utils/vault/sandbox_operations.py, and further ones as
`defaults`. They become its dataclass at that place, so that a task with no_log does not hide the error.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial
from typing import Any

from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.paths import make_directory
from ...module_utils.base.door import signature
from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import ConfigError, CustodesError
from ...module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ...module_utils.report.model import Note
from ...module_utils.vault import sandbox_operations as operations
from ...module_utils.vault.catalog.escrows import locate_escrow
from ...module_utils.vault.catalog.request import LATEST, PREVIOUS, Request
from ...module_utils.vault.catalog.sources import find_namesake, read_request, settle_namesake
from ...module_utils.vault.state.expected_shares import ExpectedShares, find_expected_shares
from ...module_utils.vault.stores.base import MANIFEST_SUFFIX
from ...module_utils.vault.stores.options import is_url
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from .. import run_state
from ..ansible_core import Result
from ..door.in_process import validate_options
from ..door.task import Task
from ..inputs.paths import operator_path
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.stores import find_key, with_key
from ..inputs.variables import read_task_variables
from ..terminal.share_questions import run_with_key_shares
from ..values import hide, list_login_secrets
from .caller import Caller, open_caller, require_equipment

Options = dict[str, Any]
_COMPARISON = "vault.sandbox_operations.compare_with_cluster"
_LOGIN_SPEC = CONNECTION_SPEC | AUTH_SPEC
_DIGEST_KEY_BYTES = 32


@on_controller
def ask_and_compare(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """Return typed ``key_shares`` for the later tasks, and the result of the ``comparison`` that has tested them.

    Without an escrow snapshot, only a node can test recovery key shares. This task needs no_log, which would hide its
    own failure, so `compare_with_cluster` shows the result.
    """
    if not task.definition.no_log:
        raise ConfigError("Cannot prompt: the result would show the key shares. Set no_log: true.")
    given, stores = {**defaults, **options}, [*map(StoreSpec, options["stores"])]
    tried: list[str] = []

    def compare(shares: Sequence[str]) -> Result:
        tried[:] = shares
        return _call_with_cluster(task, _COMPARISON, {**given, "key_shares": list(shares)})

    try:
        expected = find_expected_shares(stores, Request.parse(options["snapshot"]), [*map(locate_escrow, stores)])
        result = run_with_key_shares(expected, compare)
    except CustodesError as error:
        result = {"failed": True, "msg": hide(str(error), given, [tried, list_login_secrets(given)])}
    # Ansible's own objects in these fields cannot be inside of a variable.
    plain = {name: value for name, value in result.items() if name not in ("exception", "warnings", "deprecations")}
    return {"key_shares": tried, "comparison": plain}


@on_controller
def compare_with_cluster(
    task: Task, options: Private[Options], defaults: Private[Options], compared: Options | None = None
) -> Result:
    """Compare the secrets, policies and roles of a snapshot with the live cluster, unless `ask_and_compare` has."""
    return compared or _call_with_cluster(task, _COMPARISON, {**defaults, **options})


@on_controller
def restore_to_cluster(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """Restore the confirmed objects of the last comparison."""
    return _call_with_cluster(task, "vault.sandbox_operations.restore_to_cluster", {**defaults, **options})


@on_controller
def diff_snapshots(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """List the changes between two snapshots. Ask for the key shares if a node needs them."""
    given = {**defaults, **options}
    needs_node = given.get("depth") == "objects"
    with open_caller(task, needs_node=needs_node) as caller:
        given = _resolve(caller, _add_program(caller, given) if needs_node else given)
        if not caller.place.host:
            given = settle_diff(given)
        run = partial(caller.call, "vault.sandbox_operations.diff_snapshots")
        if not needs_node or given.get("key_shares"):
            return run(given)
        stores, request = find_sources(given)[0]
        expected = find_expected_shares(stores, request, [*map(locate_escrow, stores)])
        if given.get("restored_role_id") and not expected.is_shamir:
            return run(given)
        return run_with_key_shares(expected, lambda shares: run({**given, "key_shares": list(shares)}))


@on_controller
def create_escrow(task: Task, options: Private[Options], defaults: Private[Options], key_threshold: int = 0) -> Result:
    """Create an escrow snapshot. Without key shares, ask for `key_threshold` of them. 0 means an unknown number."""
    given = {**defaults, **options}
    given["stores"] = with_key(given["stores"], [find_key(task.templar)])
    with open_caller(task) as chosen, ExitStack() as stack:
        if not task.check_mode:
            require_equipment(chosen)
        caller = chosen.send(stack, [given["snapshot"], given["snapshot"] + MANIFEST_SUFFIX])
        given = _resolve(caller, given if "vault_binary" in given else _add_program(caller, given))
        run = partial(caller.call, "vault.sandbox_operations.create_escrow")
        if given.get("key_shares") or task.check_mode:
            return run(given)
        # Check the sandbox before the key holders type. After any other error, the job still uses the stores that work.
        trial = run(given, check_mode=True)
        if trial.get("error_type") == "RestoredNodeError":
            return trial
        expected = ExpectedShares(key_threshold or None)
        return run_with_key_shares(expected, lambda shares: run({**given, "key_shares": list(shares)}))


def _call_with_cluster(task: Task, job: str, given: Options) -> Result:
    """Of the login, a host that runs the sandbox for the controller gets only the token."""
    given = {**given, "digest_key": run_state.get_secret("secret-digests", _DIGEST_KEY_BYTES)}
    with open_caller(task) as caller, ExitStack() as stack:
        given = _resolve(caller, _add_program(caller, given))
        if not (host := caller.place.host):
            return caller.call(job, given)
        # The playbook writes the page of the comparison there.
        make_directory(given["directory"])
        names = {alias for name, rules in _LOGIN_SPEC.items() for alias in (name, *rules.get("aliases", ()))}
        login = validate_options("the task", _LOGIN_SPEC, {name: given[name] for name in given.keys() & names})
        allow_ssh(task.variables)
        client = stack.enter_context(auth.session(Connection.from_options(login), login))
        Display().display(f"Your token also goes to {host.name}, and stays in its memory.")
        route = {name: getattr(client.connection, name) or "" for name in ("namespace", "tls_server_name", "ca_cert")}
        live = operations.Live(client.connection.url, str(client.token), operations.identify_live(client), **route)
        options = {name: value for name, value in given.items() if name not in names}
        files = [] if host.is_node else [live.ca_cert]
        return caller.send(stack, files).call(job, {**options, "live": signature.dump(live)})


def _add_program(caller: Caller, given: Options) -> Options:
    """Return the options with the variable vault_binary, if the sandbox can use that file."""
    program = read_task_variables(caller.task.templar, caller.task.variables, ["vault_binary"]).get("vault_binary")
    if program and caller.is_here:
        return {**given, "vault_binary": str(program)}
    if program:
        run_state.report(Note("The sandbox is on a host, so it ignores vault_binary, a file of the controller."))
    return given


def _resolve(caller: Caller, given: Options) -> Options:
    """Return the options without paths that are relative to the operator's directory."""
    return dict(operator_path(given, variables=caller.task.variables)) if caller.is_here else given


def find_sources(given: Options) -> Sequence[tuple[Sequence[StoreSpec], Request]]:
    """Return the stores and the request of both snapshots of a diff."""
    stores = [*map(StoreSpec, given["stores"])]
    return operations.find_diff_sources(operations.Diff(stores, given.get("old", PREVIOUS), given.get("new", LATEST)))


def settle_diff(given: Options) -> Options:
    """Make a path absolute, and also a name that only the controller has. The function runs in another directory."""
    settled = dict(given)
    for name in ("old", "new"):
        request = Request.parse(str(given.get(name) or ""))
        if namesake := find_namesake(request.text, controller_path):
            stores = [*map(StoreSpec, given.get("stores") or [])]
            settled[name] = settle_namesake(request, namesake, stores, run_state.report).text
        elif "/" in request.text and not is_url(request.text):
            settled[name] = read_request(request.text, controller_path, has_store=True).text
    return settled
