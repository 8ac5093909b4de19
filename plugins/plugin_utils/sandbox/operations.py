# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run an operation that needs a sandbox: on the task's host, or on the host that place.py has chosen.

Ansible may write a module's options to disk. Key shares therefore take a pipe, and with the seal of a pod, the core
runs in this process. Each function takes the `options` of its namesake in module_utils/vault/sandbox_operations.py,
and further ones as `defaults`. They become its dataclass at the place where they are used, so that a value meets
the same rules on each way, and a task with no_log does not hide the error.
"""

from __future__ import annotations

import os
from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, ClassVar, TypeVar

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.paths import make_directory
from ...module_utils.base.door import signature
from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import ConfigError, CustodesError, EscrowError
from ...module_utils.base.hiding.redaction import is_hidden
from ...module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ...module_utils.report.model import Note, load_remark
from ...module_utils.report.outcome import REMARKS
from ...module_utils.report.risks import RISKS, load_risk
from ...module_utils.vault import sandbox_operations as operations
from ...module_utils.vault.catalog.escrows import locate_escrow
from ...module_utils.vault.catalog.request import LATEST, PREVIOUS, Request
from ...module_utils.vault.catalog.sources import find_namesake, read_request, settle_namesake
from ...module_utils.vault.objects.secrets_compare import Selection
from ...module_utils.vault.objects.single_secrets import Job, compare_snapshots
from ...module_utils.vault.proof import escrow
from ...module_utils.vault.protection.proving.sandbox_jobs import identify_live
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ...module_utils.vault.state.expected_shares import ExpectedShares, find_expected_shares
from ...module_utils.vault.stores.base import MANIFEST_SUFFIX
from ...module_utils.vault.stores.options import is_url
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from ...module_utils.vault_api.login.key_shares import drop_repeated, find_key_shares
from .. import run_state
from ..ansible_core import Result, is_controller
from ..door.in_process import mask_result, validate_options
from ..door.task import Task
from ..hosts.uploads import uploaded
from ..inputs.paths import operator_path
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.stores import find_key, with_key
from ..terminal.share_questions import run_with_key_shares
from ..values import (
    hide,
    list_login_secrets,
    read_task_variables,
    to_plain,
)
from .channel import Channel
from .pod_lender import Lender, explain_obstacle

Options = dict[str, Any]


@on_controller
def ask_and_compare(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """Return typed ``key_shares`` for the later tasks, and the result of the ``comparison`` that has tested them.

    Without an escrow snapshot, only a node can test recovery key shares. This task needs no_log, which would hide its
    own failure, so `compare_with_cluster` shows the result.
    """
    if not task.definition.no_log:
        raise ConfigError("Cannot prompt: the result would show the key shares. Set no_log: true.")
    tried: list[str] = []

    def compare(shares: Sequence[str]) -> Result:
        tried[:] = shares
        return _compare(task, {**defaults, **options, "key_shares": list(shares)})

    stores = options["stores"]
    try:
        expected = find_expected_shares(stores, Request.parse(options["snapshot"]), [*map(locate_escrow, stores)])
        result = run_with_key_shares(expected, compare)
    except (CustodesError, AnsibleError) as error:
        result = {"failed": True, "msg": hide(str(error), {**defaults, **options}, tried)}
    # Ansible's own objects in these fields cannot be inside of a variable.
    plain = {name: value for name, value in result.items() if name not in ("exception", "warnings", "deprecations")}
    return {"key_shares": tried, "comparison": plain}


@on_controller
def compare_with_cluster(
    task: Task, options: Private[Options], defaults: Private[Options], compared: Options | None = None
) -> Result:
    """Compare the secrets, policies and roles of a snapshot with the live cluster, unless `ask_and_compare` has."""
    return compared or _compare(task, {**defaults, **options})


def _compare(task: Task, options: Options) -> Result:
    comparison = _Comparison.locate(task)
    given = comparison.resolve(comparison.add_program(options))
    result = comparison.run(given)
    if risks := result.get(RISKS):
        # The only risk is the snapshot of another cluster.
        task.consent.require(*map(load_risk, risks))
        return comparison.run({**given, "allow_other_cluster": True})
    return result


@on_controller
def restore_to_cluster(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """Restore the confirmed objects of the last comparison."""
    restore = _Restore.locate(task)
    given = restore.resolve(restore.add_program({**defaults, **options}))
    return restore.run(given)


@on_controller
def diff_snapshots(task: Task, options: Private[Options], defaults: Private[Options]) -> Result:
    """List the changes between two snapshots. Ask for the key shares if a node needs them."""
    given = {**defaults, **options}
    needs_node = given.get("depth") == "objects"
    diff = _Diff.locate(task, needs_node=needs_node)
    given = diff.resolve(diff.add_program(given) if needs_node else given)
    if not diff.host:
        given = settle_diff(given)
    if not needs_node or given.get("key_shares"):
        return diff.run(given)
    snapshots = operations.Diff(given["stores"], given.get("old", PREVIOUS), given.get("new", LATEST))
    stores, request = operations.find_diff_sources(snapshots)[0]
    expected = find_expected_shares(stores, request, [*map(locate_escrow, stores)])
    if given.get("restored_role_id") and not expected.is_shamir:
        return diff.run(given)
    return diff.ask_and_run(given, expected)


@on_controller
def create_escrow(task: Task, options: Private[Options], defaults: Private[Options], key_threshold: int = 0) -> Result:
    """Create an escrow snapshot. Without key shares, ask for `key_threshold` of them. 0 means an unknown number."""
    operation = _Escrow.locate(task)
    given = {**defaults, **options}
    given["stores"] = with_key(given["stores"], [find_key(task.templar)])
    if "vault_escrow_binary" not in task.variables:
        given = operation.add_program(given)
    given = operation.resolve(given)
    if given.get("key_shares") or task.check_mode:
        return operation.run(given)
    return operation.ask_and_run(given, ExpectedShares(key_threshold or None))


_Self = TypeVar("_Self", bound="_Operation")


@dataclass(frozen=True)
class _Operation(ABC):
    """An operation at the place of its sandbox.

    Attributes:
        host: the host that place.py has chosen, or "".
        lender: the pod that lends its program and its seal.
    """

    FUNCTION: ClassVar[str]
    """The function on the task's host. The last part of its name is also a job of the channel."""
    SPEC: ClassVar[Options]
    LOGIN_SPEC: ClassVar[Options] = {}

    task: Task
    host: str
    lender: Lender | None

    @classmethod
    def locate(cls: type[_Self], task: Task, *, needs_node: bool = True) -> _Self:
        """Find the host and the pod. Raises CustodesError."""
        host = to_plain(task.variables.get("__vault_sandbox", {}).get("host", ""))
        is_default_place = host or is_controller(task.variables)
        try:
            return cls(task, host, Lender.find(task.variables) if is_default_place and needs_node else None)
        except ValueError as error:
            raise ConfigError(str(error)) from error

    @property
    def is_here(self) -> bool:
        """Whether the sandbox is on the controller."""
        return not self.host and is_controller(self.task.variables)

    @property
    def program(self) -> str:
        """The variable vault_binary."""
        variables = read_task_variables(self.task.templar, self.task.variables, ["vault_binary"])
        return str(variables.get("vault_binary") or "")

    def add_program(self, given: Options) -> Options:
        """Return the options with the variable vault_binary, if the sandbox can use that file."""
        if not self.program:
            return given
        if self.is_here:
            return {**given, "vault_binary": self.program}
        run_state.report(Note("The sandbox is on a host, so it ignores vault_binary, a file of the controller."))
        return given

    def resolve(self, given: Options) -> Options:
        """Return the options without paths that are relative to the operator's directory."""
        return dict(operator_path(given, variables=self.task.variables)) if self.is_here else given

    def ask_and_run(self, given: Options, expected: ExpectedShares) -> Result:
        """Ask for key shares, until the node accepts them. Raises CustodesError."""
        return dict(run_with_key_shares(expected, lambda shares: self.run({**given, "key_shares": list(shares)})))

    def run(self, given: Options) -> Result:
        """Return the masked result, also of a failure."""
        if not self.host and not self.lender:
            return self.task.call(self.FUNCTION, given)
        allow_ssh(self.task.variables)
        secrets = [given.get(name) for name, rules in self.SPEC.items() if is_hidden(rules)]
        secrets += list_login_secrets(given)
        secrets += self.lender.loan.secrets if self.lender else []
        try:
            options = self._validate(given)
            if self.lender and not self.host:
                with ExitStack() as stack:
                    result = self._run_here(stack, self.lender, options)
            else:
                result = self._run_on_host(options, secrets)
        except CustodesError as error:
            result = {**error.fields, "failed": True, "msg": str(error)}
        except (AnsibleError, OSError) as error:
            result = {"failed": True, "msg": str(error)}
        shown = mask_result(result, given, secrets)
        run_state.report(*map(load_remark, shown.get(REMARKS, [])))
        return shown

    def _validate(self, given: Options) -> Options:
        """Return the options as FUNCTION would see them. Raises ConfigError."""
        options = validate_options("the task", {**self.LOGIN_SPEC, **self.SPEC}, given)
        shares = drop_repeated(find_key_shares(options["key_shares"]))
        return {**options, "stores": given["stores"], "key_shares": shares}

    @abstractmethod
    def _run_here(self, stack: ExitStack, lender: Lender, options: Options) -> Result:
        """Run the core in this process."""

    def _run_on_host(self, options: Options, secrets: list[Any]) -> Result:
        channel = Channel.open(self.task.run_command, self.task.variables, self.host)
        request = {name: options[name] for name in self.SPEC}
        with ExitStack() as stack:
            loan, programs = self.lender.pack(stack) if self.lender else ({}, {})
            request.update(loan, check_mode=self.task.check_mode)
            request.update(self._lend_login(stack, options, secrets))
            files = {**programs, **self._list_files(channel, options)}
            present = {name: path for name, path in files.items() if Path(path).is_file()}
            uploads = stack.enter_context(uploaded(self.task.connection, self.host, present))
            return channel.run(self.FUNCTION.rpartition(".")[2], {**request, **uploads})

    def _lend_login(self, _stack: ExitStack, _options: Options, _secrets: list[Any], /) -> Options:
        """Return the options with which the host reaches the live cluster."""
        return {}

    def _list_files(self, _channel: Channel, _options: Options, /) -> dict[str, str]:
        """Return the files that the host needs, by the name of their option."""
        return {}


class _WithCluster(_Operation):
    LOGIN_SPEC = CONNECTION_SPEC | AUTH_SPEC

    def _open_job(self, stack: ExitStack, lender: Lender, options: Options) -> Job:
        node = lender.lend(stack, NodeOptions.from_options(options))
        log_in = partial(auth.session, Connection.from_options(options), options)
        return replace(Job.from_options(options, log_in, os.environ), node=node)

    def _lend_login(self, stack: ExitStack, options: Options, secrets: list[Any], /) -> Options:
        """Of the login, the host gets only the token. This adds the token to `secrets`."""
        # The playbook writes the page of the comparison there.
        make_directory(options["directory"])
        client = stack.enter_context(auth.session(Connection.from_options(options), options))
        secrets.append(client.token)
        Display().display(f"Your token also goes to {self.host}, and stays in its memory.")
        return {"live": _describe_live(client)}

    def _list_files(self, channel: Channel, options: Options, /) -> dict[str, str]:
        return {} if channel.host.is_node else {"live_ca": Connection.from_options(options).ca_cert or ""}


class _Comparison(_WithCluster):
    FUNCTION = "vault.sandbox_operations.compare_with_cluster"
    SPEC = signature.read_spec(operations.compare_with_cluster)

    def _run_here(self, stack: ExitStack, lender: Lender, options: Options) -> Result:
        job = self._open_job(stack, lender, options)
        return operations.compare_secrets(job, signature.load(operations.Comparison, options))


class _Restore(_WithCluster):
    FUNCTION = "vault.sandbox_operations.restore_to_cluster"
    SPEC = signature.read_spec(operations.restore_to_cluster)

    def _run_here(self, stack: ExitStack, lender: Lender, options: Options) -> Result:
        job = self._open_job(stack, lender, options)
        return operations.restore_secrets(
            job, signature.load(operations.Restore, options), check_mode=self.task.check_mode
        )


class _Diff(_Operation):
    FUNCTION = "vault.sandbox_operations.diff_snapshots"
    SPEC = signature.read_spec(operations.diff_snapshots)

    def _run_here(self, stack: ExitStack, lender: Lender, options: Options) -> Result:
        node = lender.lend(stack, NodeOptions.from_options(options))
        request = signature.load(operations.Diff, options)
        return compare_snapshots(operations.open_diff_sources(request), node, Selection(request.paths), os.environ)


class _Escrow(_Operation):
    FUNCTION = "vault.sandbox_operations.create_escrow"
    SPEC = signature.read_spec(operations.create_escrow)

    def _validate(self, given: Options) -> Options:
        options = super()._validate(given)
        if self.lender and "vault_escrow_seal_type" not in self.task.variables:
            options["seal_type"] = self.lender.loan.seal_type
        return options

    def _run_here(self, stack: ExitStack, lender: Lender, options: Options) -> Result:
        has_program = "vault_escrow_binary" in self.task.variables or self.program
        own = {name: options[name] for name in ("seal_options", "seal_credentials")}
        node = NodeOptions(vault_binary=options["vault_binary"] if has_program else "", **own)
        if not any(own.values()) and (obstacle := lender.loan.find_obstacle(node, os.environ)):
            raise EscrowError(f"Cannot make the escrow snapshot. Nothing was started. {explain_obstacle(obstacle)}")
        node = lender.lend(stack, node)
        lent = {
            "seal_options": node.seal_options,
            "vault_binary": node.vault_binary or options["vault_binary"],
            "extra_config": options["extra_config"] or node.extra_config + lender.loan.audit_config,
        }
        request = operations.build_escrow_request(signature.load(operations.Escrow, {**options, **lent}))
        environ = os.environ if node.environment is None else {**node.environment, "PATH": os.environ["PATH"]}
        return escrow.run(request, environ, self.task.check_mode)

    def _list_files(self, _channel: Channel, options: Options, /) -> dict[str, str]:
        return {"archive": options["snapshot"], "manifest": options["snapshot"] + MANIFEST_SUFFIX}


def settle_diff(given: Options) -> Options:
    """Make a path absolute, and also a name that only the controller has. The function runs in another directory."""
    settled = dict(given)
    for name in ("old", "new"):
        request = Request.parse(str(given.get(name) or ""))
        if namesake := find_namesake(request.text, controller_path):
            settled[name] = settle_namesake(request, namesake, given.get("stores") or [], run_state.report).text
        elif "/" in request.text and not is_url(request.text):
            settled[name] = read_request(request.text, controller_path, has_store=True).text
    return settled


def _describe_live(client: VaultClient) -> Options:
    route = {name: getattr(client.connection, name) for name in ("url", "tls_server_name", "namespace")}
    return {**route, "token": client.token, "identity": identify_live(client)}
