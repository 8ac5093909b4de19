# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster that somebody has installed by hand, on the hosts of the Molecule scenario `protect`.

It shares no name or path with the role vault_server. `python -m lab.molecule up protect` creates it. Then:

    python -m lab.estate list           # print the files of the nodes and of the kit, and the objects in Vault
    python -m lab.estate wipe           # destroy all data, and start empty nodes
    python -m lab.estate shamir         # wipe, and initialize a new cluster with a Shamir seal
    python -m lab.estate awskms         # the same with auto-unseal; only with LAB_EXTRA=1, which starts a KMS
    python -m lab.estate lose-kms       # wipe, and start the nodes without a seal
    python -m lab.estate renew-ca       # give the nodes certificates of a new CA, which replaces that in VAULT_CACERT
"""

from __future__ import annotations

import json
import secrets
import shlex
import sys
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import requests
import yaml

from .binaries import server
from .hosts import Host, Hosts, podman, wheels
from .lab import Lab
from .operator_shell import create_home
from .pki import Authority, write_private
from .playbook import ROOT
from .processes import LabError, wait_for

NODES = ("kv-a", "kv-b", "kv-c")
TESTER = "tester"
"""A further host, with the server's program, for the group vault_restore_test."""
MOUNTED_PROGRAM = "/srv/vault"
SECRET = "apps/data/database"

ADMINISTRATOR_POLICY = """\
path "sys/mounts" { capabilities = ["read"] }
path "sys/mounts/*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/auth/*" { capabilities = ["create", "update", "delete", "sudo"] }
path "auth/*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }
path "sys/policies/acl" { capabilities = ["list"] }
path "sys/policies/acl/*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }
"""
"""Manages mounts, auth methods and policies. It reads no secret, no snapshot and no state of Raft."""

_UNIT = """\
[Unit]
After=network.target

[Service]
User=secrets
# With one thread and fewer garbage collections, the server uses less CPU time.
Environment=GOMAXPROCS=1 GOGC=300 AWS_EC2_METADATA_DISABLED=true
ExecStart=/srv/bin/vault server -config=/srv/secrets/conf
KillSignal=SIGINT

[Install]
WantedBy=multi-user.target
"""
_CONFIG = """\
cluster_name = "prod"
api_addr = "https://{address}:8200"
cluster_addr = "https://{address}:8201"
{extra}

listener "tcp" {{
  address = "0.0.0.0:8200"
  tls_cert_file = "/srv/secrets/tls/node.crt"
  tls_key_file = "/srv/secrets/tls/node.key"
}}

storage "raft" {{
  path = "/srv/secrets/raft"
  node_id = "node{number}"
  performance_multiplier = {multiplier}
{joins}}}
"""
_JOIN = """\
  retry_join {{
    leader_api_addr = "https://{address}:8200"
    leader_ca_cert_file = "/srv/secrets/tls/company-ca.crt"
  }}
"""
_INSTALL = """
useradd --system --home-dir /srv/secrets secrets
mkdir -p /srv/secrets/conf /srv/secrets/tls /srv/bin
# An installed program belongs to root, and everybody can run it. A copy takes seconds.
if [ "$(stat -c %u:%a /srv/vault)" = 0:755 ]; then ln -s /srv/vault /srv/bin; else install /srv/vault /srv/bin; fi
while [ $# -gt 0 ]; do printf %s "$2" > "$1"; shift 2; done
chown -R secrets: /srv/secrets
chmod -R go= /srv/secrets
systemctl enable --quiet secrets
"""
_RENEW = """
for name in company-ca.crt node.crt node.key; do printf %s "$1" > /srv/secrets/tls/$name; shift; done
systemctl kill --signal=HUP secrets
"""
_DESTROY = """
systemctl kill --signal=KILL secrets 2> /dev/null || true
systemctl stop secrets
rm -rf /srv/secrets/raft
install -d -o secrets -m 700 /srv/secrets/raft
"""


class Estate:
    """The running nodes. `state` is the content of estate.json in the scenario's directory."""

    def __init__(self, directory: Path, state: dict[str, Any] | None = None) -> None:
        self._directory = directory
        self.state = state or json.loads((directory / "estate.json").read_text())

    def wipe(self, seal: str | None = None) -> None:
        """Destroy the data of all nodes, and start them empty. `seal` replaces their seal stanza."""
        self._run_on_nodes(_DESTROY)
        change = "" if seal is None else f"printf %s {shlex.quote(seal)} > /srv/secrets/conf/seal.hcl\n"
        self._run_on_nodes(f"{change}systemctl start secrets")
        for url in self.state["urls"]:
            self._wait(url, "sys/seal-status", "type")

    def initialize(self, seal: str) -> None:
        """Start a new cluster with one secret, and write its keys to estate.json and operator.sh."""
        if seal not in self.state["seals"]:
            raise LabError(f"The estate has no KMS for the seal {seal}. Create it with LAB_EXTRA=1.")
        self.wipe(self.state["seals"][seal])
        first, kind = self.state["urls"][0], "secret" if seal == "shamir" else "recovery"
        keys = self._request(first, "sys/init", {f"{kind}_shares": 5, f"{kind}_threshold": 3})
        shares = (keys.get("recovery_keys_base64") or keys["keys_base64"])[:3]
        self.state |= {"token": keys["root_token"], "shares": shares, "value": secrets.token_hex(8)}
        for url in self.state["urls"]:
            # A node accepts no share before it has joined the leader.
            self._wait(url, "sys/seal-status", "initialized")
            for share in shares if seal == "shamir" else ():
                self._request(url, "sys/unseal", {"key": share})
            self._wait(url, "sys/leader", "leader_address")
            if url == first:
                # By default, a new node votes only after it was stable for 10 seconds.
                self._write("sys/storage/raft/autopilot/configuration", {"server_stabilization_time": "1s"})
        self._write("sys/mounts/apps", {"type": "kv", "options": {"version": "2"}})
        self._write(SECRET, {"data": {"password": self.state["value"]}})
        self._write("sys/policies/acl/admin", {"policy": ADMINISTRATOR_POLICY})
        administrator = self._request(first, "auth/token/create-orphan", {"policies": ["admin"]})
        self.state["administrator_token"] = administrator["auth"]["client_token"]
        readiness = "failure_tolerance" if len(self.state["urls"]) > 2 else "healthy"
        self._wait(first, "sys/storage/raft/autopilot/state", readiness)
        self._save()

    def renew_ca(self) -> None:
        """Replace the CA and the certificates of the nodes, without a restart."""
        authority = Authority(self._directory / "renewed", "renewed CA")
        Path(self.state["environment"]["VAULT_CACERT"]).write_bytes(authority.ca_file.read_bytes())
        for name, node, url in zip(NODES, self.state["containers"], self.state["urls"], strict=True):
            files = (authority.ca_file, *authority.issue(name, [name, str(urlsplit(url).hostname)]))
            podman("exec", node, "sh", "-ec", _RENEW, "sh", *(file.read_text() for file in files))
            self._wait(url, "sys/leader", "leader_address")

    def list_state(self) -> Iterator[str]:
        """Yield lines that differ after a change to the nodes, the kit, or the mounts, policies and logins."""
        for number, node in enumerate(self.state["containers"]):
            find = ("find", "/etc", "/opt", "/usr/local", "-type", "f", "-printf", f"{NODES[number]} %p %m %T@\\n")
            yield from podman("exec", node, *find).splitlines()
        for file in Path(self.state["environment"]["HOME"]).glob("*-kit/**/*"):
            yield f"{file} {file.stat().st_mtime_ns}"
        logins = (f"auth/custodes/role/{role}/secret-id?list=true" for role in ("snapshot", "recovery", "restore-test"))
        for path in ("sys/mounts", "sys/auth", "sys/policies/acl?list=true", "custodes/metadata/canary", *logins):
            with suppress(FileNotFoundError):
                yield f"{path} {json.dumps(self._request(self.state['urls'][0], path)['data'], sort_keys=True)}"

    def _save(self) -> None:
        state = self.state
        state["environment"]["VAULT_TOKEN"] = state["token"]
        write_private(self._directory / "estate.json", json.dumps(state, indent=2).encode())
        lines = [
            "# Source this file in a new shell to follow the README. The inventory is in the working directory.",
            f"# Store: {state['store']}",
            "# Its access key and secret key are those below.",
            f"# Key shares: {' '.join(state['shares'])}",
            f"# Token with the usual policy of an administrator: {state['administrator_token']}",
            f"# {SECRET} has the password {state['value']}",
            *(f"export {name}={shlex.quote(value)}" for name, value in state["environment"].items()),
            "cd",
        ]
        write_private(self._directory / "operator.sh", "".join(f"{line}\n" for line in lines).encode())

    def _run_on_nodes(self, script: str) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: podman("exec", node, "sh", "-ec", script), self.state["containers"]))

    def _request(self, url: str, path: str, body: Mapping[str, Any] | None = None) -> dict[str, Any]:
        with requests.Session() as session:
            session.trust_env, session.verify = False, self.state["environment"]["VAULT_CACERT"]
            headers = {"X-Vault-Token": self.state.get("token", "")}
            response = session.request("PUT" if body else "GET", f"{url}/v1/{path}", json=body, headers=headers)
        if response.status_code == 404:
            raise FileNotFoundError(f"{url} has no {path}")
        response.raise_for_status()
        answer = response.json() if response.content else {}
        return {**answer, **(answer.get("data") or {}), "accepted": True}

    def _write(self, path: str, body: Mapping[str, Any]) -> None:
        """Repeat the request, because a new leader and a new mount refuse the first ones."""
        self._wait(self.state["urls"][0], path, "accepted", body)

    def _wait(self, url: str, path: str, field: str, body: Mapping[str, Any] | None = None) -> None:
        def is_set() -> bool:
            try:
                return bool(self._request(url, path, body).get(field))
            except OSError:
                return False

        wait_for(f"{field} in the answer of {url}/v1/{path}", is_set, 180)


def install(hosts: Hosts, lab: Lab, *, multiplier: int = 1) -> list[Host]:
    """Install the server on the nodes, and return them. The server's default for Raft's `multiplier` is 5."""
    nodes, is_vault = [host for host in hosts.hosts if host.name in NODES], server().product == "Vault"
    for number, node in enumerate(nodes, start=1):
        cert_file, key_file = lab.authority.issue(node.name, [node.name, node.address])
        # OpenBao can deadlock if the node that is initialized also tries to join (docs/reference/limitations.md).
        peers = [peer for peer in nodes if peer is not node and (is_vault or number > 1)]
        joins = "".join(_JOIN.format(address=peer.address) for peer in peers)
        extra = "disable_mlock = true" if is_vault else ""
        config = _CONFIG.format(address=node.address, number=number, joins=joins, extra=extra, multiplier=multiplier)
        files = {
            "/lib/systemd/system/secrets.service": _UNIT,
            "/srv/secrets/conf/main.hcl": config,
            "/srv/secrets/tls/company-ca.crt": lab.authority.ca_file.read_text(),
            "/srv/secrets/tls/node.crt": cert_file.read_text(),
            "/srv/secrets/tls/node.key": key_file.read_text(),
        }
        hosts.run(node.name, "sh", "-ec", _INSTALL, "sh", *(word for pair in files.items() for word in pair))
    return nodes


def format_seal(kind: str, options: Mapping[str, str]) -> str:
    """Return a seal stanza."""
    return "".join([f'seal "{kind}" {{\n', *(f'  {name} = "{value}"\n' for name, value in options.items()), "}\n"])


def create(hosts: Hosts, lab: Lab, directory: Path) -> dict[str, Any]:
    """Install and initialize the cluster, start S3, and give the operator an inventory. Return that of Molecule."""
    nodes, is_vault = install(hosts, lab), server().product == "Vault"
    s3, home, seals = lab.seaweedfs, lab.directory / "operator", {"shamir": ""}
    environment = {
        **create_home(home, has_collection=True),
        "VAULT_ADDR": f"https://{nodes[0].address}:8200",
        "VAULT_CACERT": str(lab.authority.ca_file),
        "AWS_ACCESS_KEY_ID": s3.access_key,
        "AWS_SECRET_ACCESS_KEY": s3.secret_key,
        # The nodes reach no package index. This directory stands for that of the controller.
        "PIP_NO_INDEX": "1",
        "PIP_FIND_LINKS": str(wheels()),
    }
    variables = {
        "lab_directory": str(directory),
        "lab_other_machine": create_home(lab.directory / "other-machine", has_collection=False),
    }
    inventory = {"vault": {"hosts": {node.name: hosts.connection(node) for node in nodes}}}
    (home / "inventory").write_text(yaml.safe_dump(inventory))
    if len(hosts.hosts) > len(nodes):
        hosts.run(TESTER, "ln", "-s", MOUNTED_PROGRAM, f"/usr/local/bin/{'vault' if is_vault else 'bao'}")
        testers = {"vault_restore_test": {"hosts": {TESTER: hosts.connection(hosts.host(TESTER))}}}
        (home / "inventory-with-tester").write_text(yaml.safe_dump(inventory := inventory | testers))
        kms = lab.moto
        keys = variables["lab_kms"] = {"access_key": kms.access_key, "secret_key": kms.secret_key}
        options = {"region": kms.region, "endpoint": kms.endpoint, "kms_key_id": kms.key_id, **keys}
        lab.receiver.switches["secret_key"] = s3.replace_secret_key
        variables |= {"lab_control": f"{lab.receiver.http}/control", "lab_heartbeat": f"{lab.receiver.http}/heartbeat"}
        seals["awskms"] = format_seal("awskms", options)
    # The long form enables Object Lock later, with the command that the assessment prints.
    bucket = s3.expire_versions(s3.create_bucket("backups", locked=len(hosts.hosts) == len(nodes)))
    variables["lab_agent_key"], variables["lab_kit_key"] = s3.create_keys(bucket, "prod")
    state = {
        "containers": [node.container for node in nodes],
        "urls": [f"https://{node.address}:8200" for node in nodes],
        "seals": seals,
        "store": f"s3://{bucket}/prod?endpoint_url={s3.endpoint}",
        "environment": environment,
    }
    Estate(directory, state).initialize("shamir")
    return {"all": {"vars": variables}, **inventory}


def main(arguments: list[str]) -> int:
    """Run the command line; return its exit status."""
    if arguments not in (["list"], ["wipe"], ["shamir"], ["awskms"], ["lose-kms"], ["renew-ca"]):
        sys.stderr.write("usage: python -m lab.estate list|wipe|shamir|awskms|lose-kms|renew-ca\n")
        return 2
    try:
        estate = Estate(ROOT / "build" / "molecule-protect")
        if arguments == ["list"]:
            print("\n".join(estate.list_state()))
        elif arguments == ["wipe"]:
            estate.wipe()
        elif arguments == ["lose-kms"]:
            estate.wipe("")
        elif arguments == ["renew-ca"]:
            estate.renew_ca()
        else:
            estate.initialize(arguments[0])
    except (LabError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
