# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a recovery reads and checks its variables."""

import pytest
from ansible.template import trust_as_template
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
    ReplaceOptions,
    RestoreOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from lab.recovery_settings import read_recovery
from unit.planted_secrets import SECRET
from unit.vault_api.fake import OTHER, URL

STORE = {"type": "filesystem", "path": "/backups"}
TRANSIT = {"vault_server_seal_type": "transit", "vault_server_seal_options": {"address": "https://transit"}}
INVENTORY = {
    "groups": {"vault": ["one"]},
    "hostvars": {"one": {"vault_api_addr": f"{URL}/", **TRANSIT}, "dr": {"vault_api_addr": OTHER}},
}


def read(inventory=INVENTORY, **options):
    return read_recovery(inventory, **{"directory": "/work", "snapshot": "/backups", **options})


@pytest.mark.parametrize(
    ("options", "variable"),
    [
        ({"inventory": {"groups": {}}}, "vault_recovery_nodes"),
        ({"inventory": {**INVENTORY, "hostvars": {"one": {}}}}, "vault_api_addr"),
        ({"nodes": [URL, ""]}, "vault_recovery_nodes"),
        ({"drop_leases": "/"}, "vault_recovery_drop_leases"),
        ({"drop_leases": ["auth/approle/login", "auth/token/create"]}, "vault_recovery_drop_leases"),
        ({"nodes": "vault-1"}, "vault_recovery_nodes"),
        ({"canaries": "kv/a,kv/b"}, "vault_recovery_canaries"),
        ({"nodes": [f"https://user:{SECRET}@vault-1:8200"]}, "vault-1:8200"),
        ({"nodes": [f"{URL}/?token={SECRET}"]}, "vault-1:8200"),
        ({"snapshot": ""}, "vault_recovery_snapshot"),
        ({"snapshot": "latest"}, "vault_store"),
        ({"directory": ""}, "vault_recovery_directory"),
        ({"auth": {"secretid": SECRET}}, "secretid"),
        ({"auth": {SECRET: None}}, "vault_recovery_auth"),
        ({"auth": {f"token:{SECRET}": "a"}}, "vault_recovery_auth"),
        ({"rto": "soon"}, "rto"),
        ({"takeover": "ture"}, "vault_recovery_takeover"),
        ({"auth": SECRET.replace("=", "")}, "vault_recovery_auth"),
    ],
)
def test_mistake_is_named_without_its_secret(options, variable):
    with pytest.raises(RecoveryError, match=variable) as caught:
        read(**options).check()
    assert SECRET not in str(caught.value)


def test_mistake_creates_no_file(start, tmp_path):
    with pytest.raises(RecoveryError, match=r"vault_store.*vault_recovery_auth"):
        start(snapshot="latest", auth={"typo": "a"})
    assert not list(tmp_path.iterdir())


def test_strings_of_the_command_line_are_converted():
    settings = read(origin_isolated="false", rto="60", accept_risks="leases", auth={"password": 1234})
    settings.check()
    assert (settings.origin_isolated, settings.rto, settings.accept_risks) == (False, 60, ["leases"])
    assert (settings.auth, settings.hosts) == ({"password": "1234"}, [Host("one", URL, "", "https://transit")])


def test_json_of_the_command_line_is_a_dictionary():
    assert read(auth='{"token": " t"}').auth == {"token": "t"}


def test_false_zero_and_empty_are_values():
    settings = read(takeover=False, redundancy_timeout=0, directory_prefixes=[], transit_url="")
    assert (settings.takeover, settings.redundancy_timeout) == (False, 0)
    assert (settings.directory_prefixes, settings.transit_url) == ([], "")


def test_key_shares_from_a_file_that_was_not_passed_leave_the_question():
    assert read(key_shares=trust_as_template("{{ of_another_file }}")).key_shares == []


def test_the_quorum_ignores_the_nodes_and_the_secrets_of_a_restore():
    missing = trust_as_template("{{ of_another_file }}")
    settings = read(quorum=True, nodes=[OTHER], age_identity=missing, vault_rpo="1m", vault_quorum_directory="/quorum")
    assert (settings.nodes, settings.rpo, settings.directory) == ([], 60, "/quorum")


@pytest.mark.parametrize(
    ("snapshot", "store", "expected"),
    [("a.snap", {}, "{}/a.snap"), ("a.snap", STORE, "a.snap"), ("old/a.snap", STORE, "{}/old/a.snap")],
)
def test_paths_are_relative_to_the_current_directory(tmp_path, monkeypatch, snapshot, store, expected):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PWD", "/")
    settings = read(snapshot=snapshot, store=store, directory="work")
    assert (settings.snapshot, settings.directory) == (expected.format(tmp_path), f"{tmp_path}/work")
    assert settings.from_store is (expected == snapshot)


def test_drill_drops_the_options_that_point_to_production():
    drill = {"hosts": ["dr"], "directory": "/drill", "lock_id": "id", "rto": 1}
    settings = read(nodes=[URL], confirm="prod", metrics_file="/m.prom", resolve={"a": "b"}, drill=drill)
    assert (settings.nodes, settings.restore.confirm, settings.metrics_file, settings.resolve) == ([], "", "", {})
    assert ([host.url for host in settings.hosts], settings.directory) == ([OTHER], "/drill")


def test_only_a_recovery_drops_leases():
    settings = read(drop_leases="/auth/approle/login/")
    sites = [Host("one", URL, site="a"), Host("dr", OTHER, site="b")]

    assert settings.restore.drop_leases == ["auth/approle/login"]
    assert settings.for_drill([], "/drill", "", 1).restore.drop_leases == []
    assert settings.for_failover(sites, {"to": "b", "directory": "/work"}).restore.drop_leases == []


@pytest.mark.parametrize(
    ("flags", "expected"),
    [
        ({"replaces_node": False}, RestoreOptions(confirm="prod")),
        ({"quorum": True}, QuorumOptions(lost=["one"], wait_timeout=300)),
        ({"replaces_node": True}, ReplaceOptions(confirm=["two"])),
    ],
)
def test_a_procedure_gets_only_its_own_options(flags, expected):
    own = {"vault_quorum_lost": "one", "vault_quorum_wait_timeout": "5m", "vault_replace_confirm": "two"}
    settings = read(confirm="prod", **own, **flags)
    assert settings.procedure == expected


def test_two_procedures_are_refused():
    with pytest.raises(RecoveryError, match="failover and replaces_node select different procedures"):
        read(replaces_node=True, failover={"to": "b", "directory": "/work"})
