# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and set up the generated login on a host."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from functools import partial
from typing import Any, Literal

from ...base.door.marks import EMPTY, FilePath, Flat, Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import AlertingError, CustodesError
from ...base.host.systemd import Systemd
from ...base.untrusted import DataError, load_json
from ...base.waiting import attempts
from ...report.model import Fix, Note, OpenPoint
from ..endpoint import Endpoint
from ..prometheus.api import Http, Prometheus
from . import clients, files
from .order import Host
from .units import PACKAGES, WEB_OPTION, Unit, has_tls, reach_locally

_START_SECONDS = {"alertmanager": 30, "prometheus": 600}
"""Prometheus replays its write-ahead log before it is ready."""
_SILENT_SECONDS = 30
_SHOW_PASSWORD = f"sudo cat {files.PASSWORD_FILE}"


@dataclass(frozen=True)
class Server:
    """A server that a role has installed. `url` is its address as seen from its host, or "" not to contact it."""

    kind: Literal["prometheus", "alertmanager"]
    service: str
    url: str = ""
    ca_cert: FilePath | None = None

    def open(self, password: str) -> Http:
        """Return a client, which has no login without a password."""
        username = files.USERNAME if password else ""
        return Http(*reach_locally(self.url, self.ca_cert), username, password, server_name=self.kind.capitalize())


@on_host
def observe(
    task: HostTask,
    services: Mapping[str, str] = EMPTY,
    prometheus: Endpoint | None = None,
    alertmanager: Endpoint | None = None,
    reads_clients: bool = False,
) -> dict[str, Any]:
    """Return the fields of `Host`, with the password. The task needs no_log.

    Args:
        services: the service of each kind of server that the roles install on this host.
        prometheus, alertmanager: the host's servers, as seen from the host.
    """
    if not task.hides_output:
        raise AlertingError("Cannot return the password of the monitoring from a task without no_log.")
    run = task.run_program
    units = {kind: Unit(PACKAGES[kind], service, run) for kind, service in services.items()}
    host = Host(password=files.read_password())
    host.is_guarded = {kind: unit.is_guarded for kind, unit in units.items() if unit.exists}
    host.with_tls = [kind for kind in PACKAGES if has_tls(kind)]
    host.with_own_web_config = [kind for kind, unit in units.items() if unit.has_own_web_config]
    host.ca_secret, host.ca_pem = files.read_text(files.CA_SECRET_FILE).strip(), files.read_text(files.CA_FILE)
    if "prometheus" in host.is_guarded:
        host.tls_exporters = clients.list_tls_exporters()
    if not reads_clients:
        return {"host": asdict(host)}
    if alertmanager and "alertmanager" in host.is_guarded:
        _read_cluster(alertmanager, host)
    try:
        host.watchdog_passwords = clients.list_watchdog_passwords()
        host.outdated_probes = clients.list_outdated_probes()
        is_awaited = "prometheus" in units and not units["prometheus"].exists
        if prometheus and not is_awaited:
            host.is_sender = True
            http = prometheus.open_locally()
            host.open_sections = clients.list_open_sections(Prometheus(http, http.url))
        host.plain_clients = clients.list_plain_clients(is_sender=host.is_sender)
    except (CustodesError, DataError) as error:
        host.problem = str(error)
    return {"host": asdict(host)}


def _read_cluster(endpoint: Endpoint, host: Host) -> None:
    # A stopped Alertmanager has no members and no alerts.
    with suppress(AlertingError, DataError):
        http = endpoint.open_locally(server_name="Alertmanager")
        status = load_json(http("GET", "/api/v2/status")[1], {"cluster": {"peers": list}})
        host.members = len((status.get("cluster") or {}).get("peers") or ())
        host.has_alerts = bool(load_json(http("GET", "/api/v2/alerts")[1], list))


@on_host
def store(task: HostTask, password: Secret[str], tls_files: Secret[Mapping[str, str]]) -> dict[str, Any]:
    """Write the password, so that the clients on this host can send it, and the keys and certificates by path."""
    has_new_files = files.store_tls_files(tls_files, check_mode=task.check_mode)
    return {"changed": files.store_password(password, check_mode=task.check_mode) or has_new_files}


@on_host
def switch_clients(task: HostTask, addresses: Sequence[str], service: str) -> dict[str, Any]:
    """Let this host's clients follow a server that has just got TLS. `service` is that of the host's Prometheus."""
    changed = [] if task.check_mode else clients.switch_to_tls(addresses)
    if clients.PROMETHEUS_CONFIG in changed:
        Systemd(task.run_program, AlertingError).require("reload", service)
    return {"changed": bool(changed)}


@on_host
def set_arguments(
    task: HostTask,
    server: Flat[Server],
    peers: Sequence[str] = (),
    password: Secret[str] = "",
    key: Secret[str] = "",
    tls: bool = False,
) -> dict[str, Any]:
    """Restart the server if its arguments change, and restore the previous ones if it does not start.

    Args:
        password: the one that the server demands. Without it, the server is open.
        key: the certificate and the private key of an Alertmanager's cluster.
        tls: whether the server has TLS.
    """
    had_tls = has_tls(server.kind)
    unit = Unit(PACKAGES[server.kind], server.service, task.run_program)
    guards = unit.list_guards(tls=tls) if password else []
    has_new_key = bool(key) and files.store_gossip_key(key, check_mode=task.check_mode)
    name = server.kind.capitalize()
    if guards and unit.has_own_command:
        text = f"{name} demands no login, because you have replaced ExecStart of {unit.name}."
        task.report(OpenPoint(text, Fix(f"Add {' '.join(guards)} to that command, and restart the service.")))
        guards = []
    arguments = [*(f"--cluster.peer={peer}" for peer in peers), *guards]
    needs_restart = unit.differs(arguments) or (has_new_key and unit.is_guarded)
    if needs_restart and not task.check_mode:
        unit.apply(arguments, partial(wait_until_ready, server))
    has_new_client = bool(key) and files.configure_amtool(has_tls=has_tls(server.kind), check_mode=task.check_mode)
    if any(guard.startswith(WEB_OPTION) for guard in guards):
        if tls and not had_tls:
            text = f"{name} serves only HTTPS from now on. Give its CA to your own clients, such as Grafana."
            task.report(Note(text, Fix(f"The CA is {files.CA_FILE} on the server.")))
        if not unit.is_guarded:
            text = f"{name} demands a login from now on. Give it to your own clients, such as Grafana."
            task.report(Note(text, Fix(f"The user is {files.USERNAME}. For the password, run:", _SHOW_PASSWORD)))
        # The role starts a stopped server afterward.
        is_running = needs_restart or unit.is_active
        if server.url and is_running and not task.check_mode and server.open("")("GET", "/-/ready")[0] != 401:
            text = f"{name} answers at {server.open('').url} without a login, although {unit.name} demands one."
            task.report(OpenPoint(text, Fix("Check that this address belongs to that service.")))
    return {"changed": needs_restart or has_new_key or has_new_client}


@on_host
def wait_until_ready(server: Flat[Server]) -> None:
    """Return when the server is ready. Raises AlertingError."""
    if not server.url:
        return
    http = server.open(files.read_password())
    for _attempt in attempts(_START_SECONDS[server.kind], 0.5):
        # The operator's own login may refuse this request, which also shows that the server runs.
        if _await_status(http) != 503:
            return
    raise AlertingError(f"{http.url} is still not ready.")


def _await_status(http: Http) -> int:
    for _attempt in attempts(_SILENT_SECONDS, 0.5):
        with suppress(AlertingError):
            return http("GET", "/-/ready")[0]
    return http("GET", "/-/ready")[0]
