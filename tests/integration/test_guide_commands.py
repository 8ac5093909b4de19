# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the commands that install the collection, create a login and use the modules, as the manual prints them."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess

from lab.documented import MODULES_PLAYBOOK, ROOT, commands
from lab.playbook import Playbook
from lab.processes import wait_for
from tools import dist

GUIDE = "docs/guides/install.md"


def read_section(page, heading):
    section = (ROOT / page).read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return [command.text for command in commands(section)]


def run_in_shell(lines, directory, home):
    home.mkdir(exist_ok=True)
    env = {name: value for name, value in os.environ.items() if not name.startswith(("ANSIBLE_", "PYTHON"))}
    env |= {"HOME": str(home), "LC_ALL": "C.UTF-8"}
    command = ["bash", "-ec", "\n".join(lines)]
    run = subprocess.run(command, cwd=directory, env=env, input="", capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stdout[-3000:] + run.stderr[-3000:]
    return run.stdout


def assert_installed(home):
    check = ["source ~/custodes/bin/activate", "ansible-doc custodes.security_dr.vault_raft_snapshot"]
    assert f"{home}/.ansible/collections/" in run_in_shell([*check, "python -c 'import hvac, boto3'"], home, home)


def test_the_readme_installs_from_a_clone(tmp_path):
    lines = [line.replace("GIT_URL", shlex.quote(str(ROOT))) for line in read_section("README.md", "Install")]
    run_in_shell(lines, tmp_path, tmp_path / "home")
    assert_installed(tmp_path / "home")


def test_the_artifact_installs_without_a_package_index(tmp_path):
    directory = dist.build(tmp_path / "dist").parent
    install = read_section(GUIDE, "From a release artifact")
    download, offline = read_section(GUIDE, "Without a network")
    unpack = [line for line in install if line.startswith("tar ")]
    pip = ["python3 -m venv ~/pip", "source ~/pip/bin/activate"]
    run_in_shell([*pip, *unpack, download], directory, tmp_path / "before")
    run_in_shell([offline, *install], directory, tmp_path / "home")
    assert_installed(tmp_path / "home")


def test_the_login_of_the_recovery_role_reads_the_canary(lab, tmp_path, request):
    cluster = lab.cluster("guide-login", nodes=1, awskms=False)
    request.addfinalizer(cluster.destroy)
    cluster.initialize()
    leader, token = cluster.leader(), cluster.root_token
    page = (ROOT / "roles/vault_recovery/README.md").read_text()
    section = page.split("## A login without protect_vault\n")[1].split("\n## ")[0]
    (tmp_path / "recovery.hcl").write_text(re.findall(r"(?s)```hcl\n(.*?)```", section)[0])
    env = {"VAULT_ADDR": leader.address, "VAULT_CACERT": str(cluster.ca_file), "VAULT_TOKEN": token}
    env |= {"VAULT_FORMAT": "json", "HOME": str(tmp_path)}
    printed = {}
    for command in commands(section):
        arguments = shlex.split(command.text)[1:]
        if arguments[0] == "kv":
            # The server sets up a new KV mount in the background.
            wait_for("the mount is ready", lambda: leader.request("GET", "secret/config", token=token).ok)
        output = subprocess.check_output([cluster.server.path, *arguments], env=env, cwd=tmp_path, text=True)
        if output.startswith("{"):
            printed |= json.loads(output)["data"]

    client = cluster.client()
    client.auth.approle.login(printed["role_id"], printed["secret_id"])
    assert client.token != token
    assert client.read("secret/data/dr/canary")["data"]["data"] == {"value": "ok"}


def test_the_playbook_of_the_modules_guide_takes_and_restores_a_snapshot(lab, tmp_path, request):
    cluster = lab.cluster("guide-modules", nodes=1, awskms=False)
    request.addfinalizer(cluster.destroy)
    cluster.initialize()
    client = cluster.client()
    page = (ROOT / "docs/guides/modules.md").read_text()
    file, snapshots = tmp_path / MODULES_PLAYBOOK, tmp_path / "snapshots"
    file.write_text(re.findall(r"(?s)```yaml\n(.*?)```", page)[0])
    take, check, restore = (one.text for one in commands(page) if one.text.startswith("ansible-playbook"))

    # The token has only the rights that the guide names.
    client.sys.create_or_update_policy("guide", 'path "sys/storage/raft/snapshot" {capabilities = ["read", "update"]}')
    token = client.auth.token.create(policies=["guide"])["auth"]["client_token"]
    env = {"VAULT_ADDR": cluster.leader().address, "VAULT_CACERT": str(cluster.ca_file), "VAULT_TOKEN": token}
    playbook = Playbook({}, tmp_path / "run", name=str(file), env=env)

    def run(command, snapshot_name=""):
        options = shlex.split(re.sub(r"prod-\w+\.snap", snapshot_name, command))[2:]
        finished = playbook.run(*options)
        assert finished.rc == 0, finished.output

    def has_policy():
        return "deleted" in client.sys.list_policies()["policies"]

    client.sys.create_or_update_policy("deleted", 'path "secret/*" {capabilities = ["read"]}')
    run(take)
    (snapshot,) = snapshots.glob("*.snap")
    client.sys.delete_policy("deleted")

    run(check, snapshot.name)
    assert not has_policy()
    assert list(snapshots.glob("*.snap")) == [snapshot]

    run(restore, snapshot.name)
    assert has_policy()
    assert len(list(snapshots.glob("*.snap"))) == 2

    client.sys.seal()
    refused = playbook.run()
    assert refused.rc != 0
    assert "Take a snapshot of the present data" not in refused.output
