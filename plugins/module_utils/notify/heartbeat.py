# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ping a heartbeat URL after a job, so that an external service notices a job that fails or does not run.

Source of the protocol: the documentation of Healthchecks.io, "Pinging API".
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Optional

from ..base.errors import ConfigError
from ..net import transport
from ..report.model import OpenPoint, Remark
from ..report.outcome import Outcome

ATTEMPTS, TIMEOUT = 2, 5.0
"""Number of attempts, and the time limit of each attempt in seconds."""

_TYPES = {"url": str, "report_failure": bool, "ca_cert": str, "proxy": str}
_IGNORED_PINGS = (b"OK (not found)", b"OK (rate limited)")
"""Bodies with which Healthchecks.io returns HTTP 200 for a ping that it did not record."""


def validate(options: Any) -> None:
    """Raise ConfigError if the options of a heartbeat are invalid. None or {} means that there is no heartbeat."""
    if options is None or options == {}:
        return
    if not isinstance(options, Mapping) or not all(
        name in _TYPES and (value is None or isinstance(value, _TYPES[name])) for name, value in options.items()
    ):
        raise ConfigError(
            "Configuration option 'heartbeat' is invalid. Use a mapping with url, and optionally with ca_cert, proxy "
            "and report_failure (true or false)."
        )
    scheme = transport.parse_url(options.get("url") or "", "heartbeat.url").scheme
    if options.get("proxy") and (transport.parse_url(options["proxy"], "heartbeat.proxy").scheme, scheme) != (
        "http",
        "https",
    ):
        raise ConfigError("Configuration option 'heartbeat.proxy' must be an http:// URL, and needs an https:// url.")


def send(options: Any, outcome: Outcome) -> list[Remark]:
    """Report the end of a job. Return an open point if the service has not got the ping."""
    problem = ping(options, success=outcome.is_success)
    return [OpenPoint(problem)] if problem else []


def ping(options: Any, *, success: bool) -> Optional[str]:
    """Request the URL. Return the problem without the URL if that fails, otherwise None. Never raise."""
    try:
        validate(options)
    except ConfigError as error:
        return f"Cannot send the heartbeat: {error}"
    if not options or (not success and options.get("report_failure") is False):
        return None
    url = options["url"]
    if not success:
        path, separator, query = url.partition("?")
        url = f"{path.rstrip('/')}/fail{separator}{query}"
    for _attempt in range(ATTEMPTS):
        problem = _send(url, options)
        if problem is None:
            return None
    return f"Cannot send the heartbeat: {problem} Check the heartbeat option and that service."


def _send(url: str, options: Mapping[str, Any]) -> Optional[str]:
    address = transport.parse_url(url, "heartbeat.url").address
    try:
        response = transport.fetch(url, options.get("ca_cert") or None, TIMEOUT, options.get("proxy") or None)
    except transport.HttpError as error:
        return str(error)
    if response.status >= 300:
        return f"{address} returned HTTP {response.status}."
    if response.body.strip() in _IGNORED_PINGS:
        return f"{address} returned '{response.body.strip().decode()}'."
    return None
