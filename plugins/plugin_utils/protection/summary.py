# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the recovery kit, and show what protect_vault has achieved."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.door.signature import load
from ...module_utils.base.errors import CustodesError, FileError
from ...module_utils.report.model import Fix, Note, OpenPoint, Remark, Report
from ...module_utils.report.terminal import Line, render_lines
from ...module_utils.vault.assessment import report
from ...module_utils.vault.assessment.facts import Regions
from ...module_utils.vault.assessment.job import assess
from ...module_utils.vault.assessment.settings import ReportSettings
from ...module_utils.vault.catalog.kit_record import explain_missing_note
from ...module_utils.vault.kit.namespace import recall_namespace
from ...module_utils.vault.protection.access import choose_assessment_login
from ...module_utils.vault.protection.destinations import moves
from ...module_utils.vault.protection.destinations.kit_keys import iter_read_problems
from ...module_utils.vault.protection.for_kit import saved_namespace
from ...module_utils.vault.protection.pods import record as pod_record
from ...module_utils.vault.protection.pods.job import has_secret
from ...module_utils.vault.protection.pods.plan import CronJob
from ...module_utils.vault.protection.pods.target import open_kubectl
from ...module_utils.vault.protection.summary import Backups, Results, Summary, report_run, shorten, summarize
from ...module_utils.vault.protection.work import ControllerPlan
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.login import auth
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import Reader
from ..kit import publishing, this_run
from ..kit.current_kit import CurrentKit
from ..kit.last_changes import complete_kit
from ..kit.locked_kit import read_edition
from ..terminal.reports import conclude, conclude_without_report, list_inventories
from ..values import hide, list_login_secrets, to_plain
from .agent_results import Registered, collect_free_bytes, collect_protected_hosts
from .assessment_input import describe_sites, list_unread
from .manifest_file import parse_manifest

_AFTER_CHANGE = "Replace your copies of the kit, if they are from before the change of its keys."
_RESULTS = ("__vault_protect_prepared", "__vault_protect_cronjob", Registered.SERVERS.value)
"""The variables with the results of the earlier tasks on the controller."""


@on_controller
def finish(task: Task, hosts: Sequence[str], proof: Mapping[str, Any]) -> dict[str, Any]:
    """Write the kit, assess the cluster, and end the job. After a plan or a removal, only show the remarks.

    The plan has secrets, so it is no argument, but the variable ``__vault_protect_prepared``.

    Args:
        hosts: those that have run the steps of the agent's installation.
        proof: the result of `proof.prove`.
    """
    if not task.variables["__vault_protect_prepared"].get("continues"):
        return conclude_without_report()
    allow_ssh(task.variables)
    return _Ending(task, hosts, proof).run()


class _Ending:
    def __init__(self, task: Task, hosts: Sequence[str], proof: Mapping[str, Any]) -> None:
        self._task = task
        self._hosts = hosts
        self._proof = proof
        prepared = task.variables["__vault_protect_prepared"]
        self._plan = load(ControllerPlan, to_plain(prepared["controller"]))
        self._cronjob = load(CronJob, to_plain(prepared["cronjob"])) if prepared["cronjob"] else None

    def run(self) -> dict[str, Any]:
        plan = self._plan
        summary, assessment, stem, has_changed = self._summarize(), None, None, False
        try:
            self._complete_kit(summary)
            has_changed = self._write_kit(summary)
            has_changed |= self._destroy_logins(summary)
            # Now the stores have the snapshot, the escrow snapshot and the programs.
            problems = iter_read_problems(plan.kit_stores)
            summary.remarks += [OpenPoint(hide(problem, vars(plan), [])) for problem in problems]
            settings = Reader("protect_vault", self._task.templar, self._task.variables).read(ReportSettings)
            assessment, stem = self._assess(settings), Path(settings.directory, report.NAME)
        except CustodesError as error:
            problem = hide(str(error), vars(plan), [plan.kit_password, list_login_secrets(plan.connection)])
            summary.remarks.append(OpenPoint(problem, Fix("Fix the cause, and run the playbook again.")))
        try:
            return {**self._conclude(summary, assessment, stem, has_changed=has_changed), "changed": has_changed}
        except FileError as error:
            return {"changed": has_changed, "failed": True, "msg": str(error)}

    def _find_state(self) -> Backups:
        if self._task.check_mode:
            return Backups.CHECKED
        if self._cronjob:
            return Backups.SCHEDULED if self._cronjob.applies else Backups.NOT_APPLIED
        return Backups.SCHEDULED if self._plan.agents else Backups.NO_AGENT

    def _summarize(self) -> Summary:
        installed, verified = self._collect(Registered.INSTALL), self._collect(Registered.VERIFY)
        summary = summarize(self._proof, installed, verified, expects_proof=self._plan.expects_proof)
        servers = to_plain(self._task.variables.get(Registered.SERVERS.value, {}))
        if "problem" in servers:
            summary.remarks.append(OpenPoint(servers["problem"]))
        summary.remarks += map(Note, servers.get("notes", ()))
        if self._find_state() is Backups.NOT_APPLIED and self._cronjob:
            summary.next_steps.append(self._cronjob.describe_next_step())
        return summary

    def _complete_kit(self, summary: Summary) -> None:
        plan, job = self._plan, self._cronjob
        if job and not job.applies:
            kubectl = open_kubectl(plan.connection["kubernetes"], job.settings.namespace)
            if not has_secret(kubectl, job.secret):
                obstacle = "the CronJob is not known to have its new Secret"
                plan = replace(plan, retirement=replace(plan.retirement, obstacle=obstacle))
        kit, remarks = complete_kit(plan, check_mode=self._task.check_mode)
        self._plan = replace(plan, kit=kit)
        summary.remarks += remarks

    def _destroy_logins(self, summary: Summary) -> bool:
        """Return whether there were old ones. The copies of the kit need them until they can fetch the new ones."""
        retirement = self._plan.retirement
        if self._task.check_mode or not (retirement.is_changing or this_run.get("is_accepted")):
            return False
        with auth.session(Connection.from_options(self._plan.connection), self._plan.connection) as client:
            count, remarks = retirement.destroy_logins(client)
        summary.remarks += remarks
        summary.achievements += [f"Destroyed secret IDs of earlier kits: {count}."] if count else []
        return bool(count)

    def _has_worked(self) -> bool:
        """Return whether a task before this one has changed something."""
        variables, steps = self._task.variables, (Registered.INSTALL, Registered.VERIFY)
        results = [step.read(variables, host) for step in steps for host in self._hosts]
        results += [self._proof, *(variables.get(name, {}) for name in _RESULTS)]
        return any(result.get("changed") or result.get("snapshot") for result in results)

    def _conclude(
        self, summary: Summary, assessment: dict[str, Any] | None, stem: Path | None, *, has_changed: bool
    ) -> dict[str, Any]:
        """The screen gets the report of the run, and the page the whole assessment. Raises FileError."""
        of_run = report_run(self._find_state(), summary, assessment)
        page = report.build_report(assessment) if assessment else of_run

        is_short = bool(assessment) and not (self._task.check_mode or has_changed or self._has_worked())

        def render(concluded: Report) -> Iterator[Line]:
            shown = replace(of_run, remarks=concluded.remarks)
            return render_lines(shorten(shown) if is_short else shown)

        page = replace(page, remarks=summary.remarks)
        return conclude(page, assessment, stem, check_mode=self._task.check_mode, render=render)

    def _collect(self, step: Registered) -> Results:
        return {host: to_plain(step.read(self._task.variables, host)) for host in self._hosts}

    def _write_kit(self, summary: Summary) -> bool:
        """Return whether the kit has changed, and add its remarks to the summary."""
        plan = self._plan
        kit = CurrentKit(self._task.templar, self._task.variables, plan.kit_directory)
        if self._cronjob:
            result = self._write_with_namespace(kit, self._cronjob, summary.remarks)
        else:
            result = kit.write(plan.kit_password, plan.kit, check_mode=self._task.check_mode)
            summary.remarks += [] if self._task.check_mode else kit.advise_on_backends()
        summary.remarks += map(Note, result["notes"])
        summary.achievements.append(f"The recovery kit is in {result['path']}.")
        advice = kit.advise_on_copies(plan.kit_password, plan.kit_before)
        # An interrupted run may have changed the kit key, and has said nothing.
        summary.next_steps += map(Fix, advice or ([_AFTER_CHANGE] if plan.retirement.is_changing else []))
        return bool(result["changed"])

    def _write_with_namespace(self, kit: CurrentKit, job: CronJob, remarks: list[Remark]) -> dict[str, Any]:
        """Write the kit of pods, and then its record. The backups work without the saved namespace."""
        plan, check_mode = self._plan, self._task.check_mode
        version, nodes = pod_record.observe(plan.connection, may_log_in=not check_mode)
        try:
            manifest = Path(controller_path(job.settings.manifest)).read_text("utf-8")
            old = recall_namespace(kit.path)
            options, found = saved_namespace.capture(plan.kit, manifest, job.secret, old, parse_manifest, version)
        except (CustodesError, OSError) as error:
            options, found = plan.kit, [OpenPoint(f"The kit lacks the current Helm release and CronJob. {error}")]
        remarks += found
        result = kit.write(plan.kit_password, options, check_mode=check_mode)
        if "namespace" in options and not check_mode:
            result["changed"] |= self._publish(kit, job)
            record = pod_record.describe(options["namespace"], nodes)
            record["edition"] = read_edition(kit.path).describe()
            has_changed, problems = self._record(job, record)
            result["changed"] |= has_changed
            stores = {"stores": plan.stores + plan.former_stores}
            remarks += [OpenPoint(hide(problem, stores, [job.secret["stringData"]])) for problem in problems]
        elif not check_mode:
            reason = "The kit is incomplete."
            remarks += [OpenPoint(explain_missing_note(store.label, reason)) for store in plan.former_stores]
        return result

    def _publish(self, kit: CurrentKit, job: CronJob) -> bool:
        plan, with_job = self._plan, None
        publishing.remember_as(kit, plan.kit_password, plan.connection)
        if job.applies and job.settings.verify:
            with_job = partial(
                pod_record.put_with_job, open_kubectl(plan.connection["kubernetes"], job.settings.namespace)
            )
        return publishing.publish(kit, plan.kit_password, publishing.send_from_controller(plan.stores, with_job))

    def _record(self, job: CronJob, record: dict[str, Any]) -> tuple[bool, list[str]]:
        plan = self._plan
        if not (job.applies and job.settings.verify):
            return moves.write_from_controller(plan.former_stores, plan.stores, record)
        request, problems = moves.prepare_for_agents(plan.former_stores, plan.stores, record)
        kubectl = open_kubectl(plan.connection["kubernetes"], job.settings.namespace)
        has_changed, of_job = pod_record.write_with_job(kubectl, request)
        return has_changed, problems + of_job

    def _assess(self, settings: ReportSettings) -> dict[str, Any]:
        plan, variables = self._plan, self._task.variables
        login, connection = plan.connection, Connection.from_options(plan.connection)
        # If this fails, the assessment says why.
        with suppress(CustodesError), auth.session(connection, login) as client:
            login = login if self._task.check_mode else choose_assessment_login(client) or login
        # A recovery has only the keys of the kit.
        stores = [*plan.kit_stores, *plan.escrow_stores]
        inventory, regions = list_inventories(variables), Regions(settings.region.strip(), settings.seal_region.strip())
        sites = describe_sites(variables, Registered.VERIFY.value)
        hosts, free = collect_protected_hosts(variables), collect_free_bytes(variables, Registered.INSPECTION.value)
        # In a kit, the variables still have the stores from before this run.
        unread = [] if "vault_kit_url" in variables else list_unread(plan.stores, variables)
        return assess(
            connection,
            login,
            os.environ,
            stores,
            plan.rpo,
            inventory,
            sites,
            regions,
            hosts,
            free,
            settings.rto,
            unread,
        )
