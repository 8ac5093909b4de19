# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One file renders Ansible's variables on the controller, so that each job reads them in the same way."""

import ast

import pytest
from tools.checkout import ROOT

PLUGINS = ROOT / "plugins"
READER, VERSIONS = "plugin_utils/inputs/variables.py", "plugin_utils/ansible_core.py"
CALL_PLUGINS = {
    "lookup/_kit_playbook.py",
    "plugin_utils/detection/role_settings.py",
    "plugin_utils/inputs/ssh_hosts.py",
    "plugin_utils/kit/files.py",
}
"""These evaluate an expression to call a lookup or a filter of Ansible, which has no other public interface."""


@pytest.fixture(scope="module")
def nodes():
    files = [file for file in PLUGINS.rglob("*.py") if not file.is_relative_to(PLUGINS / "module_utils")]
    return [(str(file.relative_to(PLUGINS)), node) for file in files for node in ast.walk(ast.parse(file.read_bytes()))]


@pytest.mark.parametrize(
    ("name", "allowed"),
    [("read_variable", {READER}), ("evaluate", {READER, *CALL_PLUGINS})],
)
def test_only_the_reader_imports_the_means_to_read_a_variable(nodes, name, allowed):
    assert {file for file, node in nodes if isinstance(node, ast.alias) and node.name == name} == allowed


def test_only_the_reader_asks_the_templar(nodes):
    calls = [(file, node.func) for file, node in nodes if isinstance(node, ast.Call)]
    methods = ("template", "evaluate_expression", "resolve_variable_expression")
    assert {file for file, function in calls if getattr(function, "attr", "") in methods} == {READER, VERSIONS}
