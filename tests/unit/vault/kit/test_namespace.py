# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The saved namespace, from protect to the takeover. kubectl and helm are simulated."""

import base64
import gzip
import json
import tarfile
from dataclasses import replace
from types import SimpleNamespace
from unittest import mock

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, KubectlError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import helm
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import read_kit_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import namespace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import moves
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.storage import (
    Attachments,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit import saved_namespace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import record, release
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import takeover as pod_takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import (
    Context,
    Terminal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import namespace_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.decide import decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab.recovery_settings import change_settings
from lab.stores import open_store, spec

from .test_kit import STORE, Cipher, read_all
from .test_released_kit import RELEASED

PODS = {"namespace": "prod", "statefulset": "vault", "context": "old"}
VALUES = {"config": "{{ .Release.Name }} seal-password"}
POD = {
    "serviceAccountName": "vault",
    "containers": [{"volumeMounts": [{"name": "data"}], "envFrom": [{"secretRef": {"name": "seal"}}]}],
    "volumes": [{"secret": {"secretName": "tls"}}, {"configMap": {"name": "extra", "optional": True}}],
}
STATEFULSET = {
    "metadata": {"uid": "1", "annotations": {"meta.helm.sh/release-name": "vault"}},
    "spec": {"replicas": 1, "volumeClaimTemplates": [{"metadata": {"name": "data"}}], "template": {"spec": POD}},
    "status": {"readyReplicas": 1},
}
MANIFEST = "{kind: ServiceAccount, metadata: {name: vault}}\n---\n{kind: Certificate, spec: {secretName: tls}}\n"
CRONJOB = "{kind: ConfigMap, metadata: {namespace: prod}, data: {snapshot.json: 'http://vault-active.prod.svc:8200'}}"


def store_release(manifest=MANIFEST, version=1, status="deployed", values=VALUES):
    chart = {"metadata": {"name": "ours", "version": "1.0"}, "templates": [{"name": "templates/a", "data": "QQ=="}]}
    content = {"chart": chart, "config": values, "manifest": manifest, "version": version, "info": {"status": status}}
    packed = gzip.compress(json.dumps(content).encode())
    release = base64.b64encode(base64.b64encode(packed))
    return {"items": [{"metadata": {"labels": {"version": str(version)}}, "data": {"release": release}}]}


@pytest.fixture
def cluster(monkeypatch):
    """The objects of the namespace prod, and the output of other commands by their second argument."""
    objects = {"statefulset/vault": STATEFULSET, "secrets": store_release(), "Secret/seal": {"kind": "Secret"}}
    simulated = SimpleNamespace(objects=objects, output={"get-contexts": "old\nnew", "view": "new"}, installs=[])
    simulated.rendered, simulated.commands = MANIFEST, []

    def get(kubectl, name, *_arguments, **_options):
        if isinstance(objects.get(name), Exception) and (kubectl.namespace == "prod" or "statefulset" not in name):
            raise objects[name]
        return objects.get(name) if kubectl.namespace == "prod" or name.startswith(("Cluster", "Secret/")) else None

    def run(_kubectl, *arguments, **_options):
        simulated.commands.append(" ".join(arguments))
        return simulated.output.get("".join(arguments[1:2]), "")

    def run_helm(command, **options):
        if command[1] == "template":
            if simulated.rendered is None:
                raise FileNotFoundError(2, "No such file")
            return SimpleNamespace(returncode=0, stdout=simulated.rendered.encode())
        with tarfile.open(command[-1]) as chart:
            template = chart.extractfile(chart.getnames()[-1]).read()
        simulated.installs.append((" ".join(command), json.loads(options["input"]), template))
        return SimpleNamespace(returncode=0, stdout=b"")

    monkeypatch.setattr(Kubectl, "get", get)
    monkeypatch.setattr(Kubectl, "run", run)
    monkeypatch.setattr(helm.subprocess, "run", run_helm)
    monkeypatch.setattr(namespace_steps.shutil, "which", str)
    monkeypatch.setattr(Context, "observe", lambda _self: {})
    return simulated


@pytest.fixture
def kit(tmp_path, cluster):
    protect(tmp_path / "kit")
    return tmp_path / "kit"


def parse(text):
    return list(yaml.safe_load_all(text))


def protect(kit, version="2.0.0", **variables):
    secret = {"kind": "Secret", "metadata": {"name": "vault-snapshot", "namespace": "prod"}, "stringData": {}}
    Attachments(secrets=secret["stringData"]).add_store(StoreSpec(STORE))
    variables.update(vault_recovery_store=[STORE], vault_protect_store=[STORE], vault_recovery_kubernetes=PODS)
    options = {"cluster_id": "1", "cluster_name": "prod", "variables": variables}
    options, notes = saved_namespace.capture(options, CRONJOB, secret, namespace.recall_namespace(kit), parse, version)
    written = write_kit(kit, Request(**options), Cipher(), kit.parent / "source", check_mode=False)
    return SimpleNamespace(**options, notes=" ".join(map(str, notes)), changed=written["changed"])


def recover(kit, *, check_mode=False, facts=(), pods=(), answer=None, **options):
    """Perform the steps before the wait for the pods."""
    settings = Settings(str(kit / "recovery"), "/one.snap", kubernetes={**PODS, **dict(pods)})
    settings = change_settings(settings, **options)
    settings, progress = namespace_steps.survey(settings, kit, namespace.read_namespace(kit))
    context = opening.start(
        settings,
        Terminal(print, print, consent=Consent(ask=lambda _question: answer)),
        check_mode,
        progress.missing_urls,
    )
    context.decrypt, context.parse = Cipher().decrypt, parse
    context.journal.put(progress)
    context.run.done.append("choose")
    context.save({"chosen": {"path": "/one.snap", "passport": {"seal_type": "awskms"}}, **dict(facts)})
    while not context.has_ended and isinstance(step := decide(context), Step) and step is not Step.AWAIT_PODS:
        step.perform(context)
        context.run.done.append(step.code)
    return context


def test_kit_encrypts_the_release_and_lists_only_what_it_lacks(kit):
    files = read_all(kit)
    assert not [name for name in files if b"seal-password" in files[name] or b"store-secret" in files[name]]
    assert b"these objects: Secret/seal." in files["README.md"]
    assert not protect(kit).changed


@pytest.mark.parametrize(
    ("secrets", "reason"),
    [(None, "no Helm release"), (store_release(f"# Source: ours/charts/bao/a\n{MANIFEST}"), "umbrella chart")],
)
def test_release_that_cannot_be_installed_is_named_everywhere(kit, cluster, secrets, reason):
    cluster.objects["secrets"] = secrets
    assert reason in protect(kit).notes
    assert "first deploy the StatefulSet vault" in (kit / "README.md").read_text()
    cluster.objects.clear()
    with pytest.raises(CustodesError, match=f"context old.*{reason}"):
        recover(kit)


def test_unreadable_release_keeps_the_earlier_one(kit, cluster):
    cluster.objects["secrets"] = KubectlError("Denied.", "Forbidden")
    result = protect(kit, version="2.1.0")
    assert record.describe(result.namespace, {})["versions"] == ["2.0.0"]
    assert "earlier run: Denied." in result.notes
    assert not result.changed


@pytest.mark.parametrize("commit", ["32a75d5d", "a6cb43ae"])
def test_namespace_of_a_release_opens_whole_and_is_installed(kit, cluster, commit):
    """The fixture `kit` of each commit wrote the samples from its simulated objects. Nothing was replaced."""
    for name, content in read_all(RELEASED / commit / "kubernetes").items():
        (kit / "kubernetes" / name.removesuffix(".txt")).write_bytes(content)
    old = json.loads((kit / namespace.FILE).read_text())
    assert old.items() <= {"format": 1, **vars(namespace.read_namespace(kit))}.items()
    assert "store-secret" in namespace.read_private(kit / namespace.SECRET, Cipher().decrypt)["stringData"].values()
    del cluster.objects["statefulset/vault"]
    recover(kit, answer="yes")
    [(_command, values, template)] = cluster.installs
    assert (values, template) == (VALUES, b"A")


def test_newer_format_is_not_replaced(kit):
    (kit / namespace.FILE).write_text('{"format": 2}')
    with pytest.raises(CustodesError, match="has format 2"):
        protect(kit)


@pytest.mark.parametrize("consent", [{"takeover": False, "pods": {"context": "new"}}, {"answer": "yes"}])
def test_installs_in_the_current_context_if_that_of_the_kit_is_lost(kit, cluster, consent):
    del cluster.objects["statefulset/vault"]
    cluster.output["get-contexts"] = "new"
    with pytest.raises(CustodesError, match="other_context:new"):
        recover(kit, takeover=True, accept_risks=["unseen_source"])
    recover(kit, accept_risks=["unseen_source"], **consent)
    [(command, values, template)] = cluster.installs
    assert (values, template) == (VALUES, b"A")
    assert "--kube-context=new --namespace=prod" in command
    assert "--create-namespace" in command
    assert "seal-password" not in command


@pytest.mark.parametrize(
    ("lost", "options", "message"),
    [
        (["statefulset/vault"], {}, "install_release:"),
        (["statefulset/vault"], {"answer": "no"}, "the answer was no"),
        (["statefulset/vault"], {"takeover": True, "seal_lost": True}, "without the seal"),
        (["statefulset/vault", "Secret/seal"], {"takeover": True}, "The pods need Secret/seal"),
        ([], {"takeover": False, "pods": {"namespace": "copy"}}, "still has ready pods in the namespace prod"),
        (["statefulset/vault"], {"takeover": True, "pods": {"namespace": "copy"}}, "does not put the StatefulSet"),
    ],
)
def test_refuses_before_the_installation(kit, cluster, lost, options, message):
    cluster.objects.update(dict.fromkeys(lost))
    with pytest.raises(CustodesError, match=message):
        recover(kit, **options)
    assert not cluster.installs


def test_a_source_that_cannot_be_asked_is_a_risk(kit, cluster):
    cluster.objects["statefulset/vault"] = KubectlError("No route.", "")
    with pytest.raises(CustodesError, match=r"(?s)No route.*unseen_source"):
        recover(kit, takeover=True, pods={"namespace": "next"})
    del cluster.objects["statefulset/vault"]
    cluster.output["get-contexts"] = "new"
    with pytest.raises(CustodesError, match=r"(?s)context old.*unseen_source"):
        recover(kit, takeover=True, pods={"context": "new"})
    assert not cluster.installs


def test_check_mode_ends_with_the_plan(kit, cluster, capsys):
    cluster.objects.clear()
    assert recover(kit, check_mode=True, takeover=True).has_ended
    assert "Install the Helm release vault from the kit: ours-1.0" in capsys.readouterr().out
    assert not cluster.installs


@pytest.mark.parametrize(
    ("was_installing", "revisions", "count"),
    [(True, "1=pending-install", 1), (True, "10=deployed 9=failed", 0), (False, "1=failed", 0)],
)
def test_repeats_only_its_own_unfinished_installation(kit, cluster, was_installing, revisions, count):
    cluster.output["secrets"] = revisions
    recover(kit, takeover=True, facts={"rebuild": {"is_installing": was_installing}})
    assert len(cluster.installs) == count


@pytest.mark.parametrize(("answer", "takes_over"), [("takeover", True), ("rehearsal", False), (None, None)])
def test_existing_pods_get_the_question_of_the_takeover_between_the_plan_and_the_lock(kit, answer, takes_over):
    context = recover(kit, typed={"takeover": answer})
    context.run.done.append("inspect")
    assert decide(context) is Step.PREVIEW_NODES
    context.run.done.append(Step.PREVIEW_NODES.code)
    while isinstance(step := decide(context), Step):
        step.perform(context)
        context.run.done.append(step.code)
    assert (context.takes_over, step.code) == (takes_over, "lock")


def test_takeover_moves_the_cronjob_and_keeps_the_writing_key_out_of_the_kit(kit):
    saved = protect(kit, vault_kit_store_credentials={"access_key": "reader"})
    secret = saved.private_files[namespace.SECRET]
    assert not secret["stringData"]
    request = {"kubernetes": {**PODS, "namespace": "next"}, "ca_cert": "", "tls_server_name": ""}
    request["store_credentials"] = {"secret_key": "writer"}
    options, (applied, config) = pod_takeover.plan_takeover(saved.namespace, secret, saved.variables, request)
    assert list(applied["stringData"].values()) == ["writer"]
    assert applied["metadata"]["namespace"] == "next"
    assert config["data"]["snapshot.json"] == "http://vault-active.next.svc:8200"
    assert options["namespace"] == replace(saved.namespace, namespace="next", cronjob=[config])
    assert "writer" not in str(options)


def test_every_job_gets_the_note_of_the_restore():
    volumes = [{"name": name, "configMap": {"name": "old", "items": []}} for name in ("agent", "config")]
    cronjob = {"kind": "CronJob", "spec": {"jobTemplate": {"spec": {"template": {"spec": {"volumes": volumes}}}}}}
    config = {"kind": "ConfigMap", "metadata": {"name": "old"}, "data": {"snapshot.json": "{}"}}
    config, cronjob = pod_takeover.add_note([config, cronjob], {"restored_at": 1})
    assert config["data"]["restored.json"] == '{"restored_at": 1}'
    assert json.dumps(cronjob).count(config["metadata"]["name"]) == 2
    assert '"old"' not in json.dumps(cronjob)
    assert '"path": "restored.json"' in json.dumps(cronjob)


def make_object(kind, name, **fields):
    return {"kind": kind, "metadata": {"name": name}, **fields}


@pytest.mark.parametrize("status", ["failed", "pending-upgrade"])
@pytest.mark.parametrize("applied", [9, 10])
@pytest.mark.parametrize("change", [{"a": "1", "b": "2"}, {"a": "1"}, {"a": "1", "b": "1", "c": "1"}])
def test_saves_the_revision_that_is_applied(kit, cluster, status, applied, change):
    configs = {9: {"a": "1", "b": "1"}, 10: change}
    objects = {version: make_object("ConfigMap", "config", data=data) for version, data in configs.items()}
    secrets = cluster.objects["secrets"] = {"items": []}
    for version, state in ((10, status), (9, "deployed")):
        secrets["items"] += store_release(json.dumps(objects[version]), version, state, configs[version])["items"]
    cluster.objects["ConfigMap/config"] = objects[applied]
    result = protect(kit)
    assert result.private_files[namespace.VALUES] == configs[applied]
    assert status in result.notes


def test_an_earlier_failure_and_the_labels_of_flux_need_no_warning(kit, cluster):
    labeled = MANIFEST.replace("name: vault", "name: vault, labels: {helm.toolkit.fluxcd.io/name: a}")
    cluster.objects["secrets"]["items"] = store_release(status="failed")["items"] + store_release(labeled, 2)["items"]
    assert protect(kit).namespace.warnings == []


@pytest.mark.parametrize(("rendered", "text"), [(MANIFEST, "Secret/patch.data.key"), (None, "cannot start helm")])
def test_protection_and_recovery_warn_about_patches(kit, cluster, capsys, rendered, text):
    patch = json.dumps(make_object("Secret", "patch", data={"key": "its-value"}))
    cluster.objects["secrets"], cluster.rendered = store_release(f"{MANIFEST}---\n{patch}"), rendered
    notes = protect(kit).notes
    assert text in notes
    assert "its-value" not in notes
    del cluster.objects["statefulset/vault"]
    recover(kit, takeover=True)
    assert text in capsys.readouterr().out


def test_rehearsal_in_another_namespace_claims_nothing_of_production(kit, cluster):
    cluster.objects["secrets"] = store_release(values={"global": {"namespace": "prod"}})
    protect(kit)
    hcl = '"https://vault-0.vault-internal.{0}.svc:8200" "namespace={0}" //transit.prod.svc //vault.prod.example.com'
    exposed = {"type": "NodePort", "clusterIP": "10.0.0.1", "ports": [{"port": 8200, "nodePort": 30000}]}
    objects = [make_object(kind, "vault") for kind in ("StatefulSet", "ClusterRoleBinding", "Ingress", "CronJob")]
    objects.append({"kind": "Secret", "metadata": {"name": "elsewhere", "namespace": "prod"}})
    objects.append(make_object("Service", "ui", spec=exposed))
    objects.append(make_object("ConfigMap", "config", data={"hcl": hcl.format("prod")}))
    cluster.rendered = yaml.safe_dump_all(objects)
    recover(kit, takeover=False, origin_isolated=True, pods={"namespace": "copy"})
    [(_command, values, manifest)] = cluster.installs
    statefulset, service, config = parse(manifest)
    assert (statefulset, service["spec"]) == (objects[0], {"ports": [{"port": 8200}]})
    assert config["data"]["hcl"] == hcl.format("copy")
    assert values == {"global": {"namespace": "copy"}}


@pytest.mark.parametrize(("takeover", "owner", "count"), [(True, "prod", 1), (True, "other", 0), (False, "prod", 0)])
def test_only_a_takeover_inherits_the_binding_of_the_lost_release(kit, cluster, takeover, owner, count):
    del cluster.objects["statefulset/vault"]
    cluster.rendered = yaml.safe_dump_all(make_object(kind, "vault") for kind in ("StatefulSet", "ClusterRoleBinding"))
    annotations = {"meta.helm.sh/release-name": "vault", "meta.helm.sh/release-namespace": owner}
    cluster.objects["ClusterRoleBinding/vault"] = {"metadata": {"annotations": annotations}}
    recover(kit, takeover=takeover, pods={"namespace": "next"})
    handover = "annotate ClusterRoleBinding/vault --overwrite meta.helm.sh/release-namespace=next"
    assert cluster.commands.count(handover) == count
    assert (cluster.installs[0][2] == b"A") is takeover


def test_the_release_of_a_rehearsal_does_not_pass_for_the_chart(cluster):
    installed = {"chart": helm.wrap_manifest({"metadata": {}}, MANIFEST), "manifest": MANIFEST}
    assert "rehearsal" in str(release.check_rendering(Kubectl("copy"), "vault", installed, parse))


@pytest.mark.parametrize(("phase", "remarks"), [("Succeeded", []), ("Failed", [{"text": "No note."}])])
def test_the_open_points_of_the_job_reach_the_controller(monkeypatch, phase, remarks):
    """The agent exits with 1 if it has an open point."""
    kubectl = mock.Mock(namespace="vault")
    kubectl.run.return_value = json.dumps({"changed": False, "problems": [], "remarks": remarks})
    pod = {"metadata": {"name": "task"}, "status": {"phase": phase}}

    def run_agent(_kubectl, _arguments, result, failure, _text):
        return record.job._read_result(kubectl, pod, result, failure)

    monkeypatch.setattr(record.job, "run_agent", run_agent)
    _has_changed, problems = record.write_with_job(kubectl, {})
    assert ["No note." in problem for problem in problems] == [True] * len(remarks)


def test_without_a_job_the_controller_records_the_kit(kit, tmp_path):
    store = {"type": "filesystem", "path": str(tmp_path)}
    described = record.describe(namespace.read_namespace(kit), {"id": "vault-0:8201"})
    assert [moves.write_from_controller([], [spec(store)], described) for _run in range(2)] == [(True, []), (False, [])]
    assert read_kit_record(open_store(store)).versions == ["2.0.0"]
