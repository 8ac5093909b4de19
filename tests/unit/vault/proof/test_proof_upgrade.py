# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The configuration and the questions that the proof of an upgrade gives to the servers."""

from __future__ import annotations

import json
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.public_config import make_public
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.local_config import LocalConfig
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.startup import Startup
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal

SHAMIR = Seal("shamir")


def publish(text, *flags, **environment):
    return make_public(Configuration.parse(text), ServerProcess(0, 0, [], ["vault", "server", *flags], environment))


@pytest.mark.parametrize(
    "text",
    [
        'Seal static { current_key = "4711", anything = "4711" }',
        '{"seal": [{"pkcs11": {"pin": 4711}}]}',
        'seal "transit" { address = "https://me:4711@kms.invalid" }',
        'storage "raft" { retry_join = [{ leader_client_key = "4711", auto_join = "provider=x key=4711" }] }',
        'service_registration "consul" { token = "4711" }',
        'ha_storage "postgresql" { connection_url = "password=4711" }',
        'plugin "secret" "mine" { env = ["A=4711"] }',
        'initialize "one" { request "two" { data { value = "4711" } } }',
        "# The old key was 4711.",
    ],
)
def test_no_secret_leaves_the_node(text):
    public = publish(text, "-dev-root-token-id", "4711", VAULT_TOKEN="4711", VAULT_MINE="4711", VAULT_UI="true")
    assert "4711" not in json.dumps(public)
    assert public["environment"] == {"VAULT_UI": "true"}


def test_the_trial_has_exactly_the_settings_of_the_node():
    public = publish('ui = true\nui = false\nseal awskms { disabled = "true" }', "-config", "a", "--log-level", "warn")
    config = LocalConfig(public, SHAMIR, Configuration([]))
    assert list(config.configs.values()) == [b"ui = true\nui = false\n"]
    assert (config.flags, config.environment, config.omitted_seals) == (["-log-level=warn"], {}, ["awskms"])


@pytest.mark.parametrize("configs", [{}, {"vault-1": "unreachable"}])
def test_a_configuration_that_was_not_read_is_a_gap(configs):
    breaks, gaps = Startup(None, SHAMIR, "old", "new").check(configs)
    assert (breaks, len(gaps)) == ([], 1)


def test_an_entity_represents_only_those_with_the_same_policies_and_special_characters():
    entities = [{"id": team, "name": team, "metadata": {"team": team}} for team in ("ops", "dev2", "ops+ci", "é", "+")]
    entities += [{**entities[2], "name": "admin", "policies": ["all"]}, {"id": "none", "name": "none"}]
    questions = access.list_questions("", {"team": ["kv/{{ identity.entity.metadata.team }}/db"]}, entities, {})
    assert [(one.entities, one.paths) for one in questions] == [
        (["ops", "dev2"], ["kv/ops/db"]),
        (["ops+ci"], ["kv/ops+ci/db"]),
        (["é"], ["kv/é/db"]),
        (["+"], ["kv/+/db", "kv/custodes-proof/db"]),
        (["admin"], ["kv/ops+ci/db"]),
    ]


def test_other_rights_differ_and_a_missing_answer_is_not_compared():
    read = {"kv": ["read"]}
    old = access.Access([(access.Question("", "team", name, ["kv"], [name]), read) for name in "abc"])
    with mock.patch.object(access._Examiner, "ask", side_effect=[read, {"kv": ["deny"]}, None]):
        tally, untested = access.compare_access(old, None)
    assert (tally.total, tally.different, untested) == (2, ["b (policy team)"], ["c (policy team)"])
