# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find in check mode the problems that a real run finds only after it has started Fluent Bit."""

from __future__ import annotations

import errno
import socket
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...base.errors import LogsError
from ...net import http_api, transport
from ...net.tls import create_tls_context
from ...proc.network import list_tcp_sockets
from ...report.model import OpenPoint
from ..config.listeners import PORTS
from ..config.outputs import PRIMARY, SECONDARY, format_origin

_TIMEOUT = 5
_MAX_RESPONSE = 65536


def check_ports(sections: Mapping[str, Any], processes: Sequence[str]) -> None:
    """Raise LogsError if Fluent Bit could not listen. The restart frees the ports of the service's `processes`."""
    service = sections["service"]
    addresses = [(service["http_listen"], service["http_port"])]
    addresses += [(one["listen"], one["port"]) for one in sections["inputs"] if one["name"] in PORTS]
    for host, port in addresses:
        try:
            with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                probe.bind((host, port))
        except OSError as error:
            is_taken = error.errno == errno.EADDRINUSE and all(one.port != port for one in list_tcp_sockets(processes))
            if is_taken or error.errno == errno.EADDRNOTAVAIL:
                raise LogsError(
                    f"Cannot listen on port {port} of {host}: {error.strerror}. Nothing was changed. Choose another "
                    "port or address for Fluent Bit."
                ) from error


def iter_unreachable(
    sections: Mapping[str, Any], environment: Mapping[str, str], ca_copies: Mapping[str, str]
) -> Iterator[OpenPoint]:
    """Yield an open point for each backend that gives this host no HTTP response. It sends no line or credential."""
    if "HTTP_PROXY" in map(str.upper, environment):
        return
    for output in sections["outputs"]:
        if output["alias"] not in (PRIMARY, SECONDARY):
            continue
        ca_file = output.get("tls.ca_file")
        context = None
        if ca_file in ca_copies:
            context = create_tls_context(pem=ca_copies[ca_file])
        elif output["tls"] == "on":
            context = create_tls_context(ca_file)
        url = f"{format_origin(output)}/"
        try:
            http_api.request("GET", url, _TIMEOUT, _MAX_RESPONSE, context=context)
        except transport.HttpError as error:
            yield OpenPoint(
                f"Cannot reach the {output['alias']} output at {url} from this host: {error.reason}. The verification "
                "of the delivery would fail. Check the backend, and the output's host, port, tls and ca_file."
            )
