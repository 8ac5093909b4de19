# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The address, the login and the stores that assess_vault finds. The nodes are simulated."""

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import discovery
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import own_token
from lab.stores import spec

RELEASED = {"vault_secrets_vault": {"url": "lost"}, "vault_recovery_auth": {"role_id": "recovery"}}
KIT = {**RELEASED, discovery.KIT_LOGINS[0]: {"role_id": "snapshot"}}
BUCKET = {"type": "s3", "bucket": "backups"}


@pytest.mark.parametrize(
    ("kit", "nodes", "environ", "expected"),
    [
        (KIT, ["up"], {"VAULT_ADDR": "other"}, {"url": "up", "role_id": "snapshot"}),
        (RELEASED, ["up"], {}, {"url": "up", "role_id": "recovery"}),
        (KIT, ["up"], {"VAULT_TOKEN": "own"}, {"url": "up"}),
        (KIT, ["up"], {"VAULT_TOKEN": "own", "VAULT_ADDR": "lost"}, {"url": "up"}),
        (KIT, ["up"], {"VAULT_TOKEN": "own", "VAULT_ADDR": "balancer"}, {"url": "up"}),
        (KIT, ["up"], {"VAULT_TOKEN": "own", "VAULT_ADDR": "other"}, {"url": "up", "role_id": "snapshot"}),
        (KIT, ["up"], {"VAULT_TOKEN": "own", "VAULT_ADDR": "staging"}, {"url": "up", "role_id": "snapshot"}),
        ({**KIT, "vault_client_addr": "front"}, ["up"], {"VAULT_TOKEN": "own", "VAULT_ADDR": "front"}, {"url": "up"}),
        (KIT, [], {}, {"url": "lost", "role_id": "snapshot"}),
        (KIT, [], {"VAULT_ADDR": "other"}, {}),
    ],
)
def test_a_login_of_the_kit_goes_only_to_its_nodes(monkeypatch, tmp_path, kit, nodes, environ, expected):
    monkeypatch.setenv("HOME", str(tmp_path))
    clusters = {"up": "id", "balancer": "id", "staging": "another id"}
    for module in (discovery, own_token):
        monkeypatch.setattr(module, "read_cluster_id", lambda options: clusters.get(options["url"]))
    assert discovery.connect_from_kit({}, kit, nodes, environ) == expected


def test_the_auth_method_token_does_not_take_the_token_of_another_cluster(monkeypatch):
    for module in (discovery, own_token):
        monkeypatch.setattr(module, "read_cluster_id", lambda options: {"up": "id"}.get(options["url"]))
    with pytest.raises(VaultConfigError, match="unset VAULT_ADDR"):
        discovery.connect_from_kit({"auth_method": "token"}, KIT, ["up"], {"VAULT_TOKEN": "a", "VAULT_ADDR": "other"})


LOCKED = {**BUCKET, "access_key": None, "secret_key": None, "log_key": None, "proxies": {"https": None}}


@pytest.mark.parametrize(
    ("store", "given", "environ", "expected"),
    [
        (LOCKED, None, {"AWS_ACCESS_KEY_ID": "own"}, [BUCKET]),
        (LOCKED, {"access_key": "a", "secret_key": "s"}, {}, [{**BUCKET, "access_key": "a", "secret_key": "s"}]),
        (LOCKED, "role", {}, [BUCKET]),
        ({**LOCKED, "access_key": "vault"}, "role", {}, [BUCKET]),
        ({**BUCKET, "log_key": None}, None, {}, [BUCKET]),
        (LOCKED, None, {}, []),
    ],
)
def test_a_locked_kit_gets_the_key_of_the_user_or_needs_its_password(store, given, environ, expected):
    assert discovery.replace_keys([spec(store)], given, environ) == expected


def test_the_agents_give_each_store_once_with_its_key_and_ca(tmp_path):
    destinations = ["/backups", {**BUCKET, "secret_key_credential": "key", "ca_cert": "/node/ca.pem"}]
    facts = {
        "configs": {"snapshot": {"rpo": 900, "destinations": destinations}},
        "credentials": {"key": "s"},
        "files": {"/node/ca.pem": {"content": "UEVN"}},
    }
    (bucket, directory), rpo, _untested = discovery.read_agents([Host(name, {}, facts) for name in "ab"], tmp_path)
    assert (bucket["secret_key"], directory["path"], rpo) == ("s", "/backups", 900)
    assert Path(bucket["ca_cert"]).read_text() == "PEM"
