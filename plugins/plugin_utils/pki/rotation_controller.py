# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a root rotation on the controller. They read the registered results of the hosts."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ...module_utils.base.errors import CaError
from ...module_utils.pki.rotation import baseline, finishing, hosts, planning, servers, signing
from ...module_utils.pki.rotation.answers import TIMEOUT
from ...module_utils.pki.rotation.ca_files import CaFiles, Keeper
from ...module_utils.pki.rotation.issued import Issued
from ...module_utils.pki.rotation.result import Evidence, build_result
from ...module_utils.pki.rotation.run import Run
from ...module_utils.pki.rotation.scopes import order_hosts
from ...module_utils.pki.rotation.signing import Stage
from ...module_utils.pki.rotation.state import Host, Rotation
from ...module_utils.pki.rotation.users import User, list_users
from ...module_utils.pki.rotation.vault_cas import VaultCas
from ...module_utils.pki.rotation.verifiers import Finding
from ...module_utils.pki.users.found import Listener
from ...module_utils.pki.users.guard import describe
from ...module_utils.pki.users.handshake import Connect
from ...module_utils.report.model import Report
from ...module_utils.report.risks import Consent
from ...module_utils.report.terminal import render_brief
from ...module_utils.vault.kit.directory import UNPUBLISHED, read_marker, record_ca_files
from ..ansible_core import to_plain
from ..inputs.ssh_hosts import route_to_listener
from ..run_state import show_lines
from ..terminal import reports
from .rotation_hosts import Result, Step, load_host
from .rotation_input import describe_controller

NO_HOSTS = "!all"
FIRST_SEARCH, LAST_SEARCH = "__ca_rotation_search", "__ca_rotation_last_search"
_FOLLOWED = "__ca_rotation_followed"
_RECORDS = ("__ca_rotation", "__ca_rotation_signed", "__ca_rotation_checked")
"""The results that have ``checks``."""
_RENEWAL_BATCH = "20%"
_SCAN_FIELDS = ("name", "anchor", "anchors", "checked_at", "reason")
"""Every host gets the scan, so it has only the fields that the trust role reads."""


class _Screen:
    """See `run.Terminal`."""

    def show(self, report: Report) -> None:
        reports.show(report)

    def show_result(self, report: Report) -> None:
        show_lines(render_brief(report))


class ControllerSteps:
    """Each public method is a step, and raises CustodesError. `ca_cert` is the operator's CA file for Vault."""

    def __init__(
        self,
        rotation: Rotation,
        vault: VaultCas | None,
        task_vars: Mapping[str, Any],
        kit: Path,
        ca_cert: str,
        consent: Consent,
    ) -> None:
        self._rotation, self._vault, self._variables = rotation, vault, task_vars
        self._kit, self._ca_cert, self._consent = kit, ca_cert, consent

    def _get(self, host: str, name: str) -> Mapping[str, Any]:
        return self._variables["hostvars"][host].get(name) or {}

    def _open(self, search: str = FIRST_SEARCH) -> Run:
        answers = {name: self._get(name, search) for name in self._rotation.hosts}
        searched: list[Host] = [load_host(name, answer) for name, answer in answers.items() if "found" in answer]
        sources = [self._ca_cert, *(path for host in searched for path in host.settings.sources)]

        def route(host: str, listener: Listener) -> Connect:
            return route_to_listener(self._variables["hostvars"][host], (listener.address, listener.port), TIMEOUT)

        inventories, check_mode = reports.list_inventories(self._variables), bool(self._variables["ansible_check_mode"])
        controller = describe_controller(self._rotation, self._kit, sources)
        return Run(
            self._rotation, searched, controller, self._vault, _Screen(), self._consent, route, inventories, check_mode
        )

    def begin(self) -> Result:
        """Read the roots."""
        planning.begin(self._rotation, self._vault)
        return {"rotation": self._rotation.to_dict(), "plays": {"search": self._rotation.hosts or NO_HOSTS}}

    def plan(self) -> Result:
        """Show the users of the old root, prepare the new CAs, and select the hosts of the next plays."""
        run, rotation = self._open(), self._rotation
        # With --limit, a real run still gives the selected hosts the new root.
        if not self._variables.get("ansible_limit") or (run.check_mode and rotation.settings.new):
            self._require_answers(FIRST_SEARCH, "found", "search these hosts", "Nothing was changed.")
        is_changed = planning.plan(run)
        # In check mode, Vault does not create the new root.
        prepared = run.hosts if rotation.new_root and rotation.settings.new else []
        trusting = order_hosts(rotation, prepared, "100%")
        plays, serial = {"trust": trusting.hosts}, {"trust": trusting.serial}
        if not run.check_mode:
            self._record_kit(run)
            due = [host for host in run.hosts if hosts.needs_reissue(rotation, host)]
            plays["renew"], serial["renew"] = order_hosts(rotation, due, _RENEWAL_BATCH)
            plays |= {"controller": ["localhost"], "search_again": rotation.hosts}
        return {
            "changed": is_changed,
            "rotation": rotation.to_dict(),
            "plays": {name: selected or NO_HOSTS for name, selected in plays.items()},
            "serial": serial,
            "checks": run.checks,
            "trust": {host.name: hosts.plan_trust(rotation, host) for host in prepared},
            "needs_old_root": hosts.needs_old_root(rotation),
            "has_activate_tasks": rotation.has_activate_tasks,
        }

    def _record_kit(self, run: Run) -> None:
        if names := [Path(file.path).name for file in run.controller.found.files if file.is_ours]:
            record_ca_files(self._kit, names)

    def sign(self) -> Result:
        """Prove that the servers accept the new root, and activate it."""
        run = self._open()
        work = f"verify that these hosts trust {self._rotation.settings.new}"
        self._require_answers(_FOLLOWED, "is_verified", work, "The CA and the server certificates were not changed.")
        signing.require_tested(run, signing.check_verifiers(run, Stage.TRUSTED))
        checks = self._require_kept(run, Stage.TRUSTED)
        signing.require_restarts(run)
        return {"changed": signing.activate(run), "checks": checks}

    def _require_answers(self, name: str, field: str, work: str, state: str) -> None:
        answered = [host for host in self._rotation.hosts if field in self._get(host, name)]
        hosts.require_answers(self._rotation, answered, work, state)

    def plan_update(self) -> Result:
        """Read the CAs that the operator's tasks have created, and select the hosts whose files need them."""
        run = self._open()
        is_changed = planning.prepare_files(run, is_final=True)
        self._record_kit(run)
        following = [host for host in run.hosts if CaFiles(self._rotation, host).select(Keeper.THIS_RUN)]
        order = order_hosts(self._rotation, following, "100%")
        planned = to_plain(self._get("localhost", "__ca_rotation"))
        planned["plays"]["trust_again"], planned["serial"]["trust_again"] = order.hosts or NO_HOSTS, order.serial
        return {**planned, "changed": is_changed, "rotation": self._rotation.to_dict()}

    def check_signing(self) -> Result:
        """Check the certificates that the CA issues now, and compare."""
        run = self._open()
        signing.check_signing(run)
        return {"checks": self._require_kept(run, Stage.ACTIVE)}

    def _require_kept(self, run: Run, stage: Stage) -> baseline.Checks:
        before, after = self._load_checks(), baseline.observe(run)
        if lost := baseline.list_lost(before, after):
            raise CaError(f"{describe(lost)} {stage.value}")
        baseline.require_logins(run, before, after, stage.value)
        return after

    def _load_checks(self) -> baseline.Checks:
        """A check that has passed at any step must go on passing."""
        recorded = [to_plain(self._get("localhost", name).get("checks", {})) for name in _RECORDS]
        return {check: "" for checks in recorded for check, problem in checks.items() if not problem}

    def compare(self, step: Step) -> Result:
        """Compare Vault and the servers of the batch with the records."""
        run = self._open(LAST_SEARCH if step is Step.REMOVE else FIRST_SEARCH)
        batch = to_plain(self._variables["ansible_play_batch"])
        before = self._load_checks()
        if step is Step.UPDATE:
            # A later host may still lack the CRL of a new intermediate. `check_signing` compares these checks.
            before = baseline.omit_new_clients(before)
        baseline.require_kept(run, before, batch, with_old=step is not Step.REMOVE)
        return {}

    def verify(self) -> Result:
        """Check every server. Then show the result, or retire the old root in Vault."""
        run, rotation = self._open(LAST_SEARCH), self._rotation
        self._require_answers(LAST_SEARCH, "found", "check these hosts", "The CA signs with the new root.")
        servers.require_listed(rotation)
        finishing.require_unbroken(run, self._open().hosts)
        findings = signing.check_verifiers(run, Stage.REISSUED)
        cas = run.read_cas()
        users = run.find_users(cas)[0]
        finishing.require_moved(users)
        if not rotation.retires:
            return {**self._conclude(run, users, findings), "is_retired": False, "plays": {}}
        finishing.require_unneeded(run, users)
        is_changed = finishing.retire(run, cas)
        # The old root may have signed until now.
        scan = servers.require_listed(rotation) or servers.scan_found(rotation, run.hosts)
        order = order_hosts(rotation, run.hosts, "100%")
        return {
            "changed": is_changed,
            "is_retired": True,
            "plays": {"remove": order.hosts or NO_HOSTS, "controller": "localhost"},
            "serial": order.serial,
            "scan": [{name: entry.get(name) for name in _SCAN_FIELDS} for entry in scan],
        }

    def finish(self) -> Result:
        """After the hosts have removed the old root, check every server again, and show the result."""
        run = self._open(LAST_SEARCH)
        self._require_answers(_FOLLOWED, "is_removed", "remove the old root from these hosts", "It can no longer sign.")
        servers.require_listed(self._rotation)
        findings = signing.check_verifiers(run, Stage.REISSUED)
        is_changed = run.update_controller(removes_old=True)
        self._record_kit(run)
        baseline.require_kept(run, self._load_checks(), (), with_old=False)
        users = list_users(self._rotation, run.places, [], Issued({}, 0))
        return {**self._conclude(run, users, findings), "changed": is_changed}

    def _conclude(self, run: Run, users: list[User], findings: list[Finding]) -> Result:
        has_kit = any(file.is_ours for file in run.controller.found.files)
        evidence = Evidence(users, findings, has_kit and UNPUBLISHED in read_marker(self._kit))
        return reports.conclude(build_result(run, evidence), render=render_brief)
