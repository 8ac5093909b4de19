# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which password an estate uses, and whether a server may demand it yet: its clients must have it first."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from ...report.model import Fix
from .files import PASSWORD_FILE, USERNAME, is_password

_RUN_ALL = "Run deploy_monitoring without --limit."
_ADD_LOGIN = (
    f"Add basic_auth there, with the username {USERNAME} and a password_file that has the content of {PASSWORD_FILE} "
    "on the servers. Then run deploy_monitoring again."
)


@dataclass
class Host:
    """What a host has of the monitoring. The key of each dictionary is a kind of server: prometheus or alertmanager.

    Attributes:
        problem: why the host, or a client on it, cannot be read.
        is_guarded: for each server that the roles have installed, whether it demands a login.
        members: the size of the cluster, as the host's Alertmanager sees it.
        has_alerts: whether that Alertmanager holds alerts, so that something sends them.
        is_sender: whether the host has a Prometheus.
        open_sections: the parts of its configuration that reach a kind of server without a login.
        watchdog_passwords: the watchdog's password for each server, or "". The operator's own logins are left out.
        outdated_probes: the kinds that host detection checks with an agent that is too old for the login or for TLS.
        ca_secret, ca_pem: the secret and the certificate of the CA.
        with_tls: the kinds of servers to which a role has given TLS.
        with_own_web_config: those whose login and TLS the operator has configured.
        plain_clients: for each kind, the clients on this host that could not follow a server to TLS.
        tls_exporters: the patterns for the targets that this Prometheus knows as node_exporters with TLS.
    """

    problem: str = ""
    password: str = field(default="", repr=False)
    is_guarded: dict[str, bool] = field(default_factory=dict)
    members: int = 0
    has_alerts: bool = False
    is_sender: bool = False
    open_sections: dict[str, list[str]] = field(default_factory=dict)
    watchdog_passwords: dict[str, list[str]] = field(default_factory=dict, repr=False)
    outdated_probes: list[str] = field(default_factory=list)
    ca_secret: str = field(default="", repr=False)
    ca_pem: str = ""
    with_tls: list[str] = field(default_factory=list)
    with_own_web_config: list[str] = field(default_factory=list)
    plain_clients: dict[str, list[str]] = field(default_factory=dict)
    tls_exporters: list[str] = field(default_factory=list)


Obstacle = tuple[str, Fix]


def choose_password(hosts: Mapping[str, Host]) -> str:
    """Return the estate's password, or "". If the hosts disagree, one that a server demands wins."""
    holders = [hosts[name] for name in sorted(hosts) if is_password(hosts[name].password)]
    holders.sort(key=lambda host: not any(host.is_guarded.values()))
    return holders[0].password if holders else ""


def list_obstacles(kind: str, hosts: Mapping[str, Host], password: str, in_run: Sequence[str]) -> list[Obstacle]:
    """Return why the servers of a kind must stay open. Once one of them demands the login, the others follow."""
    if any(host.is_guarded.get(kind) for host in hosts.values()):
        return []
    obstacles = [one for name, host in hosts.items() for one in _iter_clients(kind, name, host, password)]
    if kind == "alertmanager":
        obstacles.extend(_iter_peers(hosts, in_run))
    return obstacles


def choose_authority(hosts: Mapping[str, Host]) -> Host:
    """Return the host with the estate's CA, or an empty one. If the hosts disagree, one that serves TLS wins."""
    holders = [hosts[name] for name in sorted(hosts) if hosts[name].ca_secret]
    return min(holders, key=lambda host: not host.with_tls, default=Host())


def list_plain_servers(kind: str, hosts: Mapping[str, Host]) -> list[str]:
    """Return the hosts whose server has no TLS yet. A new server will have it, and a lost one is like its peers."""
    plain = [name for name, host in hosts.items() if kind in host.is_guarded and kind not in host.with_tls]
    lost = [name for name, host in hosts.items() if host.problem and not host.is_guarded]
    return plain + lost if plain else []


def list_tls_obstacles(kind: str, hosts: Mapping[str, Host]) -> list[Obstacle]:
    """Return why the servers of a kind cannot change to TLS without losing a client. The others follow the first."""
    if any(kind in host.with_tls for host in hosts.values()):
        return []
    obstacles = []
    for name, host in hosts.items():
        if host.problem:
            obstacles.append((f"{name} cannot be read ({host.problem.rstrip('.')})", Fix(f"Repair that. {_RUN_ALL}")))
        obstacles += [(f"{one} on {name} lacks the CA", Fix(_RUN_ALL)) for one in host.plain_clients.get(kind, ())]
        if kind in host.outdated_probes:
            obstacles.append(_describe_outdated_probe(name))
    return obstacles


def has_unknown_senders(hosts: Mapping[str, Host]) -> bool:
    """Return whether an open Alertmanager gets alerts, although the inventory has no Prometheus."""
    is_in_use = any(host.has_alerts for host in hosts.values())
    is_settled = any(host.is_sender or host.is_guarded.get("alertmanager") for host in hosts.values())
    return is_in_use and not is_settled


def _iter_clients(kind: str, name: str, host: Host, password: str) -> Iterator[Obstacle]:
    if host.problem:
        yield f"{name} may have a client without it ({host.problem.rstrip('.')})", Fix(f"Repair that. {_RUN_ALL}")
    if sections := host.open_sections.get(kind):
        # The role writes the configuration of its own Prometheus, and stores the password before that.
        is_not_upgraded = "prometheus" in host.is_guarded and not host.password
        advice = _RUN_ALL if is_not_upgraded else _ADD_LOGIN
        yield f"Prometheus on {name} has none in {' and '.join(sections)}", Fix(advice)
    elif host.is_sender and host.password not in ("", password):
        yield f"Prometheus on {name} has another password", Fix(_RUN_ALL)
    if any(one != password for one in host.watchdog_passwords.get(kind, ())):
        yield f"the watchdog on {name} does not have it", Fix(_RUN_ALL)
    if kind in host.outdated_probes:
        yield _describe_outdated_probe(name)


def _describe_outdated_probe(name: str) -> Obstacle:
    fix = Fix("Run deploy_host_detection, and then deploy_monitoring.")
    return f"host detection on {name} would report the server as failed", fix


def _iter_peers(hosts: Mapping[str, Host], in_run: Sequence[str]) -> Iterator[Obstacle]:
    """Peers with and without the key of the cluster cannot talk to each other, so all of them change in one run."""
    peers = [name for name, host in hosts.items() if "alertmanager" in host.is_guarded]
    for name in peers:
        if name not in in_run:
            yield f"its peer {name} must change in the same run", Fix(_RUN_ALL)
    if any(host.members > max(len(peers), 1) for host in hosts.values()):
        fix = Fix("Add them to the group alertmanager, with alertmanager_routes_install.")
        yield "its cluster has members that the role has not installed", fix
