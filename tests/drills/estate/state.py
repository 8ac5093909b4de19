# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A running estate, and the file through which another process attaches to it."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from lab.hosts import Host, Hosts
from lab.pki import write_private
from lab.processes import LabError
from pki.estate.machines import Machines

from .bucket import Bucket
from .layout import HOSTS

STATE_FILE = "estate.json"


@dataclass
class Estate:
    """The hosts and the operator's files.

    Attributes:
        administrator: the environment of the README's playbooks, with a token for OpenBao.
    """

    directory: Path
    machines: Machines
    bucket: Bucket
    administrator: dict[str, str]

    @property
    def home(self):
        return self.directory / "operator"

    @property
    def kit(self):
        return self.home / "vault-kit"

    @property
    def password_file(self):
        return self.directory / "kit-password"

    @property
    def addresses(self):
        return {host: self.machines.address(host) for host in HOSTS}

    @property
    def kit_environment(self):
        """The environment of the commands in the kit. It has no token, because a drill needs only the kit."""
        return {
            "PATH": self.administrator["PATH"],
            "HOME": str(self.home),
            "AWS_EC2_METADATA_DISABLED": "true",
            "LANG": "C.UTF-8",
            "ANSIBLE_PIPELINING": "1",
            "ANSIBLE_ASK_VAULT_PASS": "false",
            "ANSIBLE_VAULT_PASSWORD_FILE": str(self.password_file),
        }

    def save(self):
        state = {
            "hosts": [asdict(host) for host in self.machines.hosts.hosts],
            "bucket": asdict(self.bucket),
            "administrator": self.administrator,
        }
        write_private(self.directory / STATE_FILE, json.dumps(state).encode())


def attach(directory):
    """Return the estate that `drills.keep` keeps in this directory. Raises LabError unless all its hosts run."""
    state_file = directory / STATE_FILE
    if not state_file.exists():
        raise LabError(f"Cannot attach to an estate: {state_file} does not exist. Start one with drills.keep.")
    state = json.loads(state_file.read_text())
    hosts = Hosts(directory / "hosts", HOSTS)
    hosts.hosts = [Host(**host) for host in state["hosts"]]
    # Traffic to the address of a removed host would leave this machine.
    for host in HOSTS:
        hosts.run(host, "true")
    bucket = Bucket(**state["bucket"])
    return Estate(directory, Machines(hosts), bucket, state["administrator"])
