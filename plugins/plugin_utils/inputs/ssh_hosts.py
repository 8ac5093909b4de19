# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read how Ansible logs in to the hosts, so that the recovery kit and the requests to Vault can do the same."""

from __future__ import annotations

import hashlib
import os
import re
import shlex
import socket
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from ansible import constants, context
from ansible.errors import AnsibleError
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar

from ...module_utils.net.addresses import normalize_address
from ...module_utils.net.ssh import Address, ForwardingError, Ssh, SshError
from ...module_utils.vault.kit.content import SSH_VARIABLES
from ...module_utils.vault_api.route import NO_DETOUR, Route
from ...module_utils.vault_api.sites.record import GROUPS
from ...module_utils.vault_api.ssh_detour import Gateway, SshDetour
from ..ansible_core import evaluate
from ..protection.agent_results import Registered
from ..values import to_plain
from .variables import read_set

_OPTIONS = (*SSH_VARIABLES, "host", "control_path", "control_path_dir")
_VARIABLES = {
    *SSH_VARIABLES.values(),
    *(prefix + option for prefix in ("ansible_", "ansible_ssh_") for option in _OPTIONS),
    *("ansible_ssh_user", "inventory_hostname"),
}
"""The variables that may set these options. Others are not rendered, because they may be undefined or secret."""
_LOOKUP = f"q('config', *{_OPTIONS}, plugin_type='connection', plugin_name='ssh', show_origin=true)"
_SSH_PLUGINS = ("ssh", "smart")


def allow_ssh(
    task_vars: Mapping[str, Any] | None, hosts: Iterable[str] | None = None, *, to_any_address: bool = False
) -> None:
    """Let the Vault clients of this task fall back to SSH. By default, the hosts are those of both sites.

    A playbook that does not inspect the hosts cannot tell whose an address is, so it needs `to_any_address`.
    """
    variables = task_vars or {}
    if hosts is None:
        hosts = [name for group in GROUPS.values() for name in variables.get("groups", {}).get(group, ())]
    gateways = []
    for name in hosts:
        # A direct route must work even so. The tasks on that host report its invalid variables.
        with suppress(AnsibleError, OSError, ValueError, KeyError):
            host = variables["hostvars"][name]
            if _get_plugin(host) != "local":
                gateways.append(_read_gateway(name, host, is_inside=to_any_address))
    Route.detour = SshDetour(gateways, Path(constants.DEFAULT_LOCAL_TMP)) if gateways else NO_DETOUR


def route_to_listener(host: Mapping[str, Any], address: Address, timeout: float) -> Callable[[], socket.socket]:
    """Return a function that connects to a listener of a host, and to no other machine. It raises OSError.

    `address` is the one that the host itself uses.
    """
    if _get_plugin(host) == "local":
        return partial(socket.create_connection, address, timeout)
    options = _read_options(host)[0]
    ssh = _build_ssh(options) if _get_plugin(host) in _SSH_PLUGINS else None

    def connect() -> socket.socket:
        # Only a host that the controller reaches by itself can be tried without SSH.
        has_jump_host = ssh and re.search(r"(?i)proxy|(^| )-[JF]", " ".join(ssh.options))
        try:
            return ssh.connect(address) if ssh else socket.create_connection((options["host"], address[1]), timeout)
        except SshError as error:
            if has_jump_host or not isinstance(error, ForwardingError):
                raise OSError(str(error)) from error
        return socket.create_connection((options["host"], address[1]), timeout)

    return connect


def read_outside_options(host: Mapping[str, Any]) -> dict[str, Any]:
    """Return the connection options from ansible.cfg, the environment and the command line, as variables."""
    values, outside = _read_options(host)
    variables = {variable: values[option] for option, variable in SSH_VARIABLES.items() if option in outside}
    if _get_plugin(host) not in _SSH_PLUGINS:
        variables = {name: value for name, value in variables.items() if not name.startswith("ansible_ssh_")}
    if _get_plugin({}) not in _SSH_PLUGINS:
        variables["ansible_connection"] = context.CLIARGS["connection"]
    return variables


def _get_plugin(host: Mapping[str, Any]) -> str:
    return str(host.get("ansible_connection") or context.CLIARGS.get("connection") or "ssh").rpartition(".")[2]


def _read_options(host: Mapping[str, Any]) -> tuple[dict[str, Any], set[str]]:
    """Return the options of the connection plugin ssh, and the names of those that are set, but not by a variable."""
    templar = Templar(loader=DataLoader(), variables=read_set(host, _VARIABLES))
    values, outside = {}, set()
    for option, (value, origin) in zip(_OPTIONS, evaluate(templar, _LOOKUP)):
        values[option] = value
        if str(origin).startswith("var:"):
            continue
        if argument := context.CLIARGS.get(option):
            values[option] = to_plain(argument)
        if argument or (origin != "default" and value is not None):
            outside.add(option)
    return values, outside


def _read_gateway(name: str, host: Mapping[str, Any], *, is_inside: bool) -> Gateway:
    options = _read_options(host)[0]
    gateway = Gateway(
        str(name), _build_ssh(options) if _get_plugin(host) in _SSH_PLUGINS else None, is_inside=is_inside
    )
    gateway.names = [str(name), str(options["host"])]
    urls = [host.get("vault_api_addr")]
    if facts := (host.get(Registered.INSPECTION.value) or {}).get("host"):
        urls.append(facts["server"].get("api_addr"))
        gateway.names += to_plain([facts["hostname"], *facts["addresses"]])
        gateway.is_inside = True
    gateway.urls = [normalize_address(str(url)) for url in urls if url]
    return gateway


def _build_ssh(options: Mapping[str, Any]) -> Ssh:
    """The arguments have the same order as Ansible's, because the first value of an option counts."""
    arguments = shlex.split(options["ssh_args"] or "")
    if not options["host_key_checking"]:
        arguments += ["-o", "StrictHostKeyChecking=no"]
    if options["port"]:
        arguments += ["-o", f"Port={options['port']}"]
    if options["private_key_file"]:
        arguments += ["-o", f'IdentityFile="{options["private_key_file"]}"']
    if options["remote_user"]:
        arguments += ["-o", f'User="{options["remote_user"]}"']
    arguments += shlex.split(options["ssh_common_args"] or "")
    arguments += shlex.split(options["ssh_extra_args"] or "")
    text = " ".join(arguments).lower()
    if "controlpersist" in text and "controlpath" not in text:
        arguments += ["-o", f'ControlPath="{_prepare_control_path(options)}"']
    return Ssh(options["ssh_executable"], arguments, str(options["host"]), options["timeout"])


def _prepare_control_path(options: Mapping[str, Any]) -> str:
    """Return the socket of Ansible's own connection, which saves a login. With another name, ssh would log in."""
    directory = Path(os.path.expandvars(options["control_path_dir"])).expanduser().resolve()
    # Not through base/: Ansible creates the same directory in this way.
    directory.mkdir(0o700, parents=True, exist_ok=True)
    if options["control_path"]:
        return str(options["control_path"] % {"directory": directory})
    login = f"{options['host']}-{options['port']}-{options['remote_user']}"
    return str(directory / hashlib.sha1(login.encode(), usedforsecurity=False).hexdigest()[:10])
