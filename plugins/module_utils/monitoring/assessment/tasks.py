# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the monitoring from a host that reaches it.

A host without PyYAML returns the servers' configurations as ``unparsed``. The controller passes them back as `parsed`.
"""

from __future__ import annotations

import os
import ssl
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...base.door.marks import EMPTY, Flat, Secret, on_host
from ...base.errors import AlertingError
from ...base.host.programs import find_installed
from ...net.tls import collect_certificates, create_tls_context
from ...net.transport import HttpError
from ..alertmanager.routing import HAS_YAML, parse_config
from ..login import files
from ..pods.servers import Servers
from ..prometheus.api import Http, Prometheus
from ..prometheus.logins import has_generated_login
from . import job
from .forecast import forecast
from .stack import Access, Server, Stack
from .unscraped import VaultNode

_PROBE_SECONDS = 3


@dataclass(frozen=True)
class Location:
    """The servers, and how to reach them.

    Attributes:
        generated_password: the password of the login that the roles generate.
        generated_ca: the CA of the servers to which the roles have given TLS.
        holders: the addresses whose hosts have that password.
        ca_pem: CA certificates from the controller.
        ca_file: CA certificates on this host.
        kubernetes: the options of `Servers`, if the servers are pods.
    """

    prometheus: Sequence[str]
    alertmanagers: Sequence[str]
    username: str = ""
    password: Secret[str] = ""
    generated_password: Secret[str] = ""
    generated_ca: str = ""
    holders: Sequence[str] = ()
    ca_pem: str = ""
    ca_file: str = ""
    kubernetes: dict[str, Any] | None = None

    def create_context(self) -> ssl.SSLContext:
        """Return the TLS context for all servers. Raises AlertingError."""
        try:
            context = create_tls_context(self.ca_file, pem=self.ca_pem)
            if self.generated_ca:
                context.load_verify_locations(cadata=self.generated_ca)
        except OSError as error:
            raise AlertingError(f"Cannot use the CA certificates: {error.strerror or error}.") from error
        return context

    def read_stack(self) -> Stack:
        """Connect to the servers. Raises AlertingError."""
        context = self.create_context()
        pods = Servers(self.kubernetes) if self.kubernetes else None
        login, generated = (self.username, self.password), (self.generated_password, self.holders)
        return Stack(Access(self.prometheus, self.alertmanagers, context, *login, pods, *generated))


@on_host
def probe_login(location: Flat[Location], own_alertmanager: str = "") -> dict[str, Any]:
    """Return whether a job ``needs_login``: a server refuses it, or Prometheus sends the generated login to another.

    This needs no root. A server that is down needs no login. The CA of the roles comes with the login.

    Args:
        own_alertmanager: the address of the Alertmanager on this host.
    """
    context = location.create_context()
    logins = dict.fromkeys([*location.prometheus, *location.alertmanagers], (location.username, location.password))
    if own_alertmanager and os.path.lexists(files.PASSWORD_FILE):
        logins.setdefault(own_alertmanager, ("", ""))
    for url, login in logins.items():
        try:
            http = Http(url, "", *login, _PROBE_SECONDS, context=context)
            # Go answers HTTP on a port with TLS with the status 400.
            if http("GET", "/-/ready")[0] in (400, 401):
                return {"needs_login": True}
            if url in location.prometheus and has_generated_login(Prometheus(http, url).get_config_text()):
                return {"needs_login": True}
        except AlertingError as error:
            if isinstance(error.__cause__, HttpError) and error.__cause__.certificate:
                return {"needs_login": True}
    return {"needs_login": False}


@on_host
def list_alertmanagers(location: Flat[Location]) -> dict[str, Any]:
    """Return the ``urls`` of the Alertmanagers to which the Prometheus servers send alerts, and the ``holders``."""
    stack = location.read_stack()
    monitors = stack.monitors
    errors = [error for monitor in monitors for error in monitor.unread_notifiers]
    urls = sorted({notifier.url for monitor in monitors for notifier in monitor.notifiers})
    if errors or not urls:
        problem = errors[0] if errors else f"{monitors[0].url} has no Alertmanager."
        raise AlertingError(f"{problem} No alert was sent. Set monitoring_alertmanager to the addresses to test.")
    return {"urls": urls, "holders": sorted(stack.login_holders)}


@on_host
def assess(
    location: Flat[Location],
    promtool: str,
    skip: Sequence[str],
    ignore: Sequence[str],
    nodes: Sequence[VaultNode] = (),
    parsed: Mapping[str, Any] = EMPTY,
) -> dict[str, Any]:
    """Predict who is paged for each failure."""
    program = _find_promtool(promtool)
    stack = location.read_stack()
    if unparsed := _parse_configs(stack, parsed):
        return {"unparsed": unparsed}
    return {"assessment": job.assess(stack, program, skip, ignore, nodes)}


@on_host
def read_forecast(
    location: Flat[Location],
    promtool: str,
    predicts: bool,
    assesses: bool,
    skip: Sequence[str],
    ignore: Sequence[str],
    parsed: Mapping[str, Any] = EMPTY,
) -> dict[str, Any]:
    """Return what a drill needs to know about the monitoring."""
    stack = location.read_stack()
    if unparsed := _parse_configs(stack, parsed):
        return {"unparsed": unparsed}
    result = forecast(stack, location.username, find_installed(promtool) or "", predicts=predicts)
    try:
        result["rows"] = job.assess(stack, _find_promtool(promtool), skip, ignore)["rows"] if assesses else []
    except AlertingError as error:
        result["assessment_gap"] = str(error)
    ca_pem = collect_certificates(location.ca_file) if location.ca_file else location.ca_pem
    return {"forecast": {**result, "ca_pem": ca_pem}}


def _find_promtool(name: str) -> str:
    if program := find_installed(name):
        return program
    raise AlertingError(
        f"This host has no {name}. Set monitoring_rules_promtool to its path. "
        "The program is part of Prometheus' release archive."
    )


def _parse_configs(stack: Stack, parsed: Mapping[str, Any]) -> list[str]:
    """Set the `config` of each server. Without PyYAML, return the texts."""
    servers: list[Server] = [*stack.monitors, *stack.notifiers]
    # A result would escape plain text.
    keys = {server: server.config_text.encode().hex() for server in servers}
    if not HAS_YAML and not all(key in parsed for key in keys.values()):
        return list(keys.values())
    for server, key in keys.items():
        server.config = parsed[key] if key in parsed else parse_config(server.config_text)
    return []
