# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reach a node whose address this host cannot use directly: at another address, through Kubernetes or SSH."""

# ruff: noqa: ARG002 - Detour has the arguments that its subclass needs

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Optional
from urllib.parse import SplitResult, urlsplit

from ..base.errors import KubectlError, VaultConfigError, VaultError, VaultUnreachableError
from ..net.addresses import format_host_port
from .connection import Connection

if TYPE_CHECKING:
    from ..net.kubectl import PortForward

_ADDRESS = r"(\[[0-9a-fA-F:.]+\]|[\w.-]+):([0-9]{1,5})"


class Detour:
    """A second way to the nodes, through their hosts. This class has none: see ssh_detour.py."""

    def connect(self, address: tuple[str, int], timeout: float, directly: Callable[[], socket.socket]) -> socket.socket:
        """Return a connection. Raises the errors of `directly`, ConnectionRefusedError and VaultError."""
        return directly()

    def is_used(self, address: tuple[str, int]) -> bool:
        """Return whether this run has reached the address through a host."""
        return False

    def has_host(self, host: str) -> bool:
        """Return whether a connection can go through this host of the inventory."""
        return False

    def may_be_up(self, host: str, seconds: float) -> bool:
        """Return False if it is known that this host of the inventory gives no answer within that time."""
        return True

    def assign(self, url: str, host: str) -> None:
        """Reach this address through no other host."""

    def note_silence(self, url: str, host: str) -> None:
        """Do not wait for this host on the way to this address, because a login has just failed."""

    def resolve(self, host: str, name: str) -> list[str]:
        """Return the IP addresses that a name has on a host, or []."""
        return []

    def prefer_direct(self, urls: Sequence[str]) -> list[str]:
        """Return the addresses, beginning with one that needs no detour if there is one."""
        return list(urls)


NO_DETOUR = Detour()


class Route:
    """The way to one node.

    Attributes:
        is_direct: False if the connection goes to another address than the URL names. It then uses no proxy.
        detour: the fallback of all direct routes. An action sets it, and each task has a process of its own.

    Raises:
        VaultConfigError: an option is invalid.
    """

    detour = NO_DETOUR

    def __init__(self, connection: Connection) -> None:
        url, resolve, kubernetes = connection.url, connection.resolve, connection.kubernetes
        self._url, self._kubernetes = urlsplit(url), kubernetes
        # The port forward ends at 127.0.0.1 in the pod. The name of the pod is not a good default: the usual
        # certificate has it only as *.vault-internal, and OpenSSL rejects a wildcard before a single label.
        self._tls_server_name = connection.tls_server_name or ("127.0.0.1" if kubernetes else None)
        self._resolve = {_parse_address(name): _parse_address(target) for name, target in (resolve or {}).items()}
        self._address = get_address(self._url)
        self._pod = self._address[0].partition(".")[0]
        self._forward: Optional[PortForward] = None
        self._custom_connect = connection.connect
        self.is_direct = not (kubernetes or connection.connect) and self._address not in self._resolve
        if kubernetes and resolve:
            raise VaultConfigError("Cannot use both resolve and kubernetes to reach the nodes. Remove one of them.")
        if kubernetes and not re.fullmatch(rf"{re.escape(kubernetes['statefulset'])}-\d+", self._pod):
            raise VaultConfigError(
                f"Cannot reach {url} through Kubernetes: its host name does not start with the name of a pod of the "
                f"StatefulSet {kubernetes['statefulset']}. Use an address such as "
                f"https://{kubernetes['statefulset']}-0.{kubernetes['statefulset']}-internal:8200."
            )

    @property
    def destination(self) -> Optional[tuple[str, int]]:
        """The host and the port to connect to. None if kubectl or a function makes the connection."""
        if self._kubernetes or self._custom_connect:
            return None
        return self._resolve.get(self._address, self._address)

    def configure(self, session: Any) -> None:
        """Make a `requests` session use this route."""
        opens_sockets = not self.is_direct or self.detour is not NO_DETOUR
        if not opens_sockets and not self._tls_server_name:
            return
        adapter = session.get_adapter(self._url.geturl())
        if self._tls_server_name and self._url.scheme == "https":
            build = adapter.proxy_manager_for
            adapter.poolmanager.connection_pool_kw["server_hostname"] = self._tls_server_name
            adapter.proxy_manager_for = lambda proxy: build(proxy, server_hostname=self._tls_server_name)
        if opens_sockets:
            pools = adapter.poolmanager.pool_classes_by_scheme
            pool = pools[self._url.scheme]
            # urllib3's own SOCKS support overrides the same method.
            directly = pool.ConnectionCls._new_conn  # noqa: SLF001
            methods = {"_new_conn": lambda it: self._connect(it.timeout, partial(directly, it))}
            connection = type("Connection", (pool.ConnectionCls,), methods)
            routed = type("Pool", (pool,), {"ConnectionCls": connection})
            adapter.poolmanager.pool_classes_by_scheme = {**pools, self._url.scheme: routed}

    def list_nodes(self) -> list[str]:
        """Return the addresses of all nodes that the options make reachable. Raises VaultError."""
        if not self._kubernetes:
            return [f"{self._url.scheme}://{format_host_port(host, port)}" for host, port in self._resolve]
        from .pods.statefulset import make_kubectl, read_statefulset  # noqa: PLC0415 - only pods need it

        try:
            return list(read_statefulset(make_kubectl(self._kubernetes), self._kubernetes["statefulset"]).urls.values())
        except KubectlError as error:
            raise _convert(error) from None

    def explain(self, error: VaultError) -> VaultError:
        """Return kubectl's reason for a lost connection if it has one, otherwise the error."""
        cause = self._forward.read_error() if self._forward and isinstance(error, VaultUnreachableError) else None
        return _convert(cause) if cause else error

    def _connect(self, timeout: float, directly: Callable[[], socket.socket]) -> Any:
        if self.is_direct:
            return self.detour.connect(self._address, timeout, directly)
        if self._custom_connect:
            return self._custom_connect(timeout)
        if not self._kubernetes:
            return socket.create_connection(self._resolve[self._address], timeout)
        from ..net.kubectl import PortForward  # noqa: PLC0415 - only pods need it
        from .pods.statefulset import make_kubectl  # noqa: PLC0415

        try:
            # Each connection has its own kubectl, because a port forward does not survive a restart of the pod.
            self._forward = PortForward(make_kubectl(self._kubernetes), self._pod, self._address[1])
        except KubectlError as error:
            raise _convert(error) from None
        return socket.create_connection(("127.0.0.1", self._forward.port), timeout)


def get_address(url: SplitResult) -> tuple[str, int]:
    """Return the host and the port. Raises ValueError."""
    return url.hostname or "", url.port or (80 if url.scheme == "http" else 443)


def open_socket(address: tuple[str, int], timeout: float) -> socket.socket:
    """Connect to a node without a client, through the detour if necessary. Raises OSError and VaultConfigError."""
    try:
        return Route.detour.connect(address, timeout, partial(socket.create_connection, address, timeout))
    except VaultUnreachableError as error:
        raise OSError(str(error)) from error


def _convert(error: KubectlError) -> VaultError:
    """A node that this user may not reach is not down, and waiting does not help."""
    is_permanent = error.reason in ("Forbidden", "Unauthorized", "Unusable")
    return (VaultConfigError if is_permanent else VaultUnreachableError)(str(error))


def _parse_address(text: object) -> tuple[str, int]:
    match = re.fullmatch(_ADDRESS, str(text))
    if not match or not 0 < int(match[2]) < 65536:
        raise VaultConfigError(
            "The resolve option has a key or a value that is not HOST:PORT. Use a dictionary such as "
            "{'vault-0.vault-internal:8200': '127.0.0.1:18200'}."
        )
    return match[1].strip("[]").lower(), int(match[2])
