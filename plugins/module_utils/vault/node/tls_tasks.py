# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read or replace the certificate of a running server."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any
from urllib.parse import urlsplit

from ...base.door.marks import Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import ConfigError
from .server.process import find_server_unit
from .tls import files, reload


@on_host
def manage_certificate(
    task: HostTask,
    service: str | None = None,
    url: str = "",
    names: Sequence[str] = (),
    optional_names: Sequence[str] = (),
    chain: str | None = None,
    ca: str | None = None,
    key: Secret[str] = "",
) -> dict[str, Any]:
    """Replace the files that the server's configuration names, and send SIGHUP. Roll back if that has no effect.

    Args:
        service: the server's systemd unit. Without it, the usual units and the port of `url` are tried.
        url: the address of the node. The default is its ``api_addr``.
        names: the names and addresses for which to return signing ``requests``.
        optional_names: more names. The first request has all of them, and the last has none.
        chain: the certificate to install, followed by its issuers, in PEM.
        ca: certificates for the CA files of ``retry_join``. They replace a temporary CA.
        key: the private key of `chain`. Without it, the node keeps its key.

    Returns:
        ``url``, the ``chain`` before any change, and in ``join_name`` the common ``leader_tls_servername``.
    """
    if bool(chain) != bool(ca):
        raise ConfigError("Cannot replace the certificate: chain and ca are required together. Nothing was changed.")
    server = find_server_unit(task.run_program, service, urlsplit(url).port or 8200)[0]
    listener = reload.find_listener(server, url)
    result: dict[str, Any] = {"url": listener.url, "join_name": listener.join_name}
    result["chain"] = reload.read_chain(listener)
    if names:
        result["requests"] = files.create_requests(listener.files, names, optional_names)
    if chain and ca:
        result["changed"] = reload.replace_certificate(listener, chain, ca, key, check_mode=task.check_mode)
    return result
