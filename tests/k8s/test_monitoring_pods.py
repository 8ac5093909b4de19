# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbooks with monitoring_kubernetes and only the shipped Roles. The receiver's own list is the judge.

The servers are real. Both charts are simulated, and so is the CronJob, which takes no snapshot.
"""

from __future__ import annotations

import json
import re
import subprocess
import time

import pytest
import yaml
from lab.binaries import OPENBAO, binary, identify
from lab.debian import debian_program
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.receiver import Receiver
from lab.stack_pods import StackPods, prepare
from lab.vault_pods import PODS, VaultPods

from .test_applied_resources import count_changes, log_in

ROWS = ("prometheus_down", "alertmanager_down", "vault_down", "vault_sealed", "target_vanishes", "backups_stop")


@pytest.fixture
def receiver(kubernetes):
    with Receiver(kubernetes.node.host_address) as started:
        yield started


@pytest.fixture
def vault(kubernetes, namespace, tmp_path):
    pods = VaultPods(kubernetes, namespace, tmp_path, identify(binary(OPENBAO)), shamir=True)
    pods.install()
    pods.initialize()
    pods.kubectl("create", "cronjob", "vault-snapshot", "--image=lab/busybox", "--schedule=0 0 29 2 *")
    return pods


@pytest.fixture
def stack(kubernetes, vault, receiver):
    prepare(kubernetes)
    pods = StackPods(kubernetes, f"{vault.namespace}-monitoring", f"{receiver.http}/pager")
    kubernetes.create_namespace(pods.namespace)
    pods.deploy(replicas=1)
    yield pods
    kubernetes.request("DELETE", f"/api/v1/namespaces/{pods.namespace}")


class Operator:
    """Runs the playbooks in one directory."""

    def __init__(self, kubernetes, stack, vault, directory):
        # The pods of an earlier test may still be ending.
        namespaces = [one["metadata"]["name"] for one in kubernetes.request("GET", "/api/v1/namespaces")["items"]]
        self.variables = {
            "monitoring_kubernetes": stack.namespace,
            "monitoring_kubernetes_ignore": [name for name in namespaces if name != vault.namespace],
            "monitoring_rules_promtool": str(debian_program("prometheus", "promtool")),
        }
        self.directory = directory
        self.environment = log_in(kubernetes, stack.namespace, "watcher", "monitoring.yml")
        self.environment.update(VAULT_CACERT=str(vault.ca_file), PWD=str(directory))

    def run(self, name, rc=0, **variables):
        playbook = Playbook(self.variables, self.directory / "run", None, f"playbooks/{name}.yml", self.environment)
        finished = playbook.run(timeout=1200, **variables)
        assert finished.rc == rc, finished.output
        return finished

    def deploy(self, **variables):
        """Leave out the rows of the assessment that take a while."""
        return self.run("deploy_monitoring", monitoring_assess_skip=list(ROWS), **variables)

    def read_verdicts(self):
        rows = json.loads((self.directory / "monitoring-assessment.json").read_text())["rows"]
        return {row["id"]: row["verdict"] for row in rows if row["id"] in ROWS}


def list_objects(kubernetes, stack):
    selection = ("prometheusrules,podmonitors,configmaps", "--selector=custodes/part-of")
    return kubernetes.kubectl("-n", stack.namespace, "get", *selection, "--output=name").split()


def follow_the_steps(kubernetes, stack, vault, receiver, directory, steps):
    values = yaml.safe_load((directory / f"{vault.namespace}.vault.values.yml").read_text())
    data = {"server.hcl": values["server"]["ha"]["raft"]["config"]}
    kubernetes.request("PATCH", f"/api/v1/namespaces/{vault.namespace}/configmaps/vault-config", {"data": data})
    (directory / "FILE").write_text(f"{receiver.http}/heartbeat\r\n")
    [command] = re.findall("(?m)^ +(tr -d .*)$", steps)
    subprocess.run(["sh", "-c", command], cwd=directory, env=kubernetes.environment, check=True)
    kubernetes.kubectl("apply", f"--filename={directory}/heartbeat.alertmanagerconfig.yml")
    stack.deploy(directory / "kube-prometheus-stack.values.yml", replicas=2)
    for pod in reversed(PODS):
        vault.restart(pod)
    assert not receiver.wait("heartbeat", ["Watchdog"], seconds=300)[0]
    # The upgrade has restarted the only Alertmanager, which the rules rightly report for some minutes.
    errors = "changes(prometheus_notifications_errors_total[3m]) > 1"
    wait_for("the upgrade has left no trace", lambda: stack.query(errors) == [], 300)


def test_a_stack_is_quiet_and_then_pages_for_vault_and_its_backups(kubernetes, stack, vault, receiver, tmp_path):
    operator = Operator(kubernetes, stack, vault, tmp_path)
    assert "the context lab" in operator.run("assess_monitoring").output
    assert set(operator.read_verdicts().values()) <= {"nobody", "unknown"}

    steps = operator.deploy(rc=2, monitoring_rules_kubernetes_apply=False).output
    assert "NOT APPLIED" in steps
    assert not list_objects(kubernetes, stack)
    kubernetes.kubectl("apply", "--dry-run=server", f"--filename={tmp_path}/monitoring-health.prometheusrule.yml")
    follow_the_steps(kubernetes, stack, vault, receiver, tmp_path, steps)
    applied = operator.run("deploy_monitoring", monitoring_rules_kubernetes_apply=True)
    assert not re.search("Merge |Without a dead man's switch|Check the heartbeat", applied.flat_output), applied.output
    assert not count_changes(operator.deploy(monitoring_rules_kubernetes_apply=True))

    wait_for(
        "the rules have run for longer than their `for`", lambda: stack.query("security:rules:info offset 90s"), 300
    )
    # MonitoringTargetVanished compares with the past of the rules.
    wait_for("the rules have a past", lambda: stack.query("security:rules:info offset 3m"), 300)
    assessed = operator.run("assess_monitoring")
    assert operator.read_verdicts() == dict.fromkeys(ROWS, "paged"), assessed.output
    assert [alert["alertname"] for alert in stack.query("ALERTS")] == ["Watchdog"]
    assert not receiver.arrived("pager")
    operator.run("test_alert_delivery", alert_delivery_confirm=True)
    tests = {alert["labels"]["test_id"] for one in receiver.arrived("pager") for alert in one.body["alerts"]}
    assert len(tests) == 2

    # The first pod stays away, and the second one returns sealed.
    for fault, labels in (
        (("scale", "statefulset/vault", "--replicas=2"), {"alertname": "VaultDown", "pod": "vault-2"}),
        (("delete", "pod/vault-1"), {"alertname": "VaultSealed", "pod": "vault-1"}),
        (
            ("patch", "cronjob/vault-snapshot", '--patch={"spec": {"suspend": true}}'),
            {"alertname": "VaultSnapshotStale", "reason": "suspended"},
        ),
    ):
        since = time.time()
        vault.kubectl(*fault)
        missing, paged_at = receiver.wait(
            "pager", [{**labels, "severity": "critical"}], since, since + 120 - time.time()
        )
        assert not missing, stack.query("ALERTS")
        print(f"{labels['alertname']}: {paged_at - since:.0f} s")  # noqa: T201

    operator.deploy(monitoring_rules_state="absent", monitoring_rules_kubernetes_apply=True)
    assert not list_objects(kubernetes, stack)
