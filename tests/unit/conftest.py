# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shared fixtures for the unit tests: simulated Vault servers, a fake clock and a clean environment."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import pytest
from unit.vault_api.fake import Clock, FakeVault


@pytest.fixture(autouse=True)
def forget_secrets():
    """ansible-core 2.22 masks a secret until its process ends, which would change the output of later tests."""
    if module := sys.modules.get("ansible.module_utils._internal._secrets"):
        module._secret_masker.__init__()


@pytest.fixture
def clean(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Remove Vault, AWS, proxy and CA variables from the environment, and return an empty home directory."""
    for name in list(os.environ):
        if name.startswith(("VAULT_", "AWS_")) or name.lower().endswith(("_proxy", "_ca_bundle")):
            monkeypatch.delenv(name)
    home = tmp_path_factory.mktemp("home")
    monkeypatch.setenv("HOME", str(home))
    return home


@pytest.fixture
def vault(clean: Path, monkeypatch: pytest.MonkeyPatch) -> FakeVault:
    """Route all new clients to simulated Vault servers with scripted responses."""
    fake = FakeVault()
    monkeypatch.setattr("requests.Session", fake.session)
    return fake


@pytest.fixture
def clock() -> Clock:
    """Return a clock that advances only by `sleep`."""
    return Clock()
