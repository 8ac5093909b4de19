# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A colleague's copy of the kit misses the log archive and a move of the backups, and then recovers from a stick."""

import json
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from lab.operator_shell import type_command
from lab.sites import BUCKET, check
from lab.total_loss import RECOVER, start_world
from rebuild import checks

MOVED = f"s3://{BUCKET}/moved"
OLD = "kit is old"
COMMAND = shlex.join(["ansible-playbook", *RECOVER])


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1) as started:
        yield started


def list_snapshots(world, kit=None):
    return " ".join(check(world.start("list-vault-snapshots.yml", cwd=kit).finish()).output.split())


@pytest.fixture(scope="module")
def moved(world, protected):
    copy = shutil.copytree(world.kit, world.lab.directory / "old-kit")
    world.store = world.store.replace("/prod?", "/moved?")
    world.protect(vault_rpo=f"{checks.RPO}s")
    return SimpleNamespace(copy=copy, of_copy=list_snapshots(world, copy), of_current=list_snapshots(world))


def test_only_the_old_copy_gets_a_warning_in_the_listing(moved):
    assert MOVED in moved.of_copy
    assert (OLD in moved.of_copy, OLD in moved.of_current) == (True, False)


@pytest.fixture(scope="module")
def lost(world, moved):
    """Put the old copy on a simulated stick, and follow the error."""
    shutil.move(world.kit, world.lab.directory / "newer-kit")
    shutil.copytree(moved.copy, world.kit)
    world.lose()
    world.blank(1)
    stick = world.kit.rename(world.home / "my stick")
    subprocess.run(["chmod", "-R", "777", stick], check=True)
    refused = type_command(COMMAND, stick, world.environment, {})
    advice = re.findall(r"\(umask.*", refused.output)[0]
    Path(subprocess.check_output(["sh", "-c", f"{advice} && pwd"], text=True).strip()).rename(world.kit)


def test_an_accepted_old_kit_takes_over_and_is_then_current(world, lost):
    options = world.takeover
    refused = world.start(*RECOVER, custodes_accept_risks="old_kit", **options).finish()
    risks = re.findall(r"(?:old_kit|moved_backups):[^\s,']+", refused.output)
    finished = check(world.start(*RECOVER, custodes_accept_risks=risks, **options).finish())
    checks.assert_serves(world, "first", verify=True)
    assert finished.record["moved_to"] == [MOVED]
    assert OLD in finished.flat_output.partition("has served secrets")[2]
    assert "The log archive is now off" in " ".join(finished.output.split())
    assert f"{MOVED}, which now gets NO BACKUPS" in " ".join(finished.output.split())
    assert "Replace your copies" not in " ".join(finished.output.split())
    assert checks.find_leaks(world, finished.output) == []
    assert json.loads(world.read_objects()["prod/kit-record.snap.json"])["moved_to"] == []
    assert OLD not in list_snapshots(world)


def test_the_newer_kit_then_warns_that_the_backups_have_moved_back(world, lost):
    assert "moved back" in list_snapshots(world, world.lab.directory / "newer-kit")
