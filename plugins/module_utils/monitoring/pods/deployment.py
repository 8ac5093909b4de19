# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the alerts in the Prometheus Operator: first the scrapes, and then rules for those that work."""

from __future__ import annotations

import hashlib
import json
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ...base.errors import AlertingError
from ...base.waiting import attempts
from ...formats.pem import select_certificates
from ...net.kubernetes_objects import Object, get_field
from ...report.model import Fix, Note, OpenPoint, Remark
from ..alertmanager.routing import parse_config
from ..alerts.rendering import Plan
from ..assessment.prediction.rulebook import Rulebook
from ..assessment.receivers import Finding
from ..assessment.stack import Access, Monitor, Server, Stack
from . import scraping
from .choice import Choice, Wishes, list_alerts
from .evidence import Evidence
from .objects import RULES, Objects
from .record import ANNOTATION, Record, read_record
from .servers import Servers
from .stack_values import HEARTBEAT_NAME, StackValues
from .telemetry import build_values
from .watch import Watch
from .workloads import Workload, find_workloads

LOAD_SECONDS = 240
"""The kubelet updates the files of Prometheus about once a minute."""
_SCRAPE_SECONDS = 30
_REVISION = "security:rules:info"


@dataclass(frozen=True)
class Request:
    """The operator's input.

    Attributes:
        customize: returns the rule groups for a source, a plan, and the keyword `has_heartbeat`.
        write: writes objects to a file with a mode.
        confirm: returns whether the run may change the cluster.
    """

    wishes: Wishes
    access: Access
    manifest: Path
    ignore: Sequence[str]
    vault_ca: str
    vault_server_name: str
    customize: Callable[..., list[Object]]
    write: Callable[[Path, list[Object], int], None]
    confirm: Callable[[], bool]
    say: Callable[[str], None]


@dataclass
class Outcome:
    """The result. `is_pending` means that the cluster lacks a change."""

    lines: list[str] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)
    is_pending: bool = False


class Deployment:
    """One run. Raises CustodesError."""

    def __init__(self, servers: Servers, objects: Objects, request: Request) -> None:
        self._servers, self._objects, self._request = servers, objects, request
        self._installed = objects.installed.get(f"PrometheusRule/{RULES}")
        self._earlier = read_record(self._installed, servers.name)
        if self._earlier.prometheus != servers.name:
            raise AlertingError(
                f"The PrometheusRule {RULES} belongs to the Prometheus {self._earlier.prometheus}. To move the alerts, "
                "first run with monitoring_rules_state=absent."
            )
        self._watch = Watch(find_workloads(servers.kubectl), self._earlier, request.ignore)
        self._outcome = Outcome()
        self._observe()

    def run(self) -> Outcome:
        """Write the files, and apply the objects if the operator agrees."""
        objects, outcome = self._objects, self._outcome
        scraped = self._watch.list_to_scrape(self._monitor)
        scrapes = self._build_scrapes(scraped)
        # This also checks the variables before anything changes.
        plan, rules = self._build_rules()
        self._request.say(f"Found: {', '.join(map(str, self._watch.workloads)) or 'no Vault and no Fluent Bit'}.")
        new_scrapes = objects.select_changed(scrapes)
        obsolete = objects.list_obsolete([*scrapes, rules])
        has_changes = bool(new_scrapes or obsolete or objects.select_changed([rules]))
        outcome.is_pending = has_changes and not self._request.confirm()
        if new_scrapes and not outcome.is_pending:
            objects.apply(new_scrapes)
            self._wait_for_scrapes(scraped)
            self._observe()
            plan, rules = self._build_rules()
        self._request.write(self._request.manifest, [*scrapes, rules], 0o644)
        if outcome.is_pending:
            outcome.remarks += [Note(f"Delete {name} after you apply the manifest.") for name in obsolete]
        else:
            objects.apply(objects.select_changed([rules]))
            self._wait_for_rules(rules)
            objects.delete(obsolete)
            if has_changes:
                self._read_stack()
        evidence = Evidence(self._stack, time.time())
        outcome.lines = [f"components: {', '.join(['prometheus', *plan['components']])}"]
        outcome.lines += self._watch.iter_lines(plan, list_alerts(rules), evidence)
        if switch := evidence.judge_heartbeat():
            outcome.lines.append(f"the heartbeat: {switch.evidence}")
        is_untried = outcome.is_pending and new_scrapes
        outcome.remarks += self._watch.iter_remarks(self._monitor, [] if is_untried else scraped)
        self._write_vault_values()
        self._write_stack_values(rules, switch)
        return outcome

    @property
    def _monitor(self) -> Monitor:
        return self._stack.monitors[0]

    def _observe(self) -> None:
        self._read_stack()
        self._watch.observe(self._monitor)

    def _read_stack(self) -> None:
        self._stack = Stack(self._request.access)
        servers: list[Server] = [*self._stack.monitors, *self._stack.notifiers]
        for server in servers:
            server.config = parse_config(server.config_text)

    def _build_scrapes(self, workloads: Sequence[Workload]) -> list[Object]:
        request, objects = self._request, self._objects
        for found in self._watch.found:
            # The operator's shell may be set up for another Vault.
            if found.workload in workloads and not scraping.find_job(self._monitor, found):
                found.workload.server_name = request.vault_server_name or found.workload.server_name
        installed_ca = get_field(objects.installed, f"ConfigMap/{scraping.CA_NAME}", "data", scraping.CA_KEY) or ""
        ca = select_certificates(installed_ca + request.vault_ca)
        scrapes = []
        if ca and any(one.scheme == "https" for one in workloads):
            scrapes.append(objects.build("ConfigMap", scraping.CA_NAME, data={scraping.CA_KEY: ca}))
        places = [(one.kind, one.namespace) for one in self._watch.workloads]
        for one in workloads:
            is_shared = places.count((one.kind, one.namespace)) > 1
            spec = scraping.build_spec(one, self._monitor, has_ca=bool(ca), shares_namespace=is_shared)
            scrapes.append(objects.build("PodMonitor", scraping.name_monitor(one), spec=spec))
        return scrapes

    def _build_rules(self) -> tuple[Plan, Object]:
        request, record = self._request, Record(self._servers.name, self._watch.workloads)
        choice = Choice(self._servers, self._monitor, request.wishes, record)
        # The new scrapes can close a gap that an earlier plan had.
        self._outcome.remarks = []
        plan = choice.make_plan(self._earlier, self._installed, self._watch.ignored, self._outcome.remarks.append)
        groups = request.customize(choice.extend_rules(), plan, has_heartbeat=choice.has_heartbeat)
        revision = hashlib.sha256(json.dumps(groups, sort_keys=True).encode()).hexdigest()[:12]
        groups[0]["rules"].append({"record": _REVISION, "expr": "vector(1)", "labels": {"revision": revision}})
        rules = self._objects.build("PrometheusRule", RULES, spec={"groups": groups})
        rules["metadata"]["annotations"] = {ANNOTATION: record.format()}
        return plan, rules

    def _wait_for_scrapes(self, workloads: Sequence[Workload]) -> None:
        """Wait for each replica, or one of them would report a missing job. `Watch` explains a failure."""
        self._request.say("Waiting for the first scrapes. Kubernetes needs a minute or two to deliver the change.")
        pools = {f"podMonitor/{self._servers.kubectl.namespace}/{scraping.name_monitor(one)}/0" for one in workloads}
        # The earlier form of a monitor may fail until its correction arrives.
        is_correction = any(one.pool in pools and one.error for one in self._monitor.targets.values())

        def is_loaded(monitor: Monitor) -> bool:
            config = monitor.api.get_config_text()
            return all(pool in config for pool in pools)

        def is_scraped(monitor: Monitor) -> bool:
            targets = [one for one in monitor.api.list_targets() if one.pool in pools]
            return {one.pool for one in targets} == pools and all(one.scraped_at and not one.error for one in targets)

        self._require(is_loaded, "the PodMonitors")
        self._wait(is_scraped, LOAD_SECONDS / 2 if is_correction else _SCRAPE_SECONDS)

    def _wait_for_rules(self, rules: Object) -> None:
        groups = rules["spec"]["groups"]
        names, revision = {group["name"] for group in groups}, groups[0]["rules"][-1]["labels"]

        def is_loaded(monitor: Monitor) -> bool:
            loaded = Rulebook([group for group in monitor.api.list_groups() if group.get("name") in names]).rules
            if not any(rule.labels == revision and rule.is_evaluated for rule in loaded):
                return False
            if failed := [rule for rule in loaded if rule.error]:
                raise AlertingError(f"The rule {failed[0].name} fails on {monitor.url}: {failed[0].error:.300}.")
            return True

        self._request.say("Waiting until each Prometheus evaluates the rules.")
        self._require(is_loaded, "the rules")

    def _require(self, condition: Callable[[Monitor], bool], objects: str) -> None:
        if late := self._wait(condition, LOAD_SECONDS):
            raise AlertingError(
                f"{late[0].url} has not loaded {objects} after {LOAD_SECONDS} s. See 'kubectl --namespace "
                f"{self._servers.kubectl.namespace} get events', and the logs of the operator and of Prometheus."
            )

    def _wait(self, condition: Callable[[Monitor], bool], seconds: float) -> list[Monitor]:
        """Return the replicas that have not met the condition in time."""
        urls = self._request.access.list_prometheus()
        waiting = self._stack.monitors[: len(urls)]
        for _attempt in attempts(seconds, 3):
            waiting = [one for one in waiting if not condition(one)]
            if not waiting:
                break
        return waiting

    def _write_vault_values(self) -> None:
        for vault, config in self._watch.list_new_configs():
            path = self._request.manifest.with_name(f"{vault.namespace}.{vault.name}.values.yml")
            self._request.write(path, [build_values(config)], 0o600)
            self._outcome.remarks.append(
                OpenPoint(
                    f"Merge {path} into the Helm values of {vault}, upgrade the release, and restart its pods one at a "
                    "time. Without this telemetry, only their readiness is watched. The file has the whole "
                    "configuration, with any secret in it. Then run this playbook again."
                )
            )

    def _write_stack_values(self, rules: Object, switch: Finding | None) -> None:
        """A file that is no longer needed stays, because the operator may pass it to Helm."""
        request, remarks = self._request, self._outcome.remarks
        namespaces = {one.namespace for one in self._watch.workloads}
        stack = StackValues(self._servers, self._stack, list_alerts(rules), namespaces, switch)
        remarks += stack.remarks
        if stack.purposes:
            path = request.manifest.with_name("kube-prometheus-stack.values.yml")
            request.write(path, [stack.values], 0o644)
            purposes = ", ".join(stack.purposes)
            step = f"Merge {path} into the Helm values of the stack, and upgrade the release, for: {purposes}."
            remarks.append(Note(f"{step} Then run this playbook again."))
        if stack.heartbeat:
            path = request.manifest.with_name("heartbeat.alertmanagerconfig.yml")
            request.write(path, [stack.heartbeat], 0o644)
            # With a line break in the URL, the operator stops updating Alertmanager.
            command = (
                f"tr -d '[:space:]' < FILE | kubectl --namespace {stack.heartbeat['metadata']['namespace']} "
                f"create secret generic {HEARTBEAT_NAME} --from-file=url=/dev/stdin"
            )
            text = "Without a dead man's switch, nobody learns of the loss of the whole cluster."
            advice = f"Put its ping URL into a FILE, run this command, and apply {path}. Check that the pings arrive."
            remarks.append(OpenPoint(text, Fix(advice, command)))
