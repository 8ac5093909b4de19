# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The door: call a marked function on the controller or on a host. docs/development/code.md describes it.

meta/runtime.yml also selects this action for those modules that take key shares, or that report risks, open points or
notes. Ansible's own action would write the shares to a file, and could neither ask nor pass a remark on.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.plugins.action import ActionBase, normal
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ConfigError,
    CustodesError,
    describe_unexpected,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import is_hidden, iter_values
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Result, check_version, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions, removal
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.pipe import NoPipeError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.task import Task
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide

functions.serve_imports()
removal.serve_removals()


class ActionModule(Task, normal.ActionModule):  # type: ignore[misc]
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        check_version()
        self.variables = task_vars or {}
        try:
            if not self._task.action.endswith("._call"):
                # Ansible's action for ordinary modules also supports async.
                return super().run(tmp, task_vars)
            ActionBase.run(self, tmp, task_vars)
            return self._call_function(to_plain(self._task.args))
        except CustodesError as error:
            return _describe_failure(error, str(error))
        except AnsibleError:
            raise
        except Exception as error:  # noqa: BLE001 - Ansible would show its text unmasked, or only "Task failed."
            return _describe_failure(error, hide(describe_unexpected(error), to_plain(self._task.args), []))

    def _call_function(self, options: dict[str, Any]) -> Result:
        arguments = {**options.pop("arguments", {}), **options}
        if name := arguments.pop(Place.HOST.value, ""):
            return self.call(name, arguments)
        name = arguments.pop(Place.CONTROLLER.value, "")
        return self._call_here(functions.load(name, Place.CONTROLLER), arguments)

    def _call_here(self, function: Callable[..., Any], arguments: Mapping[str, Any]) -> Result:
        spec = signature.read_spec(function)
        validation = ArgumentSpecValidator(spec).validate(arguments)
        try:
            for problem in validation.error_messages:
                raise ConfigError(f"Cannot run the task: {problem}. Nothing was changed.")  # noqa: TRY301
            return signature.call(function, validation.validated_parameters, self)
        except CustodesError as error:
            secrets = list(iter_values(spec, arguments, is_hidden if validation.error_messages else _is_secret))
            return _describe_failure(error, hide(str(error), arguments, secrets))
        except AnsibleError:
            raise
        except Exception as error:  # noqa: BLE001 - its text may quote any private argument
            secrets = list(iter_values(spec, arguments, is_hidden))
            return _describe_failure(error, hide(describe_unexpected(error), arguments, secrets))

    def _execute_module(self, *, wrap_async: bool = False, **_keywords: Any) -> Result:
        """Run the module that a user's task names. Only Ansible's action for ordinary modules calls this."""
        execute = partial(self.execute_plainly, None, wrap_async=wrap_async)

        def attempt(given: Mapping[str, Any]) -> Result:
            return self.run_piped(execute, self._choose_options(given))

        return self.run_with_consent(attempt, self._task.args)

    def _choose_options(self, given: Mapping[str, Any]) -> Mapping[str, Any]:
        """A user's task can accept any connection. Our own tasks run on the controller, which never falls back."""
        try:
            return self.pipe_options(given)
        except NoPipeError as error:
            is_plain_controller = self._connection.transport == "local" and not self.becomes_other_user()
            if is_plain_controller:
                raise
            text = (
                f"Ansible may write the key shares to a temporary file, because no pipe can take them: {error.reason}."
            )
            consent = self.open_consent(self.variables, self.name_host())
            # Ansible writes that file in check mode too.
            replace(consent, is_plan=False).require(Risk("key_shares_on_disk", text))
            return given


def _is_secret(rules: Mapping[str, Any]) -> bool:
    """Our own messages may name the ordinary values of a private argument. Ansible's quote all of it."""
    return bool(rules.get("no_log"))


def _describe_failure(error: Exception, message: str) -> Result:
    return {
        "changed": False,
        **(error.fields if isinstance(error, CustodesError) else {}),
        "failed": True,
        "msg": escape_message(message),
        "error_type": type(error).__name__,
    }
