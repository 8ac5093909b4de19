# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each module that takes key shares gets them through the pipe, and a pipe without options is an error."""

import json
import os
import subprocess
import time
from contextlib import suppress
from pathlib import Path

import pytest
import yaml
from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.options_pipe import read_options
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import pipe as piped_options
from unit.door.controller import build_task
from unit.modules.test_empty_options import MODULES, ROOT, get_argument_spec


def test_each_module_with_key_shares_has_the_action():
    routes = yaml.safe_load((ROOT / "meta/runtime.yml").read_text())["plugin_routing"]["modules"]
    piped = {name for name, route in routes.items() if route.get("action_plugin", "").endswith("._call")}
    # The option of vault_operator_init is a number.
    with_shares = {name for name in MODULES if get_argument_spec(name).get("key_shares", {}).get("type") == "list"}
    assert with_shares
    assert with_shares <= piped


@pytest.mark.parametrize("state", ["removed", "without a writer"])
def test_a_module_does_not_wait_for_a_dead_pipe(tmp_path, state):
    if state == "without a writer":
        os.mkfifo(tmp_path / "pipe")
    with pytest.raises(ConfigError):
        read_options(str(tmp_path / "pipe"))


LARGE = {"text": "\\%s\n" * 100_000}
"""More than a pipe holds, so that its writer has to wait."""


def offer(directory, seconds):
    command = ["sh", "-ec", piped_options._OFFER.replace(str(piped_options._WAIT_SECONDS), str(seconds))]
    environment = {**os.environ, "TMPDIR": str(directory)}
    output = subprocess.check_output(command, input=json.dumps(LARGE), text=True, env=environment, timeout=20)
    return Path(output.strip().partition("=")[2])


@pytest.mark.slow
def test_large_options_arrive(tmp_path):
    assert read_options(str(offer(tmp_path, 60))) == LARGE


@pytest.mark.slow
def test_the_pipe_ends_if_no_module_comes(tmp_path):
    pipe, deadline = offer(tmp_path, 1), time.monotonic() + 20
    while pipe.parent.exists() and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("raises", [True, False])
def test_a_task_that_fails_before_its_module_starts_removes_the_pipe(tmp_path, monkeypatch, raises):
    def fail(_options):
        if raises:
            raise AnsibleError("Failed to set permissions on the temporary files.")
        return {"failed": True}

    pipe, task = offer(tmp_path, 60), build_task()
    monkeypatch.setattr(task, "_low_level_execute_command", lambda command, **_: subprocess.call(["sh", "-c", command]))
    with suppress(AnsibleError):
        task.run_piped(fail, {piped_options.OPTION: str(pipe)})
    assert not pipe.exists()
