# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks for pods that start in order, with a simulated kubectl. tests/k8s joins real pods."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import KubectlError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import lock_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Context
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import pod_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import RestoreRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import StatefulSet
from unit.vault.recovery.journals import make_journal


class Kubectl:
    namespace = "vault"

    def __init__(self, pods, volumes, ready):
        self.objects = {f"persistentvolumeclaim/data-{pod}": {"spec": {"volumeName": pod}} for pod in volumes}
        for pod in pods:
            status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(pod in ready)}]}
            self.objects[f"pod/{pod}"] = {"metadata": {"uid": "old"}, "status": status}

    def get(self, name, **_options):
        return self.objects.get(name)

    def run(self, _delete, name, *_options):
        self.objects[name]["metadata"]["uid"] = "new"


def make_statefulset(pods="a", volumes="", ready="", parallel=False):
    urls = {pod: pod for pod in "abc"}
    return StatefulSet(Kubectl(pods, volumes, ready), "vault", urls, "vault", "data", "/data", parallel, "")


def plan(statefulset, nodes="abc", **changes):
    """Return the absent pods, and the pods to check when they start."""
    changes = {"kubernetes": {"namespace": "vault"}, "action": "initialize", **changes}
    journal, settings = make_journal(nodes, [RestoreRun()], changes)
    context = Context(settings, journal, None)
    context.statefulset = statefulset
    context.state["absent_pods"] = pod_steps.find_absent(context)
    pod_steps.check_absent(context)
    return "".join(context.state["absent_pods"]), "".join(context.state.get("unchecked_pods", ()))


@pytest.mark.parametrize(
    ("cluster", "run", "expected"),
    [
        ({"volumes": "a"}, {}, ("bc", "bc")),
        ({}, {"nodes": "ab"}, ("b", "b")),
        ({"parallel": True}, {}, ("", "")),
        ({"pods": "abc", "volumes": "abc"}, {"action": "replace", "nodes": "cab"}, ("", "")),
        ({"volumes": "ab"}, {"action": "verify"}, ("bc", "c")),
        ({"volumes": "ab"}, {"action": "verify", "unchecked_pods": ["b"]}, ("bc", "bc")),
    ],
)
def test_finds_the_pods_that_start_later(cluster, run, expected):
    assert plan(make_statefulset(**cluster), **run) == expected


@pytest.mark.parametrize("run", [{}, {"action": "replace"}, {"nodes": "a"}, {"check_mode": True}])
def test_refuses_a_volume_that_it_cannot_inspect(run):
    with pytest.raises(RecoveryError, match=r"would start c with existing volumes.*not-found pvc/data-c pod/c'"):
        plan(make_statefulset(volumes="ac"), **run)


@pytest.mark.parametrize("nodes", ["ac", "acb"])
def test_refuses_a_pod_that_would_never_start(nodes):
    with pytest.raises(RecoveryError, match="in the order a, b, c"):
        plan(make_statefulset(), nodes)


def test_deletes_only_a_pod_that_kubernetes_creates_again():
    statefulset = make_statefulset("abc", ready="ac")
    statefulset.recreate(["b"], 0)
    with pytest.raises(KubectlError, match=r"c was not deleted.*b is not ready"):
        statefulset.recreate(["c"], 0)
    assert [pod["metadata"]["uid"] for pod in statefulset.kubectl.objects.values()] == ["old", "new", "old"]


def test_only_the_quorum_recovery_refuses_the_policy():
    statefulset = make_statefulset()
    assert statefulset.find_refusal() == ""
    assert "delete statefulset vault --cascade=orphan" in statefulset.find_refusal(quorum=True)
    assert replace(statefulset, parallel=True).find_refusal(quorum=True) == ""


def test_removes_the_lock_although_the_statefulset_is_missing(monkeypatch):
    pods = {"namespace": "vault", "statefulset": "vault", "context": "lab"}
    journal, settings = make_journal("abc", [RestoreRun()], {"kubernetes": pods, "holder": {"id": "ours"}})
    objects = {"lease/vault-recovery": {"spec": {"holderIdentity": "ours"}}}
    monkeypatch.setattr(kubectl.Kubectl, "get", lambda _self, name, **_options: objects.get(name))
    monkeypatch.setattr(kubectl.Kubectl, "run", lambda _self, _delete, name, *_options: objects.pop(name))
    lock_steps.unlock(Context(settings, journal, None))
    assert not objects


def test_the_options_have_only_names_that_select_pods():
    statefulset = replace(make_statefulset(), kubectl=kubectl.Kubectl("prod", context="lab"))
    assert statefulset.options == {"namespace": "prod", "context": "lab", "statefulset": "vault"}
