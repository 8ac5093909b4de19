# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each service writes its metrics where its host's node_exporter reads. The exporter and systemd are simulated."""

import json
import os
import shutil
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.exporter import DEFAULT_DIRECTORY
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import DesiredState, Host
from ansible_collections.custodes.security_dr.plugins.module_utils.services.metrics_directory import follow_exporter
from ansible_collections.custodes.security_dr.plugins.module_utils.services.service import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment import snapshot_service
from tools.checkout import ROOT
from unit.detection.tree import Tree
from unit.fake_systemd import FakeSystemd
from unit.services.fake_host import SERVICE, UNITS, FakeHost
from unit.vault.protection import estate as simulation
from unit.vault.protection.test_agent_settings import build_job
from unit.vault.protection.test_later_runs import KEY

COMMUNITY = "/var/lib/node_exporter"
FIRST = {"vault_store": "s3://backups/prod", "vault_store_credentials": KEY}


def start_exporter(root, directory):
    """None stops the exporter, and "" starts one without a directory."""
    shutil.rmtree(root / "proc", ignore_errors=True)
    if directory is None:
        return
    tree = Tree(root)
    command = f"/usr/local/bin/node_exporter\0--collector.textfile.directory={directory}"
    for name, content in {"comm": "node_exporter", "status": "\nUid:\t0", "cmdline": command}.items():
        tree.file(f"/proc/7/{name}", content)
    for name in ("root", "cwd"):
        tree.link(f"/proc/7/{name}", "/")


@pytest.fixture
def install(tmp_path):
    host = FakeHost(tmp_path)

    def run(read, setting=DEFAULT_DIRECTORY, options=""):
        start_exporter(tmp_path, read)
        config = {"metrics_file": f"{setting}/a.prom" if setting else None}
        units = {**UNITS, SERVICE: UNITS[SERVICE] + options}
        desired = DesiredState("canary", "/usr/local/bin/custodes", None, config, {}, units)
        outcome = Service(desired, host.run, str(tmp_path)).install(lambda _interpreter: b"agent", verify=False)
        installed = json.loads(host.file(desired.config_file).read_text())
        return (installed["metrics_file"] or "").rpartition("/")[0], outcome

    return run


def test_an_installed_service_follows_the_exporter_and_stays_while_it_is_down(install):
    assert install(None)[0] == DEFAULT_DIRECTORY
    assert install(COMMUNITY)[0] == COMMUNITY
    for read in (COMMUNITY, None):
        directory, outcome = install(read)
        assert (directory, outcome.changes, outcome.remarks) == (COMMUNITY, [], [])
    assert install(DEFAULT_DIRECTORY)[0] == DEFAULT_DIRECTORY


def test_the_directory_that_a_release_has_found_stays_while_the_exporter_is_down(tmp_path):
    """deploy_host_detection of 32a75d5d wrote the samples on a host with a real node_exporter. Nothing was replaced."""
    samples, service = ROOT / "tests/released/32a75d5d/found_exporter", "custodes-detection.service"
    for path in (
        "/etc/custodes/detect.json",
        "/var/lib/custodes/detection/installed.json",
        f"/etc/systemd/system/{service}",
    ):
        Tree(tmp_path).file(path, (samples / Path(path).name).read_text())
    old = json.loads((samples / "detect.json").read_text())
    config = {**old, "metrics_file": f"{DEFAULT_DIRECTORY}/host_detection.prom"}
    desired = DesiredState("detect", "", None, config, {}, {service: "[Service]\n", "custodes-detection.timer": ""})
    upgraded, remarks = follow_exporter(desired, Host(str(tmp_path)))
    assert (upgraded.config, remarks) == (old, [])
    assert f"\nReadWritePaths=-{COMMUNITY}\n" in upgraded.units[service]


@pytest.mark.parametrize("setting", ["/srv/own", ""])
def test_a_setting_wins_until_it_is_removed(install, setting):
    assert install(COMMUNITY, setting)[0] == setting
    assert install(None)[0] == DEFAULT_DIRECTORY


@pytest.mark.parametrize(
    ("read", "options", "fix"),
    [
        ("", "", "--collector.textfile.directory"),
        ("/home/exporter", "ProtectHome=yes\n", "another directory"),
        ("/etc/cron.d", "User=nobody\n", "vault_snapshot_metrics_directory"),
    ],
)
def test_an_exporter_without_a_usable_directory_causes_one_remark(install, read, options, fix):
    directory, outcome = install(read, options=options)
    assert directory == DEFAULT_DIRECTORY
    assert [fix in remark.text for remark in outcome.remarks] == [True]
    assert isinstance(outcome.remarks[0], OpenPoint) == bool(read)
    assert install(read, "", options)[1].remarks == []


@pytest.fixture
def estate(tmp_path, monkeypatch):
    """Its hosts decide as real ones do. `jobs` has the last state of each command."""
    estate, install_job = simulation.Estate(tmp_path, monkeypatch), simulation.install
    estate.jobs = {}

    def install(facts, command, job, unit):
        desired = DesiredState(command, "", None, job["config"], {}, job["units"])
        desired = estate.jobs[command] = follow_exporter(desired, Host(str(tmp_path)))[0]
        install_job(facts, command, {**job, "config": desired.config, "units": desired.units}, unit)

    monkeypatch.setattr(simulation, "install", install)
    return estate


def list_directories(estate):
    configs = [config for name in "ab" for config in estate.facts[name]["configs"].values()]
    return {config["metrics_file"].rpartition("/")[0] for config in configs}


def test_each_unit_of_protect_vault_may_write_to_the_directory(estate, tmp_path):
    start_exporter(tmp_path, COMMUNITY)
    estate.protect({**FIRST, "vault_rpo": "10s"})
    units = {**estate.jobs["snapshot"].units, **estate.jobs["restore-test"].units}
    assert f"\nReadWritePaths=-{COMMUNITY}\n" in units["custodes-snapshot.service"]
    assert f"\nReadWritePaths=-{COMMUNITY}\n" in units["custodes-restore-test.service"]
    assert f'\nBindPaths="-{COMMUNITY}"\n' in units["custodes-raft-log.service"]


def test_a_directory_that_was_found_does_not_reach_another_host(estate, tmp_path):
    start_exporter(tmp_path, COMMUNITY)
    for variables in (FIRST, {}):
        estate.protect(variables)
        assert list_directories(estate) == {COMMUNITY}
    assert COMMUNITY not in json.dumps(estate.kit)

    start_exporter(tmp_path, "/srv/textfile")
    estate.facts["b"] = simulation.describe_blank_host("b")
    estate.protect({})
    assert list_directories(estate) == {"/srv/textfile"}

    start_exporter(tmp_path, "/opt/metrics")
    estate.take_over(KEY)
    assert list_directories(estate) == {"/opt/metrics"}


@pytest.mark.parametrize(("before", "after"), [(0o755, 0o775), (0o750, 0o770), (0o775, 0o775), (0o1777, 0o1777)])
def test_the_agent_joins_the_group_of_the_directory_and_takes_no_access_away(tmp_path, before, after):
    run = FakeSystemd()
    commands = run.commands
    directory = tmp_path / "metrics"
    directory.mkdir()
    gid = os.getegid() or 54321
    os.chown(directory, -1, gid)
    directory.chmod(before)
    snapshot_service.SnapshotService(build_job(), run, str(tmp_path))._share_metrics("/metrics", 54322)
    assert (directory.stat().st_mode & 0o7777, directory.stat().st_gid) == (after, gid)
    assert [f"--groups={gid}" in command for command in commands] == [True]
