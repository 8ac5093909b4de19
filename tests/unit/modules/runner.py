# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run modules in process as Ansible would, and compare argument specs with the documentation."""

from __future__ import annotations

import importlib
import inspect
import json
from functools import partial
from subprocess import Popen
from typing import Any

import pytest
import yaml
from ansible.module_utils.testing import patch_module_args
from ansible.plugins.action import ActionBase
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from tools.checkout import get_import_name
from unit.vault_api.fake import URL

PACKAGE = "ansible_collections.custodes.security_dr.plugins.modules"

Result = dict[str, Any]


def _start_without_fork(*arguments: Any, **options: Any) -> Popen[bytes]:
    """Start a program with vfork. Ansible always passes a `preexec_fn`, so Python would fork the large test process.

    That function only sets a umask, and no module of this collection passes one.
    """
    return Popen(*arguments, **{**options, "preexec_fn": None})


class Runner:
    """Run a module or a function behind the door in this process, with options that all of its runs share.

    Requests are not retried, so the module does not sleep. `output` has the output of all runs.
    """

    def __init__(self, capsys: pytest.CaptureFixture[str], name: str, **options: Any) -> None:
        if "." in name:
            function = loader.load(name)
            self.module, self._main = inspect.getmodule(function), partial(loader.run, function)
        else:
            self.module = importlib.import_module(get_import_name(name))
            self._main = self.module.main
        self.options = options
        self.output = ""
        self._capsys = capsys

    def __call__(self, *, check: bool = False, no_log: bool = False, **options: Any) -> Result:
        """Run the module and return its result. An exception other than SystemExit is a bug, and fails the test."""
        module_args = {**self.options, **options, "_ansible_check_mode": check, "_ansible_no_log": no_log}
        self._capsys.readouterr()
        with patch_module_args(module_args), pytest.MonkeyPatch.context() as patch:
            patch.setattr("subprocess.Popen", _start_without_fork)
            with pytest.raises(SystemExit):
                self._main()
        stdout = self._capsys.readouterr().out
        result: Result = json.loads(stdout)
        # ansible-core 2.22 sends the no_log values to the controller, which masks them and removes this key.
        result.pop("_ansible_new_secrets", None)
        self.output += json.dumps(result) + "\n"
        return result

    def fails(self, *, check: bool = False, no_log: bool = False, **options: Any) -> Result:
        """Run the module, check that it fails, and return its result."""
        result = self(check=check, no_log=no_log, **options)
        assert result.get("failed") is True, result
        return result

    def check_and_apply_twice(self, **options: Any) -> list[Result]:
        """Run in check mode and normally, then repeat both. Verify the check mode prediction and idempotence."""
        results = [self(check=check, **options) for check in (True, False, True, False)]
        assert [result.get("failed", False) for result in results] == [False] * 4, results
        assert [result["changed"] for result in results] == [True, True, False, False]
        return results


def for_vault(capsys: pytest.CaptureFixture[str], name: str, **options: Any) -> Runner:
    """Return a runner for a module that connects to one Vault node."""
    return Runner(capsys, name, **{"url": URL, "retries": 0, **options})


Spec = dict[str, dict[str, Any]]


def accepted_options(spec: Spec) -> Spec:
    """Convert an argument spec to the format of the documentation."""
    return {
        name: {
            "suboptions" if key == "options" else key: accepted_options(value) if key == "options" else value
            for key, value in option.items()
            if key not in ("no_log", "fallback", "context")
        }
        for name, option in spec.items()
    }


def validated_spec(monkeypatch: pytest.MonkeyPatch) -> Spec:
    """Return a dict that captures the argument spec of the next action plugin to run."""
    captured_spec: Spec = {}
    validate = ActionBase.validate_argument_spec

    def capture_spec(self: Any, argument_spec: Any = None, **kwargs: Any) -> Any:
        captured_spec.update(argument_spec)
        return validate(self, argument_spec, **kwargs)

    monkeypatch.setattr(ActionBase, "validate_argument_spec", capture_spec)
    return captured_spec


def documented_options(text: str) -> Spec:
    """Return the documented options without their descriptions."""
    return _strip_descriptions(yaml.safe_load(text).get("options") or {})


def _strip_descriptions(options: Spec) -> Spec:
    return {
        name: {
            key: _strip_descriptions(value) if key == "suboptions" else value
            for key, value in option.items()
            if key not in ("description", "version_added")
        }
        for name, option in options.items()
    }
