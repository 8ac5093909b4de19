# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module that needs a sandbox, or its core on the host that _vault_sandbox has chosen.

Ansible may write a module's options to disk. Key shares therefore take a pipe, and with the seal of a pod, the core
runs in this process.
"""

from __future__ import annotations

import os
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.paths import make_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, EscrowError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import is_hidden
from ansible_collections.custodes.security_dr.plugins.module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, load_remark
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import REMARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RISKS, load_risk
from ansible_collections.custodes.security_dr.plugins.module_utils.vault import sandbox_operations as operations
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import locate_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import (
    LATEST,
    PREVIOUS,
    Request,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.sources import (
    find_namesake,
    read_request,
    settle_namesake,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.expected_shares import (
    ExpectedShares,
    find_expected_shares,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import (
    Job,
    compare_snapshots,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.sandbox_jobs import (
    identify_live,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import MANIFEST_SUFFIX
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import is_url
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import (
    drop_repeated,
    find_key_shares,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import is_controller
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.in_process import mask_result, validate_options
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.pipe import PipingAction
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts.uploads import uploaded
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.channel import Channel
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.pod_lender import Lender, explain_obstacle
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.share_questions import run_with_key_shares
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import (
    list_login_secrets,
    read_task_variables,
    to_plain,
)

Options = dict[str, Any]

_MODULES = {
    "vault_secrets_compare": operations.COMPARE_SPEC,
    "vault_secrets_restore": operations.RESTORE_SPEC,
    "vault_snapshot_diff_info": operations.DIFF_SPEC,
    "vault_escrow_snapshot": operations.ESCROW_SPEC,
}
_WITH_LOGIN = ("vault_secrets_compare", "vault_secrets_restore")
SPEC: dict[str, dict[str, Any]] = {
    "module": {"type": "str", "required": True, "choices": list(_MODULES)},
    "options": {"type": "dict", "required": True},
    "defaults": {"type": "dict", "default": {}},
    "key_threshold": {"type": "int", "default": 0},
}


class ActionModule(PipingAction):
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Options:
        """Run the task."""
        super().run(tmp, task_vars)
        args, variables = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1]), task_vars or {}
        module, given = args["module"], {**args["defaults"], **args["options"]}
        host = to_plain(variables.get("__vault_sandbox", {}).get("host"))
        is_default_place = host or is_controller(variables)
        needs_node = module != "vault_snapshot_diff_info" or given.get("depth") == "objects"
        try:
            lender = Lender.find(variables) if is_default_place and needs_node else None
        except (CustodesError, ValueError) as error:
            return {"failed": True, "msg": str(error)}
        is_here = is_default_place and not host
        has_own_program = module == "vault_escrow_snapshot" and "vault_escrow_binary" in variables
        program = read_task_variables(self._templar, variables, ["vault_binary"]).get("vault_binary")
        if program and needs_node and not has_own_program:
            if is_here:
                given["vault_binary"] = program
            else:
                run_state.report(
                    Note("The sandbox is on a host, so it ignores vault_binary, a file of the controller.")
                )
        if is_here:
            given = operator_path(given, variables=variables)
        if module == "vault_snapshot_diff_info" and not host:
            given = settle_diff(given)
        run = partial(self._run_once, module, variables, host, lender, has_own_program or bool(program))
        try:
            if needs_node and (expected := self._expect_shares(module, given, args["key_threshold"])):
                return dict(run_with_key_shares(expected, lambda shares: run({**given, "key_shares": list(shares)})))
            result = run(given)
            if risks := result.get(RISKS):
                # Only a comparison has a risk: the snapshot of another cluster.
                self.open_consent(variables).require(*map(load_risk, risks))
                result = run({**given, "allow_other_cluster": True})
        except CustodesError as error:
            return {"failed": True, "msg": str(error)}
        return result

    def _expect_shares(self, module: str, given: Options, threshold: int) -> ExpectedShares | None:
        """Return None if this task needs no typed shares."""
        if module in _WITH_LOGIN or given.get("key_shares"):
            return None
        if module == "vault_escrow_snapshot":
            return None if self._task.check_mode else ExpectedShares(threshold or None)
        stores, request = operations.find_diff_sources({"old": PREVIOUS, "new": LATEST, **given})[0]
        expected = find_expected_shares(stores, request, [*map(locate_escrow, stores)])
        return expected if expected.is_shamir or not given.get("restored_role_id") else None

    def _run_once(
        self, module: str, variables: Options, host: str, lender: Lender | None, has_program: bool, given: Options
    ) -> Options:
        if not host and not lender:
            piped = self.pipe_options(given)
            return dict(self._execute_module(f"custodes.security_dr.{module}", piped, task_vars=variables))
        allow_ssh(variables)
        secrets = [given.get(name) for name, rules in _MODULES[module].items() if is_hidden(rules)]
        secrets += list_login_secrets(given)
        secrets += lender.loan.secrets if lender else []
        try:
            options = _validate(module, given)
            if lender and module == "vault_escrow_snapshot" and "vault_escrow_seal_type" not in variables:
                options["seal_type"] = lender.loan.seal_type
            if lender and not host:
                result = self._run_here(lender, module, options, has_program=has_program)
            else:
                channel = Channel.open(self._low_level_execute_command, variables, host)
                result = self._run_on(channel, module, options, secrets, lender)
        except CustodesError as error:
            result = {**error.fields, "failed": True, "msg": str(error)}
        except (AnsibleError, OSError) as error:
            result = {"failed": True, "msg": str(error)}
        shown = mask_result(result, given, secrets)
        run_state.report(*map(load_remark, shown.get(REMARKS, [])))
        return shown

    def _run_here(self, lender: Lender, module: str, options: Options, *, has_program: bool) -> Options:
        if module == "vault_escrow_snapshot":
            return self._escrow_here(lender, options, options["vault_binary"] if has_program else "")
        with ExitStack() as stack:
            node = lender.lend(stack, NodeOptions.from_options(options))
            if module == "vault_snapshot_diff_info":
                sources = [([*map(open_store, stores)], name) for stores, name in operations.find_diff_sources(options)]
                return compare_snapshots(sources, node, Selection(options["paths"]), os.environ)
            log_in = partial(auth.session, Connection.from_options(options), options)
            job = replace(Job.from_options(options, log_in, os.environ), node=node)
            if module == "vault_secrets_compare":
                return operations.compare_secrets(job, options)
            return operations.restore_secrets(job, options, check_mode=self._task.check_mode)

    def _escrow_here(self, lender: Lender, options: Options, program: str) -> Options:
        own = {name: options[name] for name in ("seal_options", "seal_credentials")}
        node = NodeOptions(vault_binary=program, **own)
        if not any(own.values()) and (obstacle := lender.loan.find_obstacle(node, os.environ)):
            raise EscrowError(f"Cannot make the escrow snapshot. Nothing was started. {explain_obstacle(obstacle)}")
        with ExitStack() as stack:
            node = lender.lend(stack, node)
            lent = {
                "seal_options": node.seal_options,
                "vault_binary": node.vault_binary or options["vault_binary"],
                "extra_config": options["extra_config"] or node.extra_config + lender.loan.audit_config,
            }
            request = operations.build_escrow_request({**options, **lent})
            environ = os.environ if node.environment is None else {**node.environment, "PATH": os.environ["PATH"]}
            return escrow.run(request, environ, self._task.check_mode)

    def _run_on(
        self, channel: Channel, module: str, options: Options, secrets: list[Any], lender: Lender | None
    ) -> Options:
        """Of the login to the live cluster, the host gets only the token. This adds the token to `secrets`."""
        request = {name: options[name] for name in _MODULES[module]}
        with ExitStack() as stack:
            loan, files = lender.pack(stack) if lender else ({}, {})
            if module in _WITH_LOGIN:
                # The playbook writes the page of the comparison there.
                make_directory(options["directory"])
                client = stack.enter_context(auth.session(Connection.from_options(options), options))
                secrets.append(client.token)
                Display().display(f"Your token also goes to {channel.host.name}, and stays in its memory.")
                request["live"] = _describe_live(client)
                if not channel.host.is_node:
                    files["live_ca"] = client.connection.ca_cert or ""
            elif module == "vault_escrow_snapshot":
                files.update(archive=options["snapshot"], manifest=options["snapshot"] + MANIFEST_SUFFIX)
            present = {name: path for name, path in files.items() if Path(path).is_file()}
            uploads = stack.enter_context(uploaded(self._connection, channel.host.name, present))
            return channel.run(module, {**request, **loan, **uploads, "check_mode": self._task.check_mode})


def settle_diff(given: Options) -> Options:
    """Make a path absolute, and also a name that only the controller has. The module runs in another directory."""
    settled = dict(given)
    for name in ("old", "new"):
        request = Request.parse(str(given.get(name) or ""))
        if namesake := find_namesake(request.text, controller_path):
            settled[name] = settle_namesake(request, namesake, given.get("stores") or [], run_state.report).text
        elif "/" in request.text and not is_url(request.text):
            settled[name] = read_request(request.text, controller_path, has_store=True).text
    return settled


def _validate(module: str, given: Options) -> Options:
    """Return the options as the module would see them. Raises ConfigError."""
    spec = {**CONNECTION_SPEC, **AUTH_SPEC, **_MODULES[module]} if module in _WITH_LOGIN else _MODULES[module]
    options = validate_options(module, spec, given)
    return {**options, "stores": given["stores"], "key_shares": drop_repeated(find_key_shares(options["key_shares"]))}


def _describe_live(client: VaultClient) -> Options:
    route = {name: getattr(client.connection, name) for name in ("url", "tls_server_name", "namespace")}
    return {**route, "token": client.token, "identity": identify_live(client)}
