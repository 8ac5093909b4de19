# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments and the failures of the task that publishes roots. tests/k8s/test_trust_store.py has a cluster."""

from functools import partial
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import configmap_tasks, trust_bundle
from unit.modules.runner import Runner
from unit.pki.test_trust_store import NEW, OLD, make_root


@pytest.fixture
def publish(capsys, monkeypatch):
    monkeypatch.setattr(configmap_tasks.kubernetes_api, "connect", mock.Mock())
    runner = Runner(capsys, "pki.configmap_tasks.publish_roots")
    return partial(runner.fails, name="ca", roots=[make_root("new", NEW)])


@pytest.mark.parametrize(("namespace", "message"), [("", "set but empty"), ("app", "mutually exclusive")])
def test_a_namespace_and_a_selector_are_refused(publish, namespace, message):
    assert message in publish(namespace=namespace, namespace_selector={"trust": "yes"})["msg"]


def test_a_failure_after_a_write_is_a_change(publish, monkeypatch):
    bundle = mock.Mock(listing_problem="")
    bundle.plan.return_value = mock.Mock(unselected=[], with_removed_root=[], writes=["a write"])
    bundle.verify.side_effect = CaError("The ConfigMap lacks new.")
    monkeypatch.setattr(configmap_tasks, "TrustBundle", mock.Mock(return_value=bundle))
    result = publish()
    assert (result["changed"], result["msg"]) == (True, "The ConfigMap lacks new.")


@pytest.mark.parametrize(
    ("content", "state", "kind"),
    [
        (OLD.pem, "absent", "open_point"),
        (OLD.pem, "present", "note"),
        (NEW.pem, "absent", "note"),
        (b"x", "absent", "note"),
    ],
    ids=["removed", "still trusted", "only the new root", "no certificate"],
)
def test_an_unlabeled_namespace_that_keeps_a_removed_root_is_an_open_point(capsys, monkeypatch, content, state, kind):
    def make_configmap(namespace, pem):
        metadata = {"namespace": namespace, "annotations": {trust_bundle._SELECTOR_ANNOTATION: "trust=yes"}}
        return {"metadata": metadata, "data": {"ca.crt": pem.decode()}}

    namespaces = [{"metadata": {"name": "app"}, "status": {"phase": "Active"}}]
    configmaps = [make_configmap("app", NEW.pem), make_configmap("former", content)]
    api = mock.Mock(**{"find.return_value": None})
    api.items.side_effect = lambda path, _schema, **_query: namespaces if path.endswith("namespaces") else configmaps
    monkeypatch.setattr(configmap_tasks.kubernetes_api, "connect", mock.Mock(return_value=api))
    monkeypatch.setattr(trust_bundle.TrustBundle, "verify", mock.Mock())
    runner = Runner(capsys, "pki.configmap_tasks.publish_roots")
    roots = [make_root("new", NEW), {**make_root("old", OLD), "state": state}]
    run = runner.fails if kind == "open_point" else runner
    [remark] = run(name="ca", roots=roots, namespace_selector={"trust": "yes"})["remarks"]
    assert (remark["kind"], "former" in remark["text"]) == (kind, True)
