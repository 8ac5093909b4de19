# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of docs/examples/rollout on nine hosts with systemd. S3, KMS, Loki and the receivers are simulated."""

from __future__ import annotations

import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import hvac
import pytest
import yaml
from lab import Lab
from lab.binaries import VAULT, binary
from lab.canary import GUIDE as MONITORING_GUIDE
from lab.documented import ROOT, commands
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary, portable_fluent_bit
from lab.hosts import USER, Hosts, debs, wheels
from lab.loki import SIMULATION
from lab.operator_shell import create_home, type_command
from lab.processes import wait_for

EXAMPLE = ROOT / "docs" / "examples" / "rollout"
GROUPS = yaml.safe_load((EXAMPLE / "inventory" / "hosts.yml").read_text())
NAMES = sorted({name for group in GROUPS.values() for name in group["hosts"]})
STEPS = [commands(step) for step in (EXAMPLE / "README.md").read_text().split("\n1. ")[1:]]
PASSWORD = "lab"
PACKAGES = ("prometheus", "prometheus-alertmanager", "prometheus-node-exporter", "prometheus-blackbox-exporter")
PREPARE_HOST = """
cp /srv/files/ca.pem /usr/local/share/ca-certificates/lab.crt
update-ca-certificates
printf '[global]\\nno-index = true\\nfind-links = /srv/wheels\\n' > /etc/pip.conf
echo 'deb [trusted=yes] file:/srv/debs ./' > /etc/apt/sources.list
mkdir -p /var/lib/apt/lists/partial
"""
START_LOKI = """
cat > /etc/systemd/system/loki.service <<END
[Service]
StateDirectory=loki
ExecStart=/usr/bin/python3 -I /srv/loki --address 0.0.0.0 --port 3100 --data /var/lib/loki \
    --cert /srv/files/%H.pem --key /srv/files/%H.key
END
systemctl start loki
"""


class Operator:
    """A copy of the example with the lab's addresses, and a shell in which the names of the hosts resolve."""

    def __init__(self, directory: Path, hosts: Hosts, lab: Lab) -> None:
        self.directory, self.hosts, self.lab = directory, hosts, lab
        self.secrets = {"vaulted_aws_id": lab.moto.access_key, "vaulted_aws_secret": lab.moto.secret_key}
        self.answers: dict[str, str] = {}
        self.working_directory = directory
        self.environment = {
            **create_home(directory, has_collection=True),
            "PATH": os.pathsep.join([str(directory / "bin"), str(Path(sys.executable).parent), os.environ["PATH"]]),
            "PIP_NO_INDEX": "1",
            "PIP_FIND_LINKS": str(wheels()),
            "ANSIBLE_ASK_VAULT_PASS": "false",
            "ANSIBLE_VAULT_PASSWORD_FILE": str(directory / "password"),
            "VAULT_ADDR": "https://vault-1:8200",
            "VAULT_CACERT": str(directory / "files" / "ca.pem"),
        }

    def prepare(self) -> None:
        """Meet the prerequisites, and replace the example's placeholders."""
        lab, directory = self.lab, self.directory
        shutil.copy(lab.authority.ca_file, directory / "files" / "ca.pem")
        for host in self.hosts.hosts:
            files = lab.authority.issue(host.name, [host.name, host.address])
            for source, suffix in zip(files, ("pem", "key"), strict=True):
                shutil.copy(source, directory / "files" / f"{host.name}.{suffix}")
            self.hosts.run(host.name, "sh", "-ec", PREPARE_HOST + (START_LOKI if "app" in host.name else ""))
        for name in GROUPS["vault"]["hosts"]:
            self.hosts.run("dr-1", "ip", "route", "add", "prohibit", self.hosts.host(name).address)
        lab.moto.create_bucket("vault-snapshots", versioned=True)
        with binary(VAULT).open("rb") as program:
            checksum = hashlib.file_digest(program, "sha256").hexdigest()
        replacements = {
            r"https://(s3|kms)\.example\.com": lab.moto.endpoint,
            r"https://pager\.example\.com/arrived": f"{lab.receiver.http}/control/pager/alerts",
            r"https://(pager|chat|ping|hooks|docs)\.example\.com": rf"{lab.receiver.https}/\1",
            r"\.example\.com": "",
            "eu-central-1": lab.moto.region,
            "KEY_ID,": f"{lab.moto.key_id},",
            "CHECKSUM": checksum,
        }
        for file in (directory / source.relative_to(EXAMPLE) for source in EXAMPLE.rglob("*.yml")):
            for pattern, value in replacements.items():
                file.write_text(re.sub(pattern, value, file.read_text()))
        (directory / "password").write_text(PASSWORD)
        names = "".join(f"{host.address} {host.name}\n" for host in self.hosts.hosts)
        (directory / "hosts").write_text(f"127.0.0.1 localhost\n{names}")
        (directory / "bin").mkdir()
        (directory / "bin" / "vault").symlink_to(binary(VAULT))
        options = "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=ERROR"
        ssh = f'#!/bin/sh\nexec {shutil.which("ssh")} -F none -l {USER} -i {self.hosts.key_file} {options} "$@"\n'
        (directory / "bin" / "ssh").write_text(ssh)
        (directory / "bin" / "ssh").chmod(0o755)

    def wrap(self, command: str) -> list[str]:
        """Return the arguments that run a command line where the names of the hosts resolve."""
        names = ["bwrap", "--dev-bind", "/", "/", "--ro-bind", str(self.directory / "hosts"), "/etc/hosts"]
        return [*names, "bash", "-eo", "pipefail", "-c", command]

    def run(self, command: str) -> str:
        """Run a command line, and return its output."""
        print(f"$ {command}", flush=True)
        result = subprocess.run(
            self.wrap(command),
            cwd=self.working_directory,
            env=self.environment,
            input="",
            capture_output=True,
            text=True,
            timeout=1200,
            check=False,
        )
        assert result.returncode == 0, f"{command}\n{result.stdout[-6000:]}{result.stderr}"
        return result.stdout

    def type(self, command: str) -> str:
        """Run a command line on a terminal, answer its questions, and return its output."""
        print(f"$ {command}", flush=True)
        result = type_command(shlex.join(self.wrap(command)), self.working_directory, self.environment, self.answers)
        assert result.rc == 0, f"{command}\n{result.output[-6000:]}"
        return result.output

    def follow(self, number: int) -> str:
        """Run the commands of a step, and do what the operator would type. Return the output of the last command."""
        output = ""
        for command in STEPS[number - 1]:
            if command.text.startswith("ansible-vault create"):
                self.write_secrets()
            elif command.text.startswith("ansible-vault edit"):
                self.prepare_canary()
                self.write_secrets()
            elif command.text.startswith("cd "):
                self.working_directory /= command.text.removeprefix("cd ")
            elif command.text.endswith("protect_vault"):
                output = self.type(command.text)
            elif not command.text.startswith(("export", "read")):
                output = self.run(command.text)
        return output

    def write_secrets(self) -> None:
        (self.directory / "inventory/group_vars/all/secrets.yml").write_text(json.dumps(self.secrets))
        self.run("ansible-vault encrypt inventory/group_vars/all/secrets.yml")

    def log_in(self, token: str) -> hvac.Client:
        self.environment["VAULT_TOKEN"] = token
        address = self.hosts.host("vault-1").address
        client = hvac.Client(f"https://{address}:8200", token, verify=str(self.lab.authority.ca_file))
        client.session.trust_env = False
        return client

    def prepare_canary(self) -> None:
        """Run the first commands of the monitoring guide's section, and note the two IDs that they print."""
        section = MONITORING_GUIDE.read_text().partition("### Prepare Vault")[2]
        (self.directory / "custodes-canary.hcl").write_text(re.findall(r"(?s)```hcl\n(.*?)```", section)[0])
        for command in commands(re.findall(r"(?s)```console\n.*?```", section)[0]):
            # The server sets up a new KV mount in the background.
            is_early = command.text.startswith("vault kv")
            output = self.run(f"until {command.text}; do sleep 1; done" if is_early else command.text)
            if field := re.search(r"-field=(\w+)", command.text):
                self.secrets[f"vaulted_canary_{field[1]}"] = output.strip()


@pytest.fixture
def operator(tmp_path: Path) -> Iterator[Operator]:
    directory = shutil.copytree(EXAMPLE, tmp_path / "site")
    mounts = {
        binary(VAULT): "/opt/dist/vault",
        SIMULATION: "/srv/loki",
        debs(*PACKAGES): "/srv/debs",
        wheels(): "/srv/wheels",
        directory / "files": "/srv/files",
    }
    if fluent_bit_binary():
        mounts[portable_fluent_bit(tmp_path / "fluent-bit")] = "/opt/fluent-bit/bin"
    with Hosts(tmp_path, NAMES, mounts) as hosts, Lab(address=hosts.gateway) as lab:
        operator = Operator(directory, hosts, lab)
        operator.prepare()
        yield operator


def test_rollout(operator: Operator) -> None:
    assert (len(NAMES), len(STEPS)) == (9, 11)
    operator.follow(1)
    initialized = operator.follow(2)
    client = operator.log_in(re.findall(r"Root Token: (\S+)", initialized)[0])
    wait_for("there is a leader", lambda: client.sys.read_health_status().status_code == 200, 120)
    wait_for("all nodes vote", lambda: len(client.read("sys/storage/raft/autopilot/state")["data"]["voters"]) == 3, 180)
    assert operator.follow(3).count("true") == 3
    operator.follow(4)
    operator.answers = {
        "(?i)password": PASSWORD,
        # The controller tests this URL, and its trust store lacks the lab's CA.
        "heartbeat service": f"{operator.lab.receiver.http}/ping/backup",
        "key shares": " ".join(re.findall(r"Recovery Key \d+: (\S+)", initialized)),
    }
    protected = operator.follow(5)
    assessment = json.loads((operator.directory / "vault-assessment.json").read_text())
    verdicts = {row["id"]: row["verdict"] for row in assessment["disasters"]}
    assert [verdicts[name] for name in ("cluster_lost", "seal_key_lost", "no_login")] == ["survives"] * 3, protected
    assert operator.lab.receiver.arrived("ping/backup")
    operator.follow(6)
    assert "Alerting works" in operator.follow(7)
    assert operator.lab.receiver.arrived("pager/alerts")
    assert operator.lab.receiver.arrived("chat/alerts")
    if fluent_bit_binary():
        operator.follow(8)
    else:
        print(f"Measured: the log pipeline and its drill were not run, because Fluent Bit is missing. {WHERE_FROM}")
        drill = operator.directory / "drill.yml"
        drill.write_text(drill.read_text().replace("[vault, logs, ", "[vault, "))
    operator.follow(9)
    operator.follow(10)
    wait_for("the heartbeat fires", lambda: "Watchdog" in operator.run(STEPS[9][-1].text), 120)
    docs = f"{operator.lab.receiver.https}/docs/security_dr/docs"
    assert f"{docs}/runbooks/alerts/vault-down.md" in operator.run("ssh mon-1 curl -s localhost:9090/api/v1/rules")
    assert f"{docs}/guides/monitoring.md" in operator.run("ssh bastion systemctl cat custodes-watchdog.service")
    operator.lab.receiver.forget("pager/alerts")
    operator.follow(11)
    assert list((operator.directory / "dr-drills").rglob("*.json"))
