# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provide two sites for all tests in this directory. Each test starts with site A active."""

import os
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest
from lab.failover import protected_sites
from lab.site_engine import Controller, Failover


@pytest.fixture(scope="session")
def estate():
    """OpenBao unseals itself, and Vault has a Shamir seal. LAB_SEAL=auto or shamir overrides that."""
    seal = os.environ.get("LAB_SEAL") or ("shamir" if os.environ.get("LAB_SERVER") == "vault" else "auto")
    with protected_sites(None, auto_unseal=seal == "auto", quick=True) as sites:
        yield sites


@pytest.fixture(scope="session")
def layout():
    return SimpleNamespace(is_initial="LAB_SITES" not in os.environ)


@pytest.fixture
def sites(estate, layout, request):
    other_product = "vault" if estate.follows else "openbao"
    if request.node.get_closest_marker(other_product):
        pytest.skip(f"needs {other_product}")
    if not layout.is_initial:
        estate.reset()
    layout.is_initial = False
    return estate


@pytest.fixture
def keeps_layout(sites, layout, request):
    """Spare the next test the reset, because this one ends with the initial layout if it passes."""
    failures = request.session.testsfailed
    yield
    layout.is_initial = request.session.testsfailed == failures


@pytest.fixture
def failover(sites, tmp_path):
    """Return a function that prepares the change to a site, without Ansible."""
    with closing(Controller(sites)) as controller:
        yield partial(Failover, controller, tmp_path / "failover")
