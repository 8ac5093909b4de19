# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The built artifact upgrades a cluster that the previous release has protected, and recovers it onto blank hosts.

The previous release comes from git's history. Vault has a simulated AWS KMS.
"""

import json
import shutil
import subprocess
from functools import partial
from hashlib import sha256

import pytest
from lab.hosts import wheels
from lab.playbook import TIMEOUT
from lab.processes import wait_for
from lab.sites import check
from lab.total_loss import BUCKET, NEW_HOSTS, RECOVER, LockingWorld, check_all_but_clients, start_world
from rebuild import checks
from tools import dist
from tools.checkout import ROOT

PREVIOUS_COMMIT = "7d3df535"
"""The release 1.5.0."""
READ_SOURCES = """
import hashlib, zipfile
agent = zipfile.ZipFile("/usr/local/bin/custodes")
for name in agent.namelist():
    if name.endswith(".py") and "/" in name and agent.read(name):
        print(name.partition("/")[2], hashlib.sha256(agent.read(name)).hexdigest())
"""


def install(world, artifact):
    command = ["ansible-galaxy", "collection", "install", "--offline", "--force", artifact]
    subprocess.run(command, cwd=world.home, env=world.environment, stdin=subprocess.DEVNULL, check=True)


def list_outdated_agents(world):
    """Return the hosts whose agent has a file that differs from this checkout."""
    utils = ROOT / "plugins" / "module_utils"
    ours = {f"{path.relative_to(utils)} {sha256(path.read_bytes()).hexdigest()}" for path in utils.rglob("*.py")}
    sources = {host: set(world.run(host, 'python3 -c "$1"', READ_SOURCES).splitlines()) for host in world.hosts}
    assert all(sources.values())
    return [host for host in world.hosts if sources[host] - ours]


def list_escrows(world):
    return {key for key in world.list_objects() if "/escrow/" in key}


def read_lock_mode(world, key):
    return world.s3.s3().head_object(Bucket=BUCKET, Key=key).get("ObjectLockMode")


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 2, kind=LockingWorld) as started:
        # This link leads to the checkout.
        (started.home / ".ansible" / "collections").unlink()
        yield started


@pytest.fixture(scope="module")
def previous_kit(world, tmp_path_factory):
    directory = tmp_path_factory.mktemp("previous")
    install(world, dist.build(directory / "dist", partial(dist.export_commit, commit=PREVIOUS_COMMIT)))
    # That release pins other versions of the agent's packages.
    files = world.home / ".ansible/collections/ansible_collections/custodes/security_dr/roles/vault_snapshot/files"
    world.add_to_index(wheels(files / "requirements.lock", files / "log.lock"))
    world.protect(vault_rpo=f"{checks.RPO}s")
    assert list_outdated_agents(world) == list(world.hosts)
    return shutil.copytree(world.kit, directory / "vault-kit")


@pytest.fixture(scope="module")
def protected(world, previous_kit, tmp_path_factory):
    """Upgrade without the store, its keys, the objective or the key shares."""
    escrows = list_escrows(world)
    install(world, dist.build(tmp_path_factory.mktemp("current") / "dist"))
    variables = {"vault_kit_password": world.protection["vault_kit_password"]}
    start = partial(world.start, "-i", "inventory", "custodes.security_dr.protect_vault", cwd=world.home, **variables)
    stopped = start().finish()
    assert (stopped.rc, "custodes_accept_risks=writing_kit_key" in stopped.output) == (2, True), stopped.output
    checks.back_up(world)
    assert read_lock_mode(world, max(world.list_snapshots())) is None
    upgrade = check(start(vault_kit_store_credentials=world.kit_key).finish())
    assert read_lock_mode(world, max(world.list_snapshots())) == "GOVERNANCE"
    assert escrows
    assert list_escrows(world) == escrows
    checks.write_after_last_snapshot(world, "archived")
    return upgrade


def test_the_agents_are_upgraded(world, protected):
    assert list_outdated_agents(world) == []


def test_stolen_credentials_are_survived(world, protected):
    rows = json.loads((world.home / "vault-assessment.json").read_text())["disasters"]
    assert {row["id"]: row["verdict"] for row in rows}["credentials_stolen"] == "survives", rows


def test_the_previous_kit_reads_a_store_with_an_archived_log(world, previous_kit, protected):
    assert any("/log/" in key for key in world.list_objects())
    newest = max(world.list_snapshots()).rpartition("/")[2]
    assert newest in check(world.start("list-vault-snapshots.yml", cwd=previous_kit).finish()).output


def test_the_updated_kit_recovers_onto_blank_hosts(world, lost):
    check_all_but_clients(world, world.start(*RECOVER, **world.takeover).finish())

    checks.assert_serves(world, "first", verify=False)
    checks.assert_serves(world, "archived", verify=False)
    checks.assert_taken_over(world, lost.snapshots)


def test_the_previous_kit_recovers_onto_blank_hosts(world, previous_kit, lost):
    world.reset()
    shutil.rmtree(world.kit)
    shutil.copytree(previous_kit, world.kit)
    world.blank(1)

    check(world.start(*RECOVER, vault_recovery_takeover=True, **world.answers).finish())

    checks.assert_serves(world, "archived", verify=False)


def test_the_updated_kit_resumes_a_recovery_that_the_previous_kit_has_begun(world, previous_kit, lost):
    world.reset()
    world.blank(1)
    begun = shutil.copytree(previous_kit, world.home / "previous-kit")
    shutil.copy(world.kit / NEW_HOSTS, begun)
    (host,) = world.hosts
    answers = {"vault_recovery_takeover": True, "vault_recovery_directory": str(world.kit / "vault-recovery")}

    killed = world.start(*RECOVER, cwd=begun, **answers, **world.answers)
    wait_for(
        "the temporary cluster exists",
        lambda: killed.has_ended or world.ask(host, "sys/seal-status", verify=False).get("initialized"),
        TIMEOUT,
    )
    assert not killed.has_ended, killed.output
    killed.kill_all()
    assert world.ask(host, "apps/first", verify=False)["status"] != 200
    check_all_but_clients(world, world.start(*RECOVER, **answers, **world.clients, **world.answers).finish())

    checks.assert_serves(world, "archived", verify=False)
    checks.assert_taken_over(world, lost.snapshots)
