# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A written node ends as the server's own restore would leave it, and a restore test decides between the two."""

import json
import os
import random
import stat
import subprocess
from contextlib import ExitStack
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import raft_data
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import written_data
from lab.binaries import server
from lab.playbook import make_origin, take_snapshot
from lab.recovery import Recovery
from lab.restored import create_login, node_options

pytestmark = pytest.mark.both_products


def link_log(node, _config):
    (disk := node.directory / "disk").mkdir(mode=0o750)
    (node.data / "raft").symlink_to(disk)


def link_data(node, config):
    (link := node.directory / "link").symlink_to(node.data)
    config["storage"]["raft"]["path"] = str(link)


def leave_files(node, _config):
    (node.data / "raft/snapshots/1-2-3.tmp").mkdir(mode=0o700, parents=True)
    (node.data / "raft/notes.txt").write_text("of the operator")


def set_modes(node, _config):
    (node.data / "raft").mkdir(exist_ok=True)
    (node.data / "raft").chmod(0o710)


def use_id_file(node, config):
    del config["storage"]["raft"]["node_id"]
    # OpenBao takes a line break for a part of the ID, and Vault does not start with one.
    (node.data / "node-id").write_text("from-a-file" + "\n" * (server().product == "OpenBao"))


def use_variable(node, _config):
    node.env = {**node.env, "VAULT_CLUSTER_ADDR": f"https://LocalHost:{node.cluster_port}/"}


def use_ipv6(node, config):
    config["listener"]["tcp"]["cluster_address"] = f"[::1]:{node.cluster_port}"
    config["cluster_addr"] = f"https://[::1]:{node.cluster_port}"


def use_template(node, config):
    template = '{{ GetAllInterfaces | include "address" "127.0.0.1" | attr "address" }}'
    config["cluster_addr"] = f"https://{template}:{node.cluster_port}"


def use_wal(_node, config):
    config["storage"]["raft"]["raft_wal"] = "true"


FILES = [link_log, link_data, leave_files, set_modes, use_id_file, use_wal]
ADDRESSES = [use_variable, use_ipv6, use_template]


def deal(seed):
    """Return a layout for each kind of address. Together, they have every kind of file."""
    shuffled = random.Random(seed).sample(FILES, len(FILES))  # noqa: S311 - a repeatable test
    return [[*sorted(shuffled[n::2], key=FILES.index), one] if n < 2 else [one] for n, one in enumerate(ADDRESSES)]


@pytest.fixture(scope="module")
def source(lab):
    """A lost cluster, and the login of its restore test."""
    origin = make_origin(lab, "alike", nodes=1, database=False)
    login = create_login(origin.cluster, "custodes-restore-test")
    snapshot = take_snapshot(origin.cluster, lab.directory / "alike-store")
    origin.cluster.destroy()
    return replace(origin, snapshot=snapshot), login


@pytest.fixture
def origin(source):
    return source[0]


@pytest.fixture
def start(lab, origin, tmp_path):
    """Return a function that starts empty nodes with some changes, and returns them with their recovery."""

    def start(name, changes=(), nodes=1):
        cluster = lab.cluster(f"{tmp_path.name[-12:]}-{name}", nodes=nodes, start=False)
        stack.callback(cluster.destroy)
        for node in cluster.nodes:
            node.data.mkdir(mode=0o700)
            config = json.loads(node.config_file.read_text())
            for change in changes:
                change(node, config)
            node.config_file.write_text(json.dumps(config))
        cluster.start()
        cluster.root_token = origin.root_token
        return cluster, Recovery.of(replace(origin, cluster=cluster, inventory=lab.inventory(cluster)), tmp_path / name)

    with ExitStack() as stack:
        yield start


def was_written(outcome):
    assert outcome.rc == 0, outcome.output
    return "Write the data directories" in [step["name"] for step in outcome.record["steps"]]


def describe(cluster):
    """Return the files and the members after a restart, without the names and ports that differ between clusters."""
    cluster.restart()
    (node,) = cluster.nodes
    paths = [*node.data.iterdir(), *(node.data / "raft").iterdir()]
    files = {path.name: (stat.filemode(path.lstat().st_mode), path.lstat().st_uid) for path in paths}
    members = json.dumps(cluster.client().sys.read_raft_config()["data"]["config"]["servers"])
    return files, members.replace(node.name, "NAME").replace(str(node.cluster_port), "PORT")


@pytest.mark.parametrize("layout", deal(1), ids=lambda layout: " ".join(change.__name__ for change in layout))
def test_both_methods_leave_the_same_files_and_members(start, layout):
    ends = []
    for method in ("write", "api"):
        cluster, recovery = start(method, layout)
        assert was_written(recovery.run(method=method)) is (method == "write" and use_template not in layout)
        ends.append(describe(cluster))
        cluster.stop()
    assert ends[0] == ends[1]


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_nodes_with_a_mounted_log_are_all_written_and_can_be_emptied(start):
    def mount(node, _config):
        (node.data / "raft").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m,mode=700", "log", node.data / "raft"], check=True)
        mounts.callback(subprocess.run, ["umount", "--lazy", node.data / "raft"], check=True)

    with ExitStack() as mounts:
        cluster, recovery = start("mounted", [mount], nodes=2)
        assert "cannot install a snapshot" in recovery.run(method="api").output
        assert was_written(recovery.run(method="auto"))
        cluster.restart()
        assert cluster.voters() == 2
        cluster.stop()
        first, second = (node.data for node in cluster.nodes)
        log = (first / "raft/raft.db").read_bytes()
        _moved, backup = raft_data.back_up_data(first, "1", move=True)
        assert ((backup / "raft/raft.db").read_bytes() == log, (first / "raft/raft.db").stat().st_size) == (True, 0)
        raft_data.delete(second)
        assert [path.name for path in second.rglob("*")] == ["raft"]


@pytest.mark.parametrize("host", ["0.0.0.0", "127.0.0.1"])
def test_the_plan_names_a_cluster_address_that_cannot_work(start, host):
    def misdirect(node, config):
        config["cluster_addr"] = f"https://{host}:{node.cluster_port if host == '0.0.0.0' else node.name[-1]}"

    cluster, recovery = start("refused", [misdirect], nodes=2)
    outcome = recovery.run()
    assert (outcome.rc, f"has the cluster address {host}:" in " ".join(outcome.output.split())) == (2, True)
    assert [node.health() for node in cluster.nodes] == [501, 501]


def test_a_recovery_writes_only_while_the_restore_test_proves_that(lab, source, start, tmp_path, monkeypatch):
    origin, login = source
    node = {**node_options(lab, origin.cluster, tmp_path / "work"), **login}
    config = {"stores": [str(origin.snapshots)], "node": node, "canaries": [origin.seed.canary]}
    settings = restore_test.Settings.from_config({**config, "state_directory": str(tmp_path)})
    _cluster, recovery = start("proven")

    def plans_to_write():
        outcome = recovery.run(check=True, method="auto")
        assert outcome.rc == 0, outcome.output
        return "write the data directory" in " ".join(outcome.output.split())

    assert not plans_to_write()
    assert restore_test.run(settings, os.environ)["problem"] is None
    assert plans_to_write()

    # This simulates a server that no longer understands the written file.
    monkeypatch.setattr(written_data, "write_database", lambda *arguments: arguments[-1].write(b"unknown" * 4096))
    report = restore_test.run(settings, os.environ)
    assert (report["result"], "use the server's API" in " ".join(report["warnings"])) == ("passed", True)
    assert not plans_to_write()
