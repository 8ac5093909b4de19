# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of the connection to one Vault node."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Optional, Union
from urllib.parse import urlsplit

from ..base.durations import parse_duration
from ..base.errors import VaultConfigError
from ..formats.pem import has_private_key
from ..net.addresses import normalize_address, normalize_server_name
from ..net.tls import find_system_trust_store, prepare_ca_file
from .environment import CLIENT_PAIR, list_further_trust, read_option


def _is_denied(path: str) -> bool:
    try:
        return not stat.S_ISDIR(os.stat(path).st_mode) and not os.access(path, os.R_OK)
    except (OSError, ValueError) as error:
        return isinstance(error, PermissionError)


def _find_address_problem(url: str) -> Optional[str]:
    if not url:
        return "it is empty"
    if url.startswith("unix://"):
        return "a Unix socket is not supported"
    if not url.lower().startswith(("https://", "http://")):
        return "it has no https:// or http://"
    authority = url.split("/")[2]
    if " " in authority or not authority.isprintable():
        return "it has a space or an invisible character"
    with suppress(ValueError):
        parts = urlsplit(url)
        if parts.hostname and parts.port != 0:
            return None
    return "it has no valid host and port"


@dataclass(frozen=True)
class Connection:
    """Connection options of one Vault node.

    Attributes:
        url: scheme, host and port, such as ``https://vault-1:8200``.
        ca_cert: PEM file or directory with CA certificates to verify the server. None uses the system trust store.
        validate_certs: False only if the operator has explicitly disabled certificate validation.
        namespace: Vault Enterprise or OpenBao namespace.
        timeout: read timeout in seconds.
        connect_timeout: connection timeout in seconds.
        retries: number of retries of a request that is safe to repeat.
        proxies: proxies in the format of `requests`. None uses the proxy environment variables.
        client_cert: certificate and key file, for the cert auth method or a listener that requires them.
        tls_server_name: name that the certificate must have, instead of the host of the URL.
        resolve: ``HOST:PORT`` to connect to, by the ``HOST:PORT`` of a URL.
        kubernetes: ``namespace``, ``statefulset``, ``kubeconfig`` and ``context`` of the pods to connect to.
        connect: function that takes a timeout and returns a connected socket, for a node in a network namespace.
        waits_for_quota: repeat a rate-limited request even without `retries`.
    """

    url: str
    ca_cert: Optional[str] = None
    validate_certs: bool = True
    namespace: Optional[str] = None
    timeout: float = 30.0
    connect_timeout: float = 5.0
    retries: int = 2
    proxies: Optional[Mapping[str, str]] = field(default=None, repr=False)
    client_cert: Optional[tuple[str, str]] = None
    tls_server_name: Optional[str] = None
    resolve: Optional[Mapping[str, str]] = None
    kubernetes: Optional[Mapping[str, Any]] = None
    connect: Optional[Callable[[float], Any]] = None
    waits_for_quota: bool = False

    def __post_init__(self) -> None:
        object.__setattr__(self, "url", normalize_address(self.url))
        object.__setattr__(self, "tls_server_name", normalize_server_name(self.tls_server_name or "") or None)
        if problem := _find_address_problem(self.url):
            # Omit the text before an @ and after a ? from the message, because it may be a password or a token.
            shown = self.url.rpartition("@")[2].partition("?")[0]
            raise VaultConfigError(
                f"'{shown}' is not the address of a Vault server: {problem}. Set the url option (or VAULT_ADDR, or "
                "for a host of the inventory, vault_api_addr) to https://HOST:PORT."
            )
        parts = urlsplit(self.url)
        if parts.username or parts.password or parts.query or parts.fragment:
            raise VaultConfigError(
                "The url option must be https://HOST:PORT without a user name, password or query string. Pass "
                "credentials in the auth method's options."
            )
        if self.ca_cert and _is_denied(self.ca_cert):
            raise VaultConfigError(
                f"Cannot read the CA bundle {self.ca_cert}: Permission denied for the user ID {os.getuid()}. Check the "
                "owner and the mode of the file and its parent directories."
            )
        if self.ca_cert and not os.path.exists(self.ca_cert):
            raise VaultConfigError(
                f"The CA bundle {self.ca_cert} does not exist on this host. Set ca_cert (or VAULT_CACERT) to the PEM "
                "file of the CA that issued Vault's certificate. If you use a recovery kit, run the command in its "
                "directory."
            )
        for path in self.client_cert or ():
            if has_private_key(str(path)):
                raise VaultConfigError("Cannot read the client certificate. Set the path of the key, not its content.")
            if not os.access(path, os.R_OK):
                raise VaultConfigError(
                    f"Cannot read the client certificate file {path}. Check its path, owner and mode."
                )

    @classmethod
    def from_options(cls, options: Mapping[str, Any], url: Optional[str] = None) -> Connection:
        """Build a connection from module options. `url` overrides the option of the same name.

        Options that are missing or None have their defaults. Raises VaultConfigError.
        """
        names = ("ca_cert", "validate_certs", "namespace", "timeout", "connect_timeout", "retries", "proxies")
        overrides = {name: options[name] for name in names if options.get(name) is not None}
        for name in overrides.keys() & {"timeout", "connect_timeout"}:
            try:
                overrides[name] = parse_duration(overrides[name])
            except ValueError as error:
                raise VaultConfigError(f"Cannot use the option {name}: {error}.") from None
        overrides |= {name: options.get(name) or None for name in ("tls_server_name", "resolve", "kubernetes")}
        public, private = (options.get(name) or read_option(os.environ, name) for name in CLIENT_PAIR)
        pair = (public, private) if public and private else None
        return cls(url=url or options.get("url") or "", client_cert=pair, **overrides)

    def for_polling(self, **timeouts: Any) -> Connection:
        """Return a connection that reports a failed node immediately, but waits for a rate limit.

        A rate-limited node is not down. If a loop started again instead, its first requests would use up each quota.
        """
        return replace(self, retries=0, waits_for_quota=True, **timeouts)

    @property
    def further_trust(self) -> list[str]:
        """The files and directories whose CAs count in addition to `verify`."""
        return [] if self.ca_cert else list_further_trust(os.environ)

    @property
    def verify(self) -> Union[bool, str]:
        """Value for the option ``verify`` of `requests`."""
        if not self.validate_certs:
            return False
        return prepare_ca_file(self.ca_cert) or os.environ.get("REQUESTS_CA_BUNDLE") or find_system_trust_store()
