# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which configuration changes are refused for a node with data."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.config_changes import (
    find_harmful_changes,
    hide_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration

AUDIT = 'audit "file" "main" { options { file_path = "/a" } }\n'
SEAL = 'seal "static" { current_key_id = "1", current_key = "env://K" }\n'
ROTATED = SEAL.replace('"1"', '"2", previous_key_id = "1", previous_key = "env://OLD"')


@pytest.mark.parametrize(
    ("config", "environment", "expected"),
    [
        (AUDIT.replace("{", "{\n# comment\n") + SEAL + AUDIT.replace("main", "new"), 'K="s3cret"', None),
        (AUDIT + ROTATED, 'K="new"\nOLD="s3cret"', None),
        (AUDIT + ROTATED, 'K="new"\nOLD="typo"', "seal key would be replaced"),
        (AUDIT + SEAL, 'K="new"', "seal key would be replaced"),
        (AUDIT, 'K="s3cret"', "seal key would be replaced"),
        (f"# {AUDIT}{SEAL}", 'K="s3cret"', 'audit "file" "main" would be changed'),
        (AUDIT.replace("/a", "/b") + SEAL, 'K="s3cret"', 'audit "file" "main" would be changed'),
    ],
)
def test_seal_key_and_audit_stanzas_cannot_be_removed(config: str, environment: str, expected: str | None) -> None:
    problems = " ".join(
        find_harmful_changes(Configuration.parse(AUDIT + SEAL), "K=s3cret", Configuration.parse(config), environment)
    )
    assert expected in problems if expected else not problems
    assert "s3cret" not in problems


def test_inline_key_is_hidden_but_a_reference_is_not() -> None:
    assert hide_secrets(SEAL + 'previous_key = "s3cret"') == SEAL + 'previous_key = "(hidden)"'


@pytest.mark.parametrize(
    ("config", "environment"),
    [
        ('seal static { current_key = "KEY1" }', ""),
        ('"SEAL" "Static" { "current_key" = "KEY1" }', ""),
        (r'seal "static" { current_key_id = "\"}" current_key /**/ = "\"KEY1" }', ""),
        ('kms "static" { current_key = <<E\nKEY1\nE\n} # token = "KEY1"', ""),
        ('{"seal": [{"static": {"current_key": "KEY1"}}]}', ""),
        ('seal "static" {}', "BAO_STATIC_SEAL_CURRENT_KEY='KEY1'"),
        (SEAL, "K=KEY1\n# K=earlier"),
    ],
)
def test_static_key_is_guarded_and_hidden_in_every_spelling(config, environment):
    old, new = Configuration.parse(config), Configuration.parse(config.replace("KEY1", "KEY2"))
    assert not list(find_harmful_changes(old, environment, old, environment))
    assert list(find_harmful_changes(old, environment, new, environment.replace("KEY1", "KEY2")))
    assert "KEY1" not in hide_secrets(config) + hide_secrets(f"}}{config}")
