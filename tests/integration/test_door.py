# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The door, through a real Ansible. The host is this machine, behind a simulated ssh."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from lab.playbook import ROOT, ansible_playbook

SECRET = "only-for-the-host"
PASSWORD = "only-for-sudo"
DOOR = "custodes.security_dr._call"
# It runs the command here, and records how many bytes each command has received.
SSH = """#!/bin/sh
case "$*" in *" lost "*) exit 255;; esac
for command; do :; done
case $command in *sudo*) exec sh -c "$command";; *python*) ;; *) exec sh -c "$command";; esac
cat > "$0.$$"
wc -c < "$0.$$" >> "$0.sizes"
exec sh -c "$command" < "$0.$$"
"""
SUDO = f"""#!/bin/sh
while [ "$1" != -u ]; do
    if [ "$1" = -p ]; then printf %s "$2" >&2; read -r password; fi
    shift
done
[ "$password" = {PASSWORD} ] || exit 1
shift 2
echo "$*" >> "$0.commands"
exec "$@"
"""
LIST = 'ls -d /tmp/custodes-code-$(printf %s "$(echo $ANSIBLE_LOCAL_TEMP/*) " | sha256sum | cut -c -24) || true'


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    directory = tmp_path_factory.mktemp("door")

    def call(register, **options):
        write = {"on_host": "services.safe_files.ensure_file", "path": f"{directory}/file", "mode": "0600"}
        return [
            {DOOR: {"arguments": write, "content": "b25seS1mb3ItdGhlLWhvc3Q=", **options}, "register": register},
            {"raw": f"tail -n 1 {directory}/ssh.sizes", "register": f"{register}_size", **here},
        ]

    here = {"delegate_to": "localhost", "check_mode": False}
    names = ("first", "second", "again")
    names += (*(f"{name}_size" for name in names), "wrong", "unmarked", "kept")
    results = {name: f"{{{{ {name} }}}}" for name in names}
    tasks = [
        *call("first"),
        *call("second"),
        # This simulates a reboot.
        {"raw": f"rm -rf $({LIST})", **here},
        *call("again"),
        {"block": call("wrong", state="unknown", content=SECRET), "ignore_errors": True},
        {"block": call("unmarked", on_host="base.disk.owned_files.put"), "ignore_errors": True},
        {**call("lost")[0], "delegate_to": "lost", "ignore_unreachable": True},
        {"raw": LIST, "register": "kept", **here},
        {"copy": {"content": results, "dest": str(directory / "results")}, **here},
        {"fail": {"msg": "No task runs after this one"}},
    ]
    # The second account is only simulated, but its login needs the password.
    become = {"ansible_become_exe": f"{directory}/sudo", "ansible_become_password": PASSWORD}
    tasks.insert(0, {**call("other")[0], "become": True, "vars": become})
    play = {"hosts": "one", "gather_facts": False, "tasks": tasks}
    (directory / "play.yml").write_text(yaml.safe_dump([play]))
    (directory / "sudo").write_text(SUDO)
    (directory / "sudo").chmod(0o700)
    (directory / "ssh").write_text(SSH)
    (directory / "ssh").chmod(0o700)
    login = f"ansible_ssh_executable={directory}/ssh ansible_python_interpreter={sys.executable}"
    (directory / "hosts").write_text(f"one {login}\nlost {login}\n")
    environment = {
        **os.environ,
        "ANSIBLE_LOCAL_TEMP": str(directory / "tmp"),
        "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv/collections"),
        "ANSIBLE_PIPELINING": "true",
    }
    command = [*ansible_playbook(), "-i", "hosts", "play.yml", "--check", "-vvv"]
    done = subprocess.run(
        command, cwd=directory, env=environment, input="", capture_output=True, text=True, check=False, timeout=300
    )
    assert "No task runs after this one" in done.stdout, done.stdout[-3000:] + done.stderr
    return {**json.loads((directory / "results").read_text()), "output": done.stdout, "directory": directory}


def test_the_result_is_the_same_even_after_the_code_has_vanished(run):
    assert run["first"]["changed"]
    assert run["first"] == run["second"] == run["again"]


def test_a_host_gets_the_code_once(run):
    sizes = {name: int(run[f"{name}_size"]["stdout"]) for name in ("first", "second", "again")}
    assert sizes["second"] < sizes["first"] - 100_000 < sizes["again"]


def test_wrong_calls_are_refused(run):
    assert "value of state" in run["wrong"]["msg"]
    assert run["unmarked"]["failed"]
    assert "is marked with @on_host" in str(run["unmarked"])


def test_check_mode_and_masking_apply(run):
    assert not (run["directory"] / "file").exists()
    assert SECRET not in run["output"]


def test_the_code_is_removed_after_a_failure(run):
    kept = run["kept"]["stdout"].strip()
    assert kept
    assert not Path(kept).exists()


def test_the_removal_becomes_the_user_that_keeps_the_code(run):
    assert "rm -rf" in (run["directory"] / "sudo.commands").read_text().splitlines()[-1]
    assert PASSWORD not in run["output"]


def test_the_removal_leaves_out_an_unreachable_host(run):
    assert "<lost>" not in run["output"].partition("PLAY RECAP")[2]
    assert "Cannot remove" not in run["output"]
