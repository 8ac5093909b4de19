# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the journal of a recovery on the controller, in the ansible-playbook process.

Only that process can tell which ansible-playbook holds the lock.
"""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.module_options import empty_options
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import (
    has_credentials,
    normalize_address,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import custom_playbook
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import cluster_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import (
    describe_invalid_nodes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import RunResult
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.files import write_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import FAILED, RECOVERED
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action

STATES = ["started", "locked", "step", "finished", "failed", "discarded", "unlocked"]
SPEC: dict[str, dict[str, Any]] = {
    "directory": {"type": "path", "required": True},
    "state": {"type": "str", "choices": STATES, "required": True},
    "nodes": {"type": "list", "elements": "str"},
    "lock_id": {"type": "str"},
    "holder": {"type": "dict"},
    "locks": {"type": "list", "elements": "dict", "default": []},
    # With no_log, ansible-core 2.22 would mask the bucket and the prefix, such as "prod", in all later messages.
    "store": {"type": "dict", "default": {}},
    "force_unlock": {"type": "str", "default": ""},
    "step": {"type": "str"},
    "detail": {"type": "dict", "default": {}},
    "facts": {"type": "dict", "default": {}},
    "objective": {"type": SECONDS, "default": 900.0},
    "rpo_objective": {"type": SECONDS},
    "problem": {"type": "str", "default": ""},
    "failed_task": {"type": "str", "default": ""},
    "logs": {"type": "list", "elements": "dict", "default": []},
    "versions": {"type": "dict", "default": {}},
    "metrics_file": {"type": "path"},
    "require_canaries": {"type": "bool", "default": False},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        if empty := empty_options(SPEC, self._task.args):
            return {"failed": True, "msg": empty, "error_type": "OptionError"}
        options = self.validate_argument_spec(
            argument_spec=SPEC,
            required_if=[
                ("state", "step", ["step"]),
                ("state", "started", ["nodes"]),
                ("state", "locked", ["nodes", "holder"]),
                ("state", "unlocked", ["holder"]),
            ],
        )[1]
        options["nodes"] = [normalize_address(url) for url in options["nodes"] or ()]
        now = datetime.now(timezone.utc)
        writes = not self._task.check_mode
        recovery = custom_playbook.Recovery(Path(options["directory"]).absolute(), writes)
        try:
            if options["state"] == "started":
                if problem := describe_invalid_nodes([*filter(has_credentials, options["nodes"])], "nodes"):
                    message = f"Cannot start the recovery: {problem} Nothing was changed."
                    return {"failed": True, "msg": message, "error_type": RecoveryError.__name__}
                return recovery.start(options["nodes"], now, options["lock_id"] or "")
            if options["state"] == "locked":
                lock_args = [options[name] for name in ("holder", "nodes", "locks", "store", "force_unlock")]
                return _report({"changed": writes, **cluster_lock.lock_cluster(*lock_args, writes=writes)})
            if options["state"] == "unlocked":
                unlocked = cluster_lock.unlock_cluster(options["holder"], options["store"], writes=writes)
                return _report({"changed": writes, **unlocked})
            if options["state"] == "step":
                return recovery.step(options["step"], options["detail"], options["facts"], now)
            if options["state"] == "discarded":
                return recovery.discard(now)
            status = RECOVERED if options["state"] == "finished" else FAILED
            options["problem"] = Redactor(None).text(options["problem"] or "")
            names = ("objective", "rpo_objective", "problem", "failed_task", "versions")
            details: dict[str, Any] = {name: options[name] if options[name] != "" else None for name in names}
            result = recovery.end(RunResult(status, **details), now, options["logs"], options["require_canaries"])
            return _report(write_metrics(options["metrics_file"], result, now) if writes else result)
        except (RecoveryError, FileError) as error:
            return {"failed": True, "msg": Redactor(options).text(str(error)), "error_type": type(error).__name__}


def _report(result: dict[str, Any]) -> dict[str, Any]:
    """Return the result, after adding its problems with a lock or a file to the notes of the run."""
    problems = [result.get("problem"), *result.get("unwritten", ())]
    run_state.report(*(Note(problem) for problem in problems if problem))
    return result
