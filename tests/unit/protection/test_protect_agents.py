# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what protect_vault gives to the roles, for new hosts and for hosts that already have an agent."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.node.agent_jobs import ADDED_STORES
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import agents, storage
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.nodes import Host
from lab.pki import Authority

BUCKET = {"type": "s3", "bucket": "new", "prefix": "prod", "access_key": "the-access-key", "secret_key": "the-secret"}
OLD = {"type": "s3", "bucket": "old", "secret_key_credential": "s3", "retention": {"max_age_days": 400, "min_count": 9}}
LOGIN = {"url": "https://a:8200", "mount_point": "approle", "role_id": "id", "secret_id_credential": "vault-secret-id"}
DEPLOYED = {"vault": LOGIN, "destinations": [OLD], "heartbeat": {"url_credential": "ping"}, "metrics_file": "/m/v.prom"}
SECRETS = {"vault-secret-id": "1", "s3": "2", "ping": "3"}


def make_host(config=None, credentials=None, added=(), **variables):
    configs = {"snapshot": config or {}, "restore-test": {}}
    return Host("a", variables, {"configs": configs, "credentials": credentials or {}, "added_stores": list(added)})


def plan(host, stores=(BUCKET,), **connection):
    result = agents.plan_agent(host, {"url": "https://a:8200", **connection}, {"url": "admin"}, stores, is_node=True)
    return {name.removeprefix("vault_snapshot_"): one for name, one in result["variables"].items()}, result["files"]


def install(values, files):
    """Return the host after the role has run."""
    added = json.loads(files[ADDED_STORES])["stores"]
    return make_host({name: values.get(name) for name in DEPLOYED}, values["credentials"], added)


def test_secrets_become_credentials_and_the_ca_has_no_private_key(tmp_path):
    authority = Authority(tmp_path / "pki")
    (tmp_path / "both.pem").write_text(authority.ca_file.read_text() + authority.issue("a")[1].read_text())
    values, files = plan(
        make_host(), [{**BUCKET, "profile": "mine", "age_identity": "x"}], ca_cert=tmp_path / "both.pem"
    )
    assert files[values["vault"]["ca_cert"]] == authority.ca_file.read_text()
    assert set(values["destinations"][0]) == {
        "type",
        "bucket",
        "prefix",
        "access_key_credential",
        "secret_key_credential",
    }
    assert values["credentials"][values["destinations"][0]["secret_key_credential"]] == "the-secret"
    assert "ca_cert" not in plan(make_host())[0]["vault"]


def test_a_deployed_agent_keeps_its_login_stores_and_heartbeat_when_vault_store_changes():
    values, files = plan(make_host(DEPLOYED, SECRETS))
    assert (values["vault"], values["heartbeat"], values["metrics_directory"]) == (LOGIN, DEPLOYED["heartbeat"], "/m")
    assert "admin" not in values
    assert [store["bucket"] for store in values["destinations"]] == ["old", "new"]
    values, _files = plan(install(values, files), [{"type": "filesystem", "path": "/mnt/backups"}])
    assert values["destinations"] == [OLD, {"type": "filesystem", "path": "/mnt/backups"}]
    assert values["credentials"] == SECRETS


def test_a_store_that_the_agent_already_has_stays_as_it_is():
    values, files = plan(make_host(DEPLOYED, SECRETS), [{"type": "s3", "bucket": "old"}])
    assert values["destinations"] == [OLD]
    assert plan(install(values, files))[0]["destinations"][0] == OLD


def test_a_change_to_the_role_of_the_nodes_removes_the_credentials():
    values, _files = plan(install(*plan(make_host())), [{"type": "s3", "bucket": "new", "prefix": "prod"}])
    assert (values["destinations"], values["credentials"]) == ([{"type": "s3", "bucket": "new", "prefix": "prod"}], {})


def test_the_variables_of_the_user_win():
    own = {"vault": {"url": "https://mine:8200"}, "admin": {"token": "t"}, "heartbeat": {}, "approle": "mine"}
    variables = {f"vault_snapshot_{name}": value for name, value in own.items()}
    values, _files = plan(make_host(DEPLOYED, SECRETS, vault_snapshot_destinations="/srv/mine", **variables))
    assert {name: values[name] for name in own} == own
    assert "approle_mount" not in values
    assert [storage.get_label(store) for store in values["destinations"]] == ["/srv/mine", "s3://new/prod"]
    with pytest.raises(ProtectionError, match="vault_snapshot_destinations"):
        agents.check_extra_variables(
            {"vault_snapshot_destinations": values["destinations"]}, {"vault_snapshot_destinations": "/srv/mine"}
        )


def test_credentials_of_one_server_are_not_offered_to_another():
    known = [{**BUCKET, "endpoint_url": "https://one"}]
    assert storage.find_same({**BUCKET, "endpoint_url": "https://other"}, known) is None
