# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts of two sites, the router between their networks, and the faults of both.

The controller has an address in each network. The store and the KMS listen on that of site B, and every host reaches
them without the router, as it would reach a cloud service. No host has a route to anything else.
"""

from __future__ import annotations

import ipaddress
import shlex
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import estate
from .hosts import Host, Hosts, as_root, mac_address, podman, wait_ssh

NAMES = {"a": estate.NODES, "b": ("dr-1", "dr-2", "dr-3")}
ROUTER = "router"

_ROUTES = """\
[Unit]
DefaultDependencies=no
Before=sysinit.target

[Service]
Type=oneshot
RemainAfterExit=true
ExecStart=mount --make-rshared /
{routes}
[Install]
WantedBy=sysinit.target
"""
_ADD_ROUTES = 'printf %s "$1" > /lib/systemd/system/lab-routes.service; systemctl enable --quiet --now lab-routes'
_ROUTER_OPTIONS = ("--device=/dev/net/tun", "--sysctl=net.ipv4.ip_forward=1")
_ROUTER_OPTIONS += tuple(f"--sysctl=net.ipv4.conf.{name}.rp_filter=0" for name in ("all", "default"))
# Otherwise, a bridge takes another MAC address when a host leaves, and forgets its neighbors.
_KEEP_ADDRESS = 'ip link set dev "$1" address "$(cat "/sys/class/net/$1/address")"\n'
_DROP = "nft 'table ip lab { chain %s { type filter hook %s priority 0; %s drop; }; }'"
_HEAL = "nft 'add table ip lab; delete table ip lab'"
_NO_DELAY = """
while ip rule delete table 40 2> /dev/null; do :; done
systemctl stop delay 2> /dev/null || true
"""
_DELAY = """
ip link show delay > /dev/null 2>&1 || ip tuntap add delay mode tun
ip link set delay up txqueuelen 10000
systemd-run --quiet --unit=delay --nice=-10 python3 -c "$1" delay "$2"
until [ "$(cat /sys/class/net/delay/carrier)" = 1 ]; do sleep 0.05; done
ip route replace default dev delay table 40
for device in eth0 eth1; do ip rule add iif $device table 40; done
"""


@dataclass(frozen=True)
class Network:
    """The running hosts. Its fields are plain data, so that another process can take them over.

    Attributes:
        hosts: the arguments of `Host` by name, including the router.
        controller: the address of the controller in each site.
        sockets: directory of the controller's shared ssh connections.
    """

    hosts: dict[str, dict[str, str]]
    controller: dict[str, str]
    sockets: str

    @property
    def names(self) -> dict[str, list[str]]:
        """The hosts of each site. A small estate has only the first ones of `NAMES`."""
        return {site: [name for name in names if name in self.hosts] for site, names in NAMES.items()}

    def run(self, names: Iterable[str], script: str, *arguments: str) -> dict[str, str]:
        """Run a script on these hosts simultaneously, as root and without ssh. Return the output by host."""
        names, command = list(names), ("sh", "-ec", script, "sh", *arguments)
        with ThreadPoolExecutor(len(self.hosts)) as pool:
            outputs = pool.map(lambda name: podman("exec", self.hosts[name]["container"], *command), names)
            return dict(zip(names, outputs, strict=True))

    def list_running(self, sites: str = "ab") -> dict[str, str]:
        """Return the ID of the first process of each host that is powered on."""
        names = [name for site in sites for name in self.names[site]]
        pids = podman("inspect", "--format={{.State.Pid}}", *(self.hosts[name]["container"] for name in names)).split()
        return {name: pid for name, pid in zip(names, pids, strict=True) if pid != "0"}

    def power_off(self, site: str) -> None:
        """Kill the hosts of a site. Their links go down first and together, so that no connection is closed."""
        if running := self.list_running(site):
            links = "".join(f"nsenter --target {pid} --net ip link set eth0 down & " for pid in running.values())
            as_root("sh", "-c", f"{links}wait")
            containers = [self.hosts[name]["container"] for name in running]
            podman("kill", *containers)
            podman("wait", *containers)
        self.forget_connections()

    def boot(self, site: str) -> None:
        """Start the hosts of a site that are powered off, with their files and addresses."""
        running = self.list_running(site)
        hosts = [Host(**self.hosts[name]) for name in self.names[site] if name not in running]
        for host in hosts:
            podman("start", host.container)
        # A unit may fail, such as the snapshot of a site that is no longer active.
        for host in hosts:
            wait_ssh(host)

    def partition(self) -> None:
        """Drop all packets between the sites. The controller still reaches both."""
        self.run([ROUTER], _DROP % ("forward", "forward", ""))

    def cut_off(self, site: str) -> None:
        """Drop all packets from the controller to a site, until `heal` or the next boot."""
        self.run(self.names[site], _DROP % ("input", "input", f"ip saddr {self.controller[site]}"))
        self.forget_connections()

    def separate(self, names: Iterable[str], others: Iterable[str]) -> None:
        """Drop all packets that these hosts get from the other hosts, until `heal` or the next boot."""
        others = list(others)
        for name in names:
            addresses = ", ".join(self.hosts[other]["address"] for other in others if other != name)
            self.run([name], _DROP % ("input", "input", f"ip saddr {{ {addresses} }}"))

    def heal(self) -> None:
        """End `partition`, `cut_off` and `separate`."""
        self.run([ROUTER, *self.list_running()], _HEAL)

    def can_connect(self, source: str, target: str) -> bool:
        """Return whether a host can open a connection to the Raft port of another host."""
        script = 'timeout 3 bash -c ": < /dev/tcp/$1/8201" && echo open || true'
        return "open" in self.run([source], script, self.hosts[target]["address"])[source]

    def delay(self, milliseconds: float) -> None:
        """Add this simulated round-trip time between the sites. 0 removes it."""
        program = Path(__file__).with_name("delay.py").read_text()
        self.run([ROUTER], _NO_DELAY + (_DELAY if milliseconds else ""), program, str(milliseconds / 2000))

    def forget_connections(self) -> None:
        """Make the next playbook open new ssh connections, as on a controller that was idle."""
        for socket in Path(self.sockets).iterdir():
            socket.unlink(missing_ok=True)

    def connection(self, hosts: Hosts, name: str) -> dict[str, Any]:
        """Return the variables of a host for an Ansible inventory."""
        variables = hosts.connection(hosts.host(name))
        variables["ansible_ssh_args"] += f" -o ControlPath={shlex.quote(self.sockets)}/%h"
        return {**variables, "vault_api_addr": f"https://{self.hosts[name]['address']}:8200"}


@contextmanager
def start_network(
    directory: Path, mounts: Mapping[Path, str], sockets: Path, size: int
) -> Iterator[tuple[Network, Hosts, Hosts]]:
    """Start `size` hosts in each site, and the router. Yield them with the hosts of site A and of site B."""
    with (
        Hosts(directory, NAMES["a"][:size], mounts) as a,
        Hosts(directory, NAMES["b"][:size], mounts) as b,
    ):
        router = b.add(ROUTER, _ROUTER_OPTIONS)
        routers = {"a": str(ipaddress.ip_network(a.subnet)[2]), "b": router.address}
        a.connect(router.container, routers["a"])
        hosts = {host.name: vars(host) for host in (*a.hosts, *b.hosts)}
        network = Network(hosts, {"a": a.gateway, "b": b.gateway}, str(sockets))
        routes = {
            "a": [f"{b.subnet} via {routers['a']}", f"{b.gateway} via {a.gateway}"],
            "b": [f"{a.subnet} via {routers['b']}"],
        }
        for site, own, device in (("a", a, "eth1"), ("b", b, "eth0")):
            unit = _ROUTES.format(routes="".join(f"ExecStart=ip route replace {route}\n" for route in routes[site]))
            network.run(network.names[site], _ADD_ROUTES, unit)
            # If ARP failed for a host that is off, the sender would get an error. A lost site sends no answer at all.
            addresses = [hosts[name]["address"] for name in network.names[site]]
            script = "".join(f'ip neighbor replace {one} lladdr {mac_address(one)} dev "$1"\n' for one in addresses)
            network.run([ROUTER], script, device)
            as_root("sh", "-ec", _KEEP_ADDRESS + script, "sh", own.bridge)
        yield network, a, b
