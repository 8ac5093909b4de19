# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check and install one host of a fleet. It may be compromised, so only the expected part of its result is kept."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

from ...module_utils.base.door.marks import Flat, Private, Secret, on_controller
from ...module_utils.base.errors import DetectionError
from ...module_utils.base.hiding.redaction import list_values, mask_values
from ...module_utils.base.text import escape_result
from ...module_utils.base.untrusted import load_json
from ...module_utils.detection import keyed
from ...module_utils.detection.fleet import answers, installation
from ...module_utils.detection.fleet.rollout import CANNOT_NOTIFY, choose_time_limit
from ...module_utils.notify.receivers import list_notes
from ...module_utils.report.model import Note
from ...module_utils.settings.parsers import to_bool
from .. import run_state
from ..ansible_core import Result, name_host
from ..door.task import Task
from ..inputs.derivation import derive_checks
from ..terminal.remarks import end_role
from . import digest_key
from .role_settings import RoleSettings


@dataclass(frozen=True)
class Request:
    """The arguments of `ensure_service` in agent/tasks.py, with only the names of the `units`.

    The role's argument spec checks the values.
    """

    command: str
    path: str
    config: Private[dict[str, Any]]
    credentials: Secret[dict[str, str]]
    units: list[str]
    verify: bool
    state: str
    purge: bool
    interpreter: str | None = None
    digest_key: Secret[str] = ""

    def to_arguments(self, usual_key: str = "") -> dict[str, Any]:
        """Return the fields that are set. The configuration gets the operator's key, or else `usual_key`."""
        fields = {name: value for name, value in asdict(self).items() if value is not None}
        secret = fields.pop("digest_key")
        fields["config"]["digest_key"] = digest_key.derive(secret) if secret else usual_key
        return fields


@on_controller
def check(task: Task) -> Result:
    """Return the result of `install` if the host is up to date, or else ``needs_change``.

    This includes the derivation, because a task of its own would cost time on every host.
    """
    start = time.monotonic()
    derived = derive_checks(task)
    settings = RoleSettings.read(task, derived)
    needs = {
        "installs": settings.get("state") != "absent",
        "private_directories": [settings.get("state_directory"), settings.get("log_directory")],
        "interpreter": settings.get("python") or "",
    }
    host, installed_key = _inspect(task, "detection.fleet.rollout_tasks.check", {**settings.identify(), **needs})
    if installed_key and needs["installs"] and not settings.get("digest_key"):
        # All checks precede the first batch, so a new host gets this key.
        digest_key.choose(task, installed_key)
    if _is_done(task, host):
        return {**_keep(task, settings, host), **derived}
    return {
        "needs_change": True,
        "was_failing": host["was_failing"],
        "is_new": not installed_key,
        "time_limit": choose_time_limit(time.monotonic() - start, settings.get("timeout")),
        **derived,
    }


@on_controller
def install(task: Task, request: Flat[Request]) -> Result:
    """Install or remove the scanner, and end the role. A task of its own for that would cost time on every host."""
    settings = RoleSettings.read(task, task.variables["__host_detection_derived"])
    if request.state == "absent":
        result = _ensure_service(task, settings, request.to_arguments())
    else:
        result = _install(task, request, settings)
    if result.get("failed"):
        return result
    return {**result, **end_role(task)}


def _install(task: Task, request: Request, settings: RoleSettings) -> Result:
    identity = settings.identify()
    host: dict[str, Any] = {"is_current": False}
    installed_key = ""
    # The rollout's check has just found no scanner.
    is_new = task.variables.get("__host_detection_result", {}).get("is_new")
    if task.check_mode or not is_new:
        host, installed_key = _inspect(task, "detection.fleet.rollout_tasks.inspect", identity)
    usual_key = "" if request.digest_key else digest_key.choose(task, installed_key)
    if _is_done(task, host):
        return _keep(task, settings, host)
    result = _ensure_service(task, settings, request.to_arguments(usual_key))
    if result.get("failed"):
        return result
    if not task.check_mode:
        host = _read_answer(task.call("detection.fleet.rollout_tasks.confirm", {**identity, "verify": request.verify}))
        result.update(host["report"])
    return _conclude(task, settings, host, result)


def _ensure_service(task: Task, settings: RoleSettings, arguments: Mapping[str, Any]) -> Result:
    units = settings.render_units(task, arguments["units"])
    return task.call("agent.tasks.ensure_service", {**arguments, "units": units})


def _inspect(task: Task, function: str, arguments: Mapping[str, Any]) -> tuple[dict[str, Any], str]:
    """Return the host's answer, and the key of its digests or ""."""
    pad = keyed.create_key()
    host = _read_answer(task.call(function, {**arguments, "pad": pad}))
    return host, installation.apply_pad(host.pop("key", ""), pad)


def _read_answer(result: Result) -> dict[str, Any]:
    reply = answers.keep_reply(result, time.time())
    if "answer" not in reply:
        raise DetectionError(reply["msg"])
    return dict(escape_result(load_json(str(reply["answer"]), dict, surrogates=True)))


def _is_done(task: Task, host: Mapping[str, Any]) -> bool:
    """Check mode compares the host with the controller's files, and not with the host's own record."""
    return bool(host["is_current"]) and not task.check_mode


def _keep(task: Task, settings: RoleSettings, host: Mapping[str, Any]) -> Result:
    run_state.report(*list_notes({"delivery": settings.get("delivery")}), host=name_host(task.variables))
    return _conclude(task, settings, host, {"changed": False, "changes": [], **host["report"]})


def _conclude(task: Task, settings: RoleSettings, host: Mapping[str, Any], result: Result) -> Result:
    has_webhook = bool((settings.get("delivery") or {}).get("destinations"))
    if not has_webhook and not host["has_exporter"]:
        result["cannot_notify"] = True
        # The README installs the scanner without a receiver, and assess_hosts collects its findings.
        run_state.report(Note(CANNOT_NOTIFY), host=name_host(task.variables))
    # A finding must not show a credential.
    result["findings"] = mask_values(result["findings"], list_values([settings.get("credentials")]))
    if host["problems"]:
        result["reason"] = f"The scanner is blind. {' '.join(host['problems'])}"
        may_be_repaired = task.check_mode and result["changed"]
        if to_bool(settings.get("verify")) and not may_be_repaired:
            result.update(failed=True, msg=f"{result['reason']} For the next step, run assess_hosts.")
    return result
