# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster with two sites of up to three hosts. Site A is hand-made (estate.py), and the playbooks set up site B.

    python -m lab.sites hold [auto]      # start the hosts and site A, until Ctrl-C; auto: auto-unseal instead of Shamir
    python -m lab.sites deploy           # run deploy_vault for site B
    python -m lab.sites protect          # run protect_vault, which also writes the kit
    python -m lab.sites save [NAME]      # keep the state of the hosts, the store and the kit
    python -m lab.sites reset [NAME]     # end all faults, and return to a saved state; `bare` has no site B yet
    python -m lab.sites status
    python -m lab.sites off|boot|cut a|b # power a site off, start it again, or cut it off from the controller
    python -m lab.sites partition|heal   # drop the packets between the sites; end that and every cut
    python -m lab.sites delay 40         # milliseconds of simulated round-trip time between the sites
    python -m lab.sites fill 512         # write MiB of data
    python -m lab.sites unseal           # after a boot with a Shamir seal
    python -m lab.sites write [SECONDS]  # write until Ctrl-C, then report the lost writes and the longest pause
    python -m lab.sites on a|b|HOST CMD  # run a shell command as root

The files are in LAB_SITES, by default build/sites. Source operator.sh there to run a playbook by hand.
LAB_SERVER selects OpenBao 2.7 (the default) or Vault 2.0, unless BAO_BIN or VAULT_BIN names another program.
LAB_SITE_SIZE is the number of hosts in each site, by default 3.
The servers have their default timings. Auto-unseal is `static` on OpenBao, and a simulated AWS KMS on Vault.
"""

from __future__ import annotations

import base64
import hashlib
import json
import os
import secrets
import shlex
import shutil
import signal
import sys
import time
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import cached_property
from pathlib import Path
from typing import Any

import ansible
import boto3
import requests
import yaml
from botocore.config import Config

from . import estate
from .binaries import OPENBAO_2_7, PROGRAMS, VAULT_2_0, binary, server
from .cloud import ACCEPTS_FULL_KEY
from .hosts import Hosts
from .lab import Lab
from .molecule import LAUNCHER, vault_mounts
from .operator_shell import create_home
from .pki import write_private
from .playbook import ROOT, Finished, Playbook
from .processes import LabError, wait_for
from .site_network import NAMES, Network, start_network
from .writer import MOUNT, Writer

HOSTS = (*NAMES["a"], *NAMES["b"])
KIT_PASSWORD = "correct horse battery staple"
BUCKET = "backups"
MOUNTED_CODE = "/srv/code"
"""The import path of site_worker.py on the hosts."""

_CODE = {
    Path(ansible.__file__).parent: f"{MOUNTED_CODE}/ansible",
    ROOT / "plugins": f"{MOUNTED_CODE}/ansible_collections/custodes/security_dr/plugins",
}
_FRUGAL_RUNTIME = {"GOMAXPROCS": "1", "GOGC": "300"}
_QUICK_RAFT = {"performance_multiplier": 2, "autopilot_reconcile_interval": "2s"}
_SET_RAFT = 'sed -i "s/^ *performance_multiplier.*/$1/" /srv/secrets/conf/*'

_PATHS = """
cd /
paths=$(ls -d etc/systemd/system etc/custodes* etc/vault.d etc/openbao opt/vault opt/openbao srv/secrets \\
    etc/vault-environment var/lib/custodes* usr/local/bin/custodes 2> /dev/null || true)
"""
_STOP = """
systemctl stop 'custodes*.timer'
systemctl kill --signal=KILL 'custodes*' secrets.service vault.service openbao.service 2> /dev/null || true
systemctl stop 'custodes*' 'secrets*' 'vault*' 'openbao*'
rm -rf /run/vault-recovery.lock
"""
_SAVE = f'{_PATHS}mkdir -p /var/lab; tar -cf "/var/lab/$1.tar" $paths'
_RESTORE = f'{_PATHS}test -e "/var/lab/$1.tar"; rm -rf $paths; tar -xf "/var/lab/$1.tar"; nft flush ruleset'
_START = "systemctl daemon-reload; systemctl reset-failed; systemctl start --no-block multi-user.target timers.target"


class Sites:
    """The running sites, as `start_sites` has described them in this directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.state = json.loads((directory / "estate.json").read_text())
        self.network = Network(**self.state["network"])
        self.names = self.network.names
        self.hosts = [*self.names["a"], *self.names["b"]]
        self.environment: dict[str, str] = self.state["environment"]
        self.inventory, self.kit = directory / "inventory.yml", directory / "vault-kit"
        self.follows: bool = self.state["server"].startswith("OpenBao")
        self.key_shares: list[str] = self.state["shares"] if self.state["seal"] == "shamir" else []

    def playbook(self, name: str, directory: Path, **variables: Any) -> Playbook:
        """Return a playbook of the collection, with the administrator's token. `directory` is for its records."""
        return Playbook(variables, directory, self.inventory, f"custodes.security_dr.{name}", self.playbook_env)

    def deploy(self) -> None:
        """Set up site B."""
        playbook = self.playbook("deploy_vault", self.directory / "deploy", vault_server_unseal_keys=self.key_shares)
        check(playbook.run("--limit=vault_site_b", timeout=1200))

    def protect(self) -> None:
        """Schedule the snapshots on both sites, and write the kit."""
        variables = {
            "vault_store": self.state["store"],
            "vault_store_credentials": self.state["store_keys"],
            **ACCEPTS_FULL_KEY,
            "vault_kit_directory": str(self.kit),
            "vault_kit_password": KIT_PASSWORD,
            "vault_key_shares": self.key_shares,
        }
        check(self.playbook("protect_vault", self.directory / "protect", **variables).run(timeout=1200))

    def save(self, name: str = "initial") -> None:
        """Keep the current state for `reset`. The servers restart, and site A must be the active site."""
        self.network.run(self.hosts, _STOP)
        self.network.run(self.hosts, _SAVE, name)
        saved = self.directory / "saved" / name
        shutil.rmtree(saved, ignore_errors=True)
        saved.mkdir(parents=True)
        (saved / "objects.json").write_text(json.dumps(self.list_objects()))
        if self.kit.exists():
            shutil.copytree(self.kit, saved / "kit")
        self._start()

    def reset(self, name: str = "initial") -> None:
        """End all faults, and return to a saved state."""
        saved = self.directory / "saved" / name
        objects = json.loads((saved / "objects.json").read_text())
        for site in NAMES:
            self.network.boot(site)
        self.network.delay(0)
        self.network.run(self.hosts, _STOP)
        self.network.heal()
        self.network.run(self.hosts, f"{_RESTORE}; rm -rf /run/custodes* /run/lock/custodes*", name)
        for key in set(self.list_objects()) - set(objects):
            self._s3.delete_object(Bucket=BUCKET, Key=key)
        shutil.rmtree(self.kit, ignore_errors=True)
        if (saved / "kit").exists():
            shutil.copytree(saved / "kit", self.kit)
        self._start()

    def unseal(self, hosts: Iterable[str] | None = None) -> None:
        """Wait until the servers of these hosts are unsealed, and give them the key shares if they need them."""

        def is_unsealed(host: str) -> bool:
            for share in self.key_shares if self.ask(host, "sys/seal-status").get("sealed") else ():
                self.ask(host, "sys/unseal", {"key": share})
            return self.ask(host, "sys/seal-status").get("sealed") is False

        for host in self.hosts if hosts is None else hosts:
            wait_for(f"{host} is unsealed", lambda host=host: is_unsealed(host), 120)

    def list_serving(self) -> list[str]:
        """Return the hosts that are powered on and run a server process."""
        found = self.network.run(self.network.list_running(), "pgrep -cf '[ ]server -config' || true")
        return [host for host, count in found.items() if int(count)]

    def ask(self, host: str, path: str, body: Mapping[str, Any] | None = None, timeout: float = 5) -> dict[str, Any]:
        """Send a request with the root token. Return the fields and the `status` of the answer, or nothing."""
        with requests.Session() as session, suppress(OSError):
            session.trust_env, session.verify = False, self.environment["VAULT_CACERT"]
            response = session.request(
                "PUT" if body else "GET",
                f"https://{self.network.hosts[host]['address']}:8200/v1/{path}",
                json=body,
                headers={"X-Vault-Token": self.state["token"]},
                timeout=(1, timeout),
                allow_redirects=False,
            )
            answer = response.json() if response.content else {}
            return {**answer, **(answer.get("data") or {}), "status": response.status_code}
        return {}

    def find_leader(self, sites: str = "ab") -> str | None:
        """Return the first host of these sites that is active."""
        hosts = (host for site in sites for host in self.names[site])
        return next((host for host in hosts if self.ask(host, "sys/health").get("status") == 200), None)

    def wait_leader(self, sites: str = "ab") -> str:
        """Wait until a host of these sites is active, and return it."""
        leaders: list[str | None] = []
        wait_for(f"a leader in {sites}", lambda: bool(leaders.append(self.find_leader(sites)) or leaders[-1]), 120)
        return str(leaders[-1])

    def read_peers(self, leader: str) -> dict[str, bool]:
        """Return whether each member of the leader's Raft configuration votes, by host."""
        names = {host["address"]: name for name, host in self.network.hosts.items()}
        servers = self.ask(leader, "sys/storage/raft/configuration").get("config", {}).get("servers", [])
        return {names[one["address"].partition(":")[0]]: one["voter"] for one in servers}

    def list_voters(self, site: str) -> list[str]:
        """Return the hosts that vote, as the leader of this site has them."""
        return sorted(host for host, votes in self.read_peers(self.wait_leader(site)).items() if votes)

    def writer(self, interval: float = 0.5) -> Writer:
        """Return a client of all nodes."""
        addresses = {host: self.network.hosts[host]["address"] for host in self.hosts}
        return Writer(addresses, self.environment["VAULT_CACERT"], self.state["token"], interval)

    def list_keys(self, prefix: str, sites: str = "ab") -> list[str]:
        """Return the keys below a path, as the leader has them."""
        answer = self.ask(self.wait_leader(sites), f"{prefix}?list=true", timeout=60)
        if answer.get("status") not in (200, 404):
            raise LabError(f"Cannot list {prefix}: {answer}")
        return list(answer.get("keys", []))

    def fill(self, mebibytes: int) -> None:
        """Write random data, in values of 512 KiB."""
        leader, prefix = self.wait_leader(), f"{MOUNT}/fill-{secrets.token_hex(4)}"

        def write(number: int) -> None:
            value = {"value": base64.b64encode(os.urandom(384 * 1024)).decode()}
            if (answer := self.ask(leader, f"{prefix}/{number}", value, 120)).get("status") != 204:
                raise LabError(f"Cannot write {prefix}/{number} to {leader}: {answer}")

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(write, range(2 * mebibytes)))

    @contextmanager
    def pause_store(self) -> Iterator[None]:
        """Let the store answer no request during the block."""
        os.kill(self.state["store_pid"], signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.state["store_pid"], signal.SIGCONT)

    def list_objects(self) -> list[str]:
        """Return the keys of the objects in the store."""
        return [one["Key"] for one in self._s3.list_objects_v2(Bucket=BUCKET).get("Contents", [])]

    def read_object(self, key: str) -> bytes:
        """Return the content of an object in the store."""
        return bytes(self._s3.get_object(Bucket=BUCKET, Key=key)["Body"].read())

    def describe(self) -> Iterator[str]:
        """Yield a line for each host, and the peers of each leader."""
        script = "nft list tables; [ ! -e /etc/custodes/site.json ] || cat /etc/custodes/site.json"
        details = self.network.run(self.network.list_running(), script)
        for host in self.hosts:
            health = self.ask(host, "sys/health").get("status", "no answer") if host in details else "off"
            yield f"{host} {self.network.hosts[host]['address']} {health} {' '.join(details.get(host, '').split())}"
            if health == 200:
                yield f"     voters: {self.read_peers(host)}"

    def _start(self) -> None:
        script = (
            f"{_START}; for unit in secrets vault openbao; do systemctl is-enabled $unit 2> /dev/null || true; done"
        )
        enabled = [host for host, states in self.network.run(self.hosts, script).items() if "enabled" in states.split()]
        self.unseal(enabled)
        self.wait_leader("a")
        for host in enabled:
            wait_for(f"{host} has a leader", lambda host=host: bool(self.ask(host, "sys/leader").get("leader_address")))

    @property
    def playbook_env(self) -> dict[str, str]:
        """The variables with which a playbook reaches Vault and the store."""
        return {name: value for name, value in self.environment.items() if name.startswith(("VAULT_", "AWS_"))}

    @cached_property
    def _s3(self) -> Any:
        keys = self.state["store_keys"]
        return boto3.session.Session(keys["access_key"], keys["secret_key"], region_name="eu-central-1").client(
            "s3", endpoint_url=self.state["store"].partition("endpoint_url=")[2], config=Config(proxies={})
        )


def check(finished: Finished) -> Finished:
    """Return the result of a playbook. Raises LabError with the end of its output if it has failed."""
    if finished.rc != 0:
        raise LabError(f"ansible-playbook ended with exit status {finished.rc}:\n{finished.output[-6000:]}")
    return finished


def select_server(product: str | None = None) -> None:
    """Make `server` return the newest version of this product, by default that of LAB_SERVER."""
    product = os.environ["LAB_SERVER"] = product or os.environ.get("LAB_SERVER") or "openbao"
    if (program := PROGRAMS.get(product)) and program.variable not in os.environ:
        os.environ[program.variable] = str(binary(VAULT_2_0 if product == "vault" else OPENBAO_2_7))


@contextmanager
def start_sites(directory: Path, *, auto_unseal: bool, size: int = 3, quick: bool = False) -> Iterator[Sites]:
    """Start `size` hosts in each site, the store and site A. Site B has empty hosts.

    With `quick`, elections and autopilot take less than half of their default time, and the servers use one thread.
    """
    directory.mkdir(mode=0o700, parents=True)
    with Lab() as lab:
        (sockets := lab.directory / "ssh").mkdir()
        with start_network(directory, {**vault_mounts(directory), **_CODE}, sockets, size) as (network, a, b):
            lab.address = b.gateway
            network.run([*network.names["a"], *network.names["b"]], "tar -C / -xf /srv/venv.tar")
            seal, options, credentials = _choose_seal(lab) if auto_unseal else ("shamir", {}, {})
            nodes, s3 = estate.install(a, lab, multiplier=5), lab.seaweedfs
            if quick:
                raft = r"\n".join(f"  {name} = {json.dumps(value)}" for name, value in _QUICK_RAFT.items())
                network.run(network.names["a"], _SET_RAFT, raft)
            settings = "".join(f"Environment={name}={value}\n" for name, value in credentials.items())
            network.run(network.names["a"], _ADD_ENVIRONMENT, settings)
            state = {
                "network": vars(network),
                "server": str(server()),
                "store_pid": s3.pid,
                "seal": seal,
                "containers": [node.container for node in nodes],
                "urls": [f"https://{node.address}:8200" for node in nodes],
                "seals": {seal: estate.format_seal(seal, options) if auto_unseal else ""},
                "store": f"s3://{s3.create_bucket(BUCKET)}/prod?endpoint_url={s3.endpoint}",
                "store_keys": {"access_key": s3.access_key, "secret_key": s3.secret_key},
                "environment": {
                    **create_home(directory / "home", has_collection=False),
                    "VAULT_ADDR": f"https://{nodes[0].address}:8200",
                    "VAULT_CACERT": str(lab.authority.ca_file),
                    "AWS_ACCESS_KEY_ID": s3.access_key,
                    "AWS_SECRET_ACCESS_KEY": s3.secret_key,
                },
            }
            estate.Estate(directory, state).initialize(seal)
            sites = Sites(directory)
            inventory = _format_inventory(lab, network, a, b)
            inventory["vault_site_b"]["vars"] |= {
                "vault_server_seal_type": seal,
                "vault_server_seal_options": options,
                "vault_server_environment": {**credentials, **(_FRUGAL_RUNTIME if quick else {})},
                "vault_server_raft": _QUICK_RAFT if quick else {},
            }
            write_private(sites.inventory, yaml.safe_dump(inventory).encode())
            for path, body in (
                ("sys/storage/raft/autopilot/configuration", {"server_stabilization_time": "4s" if quick else "10s"}),
                (f"sys/mounts/{MOUNT}", {"type": "kv"}),
            ):
                if (answer := sites.ask(sites.wait_leader("a"), path, body, 60)).get("status") != 204:
                    raise LabError(f"Cannot write {path}: {answer}")
            yield sites


_ADD_ENVIRONMENT = 'printf "[Service]\\n%s" "$1" >> /lib/systemd/system/secrets.service; systemctl daemon-reload'


def _choose_seal(lab: Lab) -> tuple[str, dict[str, str], dict[str, str]]:
    """Return the type of an auto-unseal, its options, and the environment with its secrets."""
    if server().product == "OpenBao":
        return "static", {"current_key_id": "lab", "current_key": "env://SEAL_KEY"}, {"SEAL_KEY": secrets.token_hex(32)}
    kms = lab.moto
    return "awskms", {"region": kms.region, "endpoint": kms.endpoint, "kms_key_id": kms.key_id}, kms.environment


def _format_inventory(lab: Lab, network: Network, a: Hosts, b: Hosts) -> dict[str, Any]:
    standby = {}
    for name in network.names["b"]:
        cert_file, key_file = lab.authority.issue(name, [name, b.host(name).address])
        files = {"vault_server_tls_cert": str(cert_file), "vault_server_tls_key": str(key_file)}
        standby[name] = network.connection(b, name) | files
    variables = {
        "vault_server_install_method": "binary",
        "vault_server_binary": LAUNCHER,
        "vault_server_binary_on_host": True,
        "vault_server_checksum": f"sha256:{hashlib.sha256(b.run(NAMES['b'][0], 'cat', LAUNCHER).encode()).hexdigest()}",
        "vault_server_cluster_name": "prod",
    }
    return {
        "all": {"vars": {"vault_product": server().product.lower()}},
        "vault": {"hosts": {name: network.connection(a, name) for name in network.names["a"]}},
        "vault_site_b": {"hosts": standby, "vars": variables},
    }


def _hold(directory: Path, seal: str = "shamir") -> None:
    if directory.exists():
        raise LabError(f"{directory} exists. Stop the process that holds it, or delete the directory.")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    select_server()
    size = int(os.environ.get("LAB_SITE_SIZE") or 3)
    try:
        with start_sites(directory, auto_unseal={"shamir": False, "auto": True}[seal], size=size) as sites:
            sites.save("bare")
            variables = {"ANSIBLE_INVENTORY": str(sites.inventory), **sites.playbook_env}
            lines = [f"# Key shares: {' '.join(sites.state['shares'])}", f"# Password of the kit: {KIT_PASSWORD}"]
            lines += [f"export {name}={shlex.quote(value)}" for name, value in variables.items()]
            write_private(directory / "operator.sh", "".join(f"{line}\n" for line in lines).encode())
            print(f"ready: {server()} in {directory}, held by process {os.getpid()}", flush=True)
            while True:
                signal.pause()
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def _write(sites: Sites, seconds: str = "3600") -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with sites.writer() as writer, suppress(KeyboardInterrupt):
        time.sleep(float(seconds))
    lost = writer.list_lost(sites.list_keys(writer.prefix))
    print(f"{len(writer.writes)} acknowledged, {len(lost)} lost, longest pause {writer.longest_pause:.1f} s")


def _run_command(sites: Sites, verb: str, arguments: list[str]) -> None:
    def run_on(where: str, script: str) -> None:
        for host, output in sites.network.run(sites.names.get(where, [where]), f"({script}) 2>&1 || true").items():
            print(*(f"{host}: {line}" for line in output.splitlines()), sep="\n")

    network = sites.network
    {
        **{name: getattr(sites, name) for name in ("deploy", "protect", "save", "reset")},
        "off": network.power_off,
        "boot": network.boot,
        "cut": network.cut_off,
        "on": run_on,
        "partition": network.partition,
        "heal": network.heal,
        "status": lambda: print(*sites.describe(), sep="\n"),
        "delay": lambda milliseconds: network.delay(float(milliseconds)),
        "fill": lambda mebibytes: sites.fill(int(mebibytes)),
        "unseal": lambda: sites.unseal(sites.list_serving()),
        "write": lambda *seconds: _write(sites, *seconds),
    }[verb](*arguments)


def main(arguments: list[str]) -> int:
    """Run the command line; return its exit status."""
    verbs = "hold deploy protect save reset status off boot cut partition heal delay fill unseal write on"
    if not arguments or arguments[0] not in verbs.split():
        sys.stderr.write(str(__doc__))
        return 2
    directory = Path(os.environ.get("LAB_SITES") or ROOT / "build" / "sites").absolute()
    try:
        if arguments[0] == "hold":
            _hold(directory, *arguments[1:])
        else:
            _run_command(Sites(directory), arguments[0], arguments[1:])
    except (LabError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
