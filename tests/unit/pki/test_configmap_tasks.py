# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments and the failures of the task that publishes roots. tests/k8s/test_trust_store.py has a cluster."""

from functools import partial
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import configmap_tasks
from unit.modules.runner import Runner
from unit.pki.test_trust_store import NEW, make_root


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
    bundle.plan.return_value = mock.Mock(unselected=[], writes=["a write"])
    bundle.verify.side_effect = CaError("The ConfigMap lacks new.")
    monkeypatch.setattr(configmap_tasks, "TrustBundle", mock.Mock(return_value=bundle))
    result = publish()
    assert (result["changed"], result["msg"]) == (True, "The ConfigMap lacks new.")
