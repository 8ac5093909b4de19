# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run modules against real servers, in the test's process or through ansible-playbook -vvv, and find leaked secrets.

A module behaves the same either way, but ansible-playbook costs seconds of CPU time. The tests use ansible-playbook
only to check that module payloads are complete (test_module_payloads.py) and that hidden results stay hidden.
"""

from __future__ import annotations

import importlib
import io
import json
import os
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import chdir, contextmanager, redirect_stdout, suppress
from dataclasses import dataclass, field
from functools import cache, partial
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock

import ansible_collections.custodes.security_dr as collection
import yaml
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils import loader
from lab.pki import write_private
from tools.checkout import get_import_name

Result = dict[str, Any]

_COLLECTION = "custodes.security_dr"
_SECRET_OPTIONS = ("token", "secret_id", "password", "jwt", "key_shares")
_SECRET_RESULTS = ("token", "root_token", "unseal_keys_b64", "recovery_keys_b64", "values")


class LeakError(AssertionError):
    """The output contains a secret. The message does not quote the secret."""


class Task(NamedTuple):
    """One task: a module name (the short name for this collection), module options and task keywords."""

    module: str
    options: Mapping[str, Any]
    keywords: Mapping[str, Any]


def task(module: str, *, check: bool = False, no_log: bool = False, **options: Any) -> Task:
    """Return a task that may fail. Its result reports the failure."""
    name = module if "." in module else f"{_COLLECTION}.{module}"
    return Task(name, options, {"check_mode": check, "no_log": no_log, "ignore_errors": True})


@cache
def _load_vault_module_names() -> frozenset[str]:
    """Return the modules in the action group that shares the Vault connection options."""
    root = Path(next(iter(collection.__path__)))
    return frozenset(yaml.safe_load((root / "meta" / "runtime.yml").read_text())["action_groups"]["vault"])


def check_and_apply_twice(module: str, *, no_log: bool = False, **options: Any) -> list[Task]:
    """Return tasks that run a module in check mode, in normal mode, and then in both modes again."""
    return [task(module, check=check, no_log=no_log, **options) for check in (True, False, True, False)]


@dataclass
class Ansible:
    """Run tasks in an isolated directory that serves as home, working directory and only source of configuration.

    Attributes:
        home: home directory of the modules.
        secrets: values that must not appear in the output, in addition to the tasks' secret options and results.
    """

    home: Path
    secrets: list[str] = field(default_factory=list)

    def run(
        self,
        tasks: Sequence[Task],
        *,
        env: Mapping[str, str] | None = None,
        **defaults: Any,
    ) -> list[Result]:
        """Run the modules in this process, one after the other, and return each one's result.

        `defaults` apply to all modules that connect to Vault. Raises LeakError if a visible result contains a secret.
        """
        results = []
        with self._environ(env or {}):
            for task_spec in tasks:
                name = task_spec.module.removeprefix(f"{_COLLECTION}.")
                module_args = {**(defaults if name in _load_vault_module_names() else {}), **task_spec.options}
                keywords = {f"_ansible_{keyword}": task_spec.keywords[keyword] for keyword in ("check_mode", "no_log")}
                if function := module_args.pop("on_host", None):
                    main = partial(loader.run, loader.load(function))
                else:
                    main = importlib.import_module(get_import_name(name)).main
                stdout = io.StringIO()
                with patch_module_args({**module_args, **keywords}), redirect_stdout(stdout), suppress(SystemExit):
                    main()
                result = {"changed": False, **json.loads(stdout.getvalue())}
                # ansible-core 2.22 sends the no_log values to the controller, which masks them and removes this key.
                result.pop("_ansible_new_secrets", None)
                results.append(result)
        visible_results = [
            json.dumps(result)
            for task_spec, result in zip(tasks, results, strict=True)
            if not task_spec.keywords["no_log"]
        ]
        self._check(results, tasks, defaults, "\n".join(visible_results))
        return results

    def run_by_playbook(
        self,
        tasks: Sequence[Task],
        *,
        env: Mapping[str, str] | None = None,
        typed_failures: bool = True,
        **defaults: Any,
    ) -> list[Result]:
        """Run the tasks in one play of ansible-playbook, as `run` does.

        If `typed_failures` is true, each failure must have one of the collection's error types. Raises LeakError if the
        output of ansible-playbook -vvv contains a secret.
        """
        results_file = self.home / "results.json"
        results_file.unlink(missing_ok=True)
        variables = {"options": [task.options for task in tasks], "defaults": defaults}
        write_private(self.home / "variables.json", json.dumps(variables).encode())
        (self.home / "play.json").write_text(json.dumps([self._play(tasks, defaults, results_file)], indent=2))
        command = [str(Path(sys.executable).with_name("ansible-playbook")), "-vvv", "-i", "localhost,"]
        process = subprocess.run(
            [*command, "-e", f"@{self.home / 'variables.json'}", str(self.home / "play.json")],
            cwd=self.home,
            env={**self._environment(), **(env or {})},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        output = process.stdout + process.stderr
        results: list[Result] = json.loads(results_file.read_text()) if results_file.exists() else []
        self._check(results if typed_failures else [], tasks, defaults, output)
        assert process.returncode == 0, output
        assert len(results) == len(tasks), output
        return results

    def one(self, module: str, **options: Any) -> Result:
        """Run one module in this process."""
        return self.run([task(module, **options)])[0]

    @contextmanager
    def _environ(self, env: Mapping[str, str]) -> Iterator[None]:
        """Give the modules the environment and the working directory that ansible-playbook gives them."""
        base_env = {name: value for name, value in self._environment().items() if not name.startswith("ANSIBLE_")}
        with mock.patch.dict(os.environ, {**base_env, **env}, clear=True), chdir(self.home):
            yield

    def _check(
        self, results: Sequence[Result], tasks: Sequence[Task], defaults: Mapping[str, Any], output: str
    ) -> None:
        """Fail on secrets in the output and on unexpected errors, such as a traceback from a bug."""
        self._refuse_leaks(output, [*(task.options for task in tasks), defaults], results)
        for result in results:
            assert not result.get("failed") or result.get("error_type"), result

    def _play(self, tasks: Sequence[Task], defaults: Mapping[str, Any], results_file: Path) -> dict[str, Any]:
        play_tasks = [
            {
                "name": f"Task {number}",
                task_spec.module: {name: f"{{{{ options[{number}]['{name}'] }}}}" for name in task_spec.options},
                "register": f"result_{number}",
                **task_spec.keywords,
            }
            for number, task_spec in enumerate(tasks)
        ]
        registered = ", ".join(f"result_{number}" for number in range(len(tasks)))
        save_args = {"content": f"{{{{ [{registered}] | to_json }}}}", "dest": str(results_file)}
        return {
            "hosts": "localhost",
            "connection": "local",
            "gather_facts": False,
            "module_defaults": {
                "group/custodes.security_dr.vault": {name: f"{{{{ defaults['{name}'] }}}}" for name in defaults}
            },
            "tasks": [*play_tasks, {"name": "Keep the results", "keep_results": save_args, "no_log": True}],
        }

    def _environment(self) -> dict[str, str]:
        return {
            "PATH": os.environ.get("PATH", os.defpath),
            "PYTHONPATH": os.environ.get("PYTHONPATH", ""),
            "LC_ALL": "C.UTF-8",
            "HOME": str(self.home),
            "ANSIBLE_HOME": str(self.home / "ansible"),
            "ANSIBLE_COLLECTIONS_PATH": str(Path(next(iter(collection.__path__))).parents[2]),
            "ANSIBLE_PYTHON_INTERPRETER": sys.executable,
            "ANSIBLE_ACTION_PLUGINS": str(Path(__file__).with_name("action_plugins")),
            "ANSIBLE_PIPELINING": "true",
            "ANSIBLE_NOCOLOR": "true",
        }

    def _refuse_leaks(self, output: str, options: Iterable[Mapping[str, Any]], results: Iterable[Result]) -> None:
        secrets = set(self.secrets)
        for task_options in options:
            secrets.update(_iter_strings(task_options.get(name) for name in _SECRET_OPTIONS))
        secrets.update(_find_secrets(results))
        leaked = sum(secret in output for secret in secrets if secret)
        if leaked:
            raise LeakError(f"{leaked} of {len(secrets)} secrets appear in the task output")


def _iter_strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        yield from _iter_strings(value.values())
    elif isinstance(value, Iterable):
        for item in value:
            yield from _iter_strings(item)


def _find_secrets(value: Any) -> Iterator[str]:
    """Find the secrets in the results, at any depth."""
    if isinstance(value, Mapping):
        for name, item in value.items():
            if name != "invocation":
                yield from _iter_strings(item) if name in _SECRET_RESULTS else _find_secrets(item)
    elif isinstance(value, list):
        for item in value:
            yield from _find_secrets(item)
