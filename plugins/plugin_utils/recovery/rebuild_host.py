# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform a rebuild's operation on a host. The journal has the operation, so its secrets are added only here."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.door import signature
from ...module_utils.base.errors import CustodesError, RecoveryError
from ...module_utils.pki.chain import get_alt_names
from ...module_utils.pki.node_certificates import read_leaf
from ...module_utils.vault.node.server_jobs import InstallJob, StartJob, SurveyJob
from ...module_utils.vault.recovery.rebuild.conversion import read_converted
from ...module_utils.vault.recovery.rebuild.questions import SECRETS, read_typed_secrets
from ...module_utils.vault.recovery.rebuild.rewrite import HostPlan
from ...module_utils.vault.recovery.rebuild.rewrite_secrets import fill_secrets
from ..ansible_core import Result
from ..door.task import Task
from ..hosts.uploads import uploaded
from ..inputs.variables import read_set
from ..server.node_certificates import read_ca_files, read_operator_certificate
from .typed_answers import read_answers


@dataclass(frozen=True, repr=False)
class RebuildHost:
    """The host of a task."""

    task: Task
    lock_path: str

    def perform(self, options: Mapping[str, Any]) -> Result:
        """Return the result of the operation. Raises AnsibleError."""
        steps: dict[str, Callable[[Result], Result]] = {
            "survey": self._survey,
            "install": self._install,
            "start": self._start,
            "capture": self._capture,
        }
        try:
            return steps[options["step"]](dict(options))
        except CustodesError as error:
            return {"failed": True, "msg": str(error)}

    def _call(self, function: str, job: SurveyJob | InstallJob | StartJob) -> Result:
        return self.task.call(function, {"job": signature.dump(job)})

    def _capture(self, options: Result) -> Result:
        arguments = {name: options[name] for name in ("port", "audit_logs", "service", "agent_name")}
        return self.task.call("vault.node.server_tasks.capture", arguments)

    @property
    def _variables(self) -> Mapping[str, Any]:
        variables: Mapping[str, Any] = self.task.variables["hostvars"][self.task.host]
        return variables

    def _survey(self, options: Result) -> Result:
        address = self._read_ssh_address() or self.task.host
        job = SurveyJob(options["footprint"], address, options["names"], options["origin_urls"], options["recovery_id"])
        result = self._call("vault.node.server_tasks.survey", job)
        if result.get("failed"):
            return result
        survey = result["survey"]
        report = {"survey": survey, "origin_responses": result["origin_responses"]}
        try:
            names = [*options["certificate_names"], *survey["addresses"]]
            given = read_operator_certificate(self.task.definition.get_loader(), self._variables, names)
            report.update(chain=given.chain if given else "", root=given.ca if given else "")
            report.update(given_secrets=list(self._read_given_secrets()), ca=read_ca_files(self._variables))
        except (CustodesError, AnsibleError) as error:
            # These variables must not stop a recovery onto running servers.
            survey["problems"].append(str(error).rstrip("."))
        return {"report": report}

    def _read_ssh_address(self) -> str:
        """Return the host's address at which SSH arrives, or "". sudo would drop the variable."""
        words = self.task.connection.exec_command('echo "$SSH_CONNECTION"', sudoable=False)[1].split()
        return str(words[-2].decode(errors="replace")) if len(words) >= 4 else ""

    def _read_given_secrets(self) -> dict[str, str]:
        given = read_set(self._variables, [SECRETS]).get(SECRETS, {})
        if not isinstance(given, dict) or not all(isinstance(value, str | None) for value in given.values()):
            raise RecoveryError(f"{SECRETS} must be a dictionary of strings. Put its values in quotes.")
        converted = read_converted(self.task.variables["hostvars"], self.task.host)
        known = converted.secrets if converted else {}
        return {**known, **{name: value or "" for name, value in given.items()}}

    def _read_secrets(self, plan: HostPlan) -> dict[str, str]:
        typed = read_answers(self.task.variables.get("vault_recovery_result"))
        return {**read_typed_secrets(plan["server"]["needs"], typed), **self._read_given_secrets()}

    def _install(self, options: Result) -> Result:
        plan = options["plan"]
        installation = fill_secrets(plan, self._read_secrets(plan), options["secret_files"])
        with uploaded(self.task.connection, self.task.host, options["files"]) as uploads:
            job = InstallJob(
                server=plan["server"],
                installation=installation,
                uploads=uploads,
                key=options["key"],
                lock_path=self.lock_path,
                holder=options["lock"]["holder"],
                force_unlock=options["lock"]["force_unlock"],
                join_ca_file=plan["join_ca_file"],
                reachable=options["reachable"],
            )
            return self._call("vault.node.server_tasks.install", job)

    def _start(self, options: Result) -> Result:
        plan, chain = options["plan"], options["chain"]
        names = [name.replace("*", "any") for name in get_alt_names(read_leaf(chain))] if chain else []
        given = read_operator_certificate(self.task.definition.get_loader(), self._variables, names) if names else None
        key = given.key if given else ""
        # The journal of a server that does not start can quote a secret.
        secrets = [secret for secret in (key, *self._read_secrets(plan).values()) if secret.strip()]
        job = StartJob(plan["server"], secrets, plan["join_ca_file"], chain, options["ca"], key, **options["origin"])
        return self._call("vault.node.server_tasks.start", job)
