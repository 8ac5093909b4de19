# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every module and role accepts exactly the options that it documents."""

from __future__ import annotations

import importlib
import subprocess
import sys
from pathlib import Path
from typing import Any

import jinja2
import pytest
import yaml
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.doc_fragments import (
    alerts,
    auth,
    ca,
    connection,
    store,
)
from ansible_collections.custodes.security_dr.plugins.module_utils import module as glue
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import AUTH_OPTIONS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import SOURCES
from tools.checkout import get_import_name, role_defaults
from unit.modules.runner import PACKAGE, Spec, accepted_options, documented_options

ROOT = Path(__file__).resolve().parents[3]
ROLES = sorted(path.parent.parent for path in (ROOT / "roles").glob("*/meta/argument_specs.yml"))
MODULES = sorted(
    path.stem
    for prefix in ("", "_")
    for pattern in ("vault_*.py", "ca_*.py", "alert*_alert*.py", "alert_*.py", "prometheus_*.py")
    for path in (ROOT / "plugins" / "modules").rglob(prefix + pattern)
    if not any((ROOT / "plugins" / "action").rglob(path.name))
)
FRAGMENTS = {
    "custodes.security_dr.connection": connection.ModuleDocFragment.DOCUMENTATION,
    "custodes.security_dr.auth": auth.ModuleDocFragment.DOCUMENTATION,
    "custodes.security_dr.ca": ca.ModuleDocFragment.DOCUMENTATION,
    "custodes.security_dr.alerts": alerts.ModuleDocFragment.DOCUMENTATION,
    "custodes.security_dr.store": store.ModuleDocFragment.DOCUMENTATION,
}


@pytest.mark.parametrize(
    ("spec", "text"),
    [
        (glue.CONNECTION_SPEC, connection.ModuleDocFragment.DOCUMENTATION),
        (glue.AUTH_SPEC, auth.ModuleDocFragment.DOCUMENTATION),
        (glue.CA_SPEC, ca.ModuleDocFragment.DOCUMENTATION),
        (glue.HTTP_SPEC, alerts.ModuleDocFragment.DOCUMENTATION),
        (STORES_SPEC, store.ModuleDocFragment.DOCUMENTATION),
    ],
)
def test_fragments_document_their_options(spec: Spec, text: str) -> None:
    assert documented_options(text) == accepted_options(spec)
    for name, option in spec.items():
        variables = option.get("fallback", (None, []))[1]
        if name in SOURCES and variables:
            variables = [f"BAO_{SOURCES[name][0]}", *(f"VAULT_{suffix}" for suffix in SOURCES[name])]
        for variable in variables:
            assert f"E({variable})" in str(yaml.safe_load(text)["options"][name]["description"])


@pytest.mark.parametrize("name", MODULES)
def test_modules_document_their_options(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    specs: list[Spec] = []

    def capture_spec(_self: object, argument_spec: Spec, **_kwargs: object) -> None:
        specs.append(argument_spec)
        raise SystemExit

    monkeypatch.setattr(AnsibleModule, "__init__", capture_spec)
    module = importlib.import_module(get_import_name(name))
    with pytest.raises(SystemExit):
        module.main()
    fragments = yaml.safe_load(module.DOCUMENTATION)["extends_documentation_fragment"]
    documented = documented_options(module.DOCUMENTATION)
    for fragment in fragments:
        for option, rules in documented_options(FRAGMENTS.get(fragment, "{}")).items():
            documented[option] = {**rules, **documented.get(option, {})}
    assert documented == accepted_options(specs[0])


def load(path: Path) -> dict[str, Any]:
    data: dict[str, Any] = yaml.safe_load(path.read_text(encoding="utf-8")) or {}
    return data


@pytest.mark.parametrize("role", ROLES, ids=lambda path: path.name)
class TestRole:
    def options(self, role: Path) -> Spec:
        entries: dict[str, Any] = load(role / "meta" / "argument_specs.yml")["argument_specs"]
        # If a playbook runs the role, all entry points have the same options, except `main`, which only fails.
        options = next(entry["options"] for entry in entries.values() if entry["options"])
        # Several roles read vault_rpo, so none of them may give it a default.
        return {name: option for name, option in options.items() if name != "vault_rpo"}

    def test_options_and_defaults_have_the_same_names(self, role: Path) -> None:
        assert set(load(role / "defaults" / "main.yml")) == set(self.options(role))

    def test_variables_start_with_the_name_of_the_role(self, role: Path) -> None:
        assert all(name.startswith(f"{role.name}_") for name in self.options(role))
        vars_file = role / "vars" / "main.yml"
        assert all(name.startswith(f"__{role.name}_") for name in (load(vars_file) if vars_file.exists() else {}))

    def test_documented_defaults_are_the_actual_ones(self, role: Path) -> None:
        defaults = role_defaults(role.name)
        for name, option in self.options(role).items():
            if option.get("default") and option.get("type") == "dict" and role.name != "fluent_bit":
                written = load(role / "defaults" / "main.yml")[name]
                assert isinstance(written, str), f"With hash_behaviour=merge, {{}} cannot turn {name} off."
            if defaults.get(name) == f"{{{{ __{name}_default }}}}":
                defaults[name] = load(role / "vars" / "main.yml")[f"__{name}_default"]
                if isinstance(defaults[name], str):
                    defaults[name] = jinja2.Template(defaults[name]).render()
            if "default" in option:
                assert defaults[name] == option["default"], name

    def test_secret_options_have_no_log(self, role: Path) -> None:
        for name, option in self.options(role).items():
            if name.endswith(("_token", "_password", "_secret_id")):
                assert option.get("no_log") is True, name


def test_finds_the_roles_and_modules() -> None:
    assert len(ROLES) >= 1
    assert len(MODULES) >= 10


@pytest.mark.slow
def test_trust_store_does_not_import_the_vault_client() -> None:
    code = f"import sys, {PACKAGE}.trust_store; print({{'hvac', 'requests'}} & set(sys.modules))"
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=False)
    assert (process.returncode, process.stdout) == (0, "set()\n"), process.stderr


def test_recovery_accepts_all_login_options() -> None:
    assert sorted(AUTH_OPTIONS) == sorted(
        [*glue.AUTH_SPEC, "namespace", "cert_auth_public_key", "cert_auth_private_key"]
    )
