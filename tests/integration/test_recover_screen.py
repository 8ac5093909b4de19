# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order and the length of what a recovery of running nodes shows, without Ansible."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import (
    KEY_SHARES,
    TARGET_TOKEN,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.playbook import make_origin
from lab.recovery import Recovery, kill


@pytest.mark.openbao
def test_one_plan_comes_before_the_questions(lab, tmp_path):
    origin = make_origin(lab, "screen", nodes=1, awskms=False, database=False)
    recovery = Recovery.of(origin, tmp_path, key_shares=[], generate_root_enabled=False)
    asked = recovery.run(confirm="screen", before={Step.ASK_TARGET_TOKEN: kill})
    assert (asked.rc, "REPLACES all data of the cluster screen" in asked.output) == (-9, True), asked.output

    origin.cluster.wipe_and_start()
    for step, options in ((Step.ASK_LOGIN, {"auth": {}}), (Step.LOCK, {"takeover": True})):
        asked = recovery.run(before={step: kill}, **options)
        assert (asked.rc, ", empty" in asked.output) == (-9, True), asked.output

    finished = replace(recovery, typed={KEY_SHARES: " ".join(origin.keys)}).run()
    origin.cluster.stop()
    assert finished.rc == 0, finished.output
    assert len(finished.output.splitlines()) <= 23, finished.output
    assert finished.output.count("Needs   2 key shares") == 1
    assert finished.output.count("Later writes are lost") == 1
    assert finished.output.index("has served secrets") < finished.output.index("RECOVERED")
    assert "Login: approle" in finished.record["plan"]
    assert "Login: approle" not in finished.output


@pytest.mark.openbao
def test_a_terminal_confirms_a_replacement_before_its_token(lab, tmp_path, request):
    origin = make_origin(lab, "asked", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.stop)
    recovery = Recovery.of(origin, tmp_path, generate_root_enabled=False)
    assert "add: -e vault_recovery_confirm=asked" in recovery.run().output
    assert "the answer was no" in replace(recovery, typed={"risks": "no"}).run().output
    assert "vault_recovery_target_token" in replace(recovery, typed={"risks": "yes"}).run().output

    recovery.typed = {"risks": "yes", TARGET_TOKEN: origin.root_token}
    finished = recovery.run()
    assert (finished.rc, bool(finished.record["safety_snapshot"])) == (0, True), finished.output
    rerun = recovery.run()
    assert (rerun.rc, "Nothing to do" in rerun.output, "REPLACES" in rerun.output) == (0, True, False), rerun.output


def test_a_second_run_succeeds_only_if_it_reads_the_canaries(lab, tmp_path, request):
    origin = make_origin(lab, "again", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.stop)
    origin.cluster.wipe_and_start()
    recovery = Recovery.of(origin, tmp_path)
    assert recovery.run().rc == 0
    intact = recovery.run()
    assert (intact.rc, "Nothing to do" in intact.output) == (0, True), intact.output

    for lacking in ({"canaries": []}, {"auth": {}, "key_shares": []}):
        unchecked = recovery.run(**lacking)
        assert (unchecked.rc, "Not checked: whether the cluster" in unchecked.flat_output) == (2, True), (
            unchecked.output
        )

    client = origin.cluster.client(token=origin.root_token)
    client.delete("secret/metadata/dr/canary")
    damaged = recovery.run(wait_timeout=1)
    assert (damaged.rc, "Nothing to do" in damaged.output) == (2, False), damaged.output
    assert "dr/canary" in damaged.flat_output
    assert recovery.run(check=True).rc == 0
