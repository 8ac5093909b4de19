# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the check of a service's files, with real users and permissions."""

from __future__ import annotations

import os
import pwd
import tempfile
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.services.service_files import check_service_files

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can switch to another user")


@pytest.fixture
def file():
    """Return a file that every user can read. The parents of tmp_path are private."""
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        Path(directory).chmod(0o755)
        path = Path(directory, "file")
        path.touch()
        path.chmod(0o644)
        yield path


def check(file, unit, config=None):
    check_service_files(file.parent / "a.service", unit, config or {"vault": {"ca_cert": str(file)}})


@pytest.mark.parametrize("user", ["nobody", "not-created-yet"])
@pytest.mark.parametrize("option", ["ca_cert", "cert_auth_public_key", "cert_auth_private_key", "token_file"])
def test_file_is_read_as_the_user(file, user, option):
    config = {"servers": [{option: str(file)}]}
    check(file, f"User={user}", config)
    file.chmod(0o640)
    with pytest.raises(ServiceError, match=f"{option}.*Permission denied for the user {user} at {file} "):
        check(file, f"User={user}", config)


def test_parent_directory_is_named(file):
    file.parent.chmod(0o750)
    for config in ({"token_path": str(file.parent)}, {"type": "filesystem", "path": f"{file.parent}/new/snapshots"}):
        with pytest.raises(ServiceError, match=f" at {file.parent} "):
            check(file, "User=nobody", config)


def test_root_needs_a_capability_for_the_file_of_another_user(file):
    os.chown(file, pwd.getpwnam("nobody").pw_uid, -1)
    file.chmod(0o600)
    for unit in ("", "CapabilityBoundingSet=CAP_DAC_OVERRIDE", "User=nobody"):
        check(file, unit)
    with pytest.raises(ServiceError, match="Permission denied"):
        check(file, "CapabilityBoundingSet=")


def test_sandbox_hides_the_file_unless_a_drop_in_may_change_it(file):
    with pytest.raises(ServiceError, match="PrivateTmp"):
        check(file, "PrivateTmp=yes")
    (file.parent / "a.service.d").mkdir()
    (file.parent / "a.service.d/override.conf").touch()
    check(file, "PrivateTmp=yes")
