# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run one step of a root rotation, or of the recovery of a CA."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError, CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.planning import check_settings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Rotation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.pki.rotation_controller import (
    FIRST_SEARCH,
    LAST_SEARCH,
    ControllerSteps,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.pki.rotation_hosts import HostSteps, load_host
from ansible_collections.custodes.security_dr.plugins.plugin_utils.pki.rotation_input import RotationInput, logging_in
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.progress import showing_progress
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets

_ON_HOSTS = ("search", "trust", "confirm", "distrust")


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        if IMPORT_ERROR is not None:
            return {"failed": True, "msg": missing_required_lib("cryptography and pyOpenSSL")}
        self._variables = task_vars or {}
        self._input = RotationInput(self._templar, self._variables)
        self._login: dict[str, Any] = {}
        step = self._task.args["step"]
        try:
            result = self._run_on_host(step) if step in _ON_HOSTS else self._run_on_controller(step)
        except CustodesError as error:
            message = hide(str(error), self._login, list_login_secrets(self._login))
            return {"failed": True, "msg": escape_message(message), "error_type": type(error).__name__}
        return {"changed": False, **result}

    def _load_rotation(self) -> Rotation:
        return Rotation.from_dict(to_plain(self._variables["hostvars"]["localhost"]["__ca_rotation"]["rotation"]))

    def _run_on_controller(self, step: str) -> dict[str, Any]:
        if step == "begin":
            rotation = self._input.read_rotation(is_recovery=self._variables["__ca_rotation_is_recovery"])
            check_settings(rotation, check_mode=self._task.check_mode)
        else:
            rotation = self._load_rotation()
        with ExitStack() as stack:
            stack.enter_context(showing_progress(self._task.name))
            vault = None
            if rotation.settings.is_vault:
                if HVAC_IMPORT_ERROR is not None:
                    raise CaError(missing_required_lib("hvac"))
                self._login = self._input.read_login()
                vault = stack.enter_context(logging_in(self._login, rotation))
            ca_cert = self._login.get("ca_cert") or ""
            consent = self.open_consent(self._variables)
            steps = ControllerSteps(rotation, vault, self._variables, self._input.locate_kit(), ca_cert, consent)
            return dict(getattr(steps, step)())

    def _run_on_host(self, step: str) -> dict[str, Any]:
        name = str(self._variables["inventory_hostname"])
        steps = HostSteps(self._load_rotation(), name, self._call)
        if step == "search":
            return steps.search(self._input.read_host(), self._input.read("directories")["directories"])
        host = load_host(name, self._variables[LAST_SEARCH if step == "distrust" else FIRST_SEARCH])
        if step == "confirm":
            return steps.confirm(host)
        return steps.follow(host, removes_old=step == "distrust", check_mode=self._task.check_mode)

    def _call(self, step: str, request: Mapping[str, Any]) -> dict[str, Any]:
        options = {"step": step, "request": dict(request)}
        result = self._execute_module("custodes.security_dr._ca_rotation", options, task_vars=self._variables)
        if result.get("failed"):
            output = str(result.get("module_stderr") or result.get("module_stdout") or "").strip()[-1000:]
            raise CaError(f"{result.get('msg')} {output}".strip())
        return dict(to_plain({name: value for name, value in result.items() if name != "invocation"}))
