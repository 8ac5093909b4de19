# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each call through the door fits the signature of its function, and each marked function has a caller."""

import inspect
import re
from functools import cache

import jinja2
import pytest
import yaml
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.module_utils.module import (
    AUTH_SPEC,
    CONNECTION_SPEC,
    KUBERNETES_SPEC,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions
from jinja2 import nodes
from tools.checkout import ROOT
from unit.door.marked import list_marked, read_plugins

DOOR = "custodes.security_dr._call"
SHARED = {
    "HostTask": {},
    "KubernetesTask": KUBERNETES_SPEC,
    "NodeTask": CONNECTION_SPEC,
    "LoginTask": {**CONNECTION_SPEC, **AUTH_SPEC},
}


@cache
def read_files():
    paths = [path for name in ("roles", "playbooks") for path in sorted((ROOT / name).rglob("*")) if path.is_file()]
    paths.append(ROOT / "tests/tools/runbooks/addresses.yml")
    texts = {str(path.relative_to(ROOT)): path.read_text() for path in paths if path.suffix != ".md"}
    return {name: text for name, text in texts.items() if DOOR in text}


def walk(value):
    yield value
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    for child in children:
        yield from walk(child)


def list_values(file):
    text = read_files()[file]
    return list(walk(yaml.safe_load(text))) if file.endswith(".yml") else [text]


def check_task(options):
    given = dict(options)
    place = Place.HOST if Place.HOST.value in given else Place.CONTROLLER
    function = functions.load(given.pop(place.value), place)
    spec = {**(SHARED[loader.get_task_type(function)] if place is Place.HOST else {}), **signature.read_spec(function)}
    if not given.pop("arguments", None):
        assert {name for name, rules in spec.items() if rules.get("required")} <= set(given), options
    assert set(given) <= set(spec), options
    if function.__module__.endswith(".sandbox.operations"):
        namesake = function.__name__.replace("ask_and_compare", "compare_with_cluster")
        assert set(given["options"]) <= set(signature.read_spec(loader.load(f"vault.sandbox_operations.{namesake}")))
    literals = {name: value for name, value in given.items() if "{{" not in str(value)}
    validation = ArgumentSpecValidator({name: spec[name] for name in literals}).validate(literals)
    assert validation.error_messages == [], options


def list_template_calls(text):
    """Yield the place, the function, the number of arguments and the named ones. A condition has no braces."""
    tree = jinja2.Environment().parse(text if re.search("{[{%]", text) else f"{{{{ {text} }}}}")  # noqa: S701
    for node in tree.find_all((nodes.Filter, nodes.Call)):
        constants = [getattr(argument, "value", None) for argument in node.args]
        named = [keyword.key for keyword in node.kwargs]
        if getattr(node, "name", "") == DOOR:
            yield Place.FILTER, constants[0], len(constants), named
        elif constants[:1] == [DOOR] and isinstance(node, nodes.Filter):
            yield Place.FILTER, constants[1], len(constants) - 1, named
        elif constants[:1] == [DOOR]:
            assert node.node.name == "lookup", text
            yield Place.LOOKUP, constants[1], len(constants) - 2, named


@pytest.mark.parametrize("file", read_files())
def test_each_call_fits_its_signature(file):
    for value in list_values(file):
        if isinstance(value, dict):
            assert DOOR not in str(value.get("module_defaults", {}).keys())
            if DOOR in value:
                check_task(value[DOOR])
        elif isinstance(value, str) and DOOR in value:
            for place, name, count, named in list_template_calls(value):
                declared = inspect.signature(functions.load(name, place))
                passed = {"variables", "templar"} & set(declared.parameters)
                declared.bind(*range(count), **dict.fromkeys([*named, *passed]))


def test_each_marked_function_has_a_caller_and_a_valid_signature():
    callers = "".join([*read_files().values(), *read_plugins().values()])
    marked = dict(list_marked())
    assert [name for name in marked if not re.search(rf"{re.escape(name)}\b", callers)] == []
    for name, place in marked.items():
        function = functions.load(name, place)
        if place in (Place.HOST, Place.CONTROLLER):
            assert not {"arguments", "on_host", "on_controller"} & set(signature.read_spec(function))


def read_with_roles(file):
    text = read_files()[file]
    roles = tuple(f"roles/{name}/" for name in re.findall(r"name: custodes\.security_dr\.(\w+)", text))
    return text + "".join(content for name, content in read_files().items() if name.startswith(roles))


def test_a_playbook_preloads_only_functions_that_it_calls():
    lists = {file: re.findall(r"preload: \[(.*)\]", text) for file, text in read_files().items()}
    preloaded = [(file, name) for file, found in lists.items() for names in found for name in names.split(", ")]
    assert preloaded
    for file, name in preloaded:
        functions.locate(name, Place.CONTROLLER)
        assert re.search(rf"(on_controller: |['\"]){re.escape(name)}\b", read_with_roles(file)), (file, name)


def test_each_function_that_python_names_is_marked():
    names = re.findall(r'\.call\(\s*"(\w+\.[\w.]+)"', "".join(read_plugins().values()))
    assert set(names) <= {name for name, place in list_marked() if place is Place.HOST}
