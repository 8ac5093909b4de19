# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host gets only the code that its function can reach."""

import json
import os
import subprocess
import sys
import zipfile

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base import code_bundle
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import code
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.code import find_files


@pytest.mark.parametrize("module", ["detection.fleet.finding_tasks", "detection.fleet.rollout_tasks"])
def test_a_host_of_a_fleet_does_not_get_the_agent(module):
    assert "agent/cli.py" not in find_files(module)


def test_a_task_that_connects_to_vault_gets_the_client_and_the_login():
    assert {"vault_api/client.py", "vault_api/login/auth.py"} <= set(find_files("vault.node.api_tasks"))


FLEET_FUNCTIONS = [
    "detection.fleet.finding_tasks.describe",
    "detection.fleet.rollout_tasks.check",
    "estate.host.set_up_checks",
]
HOST = code.Keeper("web-1", "root")
HEALTH = "custodes/detection/health.py"


@pytest.fixture(scope="module")
def built():
    """A host builds the agent from the files that the controller has sent."""
    sent = code_bundle.Importer([code.pack_files(find_files("agent.tasks"))], code_bundle.Cache(""))
    return zipapp.build("/usr/bin/python3", lambda path: sent.get_data(f"module_utils/{path}"), compiled=False)


@pytest.fixture
def agent(built, tmp_path, monkeypatch):
    path = tmp_path / "custodes"
    path.write_bytes(built)
    monkeypatch.setattr(code_bundle, "AGENT", str(path))
    monkeypatch.setattr(code, "_RUN", tmp_path)
    return path


def open_agent(function=FLEET_FUNCTIONS[0]):
    reference = code.Shipment(function, HOST).refer_to_agent()
    return code_bundle.open_agent(reference["installed"], reference["sha256"])


def add_member(agent, name, content):
    with zipfile.ZipFile(agent) as archive:
        files = {one: archive.read(one) for one in archive.namelist()}
    with zipfile.ZipFile(agent, "w") as archive:
        for one, text in {**files, name: content}.items():
            archive.writestr(one, text)


@pytest.mark.parametrize("function", FLEET_FUNCTIONS)
def test_the_installed_agent_has_all_code_of_a_fleet(agent, function):
    importer = open_agent(function)
    for path in find_files(function.rpartition(".")[0]):
        assert importer.get_data(f"module_utils/{path}") == code._read_or_empty(path)


@pytest.mark.parametrize(
    "damage",
    [
        lambda agent: add_member(agent, HEALTH, b"print('another version')"),
        lambda agent: agent.write_bytes(agent.read_bytes()[:100_000]),
        lambda agent: agent.write_bytes(b""),
        lambda agent: agent.unlink(),
        lambda agent: (agent.unlink(), os.mkfifo(agent)),
    ],
    ids=["changed", "cut", "empty", "missing", "pipe"],
)
def test_another_agent_is_not_used(agent, damage):
    damage(agent)
    assert open_agent() is None


def test_neither_byte_code_nor_a_further_file_nor_a_later_change_of_the_agent_is_used(agent):
    add_member(agent, f"{HEALTH}c", b"other")
    add_member(agent, "custodes/further.py", b"other")
    importer = open_agent()
    agent.write_bytes(b"")
    assert importer.find_spec(f"{code_bundle.PACKAGE}.module_utils.further") is None
    assert "class Scanner" in importer.get_source(f"{code_bundle.PACKAGE}.module_utils.detection.health")
    with pytest.raises(FileNotFoundError):
        importer.get_data("module_utils/detection/health.pyc")


def test_only_the_first_call_of_a_fleet_tries_the_agent(agent):
    assert code.Shipment("agent.tasks.ensure_service", HOST).refer_to_agent() is None
    assert code.Shipment(FLEET_FUNCTIONS[0], code.CONTROLLER).refer_to_agent() is None
    shipment = code.Shipment(FLEET_FUNCTIONS[0], HOST)
    shipment.pack()
    shipment.confirm()
    assert code.Shipment(FLEET_FUNCTIONS[1], HOST).refer_to_agent() is None


def test_the_module_loads_its_function_from_the_agent(agent, tmp_path):
    """The function never runs, because its argument is unknown."""
    function = FLEET_FUNCTIONS[0]
    reference = code.Shipment(function, HOST).refer_to_agent()
    options = tmp_path / "options.json"
    options.write_text(
        json.dumps({"ANSIBLE_MODULE_ARGS": {"on_host": function, "arguments": {"wrong": 1}, "code": reference}})
    )
    script = f"""
import sys
from {code_bundle.PACKAGE}.module_utils.base import code_bundle
from {code_bundle.PACKAGE}.modules import _call
code_bundle.AGENT = {str(agent)!r}
try:
    _call.main()
finally:
    print(sys.modules["{code_bundle.PACKAGE}.module_utils.detection.health"].__file__, file=sys.stderr)
"""
    environment = {"PYTHONPATH": os.pathsep.join(sys.path)}
    command = [sys.executable, "-c", script, str(options)]
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert "wrong" in json.loads(result.stdout)["msg"]
    assert result.stderr.strip() == "/dev/null/custodes/module_utils/detection/health.py"
