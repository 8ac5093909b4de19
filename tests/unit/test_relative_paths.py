# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A relative path on the controller starts at the operator's directory, and not inside the collection."""

from functools import cache
from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.operations import settle_diff
from jinja2 import Environment, nodes
from tools.checkout import find_plugins
from unit.test_task_paths import ROOT, load_tasks, walk

RESOLVERS = {
    "operator_path",
    "controller_path",
    "controller_connection",
    "pods",
    "pod_route",
    "stores",
    "snapshot_source",
}
PATH_OPTIONS = {"path", "dest", "directory", "work_directory", "ca_cert", "kubeconfig", "vault_binary"}
OPTIONS_WITH_PATHS = {"heartbeat", "kubernetes", "stores", "sources", "backends"}
PUBLIC = (
    "vault_",
    "log_pipeline_",
    "monitoring_",
    "configuration_",
    "alert_",
    *(role.name for role in ROOT.glob("roles/*")),
)
CONTROLLER_ROLES = ("roles/dr_drill", "roles/ca_rotation")
"""Their playbooks run most of their tasks on localhost."""

REVIEWED = {
    "The path is on a host.": (
        "alertmanager_routes_ca_cert",
        "dr_drill_host_detection_directory",
        "vault_server_data_path",
    ),
    "It names a file inside an archive.": ("vault_server_product", "vault_server_kms_plugin"),
    "It has no path.": ("configuration_age_recipients", "vault_recovery_age_identity", "vault_protect_previous_auth"),
    "It names a host.": ("log_pipeline_query_host",),
}
"""Variables that need no filter, by the reason."""


@cache
def load_definitions():
    """Return the values of each private variable."""
    scopes = [yaml.load(file.read_text(), yaml.CSafeLoader) for file in ROOT.glob("roles/*/vars/main.yml")]
    scopes += [task.get(key) for _file, task in load_tasks() for key in ("vars", "ansible.builtin.set_fact")]
    definitions = {}
    for scope in filter(None, scopes):
        for name, value in scope.items():
            definitions.setdefault(name, []).append(value)
    return definitions


def parse(value):
    if isinstance(value, dict):
        value = list(value.values())
    if isinstance(value, list):
        return [tree for item in value for tree in parse(item)]
    return [Environment(autoescape=True).parse(value)] if "{{" in str(value) else []


def select_paths(value):
    """Return the options of a dictionary that can have a path. An expression can have any option."""
    if isinstance(value, dict):
        return [value[name] for name in value.keys() & (PATH_OPTIONS | OPTIONS_WITH_PATHS)]
    return value


def is_resolver(node):
    if not isinstance(node, nodes.Filter):
        return False
    name = node.args[0].value if node.name.endswith("._call") else node.name
    return name.rpartition(".")[2] in RESOLVERS


def trace(node, seen=()):
    """Yield the public variables that reach the value of an expression without one of the RESOLVERS."""
    if is_resolver(node):
        return
    children = list(node.iter_child_nodes(exclude=("test",)))
    if isinstance(node, nodes.CondExpr) and any(map(is_resolver, children)):
        return  # The other branch is for a file on a host.
    if isinstance(node, nodes.Name) and node.name.startswith(PUBLIC):
        yield node.name
    elif isinstance(node, nodes.Name) and node.name not in seen:
        seen = (*seen, node.name)
        children = parse([select_paths(value) for value in load_definitions().get(node.name, [])])
    for child in children:
        yield from trace(child, seen)


def list_lookups(value):
    for tree in parse(value) if "lookup(" in str(value) else []:
        for call in tree.find_all(nodes.Call):
            if call.args and getattr(call.args[0], "value", "") in ("ansible.builtin.file", "ansible.builtin.template"):
                yield from call.args[1:]


ACTIONS = find_plugins("action")


def list_controller_paths(task, is_local):
    """Yield the expressions that Ansible would resolve against the playbook's directory."""
    for key, options in task.items():
        module = key.rpartition(".")[2]
        # An action runs in the operator's directory.
        is_module = "." in key and module not in ACTIONS and not key.startswith("on_controller.")
        if "." in key:
            yield from list_lookups(options)
        if module in ("include_tasks", "include_vars"):
            yield from parse(options) if str(options).endswith("}}") else []
        elif module in ("copy", "template", "unarchive") and options.get("remote_src") is not True:
            yield from parse(options.get("src"))
        if is_local and is_module and isinstance(options, dict):
            yield from parse(select_paths(options))
            yield from parse(select_paths(options.get("arguments")))
    for options in task.get("module_defaults", {}).values() if is_local else []:
        yield from parse(select_paths(options))


def test_every_variable_with_a_path_on_the_controller_is_resolved():
    scopes = [task for _file, task in load_tasks() if "localhost" in str([task.get("hosts"), task.get("delegate_to")])]
    local = {id(task) for task in walk(scopes)}
    expressions = [(name, path) for name, values in load_definitions().items() for path in list_lookups(values)]
    for file, task in load_tasks():
        is_local = id(task) in local or (file.startswith(CONTROLLER_ROLES) and "delegate_to" not in task)
        expressions += [(file, path) for path in list_controller_paths(task, is_local)]
    unresolved = {name: place for place, path in expressions for name in trace(path)}
    reviewed = {name for names in REVIEWED.values() for name in names}
    assert {name: unresolved[name] for name in unresolved.keys() - reviewed} == {}, (
        "Add the filter inputs.paths.operator_path."
    )


@pytest.fixture
def variables(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    search_path = [str(ROOT / "roles/ca_rotation"), str(tmp_path / "role")]
    return {"playbook_dir": str(tmp_path / "play"), "ansible_search_path": search_path}


@pytest.mark.parametrize(
    ("folder", "expected", "other"),
    [
        ("", "a", "play/files/a"),
        ("", "play/a", "a"),
        ("files", "play/files/a", "play/a"),
        ("files", "role/files/a", "play/files/a"),
        ("tasks", "reissue.yml", "a"),
    ],
)
def test_only_a_file_of_the_users_own_playbook_comes_first(variables, tmp_path, folder, expected, other):
    for file in map(Path, (expected, other)):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch()
    assert operator_path(Path(expected).name, folder, variables=variables) == str(tmp_path / expected)


@pytest.mark.parametrize(
    "value",
    [
        *("", None, "/a", "~/a", "$HOME/a", "https://host/a", "PEM\ntext"),
        {"method": "vault_transit", "key": "a", "vault_binary": "bao", "body": {"ca_cert": "a"}, "url": "host:1"},
    ],
)
def test_other_values_stay(variables, value):
    assert operator_path(value, variables=variables) == value


def test_the_paths_in_options_are_resolved(variables, tmp_path):
    def build(path):
        return [
            {"method": "ssh", "key": path, "ca_cert": path, "kubernetes": {"kubeconfig": path}},
            {"type": "audit_file", "url": path, "vault_binary": path, "read_only_paths": [path]},
        ]

    assert operator_path(build("./a"), variables=variables) == build(f"{tmp_path}/a")
    assert settle_diff({"old": "./a.snap", "new": "latest"}) == {"old": f"{tmp_path}/a.snap", "new": "latest"}
