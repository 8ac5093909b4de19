# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the sandbox runs, and what it gets of the operator's environment. The obstacles are simulated."""

from __future__ import annotations

import json
import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import NodeStartError, RestoredNodeError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.sandbox_place import (
    Candidate,
    choose_place,
    judge_node,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import bubblewrap as sandbox
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import place as places
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab.stores import spec

FACTS = {"server": {"is_in_container": False}, "sandbox_obstacle": "", "shared_directories": []}
BUCKET = StoreSpec({"type": "s3"})
LEADER = judge_node("leader", FACTS, BUCKET, is_standby=False, is_only_node=False)
ONLY = judge_node("only", FACTS, BUCKET, is_standby=False, is_only_node=True)
STANDBY = judge_node("standby", FACTS, BUCKET, is_standby=True, is_only_node=False)
BARE, TESTER = Candidate("bare", lacks_bubblewrap=True), Candidate("tester", is_node=False)
KMS = {"seal_type": "awskms", "key_id": ""}


@pytest.mark.parametrize(
    ("obstacle", "candidates", "chosen"),
    [
        ("", [TESTER], None),
        ("x", [STANDBY, TESTER], TESTER),
        ("x", [LEADER, BARE, STANDBY], STANDBY),
        ("x", [LEADER, BARE], BARE),
        ("x", [ONLY], ONLY),
    ],
)
def test_the_order_of_the_places(obstacle, candidates, chosen):
    place = choose_place(obstacle, candidates, allows_nodes=True)
    assert (place.host, place.problem) == (chosen, "")


def test_without_a_place_each_host_has_its_reason():
    local = judge_node("b", FACTS, StoreSpec({"type": "filesystem", "path": "/s"}), is_standby=True, is_only_node=False)
    problem = choose_place("x", [LEADER, local], allows_nodes=True).problem
    assert "leader: it is not a standby; b: a standby cannot read the leader's directory /s" in problem
    assert "standby: vault_protect_test_on_nodes is false" in choose_place("x", [STANDBY], allows_nodes=False).problem


def test_a_host_refuses_a_directory_of_the_controller(tmp_path, monkeypatch):
    monkeypatch.setattr(places, "CONFIG_DIRECTORY", str(tmp_path))
    (tmp_path / "snapshot.json").write_text(json.dumps({"destinations": ["/srv/agent"]}))
    with pytest.raises(RestoredNodeError, match="/home/me, because it is not a store of this host"):
        places.Place(places.SandboxHost("a", True)).adapt_stores([spec({"type": "filesystem", "path": "/home/me"})])


def test_the_obstacle_has_the_error_and_names_apparmor(tmp_path, monkeypatch):
    for name in ("unshare", "bwrap"):
        (tmp_path / name).write_text("#!/bin/sh\necho 'uid_map: Operation not permitted' >&2; exit 1\n")
        (tmp_path / name).chmod(0o700)
    switch = tmp_path / "apparmor_restrict_unprivileged_userns"
    switch.write_text("1\n")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(sandbox, "_APPARMOR_SWITCH", switch)
    obstacle = sandbox.find_obstacle()
    assert "(uid_map: Operation not permitted)" in obstacle
    assert obstacle.endswith("kernel.apparmor_restrict_unprivileged_userns is 1")


def test_macos_is_not_asked_for_bubblewrap(monkeypatch):
    monkeypatch.setattr("sys.platform", "darwin")
    assert sandbox.find_obstacle() == "it does not run Linux"


def test_the_node_gets_the_keys_of_a_profile_and_the_proxy(tmp_path):
    (tmp_path / ".aws").mkdir()
    profile = "[profile ops]\nregion = eu-west-1\naws_access_key_id = id\naws_secret_access_key = key\n"
    (tmp_path / ".aws/config").write_text(profile)
    environ = {"HOME": str(tmp_path), "AWS_PROFILE": "ops", "HTTPS_PROXY": "http://proxy.invalid:3128"}
    seal = NodeOptions().get_seal(KMS, environ)
    assert seal.node_environment == {
        "AWS_DEFAULT_REGION": "eu-west-1",
        "AWS_ACCESS_KEY_ID": "id",
        "AWS_SECRET_ACCESS_KEY": "key",
    }
    assert seal.get_proxy("kms.eu-west-1.amazonaws.com") == environ["HTTPS_PROXY"]
    assert NodeOptions(environment=environ).get_seal(KMS, {}).node_environment == {"AWS_PROFILE": "ops"}
    with pytest.raises(NodeStartError, match="AWS profile typo"):
        NodeOptions().get_seal(KMS, {**environ, "AWS_PROFILE": "typo"})
