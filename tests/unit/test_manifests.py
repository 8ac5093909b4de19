# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every manifest in manifests/rbac is listed in the kustomization and in the guide."""

from __future__ import annotations

import re
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
KUSTOMIZATION = ROOT / "manifests" / "rbac" / "kustomization.yml"
MANIFESTS = sorted(file.name for file in KUSTOMIZATION.parent.iterdir() if file != KUSTOMIZATION)


def test_the_kustomization_lists_every_manifest() -> None:
    assert yaml.safe_load(KUSTOMIZATION.read_text())["resources"] == MANIFESTS


def test_the_guide_links_every_manifest() -> None:
    guide = (ROOT / "docs" / "guides" / "kubernetes.md").read_text()
    assert sorted(set(re.findall(r"\(\.\./\.\./manifests/rbac/(\S+)\)", guide))) == MANIFESTS
