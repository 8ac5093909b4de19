# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The certificates of the monitoring outlast any pause between two runs, and only a new CA revokes them."""

import subprocess
import time

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.monitoring.certificates import issue

DAY = 86400


def is_accepted(directory, ca_secret, role, days=0):
    names, purpose = (["mon-1"], "sslserver") if role == "server" else ([], "sslclient")
    (directory / "ca.pem").write_text(issue(ca_secret, "ca"))
    (directory / "leaf.pem").write_text(issue("secret", role, names))
    moment = str(int(time.time()) + days * DAY)
    command = ["openssl", "verify", "-x509_strict", "-purpose", purpose, "-attime", moment, "-CAfile", "ca.pem"]
    return subprocess.run([*command, "leaf.pem"], cwd=directory, capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize("role", ["server", "scraper"])
@pytest.mark.parametrize("days", [-400, 400, 3650])
def test_a_certificate_needs_neither_a_run_nor_a_correct_clock(tmp_path, role, days):
    assert is_accepted(tmp_path, "secret", role, days)


@pytest.mark.parametrize("role", ["server", "scraper"])
def test_a_new_secret_revokes_a_certificate(tmp_path, role):
    assert not is_accepted(tmp_path, "new secret", role)
