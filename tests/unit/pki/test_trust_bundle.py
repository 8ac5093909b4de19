# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the decisions of trust_bundle with a SIMULATED API server. tests/k8s has the tests with a real cluster."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubernetes_api import (
    InvalidResponseError,
    KubernetesApi,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import parse_roots
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_bundle import Destination, TrustBundle
from unit.pki.test_trust_store import EXPIRED, NEW, OLD

PEMS = {"old": OLD.pem.decode(), "new": NEW.pem.decode(), "expired": EXPIRED.pem.decode()}
LABELS = {"trust": "yes"}


def create(contents: dict[str, str], present: str, *, crd: bool = False, labels: Any = LABELS, **options: Any) -> Any:
    """Return a TrustBundle for namespaces whose ConfigMaps have this content. Each sleep takes no time."""
    api, clock = mock.create_autospec(KubernetesApi, instance=True), iter(range(100))
    api.find.side_effect = lambda path, _schema: (
        {"resources": [{"name": "bundles"}]} if crd and path.endswith("v1alpha1") else None
    )
    api.items.side_effect = lambda path, _schema, **_query: [
        {"metadata": {"name": name}, "status": {"phase": "Active"}}
        if path.endswith("namespaces")
        else {"metadata": {"namespace": name, "resourceVersion": "7"}, "data": {"ca.crt": text}}
        for name, text in contents.items()
    ]
    entries = [{"name": name, "content": PEMS[name], "state": "present"} for name in present.split()]
    roots = parse_roots(entries, datetime.now(timezone.utc))
    destination = Destination("ca", "ca.crt", "default", labels, True)
    return TrustBundle(api, destination, roots, clock=lambda: next(clock), sleep=lambda _seconds: None, **options)


@pytest.mark.parametrize(("crd", "kinds"), [(False, ["ConfigMap"] * 2), (True, ["Bundle"])])
def test_writes_a_bundle_only_if_the_cluster_has_that_resource(crd: bool, kinds: list[str]) -> None:
    assert [write.body["kind"] for write in create({"a": "", "b": ""}, "new", crd=crd).plan().writes] == kinds


def test_unlisted_root_stays_in_its_own_namespace() -> None:
    first, second = create({"a": PEMS["old"], "b": ""}, "new", keep_unlisted=True).plan().writes
    assert (len(first.after), len(second.after)) == (2, 1)
    assert first.body["metadata"]["resourceVersion"] == "7"


@pytest.mark.parametrize(
    ("contents", "present", "options", "message"),
    [
        ({}, "new", {}, "No active namespace"),
        *(({"a": ""}, "new", {"labels": labels}, "Cannot use") for labels in ({}, {"a": True}, {"a": "b,c"})),
        ({"a": ""}, "new", {"labels": {"matchLabels": LABELS}}, "without matchLabels"),
        ({"a": PEMS["old"]}, "new", {}, "not listed in roots"),
        ({"a": PEMS["old"]}, "new", {"crd": True, "keep_unlisted": True}, "not listed in roots"),
        ({"a": OLD.key_pem.decode(), "b": "text"}, "new", {}, "(?s)ConfigMap a/ca.*ConfigMap b/ca"),
        ({"a": ""}, "expired", {}, "was not added"),
    ],
)
def test_refusals(contents: dict[str, str], present: str, options: dict[str, Any], message: str) -> None:
    with pytest.raises(CustodesError, match=message):
        create(contents, present, **options).plan()


def test_only_text_that_clients_might_not_read_is_rewritten() -> None:
    contents = {"a": PEMS["new"] + PEMS["old"], "b": PEMS["old"] + "\ufeff" + PEMS["new"]}
    writes = create(contents, "new", keep_unlisted=True).plan().writes
    assert [write.body["data"]["ca.crt"] in contents.values() for write in writes] == [True, False]


def test_expired_root_that_is_already_trusted_stays() -> None:
    [write] = create({"a": PEMS["expired"]}, "expired new").plan().writes
    assert PEMS["expired"] in write.body["data"]["ca.crt"]
    assert PEMS["new"] in write.body["data"]["ca.crt"]


@pytest.mark.parametrize("crd", [False, True])
def test_only_the_content_of_every_configmap_counts(crd: bool) -> None:
    contents = {"a": PEMS["new"], "b": ""}
    bundle = create(contents, "new", crd=crd)
    plan = bundle.plan()
    with pytest.raises(CustodesError, match="ConfigMap b/ca lacks new"):
        bundle.verify(plan, 5)
    contents["b"] = PEMS["new"]
    bundle.verify(plan, 5)


def test_configmap_of_another_namespace_does_not_block_the_selected_ones() -> None:
    bundle = create({"a": ""}, "new")
    list_valid = bundle._api.items.side_effect

    def list_items(path: str, schema: Any, **query: str) -> Any:
        if path.endswith("configmaps"):
            raise InvalidResponseError("it is nested too deeply")
        yield from list_valid(path, schema, **query)

    bundle._api.items.side_effect = list_items
    assert [write.label for write in bundle.plan().writes] == ["ConfigMap a/ca"]
    assert bundle.listing_problem == "it is nested too deeply"
