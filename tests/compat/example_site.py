# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The prerequisites of docs/examples/rollout, and an operator who types its commands.

S3, the KMS, Loki, the renewal of Loki's certificates and the receivers are simulated.
"""

import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import hvac
import yaml
from lab import Lab
from lab.binaries import VAULT, binary
from lab.documented import ROOT, commands
from lab.fluent_bit import portable_fluent_bit
from lab.hosts import USER, Hosts, debs, wheels
from lab.loki import SIMULATION
from lab.operator_shell import create_home, type_command

EXAMPLE = ROOT / "docs" / "examples" / "rollout"
GROUPS = yaml.safe_load((EXAMPLE / "inventory" / "hosts.yml").read_text())
NAMES = sorted({name for group in GROUPS.values() for name in group.get("hosts", ())})
STEPS = [commands(step) for step in (EXAMPLE / "README.md").read_text().split("\n1. ")[1:]]
PASSWORD = "lab"
_PACKAGES = (
    *("prometheus", "prometheus-alertmanager", "prometheus-node-exporter", "prometheus-blackbox-exporter"),
    "logrotate",
)
_PREPARE_HOST = """
cp /srv/files/ca.pem /usr/local/share/ca-certificates/lab.crt
update-ca-certificates
printf '[global]\\nno-index = true\\nfind-links = /srv/wheels\\n' > /etc/pip.conf
printf 'deb [trusted=yes] file:/srv/%s ./\\n' debs vendor > /etc/apt/sources.list
mkdir -p /var/lib/apt/lists/partial
apt-get update
apt-get install --yes --no-install-recommends logrotate
"""
_START_LOKI = """
mkdir /etc/loki
cp /srv/files/$(hostname).pem /etc/loki/tls.pem
cp /srv/files/$(hostname).key /etc/loki/tls.key
cat > /etc/systemd/system/loki.service <<END
[Service]
StateDirectory=loki
ExecStart=/usr/bin/python3 -I /srv/loki --address 0.0.0.0 --port 3100 --data /var/lib/loki \
    --cert /etc/loki/tls.pem --key /etc/loki/tls.key
END
systemctl start loki
printf '#!/bin/sh\\ncurl --fail https://vault-1:8200/v1/pki/issue/loki --output /etc/loki/tls.pem\\n' \
    > /usr/local/sbin/renew-certificate
chmod 755 /usr/local/sbin/renew-certificate
# The job would fail, because Vault has no such role. It is not due during the test.
echo "0 $(date -d '12 hours' +%H) * * * root /usr/local/sbin/renew-certificate" > /etc/cron.d/renew-certificate
"""


@contextmanager
def prepare_site(directory):
    """Yield an operator with blank hosts."""
    site = shutil.copytree(EXAMPLE, directory / "site")
    (site / "files").mkdir()
    # Fluent Bit needs this capability to read the directory of Vault's logs.
    hosts = Hosts(directory, NAMES, _list_mounts(directory, site / "files"), options=["--cap-add=DAC_READ_SEARCH"])
    with hosts, Lab(address=hosts.gateway) as lab:
        operator = Operator(site, hosts, lab)
        operator.prepare()
        yield operator


def _list_mounts(directory, files):
    """Return the directories that the hosts need, by their paths there."""
    return {
        SIMULATION: "/srv/loki",
        debs(*_PACKAGES): "/srv/debs",
        _build_vendor_repository(directory): "/srv/vendor",
        wheels(): "/srv/wheels",
        files: "/srv/files",
    }


def _build_vendor_repository(directory):
    """Pack the lab's Vault and Fluent Bit as the packages of their makers have them, without units or scripts."""
    (directory / "vault/usr/bin").mkdir(parents=True)
    shutil.copy(binary(VAULT), directory / "vault/usr/bin/vault")
    # The loader searches /usr/lib last, so a host takes from there only the libraries that it lacks.
    libraries = portable_fluent_bit(directory / "fluent-bit/usr/lib")
    (directory / "fluent-bit/opt/fluent-bit/bin").mkdir(parents=True)
    (libraries / "fluent-bit.bin").rename(directory / "fluent-bit/opt/fluent-bit/bin/fluent-bit")
    for unused in (libraries / "fluent-bit", *libraries.glob("ld-linux*")):
        unused.unlink()
    repository, index = directory / "vendor", []
    repository.mkdir()
    for name in ("vault", "fluent-bit"):
        control = f"Package: {name}\nVersion: 9\nArchitecture: all\nMaintainer: lab\nDescription: lab\n"
        (directory / name / "DEBIAN").mkdir()
        (directory / name / "DEBIAN/control").write_text(control)
        package = repository / f"{name}.deb"
        subprocess.run(["dpkg-deb", "-Znone", "--build", directory / name, package], check=True, capture_output=True)
        shutil.rmtree(directory / name)
        with package.open("rb") as file:
            checksum = hashlib.file_digest(file, "sha256").hexdigest()
        index.append(f"{control}Filename: ./{package.name}\nSize: {package.stat().st_size}\nSHA256: {checksum}\n")
    (repository / "Packages").write_text("\n".join(index))
    return repository


class Operator:
    """A copy of the example with the lab's addresses, and a shell in which the names of the hosts resolve."""

    def __init__(self, directory, hosts, lab):
        self.directory, self.hosts, self.lab = directory, hosts, lab
        self.answers, self.token, self.kit_key = {}, "", lab.moto.get_key("reader")
        self.working_directory = directory
        self._aws_key = {"AWS_ACCESS_KEY_ID": lab.moto.access_key, "AWS_SECRET_ACCESS_KEY": lab.moto.secret_key}
        self.environment = {
            **self._aws_key,
            **create_home(directory, has_collection=True),
            "PATH": os.pathsep.join([str(directory / "bin"), str(Path(sys.executable).parent), os.environ["PATH"]]),
            "PIP_NO_INDEX": "1",
            "PIP_FIND_LINKS": str(wheels()),
            "ANSIBLE_ASK_VAULT_PASS": "false",
            "ANSIBLE_VAULT_PASSWORD_FILE": str(directory / "password"),
        }

    def prepare(self):
        """Meet the prerequisites, and replace the example's placeholders."""
        lab, directory = self.lab, self.directory
        shutil.copy(lab.authority.ca_file, directory / "files" / "ca.pem")
        for host in self.hosts.hosts:
            files = lab.authority.issue(host.name, [host.name, host.address], days=25)
            for source, suffix in zip(files, ("pem", "key"), strict=True):
                shutil.copy(source, directory / "files" / f"{host.name}.{suffix}")
            self.hosts.run(host.name, "sh", "-ec", _PREPARE_HOST + (_START_LOKI if "app" in host.name else ""))
        lab.moto.expire_versions(lab.moto.create_bucket("vault-snapshots", versioned=True))
        for file in (directory / source.relative_to(EXAMPLE) for source in EXAMPLE.rglob("*.yml")):
            file.write_text(self._localize(file.read_text()))
        (directory / "password").write_text(PASSWORD)
        names = "".join(f"{host.address} {host.name}\n" for host in self.hosts.hosts)
        (directory / "hosts").write_text(f"127.0.0.1 localhost\n{names}")
        (directory / "bin").mkdir()
        (directory / "bin" / "vault").symlink_to(binary(VAULT))
        options = "-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no -o LogLevel=ERROR"
        ssh = f'#!/bin/sh\nexec {shutil.which("ssh")} -F none -l {USER} -i {self.hosts.key_file} {options} "$@"\n'
        (directory / "bin" / "ssh").write_text(ssh)
        (directory / "bin" / "ssh").chmod(0o755)

    def _localize(self, text):
        lab = self.lab
        replacements = {
            r"https://(s3|kms)\.example\.com": lab.moto.endpoint,
            r"https://pager\.example\.com/arrived": f"{lab.receiver.http}/control/pager/alerts",
            r"https://(pager|chat|ping|hooks)\.example\.com": rf"{lab.receiver.https}/\1",
            r"\.example\.com": "",
            "eu-central-1": lab.moto.region,
            ": KEY_ID,": f": {lab.moto.key_id},",
        }
        for pattern, value in replacements.items():
            text = re.sub(pattern, value, text)
        return text

    def type(self, command):
        """Run a command line on a terminal, answer its questions, and return its output."""
        print(f"$ {command}", flush=True)
        names = ["bwrap", "--dev-bind", "/", "/", "--ro-bind", str(self.directory / "hosts"), "/etc/hosts"]
        line = shlex.join([*names, "bash", "-eo", "pipefail", "-c", command])
        result = type_command(line, self.working_directory, self.environment, self.answers)
        assert result.rc == 0, f"{command}\n{result.output[-6000:]}"
        return result.output

    def follow(self, number):
        """Run the commands of a step. Return the output of the last one."""
        output = ""
        for text in (self._localize(command.text) for command in STEPS[number - 1]):
            if text.startswith("ansible-vault create"):
                self._write_secrets(text.split()[-1])
            elif text.startswith("cd "):
                self.working_directory /= text.removeprefix("cd ")
            elif text.startswith("export "):
                assignments = text.replace("$PWD", str(self.working_directory)).split()[1:]
                self.environment.update(assignment.split("=") for assignment in assignments)
            elif text.startswith("vault login"):
                # The lab's terminal does not recognize the raw mode of this prompt.
                self.type(f"{text} - <<< {self.token}")
            else:
                output = self.type(text)
        return output

    def _write_secrets(self, path):
        (self.directory / path).write_text(json.dumps({"vault_server_environment": self._aws_key}))
        self.type(f"ansible-vault encrypt {path}")

    def connect(self, host, token):
        """Return a client of one node."""
        client = hvac.Client(
            f"https://{self.hosts.host(host).address}:8200", token, verify=str(self.lab.authority.ca_file)
        )
        client.session.trust_env = False
        return client
