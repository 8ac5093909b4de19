# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how protect_vault specifies an agent, for new hosts and for hosts that already have an agent."""

from __future__ import annotations

import json

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import ADDED_STORES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.storage import (
    Attachments,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.hosts.agent import ProtectedAgent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab.pki import Authority

BUCKET = {"type": "s3", "bucket": "new", "prefix": "prod", "access_key": "the-access-key", "secret_key": "the-secret"}
OLD = {"type": "s3", "bucket": "old", "secret_key_credential": "s3", "retention": {"max_age_days": 400, "min_count": 9}}
LOGIN = {"url": "https://a:8200", "mount_point": "approle", "role_id": "id", "secret_id_credential": "vault-secret-id"}
DEPLOYED = {"vault": LOGIN, "destinations": [OLD], "heartbeat": {"url_credential": "ping"}, "metrics_file": "/m/v.prom"}
SECRETS = {"vault-secret-id": "1", "s3": "2", "ping": "3"}


def make_host(config=None, credentials=None, added=(), **variables):
    configs = {"snapshot": config or {}, "restore-test": {}}
    return Host("a", variables, {"configs": configs, "credentials": credentials or {}, "added_stores": list(added)})


def plan(host, stores=(BUCKET,), run=None, **connection):
    run = run or Run({}, {}, None, None, None, None, [host], [host])
    model = run.find_model(host)
    attachments = Attachments(secrets=host.list_credentials(model))
    combined = ProtectedAgent(host, model, {"url": "https://a:8200", **connection}, attachments, {})
    vault = combined.plan_login({"url": "admin"})
    return combined.specify(run.merge_agent(host), vault, list(map(StoreSpec, stores))), attachments.files


def install(settings, files):
    """Return the host after the installation."""
    return make_host(settings.build_config(), settings.credentials, json.loads(files[ADDED_STORES])["stores"])


def test_secrets_become_credentials_and_the_ca_has_no_private_key(tmp_path):
    authority = Authority(tmp_path / "pki")
    (tmp_path / "both.pem").write_text(authority.ca_file.read_text() + authority.issue("a")[1].read_text())
    settings, files = plan(
        make_host(), [{**BUCKET, "profile": "mine", "age_identity": "x"}], ca_cert=tmp_path / "both.pem"
    )
    assert files[settings.vault["ca_cert"]] == authority.ca_file.read_text()
    assert set(settings.destinations[0]) == {
        "type",
        "bucket",
        "prefix",
        "access_key_credential",
        "secret_key_credential",
    }
    assert settings.credentials[settings.destinations[0]["secret_key_credential"]] == "the-secret"
    assert "ca_cert" not in plan(make_host())[0].vault


def test_a_deployed_agent_keeps_its_login_stores_and_heartbeat_when_vault_store_changes():
    settings, files = plan(make_host(DEPLOYED, SECRETS))
    assert (settings.vault, settings.heartbeat, settings.metrics_directory) == (LOGIN, DEPLOYED["heartbeat"], "/m")
    assert not settings.admin
    assert [store["bucket"] for store in settings.destinations] == ["old", "new"]
    settings, _files = plan(install(settings, files), [{"type": "filesystem", "path": "/mnt/backups"}])
    assert settings.destinations == [OLD, {"type": "filesystem", "path": "/mnt/backups"}]
    assert settings.credentials == SECRETS


def test_a_store_that_the_agent_already_has_stays_as_it_is():
    settings, files = plan(make_host(DEPLOYED, SECRETS), [{"type": "s3", "bucket": "old"}])
    assert settings.destinations == [OLD]
    assert plan(install(settings, files))[0].destinations[0] == OLD


def test_a_change_to_the_role_of_the_nodes_removes_the_credentials():
    settings, _files = plan(install(*plan(make_host())), [{"type": "s3", "bucket": "new", "prefix": "prod"}])
    assert (settings.destinations, settings.credentials) == ([{"type": "s3", "bucket": "new", "prefix": "prod"}], {})


def test_the_variables_of_the_user_win():
    own = {"vault": {"url": "https://mine:8200"}, "admin": {"token": "t"}, "heartbeat": {}, "approle": "mine"}
    variables = {f"vault_snapshot_{name}": value for name, value in own.items()}
    settings, _files = plan(make_host(DEPLOYED, SECRETS, vault_snapshot_destinations="/srv/mine", **variables))
    assert {name: getattr(settings, name) for name in own} == own
    assert settings.approle_mount == "approle"
    assert [store.label for store in settings.destinations] == ["/srv/mine", "s3://new/prod"]
