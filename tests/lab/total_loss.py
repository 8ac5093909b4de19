# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster that loses its machines and its operator's home directory. Only the store and a copy of the kit remain.

Vault has a simulated AWS KMS and certificates of an outside CA. OpenBao has a Shamir seal and certificates of its own
PKI. The hosts resolve each other's names. The controller does not: only its SSH configuration has their addresses.
"""

import http.client
import json
import secrets
import shutil
import socket
import ssl
import tempfile
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import read_collection

from . import handmade
from .binaries import server
from .cloud import ACCEPTS_FULL_KEY
from .debian import missing_sandbox
from .estate import format_seal
from .hosts import USER, Hosts, wheels
from .lab import Lab
from .operator_shell import create_home
from .pki import write_private
from .playbook import ROOT, Run, ansible_playbook
from .processes import LabError, spawn, wait_for
from .sites import BUCKET, KIT_PASSWORD, check, select_server

_OPTIONAL_LOCK = ROOT / "roles/vault_snapshot/files/optional.lock"
"""Pins cryptography, which a proof on a node needs."""
DOMAIN = "vault.test"
NEW_HOSTS = "new-hosts"
RECOVER = ("-i", NEW_HOSTS, "recover-vault.yml")
REPLACE = ("-i", NEW_HOSTS, "replace-vault-node.yml")
BESIDE_KIT = (NEW_HOSTS, "vault-recovery", "__pycache__")
"""Names in the kit's directory that are no part of the kit."""

_LARGE_BYTES = 16 << 20
_READ_CAPABILITY = "--cap-add=DAC_READ_SEARCH"
"""Unlike a machine, a container cannot give this to the service that archives the Raft log."""
NO_MIRROR = "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*"
_WRITE = 'while [ $# -gt 0 ]; do mkdir -p "${1%/*}"; printf %s "$2" > "$1"; shift 2; done'
_SSH_CONFIG = """\
User {user}
IdentityFile {key}
UserKnownHostsFile /dev/null
StrictHostKeyChecking no
LogLevel ERROR
ControlMaster auto
ControlPersist 60s
"""
_SIGNER_POLICY = """\
path "pki/sign/servers" { capabilities = ["update"] }
path "pki/roles*" { capabilities = ["read", "list"] }
"""


class World:
    """The hosts, the store and the operator's machine.

    Attributes:
        withheld: the values in the server's environment file that must not leave a node.
        server_name: the name in a certificate that all nodes share.
        ca_file: the CA that the clients have always trusted.
        environment: that of the operator's shell. After a loss, it has nothing about Vault or the store.
    """

    layout = handmade
    server_name = None
    can_lock = False
    _strip = f"{NO_MIRROR} /usr/bin/openssl"

    def __init__(self, lab, network, *, quick):
        self.lab, self._network, self._quick = lab, network, quick
        self.s3 = self._set_up_store()
        self.store = f"s3://{BUCKET}/prod?endpoint_url={self.s3.endpoint}"
        self.ca_file = lab.authority.ca_file
        self.token, self.pki_token, self.shares = "", "", []
        self.ssh_config = lab.directory / "ssh_config"
        self.ssh_config.write_text(_SSH_CONFIG.format(user=USER, key=network.key_file))
        self._generation, self._saved_objects = 0, None
        self._saved_kit = lab.directory / "saved-kit"
        self._index = [wheels(), wheels(_OPTIONAL_LOCK)]
        self._create_home(has_collection=True)
        self._set_up_seal()

    def _set_up_store(self):
        self.lab.seaweedfs.create_bucket(BUCKET, locked=self.can_lock)
        return self.lab.seaweedfs

    def _set_up_seal(self):
        if self.has_own_pki:
            self._seal, self.withheld = "", {"METRICS_LICENSE": secrets.token_hex(16)}
        else:
            kms = self.lab.moto
            self._seal = format_seal(
                "awskms", {"region": kms.region, "endpoint": kms.endpoint, "kms_key_id": kms.key_id}
            )
            self.withheld = {"AWS_ACCESS_KEY_ID": kms.access_key, "AWS_SECRET_ACCESS_KEY": kms.secret_key}

    @property
    def has_own_pki(self):
        return server().product == "OpenBao"

    @property
    def hosts(self):
        return self._network.hosts

    @property
    def kit(self):
        return self.home / "vault-kit"

    def install(self, size):
        """Install and initialize the cluster, and give the operator a login and the file `inventory`."""
        self._add_hosts("old", size, self.home / "inventory", [f"--volume={server().path}:/mnt/program:ro"])
        for host in self.hosts:
            self._write_files(host, self.list_server_files(host))
            self._write_certificate(host, *(file.read_text() for file in self.issue(host)))
            self.run(host, f"install -D /mnt/program {self.layout.PROGRAM}{self.layout.SET_UP}")
            self.run(host, f"systemctl start {self.layout.SERVICE}")
        self._initialize()
        if self.has_own_pki:
            self._move_to_own_pki()
        if server().product == "Vault":
            self.write("sys/audit/main", type="file", options={"file_path": self.layout.AUDIT_LOG})
        self.write("sys/mounts/apps", type="kv")
        self.write("apps/first", value="first")
        wait_for("all nodes vote", lambda: len(self.list_voters()) == size, 180)
        self.environment |= {
            "VAULT_ADDR": f"https://{self.hosts[0].address}:8200",
            "VAULT_CACERT": str(shutil.copy(self.ca_file, self.home / "ca.pem")),
            "VAULT_TOKEN": self.token,
        }

    def list_server_files(self, host):
        environment = {"GOMAXPROCS": "1", "AWS_EC2_METADATA_DISABLED": "true", **self.withheld}
        return handmade.list_files(host, self.hosts, self._seal, environment, quick=self._quick)

    def issue(self, host):
        """Let the outside CA write NAME.pem and NAME.key to its directory, and return both paths."""
        return self.lab.authority.issue(host.name, [host.name, host.address])

    @property
    def protection(self):
        """The variables that answer the required questions of protect_vault."""
        return {
            "vault_store": self.store,
            "vault_store_credentials": {"access_key": self.s3.access_key, "secret_key": self.s3.secret_key},
            **ACCEPTS_FULL_KEY,
            "vault_kit_password": KIT_PASSWORD,
        }

    def protect(self, **variables):
        """Run protect_vault. By default, only Vault's run gets the key shares, for the escrow snapshot."""
        variables.setdefault("vault_key_shares", [] if self.has_own_pki else self.shares)
        run = self.start(
            *("-i", "inventory", "custodes.security_dr.protect_vault"),
            cwd=self.home,
            **self.protection,
            **variables,
        )
        return check(run.finish())

    def lose(self):
        """Delete the hosts and the home directory. A new home at another path has only a copy of the kit."""
        if not self.kit.exists():
            raise LabError(f"There is no kit at {self.kit}, so nothing was deleted. Protect the cluster first.")
        self._network.delete_hosts()
        self._replace_home(self.kit)
        if self._saved_objects is None:
            self._saved_objects = self.read_objects()
            shutil.copytree(self.kit, self._saved_kit)

    def reset(self):
        """Return to the moment after the first loss."""
        if self._saved_objects is None:
            raise LabError("There is no state to return to. Lose the cluster first.")
        self._network.delete_hosts()
        self._replace_home(self._saved_kit)
        self._reset_store()

    def _reset_store(self):
        objects = self.read_objects()
        for key in objects.keys() - self._saved_objects.keys():
            self.s3.s3().delete_object(Bucket=BUCKET, Key=key)
        for key, content in self._saved_objects.items() - objects.items():
            self.s3.s3().put_object(Bucket=BUCKET, Key=key, Body=content)

    def blank(self, count):
        """Replace the hosts with blank ones that have new names and addresses, and list them in NEW_HOSTS."""
        if self._saved_objects is None:
            raise LabError("The first cluster still runs. Lose it first.")
        self._network.delete_hosts()
        self._generation += 1
        self._add_hosts(f"new{self._generation}", count, self.kit / NEW_HOSTS, [])

    def swap(self, lost, name):
        """Delete one host, and return a blank one. NEW_HOSTS lists that with the living nodes."""
        self._network.delete(lost)
        host = self._add_host(name, [])
        self._write_inventory(self.kit / NEW_HOSTS)
        return host

    def reboot(self):
        """Cut the power of all hosts, and wait until their servers have a leader again."""
        self._network.reboot()
        self._resume(self.hosts)

    def restart(self, host):
        self.run(host, f"systemctl restart {self.layout.SERVICE}")
        self._resume([host])

    def find_leader(self):
        return next((host for host in self.hosts if self.ask(host, "sys/health", verify=False)["status"] == 200), None)

    def _resume(self, hosts):
        for host in hosts:
            self._unseal(host)
        wait_for("a leader", self.find_leader, 120)
        for host in hosts:
            self._wait(host, "apps/first", "value", verify=False)

    @property
    def answers(self):
        """The variables that answer each question of a recovery but that about the takeover."""
        answers = {"vault_recovery_server_secrets": {**self.withheld, handmade.PLUGIN: handmade.PLUGIN_TEXT}}
        if self.has_own_pki:
            answers |= {"vault_key_shares": self.shares, "vault_recovery_pki_token": self.pki_token}
        return answers

    @property
    def clients(self):
        """The variable with which a takeover finds its clients. Without a load balancer, they use the first node."""
        return {"vault_client_addr": f"https://{self.hosts[0].address}:8200"}

    @property
    def takeover(self):
        """The variables of a takeover without a terminal."""
        return {"vault_recovery_takeover": True, **self.clients, **self.answers}

    @property
    def typed_secrets(self):
        """The answers to the questions for the server's secrets."""
        copy = self.lab.directory / "plugin"
        copy.write_text(handmade.PLUGIN_TEXT)
        return {**self.withheld, handmade.PLUGIN: str(copy)}

    def start(self, *arguments, cwd=None, **variables):
        """Start ansible-playbook without a terminal, by default in the kit."""
        directory = Path(tempfile.mkdtemp(prefix="run-", dir=self.lab.directory))
        write_private(directory / "variables.json", json.dumps(variables).encode())
        write_private(directory / "password", KIT_PASSWORD.encode())
        command = [*ansible_playbook(), *arguments, "-e", f"@{directory}/variables.json"]
        cwd = cwd or self.kit
        environment = self.environment | {
            "PWD": str(cwd),
            "ANSIBLE_ASK_VAULT_PASS": "false",
            "ANSIBLE_VAULT_PASSWORD_FILE": str(directory / "password"),
        }
        with (directory / "output").open("wb") as log:
            return Run(spawn(command, log, env=environment, cwd=cwd), directory / "output", cwd / "vault-recovery")

    def run(self, host, script, *arguments):
        """Run a shell script as root, and return its output. Raises LabError."""
        return self._network.run(host.name, "sh", "-ec", script, "sh", *arguments)

    def ask(self, host, path, body=None, *, verify=True, method=None):
        """Send a request with the root token. Return the fields and the `status` of the answer, or the `error`.

        With `verify`, the client trusts only `ca_file`.
        """
        context = ssl.create_default_context(cafile=self.ca_file)
        if not verify:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        method = method or ("PUT" if body else "GET")
        headers = {"X-Vault-Token": self.token}
        try:
            with closing(http.client.HTTPSConnection(host.address, 8200)) as connection:
                plain = socket.create_connection((host.address, 8200), 120)
                connection.sock = context.wrap_socket(plain, server_hostname=self.server_name or host.address)
                connection.request(method, f"/v1/{path}", body and json.dumps(body), headers)
                response = connection.getresponse()
                answer = json.loads(response.read() or "{}")
        except OSError as error:
            return {"status": None, "error": str(error)}
        return {**answer, **(answer.get("data") or {}), "status": response.status}

    def write(self, path, **body):
        """Return the answer to a write. Repeat it, because a new leader and a new mount refuse the first ones."""
        answers = []

        def is_accepted():
            answers.append(self.ask(self.hosts[0], path, body))
            return answers[-1]["status"] in (200, 204)

        with suppress(LabError):
            wait_for(path, is_accepted)
            return answers[-1]
        raise LabError(f"Cannot write {path}: {answers[-1]}")

    def list_voters(self):
        """Return the node ID of each voter."""
        answer = self.ask(self.hosts[0], "sys/storage/raft/configuration", verify=False)
        return [one["node_id"] for one in answer.get("config", {}).get("servers", []) if one["voter"]]

    def list_objects(self):
        """Return the size, the checksum and the time of each object in the store."""
        return {one["Key"]: one for one in self.s3.s3().list_objects_v2(Bucket=BUCKET).get("Contents", [])}

    def list_snapshots(self):
        """Return the keys of the backups. Escrow snapshots and saved programs have the same suffix, in subfolders."""
        return {key for key in self.list_objects() if key.endswith(".snap") and key.count("/") == 1}

    def read_objects(self):
        """Return the content of each object but the programs."""
        keys = [key for key, one in self.list_objects().items() if one["Size"] < _LARGE_BYTES]
        return {key: self.s3.s3().get_object(Bucket=BUCKET, Key=key)["Body"].read() for key in keys}

    def add_to_index(self, directory):
        """Offer further wheels to this and each later controller."""
        self._index.append(directory)
        self.environment["PIP_FIND_LINKS"] += f" {directory}"

    def _create_home(self, *, has_collection):
        self.home = Path(tempfile.mkdtemp(prefix="home-", dir=self.lab.directory))
        self.environment = {
            **create_home(self.home, has_collection=has_collection),
            # ssh ignores HOME. This also turns off Ansible's compression, which only costs CPU time on local hosts.
            # Ansible shares a connection, as it does by default, only if its own arguments have ControlPersist.
            "ANSIBLE_SSH_ARGS": f"-F {self.ssh_config} -o ControlPersist=60s",
            # These directories simulate the controller's package index.
            "PIP_NO_INDEX": "1",
            "PIP_FIND_LINKS": " ".join(map(str, self._index)),
        }
        (self.home / ".ansible.cfg").write_text("[defaults]\ninternal_poll_interval = 0.01\n")

    def _replace_home(self, kit):
        lost = self.home
        self._create_home(has_collection=False)
        shutil.copytree(kit, self.kit, ignore=shutil.ignore_patterns(*BESIDE_KIT))
        shutil.rmtree(lost)

    def _add_hosts(self, prefix, count, inventory, options):
        for number in range(1, count + 1):
            self._add_host(f"{prefix}-{number}.{DOMAIN}", options)
        self._write_inventory(inventory)

    def _add_host(self, name, options):
        host = self._network.add(name, [*options, _READ_CAPABILITY])
        self.run(host, self._strip)
        # A reinstalled host keeps its name.
        config = self.ssh_config.read_text().replace(f"Host {name}\n", "Host lost\n")
        self.ssh_config.write_text(f"{config}Host {name}\n  HostName {host.address}\n")
        return host

    def _write_inventory(self, inventory):
        inventory.write_text("[vault]\n" + "".join(f"{host.name}\n" for host in self.hosts))

    def _write_files(self, host, files):
        self.run(host, _WRITE, *(word for pair in files.items() for word in pair))

    def _write_certificate(self, host, certificate, key):
        files = {self.layout.CA: self.ca_file.read_text(), self.layout.CERTIFICATE: certificate, self.layout.KEY: key}
        self._write_files(host, files)

    def _wait(self, host, path, field, *, verify=True):
        try:
            wait_for(f"{field} in {path} of {host.name}", lambda: self.ask(host, path, verify=verify).get(field), 120)
        except LabError as error:
            raise LabError(f"{error}\n{self.run(host, f'journalctl -n 20 -u {self.layout.SERVICE}')}") from None

    def _initialize(self):
        kind = "recovery" if self._seal else "secret"
        self._wait(self.hosts[0], "sys/seal-status", "type")
        keys = self.write("sys/init", **{f"{kind}_shares": 3, f"{kind}_threshold": 2})
        self.token = keys["root_token"]
        self.shares = keys["recovery_keys_base64" if self._seal else "keys_base64"][:2]
        for host in self.hosts:
            self._unseal(host)
            self._wait(host, "sys/leader", "leader_address")
        if self._quick:
            self.write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")

    def _unseal(self, host):
        # A node accepts no share before it has joined the leader.
        self._wait(host, "sys/seal-status", "initialized", verify=False)
        if self.ask(host, "sys/seal-status", verify=False)["type"] == "shamir":
            for share in self.shares:
                self.ask(host, "sys/unseal", {"key": share}, verify=False)

    def _move_to_own_pki(self):
        self.write("sys/mounts/pki", type="pki", config={"max_lease_ttl": "8760h"})
        root = self.write("pki/root/generate/internal", common_name="prod root", key_type="ec", ttl="8760h")
        self.write("pki/roles/servers", allowed_domains=DOMAIN, allow_subdomains=True, key_type="ec", ttl="2160h")
        self.write("sys/policies/acl/signer", policy=_SIGNER_POLICY)
        self.pki_token = self.write("auth/token/create-orphan", policies=["signer"])["auth"]["client_token"]
        issued = {one: self.write("pki/issue/servers", common_name=one.name, ip_sans=one.address) for one in self.hosts}
        self.ca_file = self.lab.directory / "own-ca.pem"
        self.ca_file.write_text(f"{root['certificate']}\n")
        for host, answer in issued.items():
            self._write_certificate(host, answer["certificate"], answer["private_key"])
            self.run(host, f"systemctl reload {self.layout.SERVICE}")
            self._wait(host, "sys/leader", "leader_address")


def check_all_but_clients(world, finished):
    """Return a takeover whose only open point is that of the clients, who reject the temporary certificates."""
    record = json.loads(max(world.kit.glob("vault-recovery/recovery-*.json")).read_text())
    points = [remark["text"] for remark in record["remarks"] if remark["kind"] == "open_point"]
    if finished.rc == 0 or len(points) != 1 or record["clients"]["served_at"] or "clients" not in points[0]:
        raise LabError(f"The takeover has not ended with the clients as its one open point:\n{finished.output}")
    return finished


def copy_collection(directory):
    """Replace the directory with the collection of this checkout."""
    if directory.is_symlink():
        # It may lead to the checkout, whose pages would get the links of a kit.
        directory.unlink()
    shutil.rmtree(directory, ignore_errors=True)
    for name, content in read_collection(ROOT).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content)


class LockingWorld(World):
    """The bucket can lock, and the keys have the printed policies."""

    can_lock = True

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.agent_key, self.kit_key = self.s3.create_keys(self.s3.expire_versions(BUCKET), "prod")
        self._saved_versions = None

    @property
    def protection(self):
        return {
            "vault_store": self.store,
            "vault_store_credentials": self.agent_key,
            "vault_kit_password": KIT_PASSWORD,
        }

    @property
    def answers(self):
        return super().answers | {"vault_store_credentials": self.agent_key}

    def lose(self):
        super().lose()
        self._saved_versions = self._saved_versions or self._list_versions()

    def _reset_store(self):
        for key, version in self._list_versions() - self._saved_versions:
            self.s3.s3().delete_object(Bucket=BUCKET, Key=key, VersionId=version, BypassGovernanceRetention=True)

    def _list_versions(self):
        pages = self.s3.s3().get_paginator("list_object_versions").paginate(Bucket=BUCKET)
        versions = (one for page in pages for kind in ("Versions", "DeleteMarkers") for one in page.get(kind, ()))
        return {(one["Key"], one["VersionId"]) for one in versions}


@contextmanager
def start_world(product, size, *, quick=True, kind=World):
    """Yield a world with an unprotected cluster. Without `quick`, the servers have their default timings."""
    select_server(product)
    with Lab() as lab, Hosts(lab.directory / "hosts", []) as network:
        # Put bubblewrap on PATH, whichever layer ran before. If it cannot work here, proofs run on a host.
        missing_sandbox()
        network.keep_gateway()
        lab.address = network.gateway
        world = kind(lab, network, quick=quick)
        world.install(size)
        yield world
