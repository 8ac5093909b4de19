# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role's configuration for logrotate appears only where the operator has none."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.audit_rotation import (
    AuditFile,
    set_up,
)

FILE = AuditFile("/var/log/vault/audit.log", "vault", "vault")
OURS = "etc/logrotate.d/custodes-vault-audit"


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o644)


@pytest.fixture(params=["installed", "missing"])
def root(request, tmp_path):
    if request.param == "installed":
        write(tmp_path / "etc/logrotate.conf", "weekly\ninclude /etc/logrotate.d\n")
        write(tmp_path / "usr/sbin/logrotate", "")
    return tmp_path


def test_the_configuration_is_written_once_and_a_missing_program_is_named(root):
    assert set_up(FILE, check_mode=True, root=str(root))["changed"]
    assert not (root / OURS).exists()
    first, second = (set_up(FILE, check_mode=False, root=str(root)) for _run in range(2))
    assert (first["changed"], second["changed"]) == (True, False)
    assert FILE.path in (root / OURS).read_text()
    assert second["has_program"] == (root / "usr/sbin/logrotate").exists()


@pytest.mark.parametrize(
    ("pattern", "covers"),
    [
        ("/var/log/vault/audit.log", True),
        ("/var/log/vault/*.log", True),
        ("/var/log/*/audit.log", True),
        ("/srv/link/*.log", True),
        ("/var/log/*.log", False),
        ("/var/log/vault/vault.log", False),
    ],
)
def test_the_operators_own_entry_replaces_ours(root, pattern, covers):
    (root / "srv").mkdir()
    (root / "srv/link").symlink_to(root / "var/log/vault")
    set_up(FILE, check_mode=False, root=str(root))
    write(root / "etc/logrotate.d/vault", f"{pattern} {{\n  daily\n}}\n")
    assert set_up(FILE, check_mode=False, root=str(root))["changed"] == covers
    assert (root / OURS).exists() != covers


def test_a_name_that_would_be_a_pattern_is_refused(tmp_path):
    with pytest.raises(ConfigError):
        set_up(FILE._replace(path="/var/log/vault/*"), check_mode=False, root=str(tmp_path))
    assert not (tmp_path / OURS).exists()
