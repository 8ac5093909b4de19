# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""ansible-core 2.22 masks each value of a no_log option or an encrypted file everywhere, so only secrets go there."""

import re
from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.module import AUTH_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import MARKER
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.masking import describe_masking
from unit.planted_secrets import MODULES, read_spec

ROOT = Path(__file__).resolve().parents[2]
ONLY_SECRETS = re.compile(
    r"(\w+_)?(token|password|secret|secret_id|secrets|key_shares|jwt|age_identity|(secret|log|api|account|digest)_key)|key"
    # A one-time pad.
    r"|pad"
    # The monitoring's private keys with their certificates, as whole files in PEM.
    r"|identity|tls_files"
    # Each value of these dictionaries is the content of one secret file.
    r"|((host_detection|vault_canary|vault_restore_test|vault_snapshot|watchdog)_)?credentials"
)


def iter_no_log(options):
    for name, rules in options.items():
        if rules.get("no_log"):
            yield name
        yield from iter_no_log(rules.get("options") or {})


def test_roles_mark_only_secrets():
    names = set()
    for path in ROOT.glob("roles/*/meta/argument_specs.yml"):
        for entry in yaml.load(path.read_bytes(), yaml.CSafeLoader)["argument_specs"].values():
            names.update(iter_no_log(entry["options"]))
    assert "vault_recovery_target_token" in names
    assert [name for name in names if not ONLY_SECRETS.fullmatch(name)] == []


@pytest.mark.slow
def test_modules_mark_only_secrets():
    names = {name for module in MODULES for name in iter_no_log(read_spec(module))}
    assert "key_shares" in names
    assert [name for name in names if not ONLY_SECRETS.fullmatch(name)] == []


@pytest.mark.parametrize(
    "variables",
    [
        {"vault_recovery_store": [{"bucket": "prod", "timeout": 3000, "storage_class": "STANDARD_IA"}]},
        {"vault_recovery_store": [{"access_key": "vault", "proxies": {"https": "http://proxy.prod:3128"}}]},
        {"vault_recovery_auth": {"auth_method": "userpass", "username": "prod"}},
        {"vault_recovery_kubernetes": {"namespace": "vault"}, "vault_recovery_timeout": 3600},
        {"vault_failover_command": "switch-dns"},
    ],
)
def test_a_kit_leaves_names_and_addresses_plain(variables):
    assert secrets.split(variables) == (variables, {})


@pytest.mark.parametrize(
    ("variables", "secret"),
    [
        ({"vault_recovery_store": [{"access_key": "AKIAIOSFODNN7EXAMPLE"}]}, "AKIAIOSFODNN7EXAMPLE"),
        ({"vault_recovery_store": [{"proxies": {"https": "http://me:sesame@proxy:3128"}}]}, "sesame"),
        ({"vault_recovery_store": [{"option_of_a_later_release": "sesame"}]}, "sesame"),
        ({"vault_recovery_heartbeat": {"url": "https://example.com/ping/sesame"}}, "sesame"),
        ({"vault_recovery_age_identity": "AGE-SECRET-KEY-1SESAME"}, "SESAME"),
        ({"vault_failover_command": "switch-dns -k sesame"}, "sesame"),
        *(({"vault_recovery_auth": {name: "sesame"}}, "sesame") for name in iter_no_log(AUTH_SPEC)),
    ],
)
def test_a_kit_encrypts_secrets(variables, secret):
    public, hidden = secrets.split(variables)
    assert secret not in str(public)
    assert secrets.join(public, hidden) == variables


@pytest.mark.parametrize(
    ("requirements", "is_masked"),
    [
        (None, True),
        ("ansible-core>=2.19,<2.22\n", True),
        ((ROOT / "meta/controller-requirements.txt").read_text(), False),
    ],
    ids=["first release", "later releases", "current"],
)
def test_a_released_kit_gets_the_command_that_renews_it(tmp_path, requirements, is_masked):
    assert describe_masking(tmp_path) == []
    (tmp_path / MARKER).write_text("{}")
    meta = tmp_path / "collections" / COLLECTION / "meta"
    meta.mkdir(parents=True)
    if requirements:
        (meta / "controller-requirements.txt").write_text(requirements)
    command = f"ansible-playbook custodes.security_dr.protect_vault -e vault_kit_directory={tmp_path}"
    assert (command in "".join(describe_masking(tmp_path))) == is_masked
