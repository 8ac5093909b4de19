# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller's steps of rebuild_vault before and after the recovery."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast
from urllib.parse import urlsplit

from ansible import constants
from ansible.errors import AnsibleError

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import new_file, read_regular
from ...module_utils.base.disk.paths import make_directory, remove_tree
from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import ConfigurationError, CustodesError, TlsError
from ...module_utils.base.untrusted import MAX_BYTES
from ...module_utils.report.model import Fix, OpenPoint
from ...module_utils.vault.backup.servers.configuration_risks import find_risks
from ...module_utils.vault.backup.servers.configuration_snapshots import Fetched, SavedHost
from ...module_utils.vault.node.server.program import read_binary
from ...module_utils.vault.recovery.rebuild import conversion
from ...module_utils.vault.recovery.rebuild.certificate_steps import CA_FILE
from ...module_utils.vault.recovery.rebuild.rewrite import match_sources
from ...module_utils.vault_api.login.auth import find_token
from ...module_utils.vault_api.sites.active import get_active_hosts
from .. import run_state
from ..ansible_core import Result, to_plain
from ..door.task import Task
from ..inputs.paths import operator_path
from ..inputs.stores import find_key, stores, with_key
from ..inputs.texts import server_address
from ..inputs.variables import Reader, read_set
from ..terminal.prompts import ask
from .node_certificates import read_operator_certificate

_WORK_DIRECTORY = Path(constants.DEFAULT_LOCAL_TMP, "custodes-rebuild")
"""The decrypted files can contain secrets. Ansible removes this directory, unless it is killed."""
_CERTIFICATE, _KEY, _CA = (f"vault_server_{name}" for name in ("tls_cert", "tls_key", "ca_cert"))
_PAIR = (_CERTIFICATE, _KEY)
_OF_CLUSTER = [f"vault_server_{name}" for name in ("product", "cluster_name", "seal_type")]
_ENVIRONMENT, _TLS_NAME = "vault_server_environment", "vault_server_tls_name"


@dataclass(frozen=True, repr=False)
class Choice:
    """What a configuration snapshot gives to one new host.

    Attributes:
        variables: the saved options of vault_server that the operator has not set, and the paths of the certificates.
        missing: a description of each unset option that names a file of the controller, by its name.
        bring: a line for each thing that the operator must bring.
    """

    source: conversion.Source
    variables: dict[str, Any]
    missing: dict[str, str]
    bring: list[str]


@dataclass(frozen=True, repr=False)
class Plan:
    """The chosen configuration snapshot.

    Attributes:
        variables: those of the recovery that the operator has not set.
        summary: sentences without a secret.
        problem: why the rebuild cannot begin, or "".
    """

    hosts: dict[str, Choice] = field(default_factory=dict)
    variables: dict[str, str] = field(default_factory=dict)
    summary: list[str] = field(default_factory=list)
    problem: str = ""


@on_controller
def choose(task: Task) -> Plan:
    """Fetch the snapshot, stop at its risks, and give each host an old node. The task needs no_log."""
    try:
        return _choose(task, Reader("rebuild_vault", task.templar, task.variables))
    except (CustodesError, AnsibleError, OSError) as error:
        return Plan(problem=str(error))


def _choose(task: Task, reader: Reader) -> Plan:
    names = get_active_hosts(task.variables)
    _remove_leftovers()
    fetched, identity = _fetch(task, reader)
    nodes = {name: host for name, host in fetched["hosts"].items() if host["variables"]}
    clusters = {str([node["variables"].get(name) for name in _OF_CLUSTER]) for node in nodes.values()}
    if not nodes:
        raise _refuse(f"{fetched['name']} has no node of the role vault_server. Set configuration_snapshot to another")
    if len(clusters) > 1 and not set(names) <= nodes.keys():
        raise _refuse(f"the nodes {', '.join(nodes)} are of several clusters. Give each host the name of its node")
    sources = match_sources(nodes, names)
    task.consent.require(*find_risks(fetched, list(dict.fromkeys(sources.values()))))

    hosts = {}
    for host, name in sources.items():
        hosts[host] = _choose_for_host(task, host, nodes[name], f"{fetched['path']}/{name}")
    first = nodes[sources[names[0]]]["variables"]
    variables = {"vault_recovery_age_identity": identity, "vault_product": first["vault_product"]}
    if _CA in first:
        # The commands in the record of the recovery name this file, so it must outlast the unpacked ones.
        kept = _locate_directory(reader) / "saved-ca.pem"
        make_directory(kept.parent)
        with new_file(kept) as file:
            file.write(read_regular(first[_CA], MAX_BYTES))
        variables["vault_recovery_ca_cert"] = str(kept)
    others = f"To use another one, set configuration_snapshot: {', '.join(fetched['names'])}"
    unset = {name: value for name, value in variables.items() if not reader.get(name)}
    return Plan(hosts, unset, [f"{fetched['name']} from {fetched['store']}", *fetched["problems"], others])


def _remove_leftovers() -> None:
    """Remove the decrypted files of killed runs. Ansible names a directory with its PID and 8 random characters."""
    for path in _WORK_DIRECTORY.parents[1].glob(f"ansible-local-*/{_WORK_DIRECTORY.name}"):
        try:
            os.kill(int(path.parent.name.removeprefix("ansible-local-")[:-8]), 0)
        except (ProcessLookupError, PermissionError):
            remove_tree(path)


def _refuse(problem: str) -> ConfigurationError:
    return ConfigurationError(f"Cannot rebuild the cluster: {problem}. No host was changed.")


def _locate_directory(reader: Reader) -> Path:
    return Path(controller_path(reader.get("vault_recovery_directory") or "vault-recovery"))


def _fetch(task: Task, reader: Reader) -> tuple[Fetched, str]:
    """Return the unpacked snapshot, and the private age key."""

    def read(name: str) -> list[dict[str, Any]]:
        return stores(reader.get(name) or [], name, controller=True)

    first = read("vault_recovery_store") or read("vault_store")
    if not first:
        raise _refuse("set vault_store")
    question = "Enter the private age key that decrypts the configuration, or paste its file"
    identity = reader.get("vault_recovery_age_identity") or first[0].get("age_identity") or ask(question, True) or ""
    if not re.search("AGE-SECRET-KEY-1[0-9A-Z]{58}", identity):
        raise _refuse("it needs a complete key that starts with AGE-SECRET-KEY-1. Set vault_recovery_age_identity")
    opened = [{**store, "age_identity": identity} for store in first + read("vault_recovery_other_stores")]
    options = {
        "stores": with_key(opened, [find_key(task.templar)]),
        "name": reader.get("configuration_snapshot") or "latest",
        "dest": str(_WORK_DIRECTORY),
    }
    result = task.run_module("custodes.security_dr.configuration_snapshot_fetch", options)
    if result.get("failed"):
        raise ConfigurationError(result["msg"])
    return cast(Fetched, to_plain(result)), identity


def _choose_for_host(task: Task, host: str, node: SavedHost, directory: str) -> Choice:
    of_host, old = task.variables["hostvars"][host], node["variables"]
    # hostvars lacks the variables of an import_playbook.
    given = {*of_host, *task.variables}
    saved = dict(old)
    name = Path(directory).name
    if name != host:
        saved.pop("vault_server_node_id", None)
    binary = read_set(of_host, ["vault_binary"]).get("vault_binary")
    if binary and "vault_server_install_method" not in given:
        program = read_binary(controller_path(binary))
        saved.update(vault_server_install_method="binary", vault_server_binary_on_host=False)
        saved.update(vault_server_binary=program["path"], vault_server_checksum=f"sha256:{program['sha256']}")
        given.add("vault_server_archive")
    has_own_certificate = of_host.get(_CERTIFICATE) == ""
    url = server_address(of_host.get("vault_api_addr") or "")
    if has_own_certificate or (given.isdisjoint(_PAIR) and not _has_usable_certificate(task, host, url, saved)):
        saved = {option: value for option, value in saved.items() if option not in _PAIR}
    has_certificate = has_own_certificate or _KEY in {*given, *saved}

    lacking = {option: text for option, text in node["bring"].items() if option not in {*given, *saved, *_PAIR}}
    source = conversion.Source(
        name=name,
        directory=f"{directory}/files",
        plugins=[plugin["dest"] for plugin in node["plugins"]],
        seal_key_files=list(filter(os.path.isabs, node["seal_key_files"])),
        needs_environment=_ENVIRONMENT in lacking,
        has_own_certificate=has_own_certificate,
        # Only this address is known to match the certificate.
        url=url if has_certificate else "",
        tls_name=read_set(of_host, [_TLS_NAME]).get(_TLS_NAME, ""),
    )
    bring = [f"{option}: {text}" for option, text in lacking.items()]
    bring += [f"the seal key {path}" for path in source.seal_key_files]
    is_shamir = old.get("vault_server_seal_type") == "shamir"
    bring.append("key shares" if is_shamir else "the KMS, and a login or key shares")
    if not has_certificate:
        bring.append(f"{_KEY}, with {_CERTIFICATE} if the address is new. Without them, a temporary CA signs a new key")
    lacking.pop(_ENVIRONMENT, None)

    variables = {option: value for option, value in saved.items() if option not in given}
    # The role also finds a relative path beside the inventory, and the recovery does not.
    for option, path in read_set(of_host, [*_PAIR, _CA]).items():
        variables[option] = operator_path(path, "files", variables=task.variables)
    return Choice(source, variables, lacking, bring)


def _has_usable_certificate(task: Task, host: str, url: str, saved: Mapping[str, Any]) -> bool:
    """Return whether the snapshot has the key of a certificate that is still valid, and valid for the new host."""
    of_host = read_set(
        task.variables["hostvars"][host],
        ["ansible_host", "vault_recovery_tls_server_name", "vault_recovery_ca_cert", _CA],
    )
    names = [urlsplit(url).hostname] if url else [host, of_host.get("ansible_host")]
    names.append(of_host.get("vault_recovery_tls_server_name"))
    try:
        loader = task.definition.get_loader()
        return bool(read_operator_certificate(loader, {**saved, **of_host}, [str(name) for name in names if name]))
    except TlsError:
        return False


@on_controller
def convert(task: Task, source: conversion.Source, deployment: Private[conversion.Deployment]) -> Result:
    """Return the ``path`` of the host's `Converted`. The role has installed the program."""
    arguments = {"path": deployment.program, "unit_file": deployment.unit_file}
    result = task.call("vault.node.server_tasks.describe_program", arguments)
    if result.get("failed"):
        return result
    path = _WORK_DIRECTORY / f"{task.host}.json"
    conversion.convert(source, deployment, result["program"]).write(path)
    return {"path": str(path)}


@on_controller
def plan_backups(task: Task, urls: Sequence[str]) -> Result:
    """Return the ``variables`` with which protect_vault reaches the recovered nodes, or none. Use no_log."""
    reader = Reader("rebuild_vault", task.templar, task.variables)
    login = reader.get("vault_protect_vault") or {}
    if not (reader.get("vault_kit_password") and (login or find_token({}, os.environ))):
        question = "Token of an administrator, from before the snapshot, to start the backups. Leave it empty to skip"
        login = {"token": (ask(question, True) or "").strip()}
        if not login["token"]:
            run_state.report(OpenPoint("The takeover has started no backups.", Fix("Run protect_vault.")))
            return {"variables": {}}
    # VAULT_ADDR and VAULT_CACERT may still be those of the lost cluster.
    variables: dict[str, Any] = {"vault_protect_vault": {**login, "url": urls[0]}}
    ca_file = _locate_directory(reader) / CA_FILE
    if ca_file.is_file() and ca_file.stat().st_size:
        variables["vault_recovery_ca_cert"] = variables["vault_protect_vault"]["ca_cert"] = str(ca_file)
    return {"variables": variables}
