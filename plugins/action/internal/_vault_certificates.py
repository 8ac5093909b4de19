# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of install_vault_certificates. No result has a secret."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from uuid import uuid4

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import new_file
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import own_pki
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import get_alt_names, matches_host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.node_certificates import (
    NodeCertificate,
    read_leaf,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import find_token
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import Route
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.requests import explain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.server.node_certificates import (
    read_ca_files,
    read_operator_certificate,
    read_trusted,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain

Result = dict[str, Any]

SPEC: dict[str, dict[str, Any]] = {"step": {"type": "str", "required": True, "choices": ["check", "install", "follow"]}}
_CHECKED, _ANSWER = "__vault_certificates_checked", "__vault_certificates_answer"
"""The variables that the playbook registers."""
_ALTERNATIVE = "To install your own files, set vault_server_tls_cert and vault_server_tls_key."


class ActionModule(Action):
    """See the module of the same name for documentation."""

    _variables: dict[str, Any]
    _host: Mapping[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        step = self.validate_argument_spec(argument_spec=SPEC)[1]["step"]
        self._variables = task_vars or {}
        self._host = self._variables["hostvars"][self._variables["inventory_hostname"]]
        steps = {"check": self._check, "install": self._install, "follow": self._follow}
        try:
            return steps[step]()
        except (CustodesError, AnsibleError) as error:
            state = "No node was changed." if step == "check" else "Run the playbook again to finish all nodes."
            return {"failed": True, "msg": f"{error} {state}"}
        finally:
            self.cleanup(force=True)

    def _check(self) -> Result:
        node = self._call_node()
        names = self._list_required_names(node)
        certificate = self._read_operator_certificate(names) or self._sign(node, names)
        result = {"url": node["url"], "service": self._get("vault_recovery_service"), "names": names}
        if certificate is None:
            Display().display(f"{node['url']}: the token may request a certificate for {', '.join(names)}.")
            return result
        covered = ", ".join(get_alt_names(read_leaf(certificate.chain)))
        Display().display(f"{node['url']}: the new certificate is valid for {covered} until {certificate.expires_at}.")
        return {**result, "chain": certificate.chain, "ca": certificate.ca}

    def _install(self) -> Result:
        checked = self._get(_CHECKED)
        if "chain" not in checked:
            # In check mode, the PKI has signed nothing.
            return {"changed": True}
        given = self._read_operator_certificate(checked["names"])
        roots = "".join(node.get("ca", "") for node in self._read_checked().values())
        result = self._call_node(chain=checked["chain"], ca=roots, key=given.key if given else None)
        return {"changed": result["changed"]}

    def _follow(self) -> Result:
        checked = self._read_checked()
        bundle = "".join(read_ca_files(self._variables["hostvars"][host]) for host in checked)
        nodes = {host: {"url": node["url"], "service": node["service"]} for host, node in checked.items()}
        return {"takeover": {"nodes": nodes, "ca_cert": _save(bundle) if bundle else "", "only_follows": True}}

    def _list_required_names(self, node: Result) -> list[str]:
        """Return the names that the agents and the joining nodes verify."""
        own = str(self._get("vault_recovery_tls_server_name") or urlsplit(node["url"]).hostname)
        shared = node["join_name"]
        is_shared = shared and shared != own and matches_host(shared, read_leaf(node["chain"]))
        return [own, shared] if is_shared else [own]

    def _read_operator_certificate(self, names: list[str]) -> NodeCertificate | None:
        certificate = read_operator_certificate(self._task.get_loader(), self._host, names)
        if certificate and certificate.names != names:
            raise TlsError(f"Cannot use vault_server_tls_cert: it must be valid for {' and '.join(names)}. Reissue it.")
        return certificate

    def _sign(self, node: Result, names: list[str]) -> NodeCertificate | None:
        pki, trusted = self._read_pki(), read_trusted(self._host)
        # The node's chain came through SSH. It has the temporary CA, which the kit lacks after a rehearsal.
        client = self._connect(node["url"], trusted + node["chain"])
        requests = self._call_node(names=names, optional_names=get_alt_names(read_leaf(node["chain"])))["requests"]
        if self._task.check_mode:
            result: NodeCertificate | own_pki.Refusal | None = own_pki.check_permission(client, pki)
        else:
            result = own_pki.sign_node(client, pki, requests, trusted)
        if isinstance(result, own_pki.Refusal):
            raise TlsError(
                f"Cannot get a certificate for {', '.join(names)}. {result.reason} To use another role, set "
                f"vault_recovery_pki_path to MOUNT/sign/ROLE. {_ALTERNATIVE}"
            )
        return result

    def _read_pki(self) -> own_pki.OwnPki:
        kit = find_kit(self._variables["ansible_inventory_sources"])
        saved = read_servers(kit).own_pki if kit else None
        if path := self._get("vault_recovery_pki_path"):
            return own_pki.choose_role(str(path), saved)
        if not saved:
            raise TlsError(
                "Cannot get a certificate: no recovery kit in this directory names a PKI mount that issues it. "
                f"{_ALTERNATIVE} To let the cluster sign, set vault_recovery_pki_path to MOUNT/sign/ROLE."
            )
        return saved

    def _connect(self, url: str, trusted: str) -> VaultClient:
        options = {name: self._get(f"vault_recovery_{name}") for name in ("tls_server_name", "resolve")}
        allow_ssh(self._variables)
        Route.detour.assign(url, self._variables["inventory_hostname"])
        client = VaultClient(Connection.from_options({**options, "ca_cert": _save(trusted)}, url))
        given = self._get("vault_recovery_pki_token") or (self._get(_ANSWER) or {}).get("user_input")
        client.token = find_token({"token": given or None}, os.environ, client)
        if not client.token:
            raise TlsError(f"Cannot get a certificate without a token. Set vault_recovery_pki_token. {_ALTERNATIVE}")
        return client

    def _call_node(self, **options: Any) -> Result:
        options["url"] = normalize_address(self._get("vault_api_addr") or "")
        options["service"] = self._get("vault_recovery_service")
        arguments = {name: value for name, value in options.items() if value}
        result = self._execute_module("custodes.security_dr._vault_tls", arguments, task_vars=self._variables)
        if result.get("failed"):
            raise TlsError(explain(result))
        return dict(result)

    def _read_checked(self) -> dict[str, Result]:
        hosts = self._variables["hostvars"]
        return {host: to_plain(hosts[host][_CHECKED]) for host in self._variables["groups"]["vault"]}

    def _get(self, name: str) -> Any:
        return to_plain(self._host.get(name))


def _save(bundle: str) -> str:
    """Return the path of a new file that Ansible deletes at the end of the run."""
    path = Path(constants.DEFAULT_LOCAL_TMP, f"ca-{uuid4().hex}.pem")
    with new_file(path, sync=False) as file:
        file.write(bundle.encode())
    return str(path)
