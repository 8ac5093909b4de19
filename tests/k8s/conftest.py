# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests on a real Kubernetes cluster. Run them with `python tests/layers.py kubernetes`."""

from __future__ import annotations

import os
import secrets
import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from integration.conftest import ansible, lab
from lab.kubernetes import Kubernetes, KubernetesClient, attach

__all__ = ["ansible", "lab"]


@pytest.fixture(scope="session")
def kubernetes() -> Iterator[KubernetesClient]:
    """A cluster with one node: the one that is held in LAB_KUBERNETES, or else a new one."""
    if held := os.environ.get("LAB_KUBERNETES"):
        with closing(attach(Path(held))) as client:
            yield client
        return
    # pytest's directories are too long for the path of containerd's socket.
    with (
        tempfile.TemporaryDirectory(prefix="custodes-k8s-") as directory,
        Kubernetes(Path(directory), with_node=True) as cluster,
    ):
        yield cluster


@pytest.fixture
def namespace(kubernetes: Kubernetes) -> Iterator[str]:
    """A new namespace. Its pods are deleted after the test, because they use CPU time."""
    name = f"test-{secrets.token_hex(3)}"
    kubernetes.create_namespace(name)
    yield name
    kubernetes.request("DELETE", f"/api/v1/namespaces/{name}")
