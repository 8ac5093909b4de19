# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a login that cannot work is refused before the restore."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.login_check import (
    login_problems,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(auth, "KUBERNETES_JWT", str(tmp_path / "no-jwt"))
    (tmp_path / "good").write_text("hvs.SECRET\n")
    (tmp_path / "good").chmod(0o600)


@pytest.mark.parametrize(
    ("method", "options", "named"),
    [
        ("token", {"token": "hvs.\nSECRET"}, "line break"),
        ("token", {"token_file": "missing"}, "missing"),
        ("token", {"auth_method": "token"}, "no token"),
        ("kubernetes", {"role_id": "dr"}, "no-jwt"),
        ("jwt", {"role_id": "d\nr", "jwt": "SECRET"}, "role_id"),
        ("userpass", {"username": "dr\n", "password": "SECRET"}, "username"),
        ("approle", {"role_id": "SECRET", "mount_point": "approle\n"}, "mount_point"),
    ],
)
def test_malformed_login_is_refused(method, options, named):
    (problem,) = login_problems(method, options)
    assert named in problem
    assert "SECRET" not in problem


@pytest.mark.parametrize(
    ("method", "options"),
    [
        ("token", {"token_path": "~", "token_file": "good"}),
        ("approle", {"role_id": "a\n", "secret_id": "b\n", "namespace": ""}),
        ("userpass", {"username": "dr", "password": " with spaces "}),
    ],
)
def test_login_that_can_work_is_accepted(method, options):
    assert login_problems(method, options) == []
