# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real server accepts a replayed snapshot. The test archives the log itself, and the KMS is simulated."""

import os
import time
from contextlib import nullcontext

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code, VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time, parse_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.files import NodeLog
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.seal_check import (
    check_seal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from integration.comparison import run_comparison
from lab import archives
from lab.disasters import start_worlds
from lab.recovery import Recovery, kill
from lab.restored import create_login, node_options
from lab.stores import open_store


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "replayed") as get:
        yield get


@pytest.fixture
def world(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.store["log_key"] = "5c" * 32
    world.protected()
    return world


def begin(world):
    manifest = world.backed_up().snapshot
    member = Member(manifest["name"], manifest["sha256"], manifest["index"], parse_time(manifest["taken_at"]))
    return open_archive(open_store(world.store)).begin(member, 1, 10)


def write(world, chain, value):
    world.cluster.client().write("kv1/later", value=value)
    chain.append(NodeLog(world.cluster.nodes[0].data).read(chain.index, 2**24), time.time())


def read(world):
    return world.cluster.client(token=world.origin.root_token).read("kv1/later")["data"]["value"]


@pytest.mark.both_products
def test_the_seal_checks_the_base_and_a_resumed_run_keeps_its_choice(world, tmp_path):
    chain = begin(world)
    write(world, chain, "first")
    world.cluster.client().write("kv1/later", value="second")
    late = NodeLog(world.cluster.nodes[0].data).read(chain.index, 2**24)
    found = fetch_state([open_store(world.store)], NEWEST, tmp_path, 3)
    leader = VaultClient(world.connection, world.origin.root_token)
    check_seal(leader, found.base.path, found.base.info.sha256, 30)
    check_seal(leader, found.path, found.info.sha256, 30, only_key=True)
    with pytest.raises(VaultApiError, match="hash check failed"):
        check_seal(leader, found.path, found.info.sha256, 30)
    (foreign := tmp_path / "foreign").write_bytes(archives.archive())
    with pytest.raises(VaultApiError) as refusal:
        check_seal(leader, foreign, verify_file(foreign).sha256, 30, only_key=True)
    assert (refusal.value.cause, read(world)) == (Code.OTHER_SEAL_KEY, "second")

    world.cluster.wipe_and_start()
    recovery = Recovery.of(world.origin, tmp_path, snapshot="latest", store=world.store)
    moment = found.replay["recovered_to"]
    assert f"Log: replayed until {moment}" in recovery.run(check=True).output
    assert recovery.run(after={Step.AWAIT_LEADER: kill}).rc == -9
    chain.append(late, time.time())
    outcome = recovery.run()
    assert (outcome.rc, outcome.action, read(world)) == (0, "verify", "first"), outcome.output
    assert outcome.record["snapshot"]["replay"]["recovered_to"] == moment
    assert f"Recovered to: {moment}" in " ".join(outcome.output.split())


def test_the_restore_test_single_secrets_and_the_escrow_have_the_last_write(lab, world, tmp_path):
    world.escrowed()
    login = create_login(world.cluster)
    world.cluster.client().sys.enable_secrets_engine("kv", "old")
    chain, store = begin(world), open_store(world.store)
    world.cluster.client().sys.disable_secrets_engine("old")
    write(world, chain, "first")
    moment = format_exact_time(chain.complete_until)
    node = NodeOptions.from_options({**node_options(lab, world.cluster, tmp_path / "work"), **login})

    report = restore_test.run(
        restore_test.Settings([store], node, ["kv1/later"], 50, tmp_path / "report", None), os.environ
    )
    assert report["result"] == "passed", report
    assert fetch_state([store], Request.parse(report["snapshot"]), tmp_path, 1).restore_test["result"] == "passed"

    write(world, chain, "mistake")
    live = VaultClient(world.connection, world.origin.root_token)
    job = single_secrets.Job(lambda: nullcontext(live), [store], node, tmp_path, 0, os.environ)
    comparison = run_comparison(job, Request.parse(moment), Selection(["kv1/later"]), allow_other_cluster=False)
    confirm = f"1 {comparison['cluster']['name']}"
    single_secrets.run_restore(job, comparison["comparison_id"], confirm, [], "password", check_mode=False)
    assert read(world) == "first"

    write(world, chain, "last")
    assert world.seal_key_lost()
    assert read(world) == "last"
