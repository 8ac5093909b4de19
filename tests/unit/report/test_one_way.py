# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No job warns, asks for a confirmation or ends in a way of its own. See docs/reference/results.md."""

import ast
import re
from pathlib import Path

import pytest
import yaml
from tools.checkout import ROOT

pytestmark = pytest.mark.slow

PLUGINS = ROOT / "plugins"
PRINTED_WARNING = re.compile(r"\b(warning|caution)\]?:\s", re.IGNORECASE)
QUESTION = re.compile(r"\btype (yes|the (name|number|cluster))|\byes or no\b|vars_prompt", re.IGNORECASE)
FAILING_CODE = re.compile(r"(^|else )(1|FAILED)( if|$)")


@pytest.fixture(scope="module")
def nodes():
    """The syntax nodes of each plugin file."""
    paths = sorted(PLUGINS.rglob("*.py"))
    return {str(path.relative_to(PLUGINS)): list(ast.walk(ast.parse(path.read_text()))) for path in paths}


@pytest.fixture(scope="module")
def tasks():
    paths = [*(ROOT / "playbooks").rglob("*.yml"), *ROOT.glob("roles/*/tasks/*.yml"), *ROOT.glob("roles/*/handlers/*")]
    return {str(path.relative_to(ROOT)): path.read_text() for path in paths}


@pytest.fixture(scope="module")
def texts(nodes, tasks):
    """Everything that a file can print."""
    return {**{name: "\n".join(iter_strings(found)) for name, found in nodes.items()}, **tasks}


def iter_strings(found):
    documentation = {id(node.value) for node in found if isinstance(node, ast.Expr) or is_reference(node)}
    for node in found:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and id(node) not in documentation:
            yield node.value


def is_reference(node):
    return isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) in ("DOCUMENTATION", "EXAMPLES", "RETURN")


def uses(found, *attributes):
    return [node for node in found if isinstance(node, ast.Attribute) and node.attr in attributes]


def is_reporting(found):
    return any(ast.unparse(node.value) == "module" for node in uses(found, "report", "consent"))


def test_no_code_warns(nodes, texts):
    # The callback has no warning of its own. It passes on those that Ansible has put into a result.
    assert [name for name, found in nodes.items() if uses(found, "warn", "warning")] == ["callback/brief.py"]
    assert [name for name, text in texts.items() if PRINTED_WARNING.search(text)] == []


def test_only_one_function_asks_for_a_confirmation(texts):
    assert [name for name, text in texts.items() if QUESTION.search(text)] == ["module_utils/report/risks.py"]


def test_a_heartbeat_reports_the_success_of_an_outcome(nodes):
    # The first tests a new URL, and the second takes the word of the user's own playbook.
    exempt = ("module_utils/vault/protection/questions.py", "modules/heartbeat_ping.py")
    successes = [
        (name, ast.unparse(keyword.value))
        for name in nodes.keys() - exempt
        for node in nodes[name]
        if isinstance(node, ast.Call) and uses([node.func], "ping")
        for keyword in node.keywords
        if keyword.arg == "success"
    ]
    assert successes
    assert [(name, value) for name, value in successes if not value.endswith(".is_success")] == []


def test_an_agent_fails_only_by_an_outcome_or_an_error(nodes):
    commands = [name for name in nodes if name.startswith("module_utils/agent/")]
    returned = [
        (name, ast.unparse(node.value))
        for name in commands
        for node in nodes[name]
        if isinstance(node, ast.Return) and node.value
    ]
    assert [(name, value) for name, value in returned if FAILING_CODE.search(value)] == []


def test_an_action_passes_on_what_a_module_reports(nodes, tasks):
    routes = yaml.safe_load((ROOT / "meta/runtime.yml").read_text())["plugin_routing"]["modules"]
    routed = [name for name, route in routes.items() if "custodes" in route.get("action_plugin", "")]
    with_action = {name.removeprefix("internal.") for name in routed}
    with_action |= {Path(name).stem for name in nodes if name.startswith("action/")}
    reporting = [Path(name) for name, found in nodes.items() if name.startswith("modules/") and is_reporting(found)]
    all_tasks = "".join(tasks.values())
    public = {path.stem for path in reporting if path.parent.name == "modules"}
    in_tasks = {path.stem for path in reporting if f"custodes.security_dr.{path.stem}:" in all_tasks}
    assert public
    assert (public | in_tasks) - with_action == set()


def test_each_playbook_that_changes_something_ends_with_its_open_points(tasks):
    declared = yaml.safe_load((ROOT / "meta/variables.yml").read_text())["playbooks"]
    changing = [f"playbooks/{name}.yml" for name, entry in declared.items() if not entry.get("only_reads")]
    others = [name for name in changing if not tasks[name].endswith("import_playbook: plays/_end_job.yml\n")]
    assert others == ["playbooks/protect_vault.yml"]
    last_task = yaml.safe_load(tasks[others[0]])[-1]["tasks"][-1]
    assert last_task["custodes.security_dr._call"]["on_controller"] == "protection.summary.finish"
    assert "when" not in last_task
