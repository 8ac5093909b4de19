# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finish a recovery that an earlier release has left, on real servers.

A journal in format 1 is a sample of tests/released, with the addresses, the IDs and the snapshot of the lab's cluster.
As in those releases, the first run restores on all nodes. The code of release 1.5.0 writes the journal in format 2.
"""

import fcntl
import json
import os
import subprocess
import sys
from dataclasses import asdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.playbook import ROOT, make_origin
from lab.recovery import Recovery, kill
from tools.dist import export_commit

RELEASE_1_5 = "7d3df535"
RUN_UNTIL_KILLED = """
import json, sys
from pathlib import Path
from types import SimpleNamespace
from lab.recovery import Recovery, Step, kill

given = json.load(sys.stdin, object_hook=lambda fields: SimpleNamespace(**fields))
given.origin.inventory = Path(given.origin.inventory)
outcome = Recovery.of(given.origin, Path(given.directory)).run(**{given.moment: {Step[given.step]: kill}})
sys.exit(None if outcome.rc == -9 else outcome.output)
"""


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "released", nodes=2, database=False)
    yield origin
    origin.cluster.destroy()


@pytest.mark.parametrize(
    ("commit", "steps", "is_restored"),
    [
        ("fec4a4d", 3, False),
        ("38bdca7f", 5, False),
        ("fec4a4d", 4, True),
        ("eaeefc41", 6, True),
    ],
    ids=["temporary cluster", "restore begun", "restore begun and applied", "restore done"],
)
def test_journal_in_format_1_resumes_to_the_end(origin, tmp_path, commit, steps, is_restored):
    origin.cluster.wipe_and_start()
    first = Recovery.of(origin, tmp_path, hosts=False)
    # The step that follows the restore depends on whether a node has missed the new keys.
    moment = "after" if is_restored else "before"
    assert first.run(**{moment: {Step.RESTORE: kill}}).rc == -9
    if is_restored:
        # After a restore on all nodes, a node of OpenBao sometimes cannot load the keys until it restarts.
        origin.cluster.stop()
        origin.cluster.start()
    sample = json.loads((ROOT / f"tests/released/{commit}/recovery_journal/{steps}.json").read_text())
    actual = {**first.journal, "snapshot": first.journal["chosen"]}
    names = ("nodes", "started_at", "last_at", "chosen", "snapshot", "temporary_cluster_id", "restored_cluster_id")
    journal = {**sample, **{name: actual[name] for name in names if sample.get(name)}}
    assert journal["format"] == 1
    (first.directory / "journal.json").write_text(json.dumps(journal))

    finished = Recovery.of(origin, tmp_path).run()

    assert (finished.rc, finished.action) == (0, "verify" if is_restored else "continue"), finished.output
    earlier = [step["name"] for step in finished.record["steps"] if step["run"] == 1]
    assert earlier == [step["name"] for step in sample["steps"]]
    assert not (finished.directory / "init.json").exists()
    for node in origin.cluster.nodes:
        assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """Return the import path of release 1.5.0 and of its lab."""
    collections = tmp_path_factory.mktemp("release")
    (namespace := collections / "ansible_collections" / "custodes").mkdir(parents=True)
    export_commit(namespace / "security_dr", RELEASE_1_5)
    return [str(collections), str(namespace / "security_dr" / "tests")]


def run_release_until(release, origin, directory, step, moment):
    """Run the recovery of the release in its own process, with a simulated kill before or after a step."""
    cluster = {"ca_file": origin.cluster.ca_file, "opens_generate_root": origin.cluster.opens_generate_root}
    names = ("inventory", "snapshots", "keys", "threshold")
    fields = {name: getattr(origin, name) for name in names}
    fields.update(cluster=cluster, seed=asdict(origin.seed))
    given = {"origin": fields, "directory": directory, "step": step, "moment": moment}
    subprocess.run(
        # The lock of the directory names the parent process, so that must end too.
        ["sh", "-c", '"$@"; exit $?', "sh", sys.executable, "-c", RUN_UNTIL_KILLED],
        input=json.dumps(given, default=str),
        env={**os.environ, "PYTHONPATH": os.pathsep.join(release)},
        cwd=directory,
        text=True,
        check=True,
        timeout=300,
    )
    # On a Python without os.pidfd_open, the keeper of the lock notices that end only at its next poll.
    with (directory / "recovery" / "recovery.lock").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)


@pytest.mark.both_products
@pytest.mark.parametrize(
    ("step", "moment", "action"),
    [("INITIALIZE", "before", "initialize"), ("RESTORE", "before", "continue"), ("RESTORE", "after", "verify")],
)
def test_restore_on_one_node_of_release_1_5_resumes_to_the_end(origin, release, tmp_path, step, moment, action):
    origin.cluster.wipe_and_start()
    run_release_until(release, origin, tmp_path, step, moment)
    recovery, other = Recovery.of(origin, tmp_path), origin.cluster.nodes[1]
    assert (recovery.journal["format"], recovery.journal["stopped"], other.running) == (2, [other.address], False)

    finished = recovery.run()

    assert (finished.rc, finished.action) == (0, action), finished.output
    assert not (finished.directory / "init.json").exists()
    for node in origin.cluster.nodes:
        assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
