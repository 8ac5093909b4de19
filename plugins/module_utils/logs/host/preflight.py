# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reject options that would cause the log pipeline to lose lines silently."""

from __future__ import annotations

import ipaddress
import os
import re
import ssl
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.errors import LogsError
from ...net.addresses import resolve_name
from ...net.tls import create_tls_context
from ...report.model import Fix
from ...report.risks import Risk
from ..config import fluent_bit, listeners, queues, snippet, variables
from ..config.option_types import IGNORED_OPTION
from ..config.outputs import PRIMARY, SECONDARY, apply_preset, uses_api_key
from . import disk

Resolve = Callable[[str], Sequence[str]]

MIN_QUEUE_BYTES = 4 * queues.CHUNK_BYTES
"""Minimum queue size. A smaller queue holds only the chunk that is being written and the chunk that is being sent."""

_HOST = re.compile(r"[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9.])?|[0-9A-Fa-f:.]+")
_LABEL = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_PRIVATE_NAME = re.compile(r"[^.]+|.*\.(svc|local|localhost|internal|lan|home\.arpa)", re.IGNORECASE)
"""Names that public DNS does not resolve."""


def problems(
    options: Mapping[str, Any],
    environment: Optional[Mapping[str, str]],
    resolve: Resolve = resolve_name,
    root: Optional[str] = None,
) -> list[str]:
    """Return one message per problem, or an empty list if there are no problems.

    Args:
        options: as for fluent_bit.build_sections(), with outage_seconds and bytes_per_second.
        environment: the environment variables of Fluent Bit; None if they are not known here.
        resolve: returns the addresses of a host.
        root: the Fluent Bit host's root directory, used to check CA files and disk space. None if the host is remote.

    Raises LogsError if no configuration can be built from the options.
    """
    sections = fluent_bit.build_sections(options)
    outputs = {alias: apply_preset(alias, options["outputs"][alias]) for alias in (PRIMARY, SECONDARY)}
    errors = [message for alias, output in outputs.items() for message in _check_output(alias, output, resolve)]
    errors += _check_independence(outputs, resolve) + list(_check_queues(options)) + list(_check_backlog(options))
    errors += [*variables.find_problems(sections, environment), *_check_s3(options.get("s3") or {}, resolve)]
    errors += [*listeners.find_problems(sections, root), *snippet.find_problems(sections)]
    if root is not None:
        for alias, output in {**outputs, "s3": options.get("s3") or {}}.items():
            if output.get("ca_file") not in options.get("ca_copies", {}):
                errors += _check_ca_file(alias, output, root)
        errors += disk.problems(sections, root)
    return errors


def list_proxy_risks(environment: Mapping[str, str]) -> list[Risk]:
    """Return the risks of proxy variables that Fluent Bit 5.1.1 reads differently from other programs."""
    by_name = {name.upper(): value for name, value in environment.items()}
    if not by_name.get("HTTP_PROXY"):
        return [
            Risk(
                f"{IGNORED_OPTION}:{name}",
                f"The variable {name} has no effect: Fluent Bit reads only HTTP_PROXY, also for TLS.",
                Fix("Use that name."),
            )
            for name in ("HTTPS_PROXY", "ALL_PROXY")
            if by_name.get(name)
        ]
    direct_hosts = by_name.get("NO_PROXY", "")
    has_pattern = re.search(r"(^|,) *\.|[*/]", direct_hosts) is not None and direct_hosts != "*"
    if has_pattern:
        text = "A domain, wildcard or network in NO_PROXY has no effect."
        return [Risk(f"{IGNORED_OPTION}:NO_PROXY", text, Fix("List each host as its output names it."))]
    return []


def validate_options(options: Mapping[str, Any], environment: Optional[Mapping[str, str]], root: Optional[str]) -> None:
    """Raise LogsError with all problems that problems() finds."""
    errors = problems(options, environment, root=root)
    if errors:
        raise LogsError(" ".join([*errors, "Nothing was changed."]))


def _check_output(alias: str, output: Mapping[str, Any], resolve: Resolve) -> Iterator[str]:
    host = str(output["host"])
    if not _HOST.fullmatch(host):
        yield f"The {alias} output's host is {host!r:.60}. Use a host name or address without a scheme, port or path."
        return
    if not 0 < int(output["port"]) < 65536:
        yield f"The {alias} output's port is {output['port']}. Set a port from 1 to 65535."
    if uses_api_key(output):
        yield (
            f"The {alias} output sets token_env without user, but the type {output['type']} needs a user and a "
            "password. With an API key, Fluent Bit would lose the lines that the server rejects, and count them as "
            "delivered. Set user, and put its password in that secret."
        )
    if output["type"] == "http" and re.search(r"/loki/api/v\d+/push\b", str(output.get("uri", ""))):
        yield (
            f"The {alias} output has the type http, but its uri is Loki's push path. Loki would return 400, and "
            "Fluent Bit would drop every line. Use the loki type."
        )
    if not output.get("tls", True):
        host_addresses = [_parse_address(address) for address in (host, *resolve(host))]
        if any(address is not None and address.is_global for address in host_addresses):
            yield f"The {alias} output sends to {host}, a public address, without TLS. Set its tls option to true."
        elif not any(host_addresses) and not _PRIVATE_NAME.fullmatch(host.rstrip(".")):
            yield (
                f"The {alias} output sends to {host} without TLS. This name does not resolve here, so it may be a "
                "public address. Set the output's tls option to true, or correct the name."
            )
    for name in output.get("labels") or {}:
        if not _LABEL.fullmatch(name):
            yield f"The {alias} output has the label {name!r:.60}, which Loki rejects. Use letters, digits and _."


def _check_s3(spec: Mapping[str, Any], resolve: Resolve) -> Iterator[str]:
    if spec.get("endpoint"):
        url = urlsplit(spec["endpoint"])
        output = {"type": "s3", "host": url.hostname, "port": url.port or 443, "tls": url.scheme == "https"}
        yield from _check_output("s3", output, resolve)


def _parse_address(text: str) -> Any:
    """Return the address in a comparable form, or None for a name."""
    try:
        address = ipaddress.ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address


def _check_independence(outputs: Mapping[str, Mapping[str, Any]], resolve: Resolve) -> list[str]:
    first, second = (str(outputs[alias]["host"]).lower().rstrip(".") for alias in (PRIMARY, SECONDARY))
    if first == second:
        return [f"Both outputs send to {first}. One failure would affect both: use separate infrastructure."]
    shared = set.intersection(
        *({address for name in (host, *resolve(host)) if (address := _parse_address(name))} for host in (first, second))
    )
    if shared:
        address = min(map(str, shared))
        return [f"{first} and {second} have the same address, {address}. One failure would affect both."]
    return []


def _check_queues(options: Mapping[str, Any]) -> Iterator[str]:
    seconds, rate = (float(options.get(name) or 0) for name in ("outage_seconds", "bytes_per_second"))
    required_bytes = max(queues.estimate_backlog_bytes(options), MIN_QUEUE_BYTES)
    for limit in sorted({_queue_limit(options, alias) for alias in (PRIMARY, SECONDARY)}):
        if limit <= 0:
            yield "The queues on disk have no size limit, so an outage would fill the disk. Set queue_max_bytes."
        elif limit < required_bytes:
            yield (
                f"A queue holds {limit} bytes, but an outage of {seconds:g} s at {rate:g} bytes per second needs "
                f"{required_bytes}. Fluent Bit would drop the oldest lines. Raise queue_max_bytes."
            )


def _queue_limit(options: Mapping[str, Any], alias: str) -> int:
    return int(options["outputs"][alias].get("queue_max_bytes") or options.get("queue_max_bytes") or 0)


def _check_backlog(options: Mapping[str, Any]) -> Iterator[str]:
    backlog = queues.estimate_backlog_chunks(options, queues.MAX_FLUSH)
    if backlog >= queues.MAX_WAITING_CHUNKS:
        yield (
            f"After an outage of {options['outage_seconds']} s, {backlog} chunks would be queued. Fluent Bit can queue "
            f"{queues.MAX_WAITING_CHUNKS} chunks across all outputs, and stops sending to every output at that "
            "limit. Use fewer inputs (the files type accepts several paths, separated by commas), or lower "
            "outage_seconds."
        )


def _check_ca_file(alias: str, output: Mapping[str, Any], root: str) -> Iterator[str]:
    file = output.get("ca_file")
    if not file or not output.get("tls", True):
        return
    try:
        create_tls_context(os.path.join(root, str(file).lstrip("/")))
    except OSError as error:
        reason = "it has no valid PEM certificates" if isinstance(error, ssl.SSLError) else error.strerror
        yield (
            f"The {alias} output's ca_file is {file}: {reason}. Fluent Bit would fail to connect, and "
            "fluent-bit --dry-run does not detect this problem. Name a readable file with certificates, on the "
            "controller or on this host."
        )
