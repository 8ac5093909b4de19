# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provide two sites for all tests in this directory. Each test starts with site A active."""

import os

import pytest
from lab.failover import protected_sites


@pytest.fixture(scope="session")
def estate():
    """OpenBao unseals itself, and Vault has a Shamir seal. LAB_SEAL=auto or shamir overrides that."""
    seal = os.environ.get("LAB_SEAL") or ("shamir" if os.environ.get("LAB_SERVER") == "vault" else "auto")
    with protected_sites(None, auto_unseal=seal == "auto") as sites:
        yield sites


@pytest.fixture
def sites(estate, request):
    other_product = "vault" if estate.follows else "openbao"
    if request.node.get_closest_marker(other_product):
        pytest.skip(f"needs {other_product}")
    estate.reset()
    return estate
