# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks for Fluent Bit's pods, as far as they need no cluster."""

import json
from pathlib import Path
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs import pods
from unit.door.controller import build_task, run_task

EARLIER = Path(__file__).parents[3] / "released/fec4a4d/fluent_bit/manifest.txt"
SECRETS = {"TOKEN": "sesame-of-loki"}


@pytest.fixture
def kubectl(monkeypatch):
    simulated = mock.Mock(namespace="logging")
    monkeypatch.setattr(pods, "_open_kubectl", lambda _namespace: simulated)
    monkeypatch.setattr(pods, "list_objects", lambda *_arguments: [])
    monkeypatch.setattr(pods, "run_state", mock.Mock())
    return simulated


def ensure(tmp_path, state, *, apply):
    own = {"fluent_bit_secrets": SECRETS, "fluent_bit_manifest_apply": apply}
    task = build_task({**own, "hostvars": {"localhost": own}})
    options = {"namespace": "logging", "manifest": str(tmp_path / "fluent-bit.yaml")}
    return run_task(task, "logs.pods.ensure_objects", state=state, apply=apply, **options)


def test_without_apply_only_the_file_of_the_secret_changes(kubectl, tmp_path):
    assert [ensure(tmp_path, "present", apply=False)["changed"] for _run in range(2)] == [True, False]
    (secret,) = tmp_path.iterdir()
    assert json.loads(secret.read_text())["kind"] == "Secret"
    assert ensure(tmp_path, "absent", apply=False) == {"changed": True}
    assert not secret.exists()
    kubectl.run.assert_not_called()


@pytest.mark.usefixtures("kubectl")
def test_a_failure_hides_the_secrets(tmp_path, monkeypatch):
    monkeypatch.setattr(pods, "parse_manifest", lambda _text: [])
    monkeypatch.setattr(pods, "apply_objects", mock.Mock(side_effect=OSError(f"{SECRETS['TOKEN']} is invalid.")))
    (tmp_path / "fluent-bit.yaml").touch()
    task_variables = {"__fluent_bit_rendered": {"changed": False}, "fluent_bit_secrets": SECRETS}
    monkeypatch.setattr(pods, "render_variable", lambda _templar, name: task_variables[name])
    message = ensure(tmp_path, "present", apply=True)["msg"]
    assert "is invalid. The files are ahead of the cluster." in message
    assert SECRETS["TOKEN"] not in message


@pytest.mark.usefixtures("kubectl")
def test_the_proof_needs_the_backends():
    result = run_task(build_task(), "logs.pods.prove", namespace="logging")
    assert "Set fluent_bit_primary" in result["msg"]


@pytest.mark.usefixtures("kubectl")
@pytest.mark.parametrize(("limit", "is_applied"), [("3000000000", False), ("5000000000", True)])
def test_the_queues_of_the_installed_config_map_do_not_shrink_unasked(tmp_path, monkeypatch, limit, is_applied):
    (tmp_path / "fluent-bit.yaml").write_text(EARLIER.read_text().replace("5000000000", limit))
    task_variables = {"__fluent_bit_rendered": {"changed": False}, "fluent_bit_secrets": {}}
    monkeypatch.setattr(pods, "render_variable", lambda _templar, name: task_variables[name])
    monkeypatch.setattr(pods, "list_objects", lambda *_arguments: pods.parse_manifest(EARLIER.read_text()))
    monkeypatch.setattr(pods, "apply_objects", mock.Mock(return_value=True))
    monkeypatch.setattr(pods, "_restart", lambda *_arguments: {"changed": True})
    result = ensure(tmp_path, "present", apply=True)
    assert pods.apply_objects.called is is_applied
    assert ("stored_lines_deleted" in result.get("msg", "")) is not is_applied
