# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rotate and rebuild a real step-ca whose hosts use the real ACME client lego. The task files come from the guide.

The hosts are directories on this machine, and a signal replaces `systemctl reload`.
"""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from integration.test_ca_rotation import HOSTS, NO_SEARCH, RECOVER, ROTATE, assert_refused, environment
from lab.debian import debian_program
from lab.endpoint import TlsServer, connect, keep_connecting
from lab.pki import write_private
from lab.playbook import Finished, Playbook
from lab.processes import free_port
from lab.step_ca import PROVISIONER, StepCaServer, create_authority

EXAMPLES = Path(__file__).parents[2] / "docs/examples/step-ca"


def read_task_file(name: str) -> str:
    return (EXAMPLES / name).read_text()


class AcmeSite:
    """A step-ca, and hosts that trust it. Each host runs a server with a certificate from lego."""

    def __init__(self, directory: Path, cleanup: ExitStack) -> None:
        self.directory, self.cleanup = directory, cleanup
        self.program = debian_program("lego", "lego")
        self.port, self.challenge_port = free_port(), free_port()
        self.ca = self.start_ca("old")
        self.url = f"{self.ca.url}/acme/acme/directory"
        self.inventory_roots = [{"name": "old", "content": self.ca.root_file.read_text(), "state": "present"}]
        self.servers = []
        for host in HOSTS:
            (directory / host).mkdir()
            write_private(self.bundle(host), self.ca.root_file.read_bytes())
            self.lego(host, "run").check_returncode()
            file = directory / host / "server.pem"
            write_private(file, (directory / host / "lego/certificates/localhost.pem").read_bytes())
            self.servers.append(TlsServer(file))
            cleanup.callback(self.servers[-1].stop)

    def start_ca(self, name: str) -> StepCaServer:
        ca = StepCaServer(self.directory / name, name=name, port=self.port, challenge_port=self.challenge_port)
        self.cleanup.callback(ca.stop)
        ca.start()
        return ca

    def lego(self, host: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [str(self.program), "--accept-tos", "--pem", "--server", self.url, "--email", "pki@example.com"]
        command += ["--domains", "localhost", "--path", str(self.directory / host / "lego"), *self.challenge()]
        env = {"LEGO_CA_CERTIFICATES": str(self.bundle(host))}
        return subprocess.run([*command, *arguments], env=env, capture_output=True, text=True, check=False, timeout=300)

    def challenge(self) -> list[str]:
        return ["--http", "--http.port", f"127.0.0.1:{self.challenge_port}"]

    def bundle(self, host: str) -> Path:
        return self.directory / host / "bundle.pem"

    def connections(self) -> list[tuple[Path, int]]:
        return [(self.bundle(host), server.port) for host, server in zip(HOSTS, self.servers[::-1], strict=True)]

    def issuers(self) -> list[str]:
        return [connect(*connection) for connection in self.connections()]

    def roots(self) -> list[list[str]]:
        bundles = (x509.load_pem_x509_certificates(self.bundle(host).read_bytes()) for host in HOSTS)
        return [sorted(root.subject.rfc4514_string() for root in bundle) for bundle in bundles]

    def task_file(self, text: str) -> str:
        file = self.directory / f"tasks-{abs(hash(text))}.yml"
        file.write_text(text)
        return str(file)

    def run(self, name: str, **overrides: Any) -> Finished:
        old, new = self.directory / "old", self.directory / "new"
        shared = {
            "ansible_connection": "local",
            "ansible_python_interpreter": "{{ ansible_playbook_python }}",
            "ansible_become": False,
            "lab_home": f"{self.directory}/{{{{ inventory_hostname }}}}",
            "ca_rotation_bundle": "{{ lab_home }}/bundle.pem",
            "trust_store_system": False,
            "trust_store_bundles": [{"path": "{{ lab_home }}/bundle.pem", "mode": "0600"}],
            "trust_store_roots": self.inventory_roots,
            "acme_path": "{{ lab_home }}/lego",
            "acme_server_file": "{{ lab_home }}/server.pem",
        }
        inventory = self.directory / "inventory.json"
        inventory.write_text(json.dumps({"clients": {"hosts": dict.fromkeys(HOSTS, shared)}}))
        step_ca = {"url": self.ca.url, "provisioner": PROVISIONER, "provisioner_password": self.ca.password}
        variables = {
            **NO_SEARCH,
            "ca_rotation_provider": "files",
            "ca_rotation_old": "old",
            "ca_rotation_new": "new",
            "ca_rotation_old_file": str(old / "root.pem"),
            "ca_rotation_new_file": str(new / "root.pem"),
            "ca_rotation_step_ca": step_ca,
            "ca_rotation_probes": [{"name": "probe.example.com"}],
            "ca_rotation_endpoints": [
                {"host": "127.0.0.1", "port": server.port, "server_name": "localhost"} for server in self.servers
            ],
            "ca_rotation_activate_tasks": self.task_file(read_task_file("activate-step-ca.yml")),
            "ca_rotation_reissue_tasks": self.task_file(read_task_file("reissue-with-lego.yml")),
            "ca_rotation_directory": str(self.directory / "rotation"),
            "ca_rotation_wait": 2,
            "step_ca_host": HOSTS[0],
            "step_ca_config": str(old / "ca.json"),
            "step_ca_new_files": {
                "root": [str(old / "root.pem"), str(new / "root.pem")],
                "crt": str(new / "intermediate.pem"),
                "key": str(new / "intermediate.key"),
            },
            "step_ca_reload": ["sh", "-c", f"kill -HUP {self.ca.pid}"],
            "acme_url": self.url,
            "acme_email": "pki@example.com",
            "acme_domain": "localhost",
            "acme_challenge": self.challenge(),
        }
        env = {**environment(self.directory), "PATH": os.pathsep.join([str(self.program.parent), os.environ["PATH"]])}
        playbook = Playbook(variables, self.directory / "rotation", inventory, name, env)
        finished = playbook.run("-vvv", "--diff", timeout=900, **overrides)
        assert self.ca.password not in finished.output
        assert "PRIVATE KEY-----\n" not in finished.output
        return finished

    def succeed(self, name: str, **overrides: Any) -> None:
        finished = self.run(name, **overrides)
        assert finished.rc == 0, finished.output[-6000:]


@pytest.fixture
def site(tmp_path: Path) -> Iterator[AcmeSite]:
    with ExitStack() as cleanup:
        yield AcmeSite(tmp_path, cleanup)


def test_root_is_rotated_and_retired(site: AcmeSite) -> None:
    create_authority(site.directory / "new", "new")
    with keep_connecting("step-ca rotation", site.connections()):
        inactive = site.run(ROTATE, ca_rotation_activate_tasks="")
        assert_refused(inactive, "issued a certificate from CN=old intermediate that does not verify")

        renew = "['renew', '--days', '0', '--no-random-sleep']"
        not_due = read_task_file("reissue-with-lego.yml").replace("['run']", renew)
        skipped = site.run(ROTATE, ca_rotation_reissue_tasks=site.task_file(not_due), ca_rotation_retire="old")
        assert_refused(skipped, "no renewal", "2 of 2 certificates have problems")
        assert site.issuers() == ["old intermediate"] * 2

        site.succeed(ROTATE)
        assert site.issuers() == ["new intermediate"] * 2
        assert site.roots() == [["CN=new root", "CN=old root"]] * 2

        site.succeed(ROTATE, ca_rotation_retire="old")
        assert site.roots() == [["CN=new root"]] * 2
    assert site.lego(HOSTS[0], "run").returncode == 0


def test_lost_ca_is_rebuilt(site: AcmeSite) -> None:
    with keep_connecting("step-ca rebuild", site.connections()):
        site.ca.kill()
        site.ca = site.start_ca("new")
        # The operator provides the root of an earlier attempt to rebuild the CA.
        create_authority(site.directory / "attempt", "attempt")
        file = site.directory / "attempt/root.pem"
        site.inventory_roots.append({"name": "attempt", "content": file.read_text(), "state": "present"})
        wrong = site.run(RECOVER, ca_rotation_new="attempt", ca_rotation_new_file=str(file))
        assert_refused(wrong, "/provisioners", "not issued by a trusted CA")
        assert site.issuers() == ["old intermediate"] * 2

        recovered = site.run(RECOVER)
        assert recovered.rc == 0, recovered.output[-6000:]
        assert "accountDoesNotExist" in recovered.output
        assert site.issuers() == ["new intermediate"] * 2

        site.succeed(ROTATE, ca_rotation_activate_tasks="", ca_rotation_retire="old")
        assert site.roots() == [["CN=attempt root", "CN=new root"]] * 2


def test_incomplete_chain_reaches_only_the_first_batch(site: AcmeSite) -> None:
    create_authority(site.directory / "new", "new")
    leaf_only = read_task_file("reissue-with-lego.yml").replace("['run']", "['run', '--no-bundle']")
    broken = site.run(ROTATE, ca_rotation_reissue_tasks=site.task_file(leaf_only))
    assert connect(site.bundle(HOSTS[0]), site.servers[1].port) == "old intermediate"
    assert_refused(broken, f"fail now: clients accept 127.0.0.1:{site.servers[0].port} ", "were not repeated")
    # No search has found this server's file, so the run could not put it back.
    assert "works as before" not in broken.flat_output
