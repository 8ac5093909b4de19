# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the server of a rehearsal away from production, where it would revoke leases and rotate passwords.

The rules apply to the server's user, and so also to its plugins. The host keeps its logins, its time and its packages.
Each rule exists twice. A reload of the host's firewall flushes all nftables rules, and routing rules do not apply to
the host's own addresses, where a database's proxy may listen.
"""

from __future__ import annotations

import os
import pwd
from collections.abc import Iterator, Sequence
from ipaddress import ip_address
from pathlib import Path

from ....base.disk import service_paths
from ....base.disk.owned_files import Content
from ....base.errors import RecoveryError
from ....base.host.commands import Runner
from ....net.addresses import is_address, resolve_name, split_host_port
from ....vault_api.configuration import Configuration
from .. import firewall
from ..server.listeners import list_tcp_listeners
from ..server.saved import Installation, select
from ..server.texts import map_variables

_TABLE = firewall.LastingTable(
    "rehearsal",
    "Keep the rehearsal's Vault away from production",
    "Without this unit, the server revokes leases and rotates passwords in production's databases.",
    is_required=True,
)
_HOSTS_FILE = "/etc/custodes/rehearsal.hosts"
_DROP_IN = "/etc/systemd/system/{}.service.d/custodes-rehearsal.conf"
LIFT_COMMAND = (
    f"systemctl disable --now {_TABLE.unit}; nft delete table inet {_TABLE.table}; rm -f {_DROP_IN.format('*')}"
)


def isolate(run: Runner, job: Installation, reachable: Sequence[str]) -> None:
    """Let the server reach only DNS, its seal and these ``HOST:PORT``, also after a reboot. Raises CustodesError."""
    uid, service = pwd.getpwnam(job["account"]["name"]).pw_uid, job["server"]["service"]
    config = Configuration((entry["path"], entry["content"]) for entry in select(job["entries"], "config"))
    endpoints = sorted(set(map(split_host_port, [*reachable, *_iter_seal_hosts(job, config)])))
    addresses = {host: resolve_name(host) for host, _port in endpoints}
    targets = sorted({(ip, port) for host, port in endpoints for ip in addresses[host]})
    own_ports = sorted({port for one in list_tcp_listeners(config) for port in (one.port, one.cluster_port)})
    _pin_names(service, {host: ips for host, ips in addresses.items() if not is_address(host)})
    chains = {"output": [f"meta skuid {uid} {rule}" for rule in _iter_filter_rules(own_ports, targets)]}
    _TABLE.load(run, chains, service, "".join(_iter_routing_commands(uid, own_ports, targets)))
    if not is_isolated(run, uid):
        raise RecoveryError(f"Cannot isolate the rehearsal: {_TABLE.rules_file} is loaded, but packets still leave.")


def lift(run: Runner, service: str) -> None:
    """Undo `isolate`, if an interrupted rehearsal has called it. Raises CustodesError."""
    if Path(_TABLE.rules_file).exists():
        for path in (_DROP_IN.format(service), _HOSTS_FILE):
            service_paths.put(path, None)
        _TABLE.remove(run)


def is_isolated(run: Runner, uid: int) -> bool:
    """Return whether the kernel refuses a packet of the server's user. The packet stays on this host."""
    if not (Path(_TABLE.rules_file).exists() and firewall.has_table(run, _TABLE.table)):
        return False
    os.seteuid(uid)
    try:
        return not firewall.can_send("127.0.0.1")
    finally:
        os.seteuid(0)


def _iter_filter_rules(own_ports: Sequence[int], targets: Sequence[tuple[str, int]]) -> Iterator[str]:
    yield f"tcp sport {{ {', '.join(map(str, own_ports))} }} accept"
    yield "meta l4proto { tcp, udp } th dport 53 accept"
    for ip, port in targets:
        yield f"{'ip6' if ':' in ip else 'ip'} daddr {ip} th dport {port} accept"
    yield "reject"


def _iter_routing_commands(uid: int, own_ports: Sequence[int], targets: Sequence[tuple[str, int]]) -> Iterator[str]:
    """Yield lines of a unit. An allowed packet skips the prohibition, and continues with the host's own rules."""
    for version in (4, 6) if os.path.exists("/proc/net/if_inet6") else (4,):
        allowed = ["dport 53", *(f"sport {port}" for port in own_ports)]
        allowed += [f"to {ip} dport {port}" for ip, port in targets if ip_address(ip).version == version]
        for rule in ("pref 3 nop", *(f"pref 1 {match} goto 3" for match in allowed), "pref 2 prohibit"):
            # systemd-networkd deletes the rules of every other protocol.
            yield f"ExecStart=ip -{version} rule add uidrange {uid}-{uid} protocol kernel {rule}\n"
        yield f"ExecStopPost=sh -c 'while ip -{version} rule del uidrange {uid}-{uid} 2>/dev/null; do :; done'\n"


def _pin_names(service: str, addresses: dict[str, list[str]]) -> None:
    """A cloud's KMS has other addresses at each query, so the server must use those that the rules allow."""
    lines = "".join(f"{ip} {name}\n" for name, ips in addresses.items() for ip in ips)
    for path in (_HOSTS_FILE, _DROP_IN.format(service)):
        if not os.path.isdir(os.path.dirname(path)):
            service_paths.ensure_directory(os.path.dirname(path), service_paths.Permissions(0o755))
    service_paths.put(_HOSTS_FILE, Content(lines.encode() + Path("/etc/hosts").read_bytes(), 0o644))
    drop_in = f"[Service]\nBindReadOnlyPaths={_HOSTS_FILE}:/etc/hosts\n"
    service_paths.put(_DROP_IN.format(service), Content(drop_in.encode(), 0o644))


def _iter_seal_hosts(job: Installation, config: Configuration) -> Iterator[str]:
    environment: dict[str, str] = {}
    for kind in ("unit", "environment", "script"):
        for entry in select(job["entries"], kind):
            map_variables(kind, entry.get("content", ""), environment.__setitem__)
    for seal in config.list_seals(environment):
        yield from (*seal.list_hosts(), *seal.list_metadata_hosts())
