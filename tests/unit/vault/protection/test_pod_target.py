# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the question and the risk in the CronJob's namespace. kubectl is simulated."""

from __future__ import annotations

import json
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import KubectlError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.check import check_cronjob
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.target import (
    IMAGE,
    choose_target,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.questions import Interview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec

PODS = {"namespace": "vault", "statefulset": "vault"}
STORE = {"type": "s3", "bucket": "backups", "prefix": "prod/"}


@pytest.fixture(autouse=True)
def objects(monkeypatch):
    by_kind = {}

    def run(_self, verb, kind, *_arguments, **_options):
        return "production" if verb == "config" else json.dumps(by_kind.get(kind, {}))

    monkeypatch.setattr(Kubectl, "run", run)
    return by_kind


def choose(answer=None, store=STORE, **settings):
    def ask(question, _is_secret):
        assert "the namespace vault of the context production" in question or "Image" in question
        return answer

    run = Run(settings, {"kubernetes": PODS, "url": "https://vault-0.vault-internal:8200"}, ask, None, None, None)
    return choose_target(run, Interview(run), [StoreSpec(store)])


def make_cronjob(container):
    pod = {"containers": [{"name": container, "image": "own"}]}
    return {"spec": {"jobTemplate": {"spec": {"template": {"spec": pod}}}}}


@pytest.mark.parametrize(("answer", "applies"), [("Yes", True), ("no", False), ("", False), (None, False)])
def test_applies_only_after_a_yes_or_with_the_variable(answer, applies):
    assert choose(answer).applies == applies
    assert choose(answer, vault_protect_apply=str(not applies)).applies != applies


@pytest.mark.parametrize(("path", "risks"), [("", 1), ("/prod", 1), ("/prod/", 1), ("/chart/", 0), ("2/prod", 0)])
def test_a_prefix_that_the_charts_agent_shares_is_a_risk(objects, path, risks):
    objects["configmap"] = {"data": {"S3_URI": f"s3://backups{path}"}}
    assert len(choose().risks) == risks


def test_does_not_overwrite_the_charts_cronjob(objects):
    objects["cronjob"] = make_cronjob("bao-snapshot")
    with pytest.raises(ProtectionError, match="belongs to another tool"):
        choose("yes")
    assert "belongs to another tool" in choose("no").notes[0]


def test_an_installed_image_stays_until_the_variable_is_emptied(objects):
    objects["cronjob"] = make_cronjob("custodes")
    assert (choose().variables[IMAGE], choose(**{IMAGE: ""}).variables[IMAGE]) == ("own", "")


def test_asks_for_an_image_only_for_compiled_packages():
    assert choose("own", vault_protect_apply=False).variables.get(IMAGE) is None
    assert choose("own", {**STORE, "type": "gcs"}, vault_protect_apply=False).variables[IMAGE] == "own"


@pytest.mark.parametrize(
    ("exists", "label", "service"),
    [(True, "vault-active", "vault-active"), (True, "other", "vault"), (False, "vault-active", "vault")],
)
def test_uses_the_service_of_the_leader_only_if_it_can_select_a_pod(objects, exists, label, service):
    objects["pod"] = {"metadata": {"labels": {label: "false"}}}
    objects["service"] = {"spec": {"selector": {"vault-active": "true"}}} if exists else {}
    assert choose().service == service


@pytest.mark.parametrize(
    ("host", "is_suspended", "error", "is_running"),
    [
        ("vault-active.vault.svc", False, None, True),
        ("vault", False, None, True),
        ("vault", True, None, False),
        ("vault", False, ProtectionError("The login is refused."), False),
        ("vault", False, KubectlError("Denied.", "Forbidden"), None),
        ("vault.other.svc", False, None, None),
        (None, False, None, False),
    ],
)
def test_backups_need_a_scheduled_cronjob_that_logs_in_to_these_pods(
    monkeypatch, host, is_suspended, error, is_running
):
    config = {"data": {"snapshot.json": json.dumps({"vault": {"url": f"https://{host}:8200"}})}}
    installed = [{"spec": {"suspend": is_suspended}}, config] if host else []
    monkeypatch.setattr(job, "read_objects", Mock(return_value=installed))
    monkeypatch.setattr(job, "run_agent", Mock(side_effect=error))
    assert check_cronjob(PODS, None)[0] is is_running
