# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a team has before it meets the collection: three hardened Vault nodes, a monitoring host, a bucket and a pager.

AWS is SIMULATED: moto serves the seal's KMS, and a locked bucket with SSE-KMS behind a gate that judges each request.
"""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from types import SimpleNamespace
from unittest.mock import patch

import yaml
from lab import handmade
from lab.balancer import balance_connections
from lab.binaries import OPENBAO, PROGRAMS, VAULT, VAULT_2_0, Packaged, binary
from lab.cloud import Moto
from lab.debian import missing_sandbox
from lab.hosts import Hosts, debs, podman
from lab.lab import Lab
from lab.pki import Authority
from lab.processes import wait_for
from lab.sites import BUCKET
from lab.total_loss import World
from story import clock
from tools import dist

MONITOR = "mon"
PAGER, TICKETS = "pager", "tickets"
"""The webhooks for the critical alerts, and for the others."""

# OpenBao 2.7 has no built-in seal for AWS.
_PREVIOUS_OPENBAO = Packaged("bao-previous", "the previous OpenBao", "openbao-previous", OPENBAO.path, "75 MB")
_VERSIONS = {"openbao": (_PREVIOUS_OPENBAO, OPENBAO), "vault": (VAULT, VAULT_2_0)}
"""The server of the first day, and that of the upgrade."""

_PACKAGES = ("prometheus", "prometheus-alertmanager", "prometheus-node-exporter", "prometheus-blackbox-exporter")
_NO_EXEC = [f"--tmpfs={path}:rw,noexec,nosuid,nodev,mode=1777" for path in ("/tmp", "/var/tmp")]
_JOURNAL = "--volume=/var/log/journal"
"""Otherwise, podman keeps the journal in memory, and the scanner reports its loss after a reboot."""
_PREPARE = """
echo 'Defaults umask=0077' > /etc/sudoers.d/umask
echo 'session optional pam_umask.so umask=0077' >> /etc/pam.d/common-session
echo 'deb [trusted=yes] file:/srv/debs ./' > /etc/apt/sources.list
mkdir -p /var/lib/apt/lists/partial
apt-get update -qq
"""
_CA_ON_HOST = "/etc/ssl/company-ca.pem"
_TELEMETRY = 'telemetry {\n  prometheus_retention_time = "24h"\n  disable_hostname = true\n}\n'
_LISTENER = 'listener "tcp" {\n'
_OPEN_METRICS = "  telemetry {\n    unauthenticated_metrics_access = true\n  }\n"


class Estate(World):
    """`hosts` are the Vault nodes.

    Attributes:
        balancer: the address and the port at which the clients reach Vault.
        program: the server that the nodes run.
    """

    has_own_pki = False
    _strip = _PREPARE

    def __init__(self, lab, network, servers, programs):
        self.program, self._next_program = programs
        self.clock = clock.Clock(lab.directory / "clock")
        self._artifact = dist.build(lab.directory / "dist")
        lab.authority = Authority(lab.directory / "pki", days=3650, days_behind=clock.DAYS)
        super().__init__(lab, network, quick=False)
        self._members = []
        self.balancer = f"{lab.address}:{servers.enter_context(balance_connections(self._members, lab.address))}"
        self._proxy = servers.enter_context(self.clock.serve_proxy(lab.address, self._find_address))
        self.monitor = self._add_host(MONITOR, [])

    @property
    def hosts(self):
        return [host for host in self._network.hosts if host.name != MONITOR]

    def install(self, size):
        super().install(size)
        self.balance()
        self.write_project()

    def write_project(self):
        self.write_inventory()
        for_takeover = {
            "vault_client_addr": f"https://{self.balancer}",
            "vault_certificate_command": self.lab.authority.create_signing_command(),
        }
        (self.home / "group_vars").mkdir(exist_ok=True)
        (self.home / "group_vars/all.yml").write_text(yaml.safe_dump(self._describe_monitoring() | for_takeover))

    def check_out_project(self):
        """Give the second controller the collection, and the team's inventory with its variables."""
        self._install_collection()
        self.write_project()

    def balance(self):
        """Point the load balancer to the present nodes."""
        self._members[:] = [SimpleNamespace(address=f"https://{host.address}:8200") for host in self.hosts]

    def point_shell_to_leader(self):
        self.environment["VAULT_ADDR"] = f"https://{self.find_leader().address}:8200"

    def write_inventory(self):
        """List the present hosts in the team's inventory."""
        self._write_inventory(inventory := self.home / "inventory")
        monitor = f"{MONITOR} ansible_host={self.monitor.address}"
        inventory.write_text(f"{inventory.read_text()}[prometheus]\n{monitor}\n[alertmanager]\n{MONITOR}\n")

    def issue(self, host):
        return self.lab.authority.issue(host.name, [host.name, host.address, self.lab.address], days=90)

    def list_server_files(self, host):
        files = super().list_server_files(host)
        files[handmade.CONFIG] = files[handmade.CONFIG].replace(_LISTENER, _LISTENER + _OPEN_METRICS) + _TELEMETRY
        return files

    def run_timers(self, jobs=("snapshot", "detection")):
        """Start these jobs on all hosts, as their timers do. It is for the alerts to report a failure."""
        for job in jobs:
            start = partial(self.run, script=f"systemctl start custodes-{job} || true")
            with ThreadPoolExecutor() as pool:
                list(pool.map(start, self._network.hosts))

    def run_restore_test(self):
        """The nightly timers start one after another. The leader, which only reports the result, comes last."""
        for host in self.list_with_leader_last():
            self.run(host, "systemctl start custodes-restore-test || true")

    def list_with_leader_last(self):
        leader = self.find_leader()
        return sorted(self.hosts, key=lambda host: host == leader)

    def renew_certificate(self, host):
        self._write_certificate(host, *(file.read_text() for file in self.issue(host)))
        self.run(host, f"systemctl reload {handmade.SERVICE}")

    def reboot_host(self, host):
        self._network.reboot(host, is_clean=True)
        self._resume([host])

    def upgrade(self, host):
        self.program = self._next_program
        podman("cp", str(self.program), f"{host.container}:/root/program")
        self.run(host, f"install /root/program {handmade.PROGRAM} && rm /root/program")
        self.restart(host)

    def wait_for_failure_tolerance(self):
        def is_tolerant():
            leader = self.find_leader()
            return leader and self.ask(leader, "sys/storage/raft/autopilot/state").get("failure_tolerance")

        wait_for("the cluster tolerates the loss of a node", is_tolerant, 180)

    def destroy(self, safe):
        """Delete the nodes and the controller. A second controller has only the kit from the safe."""
        self._members.clear()
        for host in self.hosts:
            self._network.delete(host)
        self._replace_home(safe)

    def add_blank_hosts(self, inventory):
        self._add_hosts("new", 3, inventory, [])

    def _set_up_store(self):
        moto = self.lab.moto = Moto(self.lab.directory / "moto", self.lab.address)
        self.lab.on_stop(moto.stop)
        self.clock.start_store(moto)
        moto.create_bucket(BUCKET, locked=True, kms_key=moto.create_kms_key())
        return moto

    def _create_home(self, *, has_collection):
        super()._create_home(has_collection=False)
        # Ansible must not find the checkout through the Python of the tests.
        self.environment |= {"PYTHONPATH": str(self.clock.directory), "ANSIBLE_COLLECTIONS_SCAN_SYS_PATH": "false"}
        if has_collection:
            self._install_collection()

    def _install_collection(self):
        self.environment["ANSIBLE_STDOUT_CALLBACK"] = "custodes.security_dr.brief"
        command = ["ansible-galaxy", "collection", "install", "--offline", self._artifact]
        subprocess.run(command, cwd=self.home, env=self.environment, stdin=subprocess.DEVNULL, check=True)

    def _add_host(self, name, options):
        mounts = {self.clock.directory: clock.MOUNT, debs(*_PACKAGES): "/srv/debs", self.ca_file: _CA_ON_HOST}
        volumes = [f"--volume={source}:{target}:ro" for source, target in mounts.items()]
        host = super()._add_host(name, [*options, *volumes, *_NO_EXEC, _JOURNAL])
        self.run(host, clock.INSTALL)
        return host

    def _find_address(self, name):
        return next((host.address for host in self._network.hosts if name in (host.name, host.address)), None)

    def _describe_monitoring(self):
        webhooks = {
            name: {"type": "webhook", "url": f"{self.lab.receiver.https}/{name}", "ca_cert": _CA_ON_HOST}
            for name in (PAGER, TICKETS, "heartbeat")
        }
        return {
            "monitoring_rules_install": True,
            "monitoring_rules_scrape_options": {"node": {"proxy_url": self._proxy}},
            # The hosts have the clock and the disks of this machine, whose state is no part of the story.
            "monitoring_rules_overrides": {
                name: {"enabled": False}
                for name in ("HostClockNotSynchronized", "FilesystemAlmostFull", "FilesystemFillingUp")
            },
            "alertmanager_routes_install": True,
            "alertmanager_routes_receivers": webhooks | {"heartbeat": webhooks["heartbeat"] | {"type": "heartbeat"}},
            "alertmanager_routes_critical": [PAGER],
            "alertmanager_routes_default": [TICKETS],
            "alertmanager_routes_watchdog": ["heartbeat"],
        }


@contextmanager
def start_estate(product):
    """Yield the estate on its first day."""
    programs = [binary(version) for version in _VERSIONS[product]]
    first_server = {"LAB_SERVER": product, PROGRAMS[product].variable: str(programs[0])}
    with (
        patch.dict(os.environ, first_server),
        Lab() as lab,
        Hosts(lab.directory / "hosts", []) as network,
        ExitStack() as servers,
    ):
        missing_sandbox()
        network.keep_gateway()
        lab.address = network.gateway
        estate = Estate(lab, network, servers, programs)
        estate.install(3)
        yield estate
