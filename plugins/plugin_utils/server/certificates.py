# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of install_vault_certificates, which read the playbook's variables. Only `log_in` returns a secret."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from uuid import uuid4

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import new_file
from ...module_utils.base.door.marks import Secret, on_controller
from ...module_utils.base.errors import CustodesError, TlsError, VaultConfigError
from ...module_utils.net.addresses import normalize_address
from ...module_utils.pki import own_pki
from ...module_utils.pki.chain import get_alt_names, matches_host
from ...module_utils.pki.node_certificates import NodeCertificate, check_client_name, list_client_names, read_leaf
from ...module_utils.report.model import OpenPoint
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.servers import read_servers
from ...module_utils.vault.protection.discovery import CLIENT_VARIABLES, get_clients_address
from ...module_utils.vault.recovery.rebuild import certificate_command
from ...module_utils.vault.recovery.restore.new_login import LIFETIME, create_login
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login.generate_root import is_allowed
from ...module_utils.vault_api.login.key_shares import parse_key_shares, use_with_corrections
from ...module_utils.vault_api.login.own_token import find_own_token
from ...module_utils.vault_api.nodes.health import read_health
from ...module_utils.vault_api.nodes.operator import revoke, seal_status
from ...module_utils.vault_api.products import name_product
from ...module_utils.vault_api.route import Route
from .. import run_state
from ..ansible_core import Result, to_plain
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..kit.files import read_kit_hosts
from ..recovery.requests import explain
from ..terminal.prompts import ask
from .node_certificates import read_ca_files, read_operator_certificate, read_trusted

_CHECKED, _ANSWER = "__vault_certificates_checked", "__vault_certificates_answer"
_LOGIN = "__vault_certificates_login"
"""The variables that the playbook registers."""
_ALTERNATIVE = "To install your own files, set vault_server_tls_cert and vault_server_tls_key."
_RUN_AGAIN = "Run the playbook again to finish all nodes."
_LEADER_SECONDS = 30


@on_controller
def log_in(task: Task, key_shares: Secret[Sequence[str]] = ()) -> Result:
    """Create a ``token`` from key shares, if the cluster's PKI must sign and the operator has no token that may.

    The task hides its result, so an error is returned as ``problem``. Check mode creates no token.
    """
    hosts = task.variables["hostvars"]
    has_files = all(hosts[name].get("vault_server_tls_cert") for name in task.variables["groups"]["vault"])
    if has_files or _get(task, certificate_command.VARIABLE):
        return {}
    try:
        pki, client = _read_pki(task), _connect_to_leader(task)
        if (refusal := _try_operator_token(task, client, pki)) is None:
            return {}
        anonymous = VaultClient(client.connection)
        if is_allowed(anonymous) is False:
            raise TlsError(_describe_other_logins(task, client, refusal))
        if task.check_mode:
            return {"needs_key_shares": True}
        return {"changed": True, "token": _create_token(anonymous, key_shares, refusal)}
    except (CustodesError, AnsibleError) as error:
        return {"problem": f"{error} No node was changed."}


@on_controller
def log_out(task: Task) -> Result:
    """Revoke the token of `log_in`."""
    try:
        client = _connect_to_leader(task)
        revoke(VaultClient(client.connection, _get(task, _LOGIN)["token"]))
    except (CustodesError, AnsibleError) as error:
        text = f"Cannot revoke the root token of this run, which is not stored and expires after {LIFETIME}. {error}"
        run_state.report(OpenPoint(text))
        return {}
    return {"changed": True}


def _create_token(client: VaultClient, given: Sequence[str], refusal: own_pki.Refusal) -> str:
    def create(shares: Sequence[str]) -> str:
        if not shares:
            raise TlsError(
                f"Cannot get a certificate. {refusal.reason} Enter enough key shares, or set vault_key_shares or "
                f"vault_recovery_pki_token. {_ALTERNATIVE}"
            )
        return str(create_login(VaultClient(client.connection), shares, None, ["root"], cancel_existing=False)["token"])

    if given:
        return create(parse_key_shares(given))
    purpose = f"{refusal.reason} Key shares can take the place of a token."
    return use_with_corrections(create, partial(ask, is_secret=True), seal_status(client).get("t"), purpose=purpose)


def _describe_other_logins(task: Task, client: VaultClient, refusal: own_pki.Refusal) -> str:
    """The operator's own client rejects the node too, so the command names the CA that the recovery has saved."""
    ca_file = controller_path(_get(task, "vault_recovery_ca_cert") or "") or "CA_FILE"
    login = shlex.join(["vault", "login", f"-address={client.connection.url}", f"-ca-cert={ca_file}", "-method=METHOD"])
    login = name_product(login, read_health(client, use_token=False).product)
    return (
        f"Cannot get a certificate. {refusal.reason} The server also refuses to generate a token from key shares. Log "
        f"in with `{login}`, and run this again. Without any login, see the runbook vault-login-lost.md. "
        f"{_ALTERNATIVE}"
    )


@on_controller
def check(task: Task) -> Result:
    """Get and verify the certificate of a node. The cluster's PKI signs a new one in each run."""
    with _adding_advice("No node was changed."):
        node = _call_node(task)
        names = _list_required_names(task, node)
        given, kit = _read_given_certificate(task, names), find_kit(task.variables["ansible_inventory_sources"])
        is_rehearsal = kit and task.host not in read_kit_hosts(kit)
        if given and not is_rehearsal:
            node_names = [urlsplit(url).hostname or "" for url in (node["url"], *_list_addresses(task))]
            check_client_name(_get_client_address(task), given.chain, [node["chain"]], node_names)
        certificate = given or _sign(task, node, names)
        result = {"url": node["url"], "service": _get(task, "vault_recovery_service"), "names": names}
    if certificate is None:
        Display().display(f"{node['url']}: the playbook can request a certificate for {', '.join(names)}.")
        return result
    covered = ", ".join(get_alt_names(read_leaf(certificate.chain)))
    Display().display(f"{node['url']}: the new certificate is valid for {covered} until {certificate.expires_at}.")
    return {**result, "chain": certificate.chain, "ca": certificate.ca}


@on_controller
def install(task: Task) -> Result:
    """Make the node use the checked certificate."""
    checked = _get(task, _CHECKED)
    if "chain" not in checked:
        # In check mode, the PKI has signed nothing.
        return {"changed": True}
    with _adding_advice(_RUN_AGAIN):
        given = _read_given_certificate(task, checked["names"])
        roots = "".join(node.get("ca", "") for node in _read_checked(task).values())
        result = _call_node(task, chain=checked["chain"], ca=roots, key=given.key if given else None)
    return {"changed": result["changed"]}


@on_controller
def describe_change(task: Task) -> Result:
    """Return the input of playbooks/tasks/take_over.yml, which updates the agents and the kit."""
    checked = _read_checked(task)
    with _adding_advice(_RUN_AGAIN):
        bundle = "".join(read_ca_files(task.variables["hostvars"][host]) for host in checked)
    nodes = {host: {"url": node["url"], "service": node["service"]} for host, node in checked.items()}
    return {"takeover": {"nodes": nodes, "ca_cert": _save(bundle) if bundle else "", "only_follows": True}}


@contextmanager
def _adding_advice(advice: str) -> Iterator[None]:
    try:
        yield
    except (CustodesError, AnsibleError) as error:
        raise TlsError(f"{error} {advice}") from error


def _list_required_names(task: Task, node: Result) -> list[str]:
    """Return the names that the agents and the joining nodes verify."""
    own = str(_get(task, "vault_recovery_tls_server_name") or urlsplit(node["url"]).hostname)
    shared = node["join_name"]
    is_shared = shared and shared != own and matches_host(shared, read_leaf(node["chain"]))
    return [own, shared] if is_shared else [own]


def _read_given_certificate(task: Task, names: list[str]) -> NodeCertificate | None:
    certificate = read_operator_certificate(task.definition.get_loader(), _get_host(task), names)
    if certificate and certificate.names != names:
        raise TlsError(f"Cannot use vault_server_tls_cert: it must be valid for {' and '.join(names)}. Reissue it.")
    return certificate


def _sign(task: Task, node: Result, names: list[str]) -> NodeCertificate | None:
    if command := _get(task, certificate_command.VARIABLE):
        return None if task.check_mode else _sign_by_command(task, str(command), node, names)
    pki, trusted = _read_pki(task), read_trusted(_get_host(task))
    # The node's chain came through SSH. It has the temporary CA, which the kit lacks after a rehearsal.
    client = _connect(task, node["url"], trusted + node["chain"])
    login = _get(task, _LOGIN) or {}
    if login.get("needs_key_shares"):
        return None
    client.token = login.get("token") or _find_operator_token(task, client)
    requests = _create_requests(task, node, names)
    if task.check_mode:
        result: NodeCertificate | own_pki.Refusal | None = own_pki.check_permission(client, pki)
    else:
        result = own_pki.sign_node(client, pki, requests, trusted)
    if isinstance(result, own_pki.Refusal):
        raise TlsError(
            f"Cannot get a certificate for {', '.join(names)}. {result.reason} To use another role, set "
            f"vault_recovery_pki_path to MOUNT/sign/ROLE. {_ALTERNATIVE}"
        )
    return result


def _get_client_address(task: Task) -> str:
    return get_clients_address({name: _get(task, name) for name in CLIENT_VARIABLES})


def _create_requests(task: Task, node: Result, names: list[str]) -> list[str]:
    names = [*names, *list_client_names(_get_client_address(task), [node["chain"]])]
    return list(_call_node(task, names=names, optional_names=get_alt_names(read_leaf(node["chain"])))["requests"])


def _sign_by_command(task: Task, command: str, node: Result, names: list[str]) -> NodeCertificate:
    requests = _create_requests(task, node, names)
    result = certificate_command.sign_by_command(command, task.host, requests, read_trusted(_get_host(task)))
    if isinstance(result, own_pki.Refusal):
        raise TlsError(f"Cannot get a certificate for {', '.join(names)}. {result.reason} {_ALTERNATIVE}")
    return result


def _read_pki(task: Task) -> own_pki.OwnPki:
    kit = find_kit(task.variables["ansible_inventory_sources"])
    saved = read_servers(kit).own_pki if kit else None
    if path := _get(task, "vault_recovery_pki_path"):
        return own_pki.choose_role(str(path), saved)
    if not saved:
        raise TlsError(
            "Cannot get a certificate: no recovery kit in this directory names a PKI mount that issues it. "
            f"{_ALTERNATIVE} To let the cluster sign, set vault_recovery_pki_path to MOUNT/sign/ROLE."
        )
    return saved


def _connect(task: Task, url: str, trusted: str) -> VaultClient:
    options = {name: _get(task, f"vault_recovery_{name}") for name in ("tls_server_name", "resolve")}
    allow_ssh(task.variables)
    Route.detour.assign(url, task.variables["inventory_hostname"])
    return VaultClient(Connection.from_options({**options, "ca_cert": _save(trusted)}, url))


def _connect_to_leader(task: Task) -> VaultClient:
    node, hosts = _call_node(task), task.variables["hostvars"]
    roots = "".join((hosts[name].get(_CHECKED) or {}).get("ca", "") for name in task.variables["groups"]["vault"])
    client = _connect(task, node["url"], read_trusted(_get_host(task)) + roots + node["chain"])
    urls = dict.fromkeys([node["url"], *_list_addresses(task)])
    return client.for_listed_leader(list(urls), _LEADER_SECONDS) if len(urls) > 1 else client


def _list_addresses(task: Task) -> list[str]:
    urls = (task.variables["hostvars"][name].get("vault_api_addr") for name in task.variables["groups"]["vault"])
    return [normalize_address(str(url)) for url in urls if url]


def _find_operator_token(task: Task, client: VaultClient) -> str | None:
    given = _get(task, "vault_recovery_pki_token") or (_get(task, _ANSWER) or {}).get("user_input")
    of_clients = get_clients_address({name: _get(task, name) for name in CLIENT_VARIABLES})
    return find_own_token(given or "", client, [*_list_addresses(task), of_clients], os.environ)


def _try_operator_token(task: Task, client: VaultClient, pki: own_pki.OwnPki) -> own_pki.Refusal | None:
    try:
        client.token = _find_operator_token(task, client)
    except VaultConfigError as error:
        return own_pki.Refusal(str(error))
    return own_pki.check_permission(client, pki) if client.token else own_pki.Refusal("No token is set.")


def _call_node(task: Task, **options: Any) -> Result:
    options["url"] = normalize_address(_get(task, "vault_api_addr") or "")
    options["service"] = _get(task, "vault_recovery_service")
    arguments = {name: value for name, value in options.items() if value}
    result = task.call("vault.node.tls_tasks.manage_certificate", arguments)
    if result.get("failed"):
        raise TlsError(explain(result))
    return result


def _read_checked(task: Task) -> dict[str, Result]:
    hosts = task.variables["hostvars"]
    return {host: to_plain(hosts[host][_CHECKED]) for host in task.variables["groups"]["vault"]}


def _get_host(task: Task) -> Mapping[str, Any]:
    variables: Mapping[str, Any] = task.variables["hostvars"][task.variables["inventory_hostname"]]
    return variables


def _get(task: Task, name: str) -> Any:
    return to_plain(_get_host(task).get(name))


def _save(bundle: str) -> str:
    """Return the path of a new file that Ansible deletes at the end of the run."""
    path = Path(constants.DEFAULT_LOCAL_TMP, f"ca-{uuid4().hex}.pem")
    with new_file(path, sync=False) as file:
        file.write(bundle.encode())
    return str(path)
