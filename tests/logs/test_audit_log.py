# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The audit log of a cluster reaches both backends once, across rotations, and the review finds it there.

The hosts, the playbooks, the server, Fluent Bit and logrotate are real. Both Lokis and the KMS are **simulated**.
The tests share one estate, and run in their order.
"""

from __future__ import annotations

import ipaddress
import json
import time
from collections import Counter
from contextlib import ExitStack

import hvac
import pytest
from lab import Lab
from lab.binaries import server
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary, portable_fluent_bit
from lab.hosts import Hosts, as_root, debs
from lab.loki import Loki
from lab.molecule import SCENARIOS, vault_inventory
from lab.playbook import Playbook
from lab.processes import wait_for
from logs.account import judge

NODES = ("vault-1", "vault-2")
PASSWORD = "password of the kit"
TOKEN = "token-of-the-backends"

pytestmark = pytest.mark.skipif(not fluent_bit_binary(), reason=f"Fluent Bit is not installed. {WHERE_FROM}")


class Estate(ExitStack):
    """Two nodes and two backends. Only deploy_vault gets the path of the audit file, which is not the usual one."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.started_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self.program = server()
        self.product = self.program.product.lower()
        self.file = f"/var/log/{self.product}/requests.json"
        self.written = []
        self.keys = {}

    def start(self):
        mounts = {
            **SCENARIOS["default"].mounts(self.directory),
            self.program.path: "/srv/server",
            portable_fluent_bit(self.directory / "fluent-bit"): "/srv/fluent-bit",
            debs("logrotate"): "/srv/logrotate",
        }
        # Unlike a machine, a container lacks the capability with which Fluent Bit reads the files of other users.
        self.hosts = self.enter_context(Hosts(self.directory, NODES, mounts, ["--cap-add=DAC_READ_SEARCH"]))
        self.lab = self.enter_context(Lab(address=self.hosts.gateway))
        # The role refuses two backends at one address. This address ends with the bridge.
        second_address = str(ipaddress.ip_network(self.hosts.subnet)[3])
        as_root("ip", "address", "add", f"{second_address}/32", "dev", self.hosts.bridge)
        self.backends = [Loki(self.directory / address, address) for address in (self.hosts.gateway, second_address)]
        for backend in self.backends:
            self.callback(backend.kill)
            backend.start()
        self._write_inventory()

    def _write_inventory(self):
        inventory = vault_inventory(self.hosts, self.lab, self.directory)
        outputs = [{"type": "loki", "host": one.address, "port": one.port, "tls": False} for one in self.backends]
        inventory["vault"]["vars"] = {
            "vault_product": self.product,
            "vault_server_install_method": "binary",
            "vault_server_binary": "/srv/server",
            "vault_server_checksum": f"sha256:{self.hosts.run(NODES[0], 'sha256sum', '/srv/server').split()[0]}",
            "vault_server_binary_on_host": True,
            "vault_server_ca_cert": str(self.lab.authority.ca_file),
            "vault_server_tls_cert": "{{ lab_cert_file }}",
            "vault_server_tls_key": "{{ lab_key_file }}",
            "vault_server_seal_type": "awskms",
            "vault_server_seal_options": {"endpoint": self.lab.moto.endpoint, "kms_key_id": self.lab.moto.key_id},
            "vault_server_environment": self.lab.moto.environment,
            "fluent_bit_binary": "/srv/fluent-bit/fluent-bit",
            "fluent_bit_primary": {**outputs[0], "token_env": "TOKEN"},
            "fluent_bit_secondary": outputs[1],
            "fluent_bit_secrets": {"TOKEN": TOKEN},
            "fluent_bit_redact": ["all"],
            "fluent_bit_outage_hours": 0,
            "fluent_bit_queue_max_bytes": 50_000_000,
            "fluent_bit_dead_letter_max_bytes": 0,
            "fluent_bit_local_max_bytes": 10_000_000,
        }
        (self.directory / "inventory.json").write_text(json.dumps(inventory))

    def playbook(self, name):
        environment = {
            "ANSIBLE_PIPELINING": "true",
            "VAULT_ADDR": self.client.url,
            "VAULT_CACERT": str(self.lab.authority.ca_file),
            "VAULT_TOKEN": self.keys.get("root_token", ""),
        }
        inventory = self.directory / "inventory.json"
        return Playbook({}, self.directory / "operator", inventory, f"custodes.security_dr.{name}", environment)

    def run(self, name, *arguments, rc=0, **variables):
        finished = self.playbook(name).run(*arguments, timeout=900, **variables)
        assert finished.rc == rc, finished.output[-8000:]
        return " ".join(finished.output.split())

    @property
    def client(self):
        """A client of the first node, which leads because it has initialized the cluster."""
        url = f"https://{self.hosts.host(NODES[0]).address}:8200"
        client = hvac.Client(url, self.keys.get("root_token", ""), verify=str(self.lab.authority.ca_file))
        client.session.trust_env = False
        return client

    def initialize(self):
        self.keys = self.client.sys.initialize(None, None, recovery_shares=1, recovery_threshold=1)
        wait_for("a leader", lambda: self.client.sys.read_health_status(method="HEAD").status_code == 200, 120)
        if self.product == "vault":
            self.client.sys.enable_audit_device("file", options={"file_path": self.file})
        self.client.sys.enable_secrets_engine("kv", path="app")

    def on_leader(self, script):
        return self.hosts.run(NODES[0], "sh", "-ec", script)

    def write(self):
        client = self.client
        for _number in range(5):
            self.written.append(f"app/secret-{len(self.written)}")
            client.write_data(self.written[-1], data={"value": "hush"})

    def rotate(self):
        self.on_leader("/usr/sbin/logrotate --force /etc/logrotate.conf")
        wait_for("the new audit file", lambda: self.on_leader(f"test ! -e {self.file} || echo created"))

    def read_entries(self, backend):
        """Return how often a backend has each line of the audit log."""
        records = judge.read_loki_records(backend.url, NODES[0])
        return Counter(record["log"] for record in records if "requests.json" in record.get("file", ""))

    def wait_for_delivery(self):
        """Return the lines of the leader's audit files, when both backends have as many."""
        lines = self.on_leader(f"zcat -f {self.file}*").splitlines()
        for backend in self.backends:
            wait_for("the audit log", lambda backend=backend: self.read_entries(backend).total() >= len(lines), 90)
        return lines

    def assess(self):
        self.run("assess_vault")
        assessment = json.loads((self.playbook("assess_vault").cwd / "vault-assessment.json").read_text())
        return [finding for finding in assessment["findings"] if finding["id"] == "audit_log_not_shipped"]

    def check_review(self, playbook, *arguments):
        """Review the time since the start, and check that each backend has confirmed each write."""
        directory = self.directory / "review"
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 1))
        window = {"vault_lost_window_start": self.started_at, "vault_lost_window_end": end}
        finished = playbook.run(*arguments, **window, vault_lost_window_directory=str(directory))
        assert finished.rc == 0, finished.output[-8000:]
        assert TOKEN not in finished.output
        sources = json.loads((directory / "lost-window.json").read_text())["sources"]
        assert [(one["name"], one["entries"] > 0) for one in sources] == [("primary", True), ("secondary", True)]
        changes = map(json.loads, (directory / "changes.jsonl").read_text().splitlines())
        assert sorted(one["path"] for one in changes if one["path"] in self.written) == sorted(self.written)


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    with Estate(tmp_path_factory.mktemp("audit")) as created:
        created.start()
        yield created


def test_set_inputs_without_the_audit_file_are_one_open_point(estate):
    variables = {"fluent_bit_inputs": [{"type": "journal"}], "vault_server_audit_file": estate.file}
    output = estate.run("deploy_log_pipeline", "--check", rc=2, **variables)
    assert output.count(f"does not ship Vault's audit log {estate.file}") == 1
    assert "alerts.log" not in output


def test_the_pipeline_can_come_before_the_server(estate):
    output = estate.run("deploy_log_pipeline")
    assert f"/var/log/{estate.product}/audit.log" in output
    assert "/var/log/security/alerts.log" in output
    assert "error" not in estate.on_leader("journalctl --unit fluent-bit --output cat")


def test_the_deployment_is_open_without_logrotate(estate):
    output = estate.run("deploy_vault", rc=2, vault_server_audit_file=estate.file)
    estate.initialize()
    estate.write()
    assert output.count("logrotate is not installed") == 1
    estate.on_leader("dpkg --install /srv/logrotate/*.deb")


def test_the_assessment_reports_a_file_that_stays_on_the_nodes(estate):
    (finding,) = estate.assess()
    assert finding["checked"]
    assert estate.file in finding["message"]
    assert "deploy_log_pipeline" in finding["fix"]


def test_a_standby_learns_the_path_from_the_leader(estate):
    for node in reversed(NODES):
        estate.run("deploy_log_pipeline", "--limit", f"{node},localhost")
        assert estate.file in estate.hosts.run(node, "cat", "/etc/fluent-bit/custodes.yaml")
    assert estate.assess() == []


def test_each_entry_arrives_once_across_rotations(estate):
    estate.rotate()
    estate.write()
    estate.wait_for_delivery()
    # This simulates the day between two rotations. Fluent Bit would ship a recent archive again after its start.
    estate.on_leader(f"touch --date=yesterday {estate.file}.1")
    estate.on_leader("systemctl stop fluent-bit")
    estate.write()
    estate.rotate()
    estate.write()
    estate.on_leader("systemctl start fluent-bit")
    lines = estate.wait_for_delivery()
    assert estate.on_leader(f"ls {estate.file}*").split() == [estate.file + end for end in ("", ".1", ".2.gz")]
    assert any('"client_token":"hmac-sha256:' in line for line in lines)
    for backend in estate.backends:
        assert estate.read_entries(backend) == Counter(lines)


def test_a_long_entry_is_cut_and_the_next_ones_arrive(estate):
    estate.client.write_data("app/long", data={f"{number:0800}": "value" for number in range(300)})
    estate.write()
    lines = estate.wait_for_delivery()
    short_lines = {line for line in lines if len(line) < 192_000}
    assert len(short_lines) < len(lines)
    for backend in estate.backends:
        assert short_lines <= set(estate.read_entries(backend))


def test_the_review_finds_the_entries_with_the_inventory(estate):
    estate.check_review(estate.playbook("review_lost_window"))


def test_the_review_finds_the_entries_with_only_the_kit(estate):
    estate.run(
        "protect_vault",
        vault_store="/var/backups/vault",
        custodes_accept_risks="unlocked_store",
        vault_kit_password=PASSWORD,
        vault_key_shares=estate.keys["recovery_keys_base64"],
        vault_protect_test_on_nodes=False,
        vault_protect_save_program=False,
    )
    # The review leaves out the writes before the first snapshot, which protect_vault has taken.
    estate.started_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    estate.written.clear()
    estate.write()
    estate.wait_for_delivery()
    kit = estate.playbook("protect_vault").cwd / "vault-kit"
    assert TOKEN not in (kit / "group_vars/all/cluster.yml").read_text()
    (password := estate.directory / "password").write_text(PASSWORD)
    environment = {"PWD": str(kit), "ANSIBLE_CONFIG": str(kit / "ansible.cfg"), "ANSIBLE_ASK_VAULT_PASS": "false"}
    playbook = Playbook({}, estate.directory / "in-kit", None, "review-lost-window.yml", environment)
    estate.check_review(playbook, "--vault-password-file", str(password))
