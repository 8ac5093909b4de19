# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove or damage each thing that a recovery from the kit reads. If that recovery would fail, the drill must fail.

The drill runs while the cluster lives. The recovery then has to survive all the harm that the drill has accepted.
"""

import json
import shutil
from dataclasses import dataclass

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import VARIABLES
from lab.binaries import server
from lab.sites import BUCKET, check
from lab.total_loss import RECOVER, start_world
from rebuild import checks

IN_KIT = ("kit.json", "ansible.cfg", "inventory.yml", VARIABLES, "recover-vault.yml")
"""The files that no checksum guards, and one that a checksum guards. unit/vault/kit/test_kit.py has all others."""
BACK_UP = "systemctl start custodes-snapshot.service"
NO_NEW_SNAPSHOT = """\
mkdir -p /run/systemd/system/custodes-snapshot.service.d
printf '[Service]\\nExecStart=\\nExecStart=/bin/true\\n' > /run/systemd/system/custodes-snapshot.service.d/skip.conf
systemctl daemon-reload"""


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 2) as started:
        yield started


@dataclass(frozen=True)
class Harm:
    """The removal of a file of the kit or of an object of the store, or the damage of its middle."""

    name: str
    is_object: bool
    removes: bool

    def read(self, world):
        if self.is_object:
            return world.s3.s3().get_object(Bucket=BUCKET, Key=self.name)["Body"].read()
        return (world.kit / self.name).read_bytes()

    def write(self, world, content):
        if self.is_object:
            world.s3.s3().put_object(Bucket=BUCKET, Key=self.name, Body=content)
        else:
            (world.kit / self.name).write_bytes(content)

    def apply(self, world):
        """Return the original content."""
        content = self.read(world)
        if not self.removes:
            middle = len(content) // 2
            self.write(world, content[:middle] + b"#" * 8 + content[middle + 8 :])
        elif self.is_object:
            world.s3.s3().delete_object(Bucket=BUCKET, Key=self.name)
        else:
            (world.kit / self.name).unlink()
        return content


def drill(world):
    shutil.rmtree(world.kit / "dr-drills", ignore_errors=True)
    return world.start("dr-drill.yml", vault_key_shares=world.shares).finish()


def assess(world):
    check(world.start("assess-vault.yml").finish())
    assessment = json.loads((world.kit / "vault-assessment.json").read_text())
    return assessment, [finding["id"] for finding in assessment["findings"]]


def test_a_standby_without_its_store_fails_its_run_the_assessment_and_the_drill(world, protected):
    [standby] = [host for host in world.hosts if host != world.find_leader()]
    config = "/etc/custodes/snapshot.json"
    port = world.s3.endpoint.rpartition(":")[2]
    world.run(standby, f'cp -a {config} /root/config; sed -i "s|{world.s3.endpoint}|http://127.0.0.1:{port}|" {config}')
    try:
        assert world.run(standby, f"{BACK_UP} 2>/dev/null || echo failed").strip() == "failed"
        assessment, findings = assess(world)
        drilled = drill(world)
    finally:
        world.run(standby, f"cp -a /root/config {config}")
    assert "agent_failing" in findings
    assert "1 of 2 hosts" in next(row["covers"] for row in assessment["disasters"] if row["id"] == "cluster_lost")
    assert (drilled.rc, f"The agent on {standby.name}" in drilled.flat_output) == (2, True)
    world.run(standby, BACK_UP)


def test_the_agent_uploads_a_deleted_program_again(world, protected):
    [program] = [key for key, one in world.list_objects().items() if one["Size"] > 2**24]
    for key in (program, f"{program}.json"):
        world.s3.s3().delete_object(Bucket=BUCKET, Key=key)
    assessment, findings = assess(world)
    assert (assessment["kit_rebuilds"], "server_file_lost" in findings) == ("needs_vault_binary", True)
    world.run(world.find_leader(), "/usr/local/bin/custodes snapshot --once")
    assert program in world.list_objects()
    assert "server_file_lost" not in assess(world)[1]


@pytest.fixture(scope="module")
def accepted(world, protected):
    """Each harm with which the drill has passed."""
    for host in world.hosts:
        world.run(host, NO_NEW_SNAPSHOT)
    # With a program on its PATH, the controller runs the sandbox itself, which halves the time of each drill.
    world.environment["PATH"] += f":{server().path.parent}"
    older = sorted(world.list_snapshots())[:-1]
    things = [(key, True) for key in world.list_objects() if key.removesuffix(".json") not in older]
    things += [(name, False) for name in IN_KIT]
    passed = []
    for harm in (Harm(*thing, removes) for thing in things for removes in (True, False)):
        content = harm.apply(world)
        if drill(world).rc == 0:
            passed.append(harm)
        harm.write(world, content)
    # The control: no failure was caused by an earlier harm.
    check(drill(world))
    world.lose()
    return passed


@pytest.mark.parametrize("removes", [True, False])
def test_the_recovery_survives_what_the_drill_has_accepted(world, accepted, removes):
    world.reset()
    world.blank(1)
    harms = [harm for harm in accepted if harm.removes == removes]
    originals = {harm: harm.apply(world) for harm in harms}
    try:
        finished = world.start(*RECOVER, vault_recovery_takeover=False, **world.answers).finish()
    finally:
        for harm, content in originals.items():
            harm.write(world, content)
    assert finished.rc == 0, f"{harms}\n{finished.output}"
    checks.assert_serves(world, "first", verify=False)
