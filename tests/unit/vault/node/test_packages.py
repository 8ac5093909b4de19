# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The installation of a package while another process has a lock. apt-get is real, and has its own root directory."""

import fcntl
import hashlib
import os
import shutil

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.packages import install_package

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not shutil.which("apt-get"), reason="needs apt-get")]
every_lock = pytest.mark.parametrize(
    "path", ["var/lib/dpkg/lock-frontend", "var/lib/apt/lists/lock", "var/cache/apt/archives/lock"]
)
DIGEST = hashlib.sha256(b"x").hexdigest()
PACKAGE = f"Package: sample\nVersion: 1\nArchitecture: all\nFilename: ./sample.deb\nSize: 1\nSHA256: {DIGEST}\n"


@pytest.fixture
def run(tmp_path):
    """Return the runner of a new host, which has no lists yet. It only downloads."""
    for name in ("etc/apt/apt.conf.d", "var/lib/dpkg", "var/lib/apt/lists", "var/cache/apt/archives", "mirror"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "var/lib/dpkg/status").touch()
    (tmp_path / "mirror/sample.deb").write_text("x")
    (tmp_path / "mirror/Packages").write_text(PACKAGE)
    (tmp_path / "etc/apt/sources.list").write_text(f"deb [trusted=yes] copy:{tmp_path}/mirror ./\n")
    settings = {"Dir": tmp_path, "APT::Get::Download-Only": "true", "APT::Get::AllowUnauthenticated": "true"}
    (tmp_path / "apt.conf").write_text("".join(f'{name} "{value}";\n' for name, value in settings.items()))

    def run(command, environment):
        return run_program(command, {"APT_CONFIG": str(tmp_path / "apt.conf"), **environment})

    return run


@every_lock
def test_apt_waits_for_a_lock(tmp_path, run, path):
    with (tmp_path / path).open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        install_package("sample", run, lambda: 0, lambda _seconds: lock.close())
        assert lock.closed
    assert list(tmp_path.glob("var/cache/apt/archives/sample*.deb"))


@every_lock
def test_the_wait_ends_and_names_the_holder(tmp_path, run, path):
    sleeps = []
    with (tmp_path / path).open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        with pytest.raises(ServiceError, match=f"300 seconds.*{path}. It is held by process {os.getpid()}"):
            install_package("sample", run, lambda: 200 * len(sleeps), sleeps.append)
    assert len(sleeps) == 2
