# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every module refuses options that are set but empty, instead of using a default."""

from __future__ import annotations

import importlib
import json
import re
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any
from unittest import mock

import ansible_collections.custodes.security_dr as collection
import pytest
import yaml
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.module_options import empty_options
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC
from tools.checkout import find_plugins, get_import_name

MODULES = list(find_plugins("modules"))


class StoppedError(Exception):
    """Stops a module after it has passed its argument spec."""


@cache
def get_argument_spec(name: str) -> Mapping[str, Mapping[str, Any]]:
    """Return the argument spec of a module or of a function on a host. That of an action is empty."""
    if "." in name:
        return signature.read_spec(loader.load(name))
    module = importlib.import_module(get_import_name(name))
    if not hasattr(module, "main") or name == "_call":
        return {}
    with (
        patch_module_args({}),
        mock.patch.object(AnsibleModule, "__init__", autospec=True, side_effect=StoppedError) as init,
        pytest.raises(StoppedError),
    ):
        module.main()
    assert isinstance(init.call_args.args[0], SecurityDrModule), f"{name} does not refuse empty options"
    spec: Mapping[str, Mapping[str, Any]] = init.call_args.kwargs["argument_spec"]
    return spec


@pytest.mark.parametrize("name", MODULES)
def test_refuses_empty_options(name: str) -> None:
    spec = get_argument_spec(name)
    for option, rules in spec.items():
        if rules.get("type", "str") in ("str", "path") and rules.get("default") != "" and option != "namespace":
            for value in ("", " ", None):
                assert f": {option} is set but empty" in str(empty_options(spec, {option: value}))


ROOT = Path(next(iter(collection.__path__)))
GUARDED_OPTIONS = {
    # These options are never empty, because of the task's condition or an earlier assertion.
    ("vault_server", "file_path"),
    ("vault_server", "path"),
    ("ca_rotation", "name"),
    ("ca_rotation", "common_name"),
    ("vault_recovery", "name"),
    ("vault_recovery", "token"),
    ("dr_drill", "path"),
    ("dr_drill", "root"),
    ("monitoring_rules", "path"),
    # The role replaces an empty value with default(..., true).
    ("dr_drill", "name"),
}


def walk_tasks(node: Any) -> Iterator[Mapping[str, Any]]:
    if isinstance(node, dict):
        yield node
        for value in node.values():
            yield from walk_tasks(value)
    elif isinstance(node, list):
        for value in node:
            yield from walk_tasks(value)


def may_be_empty(value: object, empty_variables: set[str]) -> bool:
    """Return True if a template is empty when one of these variables is empty."""
    if not isinstance(value, str) or "omit" in value or not value.startswith("{{") or not value.endswith("}}"):
        return False
    return bool(set(re.findall(r"[A-Za-z_]\w*", value)) & empty_variables) and " length " not in value


@pytest.mark.parametrize("role", sorted(path.name for path in (ROOT / "roles").iterdir()))
def test_roles_omit_module_options_that_may_be_empty(role: str) -> None:
    defaults = [yaml.safe_load(file.read_text()) or {} for file in ROOT.glob("roles/*/defaults/main.yml")]
    empty_variables = {name for values in defaults for name, value in values.items() if value in ("", None)}
    for file in (ROOT / "roles" / role / "tasks").glob("*.yml"):
        for task in walk_tasks(yaml.safe_load(file.read_text())):
            for name in (key.rpartition(".")[2] for key in task if str(key).startswith("custodes.security_dr.")):
                options = task[f"custodes.security_dr.{name}"]
                spec = get_argument_spec(options.get("on_host", name)) if isinstance(options, dict) else {}
                empty_values = {
                    option: ""
                    for option in spec
                    if (role, option) not in GUARDED_OPTIONS and may_be_empty(options.get(option), empty_variables)
                }
                assert empty_options(spec, empty_values) is None, f"{file.name}: {name}"


def test_finds_the_argument_specs() -> None:
    assert "token" in get_argument_spec("vault_raft_restore")


@pytest.mark.parametrize(
    ("given", "named"),
    [
        ({"stores": [{"type": "s3", "access_key": ""}]}, "stores[0].access_key"),
        ({"stores": [{"type": "s3"}, {"type": "s3", "secret_key": None}]}, "stores[1].secret_key"),
        ({"stores": [""]}, "stores[0]"),
        ({"stores": None}, "stores"),
    ],
)
def test_refuses_empty_nested_options(given: dict[str, Any], named: str) -> None:
    assert f": {named} is set but empty" in str(empty_options(STORES_SPEC, given))


def test_accepts_options_that_may_be_empty() -> None:
    spec = {"namespace": {"type": "str"}, "confirm": {"type": "str", "default": ""}, "force": {"type": "bool"}}
    assert empty_options(spec, {"namespace": "", "confirm": "", "force": False}) is None


def test_does_not_replace_empty_options_from_the_environment(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("VAULT_TOKEN", "the-environments")
    monkeypatch.setenv("VAULT_ADDR", "https://another:8200")
    with patch_module_args({"url": "", "token": ""}), pytest.raises(SystemExit):
        SecurityDrModule({})
    assert "url, token are set but empty" in json.loads(capsys.readouterr().out)["msg"]
