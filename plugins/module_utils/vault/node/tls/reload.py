# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the certificate of a running server. It reloads the files on SIGHUP, and stays unsealed."""

from __future__ import annotations

import os
import signal
import socket
import ssl
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import urlsplit

from ....base.errors import TlsError
from ....base.waiting import is_empty, poll
from ....formats.pem import split_certificates, to_der
from ....pki.node_names import is_temporary
from ....vault_api.products import read_variable
from ..server.config import read_configuration
from ..server.listeners import Listener, is_loopback, list_tcp_listeners
from ..server.process import ServerProcess
from . import files as tls_files

_WILDCARDS = {"": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "localhost"}  # noqa: S104 - nothing listens here


class RunningListener(NamedTuple):
    """The listener that clients reach at `url`, and this host at `target`. `files` has the files to replace."""

    pid: int
    url: str
    target: tuple[str, int]
    files: tls_files.TlsFiles
    join_name: str


def find_listener(server: ServerProcess, url: str = "") -> RunningListener:
    """Return the listener of a URL, by default of the server's api_addr. Raises CustodesError."""
    if not os.path.samefile(f"/proc/{server.pid}/root", "/"):
        raise _refuse("the server runs in a container", "Replace its files yourself, and send it SIGHUP")
    config = read_configuration(server)
    listeners = [listener for listener in list_tcp_listeners(config) if listener.has_tls]
    if not listeners:
        raise _refuse("no listener uses TLS", "Enable TLS in the server's configuration")
    url = url or read_variable(server.environment, "API_ADDR") or config.api_addr
    if not url or "{{" in url:
        raise _refuse("the server has no literal api_addr", "Set vault_api_addr for this host")
    chosen = max(listeners, key=lambda listener: _rank(listener, url))
    host = str(urlsplit(url).hostname) if "{{" in chosen.host else chosen.host.strip("[]")
    files = tls_files.find_files(config, server.directory, server.uid, server.groups[0])
    main = tls_files.get_pair(chosen, server.directory)
    others = [pair for pair in files.pairs if pair != main and _follows(pair, main)]
    target = (_WILDCARDS.get(host, host), chosen.port)
    return RunningListener(
        server.pid, url, target, files._replace(pairs=[main, *others]), tls_files.find_join_name(config)
    )


def _rank(listener: Listener, url: str) -> tuple[bool, ...]:
    parts = urlsplit(url)
    return listener.port == (parts.port or 443), listener.host == parts.hostname, not is_loopback(listener.host)


def _follows(pair: tls_files.Pair, main: tls_files.Pair) -> bool:
    """Return False for a pair with a certificate of its own, such as that of a public name."""
    text = tls_files.read_text(pair.certificate)
    return pair.key == main.key or is_temporary(text) or text == tls_files.read_text(main.certificate)


def read_chain(listener: RunningListener) -> str:
    """Return the certificates in the listener's file. Raises TlsError if a replacement could not be verified."""
    try:
        _fetch_certificate(listener)
    except OSError as error:
        host, port = listener.target
        raise _refuse(f"the TLS handshake with {host}:{port} failed ({error})", "Check the server's log") from error
    return "".join(split_certificates(tls_files.read_text(listener.files.pairs[0].certificate)))


def replace_certificate(
    listener: RunningListener, chain: str, ca: str, key: str = "", *, check_mode: bool = False, timeout: float = 20.0
) -> bool:
    """Make the server use a certificate, or roll back. Return whether anything changes. Raises CustodesError.

    For `ca` and `key`, see `tls_files.plan_changes`.
    """
    changes = tls_files.plan_changes(listener.files, chain, ca, key)
    expected = to_der(split_certificates(chain)[0])
    # A killed run may have written the files without the signal.
    if not changes and not _find_problem(listener, expected):
        return False
    if check_mode:
        return True
    tls_files.apply_changes(changes)
    _reload(listener)
    if problem := poll(lambda: _find_problem(listener, expected), timeout, 0.05, until=is_empty):
        tls_files.roll_back(changes)
        _reload(listener)
        raise TlsError(
            f"Cannot install the certificate of {listener.url}: {timeout:g} s after SIGHUP, {problem}. The node "
            "has its previous files again. Look for the reload in the server's log, and try again."
        )
    return True


def _reload(listener: RunningListener) -> None:
    # The next handshake reports a server that has ended.
    with suppress(ProcessLookupError):
        os.kill(listener.pid, signal.SIGHUP)


def _find_problem(listener: RunningListener, expected: bytes) -> str:
    try:
        return "" if _fetch_certificate(listener) == expected else "the server presents another certificate"
    except OSError as error:
        return f"the TLS handshake fails ({error})"


def _fetch_certificate(listener: RunningListener) -> bytes | None:
    # The caller compares the certificate itself, and no request is sent.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    with socket.create_connection(listener.target, 5) as plain, context.wrap_socket(plain) as connection:
        return connection.getpeercert(binary_form=True)


def _refuse(cause: str, advice: str) -> TlsError:
    return TlsError(f"Cannot replace the certificate: {cause}. The node was not changed. {advice}.")
