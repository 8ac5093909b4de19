# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A dataclass of the controller passes the checks of a module, and arrives unchanged. The work is simulated."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import snapshot_tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.job import Deployment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import server_tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.jobs import FirstRuns, Job
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery import rebuild_host
from unit.modules.runner import Runner

SECRET = "only-for-the-host"
SERVICE = {"config": {"name": "", "keep": None}, "credentials": {"token": SECRET}, "units": {}, "home": ""}
SERVER = {"data_path": "/data", "tls": [], "service": "vault", "port": 8200, "needs": [], "account": {}}
PLAN = {"server": SERVER, "join_ca_file": ""}


@pytest.mark.parametrize(
    "job", [Job(), Job("/python", "/wheels", {"/empty": ""}, snapshot=SERVICE, restore_test=SERVICE, runs_test=True)]
)
def test_the_agent_gets_its_job(capsys, monkeypatch, job):
    monkeypatch.setattr(Deployment, "install", install := Mock())
    assert Runner(capsys, "agent.snapshot_tasks.install")(job=signature.dump(job))["is_installed"]
    assert install.call_args.args[1] == job


def test_the_result_masks_only_the_secrets_of_the_job(capsys, monkeypatch):
    monkeypatch.setattr(Deployment, "install", lambda self, job: self.changes.append(f"{job.python} {SECRET}"))
    result = Runner(capsys, "agent.snapshot_tasks.install")(job=signature.dump(Job("/python", snapshot=SERVICE)))
    assert result["changes"] == ["/python ********"]


def test_a_host_makes_only_the_first_runs_of_its_job(capsys, monkeypatch):
    monkeypatch.setattr(snapshot_tasks, "first_runs", runs := Mock())
    Runner(capsys, "agent.snapshot_tasks.verify")(job=signature.dump(FirstRuns("a", standby_service="b.service")))
    assert [(name, arguments[1]) for name, arguments, _named in runs.mock_calls] == [("stage", "b.service")]


@pytest.fixture
def rebuild(capsys, monkeypatch):
    monkeypatch.setattr(server_tasks, "blank_host", Mock())
    monkeypatch.setattr(rebuild_host, "read_operator_certificate", lambda *_given: None)
    task = Mock(host="new-1", variables={"hostvars": {"new-1": {}}})
    task.connection.exec_command.return_value = (0, b"", b"")
    task.call = lambda name, arguments: Runner(capsys, name)(**arguments)
    return rebuild_host.RebuildHost(task, "/lock").perform


def test_a_new_host_gets_its_survey(rebuild):
    server_tasks.blank_host.survey.return_value = {"addresses": [], "problems": []}
    options = {"footprint": {"ports": []}, "recovery_id": "", "names": ["a"], "origin_urls": []}
    assert rebuild({"step": "survey", "certificate_names": [], **options})["report"]["survey"]["problems"] == []
    server_tasks.blank_host.survey.assert_called_once_with({"ports": []}, "", "new-1", ["a"])


def test_a_new_host_gets_its_installation(rebuild, monkeypatch):
    installation = {"account": {}, "entries": [{"content": ""}], "footprint": {}, "secrets": [SECRET]}
    monkeypatch.setattr(rebuild_host, "fill_secrets", lambda *_given: installation)
    monkeypatch.setattr(server_tasks, "lock_node", Mock(return_value={"other_holder": None}))
    lock = {"holder": {"id": "run"}, "force_unlock": ""}
    rebuild(
        {"step": "install", "plan": PLAN, "lock": lock, "secret_files": [], "files": {}, "key": {}, "reachable": []}
    )
    assert server_tasks.blank_host.claim.call_args.args[1:] == (installation, SERVER, "run")


def test_a_new_host_starts_without_a_certificate(rebuild, monkeypatch):
    monkeypatch.setattr(server_tasks, "describe_python", lambda *_given: {})
    assert rebuild({"step": "start", "plan": PLAN, "chain": "", "ca": "", "origin": {}})["changed"]
    assert server_tasks.blank_host.start.call_args.args[1:] == ("vault", 8200)
