# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reach a node through the SSH connection of its host, if the controller cannot connect to it directly.

TLS is verified as on the direct way. The detour applies neither to a loopback address nor to one that uses a proxy.
"""

from __future__ import annotations

import hashlib
import ipaddress
import socket
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

from ..base.errors import Code, VaultConfigError, VaultError, VaultUnreachableError
from ..net.addresses import format_host_port, resolve_name
from ..net.ssh import Address, ForwardingError, Ssh, SshError, SshTimeoutError
from .route import Detour, get_address

_TUNNEL_ADVICE = "open a tunnel to each node, and set vault_recovery_resolve to {'NODE:8200': '127.0.0.1:PORT'}"
_PROBE_SECONDS = 2.0
_DEFAULT_LOGIN_SECONDS = 10
"""The default of Ansible's option ``timeout``."""
_SILENCE_SECONDS = 60.0
"""For this long, no request waits again for a host that has never answered."""


@dataclass
class Gateway:
    """A host of the inventory.

    Attributes:
        ssh: None if Ansible uses another connection plugin.
        urls: the addresses of its node.
        names: its host names and IP addresses.
        is_inside: whether it also leads to the cluster's other addresses, such as the one that the leader advertises.
            So does each host that has forwarded a connection.
    """

    name: str
    ssh: Ssh | None
    urls: list[str] = field(default_factory=list)
    names: list[str] = field(default_factory=list)
    is_inside: bool = False


class SshDetour(Detour):
    """See `Detour`. The tasks of a run share what they have learned as empty files in `directory`."""

    def __init__(self, gateways: Sequence[Gateway], directory: Path) -> None:
        self._gateways = {gateway.name: gateway for gateway in gateways}
        self._directory = directory
        self._owners: dict[Address | None, Gateway] = {}

    def assign(self, url: str, host: str) -> None:
        if host in self._gateways:
            self._owners[_parse(url)] = self._gateways[host]

    def note_silence(self, url: str, host: str) -> None:
        _remember(self._mark("silent", (host, _parse(url))))

    def has_host(self, host: str) -> bool:
        return self._get_ssh(host) is not None

    def may_be_up(self, host: str, seconds: float) -> bool:
        ssh = self._get_ssh(host)
        if ssh is None:
            return True
        # An operator who has raised the timeout knows that the way to the host is slow.
        return ssh.may_be_up(ssh.timeout if ssh.timeout > _DEFAULT_LOGIN_SECONDS else seconds)

    def resolve(self, host: str, name: str) -> list[str]:
        ssh = self._get_ssh(host)
        with suppress(SshError):
            return ssh.resolve(name) if ssh else []
        return []

    def is_used(self, address: Address) -> bool:
        return self._mark("used", address).exists()

    def prefer_direct(self, urls: Sequence[str]) -> list[str]:
        if len(urls) < 2 or _accepts(urls[0]):
            return list(urls)
        with ThreadPoolExecutor(16) as pool:
            accepts = dict(zip(urls[1:], pool.map(_accepts, urls[1:])))
        return sorted(urls, key=lambda url: not accepts.get(url))

    def connect(self, address: Address, timeout: float, directly: Callable[[], socket.socket]) -> socket.socket:
        gateways = self._find_gateways(address)
        if not gateways or self._mark("direct", address).exists():
            return directly()
        if self.is_used(address):
            return self._tunnel(gateways, address, timeout, OSError("it failed earlier in this run"))
        outcome = self._try_directly(address, directly)
        if not isinstance(outcome, Exception):
            return outcome
        # On another host, this address would lead to another server.
        if any(map(_is_this_machine, resolve_name(address[0]))):
            raise outcome
        failure = outcome if isinstance(outcome, OSError) else outcome.__context__ or outcome
        tunnel = partial(self._tunnel, gateways, address, timeout, failure)
        if isinstance(failure, ConnectionRefusedError):
            return self._bypass_refusal(address, directly, tunnel)
        sock = tunnel()
        _remember(self._mark("used", address))
        return sock

    def _bypass_refusal(
        self, address: Address, directly: Callable[[], socket.socket], tunnel: Callable[[], socket.socket]
    ) -> socket.socket:
        """Use SSH only if the refusal was not that of a server which has started since."""
        try:
            sock = tunnel()
        except VaultConfigError:
            outcome = self._try_directly(address, directly)
            if isinstance(outcome, Exception):
                raise
            return outcome
        outcome = self._try_directly(address, directly)
        if isinstance(outcome, Exception):
            _remember(self._mark("used", address))
            return sock
        sock.close()
        return outcome

    def _try_directly(self, address: Address, directly: Callable[[], socket.socket]) -> socket.socket | Exception:
        try:
            sock = directly()
        except Exception as error:  # noqa: BLE001 - urllib3 wraps each OSError in a type of its own
            return error
        _remember(self._mark("direct", address))
        return sock

    def _find_gateways(self, address: Address) -> list[Gateway]:
        if address in self._owners:
            return [self._owners[address]]
        gateways = self._gateways.values()
        return (
            [one for one in gateways if address in map(_parse, one.urls)]
            or [one for one in gateways if address[0] in map(str.lower, one.names)]
            or [one for one in gateways if one.is_inside or self._mark("inside", one.name).exists()]
        )

    def _tunnel(
        self, gateways: Sequence[Gateway], address: Address, timeout: float, failure: BaseException
    ) -> socket.socket:
        """Return a connection through the first host that gives one. `failure` is that of the direct attempt."""
        errors = []
        for gateway in gateways:
            try:
                sock = self._open(gateway, address)
            except SshError as error:
                errors.append(_explain(gateway, address, failure, error))
            else:
                sock.settimeout(timeout)
                return sock
        raise errors[0]

    def _open(self, gateway: Gateway, address: Address) -> socket.socket:
        if gateway.ssh is None:
            raise SshError("Ansible does not use the connection plugin ssh for that host")
        silence = self._mark("silent", (gateway.name, address))
        if silence.exists() and time.time() - silence.stat().st_mtime < _SILENCE_SECONDS:
            raise SshError("no answer to the last attempt")
        try:
            sock = gateway.ssh.connect(address)
        except SshTimeoutError:
            if not self.is_used(address):
                _remember(silence)
            raise
        _remember(self._mark("inside", gateway.name))
        return sock

    def _get_ssh(self, host: str) -> Ssh | None:
        return self._gateways[host].ssh if host in self._gateways else None

    def _mark(self, kind: str, subject: object) -> Path:
        return self._directory / f"route-{kind}-{hashlib.sha256(repr(subject).encode()).hexdigest()}"


def _remember(mark: Path) -> None:
    # Not through base/: the file is empty, and in the private temporary directory of this run of Ansible.
    mark.touch()


def _explain(gateway: Gateway, address: Address, failure: BaseException, error: SshError) -> VaultError:
    target = format_host_port(*address)
    reason = str(getattr(failure, "strerror", None) or failure).lower()
    tried = f"Cannot connect to {target}. Directly: {reason}. Through SSH to {gateway.name}"
    # This node is not down, and waiting does not help.
    if isinstance(error, ForwardingError):
        return VaultConfigError(
            f"{tried}: the server listens, but sshd does not forward to it. In sshd_config of that host, set "
            f"'AllowTcpForwarding local' and 'DisableForwarding no', and let PermitOpen allow {target}. "
            f"A key with 'restrict' in authorized_keys also needs 'port-forwarding'. Or {_TUNNEL_ADVICE}."
        )
    return VaultUnreachableError(
        f"{tried}: {error}. Check that the host and Vault are running, and that ssh logs in without a question. Or "
        f"{_TUNNEL_ADVICE}."
    ).with_code(Code.NOT_PROCESSED)


def _is_this_machine(ip: str) -> bool:
    parsed = ipaddress.ip_address(ip)
    return parsed.is_loopback or parsed.is_unspecified


def _parse(url: str) -> Address | None:
    with suppress(ValueError):
        return get_address(urlsplit(url))
    return None


def _accepts(url: str) -> bool:
    if address := _parse(url):
        with suppress(OSError, ValueError), socket.create_connection(address, _PROBE_SECONDS):
            return True
    return False
