# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The oldest ansible-core. tests/matrix/test_templating.py runs the real one."""

from __future__ import annotations

import importlib
from pathlib import Path

import pytest
import yaml
from ansible.errors import AnsibleActionFail
from ansible_collections.custodes.security_dr.plugins.plugin_utils import ansible_core
from tools.checkout import find_plugins, get_import_name

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize("version", ["2.9.27", "2.15.13rc1"])
def test_each_action_refuses_a_simulated_older_version(version, monkeypatch):
    monkeypatch.setattr(ansible_core, "__version__", version)
    for name in find_plugins("action"):
        plugin = importlib.import_module(get_import_name(name, "action"))
        with pytest.raises(AnsibleActionFail, match=rf"needs ansible-core 2\.16 or newer, so upgrade from {version}"):
            plugin.ActionModule(None, None, None, None, None).run()


def test_the_metadata_names_the_oldest_version():
    roles = [yaml.safe_load(file.read_text()) for file in ROOT.glob("roles/*/meta/main.yml")]
    assert {role["galaxy_info"]["min_ansible_version"] for role in roles} == {ansible_core.OLDEST}
    assert f'requires_ansible: ">={ansible_core.OLDEST}.0"' in (ROOT / "meta/runtime.yml").read_text()


@pytest.mark.parametrize(
    ("host", "expected"), [("", False), ("vault-1", False), ("localhost", True), ("127.0.0.1", True)]
)
def test_the_controller_may_have_another_name_in_the_inventory(host, expected):
    variables = {"inventory_hostname": "vault-1", "hostvars": {"localhost": {"inventory_hostname": "127.0.0.1"}}}
    assert ansible_core.is_controller(variables, host) is expected
