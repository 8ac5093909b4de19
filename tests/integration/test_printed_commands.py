# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A printed command acts on exactly its object in a real shell, CLI and server. LAB_SEED selects the names."""

import os
import random
import subprocess
from urllib.parse import quote

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.cli import format_command
from integration.test_mount_recovery import SEED

pytestmark = pytest.mark.both_products

PIECES = [
    *" /-@=%?#*'\"\\$`;,.+&!~",
    "%2F",
    "..",
    "--",
    "-h",
    "ä",
    "€",
    "\u00a0",
    "\u2003",
    "\u202e",
    "\t",
    "\n",
    "\x1b",
]
KNOWN = [
    "team",
    "team ",
    " team",
    "team\n",
    "team\u00a0",
    "-team",
    "@team",
    "\\@team",
    "-",
    "te%61m",
    "team?a",
    "team#a",
]


def choose_names(count):
    """Most names are `team` with additions, so that a name which the CLI cuts hits another object."""
    generator = random.Random(SEED)  # noqa: S311 - test data

    def choose(most):
        return "".join(generator.choices(PIECES, k=generator.randint(0, most)))

    return list(dict.fromkeys([*KNOWN, *(f"{choose(1)}team{choose(2)}" for _number in range(count))]))


@pytest.fixture(scope="module")
def cluster(lab):
    cluster = lab.cluster("printed", nodes=1, awskms=False)
    cluster.initialize()
    yield cluster
    cluster.stop()


def send(cluster, method, path, **body):
    response = cluster.nodes[0].request(method, quote(path), token=cluster.root_token, json=body or None)
    return response.json().get("data") if response.status_code == 200 else None


def run(cluster, directory, action, name, **fields):
    """Return whether there is a command."""
    command = format_command(action, name, fields=fields, product=cluster.server.product)
    if command:
        (directory / command.split()[0]).unlink(missing_ok=True)
        (directory / command.split()[0]).symlink_to(cluster.server.path)
        environment = {"VAULT_ADDR": cluster.addresses[0], "VAULT_CACERT": str(cluster.ca_file), "HOME": str(directory)}
        environment |= {"VAULT_TOKEN": cluster.root_token, "PATH": f"{directory}:{os.defpath}"}
        options = {"env": environment, "cwd": directory, "stdin": subprocess.DEVNULL, "capture_output": True}
        subprocess.run(["sh", "-c", command], check=False, timeout=60, **options)
    return bool(command)


def test_a_command_deletes_its_mount_and_no_other(cluster, tmp_path):
    for name in choose_names(25):
        send(cluster, "POST", f"sys/mounts/{name}", type="kv")
    mounts = send(cluster, "GET", "sys/mounts")
    names = sorted((path for path, mount in mounts.items() if mount["type"] == "kv"), key=len, reverse=True)
    assert "team /" in names
    deleted = []
    for name in names:
        if run(cluster, tmp_path, "delete", f"sys/mounts/{name.rstrip('/')}"):
            deleted.append(name)
        assert mounts.keys() - send(cluster, "GET", "sys/mounts").keys() == set(deleted), f"LAB_SEED={SEED}"
    assert {"team/", "team?a/", "team#a/", "te%61m/", "-team/", "@team/"} <= set(deleted)


def test_a_command_writes_its_value_to_its_path(cluster, tmp_path):
    send(cluster, "POST", "sys/mounts/-kv", type="kv")
    (tmp_path / "team").write_text("the content of a file")
    written = []
    for name in choose_names(25):
        if run(cluster, tmp_path, "write", f"-kv/{name}", value=name):
            written.append(name)
            assert send(cluster, "GET", f"-kv/{name}") == {"value": name}, f"LAB_SEED={SEED}"
    assert {"team", "-team", "team?a"} <= set(written)
