# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A user's own tasks give key shares to a public module: on the controller, and on a host behind a real sshd."""

import getpass
import json
import os
import shlex
import subprocess
import sys

import pytest
from lab.playbook import Playbook
from lab.share_watch import watching
from lab.sites import check
from lab.sshd import prepare_sshd

FORMS = {
    "controller": {},
    "check mode": {"check_mode": True},
    "async": {"async": 60, "poll": 1},
    "until": {"until": "result is not changed", "retries": 1, "delay": 0},
    "ssh": {"delegate_to": "node"},
    "ssh with pipelining": {"delegate_to": "node", "vars": {"ansible_pipelining": True}},
}
if os.getuid() == 0:
    FORMS["become"] = {"delegate_to": "node", "become": True, "become_method": "su"}


@pytest.fixture(scope="module")
def sealable(lab):
    cluster = lab.cluster("piped", nodes=1, awskms=False)
    cluster.initialize()
    yield cluster
    cluster.stop()


@pytest.fixture
def inventory(tmp_path):
    """ssh starts its own sshd as a ProxyCommand, which ends with each command."""
    key, config = tmp_path / "id", tmp_path / "sshd_config"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    config.write_text(f"HostKey {key}\nAuthorizedKeysFile {key}.pub\nStrictModes no\nSubsystem sftp internal-sftp\n")
    sshd = f"{shlex.join(prepare_sshd(tmp_path))} -i -f {config} -E {tmp_path}/log"
    node = {
        "ansible_user": getpass.getuser(),
        "ansible_private_key_file": str(key),
        "ansible_host_key_checking": False,
        "ansible_python_interpreter": sys.executable,
        "ansible_ssh_args": f"-F none -o UserKnownHostsFile=/dev/null -o 'ProxyCommand={sshd}'",
    }
    file = tmp_path / "inventory.json"
    file.write_text(json.dumps({"all": {"hosts": {"node": node}}}))
    return file


def unseal(cluster, inventory, keywords, environment):
    """Seal the node, and run one task with options from module_defaults."""
    cluster.stop()
    cluster.start()
    defaults = {"group/custodes.security_dr.vault": {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file)}}
    task = {"custodes.security_dr.vault_unseal": {"key_shares": "{{ shares }}"}, "register": "result", **keywords}
    file = inventory.with_name("play.json")
    file.write_text(
        json.dumps([{"hosts": "localhost", "gather_facts": False, "module_defaults": defaults, "tasks": [task]}])
    )
    return Playbook({"shares": cluster.keys}, inventory.with_name("run"), inventory, str(file), environment).run("-vvv")


def is_sealed(cluster):
    return cluster.nodes[0].client().sys.read_seal_status()["sealed"]


@pytest.mark.parametrize("form", FORMS)
def test_a_task_unseals_without_a_file(sealable, inventory, form):
    with watching(sealable.keys) as watch:
        # Since ansible-core 2.22, the stored result of async lists all no_log values. The threat model says so.
        environment = {**watch.environment, "ANSIBLE_ASYNC_DIR": str(inventory.with_name("async"))}
        if "pipelining" in form:
            del environment["ANSIBLE_KEEP_REMOTE_FILES"]
        finished = check(unseal(sealable, inventory, FORMS[form], environment))
    assert is_sealed(sealable) == (form == "check mode")
    assert watch.leaks == set()
    assert not [share for share in sealable.keys if share in finished.output]


def test_a_host_that_cannot_make_the_pipe_gets_the_file_only_with_consent(sealable, inventory):
    with inventory.with_name("sshd_config").open("a") as config:
        config.write(f"SetEnv TMPDIR={inventory.with_name('missing')}\n")
    with watching(sealable.keys) as watch:
        for form in (FORMS["ssh"], {**FORMS["ssh"], "check_mode": True}):
            refused = unseal(sealable, inventory, form, watch.environment)
            assert (refused.rc, "key_shares_on_disk" in refused.output) == (2, True), refused.output
            assert "may write the key shares" in refused.flat_output
    assert (is_sealed(sealable), watch.leaks) == (True, set())
    with watching(sealable.keys) as watch:
        accepting = {**FORMS["ssh"], "vars": {"custodes_accept_risks": ["key_shares_on_disk"]}}
        check(unseal(sealable, inventory, accepting, watch.environment))
    assert not is_sealed(sealable)
    # This is also the control of the search.
    assert watch.leaks


def test_a_controller_that_cannot_make_the_pipe_refuses(sealable, inventory):
    with watching(sealable.keys) as watch:
        finished = unseal(sealable, inventory, {}, {**watch.environment, "TMPDIR": str(inventory.with_name("missing"))})
    assert "Cannot pass the key shares" in finished.flat_output
    assert is_sealed(sealable)
    assert watch.leaks == set()
