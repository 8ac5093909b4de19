# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The world of total_loss.py, with a controller as many teams have it.

The controller is a host of its own, with ansible-core 2.16, ansible-runner, an ordinary user and no server program.
A seccomp filter of its container simulates a system that denies user namespaces. The nodes drop its packets, and it
cannot resolve their names. Only the ansible.cfg in the first home directory names the jump host.
"""

import errno
import json
import os
import shlex
import shutil

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION

from . import handmade
from .cache import cache_directory, locked
from .hosts import USER, host_image, podman, wheels
from .playbook import ROOT, TIMEOUT, Finished
from .sites import KIT_PASSWORD, check
from .total_loss import BESIDE_KIT, World, copy_collection, start_world

OPERATOR = "alice"
HOME = f"/home/{OPERATOR}"
KIT = f"{HOME}/vault-kit"
"""On the controller, /home is a mounted volume."""
LASTING = {"vault_kit_directory": KIT, "vault_recovery_directory": f"{KIT}/vault-recovery"}
"""The variables with which a later job finds the kit, and resumes a recovery."""
LOGIN = ("setpriv", f"--reuid={OPERATOR}", f"--regid={OPERATOR}", "--init-groups", "--reset-env", "bash", "--login")

_UID = os.getuid() or 59418
_VENV = "/opt/controller"
_BUILD_VENV = f"python3 -m venv --clear {_VENV}; {_VENV}/bin/pip install --quiet --no-index /wheels/*.whl"
_CLONE_NEWUSER = 0x10000000
_SECCOMP = {
    "defaultAction": "SCMP_ACT_ALLOW",
    "syscalls": [
        {
            "names": ["clone", "unshare"],
            "action": "SCMP_ACT_ERRNO",
            "args": [{"index": 0, "op": "SCMP_CMP_MASKED_EQ", "value": _CLONE_NEWUSER, "valueTwo": _CLONE_NEWUSER}],
        },
        # A filter cannot read the flags of clone3. With this error, the C library uses clone.
        {"names": ["clone3"], "action": "SCMP_ACT_ERRNO", "errnoRet": errno.ENOSYS},
    ],
}
_SET_UP = f"useradd --uid {_UID} --shell /bin/bash {OPERATOR}; install -d -o {OPERATOR} /runner; : > /etc/resolv.conf"
_FIREWALL = """
nft add table ip perimeter
nft add chain ip perimeter input '{ type filter hook input priority 0; }'
nft add rule ip perimeter input ip saddr "$1" drop
"""
_ANSIBLE_CFG = """\
[defaults]
remote_user = {user}
internal_poll_interval = 0.01
[ssh_connection]
ssh_args = -o ControlMaster=auto -o ControlPersist=60s -o ProxyJump={user}@{jump}
"""
_SSH_CONFIG = "UserKnownHostsFile /dev/null\nStrictHostKeyChecking no\nLogLevel ERROR\n"
_RUN = '"$@" > /home/output 2>&1; echo $?'
_WIPE = f"systemctl stop {handmade.SERVICE}; rm -rf /srv/secrets/raft/*; systemctl start {handmade.SERVICE}"
# As in AWX, the job's directory is /runner, and nothing in it outlasts the job.
_JOB = """
trap 'cat /runner/artifacts/*/job_events/*.json > /home/events; rm -rf /runner/*' EXIT
mkdir /runner/project /runner/env
cp /home/variables.json /runner/env/extravars
echo 'idle_timeout: 300' > /runner/env/settings
echo "'Vault password:': $(cat /home/password)" > /runner/env/passwords
if [ -e vault-kit/{playbook} ]; then
    cp -a vault-kit/. /runner/project
    inventory=/runner/inventory/hosts
    install -D /home/inventory-script "$inventory"
    echo '--user root --ask-vault-pass' > /runner/env/cmdline
else
    cp ansible.cfg /runner/project
    inventory=$HOME/inventory
    echo '- import_playbook: custodes.security_dr.{playbook}' > /runner/project/{playbook}
fi
ANSIBLE_NOCOLOR=1 ansible-runner run /runner --playbook {playbook} --inventory "$inventory"
"""


class RestrictedWorld(World):
    """The paths `home` and `kit` are those on this machine. On the controller, they are HOME and KIT."""

    def __init__(self, lab, network, *, quick):
        self.volume = lab.directory / "controller"
        # This directory simulates the controller's package index.
        for lock in ROOT.glob("roles/vault_snapshot/files/*.lock"):
            shutil.copytree(wheels(lock), self.volume / "wheels", dirs_exist_ok=True)
        (self.volume / "password").write_text(KIT_PASSWORD)
        profile = lab.directory / "seccomp.json"
        profile.write_text(json.dumps(_SECCOMP))
        volumes = [f"--volume={self.volume}:/home", f"--volume={_build_venv()}:{_VENV}:ro"]
        self.controller = network.add("controller", [*volumes, f"--security-opt=seccomp={profile}"])
        network.run("controller", "sh", "-ec", _SET_UP)
        self.jump = network.add("jump", [])
        # These two hosts survive the loss of the cluster.
        network.hosts.clear()
        super().__init__(lab, network, quick=quick)

    def install(self, size):
        super().install(size)
        self.environment["VAULT_CACERT"] = f"{HOME}/ca.pem"

    def prepare_login(self):
        """Write the operator's profile, and give the operator the files that the lab has written."""
        exports = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in self.environment.items())
        (self.home / ".profile").write_text(f"{exports}cd\n")
        podman("exec", self.controller.container, "chown", "-R", f"{OPERATOR}:", "/home")

    def shell(self, script, **variables):
        """Run a script as the operator, without a terminal. It finds the variables in /home/variables.json."""
        (self.volume / "variables.json").write_text(json.dumps(variables))
        self.prepare_login()
        command = ("timeout", str(TIMEOUT), *LOGIN, "-c", script)
        status = podman("exec", self.controller.container, "sh", "-c", _RUN, "sh", *command)
        return Finished(int(status), (self.volume / "output").read_text(), self.kit / "vault-recovery")

    def play(self, *arguments, cwd=KIT, **variables):
        """Run ansible-playbook, by default in the kit."""
        command = ["ansible-playbook", *arguments, "-e", "@/home/variables.json"]
        password = "ANSIBLE_ASK_VAULT_PASS=false ANSIBLE_VAULT_PASSWORD_FILE=/home/password"
        return self.shell(f"cd {cwd} && {password} {shlex.join(command)}", **variables)

    def run_job(self, playbook, **variables):
        """Run a playbook through ansible-runner. For a file of the kit, the job's project is a copy of the kit."""
        if (self.kit / playbook).exists():
            self._write_inventory_script()
        return self.shell(_JOB.format(playbook=playbook), **variables)

    def _write_inventory_script(self):
        """Simulate the script that AWX generates after a user has entered the hosts of the kit."""
        hosts = yaml.safe_load((self.kit / "inventory.yml").read_text())["vault"]["hosts"]
        inventory = json.dumps({"vault": {"hosts": list(hosts)}, "_meta": {"hostvars": hosts}})
        (self.volume / "inventory-script").write_text(f"#!/usr/bin/env python3\nprint({inventory!r})\n")

    def read_events(self):
        """Return the events of the last job, which AWX would store. They have the whole result of each task."""
        return (self.volume / "events").read_text()

    def protect(self):
        arguments = ("-i", "inventory", "custodes.security_dr.protect_vault")
        return check(self.play(*arguments, cwd=HOME, vault_key_shares=self.shares, **self.protection))

    def wipe(self):
        """Destroy the data of the nodes, and start them empty."""
        for host in self.hosts:
            self.run(host, _WIPE)
            self._wait(host, "sys/seal-status", "type")

    def _create_home(self, *, has_collection):
        self.home = self.volume / OPERATOR
        (self.home / ".ssh").mkdir(parents=True)
        shutil.copy(self._network.key_file, self.home / ".ssh/id_ed25519")
        (self.home / ".ssh/config").write_text(_SSH_CONFIG)
        (self.home / ".ssh/config").chmod(0o600)
        if has_collection:
            copy_collection(self.home / ".ansible/collections" / COLLECTION)
            (self.home / "ansible.cfg").write_text(_ANSIBLE_CFG.format(user=USER, jump=self.jump.address))
        self.environment = {
            "PATH": f"{_VENV}/bin:/usr/bin",
            "LANG": "C.UTF-8",
            "AWS_EC2_METADATA_DISABLED": "true",
            "PIP_NO_INDEX": "1",
            "PIP_FIND_LINKS": "/home/wheels",
        }

    def _replace_home(self, kit):
        copy = shutil.copytree(kit, self.volume / "kit", ignore=shutil.ignore_patterns(*BESIDE_KIT))
        shutil.rmtree(self.home)
        self._create_home(has_collection=False)
        copy.rename(self.kit)

    def _add_hosts(self, prefix, count, inventory, options):
        super()._add_hosts(prefix, count, inventory, options)
        for host in self.hosts:
            self.run(host, _FIREWALL, self.controller.address)


def _build_venv():
    """Return the directory of the controller's virtual environment. Create it on first use."""
    image, index = host_image(), wheels(ROOT / "tests/controllers/requirements.lock")
    directory = cache_directory() / f"controller-{index.name}"
    with locked("controller-venv"):
        if not (directory / "complete").exists():
            directory.mkdir(exist_ok=True)
            directory.chmod(0o755)
            volumes = (f"--volume={index}:/wheels:ro", f"--volume={directory}:{_VENV}", "--security-opt=label=disable")
            podman("run", "--rm", "--network=none", *volumes, image, "sh", "-ec", _BUILD_VENV)
            (directory / "complete").touch()
    return directory


def start_restricted_world(size):
    """Return the context manager of a world with an unprotected OpenBao cluster."""
    return start_world("openbao", size, kind=RestrictedWorld)
