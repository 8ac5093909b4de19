# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A SIMULATED trust-manager for a real API server. It supports inline sources, ConfigMap targets and matchLabels.

If TRUST_MANAGER_CRD is the path of the real definition of the Bundle resource, the API server validates with it.
"""

from __future__ import annotations

import os
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import yaml

from .kubernetes import Kubernetes
from .processes import LabError, wait_for

API = "/apis/trust.cert-manager.io/v1alpha1"
_DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


@contextmanager
def bundle_resource(cluster: Kubernetes) -> Iterator[None]:
    """Define the Bundle resource, and remove it at the end. No controller runs."""
    if file := os.environ.get("TRUST_MANAGER_CRD"):
        cluster.request("POST", _DEFINITIONS, yaml.safe_load(Path(file).read_text()))
        wait_for("the resource bundles", lambda: cluster.send("GET", f"{API}/bundles").ok)
    else:
        cluster.define(API.removeprefix("/apis/"), "Bundle", "bundles", "Cluster")
    wait_for("the discovery of bundles", lambda: cluster.send("GET", API).ok)
    try:
        yield
    finally:
        cluster.request("DELETE", f"{_DEFINITIONS}/bundles.trust.cert-manager.io")
        wait_for("the removal of bundles", lambda: not cluster.send("GET", API).ok)


@contextmanager
def trust_manager(cluster: Kubernetes) -> Iterator[None]:
    """Run the controller."""
    stopped = threading.Event()

    def run() -> None:
        while not stopped.wait(0.5):
            with suppress(LabError):
                for bundle in cluster.request("GET", f"{API}/bundles")["items"]:
                    _sync(cluster, bundle)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def _sync(cluster: Kubernetes, bundle: Any) -> None:
    name, target = bundle["metadata"]["name"], bundle["spec"]["target"]
    inline = "".join(source.get("inLine", "") for source in bundle["spec"]["sources"])
    # trust-manager drops the comments and has its own order.
    text = "\n".join(sorted(re.findall(r"-----BEGIN [^-]*-----[^-]*-----END [^-]*-----", inline)))
    labels = ",".join(f"{key}={value}" for key, value in target["namespaceSelector"]["matchLabels"].items())
    fields = {
        "metadata": {"labels": {"trust.cert-manager.io/bundle": name}},
        "data": {target["configMap"]["key"]: text},
    }
    for namespace in cluster.request("GET", f"/api/v1/namespaces?labelSelector={labels}")["items"]:
        path = f"/api/v1/namespaces/{namespace['metadata']['name']}/configmaps"
        if namespace["status"]["phase"] == "Active" and not cluster.send("PATCH", f"{path}/{name}", fields).ok:
            cluster.create(path, name, **fields)
