# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of rotate_root_ca.yml and recover_ca.yml with a real Vault, real servers, and clients that keep connecting.

The hosts are directories on this machine. The trust_store role's own tests cover real hosts. A test
has a second host only if it needs one, because each host costs seconds in each run.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from cryptography import x509
from lab import Lab
from lab.endpoint import TlsServer, connect, keep_connecting
from lab.mutual_tls import MutualTlsServer
from lab.pki import Authority, write_private
from lab.playbook import Finished, Playbook

HERE = Path(__file__).with_name("ca")
ROTATE, RECOVER = "playbooks/rotate_root_ca.yml", "playbooks/recover_ca.yml"
HOSTS = ("host-1", "host-2")
NO_SEARCH = {"ca_rotation_directories": [], "ca_rotation_leave_out": ["[0-9]*", "containers", "protected files"]}
"""The hosts are this machine, whose other listeners no test may contact, and whose other parts no test owns."""


class VaultSite:
    """A Vault root CA and hosts that trust it. Each host runs a server with a certificate from that CA."""

    def __init__(self, lab: Lab, directory: Path, hosts: Sequence[str] = HOSTS) -> None:
        self.directory = directory
        self.cluster = lab.cluster(directory.name, nodes=1, awskms=False)
        self.cluster.initialize()
        self.vault = VaultClient(Connection(self.cluster.addresses[0], ca_cert=str(self.cluster.ca_file)))
        self.vault.token = self.cluster.root_token
        self.pki = VaultPki(self.vault.request)
        self.mount("root-1", key_bits=256)
        self.inventory_roots: list[dict[str, str]] = []
        """The value of trust_store_roots in the inventory."""
        self.servers = {host: self._host(host) for host in hosts}

    def mount(self, root: str, key_bits: int = 384) -> None:
        """Mount a PKI secrets engine with a root and a role."""
        self.vault.request("POST", "sys/mounts/pki", json={"type": "pki", "config": {"max_lease_ttl": "87600h"}})
        self.create_root(root, "1000h", key_bits)
        self.pki.activate(root)
        role = {"allow_any_name": True, "max_ttl": "48h", "key_type": "ec", "key_bits": 256}
        self.vault.request("POST", "pki/roles/servers", json=role)

    def create_root(self, name: str, ttl: str, key_bits: int = 256) -> None:
        """Create an EC root. The collection uses P-384, which makes each handshake several times as expensive."""
        names = dict.fromkeys(("issuer_name", "key_name", "common_name"), name)
        body = {**names, "ttl": ttl, "key_type": "ec", "key_bits": key_bits}
        self.vault.request("POST", "pki/issuers/generate/root/internal", json=body)

    def bundle(self, host: str) -> Path:
        return self.directory / host / "bundle.pem"

    def roots(self, host: str) -> list[str]:
        bundle = x509.load_pem_x509_certificates(self.bundle(host).read_bytes())
        return sorted(certificate.subject.rfc4514_string().removeprefix("CN=") for certificate in bundle)

    def issuers(self) -> list[str]:
        """Return the issuer of each server's certificate, as seen by a client on the same host."""
        return [connect(self.bundle(host), server.port) for host, server in self.servers.items()]

    def connections(self) -> list[tuple[Path, int]]:
        """Return each host's bundle with the next host's port, because a client and its server change separately."""
        ports = [server.port for server in self.servers.values()]
        return list(zip(map(self.bundle, self.servers), [*ports[1:], ports[0]], strict=True))

    def server_pems(self) -> list[bytes]:
        """Return the certificate file of each server, with key and chain."""
        return [server.file.read_bytes() for server in self.servers.values()]

    def default_issuer_name(self) -> str:
        return self.pki.issuer("default").name

    def playbook(self, name: str, **variables: Any) -> Playbook:
        login = {"url": self.cluster.addresses[0], "ca_cert": str(self.cluster.ca_file), "token": self.vault.token}
        base_variables = {
            **NO_SEARCH,
            "ca_rotation_vault": login,
            "ca_rotation_endpoints": [
                {"host": "127.0.0.1", "port": server.port, "server_name": "localhost"}
                for server in self.servers.values()
            ],
            "ca_rotation_probes": [{"role": "servers", "name": "probe.example.com"}],
            # On a busy machine, generating an RSA key can take longer than the timeout of a request.
            "ca_rotation_key_type": "ec",
            "ca_rotation_reissue_tasks": str(HERE / "reissue.yml"),
            "ca_rotation_directory": str(self.directory / "rotation"),
            # Pass a string, as `-e` does.
            "ca_rotation_wait": "2",
            "lab_issue_url": f"{self.cluster.addresses[0]}/v1/pki/issue/servers",
            "lab_issue_token": self.vault.token,
            "lab_issue_ca": str(self.cluster.ca_file),
        }
        env = environment(self.directory.parent)
        return Playbook({**base_variables, **variables}, self.directory / "rotation", self._inventory(), name, env)

    def _host(self, host: str) -> TlsServer:
        roots = self.directory / host / "roots"
        roots.mkdir(parents=True)
        root = self.pki.issuer("default").certificate
        (roots / "root-1.crt").write_text(root)
        write_private(self.bundle(host), root.encode())
        body = {"common_name": "localhost", "ip_sans": "127.0.0.1", "ttl": "24h"}
        issued = self.vault.request("POST", "pki/issue/servers", json=body)["data"]
        file = self.directory / host / "server.pem"
        write_private(file, f"{issued['private_key']}\n{issued['certificate']}\n".encode())
        return TlsServer(file)

    def _inventory(self) -> Path:
        hosts = {
            host: {
                "ca_rotation_bundle": str(self.bundle(host)),
                "trust_store_system": False,
                "trust_store_bundles": [{"path": str(self.bundle(host)), "mode": "0600"}],
                "lab_server_file": str(self.directory / host / "server.pem"),
            }
            for host in self.servers
        }
        shared = {
            "trust_store_roots": self.inventory_roots,
            "ansible_connection": "local",
            "ansible_python_interpreter": "{{ ansible_playbook_python }}",
            "ansible_become": False,
        }
        file = self.directory / "inventory.json"
        file.write_text(
            json.dumps({"all": {"hosts": hosts}, "clients": {"hosts": dict.fromkeys(hosts), "vars": shared}})
        )
        return file


@pytest.fixture
def start_site(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., VaultSite]]:
    sites: list[VaultSite] = []

    def start(*hosts: str) -> VaultSite:
        sites.append(VaultSite(lab, tmp_path_factory.mktemp("rotation"), hosts))
        return sites[-1]

    yield start
    for site in sites:
        for server in site.servers.values():
            server.stop()
        site.cluster.stop()


def environment(directory: Path) -> dict[str, str]:
    """Return an environment that caches host facts, so that later runs do not gather them again.

    Tests that pass the same directory share the facts.
    """
    return {
        "ANSIBLE_GATHERING": "smart",
        "ANSIBLE_CACHE_PLUGIN": "ansible.builtin.jsonfile",
        "ANSIBLE_CACHE_PLUGIN_CONNECTION": str(directory / "facts"),
    }


def assert_succeeded(finished: Finished, vault_site: VaultSite) -> Finished:
    assert finished.rc == 0, finished.output
    assert vault_site.vault.token not in finished.output
    return finished


def assert_refused(finished: Finished, *words: str) -> None:
    assert finished.rc != 0, finished.output
    for phrase in words:
        assert phrase in finished.flat_output, finished.output


def test_a_root_is_rotated(start_site: Callable[..., VaultSite]) -> None:
    site = start_site("host-1")
    rotate = site.playbook(ROTATE, ca_rotation_old="root-1", ca_rotation_new="root-2", ca_rotation_ttl="2000h")
    trust_role = write_role_that_shows_the_scan(site.directory / "show_scan")
    with keep_connecting("Vault PKI rotation", site.connections()):
        run = assert_succeeded(rotate.run("-vvv", ca_rotation_retire="root-1", ca_rotation_trust_role=trust_role), site)
    created = x509.load_pem_x509_certificate(site.pki.issuer("root-2").certificate.encode())
    assert (created.not_valid_after_utc - created.not_valid_before_utc).days == 2000 // 24
    # Each host receives only the scan fields that its module reads, and no certificate chains.
    endpoint_scan = re.findall(r"received_scan:\n(.+?) the_end:", run.output, re.DOTALL)[-1]
    assert endpoint_scan.count("anchor:") == 1
    assert "chain:" not in endpoint_scan
    assert site.pki.issuer("root-1").revoked
    assert (site.issuers(), site.roots("host-1")) == (["root-2"], ["root-2"])


def test_no_root_is_created_if_a_host_lacks_openssl(start_site: Callable[..., VaultSite], tmp_path: Path) -> None:
    site = start_site("host-1")
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nPATH={tmp_path} exec {sys.executable} "$@"\n')
    python.chmod(0o700)
    rotate = site.playbook(ROTATE, ca_rotation_old="root-1", ca_rotation_new="root-2")
    for arguments in (["--check"], []):
        assert_refused(rotate.run(*arguments, ansible_python_interpreter=str(python)), "Cannot run openssl on host-1")
    assert [issuer.name for issuer in site.pki.issuers()] == ["root-1"]


def test_a_rotation_survives_failed_steps_and_a_kill(start_site: Callable[..., VaultSite]) -> None:
    site = start_site("host-1")
    rotate = site.playbook(ROTATE, ca_rotation_old="root-1", ca_rotation_new="root-2")
    (old_certificate,) = site.server_pems()
    idle = site.directory / "idle.yml"
    idle.write_text(json.dumps([{"name": "Do nothing", "ansible.builtin.debug": {"msg": "idle"}}]))
    without_renewal = {"ca_rotation_retire": "root-1", "ca_rotation_reissue_tasks": str(idle)}
    with keep_connecting("interrupted Vault PKI rotation", site.connections()):
        assert_succeeded(rotate.run("--check"), site)
        assert [issuer.name for issuer in site.pki.issuers()] == ["root-1"]

        # The new root is missing on the host, although its trust role succeeded.
        other_bundle = site.directory / "other.pem"
        bundles = [{"path": str(other_bundle)}]
        risks = re.findall(r"open_users:[^,'\n]+", rotate.run("--check", trust_store_bundles=bundles).output)
        misled = rotate.run(trust_store_bundles=bundles, custodes_accept_risks=risks)
        assert_refused(misled, "self-signed and not in")
        assert site.pki.issuer("root-2").certificate.strip() in other_bundle.read_text()
        assert site.default_issuer_name() == "root-1"

        killed = rotate.start()
        killed.wait_for_task("Request a certificate from Vault")
        killed.kill_all()
        assert site.default_issuer_name() == "root-2"

        assert_refused(rotate.run(**without_renewal), "1 of 1 certificates have problems")
        assert not site.pki.issuer("root-1").revoked
        assert (site.issuers(), site.roots("host-1")) == (["root-1"], ["root-1", "root-2"])

        assert_succeeded(rotate.run(ca_rotation_retire="root-1"), site)
        assert (site.issuers(), site.roots("host-1")) == (["root-2"], ["root-2"])

    # The removed root is not trusted again if a server reverts to its old certificate.
    write_private(site.directory / "host-1/server.pem", old_certificate)
    assert_refused(rotate.run(**without_renewal), "1 of 1 certificates have problems")
    assert site.roots("host-1") == ["root-2"]


def write_role_that_shows_the_scan(directory: Path) -> str:
    """Write a role that prints its endpoint scan, which -vvv hides, and then runs trust_store. Return its path."""
    message = {"received_scan": "{{ trust_store_endpoint_scan | default([]) }}", "the_end": True}
    tasks = [
        {"ansible.builtin.debug": {"msg": message}},
        {"ansible.builtin.include_role": {"name": "custodes.security_dr.trust_store"}},
    ]
    (directory / "tasks").mkdir(parents=True)
    (directory / "tasks" / "main.yml").write_text(json.dumps(tasks))
    return str(directory)


def rebuild(site: VaultSite) -> Playbook:
    """Replace the mount and its key with a mount that has another root. Return the playbook that recovers from it."""
    lost = site.pki.issuer("default")
    site.inventory_roots = [{"name": lost.name, "content": lost.certificate, "state": "present"}]
    site.vault.request("DELETE", "sys/mounts/pki")
    site.mount("rebuilt", key_bits=256)
    return site.playbook(RECOVER, ca_rotation_new="rebuilt")


def test_recovery_reissues_once_and_only_if_every_host_is_verified(start_site: Callable[..., VaultSite]) -> None:
    site = start_site(*HOSTS)
    recover = rebuild(site)
    with keep_connecting("limited Vault PKI rebuild", site.connections()):
        assert_succeeded(recover.run("--check", ca_rotation_new=site.pki.issuer("rebuilt").id), site)
        assert_refused(
            recover.run("--limit", "localhost,host-1"), "could not verify that these hosts trust rebuilt: host-2"
        )
        assert site.issuers() == ["root-1", "root-1"]
    first = {"ca_rotation_hosts": "host-1", "ca_rotation_endpoints": recover.variables["ca_rotation_endpoints"][:1]}
    with keep_connecting("Vault PKI rebuild", [(site.bundle("host-1"), site.servers["host-1"].port)]):
        assert_succeeded(recover.run(**first), site)
    assert (site.issuers(), site.roots("host-1")) == (["rebuilt", "root-1"], ["rebuilt", "root-1"])
    assert assert_succeeded(recover.run(**first), site).output.count("changed=0") == 2


def test_no_host_trusts_a_root_with_fewer_limits(start_site: Callable[..., VaultSite], tmp_path: Path) -> None:
    vault = start_site("host-1")
    assert_succeeded(vault.playbook(ROTATE, ca_rotation_old="root-1", ca_rotation_new="root-2").run("--check"), vault)
    # The lab's roots have a path length, and Vault's root has none.
    site = FileCaSite(tmp_path, Authority(tmp_path / "old", "old root"), Authority(tmp_path / "new"), "here")
    wider = {"ca_rotation_new_file": str(vault.bundle("host-1"))}
    assert_refused(site.rotate.run(**wider), "limits of CN=old root: max_path_length=0")
    recover = replace(site.rotate, name=RECOVER)
    assert_refused(recover.run(**wider, ca_rotation_old_file=""), "limits of CN=old root: max_path_length=0")
    assert site.roots("here") == ["old root"]
    site.server.stop()


class FileCaSite:
    """Two file-based roots, one server, and the operator's activation and renewal task files."""

    def __init__(self, directory: Path, old: Authority, new: Authority, *hosts: str) -> None:
        self.directory, self.old, self.new = directory, old, new
        write_key_and_chain(old, directory / "server.pem")
        write_key_and_chain(new, directory / "renewed.pem")
        host_vars = {}
        for host in hosts:
            # The second bundle belongs to an application.
            bundles = [self.bundle(host), self.bundle(f"{host}-app")]
            for bundle in bundles:
                write_private(bundle, old.ca_file.read_bytes())
            host_vars[host] = {
                "ansible_connection": "local",
                "ansible_python_interpreter": "{{ ansible_playbook_python }}",
                "ansible_become": False,
                "ca_rotation_bundle": str(self.bundle(host)),
                "trust_store_system": False,
                "trust_store_bundles": [{"path": str(bundle), "mode": "0600"} for bundle in bundles],
            }
        unreachable_host = {
            **host_vars[hosts[0]],
            "ansible_connection": "ssh",
            "ansible_host": "127.0.0.1",
            "ansible_port": 1,
        }
        inventory = directory / "inventory.json"
        inventory.write_text(json.dumps({"all": {"hosts": {**host_vars, "away": unreachable_host}}}))
        copy_args = {"src": str(directory / "renewed.pem"), "dest": str(directory / "server.pem")}
        touch_args = {"path": f"{directory}/renewed-{{{{ inventory_hostname }}}}", "state": "touch"}
        renew = [
            {"name": "Renew", "ansible.builtin.copy": copy_args},
            {"name": "Note", "ansible.builtin.file": touch_args},
        ]
        activate = [{"name": "Sign with it", "ansible.builtin.copy": {"content": "new", "dest": f"{directory}/signs"}}]
        (directory / "renew.yml").write_text(json.dumps(renew))
        (directory / "activate.yml").write_text(json.dumps(activate))
        # Relative to the current directory, as in the guide.
        home = directory / "rotation-home"
        home.mkdir(mode=0o700)
        (home / "old-root.pem").write_bytes(old.ca_file.read_bytes())
        (home / "new-root.pem").write_bytes(new.ca_file.read_bytes())
        self.server = TlsServer(directory / "server.pem")
        variables = {
            **NO_SEARCH,
            "ca_rotation_provider": "files",
            "ca_rotation_hosts": ",".join(hosts),
            "ca_rotation_old": "old",
            "ca_rotation_new": "new",
            "ca_rotation_old_file": "old-root.pem",
            "ca_rotation_new_file": "new-root.pem",
            "ca_rotation_endpoints": [{"host": "127.0.0.1", "port": self.server.port}],
            "ca_rotation_activate_tasks": str(directory / "activate.yml"),
            "ca_rotation_reissue_tasks": str(directory / "renew.yml"),
            "ca_rotation_directory": str(directory / "rotation"),
            "ca_rotation_wait": "2",
        }
        self.rotate = Playbook(variables, directory / "rotation", inventory, ROTATE, environment(directory.parent))

    def bundle(self, host: str) -> Path:
        return self.directory / f"{host}.pem"

    def renewed_hosts(self) -> list[str]:
        """Return the hosts whose certificates were reissued."""
        return sorted(file.name.removeprefix("renewed-") for file in self.directory.glob("renewed-*"))

    def roots(self, host: str) -> list[str]:
        """Return the names of the roots that the host trusts."""
        bundle = x509.load_pem_x509_certificates(self.bundle(host).read_bytes())
        return [certificate.subject.rfc4514_string().removeprefix("CN=") for certificate in bundle]

    def run(self, **overrides: Any) -> Finished:
        result = self.rotate.run(**overrides)
        assert result.rc == 0, result.output
        return result


def test_roots_in_files_are_rotated(tmp_path: Path) -> None:
    """An unreachable host stops the rotation. A host that was added later gets only the new root."""
    site = FileCaSite(
        tmp_path, Authority(tmp_path / "old", "old root"), Authority(tmp_path / "new", "new root"), "here", "later"
    )
    unreachable_run = site.rotate.run(ca_rotation_hosts="here,away")
    assert unreachable_run.rc != 0
    assert_refused(unreachable_run, "UNREACHABLE", "could not search these hosts: away.")
    assert not (tmp_path / "signs").exists()
    site.run(ca_rotation_hosts="here")
    assert (tmp_path / "signs").exists()
    assert connect(site.bundle("here"), site.server.port) == "new root"
    assert site.roots("here") == ["old root", "new root"]
    assert site.roots("here-app") == ["old root", "new root"]
    # The removal was interrupted: only one of the two bundles still contains the old root.
    site.bundle("here").write_bytes(site.new.ca_file.read_bytes())
    # An unreachable server does not count as a user of the old root, so the old root is not added again.
    endpoints = [*site.rotate.variables["ca_rotation_endpoints"], {"host": "127.0.0.1", "port": 1}]
    confirmation = {"ca_rotation_hosts": "here", "ca_rotation_retire": "old"}
    confirmation["custodes_accept_risks"] = "open_users:127.0.0.1:1"
    assert_refused(
        site.rotate.run(**confirmation, ca_rotation_endpoints=endpoints), "1 of 2 certificates have problems"
    )
    assert (site.roots("here"), site.roots("here-app")) == (["new root"], ["old root", "new root"])
    # Another host joins without trusted roots. Its certificates are not reissued yet, although all servers in the
    # scan have certificates from the new root.
    for name in ("later", "later-app"):
        site.bundle(name).unlink()
    assert site.renewed_hosts() == ["here"]
    result = site.run(ca_rotation_retire="old")
    assert [site.roots(host) for host in ("here", "here-app", "later", "later-app")] == [["new root"]] * 4
    assert site.renewed_hosts() == ["here", "later"]
    # Nothing changes on the controller.
    assert result.output.count("changed=0") == 1
    site.server.stop()


@pytest.mark.parametrize("playbook", [ROTATE, RECOVER])
def test_a_server_with_its_own_client_cas_gets_the_new_root_first(tmp_path: Path, playbook: str) -> None:
    site = FileCaSite(
        tmp_path, Authority(tmp_path / "old", "old root"), Authority(tmp_path / "new", "new root"), "here"
    )
    site.server.stop()
    # A recovery keeps the lost root in a bundle only if the inventory lists it.
    inventory = json.loads((tmp_path / "inventory.json").read_text())
    inventory["all"]["vars"] = {"trust_store_roots": [{"name": "old", "content": site.old.ca_file.read_text()}]}
    (tmp_path / "inventory.json").write_text(json.dumps(inventory))
    without_setting = {"trust_store_bundles": [{"path": str(site.bundle("here")), "mode": "0600"}]}
    with MutualTlsServer(tmp_path / "server.pem", site.bundle("here-app")) as server:
        endpoints = [{"host": "127.0.0.1", "port": server.port}]
        variables = {**site.rotate.variables, "ca_rotation_endpoints": endpoints}
        run = replace(site.rotate, name=playbook, variables=variables).run
        assert_refused(run(**without_setting), f"127.0.0.1:{server.port}: the server names", "trust_store_bundles")
        assert not (tmp_path / "signs").exists()
        assert site.renewed_hosts() == []

        # Only Vault issues test certificates, so the server is an open user until the operator has tested it.
        assert_refused(run(), "got no test certificate", "ca_rotation_leave_out")
        assert not (tmp_path / "signs").exists()
        resumed = run(ca_rotation_leave_out=[*NO_SEARCH["ca_rotation_leave_out"], f"127.0.0.1:{server.port}"])
        assert resumed.rc == 0, resumed.output
        assert (site.roots("here-app"), site.renewed_hosts()) == (["old root", "new root"], ["here"])


def test_expired_old_root_is_replaced_and_removed(tmp_path: Path) -> None:
    """The trust store role would reject an expired root, so the rotation removes that root and never adds it."""
    old, new = Authority(tmp_path / "old", "old root", days=-1), Authority(tmp_path / "new", "new root")
    site = FileCaSite(tmp_path, old, new, "here", "later")
    for name in ("later", "later-app"):
        site.bundle(name).unlink()
    site.run(ca_rotation_retire="old")
    assert [site.roots(host) for host in ("here", "later")] == [["new root"]] * 2
    # An expired new root is an error.
    assert_refused(
        site.rotate.run(ca_rotation_old_file="new-root.pem", ca_rotation_new_file="old-root.pem"), "expired on"
    )
    site.server.stop()


def test_new_root_that_expires_first_is_accepted_if_servers_use_it(tmp_path: Path) -> None:
    """The new root replaces a lost root, and recover_ca.yml has already distributed the new root."""
    old, new = Authority(tmp_path / "old", "old root", days=90), Authority(tmp_path / "new", "new root")
    site = FileCaSite(tmp_path, old, new, "here")
    assert_refused(site.rotate.run("--check"), "before old. No host was changed.")
    (tmp_path / "server.pem").write_bytes((tmp_path / "renewed.pem").read_bytes())
    check_run = site.rotate.run("--check", ca_rotation_retire="old")
    assert check_run.rc == 0, check_run.output
    site.server.stop()


def write_key_and_chain(authority: Authority, file: Path) -> None:
    """Write a certificate for loopback with its key."""
    certificate, key = authority.issue("server")
    write_private(file, key.read_bytes() + certificate.read_bytes())
